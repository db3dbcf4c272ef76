#include "sim/soak/ageing.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>
#include <vector>

#include "sim/machine/util/excluded.h"
#include "sim/soak/aged_cluster.h"
#include "sim/soak/faults.h"
#include "sim/soak/feed_retention.h"
#include "sim/soak/growth.h"
#include "sim/soak/key_retention.h"
#include "sim/soak/store_retention.h"
#include "sim/soak/timers.h"
#include "sim/soak/traffic.h"

namespace lockstep::sim {
namespace {

constexpr Duration kIdleCheckInterval = std::chrono::hours(2);
// A larger database is restored after proportionally fewer bursts.
constexpr std::uint64_t kRestoredBytesPerBurst = 8U << 20U;

class AgeingRun {
 public:
  AgeingRun(std::uint64_t seed, Duration length, const Trace::Sink& events)
      : cluster_(seed, draw_age_profile(seed, length), events),
        rng_(cluster_.world.rng().derive("ageing")),
        end_(length) {}

  [[nodiscard]] World& world() { return cluster_.world; }

  void run() {
    world().start();
    if (!cluster_.settle() || !traffic_.create_tables() || !cluster_.settle()) return;
    growth_.check_work(traffic_);
    TimePoint next_peak(cluster_.profile.first_peak);
    while (cluster_.ok() && cluster_.now() < end_) {
      const bool is_peak = cluster_.now() >= next_peak;
      if (is_peak) next_peak = cluster_.now() + cluster_.profile.peak_interval;
      run_burst(is_peak ? cluster_.profile.peak : cluster_.profile.draw_burst(rng_));
      if (cluster_.ok()) faults_.draw_outage();
      idle_until(std::min({cluster_.now() + draw_gap(), next_peak, end_}));
    }
    if (cluster_.ok()) finish();
  }

  void describe(SeedReport& report) {
    complete_report(world(), report);
    const AgedSizes& sizes = cluster_.sizes;
    report.strikes = faults_.count();
    report.leaders = leaders_;
    report.entries = cluster_.ledger.newest().index;
    report.swarm = fmt::format(
        "{}\n{} writes; at most {} keys, {} MiB of changes, {} MiB of database, {} log entries in "
        "{} {}, {} archive objects",
        cluster_.profile.describe(), cluster_.ledger.newest().id, sizes.keys,
        sizes.feed_bytes >> 20U, sizes.database_bytes >> 20U, sizes.log_entries, sizes.log_segments,
        sizes.log_segments == 1 ? "segment" : "segments", sizes.archive_objects);
  }

 private:
  // Some gaps are longer than every retention, and some end just around it.
  Duration draw_gap() {
    const std::uint64_t kind = rng_.below(20);
    if (kind == 0) return std::chrono::hours(rng_.between(26, 60));
    if (kind == 1) return std::chrono::minutes(rng_.between(23 * 60, 25 * 60));
    return std::chrono::minutes(rng_.between(20, 10 * 60));
  }

  bool settle() {
    if (!cluster_.settle()) return false;
    faults_.check_leader();
    const Term term = world().machine(cluster_.leader()).node().core().term();
    if (std::exchange(term_, term) != term) ++leaders_;
    return cluster_.ok();
  }

  void run_burst(const Burst& burst) {
    if (!settle() || !traffic_.touch(true)) return;
    feed_.before_burst();
    if (!cluster_.ok()) return;
    const std::uint64_t feed_bytes_before = feed_.bytes();
    const std::vector<RowCommit> commits = traffic_.run(burst, faults_.draw_short_fault());
    if (!cluster_.ok() || !settle()) return;
    check_data();
    if (cluster_.ok()) vacuums_.check(cluster_);
    keys_.after_burst(commits);
    // The simulated response would hold the whole change log at once.
    if (burst.has_zeros && excluded("reading a full change log")) feed_.skip_to_end();
    if (cluster_.ok()) feed_.after_burst(commits);
    if (!cluster_.ok()) return;
    growth_.check_database(feed_bytes_before + feed_.bytes());
    store_.check_schedule();
    if (rng_.below(cluster_.sizes.database_bytes) < kRestoredBytesPerBurst) store_.check_restore();
    if (!feed_.has_expired_changes() || !excluded("bounds on the growth of an aged node"))
      growth_.check_work(traffic_);
    if (cluster_.ok() && rng_.chance(1, 10)) check_stream_expiry(cluster_);
    cluster_.ledger.forget_before(feed_.floor(), cluster_.now() - (2 * kDocumentedRetention));
  }

