#include "node/membership/claims.h"

#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kClaimInterval{"probation_check_interval", seconds(1)};
// So old may frames be that were on their way to the life before (host/peer/tcp_peers.h).
constexpr Duration kEarly = milliseconds(1500);

}  // namespace

Claims::Claims(env::Env env, const NodeOptions& options, const storage::VoteFile::Cluster& kept,
               std::uint64_t nonce, Consensus& consensus, std::function<void()> claimed)
    : env_(env),
      options_(options),
      recovered_from_(kept.recovered_from),
      nonce_(nonce),
      founded_alone_(kept.founded_alone && !LOCKSTEP_BUG(founding_forgotten)),
      consensus_(consensus),
      claimed_(std::move(claimed)),
      began_(env.clock.now()),
      since_(began_),
      ticker_(env, kClaimInterval(), [this] { look(); }) {
  if (!kept.claimed_by.is_nil()) by_ = kept.claimed_by;
  // Whoever wrote down the members knows where this node belongs.
  const bool told = options.recover_members.has_value();
  if (founded_alone_ && !told && is_alone()) hold_.emplace(consensus_);
}

void Claims::start() {
  if (founded_alone_) ticker_.start();
  if (!hold_) return;
  env_.turns.at(began_ + kListenFor, life_.guard([this] {
    if (!called_early_) return stop_listening();
    env_.turns.at(env_.clock.now() + kListenAgainFor, life_.guard([this] { stop_listening(); }));
  }));
}

void Claims::stop_listening() {
  if (!hold_ || by_) return;
  hold_->release();
  hold_.reset();
}

void Claims::founded_alone() {
  since_ = env_.clock.now();
  founded_alone_ = true;
  keep();
  ticker_.start();
}

bool Claims::is_alone() const {
  const auto& members = consensus_.core().membership().members;
  return members.size() == 1 && members.front().id == options_.self;
}

// Members of an entry that is not committed may yet be none.
void Claims::look() {
  const auto& members = consensus_.committed_membership().members;
  const bool has_others = members.size() > 1;
  if (!has_others && env_.clock.now() - since_ < options_.sure_after) return;
  ticker_.stop();
  founded_alone_ = false;
  keep();
}

void Claims::heed(const Doorkeeper::Claim& claim, bool listens) {
  const bool unsure = founded_alone_ && is_alone();
  if (by_ || !(unsure || listens) || claim.cluster == recovered_from_) return;
  const bool early = env_.clock.now() - began_ < kEarly;
  called_early_ = called_early_ || early;
  if (early) return;
  listened_ = listens;
  consensus_.post_to(claim.address, claim.from, wire::FoundAsk{nonce_});
}

bool Claims::on_reply(ClusterId cluster, const wire::FoundReply& reply) {
  if (reply.id != nonce_) return false;
  const bool unsure = founded_alone_ && is_alone();
  const bool is_true = !cluster.is_nil() && cluster != recovered_from_ &&
                       cluster != consensus_.identity().cluster() &&
                       reply.founders.find(options_.self) != nullptr;
  if (!is_true || by_ || !(unsure || listened_)) return true;
  by_ = cluster;
  if (unsure) keep();
  claimed_();
  return true;
}

void Claims::keep() {
  consensus_.keep_claims(founded_alone_, by_.value_or(ClusterId{}));
}

}  // namespace lockstep::node
