// AgedCluster is a World whose nodes archive, back up, capture changes and run their maintenance,
// all with default limits and synchronized clocks. It is what the traffic, the faults and the
// oracles of the ageing mode share. The World's own oracles are off, because they keep the history.
#pragma once

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/archive/target.h"
#include "sim/features/backup/backup_process.h"
#include "sim/machine/store/object_store.h"
#include "sim/soak/idle_skipper.h"
#include "sim/soak/ledger.h"
#include "sim/soak/profile.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// The default retention of keys, changes and the archive, as the manual states it.
inline constexpr Duration kDocumentedRetention = std::chrono::hours(24);
// A timer may be one stride late, and the work that it starts may need a second timer.
inline constexpr Duration kTimerSlack = 3 * IdleSkipper::kStrideMax;
inline constexpr const char* kAgedBackupKey = "backup/db.sqlite";

// The largest sizes that a run has seen.
struct AgedSizes {
  std::uint64_t keys = 0;
  std::uint64_t feed_bytes = 0;
  std::uint64_t database_bytes = 0;
  std::uint64_t log_entries = 0;
  std::uint64_t log_segments = 0;
  std::uint64_t archive_objects = 0;
};

class AgedCluster {
 public:
  AgedCluster(std::uint64_t seed, const AgeProfile& profile_in, Trace::Sink events);
  ~AgedCluster();
  AgedCluster(const AgedCluster&) = delete;
  AgedCluster& operator=(const AgedCluster&) = delete;

  // Runs until every node but the absent one has applied the leader's log, and the archive has it
  // unless the store is down. Returns false after a violation. So do the other methods.
  bool settle();
  // The kernels have written back their dirty pages by the end of it.
  void idle(Duration span);
  // Runs until background work, such as a scrub or an upload, has ended.
  bool finish_background_work();
  void set_store_down(bool is_down);
  // Whether the store has worked throughout the last `span`.
  [[nodiscard]] bool store_has_worked_for(Duration span) const;

  // Precondition of these three: the cluster has settled.
  [[nodiscard]] std::size_t leader() const { return world.leader().value_or(0); }
  // Sends a request that must succeed to `machine` or else the leader, and returns the body of the
  // response.
  std::optional<std::string> ask(api::Request request, std::optional<std::size_t> machine = {});
  // Returns the integers of the first row. NULL counts as 0. A follower reads its own replica.
  std::optional<std::vector<std::int64_t>> query(std::string_view sql,
                                                 std::optional<std::size_t> machine = {});

  // Draws any machine but the absent one.
  std::size_t draw_machine(Rng& rng) const;
  [[nodiscard]] WallTime wall_at(TimePoint time) const;
  [[nodiscard]] TimePoint time_of(WallTime wall) const;
  // When the machine last opened its node.
  [[nodiscard]] TimePoint opened_at(std::size_t machine) const { return hosts_[machine].opened_at; }
  enum Maintenance : std::uint8_t { vacuum, optimize };
  // When any node last completed it, or the start of the run.
  TimePoint last_run(Maintenance statement);

  [[nodiscard]] TimePoint now() const { return world.now(); }
  [[nodiscard]] bool ok() { return !world.violations().any(); }
  template <class... Values>
  bool expect(PlacedRule rule, bool holds, fmt::format_string<Values...> otherwise,
              Values&&... values) {
    world.violations().judged(rule);
    if (!holds)
      world.violations().report(now(), rule,
                                fmt::format(otherwise, std::forward<Values>(values)...));
    return ok();
  }

  const AgeProfile profile;
  World world;
  SimStore store;
  Ledger ledger;
  AgedSizes sizes;
  std::optional<std::size_t> absent;  // This machine is down for days.
  // It gets each body that a leader sends to the webhook, and returns whether it accepts it.
  std::function<bool(const std::string& body)> webhook;

 private:
  struct Host {
    std::unique_ptr<node::ArchiveTarget> archive;
    env::StoreWorkers* backup_workers = nullptr;
    std::unique_ptr<BackupProcess> services;
    TimePoint opened_at;
  };

  void configure(std::size_t machine, node::NodeOptions& options);
  std::shared_ptr<api::ChangeService> new_change_service(const env::Clock& clock,
                                                         env::Turns& turns);
  void note_maintenance();
  [[nodiscard]] bool has_store_jobs() const;
  [[nodiscard]] bool has_converged() const;

  std::vector<Host> hosts_;
  IdleSkipper skipper_{world, [this] { return has_store_jobs(); }};
  std::optional<TimePoint> store_up_since_ = TimePoint{};
  std::array<TimePoint, 2> last_runs_{};
};

}  // namespace lockstep::sim
