#include "sim/features/storage/small_disk_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "sim/clients/answer.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/drills/drills.h"
#include "sim/clients/requests.h"
#include "sim/features/storage/small_disk_oracle.h"
#include "sim/machine/util/draws.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/world.h"
#include "sql/util/file_layout.h"

namespace lockstep::sim {
namespace {

constexpr Rule kMisreported{"snapshot shortage misreported"};
constexpr Duration kSmallDiskBound = seconds(90);
// A follower cannot see that the receiver of its snapshot has caught up, and retains its log until
// `log_retention_timeout`. That is 300 s in a plan that does not set it.
constexpr Duration kCompactionBound = seconds(300) + kSmallDiskBound;
// Each row takes a page. Only the first half is ever updated, so that the last page is read by
// nothing but a transfer and the final check.
constexpr int kSmallDiskRows = 160;
constexpr int kRowsPerWrite = 8;
constexpr std::uint64_t kTooLittleSpace = 48U << 10U;
// A whole replacement takes about this many disk operations.
constexpr std::uint64_t kReplacementOperations = 80;

class SmallDiskDrill : public Drill {
 public:
  explicit SmallDiskDrill(World& world) : Drill(world, "small disk drill") {}

  unsigned run(std::span<const SmallDiskRound> rounds) {
    if (!settle() || !fill()) return 0;
    for (const SmallDiskRound& round : rounds) {
      round_ = round;
      if (!run_round()) break;
    }
    return crashes_struck_;
  }

 private:
  using Obstacle = SmallDiskRound::Obstacle;
  using SourceFault = SmallDiskRound::SourceFault;

  bool fill() {
    if (!execute("CREATE TABLE IF NOT EXISTS small_disk(id INTEGER PRIMARY KEY, version, body)"))
      return false;
    for (int first = 0; first < kSmallDiskRows; first += kRowsPerWrite)
      if (!execute(fmt::format(
              "WITH RECURSIVE n(i) AS (SELECT {} UNION ALL SELECT i + 1 FROM n LIMIT {}) "
              "INSERT OR IGNORE INTO small_disk SELECT i, 0, randomblob(3000) FROM n",
              first, kRowsPerWrite)))
        return false;
    return true;
  }

  bool run_round() {
    if (!converge() || !compact_logs(committed())) return false;
    oracle_.emplace(world_);
    damaged_source_.reset();
    auto watch = [this](Machine& machine, const wire::Frame& frame, Promise) {
      oracle_->sent(machine, frame);
    };
    const Subscription watching = world_.on_sent.subscribe(watch);
    if (!take_victims_away()) return false;
    if (round_.obstacle == Obstacle::too_few_copies) stop_other_copies();
    oracle_->forbids_reuse = needs_larger_disk();
    // The compaction may have sent a snapshot to a healthy follower.
    oracle_->chunk_requests = 0;
    if (round_.obstacle == Obstacle::forced_recovery)
      world_.recover_all(std::vector<Duration>(world_.size(), milliseconds(1)));
    else
      for (const std::size_t victim : victims_) world_.start_machine(victim);
    if (round_.obstacle != Obstacle::none && !check_shortage()) return false;
    if (!catch_up()) return false;
    for (std::size_t i = 0; i < world_.size(); ++i) disk_of(i).set_capacity(SimDisk::kUnbounded);
    return converge() && check_rows();
  }

  void draw_victims() {
    victims_.clear();
    if (round_.hits_two && swarm_.nodes < 5) victims_ = {draw_voting_follower(), swarm_.nodes};
    for (const std::size_t count = round_.hits_two ? 2 : 1; victims_.size() < count;)
      if (const std::size_t drawn = draw_follower(); !is_victim(drawn)) victims_.push_back(drawn);
  }

  bool fill_wals(unsigned writes) {
    for (; writes > 0; --writes)
      if (!update_rows(1)) return false;
    return true;
  }

