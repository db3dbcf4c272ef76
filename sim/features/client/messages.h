// What the oracles of the real client read from its requests and their responses. They search the
// JSON as text, which is exact because a quote within a string is escaped.
#pragma once

#include <string_view>

#include "client/http.h"

namespace lockstep::sim::real_client {

// The ledger of causes knows such a response by this text.
inline constexpr std::string_view kBareReplayText = "a stored response has no baton";

[[nodiscard]] bool has_key(const client::Request& request);
[[nodiscard]] bool asks_for_empty_commit(const client::Request& request);
[[nodiscard]] bool is_claim(const client::Request& request);
[[nodiscard]] bool is_rollback(const client::Request& request);
// Returns the body from the statement on that begins a transaction, or "". The simulated programs
// give a savepoint that does so the name `outermost`.
[[nodiscard]] std::string_view opening_of(const client::Request& request);

// The views point into the answer.
struct SeenResponse {
  explicit SeenResponse(const client::Answer& answer);

  unsigned status;
  // These two belong to the first error.
  std::string_view code;
  std::string_view message;
  std::string_view reason;  // X-Lockstep-Reason
  bool is_of_node;          // A proxy's error page is not.
  bool has_lost_stream;
  bool is_bare_replay;  // It is a stored response without a baton.
  bool has_ticket;
  bool leaves_transaction_open;
  bool has_schema_version;
};

}  // namespace lockstep::sim::real_client
