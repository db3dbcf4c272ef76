#include "sql/local_writer.h"

#include <utility>

namespace lockstep::sql {

Result<std::vector<CommandResult>> LocalWriter::write_batch(std::span<const std::string> commands) {
  if (executor_ == nullptr) executor_ = database_.new_executor(term_);
  std::vector<WriteRequest> requests;
  for (const std::string& command : commands) requests.push_back({.command = command});
  wire::Room room;
  if (!commands.empty())
    if (const auto first = wire::decode_command(commands.front())) room = first->room;
  TRY_ASSIGN(ExecutedBatch executed,
             executor_->execute(requests, database_.status().applied.next(), room));
  if (Status applied = apply_batch(); !applied) {
    executor_.reset();
    return std::unexpected(std::move(applied).error());
  }
  executor_->release_applied();
  return std::move(executed.results);
}

Result<CommandResult> LocalWriter::write(const std::string& command) {
  TRY_ASSIGN(auto results, write_batch({&command, 1}));
  return std::move(results.at(0));
}

Status LocalWriter::apply_batch() {
  for (bool is_committed = false; !is_committed;) {
    const LogIndex index = database_.status().applied.next();
    TRY_ASSIGN(SealedEntry sealed, executor_->seal(index));
    const raft::Entry entry{.term = term_,
                            .index = index,
                            .kind = raft::EntryKind::pages,
                            .payload = Blob(std::move(sealed.payload))};
    TRY(database_.apply({&entry, 1}));
    if (on_entry) on_entry(entry);
    is_committed = sealed.commits;
  }
  return {};
}

}  // namespace lockstep::sql
