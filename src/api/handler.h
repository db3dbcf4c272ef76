// api::Handler: rqlite's HTTP/JSON API without a transport. Beast sessions and simulated clients
// build the same Request; lost replies and retries of HTTP itself are therefore simulated too.
//
// A Request needs no thread of its own: handle() is a turn. Contract: ../docs/api.md (rqlite's API
// to the byte).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/http/counters.h"
#include "api/http/process_facts.h"
#include "base/log.h"
#include "node/node.h"
#include "sql/fingerprint.h"

namespace lockstep::api {

class Access;
class Audit;
class WriteQueue;

using Headers = std::vector<std::pair<std::string, std::string>>;

// What is still to come of a body that is taken as it comes.
class BodyRest {
 public:
  using Got = std::move_only_function<void(Result<std::string>)>;
  virtual ~BodyRest() = default;
  // `got` is called once, in this turn or a later one, with the next bytes, which are empty at the
  // end only. Errc::io: its client is gone. No more is read from the client than is asked for, but
  // for a little. Precondition: nobody waits, and the end has not come. Turns.
  virtual void next(Got got) = 0;
};

// The headers of a request that mean something here. Others need not be passed on.
inline constexpr std::string_view kHeededHeaders[] = {"authorization", "content-type",
                                                      "idempotency-key", "x-request-id"};

struct Request {
  std::string method;  // "GET", "POST", ...
  std::string target;  // path and query, as on the request line
  Headers headers;     // names in lower case
  std::string body;
  // Ends when the client goes away; null: nobody would notice.
  std::shared_ptr<sql::Demand> demand = nullptr;
  // "host:port" of who sent it; null: nobody wants to know.
  std::shared_ptr<const std::string> client = nullptr;
  // `body` is its beginning. Null: it is whole.
  std::shared_ptr<BodyRest> rest = nullptr;
};
// A request may come without the end of its body: with `method` and `target` it may become one, and
// does if the body, as far as it has come, begins so.
bool may_come_in_parts(std::string_view method, std::string_view target);
bool comes_in_parts(const Request& request);

struct Response {
  unsigned status = 200;
  Headers headers;  // in sending order, without Content-Length and Connection
  std::string body;
  std::shared_ptr<const Headers> common = {};  // what every response carries; sent first
  // What went out of it by an Outlet is all there is: its client must see that it is cut short.
  bool is_broken = false;
};

// Where a long answer goes while it is being made.
class Outlet {
 public:
  virtual ~Outlet() = default;
  // The lane that makes the answer. First what comes before the body (`head` has none), then pieces
  // of it. put() waits until the client has taken most of those before. False: nobody wants more.
  virtual void begin(Response head) = 0;
  virtual bool put(std::string piece) = 0;
  // Any lane, any turn: put() returns false, now and from now on.
  virtual void close() = 0;
};

// Answers one request, exactly once: destroying it unanswered answers 503, so that no client waits
// for ever. Moved, never copied. Turns only.
class Responder {
 public:
  using Sink = std::move_only_function<void(Response&&)>;
  explicit Responder(Sink&& sink, std::shared_ptr<Outlet> outlet = nullptr)
      : sink_(std::move(sink)), outlet_(std::move(outlet)) {}
  Responder(Responder&& other) noexcept
      : sink_(std::exchange(other.sink_, nullptr)), outlet_(std::move(other.outlet_)) {}
  Responder& operator=(Responder&&) = delete;
  ~Responder() {
    if (sink_) abandon();
  }
  // Precondition: not answered yet. After Outlet::begin() only the body counts, which is the rest.
  void answer(Response&& response);
  // Null: the answer can only be given whole.
  [[nodiscard]] const std::shared_ptr<Outlet>& outlet() const { return outlet_; }

 private:
  void abandon();

  Sink sink_;
  std::shared_ptr<Outlet> outlet_;
};

enum class MemoryFor { request, answer };

struct HandlerOptions {
  std::string version;            // X-Rqlite-Version
  std::string http_adv_addr;      // "host:port", for X-Rqlite-Served-By
  std::string http_allow_origin;  // "" = none
  // Extra members of GET /status that only the host knows ("os", "runtime", ...): complete JSON
  // objects by name.
  std::function<std::vector<std::pair<std::string, std::string>>()> host_status;
  // Extra members of its object "store": what the node was configured with, as JSON by name.
  std::vector<std::pair<std::string, std::string>> store_status = {};
  // For GET /metrics and GET /debug/vars, whose numbers go on through all lives of a node. Without
  // them the handler counts for itself, and what only the host knows is left out.
  std::shared_ptr<Counters> counters = nullptr;
  std::function<ProcessFacts()> process_facts = {};
  // Judges the clients of this node; outlives the handler. Null: everybody may do everything.
  Access* access = nullptr;
  // Hears what clients of this node do that matters later; outlives the handler. Null: nobody does.
  Audit* audit = nullptr;
  // Takes so many bytes of the memory that is meant for clients, for a request that another node
  // has passed on or for an answer that is held whole, until what it returns is destroyed; null if
  // they do not fit. Turns. Without it everything does.
  std::function<std::shared_ptr<void>(std::uint64_t bytes, MemoryFor what)> take_memory = {};
  // A request with a shorter body takes none.
  std::size_t counted_from = 4u << 10;
  // A long answer goes out in pieces of about this size.
  std::size_t piece_bytes = 256u << 10;
  // A file to load that is longer than this, or comes in parts, becomes pieces of this length, each
  // an entry of the log (wire/staged_file.h).
  std::size_t staged_from = 127u << 20;
  std::size_t staged_piece_bytes = 256u << 10;
  // For what is written later; it outlives one node, so that a node that is opened again goes on
  // with it. Needs `turns`. Null: POST /db/execute?queue is answered 501.
  std::shared_ptr<WriteQueue> queue = nullptr;
  // For short waits (the next try after a change of leader); outlives the handler.
  // Without it nothing waits: the next try is made at once.
  env::Turns* turns = nullptr;
  // What GET /status says about the SQLite in this program. Compilers leave their names in it, so a
  // simulator whose runs are to be the same from every compiler gives something else.
  sql::SqliteBuild sqlite = sql::sqlite_build();
  // Where the database is, for the same page.
  std::string folder = {};
  std::shared_ptr<const FolderFacts> folder_facts = {};  // the host keeps them up to date; or null
  // Requests for SQL that took this long or longer are reported there, with the beginning of what
  // they said. 0 or null: none.
  Duration slow_query{};
  LogSink* log = nullptr;
};

// What every response to a client carries.
Headers common_headers(const HandlerOptions& options);

class Handler {
 public:
  // `node`, `env` outlive the handler.
  Handler(node::Node& node, const env::Clock& clock, HandlerOptions options);
  ~Handler();
  void handle(Request&& request, Responder&& responder);
  // For Node::start(): serves what another node forwarded; never forwards it again. That node has
  // judged the client.
  void serve_forwarded(wire::Forward request, std::shared_ptr<sql::Demand> demand,
                       std::move_only_function<void(wire::ForwardReply)> done);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::api
