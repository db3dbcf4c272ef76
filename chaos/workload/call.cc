#include "chaos/workload/call.h"

#include <fmt/format.h>

#include "sim/machine/trace_event.h"

namespace lockstep::chaos {
namespace {

constexpr std::size_t kShownBytes = 80;

// Cells are separated by commas, and rows by semicolons.
std::string rows_of(const sim::Answer& answer) {
  std::string text;
  for (const sim::StatementAnswer& result : answer.results) {
    for (const auto& row : result.rows) {
      if (text.size() > kShownBytes) break;
      if (!text.empty()) text += ';';
      for (const check::Value& cell : row)
        text += (&cell == row.data() ? "" : ",") + cell.value_or("NULL");
    }
  }
  return sim::abbreviate(text, kShownBytes);
}

std::string label_of(const sim::Observed& seen) {
  const sim::Task& task = seen.task;
  const bool ok = seen.answer.outcome == check::Outcome::ok && !seen.answer.results.empty();
  if (task.act == sim::Act::write) return fmt::format("write k{} = {}", task.key, task.value);
  if (task.act == sim::Act::cas)
    return fmt::format("cas k{} {} to {}{}", task.key, task.expected, task.value,
                       ok && seen.answer.results.front().rows_affected == 0 ? ": no match" : "");
  std::string label = sim::act_name(task.act);
  if (!sim::is_read(task.act)) return label;
  if (task.act == sim::Act::read) label += fmt::format(" k{}", task.key);
  if (ok) label += " = " + rows_of(seen.answer);
  return fmt::format("{} ({})", label, check::level_name(task.level));
}

std::string error_of(const sim::Observed& seen) {
  if (seen.exchange.fate == sim::Fate::refused) return "connection refused";
  if (seen.exchange.fate != sim::Fate::answered) return "no response";
  for (const sim::StatementAnswer& result : seen.answer.results)
    if (!result.error.empty()) return sim::abbreviate(result.error, kShownBytes);
  return sim::abbreviate(seen.answer.error, kShownBytes);
}

}  // namespace

Call call_of(const sim::Observed& seen, bool invalid) {
  const sim::Act act = seen.task.act;
  const bool has_key = act == sim::Act::write || act == sim::Act::cas || act == sim::Act::read;
  return {.client = seen.client,
          .called = seen.called,
          .returned = seen.returned,
          .outcome = seen.answer.outcome,
          .node = seen.task.machine,
          .key = has_key ? seen.task.key : 0,
          .label = label_of(seen),
          .error = error_of(seen),
          .invalid = invalid};
}

}  // namespace lockstep::chaos
