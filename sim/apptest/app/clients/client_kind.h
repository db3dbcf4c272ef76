// Which client has sent a request, and the words of the advice that depend on it. An application
// chooses its own idempotency keys only on the HTTP API, for example.
#pragma once

#include <cstdint>
#include <string_view>

#include "api/http/message.h"

namespace lockstep::sim {

enum class ClientKind : std::uint8_t {
  http,          // It uses the routes below /db, like rqlite's clients.
  libsql,        // Any other client of Hrana.
  python_or_go,  // Their requests are alike.
  typescript,
  sqlite_library,  // A single request does not show this (see Session::add_record()).
};

ClientKind client_kind_of(const api::Request& request, bool is_hrana);

// Each phrase continues a sentence of the advice.
struct ClientPhrases {
  std::string_view retry_transaction;  // It follows "run it again from its beginning".
  std::string_view retry_request;      // What to do after a temporary failure.
  std::string_view retry_write;        // What to do about a write without a result.
  std::string_view unknown_outcome;    // How the application learns of one.
  std::string_view read_together;      // How two queries get one snapshot.
};
const ClientPhrases& phrases_for(ClientKind kind);

}  // namespace lockstep::sim
