#include "sim/clients/queued.h"

#include <fmt/format.h>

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

}  // namespace

api::Request queued_request(const Task& task, Duration timeout) {
  std::string target = fmt::format("/db/execute?queue&timeout={}ms", timeout / milliseconds(1));
  if (waits(task)) target += "&wait";
  if (task.value % 3 == 0) target += "&noleader";
  const std::string tag = is_wrong(task) ? "null" : std::to_string(task.value);
  std::string other = out_of_bounds(task);
  return {.method = "POST",
          .target = std::move(target),
          .headers = {{"content-type", "application/json"}},
          .body = !other.empty()
                      ? std::move(other)
                      : fmt::format(R"j([["INSERT INTO queued(tag) VALUES(?)", {}]])j", tag)};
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
  if (is_wrong(task)) return std::nullopt;
  if (ok) record.queues[{task.machine, seen.exchange.start}][answer.sequence_number] = task.value;
  // In the queue is not in the database: the node may die before.
  const bool is_open = ok && !waits(task);
  record.queued.push_back({.value = task.value,
                           .outcome = is_open ? check::Outcome::info : answer.outcome,
                           .has_key = false});
  return std::nullopt;
}

}  // namespace lockstep::sim
