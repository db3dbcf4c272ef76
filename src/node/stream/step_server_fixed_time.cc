// How the StepServer gives all statements of a transaction one time
// (docs/reference/transaction-rules.md).
#include <optional>
#include <ranges>
#include <string>

#include "base/bugs.h"
#include "node/stream/step_server_guest.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

// The time of such a statement also dates the commit's change events, so it stays the current one.
bool dates_commit(const Blob& command) {
  const std::string word = sql::first_word(sql_of(command));
  return (word == "commit" || word == "end") && !LOCKSTEP_BUG(fixed_time_dates_commit);
}

// A read from a snapshot keeps the time of the stream's node, which then confirms no fixed time.
bool shares_fixed_time(const sql::RecordedStatement& statement) {
  return !statement.is_read && !dates_commit(statement.command);
}

}  // namespace

// The time is chosen whenever the transaction gets the writer. prepare_repeat() has then left the
// old times in the record if they are still valid, and has otherwise put the current one there. An
// earlier repeat may have advanced the time, so that of the last statement counts.
void StepServer::use_fixed_time(Guest& guest, sql::StreamWork& work) {
  std::optional<WallTime>& time = guest.transaction->fixed_time;
  if (work.repeat && !(time && LOCKSTEP_BUG(fixed_time_ignores_repeat))) {
    auto recorded = work.repeat->statements | std::views::filter(shares_fixed_time);
    time = work.stamp.now;
    for (const sql::RecordedStatement& statement : recorded) time = statement.stamp.now;
    for (sql::RecordedStatement& statement : recorded) statement.stamp.now = *time;
  }
  for (std::size_t i = 0; time && i < work.statements.size(); ++i) {
    sql::StreamStatement& statement = work.statements[i];
    if (!dates_commit(statement.command))
      guest.running->stamps.at(i).now = statement.stamp.now = *time;
  }
}

}  // namespace lockstep::node
