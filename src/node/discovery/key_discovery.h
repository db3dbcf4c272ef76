// KeyDiscovery finds the cluster through one key in etcd or Consul (-disco-mode etcd-kv and
// consul-kv). The leader keeps its addresses in the key, unless another cluster has it, and a node
// without a leader reads them.
//
// If the key is absent, the new voter that creates it bootstraps a cluster of one. Its record is
// marked as bootstrapping, and no node joins until the first leader has replaced it. A new node
// that finds its own marked record can therefore bootstrap safely, after a crash or a lost
// response: no other node has joined it. Event-loop thread only.
#pragma once

#include <functional>
#include <string>

#include "base/instruments.h"
#include "env/discovery.h"
#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/options.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "node/membership/founding.h"
#include "node/membership/joiner.h"

namespace lockstep::node {

inline constexpr Tunable<Duration> kKeyRequestPause{"leader_key_request_pause", milliseconds(500)};
// The leader writes the key this often, in case it was deleted or a late write has replaced it.
inline constexpr Tunable<Duration> kRepublishInterval{"leader_key_republish_interval", seconds(10)};

class KeyDiscovery {
 public:
  // `options.leader_key` is not null. `in_service` is false once the node refuses all requests.
  KeyDiscovery(env::Env env, const NodeOptions& options, Consensus& consensus, Founding& founding,
               Joiner& joiner, std::function<bool()> in_service);

  void start();

 private:
  void tick();
  void publish();
  [[nodiscard]] bool is_foreign(const env::LeaderRecord& record) const;
  void on_record(const std::optional<env::LeaderRecord>& record);
  void create();
  // Logs a problem, at most once in 30 s, and gives it as the reason why a new node waits.
  void report(const std::string& problem);
  [[nodiscard]] env::LeaderRecord own_record(bool bootstrapping) const;

  env::Env env_;
  const NodeOptions& options_;
  env::LeaderKey& key_;
  Consensus& consensus_;
  Founding& founding_;
  Joiner& joiner_;
  std::function<bool()> in_service_;
  TimePoint next_request_at_{};  // It is kNever while a request is in progress.
  Term published_term_;
  TimePoint republish_at_{};
  TimePoint next_report_at_{};
  Ticker ticker_;
  Lifeline life_;
};

}  // namespace lockstep::node
