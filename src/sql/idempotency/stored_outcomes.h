// What a stream's request stores with its idempotency key. That is either its response, which the
// stream's owner has to send in a step of its own, or from cluster version 3 on the outcomes of its
// statements. The node that gets the request again makes the response from those. Pure.
//
// Both are stored as an answer (sql/answer_codec.h) with one cell. A response is a blob. Outcomes
// are a text, which release 0.3.0 takes for a response that was too long to store.
//
// Format of the outcomes, little-endian:
//   size  meaning
//   1     0, with which no response begins
//   4     number of earlier statements, which succeeded without rows and without changes
//   ..    up to the end, for each further statement that ran:
//           i64 last_insert_rowid, i64 rows changed, and a bool. If that is true, there follow a
//           string with an answer of one statement, and then u32 code for an error, or a string
//           with the declared type of each column for rows.
//
// The type of the cell's column is empty, or has the stream's state after the request. Release
// 0.4.0 ignores it. Each of its fields ends with a zero byte: last_insert_rowid(), changes() and
// total_changes() in decimal; foreign_keys as 0, 1 or nothing; the name and value of each PRAGMA.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "sql/stream.h"

namespace lockstep::sql {

struct StoredOutcomes {
  std::uint32_t earlier_statements = 0;
  std::vector<StatementOutcome> outcomes = {};
};

[[nodiscard]] CommandResult response_to_store(std::string response);
// Returns nullopt unless the outcomes are short enough for a key and for a receipt.
[[nodiscard]] std::optional<CommandResult> outcomes_to_store(
    std::uint32_t earlier_statements, std::span<const ExecutedStatement> executed);
// Adds the state to a result of the two functions above, unless the stream has a connection of its
// own or the result would become too long to store.
[[nodiscard]] CommandResult with_stream_state(CommandResult stored, const StreamState& state);
[[nodiscard]] std::optional<StreamState> stream_state_in(const CommandResult& stored);
// The response or the encoded outcomes in what a key has stored, if it has either.
[[nodiscard]] std::optional<std::string> stored_bytes_in(CommandResult stored);

[[nodiscard]] inline bool are_outcomes(std::string_view stored_bytes) {
  return stored_bytes.starts_with('\0');
}
// Errc::corrupt unless the bytes are exactly the outcomes of at least one statement.
[[nodiscard]] Result<StoredOutcomes> decode_outcomes(std::string_view stored_bytes);

}  // namespace lockstep::sql