  bool take_victims_away() {
    if (!fill_wals(round_.victim_wal_writes) || !converge()) return false;
    const std::size_t led_by = leader();
    draw_victims();
    for (const std::size_t victim : victims_) {
      world_.crash(victim, round_.departure, std::nullopt);
      if (round_.is_staggered && !update_rows(1)) return false;
    }
    if (!update_rows()) return false;
    // A restart brings back the compacted entries of the newest log segment. Each update fills one.
    if (round_.obstacle == Obstacle::forced_recovery && !(update_rows() && update_rows()))
      return false;
    const LogIndex missed = committed();
    if ((!round_.is_corrupt || round_.is_mixed) && !compact_logs(missed)) return false;
    if (!fill_wals(round_.source_wal_writes)) return false;
    for (const std::size_t victim : victims_) {
      if (is_corrupt(victim))
        corrupt_page(victim, 0);
      else
        oracle_->stale[victim] = missed;
      if (round_.obstacle == Obstacle::too_small) leave_staged_part(victim);
      shrink_disk(victim, round_.obstacle == Obstacle::too_small ? kTooLittleSpace
                                                                 : database_bytes(led_by) * 5 / 6);
    }
    return true;
  }

  // The leader stays, with enough voters to remain the leader.
  void stop_other_copies() {
    std::size_t copies = world_.size() - victims_.size();
    const std::optional<std::size_t> led_by = world_.leader();
    for (std::size_t i = world_.size(); i-- > 0 && copies >= oracle_->copies_required();) {
      if (i == led_by || is_victim(i)) continue;
      world_.crash(i, {}, std::nullopt);
      oracle_->unavailable.insert(i);
      --copies;
    }
  }

  // Checks what the victims report, and then does what they ask for.
  bool check_shortage() {
    for (const std::size_t victim : victims_) {
      const TimePoint end = world_.now() + kSmallDiskBound;
      while (!reports_shortage(victim) && world_.now() < end && !world_.violations().any())
        world_.run_for(milliseconds(500));
      if (!expect(kMisreported, reports_shortage(victim),
                  name_of(victim) + " does not report that its snapshot waits for disk space"))
        return false;
    }
    world_.run_for(round_.operator_delay);
    if (!expect(kMisreported, oracle_->chunk_requests == 0,
                fmt::format("{} chunks were requested of a snapshot that has no room",
                            oracle_->chunk_requests)))
      return false;
    for (const std::size_t victim : victims_) {
      if (!expect("resource not released", !disk_of(victim).contents("tmp.image-main"),
                  name_of(victim) + " keeps the staged part of a snapshot that does not fit"))
        return false;
      if (!needs_larger_disk()) continue;
      const std::uint64_t asked =
          world_.machine(victim).node().status().snapshot_shortage.disk_bytes;
      if (!expect(kMisreported, asked > disk_of(victim).space()->total_bytes,
                  fmt::format("{} asks for a disk of only {} bytes", name_of(victim), asked)))
        return false;
      disk_of(victim).set_capacity(asked);
    }
    oracle_->forbids_reuse = round_.obstacle == Obstacle::forced_recovery;
    for (const std::size_t each : std::exchange(oracle_->unavailable, {}))
      world_.start_machine(each);
    return true;
  }

  bool reports_shortage(std::size_t victim) {
    const auto response = world_.ask(victim, http_request("GET", "/status", ""));
    return response && response->body.contains("on this node's disk of");
  }

