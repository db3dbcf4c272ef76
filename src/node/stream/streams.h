// Streams are client sessions with interactive transactions (docs/internals/transactions.md). They
// live on the leader, and end with its leadership.
//
// A statement outside a transaction is a linearizable read or a write of its own. A transaction
// reads from one linearizable snapshot until its first write. It then queues for the executor,
// repeats its reads there if the database has changed, and holds the executor until it ends. A
// transaction that the server rolls back refuses every statement until the client ends it.
//
// A stream serves one request at a time: begin_request(), any number of execute() calls one after
// another, and end_request(). A request with an idempotency key keeps the executor from its first
// write to its end, and commits in one entry with the key and the response.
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
#include "sql/stream/transaction_control.h"

namespace lockstep::node {

class Applier;
class Consensus;
class Proposer;
class ReadGate;
class ReadPool;

class Streams {
 public:
  struct Parts {
    Consensus& consensus;
    Proposer& proposer;
    Applier& applier;
    ReadGate& gate;
    ReadPool& pool;
    std::function<std::optional<Error>()> out_of_service;
  };
  struct Owner {
    std::string user = {};    // For status().
    std::string client = {};  // Likewise.
    // Called once the stream is closed and has no request, with the reason. It may be called inside
    // any member function, and must not call back. May be empty.
    std::function<void(const std::string& reason)> on_closed = {};
  };

  Streams(env::Env env, StreamOptions options, RequestSeeds seeds, Parts parts);
  ~Streams();
  Streams(const Streams&) = delete;
  Streams& operator=(const Streams&) = delete;

  // At the limit, closes the stream that has been idle longest outside a transaction. Errors:
  // not_leader, out_of_service, and busy if there is no such stream.
  Result<StreamId> open(Owner owner);
  // Rolls back what the stream has not committed, including all writes of a request with a key
  // that has not ended. The id may be unknown.
  void close(StreamId id, std::string reason);
  [[nodiscard]] bool is_open(StreamId id) const;
  // Whether the stream is outside a transaction, as far as its client has been told.
  [[nodiscard]] bool is_autocommit(StreamId id) const;

  // Precondition: is_open(), and the stream has no request.
  void begin_request(StreamId id, StreamRequest request);
  // `command` is a statement as sql/stream.h describes it, without a key.
  void execute(StreamId id, std::string command, StatementFn done);
  void describe(StreamId id, std::string command, StatementFn done);
  // `response` is stored with the key if the request has one and has committed something.
  void end_request(StreamId id, std::string response, RequestEndFn done);
  // Looks up the key of a request whose stream is gone. Without an error, the result is final.
  void find_key(IdempotencyKey key, RequestEndFn done);

  [[nodiscard]] StreamsStatus status() const;
  void leadership_lost();
  // Rolls back the read transactions that are at least this old, because they keep the WAL full.
  void end_snapshots(Duration age);
  // While held, a transaction waits before its first read, so that the WAL can restart
  // (node/snapshot/wal_drain.h).
  void hold_snapshots(bool is_held);
  // The age of the oldest snapshot that a transaction reads from.
  [[nodiscard]] std::optional<Duration> oldest_snapshot() const;

 private:
  struct Stream;

  // streams.cc
  Stream& stream(StreamId id);
  Stream* longest_idle(bool with_connection);
  void submit(Stream& stream, std::string command, bool only_describes, StatementFn done);
  bool handle_control(Stream& stream);
  void reply(Stream& stream, StatementReply reply);
  void reply_with(Stream& stream, sql::StatementOutcome outcome);
  void finish_request(Stream& stream);
  void close(Stream& stream, StreamError why);
  void abort(Stream& stream, StreamError why);
  void fail_transaction(Stream& stream, const StreamError& why);
  void count(const StreamError& why);
  void erase_if_done(Stream& stream);
  void sweep();
  void check_limits(Stream& stream, TimePoint now);

  // stream_reads.cc
  void read(Stream& stream);
  void start_read(Stream& stream);
  void resume_held();
  void read_at(Stream& stream, LogIndex index);
  void query(Stream& stream);
  void on_read(Stream& stream, const Result<Answer>& answer, sql::StreamRead& read);
  void fail_read(Stream& stream, const Error& error);
  void record(Stream& stream, const sql::StreamRead& read);
  void release_snapshot(Stream& stream);

  // stream_writes.cc
  void write(Stream& stream);
  void on_granted(Stream& stream);
  void run_on_writer(Stream& stream, std::shared_ptr<sql::StreamWork> work);
  [[nodiscard]] std::shared_ptr<sql::StreamWork> work_of(Stream& stream);
  void on_progress(Stream& stream, sql::StreamProgress progress);
  void on_writer_ended(Stream& stream, const Result<Answer>& answer);
  void on_writer_lost(Stream& stream, const Error& error);
  void apply_progress(Stream& stream, sql::StreamProgress progress);
  void apply_known(Stream& stream, sql::CommandResult known);
  bool read_through_holder(Stream& stream);

  env::Env env_;
  const StreamOptions options_;
  RequestSeeds seeds_;
  const Parts parts_;
  std::map<StreamId, std::unique_ptr<Stream>> streams_;
  std::vector<std::unique_ptr<sql::ReadSnapshot>> spare_snapshots_;
  std::size_t snapshots_ = 0;  // That streams have.
  bool holds_snapshots_ = false;
  std::vector<StreamId> held_;  // They wait to take a snapshot, in order of arrival.
  StreamId last_id_ = 0;
  StreamsStatus::Ended ended_;
  Ticker sweeper_;  // While there are streams.
  Lifeline life_;
};

}  // namespace lockstep::node
