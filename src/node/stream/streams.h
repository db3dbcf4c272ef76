// Streams are client sessions with interactive transactions (docs/internals/transactions.md). The
// node that a client talks to owns its stream. Below cluster version 2 only the leader has streams,
// and they end with its leadership.
//
// A statement outside a transaction is a linearizable read or a write of its own. A transaction
// reads from one linearizable snapshot of this node until its first write. From then on its
// statements are steps (step.h) for whichever node leads, and the owner keeps their record. A
// transaction that the server rolls back refuses every statement until the client ends it.
//
// A stream serves one request at a time: begin_request(), any number of execute() calls one after
// another, and end_request(). A request with an idempotency key commits all its writes at its
// end, in one entry with the key and the response. A chain (StreamRequest) usually does so with its
// last statement, and stores its outcomes instead of the response.
//
// This class is the table of a node's streams. The classes in owner/ do the work of each stream.
//
// Event-loop thread only. Each `done` is called once, in a later task, unless the node is
// destroyed.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/request_seeds.h"
#include "node/common/stream_options.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "node/stream/stream_types.h"
#include "sql/result_stream.h"
#include "sql/stream/transaction_control.h"

namespace lockstep::node {

class Applier;
class Consensus;
class Forwarder;
class OwnedStream;
class ReadGate;
class ReadPool;
class StepLink;
class StepServer;
struct StreamServices;

class Streams {
 public:
  struct Parts {
    NodeId self;
    std::uint64_t run = 0;  // Step::owner. Stream ids count up from it.
    Consensus& consensus;
    Applier& applier;
    ReadGate& gate;
    ReadPool& pool;
    Forwarder& forwarder;
    StepServer& server;
    StepLink& link;
    std::function<std::optional<Error>()> out_of_service;
    std::function<bool()> is_lagging;
    std::function<bool()> serves_session_reads;
  };
  struct Owner {
    std::string user = {};    // For status().
    std::string client = {};  // Likewise.
    // Called once the stream is closed and has no request, with the reason. It may be called inside
    // any member function, and must not call back. May be empty.
    std::function<void(const StreamError& reason)> on_closed = {};
  };

  Streams(env::Env env, StreamOptions options, RequestSeeds seeds, Parts parts);
  ~Streams();
  Streams(const Streams&) = delete;
  Streams& operator=(const Streams&) = delete;

  // Whether this node should serve a new stream itself, and not leave it to the leader.
  [[nodiscard]] bool can_own() const;
  // From now on can_own() is true only while this node leads.
  void set_stopping() { is_stopping_ = true; }
  // The stream continues from `state`, which has no connection. With `lost` it begins like one
  // whose transaction has been rolled back for that reason. At the limit, this closes the stream
  // that has been idle longest outside a transaction. Errors: not_leader below cluster version 2,
  // out_of_service, and busy if there is no such stream.
  Result<StreamId> open(Owner owner, sql::StreamState state = {},
                        std::optional<StreamError> lost = {});
  // Rolls back what the stream has not committed, including all writes of a request with a key
  // that has not ended. The id may be unknown.
  void close(StreamId id, std::string reason);
  [[nodiscard]] bool is_open(StreamId id) const;
  // Whether the stream is outside a transaction, as far as its client has been told.
  [[nodiscard]] bool is_autocommit(StreamId id) const;
  // Precondition: is_open(), or the stream has a request.
  [[nodiscard]] const sql::StreamState& state(StreamId id) const;

