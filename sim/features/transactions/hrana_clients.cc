#include "sim/features/transactions/hrana_clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "sim/clients/hrana/codec.h"
#include "sim/features/transactions/application.h"
#include "sim/features/transactions/oracles/session_oracle.h"
#include "sim/features/transactions/oracles/write_times.h"
#include "sim/oracles/committed_log.h"
#include "sim/world/life/transaction_settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class HranaClients::Run {
 public:
  Run(World& world, TimePoint until)
      : world_(world),
        rng_(world.rng().derive("Hrana clients")),
        shared_(world),
        began_(world.now()) {
    shared_.until = until;
    for (std::uint64_t left = kApplications; left > 0; --left)
      applications_.emplace_back(shared_, rng_.derive("application", left));
    schedule_burst();
  }

  void judge() {
    if (std::ssize(world_.write_oracle().stream_proposals()) >= kManyCommits)
      world_.trace().count(Sign::hrana_commits);
    if (!read_all_rows())
      return world_.violations().report(
          world_.now(), "no progress",
          "a Hrana client could not read its tables after all faults were healed");
    StoredKeys stored_keys(committed_entries(world_.raft_oracle(), world_.wire_oracle()),
                           world_.swarm().node.database);
    hrana::judge_sessions({.streams = shared_.streams,
                           .raft = world_.raft_oracle(),
                           .writes = world_.write_oracle(),
                           .stored_keys = stored_keys,
                           .foreign_keys = world_.swarm().node.database.foreign_keys ||
                                           has_stream_foreign_keys(world_.swarm())},
                          world_.violations(), world_.now());
    hrana::judge_write_times(shared_.streams, world_.raft_oracle(), world_.write_oracle());
  }

 private:
  // Faults keep many of them waiting, so a burst takes a few of those that are idle.
  static constexpr std::uint64_t kApplications = 9;
  static constexpr std::uint64_t kBurstPauseMaxMs = 900;
  // Bursts follow each other quickly while the run is behind this number of entries by its end.
  static constexpr std::int64_t kEntriesWanted = 100;
  static constexpr std::uint64_t kShortPauseMaxMs = 150;
  static constexpr std::size_t kRowBytesMax = 450;  // In JSON, with a share of the columns.
  static constexpr Duration kFinalReadBound = seconds(20);

  [[nodiscard]] bool is_behind() const {
    return world_.leader() &&
           std::ssize(world_.write_oracle().stream_proposals()) * (shared_.until - began_) <=
               kEntriesWanted * (world_.now() - began_);
  }

  void schedule_burst() {
    const TimePoint next =
        world_.now() +
        milliseconds(rng_.below(is_behind() ? kShortPauseMaxMs : kBurstPauseMaxMs) + 1);
    if (next >= shared_.until) return;
    world_.queue().at(next, [this] {
      has_settings_ = has_settings_ || are_stream_foreign_keys_settled(world_);
      if (!has_settings_) return schedule_burst();
      if (world_.swarm().switches_transaction_mode && rng_.chance(1, 4))
        switch_transaction_mode_soon(world_, rng_);
      shared_.generator.change_focus();
      if (world_.swarm().concurrent_transactions && rng_.chance(1, 5))
        shared_.generator.focus_on_rowid();
      // Such a leader has constraint errors from rows that never commit.
      const std::optional<std::size_t> doomed = rng_.chance(3, 4) ? doomed_leader() : std::nullopt;
      if (doomed) shared_.generator.focus_on_name();
      if (autocommit_rng_.chance(1, 8)) shared_.generator.focus_on_autocommit();
      start_jobs(doomed);
      schedule_burst();
    });
  }

  void start_jobs(std::optional<std::size_t> target) {
    std::uint64_t left = shared_.has_schema ? rng_.between(2, 4) : 1;
    if (shared_.has_schema && shared_.generator.is_autocommit_focus()) left = kApplications;
    const std::size_t first = rng_.below(kApplications);
    for (std::size_t i = 0; i < kApplications && left > 0; ++i) {
      hrana::Application& each = applications_[(first + i) % kApplications];
      if (!each.is_idle()) continue;
      each.start_job(target);
      --left;
    }
  }

  // A node that leads although it is deposed, cannot exchange messages with most others, or has not
  // committed the entry that it had proposed at the previous call.
  std::optional<std::size_t> doomed_leader() {
    const std::optional<std::size_t> leader = world_.leader();
    if (!leader || world_.deposed_leader()) return world_.deposed_leader();
    const raft::Core& core = world_.machine(*leader).node().core();
    const LogIndex proposed = std::exchange(proposed_, core.last_index());
    if (core.commit() < std::min(proposed, core.last_index())) return leader;
    std::size_t unreachable = 0;
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (!world_.machine(i).running() || world_.network().is_cut(*leader, i) ||
          world_.network().is_cut(i, *leader))
        ++unreachable;
    return 2 * unreachable > world_.size() ? leader : std::nullopt;
  }

  bool read_all_rows() {
    const hrana::Drafts queries = hrana::SqlGenerator::dump();
    if (!shared_.limits.response_bytes) return read(queries).has_value();
    const std::size_t page_rows = *shared_.limits.response_bytes / kRowBytesMax;
    for (const hrana::Draft& query : queries) {
      for (std::size_t offset = 0;; offset += page_rows) {
        const auto page =
            read({{.sql = fmt::format("{} LIMIT {} OFFSET {}", query.sql, page_rows, offset)}});
        if (!page) return false;
        if (page->results.front().front().rows.size() < page_rows) break;
      }
    }
    return true;
  }

  // The streams of vanished clients may fill the leader's limit until they expire.
  std::optional<hrana::Reply> read(const hrana::Drafts& queries) {
    using hrana::Operation;
    hrana::Call call{.options = hrana::Options::draw(rng_)};
    for (const hrana::Draft& draft : queries)
      call.operations.push_back({.steps = {{.statement = {.sql = draft.sql}}}});
    call.operations.push_back({.kind = Operation::Kind::close});
    const TimePoint end =
        world_.now() + kFinalReadBound + shared_.options.limits.stream_idle_timeout;
    while (world_.now() < end && !world_.violations().any()) {
      hrana::Transcript& stream = shared_.new_stream();
      stream.send(call, shared_.now());
      auto response =
          world_.ask(world_.leader().value_or(0), hrana::encode_call(call), kFinalReadBound);
      Exchange exchange;
      if (response) exchange = {.fate = Fate::answered, .response = std::move(*response)};
      std::optional<hrana::Reply> reply = shared_.record(stream, exchange);
      std::size_t answered = 0;
      for (const hrana::Transaction& each : stream.transactions())
        if (each.end == hrana::Transaction::End::committed &&
            each.events.front().shown == hrana::Event::Shown::all)
          ++answered;
      if (answered + 1 == call.operations.size()) return reply;
      world_.run_for(milliseconds(100));
    }
    return std::nullopt;
  }

  World& world_;
  Rng rng_;
  Rng autocommit_rng_ = rng_.derive("autocommit bursts");
  hrana::Shared shared_;
  const TimePoint began_;
  std::deque<hrana::Application> applications_;
  bool has_settings_ = false;
  LogIndex proposed_;  // See doomed_leader().
};

HranaClients::HranaClients(World& world) : world_(world) {}

HranaClients::~HranaClients() = default;

void HranaClients::start(TimePoint until) {
  run_ = std::make_unique<Run>(world_, until);
  world_.final_checks.emplace_back([this] { run_->judge(); });
}

}  // namespace lockstep::sim
