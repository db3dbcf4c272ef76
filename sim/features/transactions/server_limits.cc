#include "sim/features/transactions/server_limits.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/world/instruments/tables.h"

namespace lockstep::sim::hrana {
namespace {

// More than the server adds to a statement with its arguments, and to a stored text.
constexpr std::size_t kCommandOverheadMax = 300;
constexpr std::size_t kStoredOverheadMax = 128;

std::optional<std::size_t> varied_size(const Swarm& swarm, std::string_view name) {
  CHECK(std::ranges::count(tunable_rows(), name, &TunableRow::name) == 1);
  const auto found = swarm.tunables.find(name);
  if (found == swarm.tunables.end()) return std::nullopt;
  return static_cast<std::size_t>(found->second);
}

std::optional<Duration> varied_time(const Swarm& swarm, std::string_view name) {
  return varied_size(swarm, name).transform([](std::size_t count) { return Duration(count); });
}

std::size_t count_of(const Condition& condition) {
  std::size_t count = 1;
  for (const Condition& operand : condition.operands) count += count_of(operand);
  return count;
}

std::size_t depth_of(const Condition& condition) {
  std::size_t depth = 0;
  for (const Condition& operand : condition.operands) depth = std::max(depth, depth_of(operand));
  return depth + 1;
}

// What the server counts in the body of a call.
struct CallSize {
  explicit CallSize(const Call& call) {
    if (call.endpoint != Call::Endpoint::cursor) steps = call.operations.size();
    for (const Operation& operation : call.operations) {
      text_bytes = std::max(text_bytes, operation.sql.size());
      if (operation.kind == Operation::Kind::batch) steps += operation.steps.size();
      for (const Step& step : operation.steps) add(step);
    }
  }

  void add(const Step& step) {
    text_bytes = std::max(text_bytes, step.statement.sql.size());
    if (!step.condition) return;
    conditions += count_of(*step.condition);
    depth = std::max(depth, depth_of(*step.condition));
  }

  std::size_t steps = 0;
  std::size_t conditions = 0;
  std::size_t depth = 0;
  std::size_t text_bytes = 0;  // Of the longest SQL text.
};

// `size` is exact, and the server may add up to `overhead`.
Excess excess_over(std::optional<std::size_t> limit, std::size_t size, std::size_t overhead = 0) {
  if (!limit || size + overhead <= *limit) return Excess::none;
  return size > *limit ? Excess::certain : Excess::possible;
}

// An `and` of the condition, if there is one, and nothing else.
Condition wrapped(std::optional<Condition> condition) {
  Condition all{.kind = Condition::Kind::all};
  if (condition) all.operands.push_back(std::move(*condition));
  return all;
}

}  // namespace

ServerLimits::ServerLimits(const Swarm& swarm)
    : steps(varied_size(swarm, "hrana_steps_max")),
      conditions(varied_size(swarm, "hrana_conditions_max")),
      condition_depth(varied_size(swarm, "hrana_condition_depth_max")),
      statement_bytes(varied_size(swarm, "hrana_statement_bytes_max")),
      stored_texts(varied_size(swarm, "hrana_stored_texts_max")),
      stored_bytes(varied_size(swarm, "hrana_stored_bytes_max")),
      response_bytes(varied_size(swarm, "hrana_response_bytes_max")),
      stored_response_bytes(varied_size(swarm, "stored_response_bytes_max")) {}

Excess ServerLimits::excess_of(const Call& call, StoredTexts stored) const {
  const CallSize size(call);
  Excess excess =
      std::max({excess_over(steps, size.steps), excess_over(conditions, size.conditions),
                excess_over(condition_depth, size.depth),
                excess_over(statement_bytes, size.text_bytes, kCommandOverheadMax)});
  for (const Operation& operation : call.operations) {
    if (operation.kind == Operation::Kind::close_sql) stored.erase(operation.sql_id.value_or(0));
    if (operation.kind != Operation::Kind::store_sql) continue;
    stored[operation.sql_id.value_or(0)] = operation.sql;
    std::size_t bytes = 0;
    for (const auto& [id, text] : stored) bytes += text.size();
    excess = std::max({excess, excess_over(stored_texts, stored.size()),
                       excess_over(stored_bytes, bytes, stored.size() * kStoredOverheadMax)});
  }
  return excess;
}

void ServerLimits::fill(Call& call, Rng& rng) const {
  const std::size_t beyond = rng.below(2);
  const std::uint64_t choice = rng.below(4);
  std::vector<Operation>& operations = call.operations;
  if (choice == 0 && steps && call.endpoint != Call::Endpoint::cursor) {
    for (std::size_t count = CallSize(call).steps; count < *steps + beyond; ++count)
      operations.insert(operations.end() - (call.closes() ? 1 : 0),
                        {.kind = Operation::Kind::get_autocommit});
    return;
  }
  Operation& first = operations.front();
  if (first.steps.empty() || first.kind == Operation::Kind::sequence) return;
  Step& step = first.steps.front();
  const bool is_batch = first.kind == Operation::Kind::batch;
  if (choice == 1 && conditions && is_batch) {
    step.condition = wrapped(std::move(step.condition));
    for (std::size_t count = CallSize(call).conditions; count < *conditions + beyond; ++count)
      step.condition->operands.push_back(wrapped(std::nullopt));
  } else if (choice == 2 && condition_depth && is_batch) {
    while (!step.condition || depth_of(*step.condition) < *condition_depth + beyond)
      step.condition = wrapped(std::move(step.condition));
  } else if (choice == 3 && statement_bytes && step.statement.role == Role::read && !step.sql_id) {
    std::string& sql = step.statement.sql;
    const std::size_t wanted =
        beyond > 0 ? *statement_bytes + 1 : *statement_bytes - kCommandOverheadMax;
    sql.insert(0, wanted - std::min(wanted, sql.size()), ' ');
  }
}

Transcript::Options transcript_options_of(const Swarm& swarm) {
  Transcript::Options options{
      .limits = swarm.node.streams,
      .responses_are_short = varied_size(swarm, "hrana_response_bytes_max").has_value(),
      .stored_responses_are_short = varied_size(swarm, "stored_response_bytes_max").has_value(),
      .records_share_little_memory = varied_size(swarm, "all_recorded_bytes_max").has_value(),
      .forgets_batons = varied_size(swarm, "hrana_spent_batons_max").has_value()};
  options.owner_timeout = varied_time(swarm, "hrana_owner_timeout").value_or(options.owner_timeout);
  options.owner_silence =
      varied_time(swarm, "stream_owner_silence_max").value_or(options.owner_silence);
  options.read_only_savepoints_max =
      varied_size(swarm, "read_only_savepoints_max").value_or(options.read_only_savepoints_max);
  for (const char* name : {"step_look_ahead_bytes", "hrana_look_ahead_bytes"})
    options.look_ahead_bytes = std::min<std::size_t>(
        options.look_ahead_bytes, varied_size(swarm, name).value_or(options.look_ahead_bytes));
  return options;
}

}  // namespace lockstep::sim::hrana
