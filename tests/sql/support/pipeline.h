// Drives an executor as a leader does: it executes and seals batch after batch without waiting for
// their entries to be applied. The test decides which entries are applied, where and when.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sql/database.h"

namespace lockstep::sql {

struct ProposedBatch {
  std::vector<CommandResult> results;  // Of a prefix of the commands.
  std::vector<raft::Entry> entries;    // The last one commits.
};

class Pipeline {
 public:
  // The first entry follows the last applied one. `database` outlives the pipeline.
  Pipeline(Database& database, Term term);

  // Executes one batch and seals all its entries.
  Result<ProposedBatch> propose(const std::vector<std::string>& commands,
                                const wire::Room& room = {});
  Result<ProposedBatch> propose_requests(std::span<const WriteRequest> requests,
                                         const wire::Room& room = {});
  // Gives the next index to a page entry, or to a no-op if the payload is empty.
  raft::Entry append(std::string payload);
  [[nodiscard]] LogIndex next() const { return last_.next(); }
  Executor& executor() { return *executor_; }

 private:
  const std::unique_ptr<Executor> executor_;
  const Term term_;
  LogIndex last_;
};

}  // namespace lockstep::sql
