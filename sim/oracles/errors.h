// The table of errors: what each error promises about its request. It is written from "What an
// error means" in docs/guide/consistency.md and "Errors and retries" in docs/guide/transactions.md,
// and takes no text from the server's code. Clients record the promise, and oracles check it
// against the data.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "api/http/message.h"

namespace lockstep::sim {

enum class ErrorEffect : std::uint8_t {
  none,      // Nothing was committed, and nothing will be.
  unknown,   // The request may have committed, or may still do so.
  executed,  // All or a part of it has taken effect.
};

// What the header X-Lockstep-Outcome promises, on any route. Returns nullopt without the header.
std::optional<ErrorEffect> effect_of_header(const api::Response& response);

// The next three are for /db/execute, /db/query and /db/request.
// Returns nullopt if the manual does not give this error status.
std::optional<ErrorEffect> effect_of_status(unsigned status, std::string_view body);
// For the top-level `error` of a response with status 200.
ErrorEffect effect_of_request_error(std::string_view error);
// Whether the error of one statement means that a read gave way to other work.
bool is_load_error(std::string_view error);
// Whether a stream's read ran out of the memory budget after it had sent rows. That is transient,
// but has the code of an error in the SQL.
bool is_late_memory_refusal(std::string_view code, std::string_view message);

struct HranaErrorRow {
  enum class Kind : std::uint8_t {
    transient,    // Load or a change of leader can always explain it.
    rolled_back,  // The server has ended the transaction.
    other,
  };

  std::string_view code;
  unsigned status;  // If it fails a whole request.
  ErrorEffect effect;
  Kind kind = Kind::other;
};

// Returns null for an unknown code, and for those that plain SQLite would give the statement too.
const HranaErrorRow* find_hrana_error(std::string_view code);
bool is_transient_error(std::string_view code);
bool is_rollback_error(std::string_view code);
// Whether a whole Hrana request may fail with this code and status.
bool is_documented_failure(std::string_view code, unsigned status);

}  // namespace lockstep::sim
