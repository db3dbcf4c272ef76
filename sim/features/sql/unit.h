// A Unit is a part of a generated program that no other write can interleave with: one statement in
// autocommit mode, one transaction, or one request to /db/. It records what its client sent and was
// told.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "sim/clients/hrana/call.h"
#include "sim/features/sql/db_request.h"

namespace lockstep::sim::generated {

// A comment with this text and the unit's number identifies it among the requests of a log entry.
inline constexpr std::string_view kUnitTag = "/* gen_unit ";

struct UnitStep {
  hrana::Statement statement;
  std::optional<hrana::Outcome> seen = {};
  LogIndex newest = {};  // What it has seen is not from a later commit.
  bool wants_rows = true;
  bool is_described = false;  // The client has only asked for its description.
  std::optional<bool> leaves_transaction_open = {};  // As the real client has reported it.
};

struct Unit {
  enum class Claim : std::uint8_t { unknown, committed, no_effect };

  std::size_t number = 0;
  bool foreign_keys = false;  // The cluster's setting.
  Claim claim = Claim::unknown;

  // These describe a request to /db/.
  std::optional<DbRequest> request = {};
  std::string response = {};  // The body, if it has the outcome of the statements.
  LogIndex reported = {};     // Its raft_index.

  // These describe a part of a stream. A failed step ends it, unless the client has seen that
  // failure and has sent further steps.
  std::vector<hrana::Statement> setup = {};  // The stream's earlier PRAGMAs and TEMP objects.
  std::vector<UnitStep> steps = {};
  // The real client has reported these before the unit. Its caller sees no rowid of a statement.
  std::optional<sql::Counters> counters = {};
  bool follows = false;         // The unit before it is of the same request.
  bool needs_previous = false;  // It may run only if that unit has succeeded.
  bool has_succeeded = false;   // A sequence reports no more than this.
  bool has_session_reads = false;
  bool commits_alone = false;     // It is a transaction, or has the option own-commit.
  bool wants_fixed_time = false;  // It is a transaction with the option fixed-time.
  // It has a key below cluster version 3, so a further step commits it. A node can repeat it in
  // between, like any transaction.
  bool commits_in_further_step = false;

  TimePoint sent = {};
  TimePoint acknowledged = {};
  LogIndex began = {};                     // The commit index when it was first sent.
  LogIndex oldest = {};                    // Its reads must see all commits up to this index.
  LogIndex newest = LogIndex{UINT64_MAX};  // Its own commit is not later.

  [[nodiscard]] std::string tag() const {
    return " " + std::string(kUnitTag) + std::to_string(number) + " */";
  }
};

// Each is at the position of its number.
using Units = std::deque<Unit>;

}  // namespace lockstep::sim::generated
