// Session: what one run of the shell knows: the nodes, the settings, where output goes, and how to
// ask for something. Everything blocks, and ends early when Ctrl-C comes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/outcome.h"
#include "client/nodes.h"
#include "client/stream/statement.h"
#include "shell/output/output.h"
#include "shell/output/results.h"
#include "shell/output/rows.h"
#include "shell/session/keyed_request.h"
#include "shell/util/json.h"

namespace lockstep::shell {

struct Settings {
  Look look;
  std::string level = "weak";
  bool timer = false;
  bool changes = false;
  bool blob_array = false;
  bool force_writes = false;
  bool bail = false;         // stop at the first error
  bool rqlite = false;       // was started under that name: see docs/guide/shell.md
  bool interactive = false;  // a person types
  Duration timeout = seconds(30);
  bool has_timeout = false;  // `timeout` also limits a statement whose node is healthy.
};

// What the shell can do on a Hrana stream.
enum class StreamSupport : std::uint8_t {
  none,        // The nodes are rqlite's.
  refused,     // The user lacks the permission to query.
  typed_only,  // Before release 0.6.0, a stream's write could not have a commit of its own.
  full,
};

// What a request does if its node is starting or has no leader (ready_node.h).
enum class IfNotReady : std::uint8_t { fail, wait };

inline constexpr unsigned kUnauthorized = 401;

class Session {
 public:
  Session(client::NodesOptions nodes, Settings initial, bool colours);

  Settings settings;
  client::Nodes nodes;
  Output output;
  int stop = -1;  // readable when Ctrl-C came; -1: that ends the process
  [[nodiscard]] bool is_interrupted() const;

  // Of a command or statement; says whether all went well since the last call.
  void report_error(std::string_view what);  // "Error: ", of a statement
  void report_failure(const Error& error);   // of a command; rqlite has "ERR! " for it
  void note(std::string_view text);          // for the person only, never among results
  [[nodiscard]] bool failed() const { return failures_ > 0; }
  [[nodiscard]] std::uint64_t failures() const { return failures_; }
  // Where the present statement stands in a script, for its errors: " (line 3 of x.sql)".
  std::string place;
  // The current statement or command has begun to send something that may change the cluster. It
  // decides what the shell says if it runs out of memory.
  bool has_sent_write = false;

  std::optional<StreamSupport> streams;  // It has no value until a node has been asked.
  std::optional<KeySupport> keys;        // Likewise.
  // Asks the person at the terminal a question, and returns whether the answer was yes. It is empty
  // if no person types.
  std::function<bool(const std::string& question)> confirm;
  bool has_lost_objects = false;  // The rest of the input may rely on them, and must not run.
  client::Pragmas pragmas;        // Those that the user has set.
  // As PRAGMA foreign_keys was given last, if it was.
  [[nodiscard]] std::optional<bool> foreign_keys() const;
  [[nodiscard]] bool is_query_only() const;
  // The other PRAGMAs, which a request to rqlite's endpoints must begin with.
  [[nodiscard]] std::vector<std::string> repeated_pragmas(bool only_reads) const;

  // Without -t, this waits for as long as the node passes health checks.
  [[nodiscard]] client::Patience statement_patience() const;
  // For usual answers, and for those that may take as long as they like.
  [[nodiscard]] client::Patience patience() const { return {settings.timeout, stop}; }
  [[nodiscard]] client::Patience long_patience() const { return {Duration{}, stop}; }
  // How long a request is repeated after its first failure: the time of -t, or 30 s.
  [[nodiscard]] Duration retry_time() const;

  // An answer of status 200, or an Error with what the node says.
  Result<client::Answer> ask(const client::Request& request, client::Repeat repeat,
                             const client::Receiver& receiver = {});
  // Describes a response whose status is not 200. `permission` is what the request needs, if known.
  [[nodiscard]] std::string refusal(const client::Answer& answer,
                                    std::string_view permission = {}) const;
  // The error of a write whose response has a status other than 200, or `top_level_error`. Its code
  // is Errc::unknown if the write may or may not take effect, Errc::exists if it was executed and
  // only its results are missing, and otherwise Errc::refused. That includes Reason::left_open,
  // after which the statements before the BEGIN are committed.
  [[nodiscard]] Error failure_of(const client::Answer& answer, std::string_view top_level_error,
                                 std::string_view permission = {}) const;
  // The first error in a complete response to a write, with status 200. That of the whole request
  // is as from failure_of().
  [[nodiscard]] Status first_failure_in(const client::Answer& answer) const;
  // Completes an error of Nodes::ask().
  [[nodiscard]] Error without_response(Error error, bool may_write) const;
  // Another node, whoever is the present one.
  [[nodiscard]] Result<client::Answer> ask_node(const HostPort& node, bool https,
                                                const client::Request& request) const;
  Result<Json> get_json(const std::string& target);

  // Sends statements (each a JSON string or array) and shows `results` what comes back.
  struct Batch {
    std::string path = "/db/request";  // with its parameters
    std::vector<std::string> statements;
    client::Repeat repeat = client::Repeat::never;
    std::string narrower_path{};         // It needs fewer permissions, and is tried after a 401.
    bool is_keyed = false;               // See send_keyed(). `results` sees only the last response.
    client::Cluster* cluster = nullptr;  // See send_keyed() for these two.
    OnProxyLimit on_proxy_limit = OnProxyLimit::keep_trying;
    IfNotReady if_not_ready = IfNotReady::fail;  // A request with a key always waits.
  };
  // A request that fails as a whole has the codes and the reason of failure_of().
  Status send(const Batch& batch, Results& results);
  // Rows of one read, by default at the level of the settings. Errc::invalid: its error.
  Result<std::vector<Json>> rows_of(const std::string& sql, const std::string& level = {},
                                    IfNotReady if_not_ready = IfNotReady::fail);

 private:
  void report(const char* kind, std::string_view what);

  std::uint64_t failures_ = 0;
};

// "a b" as "a%20b", for a query string.
std::string url_escaped(std::string_view text);

}  // namespace lockstep::shell
