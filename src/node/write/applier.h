// Applier: feeds committed, locally durable entries to the database, in order, one job at a time;
// whatever was committed meanwhile is the next job. A full disk makes it wait and try again. An
// entry that does not fit the database stops it for good.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "sql/database.h"

namespace lockstep::node {

class Applier {
 public:
  struct Options {
    std::uint64_t batch_entries_max = 0;
    std::uint64_t batch_bytes_max = 0;
    std::uint64_t mark = 0;  // a batch ends at each index that this divides
    Duration gather{};       // NodeOptions::apply_gather
  };
  // An entry was applied; called in log order, one turn for a whole job's entries.
  using AppliedFn = std::function<void(raft::Position at)>;

  struct Listener {
    AppliedFn applied;
    // These committed entries are about to be applied. After a full disk they come again.
    std::function<void(std::span<const raft::Entry>)> applying;
    // A batch ended here, and the database has this hash.
    std::function<void(LogIndex at, std::uint64_t hash)> stands;
    std::function<void()> job_done;     // after everybody was told
    std::function<void(bool)> space;    // false: the disk is full; true: no longer
    std::function<void(Error)> failed;  // final
    // The entry after applied() does not fit the database, for this reason.
    std::function<void(std::string)> stuck;
    // Asked before each batch, which may begin a run (wire/page_entry.h). After false, poke() asks
    // again.
    std::function<bool(bool begins_run)> may_apply;
  };

  Applier(env::Env env, Options options, Consensus& consensus, sql::Database& database,
          Listener listener);

  // There may be more to apply.
  void poke();
  // This node is read from: for a while nothing is gathered.
  void expect_readers();
  [[nodiscard]] LogIndex applied() const { return applied_; }
  [[nodiscard]] bool is_stuck() const { return is_stuck_; }
  // No job begins any more; `done` as soon as none is under way, maybe at once.
  void halt(std::move_only_function<void()> done);

  // Runs `task` as soon as applied() >= index; with false if `deadline` passes first. Maybe at
  // once.
  void when_applied(LogIndex index, TimePoint deadline, std::move_only_function<void(bool)> task);

 private:
  using Outcome = Result<std::size_t>;
  struct Waiter {
    TimePoint deadline;
    std::move_only_function<void(bool)> task;
  };

  bool gathers(LogIndex committed);
  void load(LogIndex first, LogIndex end);
  [[nodiscard]] LogIndex next_mark() const;
  void apply(std::vector<raft::Entry> entries);
  void finish(Outcome outcome, const std::vector<Term>& terms);
  void wait_for_space();
  void release_waiters();
  void sweep();

  env::Env env_;
  const Options options_;
  Consensus& consensus_;
  sql::Database& database_;
  Listener listener_;
  LogIndex applied_;
  TimePoint gather_until_{};
  TimePoint read_until_{};
  bool will_look_ = false;  // when gather_until_ has come
  bool busy_ = false;
  bool disk_full_ = false;
  bool halted_ = false;
  bool is_stuck_ = false;
  std::move_only_function<void()> on_halted_;
  Ticker sweeper_;  // while somebody waits
  std::multimap<LogIndex, Waiter> waiters_;
  Lifeline life_;
};

}  // namespace lockstep::node
