#include "node/membership/founding.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "node/common/settings.h"
#include "node/membership/claims.h"
#include "node/startup/adoption.h"

namespace lockstep::node {
namespace {

using Stage = wire::FoundReply::Stage;

// How often all others are asked, for how long an answer is believed, and how often the log says
// who is missing.
constexpr Tunable<Duration> kAskInterval{"bootstrap_request_interval", milliseconds(200)};
constexpr Tunable<Duration> kBelief{"bootstrap_reply_lifetime", seconds(2)};
constexpr Tunable<Duration> kSayInterval{"bootstrap_log_interval", seconds(10)};
// Leaves room for API addresses, name and settings.
constexpr std::size_t kFoundersBytesMax = raft::kMembershipBytesMax / 2;

// Wherever they are.
bool are_same_nodes(const raft::Membership& one, const raft::Membership& other) {
  return std::ranges::equal(one.members, other.members, {}, &raft::Member::id, &raft::Member::id);
}

}  // namespace

Founding::Founding(env::Env env, const NodeOptions& options, bool is_new, std::uint32_t run,
                   std::uint64_t nonce, Consensus& consensus, Listener listener)
    : env_(env),
      options_(options),
      run_(run),
      nonce_(nonce),
      consensus_(consensus),
      listener_(std::move(listener)),
      ticker_(env, kAskInterval(), [this] { tick(); }) {
  if (is_new && options.discovers()) {
    mode_ = Mode::looking;
    suspended_because_ = "discovery has not started";
  } else if (is_new && options.voter && options.expect.members > 0 && !options.join.empty()) {
    mode_ = Mode::looking;
  } else if (is_new && options.voter && options.join.empty() &&
             (options.expect.members == 0 ? !options.may_join : options.expect.members == 1)) {
    // Told to join nobody; or to form a cluster of the one node that the list named, itself.
    mode_ = Mode::listening;
  } else if (!options.recover_members && is_untouched()) {
    // It was cut short here, perhaps: whether the others have come as far is to be found out again.
    mode_ = Mode::held;
    hold_.emplace(consensus_);
    for (const auto& member : consensus_.core().membership().members)
      if (member.id != options.self)
        targets_.push_back({.address = member.address, .founder = member.id});
  }
  if (mode_ == Mode::idle || mode_ == Mode::listening) return;
  // Founders may have moved since: then the list that this node was given is newer than the entry.
  for (const auto& address : options.join)
    if (address != options.raft_addr && !is_asked(address))
      targets_.push_back({.address = address});
}

void Founding::meet(const std::vector<std::string>& addresses) {
  if (mode_ != Mode::held) return;
  for (const auto& address : addresses)
    if (address != options_.raft_addr && !is_asked(address))
      targets_.push_back({.address = address});
  first_number_ = (round_ + 1) * targets_.size();
}

bool Founding::is_asked(const std::string& address) const {
  return std::ranges::find(targets_, address, &Target::address) != targets_.end();
}

void Founding::start() {
  if (mode_ == Mode::idle) return;
  const TimePoint now = env_.clock.now();
  if (mode_ == Mode::listening) {
    env_.turns.at(now + kListenFor, life_.guard([this] {
      if (!listener_.is_called()) return bootstrap_alone();
      env_.turns.at(env_.clock.now() + kListenAgainFor, life_.guard([this] { bootstrap_alone(); }));
    }));
    return;
  }
  if (options_.expect.members > 0 || options_.names != nullptr)
    give_up_ = now + options_.expect.patience;
  say_at_ = now + kSayInterval();
  tick();
  ticker_.start();
}

bool Founding::is_untouched() const {
  const auto& core = consensus_.core();
  const raft::HardState hard = core.hard_state();
  return core.membership().voter_count() > 1 && core.first_index() == LogIndex{1} &&
         core.last_index() == LogIndex{1} && hard.term <= Term{1} && !hard.vote;
}

void Founding::tick() {
  if (mode_ == Mode::idle) return ticker_.stop();
  if (consensus_.core().leader()) {
    if (!LOCKSTEP_BUG(held_elections_leak)) release();
    mode_ = Mode::idle;
    return;
  }
  const TimePoint now = env_.clock.now();
  if (now >= give_up_)
    return listener_.failed(
        {Errc::timeout, "boot timeout: no cluster has formed: " + what_is_missing()});
  if (now >= say_at_) {
    say_at_ = now + kSayInterval();
    env_.log.write(LogLevel::warning, "bootstrap",
                   "still waiting to form a cluster: " + what_is_missing());
  }
  if (is_suspended()) return;
  if (mode_ != Mode::electing) ask_all();
  // One that is to be a cluster by itself hears from nobody.
  if (!std::ranges::all_of(targets_, &Target::self)) return;
  if (mode_ == Mode::looking) look();
  if (mode_ == Mode::held) look_for_founders();
}

void Founding::ask_all() {
  ++round_;
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    const std::uint64_t number = round_ * targets_.size() + i;
    if (!targets_[i].self)
      consensus_.post_to(targets_[i].address, {}, wire::FoundAsk{run_ << 32 | number});
  }
}

