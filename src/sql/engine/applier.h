// Applies entries in batches: one SQLite transaction for as many as it can hold, a savepoint for
// each that SQLite does not take back by itself. An entry that cannot live in a shared transaction,
// destroys it, or makes its commit fail, is found out exactly, and runs alone after those before
// it, on a connection opened for it; nobody else's work suffers.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "base/rng.h"
#include "raft/messages.h"
#include "sql/database.h"
#include "sql/exec/executor.h"
#include "sql/idempotency/keyed_answers.h"
#include "sql/restore/staged_pieces.h"
#include "sql/vfs/vfs.h"
#include "wire/command.h"

namespace lockstep::sql {

class Applier {
 public:
  // All outlive it. options.seed differs per start: WAL salts come from it.
  static Result<std::unique_ptr<Applier>> open(DatabaseFiles& files, Connection& connection,
                                               const DatabaseOptions& options);

  // Results in order, of all or of the first entries: once they take more than one request may
  // return, the others are left; and so is, behind others, one that brings a file or a piece of
  // one. What has a result is committed. Errc::no_space: nothing is, and all is as before; the same
  // may be tried again. Any other failure is final.
  Result<std::vector<Applied>> apply(std::span<const raft::Entry> entries);
  // The last entries have left something that is not in the database (sql/restore/loose_pieces.h).
  // Those did nothing else.
  [[nodiscard]] bool holds_loose_pieces() { return !staged_.loose().empty(); }

 private:
  struct Stop {
    std::size_t at = 0;        // entries before it are committed
    bool alone = false;        // the entry at `at` must run alone
    bool rolled_back = false;  // nothing is committed: the entry at `at` destroyed it all
  };
  Applier(DatabaseFiles& files, Connection& connection, const DatabaseOptions& options)
      : files_(files),
        connection_(connection),
        options_(options),
        share_(options.memory.get()),
        executor_(connection, options.limits, share_),
        answers_(connection),
        staged_(files, connection),
        salts_(Rng(options.seed).derive("wal salts")) {}
  Result<std::vector<Applied>> run(std::span<const raft::Entry> entries);
  Result<std::size_t> take_loose(std::span<const raft::Entry> entries);
  Status settle_loose(const raft::Entry& next);
  Result<std::vector<Applied>> run_in_database(std::span<const raft::Entry> entries);
  [[nodiscard]] bool holds_enough(std::size_t result_bytes) const {
    return result_bytes > options_.limits.result_bytes_max;
  }
  Status take_back(const CounterState& before);
  Result<Stop> run_batch(std::span<const raft::Entry> entries, std::size_t first, std::size_t end,
                         std::vector<Applied>& out);
  Result<Stop> try_batch(std::span<const raft::Entry> entries, std::size_t first, std::size_t end,
                         std::vector<Applied>& out);
  Result<Run> run_batched(const raft::Entry& entry, const wire::Command& command);
  Status run_alone(const raft::Entry& entry, CommandResult& out);
  Result<Run> carry_out(const wire::Command& command);
  Status make_answers_table();
  Status expire_pieces(WallTime now);
  Status remember(const raft::Entry& entry, const wire::Command& command,
                  const CommandResult& answer);
  Result<bool> commit();
  Status begin_wal();
  Status begin();
  [[nodiscard]] bool foreign_keys_of(const wire::Command& command) const;

  DatabaseFiles& files_;
  std::unique_ptr<env::File> wal_;
  Connection& connection_;
  const DatabaseOptions options_;
  WriteShare share_;
  Executor executor_;
  KeyedAnswers answers_;
  StagedPieces staged_;
  Rng salts_;
  std::size_t result_bytes_ = 0;  // of what the call under way has committed
};

}  // namespace lockstep::sql
