// The requests that a stream sends to /v3/pipeline (docs/reference/hrana.md), and what their
// responses say. reply_reader.h reads the responses.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/json_string.h"
#include "client/stream/error_code.h"
#include "client/stream/spool.h"
#include "client/stream/statement.h"

namespace lockstep::client {

struct Column {
  std::string name;
  std::string declared_type;
  std::string database, table, origin;  // Only a description has these, and not for an expression.
};

struct StatementResult {
  std::vector<Column> columns;
  Spool rows;
  std::int64_t changes = 0;
  std::optional<std::int64_t> last_insert_rowid;
  // Only a description has these. The name of the parameter `?` is "".
  std::vector<std::string> parameters;
  bool is_read_only = false;
  bool is_explain = false;
  // A Stream with a cache sets these two (statement_cache.h).
  std::string scope;
  bool is_remembered = false;
};

struct Counters {
  std::int64_t last_insert_rowid = 0;
  std::int64_t changes = 0;
  std::int64_t total_changes = 0;
};

// The results of the statements that succeeded, and the error that stopped the rest.
struct Reply {
  Reply() = default;
  // The request failed as a whole.
  Reply(ErrorCode error_code, std::string error_message);

  [[nodiscard]] bool is_ok() const { return code == Code::none; }
  // The same request may succeed later, or on another node.
  [[nodiscard]] bool is_unsettled() const;
  // The error does not depend on the statement, so a new transaction may succeed.
  [[nodiscard]] bool is_transient() const;
  // An operator or a limit has ended the transaction, which the client must not hide.
  [[nodiscard]] bool is_intended() const { return !reason.empty() && reason != "fault"; }
  // No other attempt with this key can commit. Release 0.4.0 replays without a baton.
  [[nodiscard]] bool is_final() const { return is_replayed || (has_run && !baton); }

  ErrorCode code;
  std::string message;
  int extended_code = 0;
  std::string reason;  // X-Lockstep-Reason
  std::optional<std::string> baton;
  std::vector<StatementResult> results;
  std::optional<bool> used_writer;             // Release 0.3.0 does not tell.
  std::optional<Counters> counters;            // Release 0.5.0 does not tell.
  std::optional<std::int64_t> schema_version;  // After the last statement, if the server names it.
  // These two are for a claim (docs/reference/claims.md). The stamps are by statement.
  std::string ticket;
  std::map<std::size_t, std::string> stamps;
  bool is_unanswered = false;  // The connection has failed, or the node is silent.
  bool has_run = false;
  bool in_transaction = false;
  bool has_fixed_time = false;  // See CallOptions::wants_fixed_time.
  // The stream's node is gone, or a response was lost. The server did not decide to abort.
  bool is_stream_lost = false;
  bool has_new_stream = false;  // The baton continues a lost stream, even if nothing failed.
  bool is_replayed = false;
};

struct Pipeline {
  // Each statement runs only if the one before it succeeded. Only the last may be a description.
  Pipeline(const std::optional<std::string>& baton, std::span<const Statement* const> statements,
           bool closes = false);
  // Makes it the first request of a claim.
  void add_claim(const std::string& ticket);

  std::string body;
  std::size_t statement_count;
  bool may_commit_empty = false;  // If it commits no change, its key need not be stored.
};

}  // namespace lockstep::client