// Whom the question with this id was for; null if this life did not ask it.
Founding::Target* Founding::asked(std::uint64_t id) {
  if (id >> 32 != run_ || targets_.empty() || (id & 0xffffffff) < first_number_) return nullptr;
  return &targets_[(id & 0xffffffff) % targets_.size()];
}

void Founding::on_own_ask(const wire::FoundAsk& ask) {
  if (Target* target = asked(ask.id)) target->self = true;
}

void Founding::on_ask(const NodeId& from, const std::string& address, const wire::FoundAsk& ask) {
  if (address.empty()) return;
  if (mode_ == Mode::held) note_address(from, address);
  const auto& core = consensus_.core();
  wire::FoundReply reply{.id = ask.id,
                         .stage = Stage::joining,
                         .founders = core.membership(),
                         .nonce = nonce_,
                         .versions = options_.versions};
  if (is_untouched()) {
    reply.stage = core.durable_index() >= LogIndex{1} ? Stage::founded : Stage::ready;
  } else if (!reply.founders.members.empty()) {
    reply.stage = Stage::member;
  } else if (mode_ == Mode::looking && options_.expect.members > 0) {
    reply.stage = Stage::ready;
    reply.founders = proposal();
  }
  consensus_.post_to(address, from, std::move(reply));
}

void Founding::on_reply(const NodeId& from, const std::string& address, wire::FoundReply reply) {
  Target* target = asked(reply.id);
  if (target == nullptr || (target->heard && target->heard->id >= reply.id)) return;
  target->heard = {.id = reply.id,
                   .at = env_.clock.now(),
                   .member = {from, address, true},
                   .stage = reply.stage,
                   .founders = std::move(reply.founders),
                   .nonce = reply.nonce,
                   .versions = reply.versions};
  if (mode_ == Mode::looking) return look();
  if (mode_ == Mode::held) look_for_founders();
}

// A founder that has moved asks from its new address.
void Founding::note_address(const NodeId& founder, const std::string& address) {
  if (is_asked(address)) return;
  const auto target = std::ranges::find(targets_, founder, &Target::founder);
  if (target != targets_.end()) target->address = address;
}

bool Founding::is_current(const Target& target) const {
  return target.heard && env_.clock.now() - target.heard->at < kBelief();
}

void Founding::look() {
  for (const Target& target : targets_) {
    // Discovery checks whether a cluster is the right one to join.
    if (!target.heard || target.heard->stage != Stage::member || options_.discovers()) continue;
    mode_ = Mode::idle;
    env_.log.write(LogLevel::info, "bootstrap",
                   "node " + target.heard->member.id.value +
                       " already belongs to a cluster; joining that cluster");
    return listener_.join(give_up_);
  }
  const raft::Membership mine = proposal();
  const bool agreed = !mine.members.empty() && std::ranges::all_of(targets_, [&](const Target& t) {
    return t.self || t.heard->founders == mine;
  });
  if (agreed) found(mine);
}

