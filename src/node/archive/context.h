// What the parts of the archiver share: the node, their knowledge of the archive, and the way in
// which they run jobs on the store's workers. Event-loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "node/archive/archiver.h"
#include "node/archive/history_ends.h"
#include "node/archive/target.h"
#include "node/common/apply_times.h"
#include "node/common/carried_settings.h"

namespace lockstep::node {

struct ArchiveContext : ArchiveParts {
  explicit ArchiveContext(ArchiveParts parts) : ArchiveParts(std::move(parts)) {}

  std::function<void()> changed;  // Updates the status.
  ApplyTimes times;
  KeyWatch keys{target.workers, env.log, "archive", target.prefix};
  LogIndex held;  // The log keeps the entries after this index for the archive.
  std::optional<ObjectName> known_tail;  // The last object that this node wrote or saw.
  bool is_draining = false;
  bool is_cloned = false;         // Retention would then delete the histories of the other copy.
  bool has_served_empty = false;  // This node has led, and accepted writes, with an empty database.
  // A base or history that replaces a damaged one starts no earlier than this.
  TimePoint repair_at;
  Duration repair_delay{};

  [[nodiscard]] TimePoint now() const { return env.clock.now(); }
  // The time between two ticks of the archiver.
  [[nodiscard]] Duration period() const;
  // The time between two inspections of the newest base and the log after it.
  [[nodiscard]] Duration inspection_period() const;
  [[nodiscard]] ClusterId cluster() const { return consensus.committed_membership().cluster; }
  [[nodiscard]] bool has_peers() const;
  // The last applied entry before the current term.
  [[nodiscard]] LogIndex end_of_earlier_terms() const;
  // Precondition: the log has `index`, or begins right after it.
  [[nodiscard]] std::optional<bool> foreign_keys_at(LogIndex index) const;
  // It has the same precondition.
  [[nodiscard]] CarriedSettings settings_at(LogIndex index) const;
  [[nodiscard]] HistoryQuery history_query(HistorySearch search) const;
  // The furthest history that ends with an entry of this log, or null.
  [[nodiscard]] const HistoryEnd* continuable(const HistoryEnds& found) const;
  void hold_log_after(LogIndex index);
  // Returns whether a repair may start now. Each one doubles the wait for the next, up to an hour.
  bool take_repair();
  void log(LogLevel level, const std::string& line) const { env.log.write(level, "archive", line); }
};

// A sequence of steps with at most one in flight. After a failure, the wait for the next attempt
// doubles, up to 8 periods. Destroying the job abandons its step, which is safe because steps only
// add committed data or delete expired data.
class ArchiveJob {
 public:
  explicit ArchiveJob(ArchiveContext& context) : context_(context) {}
  ~ArchiveJob() { demand_->end(); }
  ArchiveJob(const ArchiveJob&) = delete;
  ArchiveJob& operator=(const ArchiveJob&) = delete;

  // Runs `work` with an ArchivePlace on a store worker, and gives a successful Result to `next`.
  template <class Work, class Next>
  void run(Work work, Next next) {
    env::run_on(
        context_.target.workers,
        [work = std::move(work), prefix = context_.target.prefix,
         demand = demand_](env::ObjectStore& store) mutable {
          ArchivePlace place(store, prefix, *demand);
          return work(place);
        },
        step([this, next = std::move(next)](auto result) mutable {
          if (!result) return note_failure(result.error());
          forget_failure();
          next(std::move(result));
        }));
  }
  // Reads pages of the database. `state` is nullopt if the log no longer has the range's index.
  using PagesFn = std::function<void(const sql::PageRange&, std::optional<ArchivedState> state)>;
  void read_pages(std::uint32_t first, std::uint32_t count, PagesFn next);
  // Reads entries of the log, as Consensus::fetch() does.
  void read_log(LogIndex first, LogIndex end, std::function<void(std::vector<raft::Entry>)> next);

  // Whether a step may start.
  [[nodiscard]] bool is_ready() const;
  [[nodiscard]] const std::string& error() const { return error_; }
  void forget_failure();

 private:
  // `next` may destroy this job.
  template <class Next>
  auto step(Next next) {
    CHECK(!is_busy_);
    is_busy_ = true;
    return life_.guard([this, &context = context_, next = std::move(next)](auto result) mutable {
      is_busy_ = false;
      next(std::move(result));
      context.changed();
    });
  }
  void note_failure(const Error& error);

  ArchiveContext& context_;
  const std::shared_ptr<sql::Demand> demand_ = std::make_shared<sql::Demand>();
  bool is_busy_ = false;
  std::string error_;
  int periods_ = 0;  // The wait after the last failure.
  TimePoint failed_at_;
  Lifeline life_;
};

}  // namespace lockstep::node
