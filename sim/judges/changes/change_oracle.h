// ChangeOracle checks change data capture. One consumer follows GET /db/changes across nodes. What
// it reads, applied to an empty database, must give the rows of the committed log at every index.
// The webhook must receive the same commits, each at least once and first in commit order.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "raft/messages.h"
#include "sim/judges/violation.h"

namespace lockstep::sim {

class PlainSqlite;

// The settings of the webhook, and the limit of its receiver.
struct WebhookSetup {
  bool schema_events = true;
  std::uint64_t body_bytes_max = UINT64_MAX;
  std::uint64_t max_attempts = 0;  // 0: no limit.
};

class ChangeOracle {
 public:
  // `may_lose`: retention or disk space is so small that reported gaps are legal.
  ChangeOracle(Violations& violations, bool may_lose, const WebhookSetup& webhook);
  ~ChangeOracle();

  // The index after which the consumer reads next.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  // The body of a response with status 200, and of one with 410, to a read after `since`.
  void read(TimePoint now, std::uint64_t since, std::string_view body);
  void refused(TimePoint now, std::uint64_t since, std::string_view body);
  // The commit_timestamp of the lines with this index, or 0 if none was read.
  [[nodiscard]] std::int64_t timestamp_at(std::uint64_t index) const;
  // The status of a read after `since` with another timestamp than timestamp_at(), which is not 0.
  void read_other_history(TimePoint now, std::uint64_t since, unsigned status);
  // The body of a response to a read of one table from index 0 to at least position().
  void read_table(TimePoint now, const std::string& table, std::string_view body);
  // The webhook has accepted this body.
  void received(TimePoint now, std::string_view body);
  // The sender learns that its attempt with this body failed.
  void failed(std::string_view body);
  // Whether the consumer has read a LOAD event, or may have missed one in a legal gap.
  [[nodiscard]] bool has_reported_load() const { return has_read_load_ || has_gap_; }

  // Whether the webhook has received, or was told that it has lost, all that the consumer has read.
  [[nodiscard]] bool is_delivered() const;
  void judge_delivery(TimePoint now);
  // Call this for each committed entry in order. `reference` has executed the log up to it.
  void judge_entry(TimePoint now, const raft::Entry& entry, PlainSqlite& reference);

 private:
  struct Commit {
    std::vector<std::string> events;  // JSON.
    std::string outline;              // Their operations, tables and rowids.
    std::string webhook_outline;      // Likewise, of what the webhook must get for them.
  };
  void add_commit(TimePoint now, std::uint64_t index, Commit commit);
  void note_undelivered(TimePoint now, std::uint64_t first, std::uint64_t last);
  [[nodiscard]] bool is_excused(std::uint64_t index) const;
  void note_gap(TimePoint now, std::string_view text);
  std::string apply(const std::string& event);
  void compare(TimePoint now, std::uint64_t index, PlainSqlite& reference);

  Violations& violations_;
  const bool may_lose_;
  const WebhookSetup webhook_;
  std::uint64_t position_ = 0;
  bool has_gap_ = false;  // The consumer has missed changes, so no copy can be made.
  bool has_read_load_ = false;
  std::map<std::uint64_t, Commit> commits_;
  std::map<std::uint64_t, std::map<std::uint64_t, std::string>> received_;  // By index and part.
  std::set<std::uint64_t> completed_;    // The webhook has received their last part.
  std::uint64_t reported_gap_ = 0;       // The highest index of a GAP that the webhook received.
  std::set<std::uint64_t> may_give_up_;  // The sender may replace these commits by a GAP.
  std::set<std::uint64_t> given_up_;     // The webhook has received such a GAP for these indexes.
  std::map<std::uint64_t, std::int64_t> timestamps_;  // By the index of a line.
  std::unique_ptr<PlainSqlite> copy_;
  std::set<std::string> virtual_tables_;
};

}  // namespace lockstep::sim
