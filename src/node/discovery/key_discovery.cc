#include "node/discovery/key_discovery.h"

#include <fmt/format.h>

#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kKeyCheckInterval{"leader_key_check_interval", milliseconds(200)};
constexpr Tunable<Duration> kKeyReportInterval{"leader_key_log_interval", seconds(30)};

}  // namespace

KeyDiscovery::KeyDiscovery(env::Env env, const NodeOptions& options, Consensus& consensus,
                           Founding& founding, Joiner& joiner, std::function<bool()> in_service)
    : env_(env),
      options_(options),
      key_(*options.leader_key),
      consensus_(consensus),
      founding_(founding),
      joiner_(joiner),
      in_service_(std::move(in_service)),
      ticker_(env, kKeyCheckInterval(), [this] { tick(); }) {}

void KeyDiscovery::start() {
  founding_.suspend("the first request for " + key_.description() + " has not finished");
  tick();
  ticker_.start();
}

env::LeaderRecord KeyDiscovery::own_record(bool bootstrapping) const {
  return {options_.self.value, options_.api_addr, options_.raft_addr, bootstrapping,
          bootstrapping ? "" : to_string(consensus_.identity().cluster())};
}

void KeyDiscovery::tick() {
  if (env_.clock.now() < next_request_at_ || !in_service_()) return;
  if (consensus_.core().role() == raft::Role::leader) return publish();
  if (!joiner_.needs_addresses()) return;
  next_request_at_ = kNever;
  key_.read(life_.guard([this](const env::LeaderKey::Record& record) {
    next_request_at_ = env_.clock.now() + kKeyRequestPause();
    if (!record) return report("cannot read " + key_.description() + ": " + record.error().text);
    on_record(*record);
  }));
}

void KeyDiscovery::publish() {
  const raft::Core& core = consensus_.core();
  // Until the first entry is durable, a crash makes this node new again, and it needs its mark.
  if (core.commit() == LogIndex{}) return;
  // The cluster ID is a temporary one during a forced recovery.
  if (core.is_recovering()) return;
  if (core.term() == published_term_ && env_.clock.now() < republish_at_) return;
  next_request_at_ = kNever;
  const auto finish = [this, term = core.term()](const Status& status) {
    next_request_at_ = env_.clock.now() + kKeyRequestPause();
    if (!status)
      report(fmt::format("cannot update {}, so new nodes may not find this leader: {}",
                         key_.description(), status.error().text));
    if (!status && status.error().code != Errc::exists) return;
    published_term_ = term;
    republish_at_ = env_.clock.now() + kRepublishInterval();
  };
  key_.read(life_.guard([this, finish](const env::LeaderKey::Record& record) {
    if (!record && record.error().code != Errc::corrupt)
      return finish(std::unexpected(record.error()));
    if (record && *record && is_foreign(**record))
      return finish(
          fail(Errc::exists,
               fmt::format("it belongs to another cluster, led by node {} at {}. Give each "
                           "cluster its own -disco-key, or delete the key if that cluster "
                           "no longer exists",
                           (*record)->id, (*record)->raft_addr)));
    key_.overwrite(own_record(false), life_.guard(finish));
  }));
}

// A forced recovery changes the cluster ID, so a record that names a member counts as this
// cluster's.
bool KeyDiscovery::is_foreign(const env::LeaderRecord& record) const {
  const raft::Member* member = consensus_.core().membership().find(NodeId{record.id});
  return !record.cluster_id.empty() &&
         record.cluster_id != to_string(consensus_.identity().cluster()) &&
         record.cluster_id != to_string(consensus_.identity().recovered_from()) &&
         (member == nullptr || member->address != record.raft_addr);
}

void KeyDiscovery::on_record(const std::optional<env::LeaderRecord>& record) {
  const bool may_bootstrap = founding_.is_looking() && options_.voter;
  if (!record) {
    if (may_bootstrap) return create();
    return founding_.suspend(key_.description() + " does not exist; a voter must create it");
  }
  const std::string names =
      fmt::format("{} names node {} at {}", key_.description(), record->id, record->raft_addr);
  const bool is_own = record->id == options_.self.value && record->raft_addr == options_.raft_addr;
  if (is_own && may_bootstrap && (record->bootstrapping || LOCKSTEP_BUG(key_owner_bootstraps)))
    return founding_.bootstrap_alone();
  if (record->bootstrapping)
    return founding_.suspend(names +
                             ", which has not finished its bootstrap. If that node is gone for "
                             "good, delete the key");
  if (record->raft_addr == options_.raft_addr)
    return founding_.suspend(names +
                             ", but the data directory at that address is empty. Another member "
                             "must become the leader. If that cluster no longer exists, delete "
                             "the key or change -disco-key");
  joiner_.use_discovered({record->raft_addr});
  founding_.join_discovered(names + "; joining its cluster");
  const std::string error = env_.peers.connection_error(record->raft_addr);
  if (!joiner_.waits_for_admission() || error.empty()) return;
  // A failed TLS handshake shows that a node is there, and a new key would split its cluster.
  const bool is_running =
      error.contains("TLS") || error.contains("secret") || error.contains("certificate");
  report(fmt::format("{}, but this node cannot connect to it: {}{}", names, error,
                     is_running ? ""
                                : ". Only if that cluster no longer exists, delete the key and "
                                  "restart this node"));
}

void KeyDiscovery::create() {
  next_request_at_ = kNever;
  key_.create(own_record(true), life_.guard([this](const Result<bool>& created) {
    next_request_at_ = env_.clock.now() + kKeyRequestPause();
    if (!created && LOCKSTEP_BUG(key_timeout_wins)) return founding_.bootstrap_alone();
    if (!created)
      return report("cannot create " + key_.description() + ": " + created.error().text);
    if (*created) founding_.bootstrap_alone();
  }));
}

void KeyDiscovery::report(const std::string& problem) {
  founding_.suspend(problem);
  if (env_.clock.now() < next_report_at_) return;
  next_report_at_ = env_.clock.now() + kKeyReportInterval();
  env_.log.write(LogLevel::warning, "discovery", problem);
}

}  // namespace lockstep::node