  // The liveness oracle. The victims must not need a source that has died.
  bool catch_up() {
    const LogIndex needed = committed();
    armed_in_.reset();
    writes_left_ = needs_larger_disk() ? 0 : 6;
    const auto has_caught_up = [this, needed](std::size_t number) {
      const Machine& machine = world_.machine(number);
      // A victim that has only its log to apply may have to wait for the source's vote.
      const bool is_current = machine.running() && machine.node().applied() >= needed;
      return is_current || (is_corrupt(number) && machine.running());
    };
    const auto is_healed = [&] {
      inject_faults();
      return std::ranges::all_of(victims_, has_caught_up);
    };
    bool healed = world_.run_until(is_healed, kSmallDiskBound);
    // A node that restarts during its transfer forgets which index the members have confirmed. If
    // it then takes the other victim's snapshot, both need the failed source's confirmation again.
    if (!healed && oracle_->has_stale_source && crashes_struck_ > 0 && has_source_failed() &&
        excluded("stale snapshots after a restart during a transfer")) {
      if (damaged_source_)
        disk_of(*damaged_source_).set_capacity(SimDisk::kUnbounded);
      else
        world_.start_machine(oracle_->source.value());
      healed = world_.run_until(is_healed, kSmallDiskBound);
    }
    if (!expect("no progress", healed,
                "a node does not catch up although its database fits on its disk: " +
                    world_.progress_text()))
      return false;
    if (disk_of(victims_.front()).dead()) world_.run_for(seconds(1));
    disk_of(victims_.front()).crash_after(std::nullopt);
    return restore();
  }

  // This runs between two events.
  void inject_faults() {
    const std::size_t victim = victims_.front();
    const Machine& machine = world_.machine(victim);
    if (armed_in_ && machine.process_start() != *armed_in_) {
      armed_in_.reset();
      oracle_->has_asked.erase(victim);
      ++crashes_struck_;
    }
    const bool is_due =
        round_.aims_at_rename ? machine.repairing() : oracle_->has_asked.contains(victim);
    if (round_.crashes > 0 && !armed_in_ && is_due) {
      --round_.crashes;
      armed_in_ = machine.process_start();
      world_.crash_in_job(victim, round_.crash_after, round_.crash, milliseconds(10));
    }
    if (oracle_->source) hit_source(*oracle_->source, std::exchange(round_.source_fault, {}));
    if (writes_left_ == 0 || world_.now() < next_write_ || !world_.leader()) return;
    --writes_left_;
    next_write_ = world_.now() + milliseconds(rng_.between(5, 60));
    const std::string body =
        fmt::format(R"(["UPDATE small_disk SET body = randomblob(3000) WHERE id = {}"])",
                    rng_.below(kSmallDiskRows / 2));
    world_.clients().send(leader(), http_request("POST", "/db/execute", body), seconds(5),
                          [](const Exchange&) {});
  }

  void hit_source(std::size_t source, SourceFault fault) {
    // A victim that has healed can be the source of the other one.
    if (fault == SourceFault::none || is_victim(source)) return;
    if (fault == SourceFault::has_bad_page) {
      damaged_source_ = source;
      corrupt_page(source, (database_bytes(source) / 4096) - 1);
      return shrink_disk(source, database_bytes(source) * 5 / 6);
    }
    world_.crash(source, {}, std::nullopt);
    if (fault != SourceFault::dies_and_others_lose_power) return;
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (i != source && !is_victim(i)) world_.crash(i, {.power = true}, milliseconds(10));
  }

  bool update_rows(std::size_t rows = kRowsPerWrite) {
    const auto first = static_cast<std::size_t>(rng_.below((kSmallDiskRows / 2) - kRowsPerWrite));
    std::fill_n(&versions_.at(first), rows, ++version_);
    return execute(fmt::format(
        "UPDATE small_disk SET version = {}, body = randomblob(3000) WHERE id BETWEEN {} AND {}",
        version_, first, first + rows - 1));
  }

