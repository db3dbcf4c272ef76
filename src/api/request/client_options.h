// What a client asks to be told with the header X-Lockstep-Options (docs/reference/hrana.md).
// The responses to other clients do not have these facts. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include "api/http/message.h"

namespace lockstep::api {

inline constexpr std::string_view kOptionsHeader = "x-lockstep-options";

struct ClientOptions {
  bool identity = false;       // Which cluster and which node respond.
  bool writer = false;         // Whether a statement has used the writer.
  bool bytes = false;          // The exact bytes of text that is not UTF-8.
  bool loss = false;           // Whether a stream was lost with its node.
  bool parts = false;          // A large result, while it is being read.
  bool index = false;          // A committed log index, for the client's idempotency keys.
  bool resume = false;         // A baton with a stored response.
  bool c_api = false;          // Extended result codes, counters and the origin of columns.
  bool stored_values = false;  // Values under /db/, without conversion by their declared type.
  bool claims = false;         // Tickets and stamps, with which a transaction can be claimed.
  bool empty_commit = false;   // Not a fact: a COMMIT that changes nothing need not store its key.
  bool fixed_time = false;     // A transaction has one time in all its statements.
  bool own_commit = false;     // Not a fact: the write shares its commit with no other request.
};

// Unknown words are ignored, so that a later client works with this server.
ClientOptions client_options_of(const Request& request);

// The value of the first header with this name, or null.
const std::string* find_header(const Headers& headers, std::string_view name);

}  // namespace lockstep::api
