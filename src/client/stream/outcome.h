// What a Stream tells its caller about a call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "client/stream/error_code.h"

namespace lockstep::client {

struct Outcome {
  enum class Kind : std::uint8_t {
    success,
    error,      // SQLite or the server has refused the statement, and would do so again.
    no_effect,  // The statement and its transaction had no effect, and may be run again.
    unknown,    // A commit may or may not take effect.
    cancelled,  // The statement and its transaction had no effect.
  };
  explicit operator bool() const { return kind == Kind::success; }
  // The statement has committed, and the error only says that its result is lost.
  [[nodiscard]] bool has_committed() const { return code == Code::already_committed; }

  Kind kind = Kind::success;
  ErrorCode code = {};
  std::string message = {};
  int extended_code = 0;           // SQLite's, if the server has sent it.
  std::string reason = {};         // X-Lockstep-Reason, if the server has ended a transaction.
  bool has_lost_objects = false;   // The TEMP objects are gone. This is reported once.
  std::size_t succeeded = 0;       // The number of statements before the one that failed.
  bool is_from_sqlite = false;     // The error is the statement's own, as SQLite has reported it.
  bool met_silence = false;        // A node did not respond in time.
  bool met_other_cluster = false;  // An address leads to another cluster than this process uses.
};

}  // namespace lockstep::client
