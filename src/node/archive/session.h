// ArchiveSession is the archiver's work during one term as leader. It has three jobs, each with at
// most one request in flight: the log, a base, and retention. A job that fails is resumed by a
// later tick. Destroying the session abandons its requests, which is safe because they only add
// committed data or delete expired data.
//
// session.cc: finding the history, and the log. session_base.cc: bases and retention.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/archive/archiver.h"
#include "node/archive/catalog.h"
#include "node/common/lifeline.h"

namespace lockstep::node {

class ArchiveSession {
 public:
  explicit ArchiveSession(ArchiveContext& context);
  ~ArchiveSession();
  ArchiveSession(const ArchiveSession&) = delete;
  ArchiveSession& operator=(const ArchiveSession&) = delete;

  void tick();
  // The term has ended, or the cluster has got another ID.
  [[nodiscard]] bool is_over() const;

 private:
  enum Job : std::uint8_t { kLog, kBase, kRetention };
  struct JobState {
    bool busy = false;
    std::string error;
  };
  struct Base {
    ObjectName name;  // Of the `base` object, as far as the copy has come.
    ArchivedState state;
    std::uint32_t pages_read = 0;
    std::shared_ptr<std::string> part = std::make_shared<std::string>();  // Not uploaded yet.
  };

  // Marks the job busy, and returns the completion of its request: `next` gets a successful
  // result, unless the session or its history has ended meanwhile.
  template <class Next>
  auto step(Job job, Next next) {
    jobs_[job].busy = true;
    return life_->guard([this, job, next = std::move(next)](auto result) mutable {
      jobs_[job].busy = false;
      if (result)
        next(std::move(result));
      else
        job_failed(job, result.error());
      publish();
    });
  }
  void job_failed(Job job, const Error& error);
  void job_succeeded(Job job);
  void publish();
  void log(LogLevel level, const std::string& line) const;
  void read_pages(std::uint32_t first, std::uint32_t count,
                  std::function<void(Result<sql::PageRange>)> done);
  [[nodiscard]] std::optional<ArchivedState> state_of(const sql::PageRange& range) const;
  [[nodiscard]] std::string listing_prefix() const { return to_string(cluster_) + "-"; }

  void find_history();
  void try_to_continue(const std::vector<ArchiveHistory>& histories);
  void abandon_history(const std::string& history, const std::string& why);
  void start_history();
  void set_archived(LogIndex index, const ArchivedState& state);
  void ship_log(LogIndex through);
  void upload_log(const std::vector<raft::Entry>& entries, LogIndex through);

  [[nodiscard]] bool is_base_due() const;
  void copy_base();
  void upload_part();
  void finish_base();
  void apply_retention();
  void delete_expired();

  ArchiveContext& context_;
  ArchiveTarget& target_;
  const Term term_;
  const ClusterId cluster_;
  const std::uint64_t writer_;
  const TimePoint began_;
  const WallTime began_wall_;
  std::array<JobState, 3> jobs_;

  bool needs_new_history_ = false;
  std::string history_;  // It is empty until the history is known.
  LogIndex archived_;
  ArchivedState state_;  // At `archived_`.
  std::optional<ObjectName> newest_base_;
  std::optional<Base> base_;
  TimePoint retention_due_;
  std::vector<std::string> expired_;                               // The last is deleted first.
  std::unique_ptr<Lifeline> life_ = std::make_unique<Lifeline>();  // One for each history.
};

}  // namespace lockstep::node
