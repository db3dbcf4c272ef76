// The oracle for the promises of concurrent mode (docs/guide/transactions.md):
//
// 1. A transaction does what its program would do alone on plain SQLite at its commit, except that
//    its keys and times may be lower.
// 2. When a statement draws a key or a time, the transaction's changes so far become final.
//
// It uses only the programs, what their clients saw, the order of the commits, and the rows that a
// client has read back. Plain SQLite rebuilds the database before each commit, by running the
// earlier programs with the keys and times of those rows, and must end with exactly those rows.
//
// A key is overtaken if SQLite would choose a higher one at the commit. A time is overtaken if an
// earlier commit under the same leader has stored a later one. Promise 2 is checked for these, and
// a locking transaction must have none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "sim/clients/hrana/call.h"
#include "sim/features/transactions/oracles/program.h"
#include "sim/features/transactions/oracles/program_tables.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim::hrana {

// One execution of a program, as its client has seen it.
struct ProgramRun {
  enum class End : std::uint8_t { no_effect, unknown, committed };
  struct Seen {
    Outcome outcome;
    TimePoint received = {};
  };
  const Program* program = nullptr;
  ProgramInputs inputs = {};
  std::vector<Seen> seen = {};  // It is empty for a request to /db/execute.
  End end = End::no_effect;
  TimePoint commit_sent = {};
  Term oldest_term = {};    // No leader of an earlier term can have served it.
  bool is_locking = false;  // It is false if the client cannot be sure.
};

struct ProgramCommit {
  std::size_t run = 0;
  LogIndex index = {};
  Term term = {};
};

struct ProgramHistory {
  std::vector<std::string> schema = {};
  std::vector<ProgramRun> runs = {};        // By ProgramInputs::run.
  std::vector<ProgramCommit> commits = {};  // In log order.
  std::vector<ProgramRow> rows = {};        // They were read after the last commit.
};

// Reports the first broken promise to `violations`, as found at `now`.
void judge_programs(const ProgramHistory& history, Violations& violations, TimePoint now);

}  // namespace lockstep::sim::hrana
