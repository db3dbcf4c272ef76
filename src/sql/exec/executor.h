// Runs one command's statements, by rqlite's rules (contract 1.3, 1.4, 6.1-6.7): on the writing
// connection, inside the transaction that a batch of entries shares, or alone in autocommit on a
// connection of its own. Answers and effects of the two ways are the same; what cannot be the same
// inside says so and is run alone. That is the measure: whether a request keeps to its budgets, and
// what fails only when it is committed, is found out there, exactly.
#pragma once

#include <optional>

#include "sql/exec/connection.h"
#include "sql/exec/counters.h"
#include "sql/exec/statement.h"
#include "sql/limits/write_share.h"
#include "sql/result.h"
#include "wire/command.h"

namespace lockstep::sql {

// What became of a command in the shared transaction.
enum class End {
  done,         // its effect, or none, is in the transaction; the result is final
  needs_alone,  // it has no effect yet: commit what was before, then run it alone
  destroyed,    // it rolled the whole transaction back
};

struct Run {
  End end = End::done;
  CommandResult result{};
  // The transaction is to be committed now: a module does the rest of its work then, for the
  // entries of one transaction together, and whether that fails is this entry's affair.
  bool closes = false;
};

class Executor {
 public:
  // `connection` and `share` outlive it.
  Executor(Connection& connection, const RequestLimits& limits, WriteShare& share)
      : connection_(connection), limits_(limits), share_(share) {
    connection_.meter().report_to(&share_);
  }
  ~Executor() { connection_.meter().report_to(nullptr); }
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  // Precondition: the connection is in the shared transaction. Failure is final.
  Result<Run> run_batched(const wire::Command& command);
  // Precondition: the connection is a loner that has been opened for this. Failure is final.
  Result<CommandResult> run_alone(const wire::Command& command);
  // What was learnt and set since the last transaction is void: it was rolled back. Precondition:
  // the connection is in no transaction.
  Status forget();
  // What was learnt of the schema is void: somebody else has changed it. Precondition: no module is
  // at work.
  Status reload_schema();

 private:
  struct Outcome {
    End end = End::done;
    StatementResult result{};
  };
  struct Stepped {
    int code = 0;
    std::optional<Rows> rows;
    std::string error;       // when `code` is an error
    std::size_t bytes = 0;   // of the rows
    bool too_large = false;  // and they are more than a request may return
  };

  void enter(const wire::Command& command);
  // A statement cannot run in a batch that the authorizer has said so of, nor one that found no
  // memory, no room or something malformed: what it may have is told exactly where it runs alone,
  // and nobody knows in which state that left the modules it went through.
  [[nodiscard]] bool needs_alone(int code) const;
  // A batch cannot tell for certain whether the request is too long.
  [[nodiscard]] bool outgrew_batch() const;
  // How many bytes declare the tables of modules that there are: what it costs to connect to them
  // is in proportion, and a batch does not see it where somebody has used them before.
  Result<std::uint64_t> modules_text();
  // What modules hold back of this transaction they write now, as they would if it were committed:
  // and when the schema is loaded again a second object will speak for the same table. Returns why
  // that failed, if it did.
  Result<std::optional<std::string>> flush_modules();
  // Modules may do more as a transaction ends than at a savepoint, and in a batch it does not end
  // after each statement: so what follows on one that involves them, if anything does, is alone.
  [[nodiscard]] bool divides_batch(const wire::Command& command, const Statement& statement) const;
  // Some module will be asked to finish this transaction.
  [[nodiscard]] bool modules_under_way() const;
  // Ends what the entry has begun.
  Status roll_back();
  Result<Run> run_texts(const wire::Command& command);
  Result<Outcome> run_text(const wire::Command& command, const wire::Statement& text, bool last);
  Result<Outcome> run_statement(const wire::Command& command, Statement statement);
  Result<std::optional<Outcome>> renew_schema();
  // Tables and others were made, by a text of so many bytes, and nobody needs the schema read again
  // yet.
  void put_off_renewal(std::uint64_t bytes);
  // The schema would have more text than it may.
  [[nodiscard]] bool outgrows_schema(const Statement& statement) const;
  [[nodiscard]] std::string prepare_error(int code);
  Stepped step(Statement& statement, bool wants_rows);
  // Ends the statement's savepoint: with the check SQLite makes when a statement commits by itself,
  // which a savepoint would skip, or taking it back. An outcome, if that is not the statement's.
  Result<std::optional<Outcome>> settle(bool commits, bool take_back);
  Result<CommandResult> end_alone(const wire::Command& command, Run run);
  [[nodiscard]] bool batched() const;
  [[nodiscard]] bool settle_foreign_keys();
  [[nodiscard]] std::string timeout_text(bool read) const;

  Connection& connection_;
  const RequestLimits limits_;
  WriteShare& share_;
  // Holds nothing from before a change of schema: such a statement would fail when stepped, where
  // on a replica that had not kept it preparing fails, and the two answer differently.
  StatementCache cache_;
  std::uint64_t seed_ = 0;               // of the command under way
  std::uint64_t statements_ = 0;         // of it so far
  bool has_stepped_ = false;             // it has run something, which may have changed something
  bool schema_touched_ = false;          // by it so far
  bool schema_due_ = false;              // it is to be read again before most statements
  std::uint64_t schema_added_ = 0;       // bytes of its text that were not read yet
  bool ends_with_foreign_keys_ = false;  // its last statement so far is that PRAGMA, with a value
  std::size_t result_bytes_ = 0;         // of its results so far
  std::optional<std::uint64_t> modules_text_;  // nullopt: not known
};

// Of the names of its columns and its error, which a short statement may owe to the schema.
std::size_t bytes_of_texts(const StatementResult& result);

// What SQLite itself says where a deferred constraint is not kept.
inline constexpr char kForeignKeyError[] = "FOREIGN KEY constraint failed";
// The request-level error of a command that no statement of which is run; nullopt: it may run.
std::optional<std::string> refused_whole(const wire::Command& command);

}  // namespace lockstep::sql
