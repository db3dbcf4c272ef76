#include "sim/clients/queued.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "sim/machine/cause_ledger.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

bool waits(const Task& task) {
  return task.value % 2 == 0;
}

bool is_wrong(const Task& task) {
  return task.value % 7 < 2;
}

// It would reach into the transaction of others, and undo what they did, if it ever had one with
// them.
std::string out_of_bounds(const Task& task) {
  if (task.value % 7 == 2) return R"(["SAVEPOINT q"])";
  if (task.value % 7 == 4) return R"(["ROLLBACK TO q"])";
  return {};
}

// The second statement fails, so the transaction must leave no row.
bool fails_halfway(const Task& task) {
  return task.value % 7 == 1 && task.value % 5 < 3;
}

// A failure in a batch must be traced to its request, also behind requests of several statements.
std::string queued_statements(const Task& task) {
  const auto insert = [](const std::string& tag) {
    return fmt::format(R"j(["INSERT INTO queued(tag) VALUES(?)", {}])j", tag);
  };
  const std::string valid = insert(std::to_string(task.value));
  if (fails_halfway(task)) return fmt::format("[{}, {}]", valid, insert("null"));
  if (is_wrong(task)) return fmt::format("[{}]", insert("null"));
  if (task.value % 5 == 0) return fmt::format(R"(["DELETE FROM queued WHERE id < 0", {}])", valid);
  return fmt::format("[{}]", valid);
}

}  // namespace

api::Request queued_request(const Task& task, Duration timeout) {
  std::string target = fmt::format("/db/execute?queue&timeout={}ms", timeout / milliseconds(1));
  if (waits(task)) target += "&wait";
  if (task.value % 3 == 0) target += "&noleader";
  if (fails_halfway(task)) target += "&transaction";
  std::string other = out_of_bounds(task);
  return {.method = "POST",
          .target = std::move(target),
          .headers = {{"content-type", "application/json"}},
          .body = !other.empty() ? std::move(other) : queued_statements(task)};
}

std::optional<std::string> add_queued(const Observed& seen, Record& record) {
  const Answer& answer = seen.answer;
  const Task& task = seen.task;
  auto& count = record.counts[static_cast<std::size_t>(task.act)];
  const bool ok = answer.outcome == check::Outcome::ok;
  if (ok) ++count.ok;
  if (answer.outcome == check::Outcome::fail) ++count.failed;
  if (answer.outcome == check::Outcome::info) ++count.unknown;
  if (ok && !answer.results.empty()) return "the response to a queued write contains results";
  if (!out_of_bounds(task).empty()) return std::nullopt;
  const bool was_told = ok && waits(task);
  if (was_told && is_wrong(task) != !answer.first_error.empty())
    return is_wrong(task) ? "an invalid queued write reported no error"
                          : "a valid queued write failed: " + answer.first_error;
  if (fails_halfway(task))
    record.queued.push_back(
        {.value = task.value, .outcome = check::Outcome::fail, .has_key = false});
  if (is_wrong(task)) return std::nullopt;
  if (ok) record.queues[{task.machine, seen.exchange.start}][answer.sequence_number] = task.value;
  // In the queue is not in the database: the node may die before.
  const bool is_open = ok && !waits(task);
  record.queued.push_back({.value = task.value,
                           .outcome = is_open ? check::Outcome::info : answer.outcome,
                           .has_key = false});
  return std::nullopt;
}

void start_queue_cancellations(World& world, TimePoint until) {
  // The batch that each machine has listed last, which is not considered again.
  std::vector<std::uint64_t> newest(world.size());
  world.on_step.listen([&world, until, newest, rng = world.rng().derive("queue cancellations")](
                           const Machine& machine) mutable {
    if (world.now() >= until || !machine.running() ||
        machine.node().core().role() != raft::Role::leader)
      return;
    const std::vector<node::RequestStatus> writes = machine.node().writes();
    const auto batch = std::ranges::find_if(
        writes, [](const node::RequestStatus& each) { return each.sql.contains(" queued"); });
    if (batch == writes.end() || std::exchange(newest[machine.number()], batch->id) == batch->id ||
        !rng.chance(1, 4))
      return;
    world.queue().after(
        Duration(), [&world, number = machine.number(), id = batch->id, start = machine.starts()] {
          if (world.machine(number).starts() == start)
            world.machine(number).as_step([&world, id](node::Node& node) {
              world.trace().causes().note(CauseKind::cancellation);
              node.cancel_write(id);
            });
        });
  });
}

}  // namespace lockstep::sim