raft::Membership Founding::proposal() const {
  if (is_suspended()) return {};
  raft::Membership all;
  all.put({options_.self, options_.raft_addr, true});
  for (const Target& target : targets_) {
    if (target.self) continue;
    const bool willing = is_current(target) && (target.heard->stage == Stage::ready ||
                                                target.heard->stage == Stage::founded);
    if (!willing) return {};
    const auto& other = target.heard->member;
    const bool taken = std::ranges::any_of(all.members, [&](const raft::Member& known) {
      return known.id == other.id || known.address == other.address;
    });
    if (taken) return {};
    all.put(other);
  }
  if (all.members.size() != options_.expect.members) return {};
  if (raft::encode(all).size() > kFoundersBytesMax) return {};
  const auto name = name_of(all);
  if (!name) return {};
  all.cluster = *name;
  const wire::VersionRange common = common_versions();
  const bool foreign_keys = options_.database.foreign_keys;
  if (common.min > common.max) return {};
  all.settings = encode(ClusterSettings{.version = common.max, .foreign_keys = foreign_keys});
  // Since some have founded it, others may have moved or been upgraded: the entry stays as it is.
  for (const Target& target : targets_) {
    if (target.self || target.heard->stage != Stage::founded) continue;
    const auto theirs = settings_of(target.heard->founders);
    if (theirs && theirs->foreign_keys == foreign_keys &&
        options_.versions.contains(theirs->version))
      return target.heard->founders;
  }
  return all;
}

wire::VersionRange Founding::common_versions() const {
  wire::VersionRange common = options_.versions;
  for (const Target& target : targets_) {
    if (target.self || !target.heard) continue;
    common.min = std::max(common.min, target.heard->versions.min);
    common.max = std::min(common.max, target.heard->versions.max);
  }
  return common;
}

// Who has founded already has a name for it; else all nonces together are one, the same for all who
// know the same founders. Nullopt: some have founded another cluster of the same members.
std::optional<ClusterId> Founding::name_of(const raft::Membership& founders) const {
  std::optional<ClusterId> founded;
  RunningHash high;
  RunningHash low;
  low.add(std::uint64_t{1});
  for (const auto& member : founders.members) {
    std::uint64_t nonce = nonce_;
    for (const Target& target : targets_) {
      if (target.self || target.heard->member.id != member.id) continue;
      nonce = target.heard->nonce;
      if (target.heard->stage != Stage::founded) continue;
      const auto& theirs = target.heard->founders;
      if (!are_same_nodes(theirs, founders) || (founded && *founded != theirs.cluster))
        return std::nullopt;
      founded = theirs.cluster;
    }
    for (auto* hash : {&high, &low}) {
      hash->add(member.id.value);
      hash->add(nonce);
    }
  }
  return founded.value_or(ClusterId{high.value(), low.value()});
}

void Founding::bootstrap_alone() {
  if (!is_looking()) return;
  mode_ = Mode::idle;
  env_.log.write(LogLevel::info, "bootstrap", "bootstrapping a new single-node cluster");
  listener_.founded(true);
  consensus_.bootstrap(cluster_of_one(options_));
}

void Founding::found(const raft::Membership& founders) {
  env_.log.write(LogLevel::info, "bootstrap",
                 "bootstrapping a cluster with the members " + names_of(founders));
  mode_ = Mode::held;
  for (Target& target : targets_)
    if (!target.self) target.founder = target.heard->member.id;
  hold_.emplace(consensus_);
  listener_.founded(founders.members.size() == 1);
  consensus_.bootstrap(founders);
}

void Founding::look_for_founders() {
  const auto& core = consensus_.core();
  // What is not durable here may yet be forgotten, and then this node has not founded anything.
  if (core.durable_index() < LogIndex{1}) return;
  const auto same = [&](const Target& target, Stage stage) {
    return target.heard && target.heard->stage == stage &&
           target.heard->founders == core.membership();
  };
  const bool all = std::ranges::all_of(core.membership().members, [&](const raft::Member& member) {
    const Target* target = heard_from(member.id);
    return member.id == options_.self || (target != nullptr && same(*target, Stage::founded));
  });
  const bool begun =
      std::ranges::any_of(targets_, [&](const Target& t) { return same(t, Stage::member); });
  if (all || begun) release();
}

// Who spoke last by that name, wherever it was asked; null: nobody.
const Founding::Target* Founding::heard_from(const NodeId& id) const {
  const Target* last = nullptr;
  for (const Target& target : targets_) {
    if (!target.heard || target.heard->member.id != id) continue;
    if (last == nullptr || target.heard->at > last->heard->at) last = &target;
  }
  return last;
}

void Founding::heard_consensus(const NodeId& from) {
  if (mode_ == Mode::held && consensus_.core().membership().find(from)) release();
}

void Founding::release() {
  if (!hold_) return;
  mode_ = Mode::electing;
  env_.log.write(LogLevel::info, "bootstrap",
                 "all initial members are present; elections can start");
  hold_->release();
  hold_.reset();
}

}  // namespace lockstep::node
