#include "sim/faults/operations.h"

#include <algorithm>

namespace lockstep::sim {
namespace {

constexpr auto kFirstOperation = static_cast<std::size_t>(Verb::write);
static_assert(kFirstOperation + kActs == static_cast<std::size_t>(Verb::count_),
              "each Act needs a Verb in sim/plan/plan.h and a name in plan.cc");

bool is_one_of(Act act, std::initializer_list<Act> acts) {
  return std::ranges::count(acts, act) > 0;
}

}  // namespace

Act act_of(Verb verb) {
  return static_cast<Act>(static_cast<std::size_t>(verb) - kFirstOperation);
}

PlanStep operation_step(const Task& task, bool unified) {
  const Act act = task.act;
  PlanStep step =
      step_on(static_cast<Verb>(kFirstOperation + static_cast<std::size_t>(act)), task.machine);
  step.set(Param::op, task.value).set(Param::expected, task.expected);
  step.set(Param::freshness, task.freshness).set(Param::strict, task.strict);
  step.set(Param::backup, task.by_backup).set(Param::idempotent, task.has_key);
  step.set(Param::rounds, static_cast<std::int64_t>(task.rounds));
  step.set(Param::db_timeout, task.db_timeout);
  const bool is_generated = act == Act::any;
  const bool has_seed = is_generated || is_interactive(act);
  if (has_seed) step.set(Param::seed, static_cast<std::int64_t>(task.seed));
  if (!is_generated && act != Act::queue && !is_interactive(act)) step.set(Param::unified, unified);
  if (is_one_of(act, {Act::write, Act::cas, Act::read, Act::transfer}))
    step.set(Param::key, task.key);
  if (is_one_of(act, {Act::write, Act::insert_random}))
    step.set(Param::bytes, static_cast<std::int64_t>(task.bytes));
  if (is_read(act) || act == Act::transaction)
    step.set_index(Param::level, static_cast<std::size_t>(task.level));
  if (is_read(act)) step.set(Param::min_index, static_cast<std::int64_t>(task.min_index));
  return step;
}

Operation operation_of(const PlanStep& step) {
  const auto count = [&step](Param param) { return static_cast<std::uint64_t>(step.get(param)); };
  constexpr auto kLinearizable = static_cast<std::size_t>(check::Level::linearizable);
  Operation operation;
  Task& task = operation.task;
  task.act = act_of(step.verb);
  task.level = static_cast<check::Level>(step.choice(Param::level, kLinearizable));
  task.key = std::max<std::int64_t>(step.get(Param::key), 1);
  if (task.act == Act::transfer) task.key = (task.key - 1) % kAccounts + 1;
  task.value = step.get(Param::op);
  task.expected = step.get(Param::expected);
  task.seed = count(Param::seed);
  task.machine = step.node();
  task.bytes = count(Param::bytes);
  task.by_backup =
      step.get(Param::backup) != 0 && is_one_of(task.act, {Act::read_many, Act::read_bank});
  task.min_index = count(Param::min_index);
  task.freshness = step.duration(Param::freshness);
  task.strict = step.get(Param::strict) != 0;
  task.rounds = count(Param::rounds);
  task.db_timeout = step.duration(Param::db_timeout);
  task.has_key = step.get(Param::idempotent) != 0 && can_have_key(task.act);
  operation.unified = step.get(Param::unified) != 0;
  for (const NodeDelay& retry : step.delays) operation.retries.push_back({retry.node, retry.delay});
  operation.reuse_key_on = step.node(Param::reuse_key);
  return operation;
}

}  // namespace lockstep::sim