  bool check_rows() {
    const std::string expected = fmt::format("{} rows with the sum {}", kSmallDiskRows,
                                             std::reduce(versions_.begin(), versions_.end()));
    const api::Request query = http_request(
        "POST", "/db/query?level=none",
        R"(["SELECT count(*) || ' rows with the sum ' || sum(version) FROM small_disk"])");
    for (std::size_t i = 0; i < world_.size(); ++i) {
      auto response = world_.ask(i, query);
      // If the victim has turned to another source, this query is the first to read the bad page.
      if (i == damaged_source_ && !(response && response->body.contains(R"("values")"))) {
        world_.run_for(seconds(1));
        if (!converge()) return false;
        response = world_.ask(i, query);
      }
      const std::string found = response ? response->body : "no response";
      if (!expect("acknowledged row lost", found.contains('"' + expected + '"'),
                  fmt::format("{} should have {}, but returns {}", name_of(i), expected, found)))
        return false;
    }
    return true;
  }

  // Afterwards no running node has the entries up to `index` in its log or its WAL.
  bool compact_logs(LogIndex index) {
    for (const TimePoint end = world_.now() + kCompactionBound; world_.now() < end;) {
      bool is_done = true;
      for (std::size_t i = 0; i < world_.size(); ++i) {
        Machine& machine = world_.machine(i);
        if (!machine.running()) continue;
        const node::NodeStatus status = machine.node().status();
        if (status.first_index > index && status.wal_bytes == 0) continue;
        is_done = false;
        machine.as_step([](node::Node& node) { node.snapshot(0, [](const Result<bool>&) {}); });
      }
      if (is_done) return true;
      world_.run_for(milliseconds(250));
      if (world_.violations().any()) return false;
    }
    return expect("no progress", false, "the logs are not compacted");
  }

  // A start truncates the WAL to the frames of the manifest, so the rest counts as free.
  void shrink_disk(std::size_t number, std::uint64_t free_bytes) {
    SimDisk& disk = disk_of(number);
    std::uint64_t used = 0;
    for (const std::string& name : disk.names())
      if (name != "db.sqlite-wal") used += disk.contents(name).value().size();
    const auto manifest = manifest_on(disk);
    const std::uint64_t frames = manifest ? manifest->wal_frames : 0;
    disk.set_capacity(used + std::max(free_bytes, (frames + 4) * sql::kFrameBytes));
  }

  void leave_staged_part(std::size_t number) {
    const auto file = disk_of(number).open("tmp.image-main", env::OpenMode::create);
    CHECK(file && (*file)->write(0, std::string(8192, 'x')));
  }

  void corrupt_page(std::size_t number, std::uint64_t page) {
    const std::uint64_t offset = (page * 4096) + 4095 - rng_.below(64);
    world_.expect_difference(number);
    world_.trace().emit(EventKind::fault, "corrupt", number,
                        {{"file", "db.sqlite"}, {"offset", offset}});
    disk_of(number).flip_bit("db.sqlite", offset, 0);
  }

  [[nodiscard]] bool has_source_failed() const {
    return damaged_source_ || !world_.machine(oracle_->source.value()).running();
  }
  [[nodiscard]] bool needs_larger_disk() const {
    return round_.obstacle == Obstacle::too_small || round_.obstacle == Obstacle::forced_recovery;
  }
  [[nodiscard]] bool is_corrupt(std::size_t victim) const {
    return round_.is_corrupt != (round_.is_mixed && victim != victims_.front());
  }
  [[nodiscard]] bool is_victim(std::size_t number) const {
    return std::ranges::count(victims_, number) > 0;
  }
  [[nodiscard]] LogIndex committed() const {
    return LogIndex{world_.raft_oracle().committed().size()};
  }
  SimDisk& disk_of(std::size_t number) { return world_.machine(number).disk(); }
  std::uint64_t database_bytes(std::size_t number) {
    return disk_of(number).contents("db.sqlite").value().size();
  }

