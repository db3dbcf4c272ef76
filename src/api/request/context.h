// What the endpoints share: the node they serve, and one request on its way to its answer.
#pragma once

#include <memory>
#include <optional>

#include "api/http/message.h"
#include "api/http/options.h"
#include "api/http/params.h"
#include "api/http/url.h"
#include "api/request/destination.h"
#include "api/request/piece_order.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::node {
class ReadSession;
}

namespace lockstep::api {

namespace hrana {
class Sessions;
}

struct Context {
  node::Node& node;
  const env::Clock& clock;
  HandlerOptions options;
  NodeId self;
  TimePoint started;
  WallTime started_wall;
  bool began_with_snapshot;             // its database held entries when the node was opened
  std::optional<WallTime> last_backup;  // that was given whole, since the start
  std::shared_ptr<const Headers> common_headers;  // on every response
  // On results that this node gives its own clients: those, and what only results have.
  std::shared_ptr<const Headers> results_headers;
  node::Lifeline life;
  Destinations destinations = {};
  std::uint64_t loads = 0;  // that began to come in pieces
  PieceOrder piece_order = {};
  std::shared_ptr<hrana::Sessions> sessions = {};  // Null until this node serves a stream.
  // A cache of request/identity.cc.
  struct Identity {
    ClusterId cluster = {};
    bool has_one_member = false;
    std::string text = {};
    std::shared_ptr<const Headers> headers = {};
  } identity = {};

  [[nodiscard]] bool leads() const { return node.core().role() == raft::Role::leader; }
};

struct Exchange;
class JsonStream;
// Whoever holds it owes the client an answer; dropping it answers 503.
using ExchangePtr = std::unique_ptr<Exchange>;
using Serve = void (*)(Context&, ExchangePtr);

// What a read sees that this node does itself, as the leader's answer would be too long to travel.
struct ReadAt {
  LogIndex applied;  // everything up to here
  LogIndex entry;    // of the read, if it is in the log
};

struct Exchange {
  Context& context;  // so that who waits for the node need keep nothing else
  Request request;
  std::shared_ptr<const Destination> destination;  // with a route
  const Params& params;                            // its
  Responder responder;
  TimePoint started;
  Serve serve = nullptr;    // the endpoint; called again when another try is due
  std::size_t route = 0;    // see number_of()
  bool forwarded = false;   // came from another node and must not be passed on
  bool is_write = false;    // may change something
  unsigned attempts = 0;    // how often it was passed on, or looked for a leader in vain
  bool sent_again = false;  // only with the bug forward_retried
  std::string user = {};    // whose password this node has checked; "": nobody's
  std::optional<ReadAt> read_at = {};
  std::shared_ptr<JsonStream> stream = {};               // of the read under way
  std::shared_ptr<void> memory = {};                     // see HandlerOptions::take_memory
  std::optional<wire::AttemptId> attempt = {};           // If another node has forwarded it as one.
  std::optional<TimePoint> retrying_since = {};          // When it first had to wait for a leader.
  std::shared_ptr<node::ReadSession> read_session = {};  // See session_headers.h.

  // Nobody wants the answer any more.
  [[nodiscard]] bool client_left() const {
    return request.demand != nullptr && request.demand->has_ended();
  }
  // See Request::awaits_write.
  void await_write() const {
    if (request.awaits_write != nullptr) *request.awaits_write = true;
  }
};

// Who waits for something to happen looks this often whether its client still does.
inline constexpr Duration kClientCheck = seconds(1);

// The request's Content-Type begins with text/plain.
bool is_plain_text(const Request& request);
// The request's Idempotency-Key; "" if it has none. Errc::invalid with the text of a 400 answer.
Result<std::string> key_of(const Request& request);

}  // namespace lockstep::api
