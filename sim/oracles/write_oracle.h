// The log holds pages, not requests. WriteOracle records which requests each proposed entry
// commits, and their results, as the leader reports them (node::WriteObserver). Other oracles
// replay those requests. It also checks that timestamps never decrease within a term.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "raft/messages.h"
#include "sim/oracles/leader_clocks.h"
#include "sim/oracles/violation.h"
#include "sql/generated_key.h"
#include "sql/result.h"

namespace lockstep::sim {

// A statement of a stream, in the run that commits.
struct StreamStatement {
  std::string command;           // A stamped wire::Command with one statement.
  sql::GeneratedKeys keys = {};  // The rowids that it generated, in order.
};

struct ExecutedWrite {
  std::string command;  // A stamped wire::Command.
  sql::CommandResult result;
  // The command joins the statements that a stream ran. It has no `result`.
  bool is_of_stream = false;
  std::vector<StreamStatement> statements = {};  // Of a stream.
  // Of a plain write: the highest rowid of each table that suspended transactions had reserved.
  sql::GeneratedKeys reserved = {};
};

// An entry of the Hrana workload, which may never be committed.
struct StreamProposal {
  raft::Position at;
  std::vector<StreamStatement> statements;
};

// Clients write this text only in transactions that they roll back.
inline constexpr std::string_view kRolledBackText = "rolled back row ";

// Checks that an entry of any node's log holds neither SQL nor kRolledBackText.
void judge_content(Violations& violations, TimePoint now, const raft::Entry& entry);

class WriteOracle {
 public:
  explicit WriteOracle(Violations& violations) : violations_(violations) {}

  // A leader has proposed the entry at `at`, and this is the next request of its batch.
  void proposed(TimePoint now, raft::Position at, ExecutedWrite write);
  // The same for an entry of a stream, as node::StreamObserver reports it.
  void proposed_by_stream(raft::Position at, std::vector<StreamStatement> statements);
  // The requests that an entry commits, in the order of execution.
  [[nodiscard]] std::span<const ExecutedWrite> writes(LogIndex index, Term term) const;
  // The number of commits of streams that writes() leaves out directly before this position in it,
  // such as one that only stores its key. The position may be its size.
  [[nodiscard]] std::size_t omitted_commits(raft::Position at, std::size_t position) const;
  // The requests of all entries that were ever proposed, including those that were lost.
  [[nodiscard]] const auto& all_writes() const { return batches_; }
  // The entries that name a table of the Hrana workload, oldest first. writes() leaves them out.
  [[nodiscard]] const std::vector<StreamProposal>& stream_proposals() const { return proposals_; }
  // See LeaderClocks. `what` names the write in the report.
  void read_clock(TimePoint now, Term term, WallTime wall) { clocks_.read(now, term, wall); }
  void judge_time(std::string_view what, WallTime stamp, TimePoint from, TimePoint to) const;
  [[nodiscard]] const LeaderClocks& leader_clocks() const { return clocks_; }

 private:
  Violations& violations_;
  std::map<std::pair<LogIndex, Term>, std::vector<ExecutedWrite>> batches_;
  std::map<std::tuple<LogIndex, Term, std::size_t>, std::size_t> omitted_;
  std::vector<StreamProposal> proposals_;
  LeaderClocks clocks_;
  std::map<Term, WallTime> stamps_;  // The latest in each term.
};

}  // namespace lockstep::sim
