// ServiceOracle checks the service that the healthy nodes of an availability seed give
// (sim/world/availability.h). No election happens, the WAL stays within its limit, and each request
// that is sent through it succeeds within undisturbed_limit(). A request gets more time only for a
// documented cause (limits.h) that the oracle has seen while the request was waiting.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/world/world.h"

namespace lockstep::sim {

struct ProbeRequest {
  std::string name;  // For the report.
  api::Request request;
  bool writes = false;
  bool is_strong_read = false;
  Duration own_time{};  // What it takes by its nature, such as the pause of its client.
};

class ServiceOracle {
 public:
  // `world` outlives it.
  explicit ServiceOracle(World& world) : world_(world) {}

  // Watches until `until`, and until all requests are over. Precondition: there is a leader.
  void start(TimePoint until);
  // `done` is told whether the request has succeeded.
  void send(std::size_t machine, ProbeRequest probe, std::function<void(bool)> done);
  // Returns an SQL comment. The write or transaction that starts with a statement with this comment
  // may keep other writes waiting for `limit`. Strong reads wait for a write, but pass a
  // transaction.
  std::string allow_blocking(Duration limit, bool is_transaction = true);

  [[nodiscard]] bool is_healthy(std::size_t machine) const { return machine != victim_; }
  [[nodiscard]] std::size_t draw_healthy(Rng& rng) const;

 private:
  struct Call {
    std::size_t machine = 0;
    std::string name;
    bool writes = false;
    bool is_strong_read = false;
    TimePoint sent{};
    Duration limit{};
    bool is_judged = true;  // Its node has stayed healthy.
    bool met_drain = false;
    std::set<std::size_t> blockers = {};  // Indexes into blockers_.
    std::optional<Duration> failover = {};
  };
  struct Blocker {
    Duration limit{};
    bool is_transaction = true;
  };
  struct Failover {
    TimePoint since{};
    Term term;
    Duration limit{};
    std::set<std::size_t> waiting = {};  // These machines have not acknowledged a write since.
  };
  void tick();
  void look();
  void watch_leader();
  void begin_failover();
  void watch_failover();
  void watch_wal();
  [[nodiscard]] std::set<std::size_t> running_blockers() const;
  void judge_delay(const Call& call);
  bool judge_response(const Call& call, const Exchange& exchange);

  World& world_;
  TimePoint until_{};
  TimePoint may_drain_until_{};
  std::size_t leader_ = 0;
  Term term_;
  std::optional<std::size_t> victim_;
  std::optional<Failover> failover_;
  std::vector<Blocker> blockers_;
  std::map<std::uint64_t, Call> calls_;
  std::uint64_t last_call_ = 0;
};

// A POST request with a JSON body.
api::Request json_post(std::string target, std::string body);

}  // namespace lockstep::sim
