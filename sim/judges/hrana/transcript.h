// Transcript: what the client of one Hrana stream has sent and seen.
//
// It checks each response against the rules that need no database: batons, batch conditions, the
// autocommit state, and the table of errors in docs/guide/transactions.md. It also divides the
// statements into transactions, which session_oracle.h compares with plain SQLite after the run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/common/stream_options.h"
#include "sim/judges/hrana/call.h"
#include "sim/judges/violation.h"

namespace lockstep::sim::hrana {

// The state of the cluster when a client sends a request or receives a response.
struct Moment {
  TimePoint time = {};
  LogIndex committed = {};    // The highest commit index of any node.
  std::size_t proposals = 0;  // The size of WriteOracle::stream_proposals().
  // The term of the newest committed entry or, if it is lower, the term of a deposed leader.
  Term oldest_term = {};
  std::vector<TimePoint> clocks = {};  // The monotonic clock of each machine.
};

// A statement that SQLite has executed, with or without an SQL error.
struct Event {
  enum class Shown : std::uint8_t {
    all,
    no_rows,      // The client did not want them.
    status,       // It was part of a sequence.
    description,  // It was only described.
    nothing,      // It failed for lack of a resource. Only the change counters may have changed.
  };
  Statement statement;
  Outcome outcome;
  Shown shown = Shown::all;
  bool is_on_writer = false;  // It may have run on the writer, and not on a snapshot.
};

// An explicit transaction, or one statement outside of a transaction.
struct Transaction {
  enum class End : std::uint8_t {
    open,
    committed,    // Also if it is a single statement that failed with an SQL error.
    rolled_back,  // By ROLLBACK or by a conflict clause.
    aborted,      // By the server, or because the stream was closed.
  };
  std::vector<Event> events = {};
  End end = End::open;
  bool is_read_only = false;
  bool has_conflict = false;  // It ended with SQLITE_BUSY_SNAPSHOT.
  Moment began = {};          // When its first request was sent.
  Moment ended = {};          // When the response to its last request arrived.
  // These describe its last request.
  std::string key = {};
  bool is_rerun = false;
};

// Statements that may have run, with outcomes that the client does not know.
struct Undecided {
  std::vector<Statement> statements = {};
  std::string key = {};
};

class Transcript {
 public:
  struct Options {
    node::StreamOptions limits;
    bool disks_fill = false;
    bool memory_is_scarce = false;
    bool wal_is_small = false;
  };

  // Both arguments outlive it.
  Transcript(Violations& violations, const Options& options, std::size_t number)
      : violations_(violations), options_(options), number_(number) {}

  // Each send() or send_again() is followed by at most one of the three functions below it.
  // Precondition: is_usable(). After a failure, only a request with a baton may follow.
  void send(Call call, Moment now);
  void send_again();
  void receive(const Reply& reply, Moment now);
  void connection_refused();
  void no_response();

  [[nodiscard]] const Call& call() const { return call_; }
  // Whether an attempt of call() may have taken effect although none has returned results.
  [[nodiscard]] bool is_call_undecided() const { return is_call_undecided_; }
  // False once the client cannot know the state of the stream.
  [[nodiscard]] bool is_usable() const { return is_usable_; }
  [[nodiscard]] bool is_open() const { return state_ == State::open; }
  // The server has rolled the transaction back, and the client has not ended it yet.
  [[nodiscard]] bool is_failed() const { return state_ == State::failed; }
  [[nodiscard]] bool is_closed() const { return state_ == State::closed; }
  [[nodiscard]] bool is_autocommit() const { return state_ == State::autocommit; }

  [[nodiscard]] std::size_t number() const { return number_; }
  // Only the last one can be open.
  [[nodiscard]] const std::vector<Transaction>& transactions() const { return transactions_; }
  // They follow the transactions. All have the same baton, so at most one of them has run.
  [[nodiscard]] const std::vector<Undecided>& undecided() const { return undecided_; }

 private:
  enum class State : std::uint8_t { autocommit, open, failed, closed };

  void on_request_error(const Reply& reply);
  [[nodiscard]] bool is_expected_request_error(const std::string& code) const;
  void on_results(const Reply& reply);
  // These return false if the state of the stream is no longer known.
  bool on_operation(const Operation& operation, const std::vector<Outcome>& outcomes);
  bool on_sequence(const Operation& operation, const Outcome& outcome);
  bool on_statement(const Statement& statement, const Outcome& outcome, Event::Shown shown);
  bool on_rollback_error(const Statement& statement, const Outcome& outcome);
  bool on_resource_error(const Statement& statement, const Outcome& outcome);
  void on_executed(Event event);
  void track_savepoint(const Statement& statement);
  void check_cause(const Statement& statement, const Outcome& error);
  Transaction& current();
  void end_transaction(Transaction::End end);
  void report(Rule rule, const std::string& text);

  Violations& violations_;
  const Options& options_;
  const std::size_t number_;
  std::vector<Transaction> transactions_;
  std::vector<Undecided> undecided_;

  Call call_;
  Moment sent_;  // Of the first attempt of call_.
  Moment now_;
  Moment last_answered_;  // When the previous request with results was sent.
  bool is_call_undecided_ = false;
  bool has_call_committed_ = false;  // A write.
  std::size_t next_step_ = 0;        // Counted over all statements of call_.
  std::size_t baton_uses_ = 0;       // How often the newest baton was sent.

  State state_ = State::autocommit;
  bool is_usable_ = true;
  bool may_be_closed_ = false;  // An error may or may not have closed the stream.
  bool was_baton_reused_ = false;
  bool has_own_connection_ = false;  // It has used TEMP objects or ATTACH.
  // These describe the open transaction.
  bool has_writer_ = false;
  bool began_with_savepoint_ = false;
  std::vector<std::string> savepoints_;
  Duration longest_pause_{};  // An upper bound, by the fastest clock.
};

}  // namespace lockstep::sim::hrana
