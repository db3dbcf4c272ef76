// The errors of Hrana, with the codes that docs/guide/transactions.md lists. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/http/message.h"
#include "api/request/client_options.h"
#include "base/outcome.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

struct Code {
  std::string_view name;
  unsigned status = 0;           // Of the response, if the whole request fails with this code.
  Effect effect = Effect::none;  // What has become of a request that fails with it.
};

inline constexpr Code kInvalidRequest{"INVALID_REQUEST", 400};
inline constexpr Code kStreamExpired{"STREAM_EXPIRED", 400};
inline constexpr Code kBatonReused{"BATON_REUSED", 400, Effect::unknown};
inline constexpr Code kUnauthorized{"UNAUTHORIZED", 401};
inline constexpr Code kBusySnapshot{"SQLITE_BUSY_SNAPSHOT", 409};
inline constexpr Code kTransactionTimeout{"TRANSACTION_TIMEOUT", 409};
inline constexpr Code kTransactionAborted{"TRANSACTION_ABORTED", 409};
inline constexpr Code kAlreadyCommitted{"ALREADY_COMMITTED", 409, Effect::executed};
inline constexpr Code kClaimRefused{"CLAIM_REFUSED", 409};
inline constexpr Code kWrongCluster{"WRONG_CLUSTER", 409};
inline constexpr Code kRequestTooLarge{"REQUEST_TOO_LARGE", 413};
inline constexpr Code kKeyReused{"IDEMPOTENCY_KEY_REUSED", 422};
inline constexpr Code kOutcomeUnknown{"OUTCOME_UNKNOWN", 500, Effect::unknown};
inline constexpr Code kResponseTooLarge{"RESPONSE_TOO_LARGE", 500, Effect::unknown};
inline constexpr Code kLeaderTooOld{"LEADER_TOO_OLD", 501};
inline constexpr Code kBusy{"SQLITE_BUSY", 503};
inline constexpr Code kUnavailable{"UNAVAILABLE", 503};

struct Failure {
  Code code;
  std::string message;
  int extended_code = 0;  // SQLite's extended result code. Zero is not sent.
  Reason reason = Reason::none;
};

// Appends the code to the message, because some drivers show their callers nothing else.
Failure failure(Code code, std::string_view message, Reason reason = Reason::none);
// An error of SQLite keeps its message unchanged, because ORMs match on it.
Failure failure_of(const node::StreamError& error);
// With the option `c-api`, an error with a code of SQLite also gets the extended one.
Failure failure_of(const node::StreamError& error, const ClientOptions& options);

// The value of X-Lockstep-Reason, which tells a client why its stream or transaction has ended
// (docs/reference/hrana.md). It is Reason::none if the code reports no such end.
[[nodiscard]] Reason reason_of(const Failure& failure);

// A limit for a message: "64 MiB", or "2000 bytes" if it is not a multiple of 1 MiB.
std::string size_text(std::size_t bytes);

// Appends the protocol's Error object.
void append_error(std::string& out, const Failure& failure);
Response json_response(unsigned status, std::string body);
Response error_response(const Failure& failure);
// Turns an error response of the layers that all routes share (authentication, admission,
// forwarding) into the protocol's. Any other response is returned unchanged.
Response in_protocol_form(Response response);
// For a request with a key that may still take effect elsewhere. Only a result or the verdict of
// the key's lookup settles it, so any other error becomes OUTCOME_UNKNOWN.
Response unknown_unless_settled(Response response, const std::string& cause);

}  // namespace lockstep::api::hrana
