// One stream on the node that owns it (node/stream/streams.h). It decides whether a statement is
// answered here, read from this node's database or sent to the leader, and what the outcome means
// for the transaction and the request.
//
// A stream never destroys itself. After each call of a non-const function, the caller destroys it
// if it is_finished(). No reply is given inside such a call. Event-loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/stream/owner/client_transaction.h"
#include "node/stream/owner/stream_services.h"

namespace lockstep::node {

class OwnedStream {
 public:
  // What streams have taken from the StreamServices.
  struct Usage {
    std::size_t snapshots = 0;
    std::size_t waiters = 0;
    std::size_t steps = 0;
    std::size_t listed = 0;
    std::size_t recorded_bytes = 0;
  };

  // See Streams::open(). `services` outlives the stream.
  OwnedStream(StreamServices& services, StreamId id, Streams::Owner owner, sql::StreamState state,
              std::optional<StreamError> lost);
  OwnedStream(const OwnedStream&) = delete;
  OwnedStream& operator=(const OwnedStream&) = delete;

  // Streams documents the functions of this group.
  [[nodiscard]] bool is_open() const { return !closed_; }
  [[nodiscard]] bool is_autocommit() const;
  [[nodiscard]] const sql::StreamState& state() const { return state_; }
  [[nodiscard]] bool has_run_ahead() const { return !ahead_.empty(); }
  [[nodiscard]] bool has_stored_outcomes() const { return request_->has_stored_outcomes; }
  [[nodiscard]] bool has_unsealed_commit() const { return request_->has_unsealed_commit; }
  [[nodiscard]] bool has_used_writer() const { return request_->has_used_writer || has_written(); }
  [[nodiscard]] std::optional<wire::Stamp> last_stamp() const { return request_->last_stamp; }
  [[nodiscard]] std::optional<Ticket> ticket() const {
    return has_written() ? request_->ticket : std::nullopt;
  }
  [[nodiscard]] std::optional<sql::SchemaVersion> schema_version() const {
    return request_->schema_version;
  }
  [[nodiscard]] bool has_fixed_time() const {
    return transaction_.is_live() && fixed_time_ && fixed_time_->is_kept;
  }
  void begin_request(StreamRequest request);
  // `kind` is `statements` or `describe`.
  void submit(Step::Kind kind, std::string command, StatementFn done, LookAheadFn look_ahead,
              std::shared_ptr<sql::ResultStream> parts);
  void end_request(std::string response, RequestEndFn done);
  std::optional<RequestEnd> try_end_request();
  // Ends the request, which has had no statement, with the lookup of its key.
  void find_key(StreamId fenced, RequestEndFn done);
  void close(StreamError why);
  void on_aborted(const StreamError& why);

  // Rolls back the transaction, unless it is already committing.
  void abort(StreamError why);
  // Ends what cannot move to a new leader.
  void on_new_leader();
  // Sends the transaction to a leader that lacks it, unless a step is going to do that anyway.
  void hand_over();
  // The leader has rolled back a transaction of this stream, and had seen the steps up to
  // `last_step`. If that is the present transaction, a handover fetches the reason.
  void ask_why_aborted(std::uint64_t last_step);
  // Enforces the owner's time limits, and returns whether one was reached. The leader enforces
  // those of the writer (node/stream/step_server.h).
  bool check_limits();

  [[nodiscard]] StreamId id() const { return id_; }
  // Since when the stream is open without a request or a live transaction, if it is.
  [[nodiscard]] std::optional<TimePoint> unused_since() const;
  // Nullopt unless the stream has a snapshot that uses the WAL.
  [[nodiscard]] std::optional<Duration> snapshot_age() const;
  void add_to(StreamsStatus& status) const;
  void add_to(Usage& usage) const;
  // Stops the process if the stream is in a state that no client and no leader can cause.
  void check_invariants() const;

  // The stream is closed, and no callback refers to it.
  [[nodiscard]] bool is_finished() const { return closed_ && !request_ && work_ == Work::none; }
  // Gives back what the stream still has, and tells its Streams::Owner. Precondition:
  // is_finished().
  void retire();

