// Transcript: what the client of one Hrana stream has sent and seen.
//
// It checks each response against the rules that need no database: batons, batch conditions, the
// autocommit state, and the table of errors in docs/guide/transactions.md. It also divides the
// statements into transactions, which session_oracle.h compares with plain SQLite after the run.
//
// A client can go on with its baton after a request with an unknown outcome, or after its stream
// was lost. The old stream may then still execute that request, so a second transcript, the
// successor, takes over.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"
#include "node/common/stream_options.h"
#include "sim/clients/hrana/call.h"
#include "sim/features/transactions/oracles/transaction.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim::hrana {

class Transcript {
 public:
  struct Options {
    node::StreamOptions limits;
    // The rest follows from the tunables of the run. The defaults are those of the manual.
    bool responses_are_short = false;
    bool stored_responses_are_short = false;
    bool records_share_little_memory = false;
    bool forgets_batons = false;
    Duration owner_timeout = milliseconds(2'500);  // Then another node takes the stream for lost.
    Duration owner_silence = milliseconds(750);    // Then the leader suspends its transaction.
    std::size_t read_only_savepoints_max = 10'000;
    std::size_t look_ahead_bytes = std::size_t{256} << 10U;  // Of statements that run together.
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

  // Whether the client must continue on a successor.
  [[nodiscard]] bool needs_successor() const { return state_after_loss_.has_value(); }
  // Whether a request with the newest baton may have taken effect without the client knowing.
  [[nodiscard]] bool has_undecided_statements() const;
  // Makes a new transcript the successor of `earlier`, which gets no further request.
  void take_over(Transcript& earlier);
  [[nodiscard]] std::optional<std::size_t> predecessor() const { return predecessor_; }
  [[nodiscard]] std::optional<std::size_t> successor() const { return successor_; }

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
  void on_results(const Reply& reply);
  [[nodiscard]] bool may_hide_lost_transaction(const Reply& reply) const;
  // These return false if the state of the stream is no longer known.
  bool on_operation(const Operation& operation, const std::vector<Outcome>& outcomes);
  bool on_sequence(const Operation& operation, const Outcome& outcome);
  bool on_statement(const Statement& statement, const Outcome& outcome, Event::Shown shown);
  bool on_rollback_error(const Statement& statement, const Outcome& outcome);
  bool on_resource_error(const Statement& statement, const Outcome& outcome);
  // Returns whether the statement was refused because its transaction has too many savepoints.
  bool on_savepoint_limit(const Statement& statement, const Outcome& outcome);
  void track_stored_sql(const Operation& operation);
  void on_executed(Event event);
  void track_savepoint(const Statement& statement);
  Transaction& current();
  void end_transaction(Transaction::End end);
  void report(PlacedRule rule, const std::string& text);

  // transcript_causes.cc: what can justify an error or a suspension.
  [[nodiscard]] bool is_expected_request_error(const std::string& code) const;
  [[nodiscard]] bool can_fail_keyed_request(const std::string& code) const;
  void check_cause(const Statement& statement, const Outcome& error);
  void check_failed_begin(const Reply& reply);
  void check_timeout(const Statement& statement, const Outcome& error);
  void check_resource_error(const Statement& statement, const Outcome& error);
  void check_suspension(const Statement& statement);
  [[nodiscard]] bool may_yield_to_writes();
  [[nodiscard]] bool is_recordable();

  // transcript_loss.cc: batons that outlive their stream.
  [[nodiscard]] bool has_objects() const { return has_own_connection_ || !stored_ids_.empty(); }
  [[nodiscard]] bool is_baton_portable() const;
  [[nodiscard]] bool may_be_lost() const;
  // Returns false if the stream has executed the request.
  bool on_lost_stream(const Reply& reply);
  void check_refusals(const Reply& reply);
  void check_doubt_is_kept(const Outcome& error);

  Violations& violations_;
  const Options& options_;
  const std::size_t number_;
  std::vector<Transaction> transactions_;
  std::vector<Undecided> undecided_;
  std::optional<std::size_t> predecessor_;
  std::optional<std::size_t> successor_;
  std::optional<State> state_after_loss_;

  Call call_;
  Moment sent_;  // Of the first attempt of call_.
  Moment now_;
  Moment last_answered_;  // When the previous request with results was sent.
  bool is_call_undecided_ = false;
  bool may_have_stored_key_ = false;  // An attempt that changes no data has lost its response.
  bool has_call_run_ = false;         // A statement.
  bool has_call_committed_ = false;   // A write.
  std::size_t next_step_ = 0;         // Counted over all statements of call_.
  std::size_t baton_uses_ = 0;        // How often the newest baton was sent.
  bool has_baton_sent_end_ = false;   // An earlier request with it ended with COMMIT or ROLLBACK.

  State state_ = State::autocommit;
  bool is_usable_ = true;
  bool may_be_closed_ = false;     // An error may or may not have closed the stream.
  bool was_baton_reused_ = false;  // Inside the open transaction, which must then be over.
  bool is_lost_ = false;           // The transaction has failed because its stream was lost.
  bool is_loss_unknown_ = false;   // The client was told that it may have committed.
  std::set<int> stored_ids_;
  bool has_own_connection_ = false;  // It has used TEMP objects or ATTACH.
  // These describe the open transaction.
  bool has_writer_ = false;
  // Moment::proposals when a change of the transaction was last confirmed by a response.
  std::optional<std::size_t> proposals_at_write_;
  bool began_with_savepoint_ = false;
  std::vector<std::string> savepoints_;
  Duration pause_{};          // Only a statement ends it, and no other request does.
  Duration longest_pause_{};  // An upper bound, by the fastest clock.
};

}  // namespace lockstep::sim::hrana
