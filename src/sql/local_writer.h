// Writes to a database that is no member of a cluster: it executes commands and applies their
// entries at once, without a log. For offline tools, oracles and tests. Everything runs on the
// caller's thread, and nothing else may apply entries to the database meanwhile.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "sql/database.h"

namespace lockstep::sql {

class LocalWriter {
 public:
  // `database` outlives it. `term` is the term of the entries, at least that of the last applied
  // one.
  explicit LocalWriter(Database& database, Term term = Term{1})
      : database_(database), term_(term) {}

  // Executes a prefix of the stamped commands as one batch, under the disk quota of the first, and
  // returns their results. Failures are those of Executor::execute() and Database::apply(); after
  // one that is not final, nothing has changed and the writer can be used again.
  Result<std::vector<CommandResult>> write_batch(std::span<const std::string> commands);
  Result<CommandResult> write(const std::string& command);

  // If set, is called with each entry after it has been applied.
  std::function<void(const raft::Entry&)> on_entry;

 private:
  Status apply_batch();

  Database& database_;
  const Term term_;
  std::unique_ptr<Executor> executor_;
};

}  // namespace lockstep::sql