  void check_data() {
    static_assert(excluded("the hashes of replicas"));
    const node::Node& leader = world().machine(cluster_.leader()).node();
    for (std::size_t i = 0; i < world().size(); ++i) {
      if (i == cluster_.absent) continue;
      const wire::HashPoint point = world().machine(i).node().newest_hash();
      if (point.index == leader.newest_hash().index)
        cluster_.expect("replicas differ", point.hash == leader.newest_hash().hash,
                        "{} and the leader have different hashes at index {}",
                        world().machine(i).name(), point.index.value);
    }
    check_tables(cluster_.leader());
    // The followers take turns, because the query reads the whole table.
    const std::size_t other = ++data_checks_ % world().size();
    if (cluster_.ok() && other != cluster_.leader() && other != cluster_.absent)
      check_tables(other);
  }

  void check_tables(std::size_t machine) {
    const auto row = cluster_.query(kTableStateSql, machine);
    const auto touches = cluster_.query("SELECT n FROM touches", machine);
    if (!row || !touches) return;
    const std::string& name = world().machine(machine).name();
    const TableState found{row->at(0), row->at(1), row->at(2), row->at(3)};
    const TableState& expected = cluster_.ledger.newest().after;
    cluster_.expect(
        "acknowledged row lost", found == expected,
        "the table of {} has {} rows up to ID {} with the token sum {}, and expected are {} "
        "rows up to ID {} with the sum {}",
        name, found.rows, found.last_id, found.token_sum, expected.rows, expected.last_id,
        expected.token_sum);
    cluster_.expect(
        "acknowledged increments lost", std::cmp_equal(touches->at(0), traffic_.touches()),
        "the counter of {} is {} after {} increments", name, touches->at(0), traffic_.touches());
  }

  void idle_until(TimePoint end) {
    while (cluster_.ok() && cluster_.now() < end) {
      const TimePoint now = cluster_.now();
      const TimePoint stop = std::min({end, now + kIdleCheckInterval, faults_.next_recovery()});
      cluster_.idle(stop - std::min(stop, now));
      if (!cluster_.ok()) return;
      faults_.check_leader();
      check_maintenance(cluster_);
      store_.check_schedule();
      if (stop - now >= kTimerSlack) growth_.check_files();
      if (faults_.recover(stop)) settle();
    }
  }

  void finish() {
    faults_.recover(kNever);
    run_burst(cluster_.profile.draw_burst(rng_));
    if (cluster_.ok()) store_.check_restore();
    if (cluster_.ok())
      check_scrub_repairs(cluster_, [this](Duration span) { idle_until(cluster_.now() + span); });
    for (std::size_t i = 0; i < world().size() && cluster_.ok(); ++i) growth_.kill_and_weigh(i);
  }

  AgedCluster cluster_;
  Rng rng_;
  const TimePoint end_;
  AgedTraffic traffic_{cluster_};
  KeyRetentionOracle keys_{cluster_, traffic_};
  FeedRetentionOracle feed_{cluster_};
  StoreRetentionOracle store_{cluster_};
  GrowthOracle growth_{cluster_};
  VacuumWitness vacuums_;
  AgedFaults faults_{cluster_, feed_};
  Term term_;
  std::uint64_t leaders_ = 0;
  std::size_t data_checks_ = 0;
};

}  // namespace

SeedReport run_ageing(std::uint64_t seed, unsigned days, const RunOptions& options) {
  AgeingRun run(seed, std::chrono::days(days), options.events);
  const LiveRunScope live(options.live, run.world(), nullptr);
  if (options.watch) options.watch(run.world());
  run.run();
  SeedReport report;
  report.seed = seed;
  run.describe(report);
  return report;
}

}  // namespace lockstep::sim
