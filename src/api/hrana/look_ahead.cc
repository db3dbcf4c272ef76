#include "api/hrana/look_ahead.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "sql/util/script.h"

namespace lockstep::api::hrana {
namespace {

constexpr std::size_t kStepOverheadBytes = 32;
constexpr std::size_t kConditionBytes = 4;

std::size_t cost_of(const Condition& condition) {
  std::size_t bytes = kConditionBytes;
  for (const Condition& operand : condition.operands) bytes += cost_of(operand);
  return bytes;
}

std::size_t command_bytes_of(const Step& step) {
  return step.command.size() + (step.stored.text != nullptr ? step.stored.text->size() : 0);
}

}  // namespace

std::vector<std::string> Predictor::predict(const Pipeline& pipeline, const Position& at,
                                            const node::LookAhead& wanted) {
  using enum Operation::Kind;
  CHECK(commands_.empty() && at.operation < pipeline.operations.size());
  wanted_ = wanted;
  const Operation& current = pipeline.operations[at.operation];
  bool goes_on = current.kind != sequence || add_script(at.script);
  if (current.kind == batch) {
    const std::size_t known = at.outcomes.size();
    at.outcomes.push_back(StepOutcome::ok);
    goes_on = add_steps(current.steps, at.outcomes);
    at.outcomes.resize(known);
  }
  for (std::size_t i = at.operation + 1; goes_on && i < pipeline.operations.size(); ++i) {
    const Operation& next = pipeline.operations[i];
    std::vector<StepOutcome> outcomes;
    if (next.kind == get_autocommit && reports_counters_ && !LOCKSTEP_BUG(counters_run_ahead))
      break;
    // Operations without a statement are paid for too, because there can be many.
    if (next.kind == describe || (next.steps.empty() && !pay(0))) break;
    goes_on = next.kind == sequence ? add_script(*next.sql.text) : add_steps(next.steps, outcomes);
  }
  return std::exchange(commands_, {});
}

bool Predictor::add_steps(const std::vector<Step>& steps, std::vector<StepOutcome>& outcomes) {
  while (outcomes.size() < steps.size()) {
    const Step& step = steps[outcomes.size()];
    if (std::cmp_greater(command_bytes_of(step), credit_)) return false;
    if (!pay(command_bytes_of(step) + cost_of(step.condition))) return false;
    const bool runs = step.condition.holds(outcomes, wanted_.is_autocommit);
    outcomes.push_back(runs ? StepOutcome::ok : StepOutcome::skipped);
    if (!runs) continue;
    if (!add(step.stored.text != nullptr ? with_sql(step.command, *step.stored.text)
                                         : step.command))
      return false;
  }
  return true;
}

// Only as much of the script is read as the credit pays for. A statement that has its semicolon in
// that part is the same as in the whole script.
bool Predictor::add_script(std::string_view script) {
  if (credit_ <= 0) return false;
  const std::string_view part = script.substr(0, static_cast<std::size_t>(credit_));
  const bool is_whole = part.size() == script.size();
  sql::Script statements(part);
  std::size_t paid = 0;
  while (const std::optional<sql::ScriptStatement> statement = statements.next()) {
    if (!statement->has_semicolon && !is_whole) break;
    const std::size_t end = statement->offset + statement->text.size();
    if (!pay(end - std::exchange(paid, end))) return false;
    if (!add(command_of(statement->text))) return false;
  }
  return pay(part.size() - paid) && is_whole;
}

bool Predictor::add(std::string command) {
  if (commands_.size() >= wanted_.statements_max || command.size() > wanted_.bytes_max)
    return false;
  wanted_.bytes_max -= command.size();
  commands_.push_back(std::move(command));
  return true;
}

// The work is done before its cost is known, so the credit can become a debt.
bool Predictor::pay(std::size_t bytes) {
  credit_ -= static_cast<std::int64_t>(bytes + kStepOverheadBytes);
  return credit_ >= 0;
}

void Predictor::passed(const Step& step) {
  passed(command_bytes_of(step) + cost_of(step.condition));
}

void Predictor::passed(std::size_t statement_bytes) {
  const auto earned = static_cast<std::int64_t>(2 * (statement_bytes + kStepOverheadBytes));
  credit_ = std::min(credit_ + earned, kLookAheadBytesMax());
}

}  // namespace lockstep::api::hrana