  // For StreamRequest::read_session. See ReadSession for the arguments.
  [[nodiscard]] std::shared_ptr<ReadSession> new_read_session(
      bool wants_session_reads, std::optional<LogIndex> from_client) const;
  // Precondition: is_open(), and the stream has no request.
  void begin_request(StreamId id, StreamRequest request);
  // `command` is a statement as sql/stream.h describes it, without a key. `look_ahead` may be
  // empty. It is called at most once, before `done`. If the statement does not use the writer and
  // its result is large, `parts` takes its first rows, and the reply has the rest.
  void execute(StreamId id, std::string command, StatementFn done, LookAheadFn look_ahead = nullptr,
               std::shared_ptr<sql::ResultStream> parts = nullptr);
  // Whether a statement of the current request, or of the open transaction, was sent to the writer.
  // Precondition: the stream has a request.
  [[nodiscard]] bool has_used_writer(StreamId id) const;
  // Whether the statement after the last reply has already run. That reply is then a short success,
  // and the caller must pass exactly the next command from its LookAheadFn to execute().
  [[nodiscard]] bool has_run_ahead(StreamId id) const;
  // Whether the current request has committed, and its key has stored its short outcomes.
  [[nodiscard]] bool has_stored_outcomes(StreamId id) const;
  // Whether the current request has ended a transaction on the writer that waits for end_request().
  // The request then fails as a whole unless it ends outside a transaction.
  [[nodiscard]] bool has_unsealed_commit(StreamId id) const;
  // With StepOptions::tickets: the stamp of the statement that has replied last, if it has used it
  // in a transaction that may be claimed. Precondition: the stream has a request.
  [[nodiscard]] std::optional<wire::Stamp> last_stamp(StreamId id) const;
  // Likewise the ticket from the request's last step, if its transaction is still open.
  [[nodiscard]] std::optional<Ticket> ticket(StreamId id) const;
  // The version of the schema after the request's last statement that SQLite has compiled. The
  // writer names it only with StepOptions::schema_version. See sql::StreamProgress for when there
  // is none. Precondition: the stream has a request.
  [[nodiscard]] std::optional<sql::SchemaVersion> schema_version(StreamId id) const;
  // Whether a transaction is open whose statements have all had one time, as
  // StreamRequest::wants_fixed_time asks. A leader of release 0.7.0 or earlier gives it none.
  [[nodiscard]] bool has_fixed_time(StreamId id) const;
  // It does not open the snapshot of a transaction.
  void describe(StreamId id, std::string command, StatementFn done);
  // `response` is stored with the key if the request has one and has committed something.
  void end_request(StreamId id, std::string response, RequestEndFn done);
  // Does the same inside the call, unless the request has a commit that waits for its response.
  // It then returns nullopt, and has no effect.
  std::optional<RequestEnd> try_end_request(StreamId id);
  // Looks up the key of a request whose stream is gone or out of reach. Without an error the result
  // is final: the stream `fenced` can no longer commit with a key. Precondition: there is a key.
  void find_key(StreamRequest request, std::optional<StreamId> fenced, RequestEndFn done);

  // Serves a forwarded request of kind `step`, whose headers are its StreamRequest::credentials.
  // The owner sends it again after any response that the caller gives instead, unless that has
  // status 200 or wire::kUndecided.
  void serve_step(wire::Forward request, bool may_write, std::shared_ptr<sql::Demand> demand,
                  std::move_only_function<void(wire::ForwardReply)> done);

  [[nodiscard]] StreamsStatus status() const;
  // The core's role, term or leader has changed.
  void status_changed();
  // See StepServer::AbortedFn. The id may be unknown.
  void on_aborted(StreamId id, const StreamError& why);
  // The same for a leader on another node, which lists the streams. Returns false if the list is
  // another node's own.
  bool on_aborted_list(const wire::OpenStreams& list);
  // Rolls back the read transactions that are at least this old, because they keep the WAL full.
  void end_snapshots(Duration age);
  // While held, a transaction waits before its first read, so that the WAL can restart
  // (node/snapshot/wal_drain.h).
  void hold_snapshots(bool is_held);
  // The age of the oldest snapshot that a transaction reads from.
  [[nodiscard]] std::optional<Duration> oldest_snapshot() const;

 private:
  [[nodiscard]] OwnedStream& stream(StreamId id) const;
  [[nodiscard]] const OwnedStream* longest_idle(bool with_connection) const;
  void sweep();
  void hand_over();
  void settle(OwnedStream& stream);
  void end_event(OwnedStream& stream);
  void check_totals() const;

  const Parts parts_;
  const std::unique_ptr<StreamServices> services_;  // The streams refer to it.
  std::map<StreamId, std::unique_ptr<OwnedStream>> streams_;
  StreamId last_id_;
  bool is_stopping_ = false;
  Ticker sweeper_;  // While there are streams, or reports are due.
  Lifeline life_;
};

}  // namespace lockstep::node
