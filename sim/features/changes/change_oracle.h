// ChangeOracle checks change data capture. One consumer follows GET /db/changes across nodes. What
// it reads, applied to an empty database, must give the rows of the committed log at every index.
// After a gap it goes on from a copy of the database.
// The webhook must receive the same commits, each at least once and first in commit order.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "raft/messages.h"
#include "sim/features/changes/gap_causes.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class ChangeCopy;

// The settings of the webhook, and the limit of its receiver.
struct WebhookSetup {
  bool schema_events = true;
  std::uint64_t body_bytes_max = UINT64_MAX;
  std::uint64_t max_attempts = 0;  // 0: no limit.
  // A retention_time so short that delivered commits expire during the run. 0: the default.
  std::int64_t retention_ms = 0;
};

// The oldest position that the body of a response with status 410 names, or 0 if it names none.
std::uint64_t oldest_position_in(std::string_view refusal);

class ChangeOracle {
 public:
  ChangeOracle(Violations& violations, std::uint64_t retention_bytes, const WebhookSetup& webhook);
  ~ChangeOracle();

  [[nodiscard]] GapCauses& gap_causes() { return gaps_; }
  // The index after which the consumer reads next.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  // The body of a response with status 200, and of one with 410, to a read after `since`.
  void read(TimePoint now, std::uint64_t since, std::string_view body);
  void refused(TimePoint now, std::uint64_t since, std::string_view body);
  // The status of any read after `since`.
  void judge_status(TimePoint now, std::uint64_t since, unsigned status);
  // The consumer has taken a copy of the database whose newest commit has this index and timestamp.
  void skip_to(std::uint64_t index, std::int64_t timestamp);
  // The commit_timestamp of the lines with this index, or 0 if none was read.
  [[nodiscard]] std::int64_t timestamp_at(std::uint64_t index) const;
  // The status of a read after `since` with another timestamp than timestamp_at(), which is not 0.
  void read_other_history(TimePoint now, std::uint64_t since, unsigned status);
  // The body of a response to a read of one table after `since`.
  void read_table(TimePoint now, const std::string& table, std::uint64_t since,
                  std::string_view body);
  // The webhook has accepted this body.
  void received(TimePoint now, std::string_view body);
  // The sender learns that its attempt with this body failed.
  void failed(std::string_view body);
  // Whether the consumer has read a LOAD event, or may have missed one in a legal gap, after the
  // last entry that was judged.
  [[nodiscard]] bool has_reported_load() const;

  // Whether the webhook has received, or was told that it has lost, all that the consumer has read.
  [[nodiscard]] bool is_delivered() const;
  void judge_delivery(TimePoint now);
  // Call this for each committed entry in order. `database_file` returns the file of a replica that
  // has applied the log up to it.
  void judge_entry(TimePoint now, const raft::Entry& entry,
                   const std::function<std::string()>& database_file);

 private:
  struct Commit {
    std::vector<std::string> events;  // JSON.
    std::string outline;              // Their operations, tables and rowids.
    std::string webhook_outline;      // Likewise, of what the webhook must get for them.
    bool has_load = false;
    bool needs_new_copy = false;  // It has a LOAD or a GAP event.
  };
  void add_commit(TimePoint now, std::uint64_t index, Commit commit);
  void check_none_between(TimePoint now, std::uint64_t after, std::uint64_t before);
  void note_undelivered(TimePoint now, std::uint64_t first, std::uint64_t last);
  void excuse(std::uint64_t first, std::uint64_t last);
  [[nodiscard]] bool is_excused(std::uint64_t index) const { return excused_.contains(index); }
  void judge_gap(TimePoint now, bool has_cause, std::string_view text);

  Violations& violations_;
  GapCauses gaps_;
  const WebhookSetup webhook_;
  std::uint64_t position_ = 0;
  std::uint64_t judged_through_ = 0;
  std::set<std::uint64_t> missed_;  // The consumer has skipped these indexes.
  std::map<std::uint64_t, Commit> commits_;
  std::map<std::uint64_t, std::map<std::uint64_t, std::string>> received_;  // By index and part.
  std::set<std::uint64_t> completed_;  // The webhook has received their last part.
  // The sender may replace these groups by a GAP. The value is the first index that a group stands
  // for, which is lower than its own if it reports expired changes.
  std::map<std::uint64_t, std::uint64_t> may_give_up_;
  std::set<std::uint64_t> excused_;  // The webhook has received a GAP for these indexes.
  std::map<std::uint64_t, std::int64_t> timestamps_;  // By the index of a line.
  std::unique_ptr<ChangeCopy> copy_;
};

}  // namespace lockstep::sim
