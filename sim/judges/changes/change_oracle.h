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

class ChangeOracle {
 public:
  // `may_lose`: retention or disk space is so small that reported gaps are legal.
  ChangeOracle(Violations& violations, bool may_lose);
  ~ChangeOracle();

  // The index after which the consumer reads next.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  // The body of a response with status 200, and of one with 410, to a read after `since`.
  void read(TimePoint now, std::uint64_t since, std::string_view body);
  void refused(TimePoint now, std::uint64_t since, std::string_view body);
  // The webhook has accepted this body.
  void received(TimePoint now, std::string_view body);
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
  };
  void add_commit(TimePoint now, std::uint64_t index, Commit commit);
  void note_gap(TimePoint now, std::string_view text);
  std::string apply(const std::string& event);
  void compare(TimePoint now, std::uint64_t index, PlainSqlite& reference);

  Violations& violations_;
  const bool may_lose_;
  std::uint64_t position_ = 0;
  bool has_gap_ = false;  // The consumer has missed changes, so no copy can be made.
  bool has_read_load_ = false;
  std::map<std::uint64_t, Commit> commits_;
  std::map<std::uint64_t, std::map<std::uint64_t, std::string>> received_;  // By index and part.
  std::set<std::uint64_t> completed_;  // The webhook has received their last part.
  std::uint64_t reported_gap_ = 0;     // The highest index of a GAP that the webhook received.
  std::unique_ptr<PlainSqlite> copy_;
  std::set<std::string> virtual_tables_;
};

}  // namespace lockstep::sim
