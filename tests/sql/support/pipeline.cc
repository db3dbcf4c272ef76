#include "tests/sql/support/pipeline.h"

#include <utility>

namespace lockstep::sql {

Pipeline::Pipeline(Database& database, Term term)
    : executor_(database.new_executor(term)), term_(term), last_(database.status().applied) {}

Result<ProposedBatch> Pipeline::propose(const std::vector<std::string>& commands,
                                        const wire::Room& room) {
  std::vector<WriteRequest> requests;
  for (const std::string& command : commands) requests.push_back({.command = command});
  return propose_requests(requests, room);
}

Result<ProposedBatch> Pipeline::propose_requests(std::span<const WriteRequest> requests,
                                                 const wire::Room& room) {
  TRY_ASSIGN(ExecutedBatch executed, executor_->execute(requests, next(), room));
  ProposedBatch batch{.results = std::move(executed.results), .entries = {}};
  for (bool commits = false; !commits;) {
    TRY_ASSIGN(SealedEntry sealed, executor_->seal(next()));
    commits = sealed.commits;
    batch.entries.push_back(append(std::move(sealed.payload)));
  }
  return batch;
}

raft::Entry Pipeline::append(std::string payload) {
  last_ = next();
  const auto kind = payload.empty() ? raft::EntryKind::noop : raft::EntryKind::pages;
  return {.term = term_, .index = last_, .kind = kind, .payload = Blob(std::move(payload))};
}

}  // namespace lockstep::sql
