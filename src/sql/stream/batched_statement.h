// An autocommit statement of a stream that runs in a batch, among other writes (sql/executor.h).
// Its outcome is the same as if the stream had held the executor for it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "sql/stream.h"

namespace lockstep::sql {

// Executor::execute() fails with this code if the statement was undone, and its stream must hold
// the executor to run it.
inline constexpr Errc kNeedsHold = Errc::not_short;

struct BatchedStatement {
  const StreamState* state = nullptr;  // Before the statement. It outlives this object.
  // The statement ends a request with this key, as in StreamWork::ends_request. Empty: it has none.
  std::string_view key = {};
  std::uint64_t key_digest = 0;
  std::uint32_t earlier_statements = 0;
  std::string fence = {};  // With a key: the statement does not run if this other key is stored.
  bool is_observed = false;
  bool wants_schema_version = false;

  // The executor sets `state`, `executed`, `known`, `is_fenced`, `schema_version` and `observed` at
  // each run.
  StreamProgress progress = {};
};

// Whether the statement can be a BatchedStatement of a stream in this state.
[[nodiscard]] bool can_be_batched(std::string_view sql, const StreamState& state);

// Whether all of the stream's PRAGMAs can stay set on the executor's connection after a job.
[[nodiscard]] bool can_keep_pragmas(const StreamState& state);

}  // namespace lockstep::sql
