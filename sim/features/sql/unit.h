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
#include "sim/clients/hrana/call.h"

namespace lockstep::sim::generated {

// A comment with this text and the unit's number identifies it among the requests of a log entry.
inline constexpr std::string_view kUnitTag = "/* gen_unit ";

struct UnitStep {
  hrana::Statement statement;
  std::optional<hrana::Outcome> seen = {};
  LogIndex newest = {};  // What it has seen is not from a later commit.
};

struct Unit {
  enum class Claim : std::uint8_t { unknown, committed, no_effect };

  std::size_t number = 0;
  std::vector<UnitStep> steps = {};
  bool foreign_keys = false;
  // A failure ends it, unless the client has seen that failure and has sent further steps.
  bool stops_at_error = true;
  Claim claim = Claim::unknown;
  // The errors in the response to a request to /db/, whose steps are not seen one by one.
  std::optional<std::vector<std::string>> errors = {};
  bool follows = false;  // The unit before it is of the same request.
  bool has_session_reads = false;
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
