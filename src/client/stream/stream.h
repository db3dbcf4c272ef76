// A connection to a cluster that behaves like one to a SQLite file: its PRAGMAs, TEMP objects and
// transaction last from call to call. It follows the rules of the Python client.
//
// A server stream that is lost is replaced by a new one with the same PRAGMAs, on which the open
// transaction is repeated. If a node does not respond, that repeat is first tried as a claim
// (docs/reference/claims.md). A transaction that is lost for good refuses statements until it is
// ended, so that its rest never commits by itself. No write commits twice. Statements that would
// miss a lost TEMP object are refused (temp_objects.h).
//
// Calls block, and print nothing. One thread at a time may use a Stream. After fork(), an open
// transaction stays the parent's.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/stream/call.h"
#include "client/stream/counter_state.h"
#include "client/stream/outcome.h"
#include "client/stream/statement_cache.h"
#include "client/stream/temp_objects.h"
#include "client/stream/transaction_state.h"

namespace lockstep::client {

class Stream {
 public:
  enum class State : std::uint8_t { idle, open, failed };
  // Gets the result of each statement that has succeeded, once and in order. It may keep the result
  // and read the rows later, but must not use the stream.
  using Receiver = std::function<void(StatementResult&&)>;

  // Sends no request. The arguments outlive it. With a `cache`, which only streams of this cluster
  // may share, Statement::preparing() and PRAGMAs without effect may need no request.
  explicit Stream(Cluster& cluster, StatementCache* cache = nullptr);
  ~Stream() { close(); }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // Runs any number of statements of any kind in order, until one fails. Neighbours share a request
  // where they can, and outside a transaction also its commit. COMMIT ends a failed transaction
  // with its error, and ROLLBACK ends any transaction even if no node can be reached.
  Outcome run(std::span<const Statement> statements, const Receiver& receiver = {},
              const CallOptions& options = {});
  Outcome run(const Statement& statement, const Receiver& receiver = {},
              const CallOptions& options = {});
  // Compiles a statement with the current schema, and does not run it. It sends no unsent BEGIN.
  Outcome describe(std::string sql, StatementResult& description, const CallOptions& options = {});
  // These two save a request, because the statement goes with the next one, which also reports its
  // error. Precondition: the stream is idle.
  void set_later(const Statement& setting);
  void begin_later(const Statement& begin);
  // Ends the transaction, if there is one.
  void rollback();
  // Rolls back, and drops the TEMP objects and counters. A later call starts with `pragmas`.
  void close(Pragmas pragmas = {});
  // Gives the server's stream up, with its transaction and TEMP objects. Unlike after close(), the
  // next statement reports their loss. This may follow a call that has never returned.
  void abandon();
  // Keeps the server from ending an idle transaction, or dropping idle TEMP objects.
  void keep_alive();

  [[nodiscard]] State state() const;
  // The transaction has been sent, unlike one that has only had a deferred BEGIN.
  [[nodiscard]] bool is_open_on_server() const { return server_.in_transaction; }
  // Unlike the SQL functions of the same names, these survive the loss of a node.
  [[nodiscard]] const Counters& counters() const { return server_.counters.values(); }
  [[nodiscard]] const Pragmas& pragmas() const { return pragmas_; }
  // That of the last statement, if the server has named it. It names only a committed schema.
  [[nodiscard]] std::optional<std::int64_t> schema_version() const { return schema_version_; }
  // The caller may rely on TEMP objects or attached databases.
  [[nodiscard]] bool has_objects() const { return objects_ != Objects::none; }
  // The statement drops a TEMP object that has been lost, so run() would send nothing.
  [[nodiscard]] bool drops_lost_object(const Statement& statement) const {
    return temp_objects_.drops_lost(statement);
  }
  // The node that ran the last statement knows the option c-api, so the counters are exact.
  [[nodiscard]] bool has_c_api() const { return server_.has_c_api; }
  // The server has confirmed CallOptions::wants_fixed_time for all of the open transaction so far.
  [[nodiscard]] bool has_fixed_time() const {
    return server_.in_transaction && server_.has_fixed_time;
  }

