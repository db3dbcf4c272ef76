// ReplayedReads: what reads of the grammar were answered, against plain SQLite. A read has no
// place in the log, only a stretch of it: each statement must be right somewhere there, none at an
// earlier place than the one before it, and those of a transaction all at one.
#pragma once

#include <list>
#include <string>
#include <vector>

#include "api/json/json_response.h"
#include "sim/clients/workload.h"
#include "sim/oracles/plain_sqlite.h"
#include "sim/oracles/violation.h"
#include "sim/oracles/write_oracle.h"

namespace lockstep::sim {

class ReplayedReads {
 public:
  // Differences are reported to `violations`, which outlives it, as found at `now`.
  ReplayedReads(Violations& violations, TimePoint now, const std::vector<GivenRead>& reads);

  // `plain` has just executed the requests of this entry. For each entry, from index 1 on.
  void judge_after(LogIndex index, std::span<const ExecutedWrite> writes, PlainSqlite& plain);

 private:
  struct Read {
    LogIndex first;
    LogIndex last;
    std::string command;
    api::RenderOptions render;
    std::vector<std::string> said;  // of each statement
    std::size_t right = 0;          // so many statements are
    std::string objection = {};     // to the next one
  };
  static bool is_right(Read& read, PlainSqlite& plain);

  Violations& violations_;
  TimePoint now_;
  std::list<Read> open_;
  bool has_statistics_ = false;
};

}  // namespace lockstep::sim
