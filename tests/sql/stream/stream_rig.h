// An executor on a database of its own, driven the way a leader drives it for streams.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sql/executor.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {

class StreamRig {
 public:
  explicit StreamRig(const std::vector<Text>& schema, bool captures = false,
                     DatabaseOptions options = {});

  // Executes and applies a plain write, and shows its result.
  std::string write(const std::vector<Text>& texts);
  // The rows of a query on the applied database, without the names and types of the columns.
  std::string rows(const std::string& sql);
  // An outline of all captured row changes, such as "I t 1; D t 1; ".
  std::string changes();

  // A job that repeats `record` and goes on with these statements. It expects a transaction.
  StreamWork job(const TransactionRecord& record, const std::vector<std::string>& statements);
  // Runs a job, and applies its entries if there are any.
  StreamProgress run(const StreamWork& work);
  // Runs such a job, suspends it, and adds the statements that ran to `record`.
  StreamProgress extend(TransactionRecord& record, const std::vector<std::string>& statements);
  // Repeats `record` and commits it.
  StreamProgress commit(const TransactionRecord& record) { return run(job(record, {"COMMIT"})); }

  Rig rig;
  std::unique_ptr<Executor> executor;
  std::vector<std::string> payloads;  // Of all applied entries.
  GeneratedKeys reserved;             // For all later writes and jobs.
  bool foreign_keys = true;
  LogIndex reads_valid_at;  // This and the next two are for all later jobs.
  bool is_concurrent = false;
  bool has_failure_digests = true;

 private:
  void apply();

  std::uint64_t statements_ = 0;  // Each has its own time and seed.
};

// The results of a job's statements, as show() has them.
std::string show(const StreamProgress& progress);

}  // namespace lockstep::sql
