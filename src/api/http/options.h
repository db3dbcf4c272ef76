// HandlerOptions: what the host gives to an api::Handler.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/http/counters.h"
#include "api/http/message.h"
#include "api/http/process_facts.h"
#include "base/log.h"
#include "env/env.h"
#include "sql/fingerprint.h"
#include "sql/limits/memory_budget.h"

namespace lockstep::api {

class Access;
class Audit;
class MetricsText;
class WriteQueue;
struct ChangeService;

using sql::MemoryFor;

// A counter of GET /debug/vars. The names are string literals.
struct DebugVar {
  std::string_view section;
  std::string_view name;
  std::uint64_t value = 0;
};

struct HandlerOptions {
  std::string version;            // X-Rqlite-Version
  std::string http_adv_addr;      // "host:port", for X-Rqlite-Served-By
  std::string http_allow_origin;  // "" = none
  // The x-namespace header may name this or "default".
  std::string namespace_name = "default";
  // Extra members of GET /status that only the host knows ("os", "runtime", ...): complete JSON
  // objects by name.
  std::function<std::vector<std::pair<std::string, std::string>>()> host_status;
  // Extra members of its object "store": what the node was configured with, as JSON by name.
  std::vector<std::pair<std::string, std::string>> store_status = {};
  // For GET /metrics and GET /debug/vars, whose numbers go on through all lives of a node. Without
  // them the handler counts for itself, and what only the host knows is left out.
  std::shared_ptr<Counters> counters = nullptr;
  std::function<ProcessFacts()> process_facts = {};
  // What services of the host add to those two pages. Either may be empty.
  std::function<void(MetricsText&)> host_metrics = {};
  std::function<std::vector<DebugVar>()> host_vars = {};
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
  // Content to load that is longer than this, or comes in parts, is uploaded to the leader in
  // pieces of this length (wire/staged_file.h).
  std::size_t staged_from = (4u << 20) - 1;
  std::size_t staged_piece_bytes = 256u << 10;
  // For what is written later; it outlives one node, so that a node that is opened again goes on
  // with it. Needs `turns`. Null: POST /db/execute?queue is answered 501.
  std::shared_ptr<WriteQueue> queue = nullptr;
  // Null without -cdc-config. It outlives one node too, and needs `turns`.
  std::shared_ptr<ChangeService> changes = nullptr;
  // Whether the server is shutting down, which ends change feeds. May be empty.
  std::function<bool()> is_stopping = {};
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
  // Returns 64 unpredictable bits, for batons. If it is empty, a seeded generator is used, which is
  // fit only for simulation and tests.
  std::function<std::uint64_t()> secure_random = {};
};

// What every response to a client carries.
Headers common_headers(const HandlerOptions& options);

}  // namespace lockstep::api
