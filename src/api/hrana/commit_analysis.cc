#include "api/hrana/commit_analysis.h"

#include <string>
#include <utility>

#include "sql/util/sql_text.h"
#include "wire/command.h"

namespace lockstep::api::hrana {

bool may_commit(const Pipeline& pipeline, bool in_transaction) {
  for (const Operation& operation : pipeline.operations) {
    if (operation.kind == Operation::Kind::sequence) return true;
    if (operation.kind == Operation::Kind::describe) continue;
    for (const Step& step : operation.steps) {
      if (step.stored.id) return true;
      const std::string word = sql::first_word(wire::first_sql_of(step.command));
      if (word == "select" || word == "begin") continue;
      if (word == "commit" || word == "end" || word == "release") return true;
      // Any other statement may end the transaction, as ON CONFLICT ROLLBACK does.
      const bool is_protected = std::exchange(in_transaction, false);
      if (!is_protected && word != "rollback") return true;
    }
  }
  return false;
}

}  // namespace lockstep::api::hrana