 private:
  using Sent = std::vector<const Statement*>;
  // The statements that share a request, and how far they have come.
  struct Batch {
    std::span<const Statement> rest;
    const Receiver& receiver;
    bool commits = false;
    bool only_reads = false;
  };
  // The stream on the server, as of its last reply. A failed claim goes back to a copy of this.
  struct ServerStream {
    std::optional<std::string> baton;  // Without one, the next request opens a new stream.
    std::optional<std::size_t> owner;  // The node that ran the last request.
    std::string cluster_id;            // Its cluster, if the stream still exists.
    Pragmas unsent_pragmas;
    CounterState counters;
    bool has_c_api = false;
    bool has_fixed_time = false;
    bool in_transaction = false;  // The server may have a transaction for `baton`.
  };
  // The connection's TEMP objects and attached databases.
  enum class Objects : std::uint8_t {
    none,
    held,  // The server's stream may have some, so no other stream can take its place unnoticed.
    lost,  // They are gone, and the caller has not been told yet.
  };

  [[nodiscard]] bool holds_objects() const { return objects_ == Objects::held; }

  // These decide what to send, and what the caller is told (stream.cc).
  [[nodiscard]] std::size_t batch_size(std::span<const Statement> statements,
                                       const CallOptions& options) const;
  std::optional<Outcome> run_locally(const Statement& statement);
  Outcome run_batch(Batch& batch, const CallOptions& options);
  Outcome outcome_of(const Reply& reply, const Call& call);
  void check_process();
  void check_invariants();

  // These follow the TEMP objects (stream_objects.cc).
  std::optional<Outcome> guard_lost_objects(const Statement& statement, const CallOptions& options);
  void note_objects(std::span<const Statement> succeeded, bool commits);
  void report_lost_objects(Outcome& outcome);
  bool has_dropped_all_objects(const CallOptions& options);

  // These follow the server's stream, and replace it (stream_requests.cc).
  Reply exchange(Batch& batch, Call& call);
  Reply send(const Batch& batch, const Sent& sent, Call& call);
  Reply send_pipeline(const Batch& batch, const Pipeline& request, Call& call) const;
  void note_reply(const Sent& sent, const Reply& reply, const Call& call);
  void note_stream(const Sent& sent, const Reply& reply, const Call& call);
  void end_on_server(bool closes);
  void replace();
  void go_back_to(const Record::Start& start);

  // These use the cache (stream_memory.cc).
  bool recall(const Statement& statement, const Receiver& receiver, const CallOptions& options);
  void note_schema_version(std::span<const Statement> own, const Reply& reply,
                           std::optional<std::int64_t> before);
  void note_result(const Statement& statement, StatementResult& result);
  [[nodiscard]] bool may_skip(const Statement& statement) const;
  [[nodiscard]] std::string scope() const;

  // These continue a transaction on a new stream (stream_repeats.cc).
  std::string repeat(Call& call);
  [[nodiscard]] bool can_claim();
  bool claim(Call& call);
  Reply commit_again(const Sent& sent, Call& call);
  std::optional<std::string> send_record(Call& call, std::optional<std::size_t> lost_owner);

  Cluster& cluster_;
  StatementCache* const cache_;
  std::int64_t process_;
  ServerStream server_;
  TransactionState transaction_;
  Objects objects_ = Objects::none;
  TempObjects temp_objects_;
  Pragmas pragmas_;
  std::optional<std::int64_t> schema_version_;  // As of the last statement or description.
  bool has_deferred_keys_ = false;              // It has used PRAGMA defer_foreign_keys.
  bool may_have_dropped_objects_ = false;
  bool has_failed_keep_alive_ = false;
};

inline constexpr std::string_view kTransactionLost =
    "the transaction has no effect, because it was lost, for example with its node";

}  // namespace lockstep::client