  SmallDiskRound round_;
  std::optional<SmallDiskOracle> oracle_;
  std::vector<std::size_t> victims_;
  std::optional<std::size_t> damaged_source_;
  std::optional<std::uint64_t> armed_in_;  // The victim's process that is about to die.
  unsigned crashes_struck_ = 0;
  unsigned writes_left_ = 0;
  TimePoint next_write_{};
  int version_ = 0;
  std::array<int, kSmallDiskRows> versions_{};  // What the acknowledged updates have stored.
};

SmallDiskRound draw_small_disk_round(Rng& rng, const Swarm& swarm, bool is_last) {
  using enum SmallDiskRound::Obstacle;
  using Fault = SmallDiskRound::SourceFault;
  SmallDiskRound round;
  round.obstacle = one_of(rng, {none, none, none, too_small, too_few_copies});
  if (is_last && rng.chance(1, 4)) round.obstacle = forced_recovery;
  // Of four voters, those that are left would have no leader to offer a snapshot.
  if (round.obstacle == too_few_copies && swarm.nodes == 4) round.obstacle = none;
  round.hits_two =
      (swarm.nodes >= 5 || (swarm.learner && round.obstacle == none)) && rng.chance(2, 3);
  round.is_staggered = rng.chance(1, 2);
  round.victim_wal_writes = one_of(rng, {0U, 3U, 12U});
  round.source_wal_writes = one_of(rng, {0U, 3U, 12U});
  round.departure.power = rng.chance(1, 2);
  // A waiting node asks for a new offer every minute.
  if (round.obstacle == too_small && rng.chance(1, 4)) round.operator_delay = seconds(65);
  // With a disk of exactly the size that was asked for, a larger snapshot of another source would
  // rightly have to wait.
  if (round.obstacle == too_small || round.obstacle == forced_recovery) return round;
  round.is_corrupt = rng.chance(1, 3);
  round.is_mixed = round.hits_two && round.obstacle == none && rng.chance(1, 3);
  if (round.is_corrupt || round.is_mixed) {
    // A frame in the victim's WAL can hide its damaged page, and it then never asks for a snapshot.
    round.victim_wal_writes = round.obstacle == none ? std::min(round.victim_wal_writes, 3U) : 0;
    // The source's WAL counts twice, and here it also has the writes that the victim has missed.
    round.source_wal_writes = std::min(round.source_wal_writes, 3U);
  }
  round.source_fault = one_of(rng, {Fault::none, Fault::none, Fault::dies,
                                    Fault::dies_and_others_lose_power, Fault::has_bad_page});
  // The corrupt victim may heal from the stale one, and both would then lack a third newer copy.
  if (round.is_mixed) round.source_fault = Fault::none;
  round.crashes = one_of(rng, {0U, 1U, 1U, 3U});
  round.aims_at_rename = rng.chance(1, 4);
  round.crash_after = rng.below(round.aims_at_rename ? 3 : kReplacementOperations);
  round.crash.power = rng.chance(2, 3);
  round.crash.loss = one_of(rng, {Loss::all, Loss::prefix, Loss::subset, Loss::torn_512});
  return round;
}

}  // namespace

// The log and the WAL stay small beside the database, as they do on a real disk.
void configure_small_disk_drill(Rng& rng, Swarm& swarm) {
  swarm.nodes = one_of<std::size_t>(rng, {3, 3, 5});
  swarm.node.log.segment_bytes = 16U << 10U;
  swarm.node.checkpoint_wal_bytes = one_of(rng, {32U << 10U, 80U << 10U});
  swarm.node.image_piece_bytes = one_of(rng, {32U << 10U, 64U << 10U});
  swarm.tunables["log_retention_timeout"] = Duration(seconds(6)).count();
  vary_voters(rng, swarm);
}

unsigned run_small_disk_rounds(World& world, std::span<const SmallDiskRound> rounds) {
  return SmallDiskDrill(world).run(rounds);
}

void run_small_disk_drill(World& world) {
  Rng rng = world.rng().derive("small disk rounds");
  std::array<SmallDiskRound, 3> rounds;
  for (SmallDiskRound& round : rounds)
    round = draw_small_disk_round(rng, world.swarm(), &round == &rounds.back());
  run_small_disk_rounds(world, rounds);
}

}  // namespace lockstep::sim
