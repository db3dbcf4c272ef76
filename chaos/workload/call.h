// One operation of a workload client, as the report draws it. The checkers have their own record,
// which leaves out what cannot contradict anything, such as a read that failed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "sim/check/history/history.h"
#include "sim/clients/workload.h"

namespace lockstep::chaos {

struct Call {
  std::uint64_t client = 0;  // As in check::Operation, like the two times.
  std::int64_t called = 0;
  std::int64_t returned = 0;  // With an unknown outcome, when the client gave up.
  check::Outcome outcome = check::Outcome::info;
  std::size_t node = 0;  // That the client asked.
  std::int64_t key = 0;  // Of a register; 0 for any other operation.
  std::string label = {};
  std::string error = {};
  bool invalid = false;  // No correct node gives this response.
};

Call call_of(const sim::Observed& seen, bool invalid);

}  // namespace lockstep::chaos
