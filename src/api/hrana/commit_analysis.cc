#include "api/hrana/commit_analysis.h"

#include <ranges>
#include <string>
#include <utility>

#include "sql/util/sql_text.h"
#include "wire/command.h"

namespace lockstep::api::hrana {

bool may_commit(const Pipeline& pipeline, bool in_transaction) {
  bool is_protected = in_transaction;
  for (const Operation& operation : pipeline.operations) {
    if (operation.kind == Operation::Kind::sequence) return true;
    if (operation.kind == Operation::Kind::describe) continue;
    for (const Step& step : operation.steps) {
      if (step.stored.id) return true;
      const std::string word = sql::first_word(wire::first_sql_of(step.command));
      if (word == "select" || word == "begin") continue;
      if (word == "commit" || word == "end" || word == "release") {
        // A transaction that this pipeline has begun has only read so far.
        if (in_transaction) return true;
        continue;
      }
      // Any other statement may end the transaction, as ON CONFLICT ROLLBACK does.
      if (!std::exchange(is_protected, false) && word != "rollback") return true;
    }
  }
  return false;
}

bool ends_transaction(const Pipeline& pipeline) {
  if (pipeline.closes()) return true;
  for (const Operation& operation : std::views::reverse(pipeline.operations)) {
    if (operation.kind == Operation::Kind::sequence)
      return operation.sql.text != nullptr &&
             is_commit_or_rollback(sql::transaction_control_of(*operation.sql.text));
    if (operation.kind != Operation::Kind::describe && !operation.steps.empty())
      return is_commit_or_rollback(control_of(operation.steps.back()));
  }
  return false;
}

sql::TransactionControl control_of(const Step& step) {
  return sql::transaction_control_of(step.stored.text != nullptr
                                         ? std::string_view(*step.stored.text)
                                         : wire::first_sql_of(step.command));
}

}  // namespace lockstep::api::hrana