 private:
  // What the stream waits for. The service that has the work refers to the stream.
  enum class Work : std::uint8_t { none, snapshot, read, step };
  // The statement in progress.
  struct Statement {
    std::string command;
    Step::Kind kind = Step::Kind::statements;
    sql::TransactionControl control = sql::TransactionControl::none;
    StatementFn done;
    TimePoint started;
    LookAheadFn look_ahead;
    std::shared_ptr<sql::ResultStream> parts;

    [[nodiscard]] bool only_describes() const { return kind == Step::Kind::describe; }
  };
  struct Request {
    StreamRequest given;
    TimePoint started;
    bool has_replied = false;  // To a statement.
    bool has_used_writer = false;
    bool has_unsealed_commit = false;  // It waits for end_request() to join the key's entry.
    // The number of replies so far, or nullopt unless all are blank (statement_rules.h).
    std::optional<std::uint32_t> blank_replies = 0;
    bool has_stored_outcomes = false;
    std::optional<wire::Stamp> last_stamp = {};
    std::optional<Ticket> ticket = {};
    std::optional<sql::SchemaVersion> schema_version = {};
    RequestEnd end = std::nullopt;
    RequestEndFn done = nullptr;  // Set by end_request().
    std::string response = {};    // To be stored with the key.
    // How many statements the next step may run ahead. It shrinks when they are sent in vain.
    std::size_t ahead_max = 256;
  };
  // Of a transaction that has asked for one time in all its statements.
  struct FixedTime {
    std::optional<WallTime> of_snapshot = {};
    bool is_kept = true;  // So far.
  };
  // A statement that has run before the caller asked for it.
  struct Ahead {
    Blob command;
    StatementReply reply;
    std::optional<wire::Stamp> stamp = {};
    bool follows_autocommit = false;
  };

  [[nodiscard]] bool has_key() const { return request_ && request_->given.key; }
  [[nodiscard]] bool has_written() const { return record_ && record_->has_written(); }
  [[nodiscard]] bool has_unsent_claim() const { return request_ && request_->given.claim; }
  // A new leader holds back all writes for a listed claim, so only a user who may write gets that.
  // If only the leader's users file lets the user write, the claim is sent without being awaited.
  [[nodiscard]] bool lists_claim() const { return has_unsent_claim() && request_->given.may_write; }
  [[nodiscard]] bool needs_leader() const;

  void dispatch();
  bool handle_control();
  void reply(StatementReply reply);
  StatementFn end_statement(const StatementReply& reply);
  void continue_ending();
  void finish_request();
  void leave_request();
  void end_transaction(bool is_committed);
  void fail_transaction(const StreamError& why);
  void release_snapshot();
  void release_leader();

  [[nodiscard]] bool reads_from_snapshot() const;
  void read();
  void resume_read();
  void start_read();
  void on_read(Result<StreamReader::Outcome> outcome);
  void fail_read(const Error& error);

  [[nodiscard]] Step make_step(Step::Kind kind) const;
  void write();
  [[nodiscard]] bool ends_chain(const Step& step) const;
  void send(Step step);
  void on_step(StepSender::Outcome outcome);
  void apply_done(const Step& step, StepReply reply, Term term);
  void apply_refusal(StreamError why);
  void apply_known(StepReply reply);
  void apply_failure(const Step& step, StreamError why, bool has_lost_connection);

  StreamServices& services_;
  const StreamId id_;
  const Streams::Owner owner_;
  TimePoint idle_since_;
  sql::StreamState state_;
  ClientTransaction transaction_;
  bool is_relayed_ = false;  // Of the request that began the transaction.
  std::optional<FixedTime> fixed_time_;
  std::optional<StreamError> closed_;
  std::optional<Request> request_;
  std::optional<Statement> statement_;
  Work work_ = Work::none;
  std::shared_ptr<sql::Demand> read_demand_;  // With Work::snapshot and Work::read.
  std::optional<StreamSnapshot> snapshot_;
  std::optional<StreamRecord> record_;
  std::vector<Ahead> ahead_;  // The next one is the last.
};

}  // namespace lockstep::node
