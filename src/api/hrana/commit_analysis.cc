#include "api/hrana/commit_analysis.h"

#include <algorithm>
#include <ranges>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "sql/util/sql_text.h"
#include "wire/command.h"

namespace lockstep::api::hrana {
namespace {

// This bounds the work on the event loop. It is part of the format, because a chain that has stored
// its outcomes must be a chain for every later release.
constexpr std::size_t kChainLengthMax = 1024;

bool is_chained(const Condition& condition, std::size_t step) {
  if (step == 0) return condition.kind == Condition::Kind::all && condition.operands.empty();
  return condition.kind == Condition::Kind::ok && condition.step == step - 1;
}

std::string_view text_of_step(const Step& step) {
  return step.stored.text != nullptr ? std::string_view(*step.stored.text)
                                     : wire::first_sql_of(step.command);
}

}  // namespace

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

std::size_t chain_length(const Pipeline& pipeline) {
  using enum Operation::Kind;
  const std::span operations(pipeline.operations);
  if (pipeline.uses_stored_sql || operations.empty() || operations.size() > kChainLengthMax)
    return 0;
  const Operation& first = operations.front();
  if ((first.kind != execute && first.kind != batch) || first.steps.size() > kChainLengthMax)
    return 0;
  for (std::size_t i = 0; i < first.steps.size(); ++i)
    if (!is_chained(first.steps[i].condition, i)) return 0;
  const auto has_no_statement = [](const Operation& later) {
    return later.kind == get_autocommit || later.kind == close;
  };
  return std::ranges::all_of(operations.subspan(1), has_no_statement) ? first.steps.size() : 0;
}

Pipeline outline_of(const Pipeline& pipeline) {
  Pipeline outline{.endpoint = pipeline.endpoint, .uses_stored_sql = pipeline.uses_stored_sql};
  if (chain_length(pipeline) == 0) {
    if (pipeline.closes()) outline.operations.emplace_back(Operation::Kind::close);
    return outline;
  }
  for (const Operation& operation : pipeline.operations) {
    std::vector<Step>& steps = outline.operations.emplace_back(operation.kind).steps;
    for (const Step& step : operation.steps)
      steps.push_back({.command = {},
                       .wants_rows = step.wants_rows,
                       .condition = step.condition,
                       .has_update_or_delete = step.has_update_or_delete});
  }
  return outline;
}

sql::TransactionControl control_of(const Step& step) {
  return sql::transaction_control_of(text_of_step(step));
}

bool looks_like_write(std::string_view text) {
  const std::string word = sql::first_word(text);
  return sql::is_writing_word(word) || word == "with" || word == "pragma";
}

bool looks_like_write(const Step& step) {
  return looks_like_write(text_of_step(step));
}

}  // namespace lockstep::api::hrana
