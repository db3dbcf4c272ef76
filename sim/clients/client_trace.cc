// Trace events for the operations of workload clients.
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "sim/clients/client.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kTracedResultBytes = 120;

// Only the fields that mean something for this kind of operation. `op` is unique in a run, and is
// also the value or tag that the operation writes.
TraceFields operation_fields(std::uint64_t client, const Task& task) {
  TraceFields fields{{"name", act_name(task.act)}, {"op", task.value}, {"client", client}};
  const bool writes_register = task.act == Act::write || task.act == Act::cas;
  if (writes_register || task.act == Act::read) fields.emplace_back("key", task.key);
  if (task.act == Act::cas) fields.emplace_back("expected", task.expected);
  if (writes_register) fields.emplace_back("value", task.value);
  if (task.has_key) fields.emplace_back("idempotent", true);
  if (!is_read(task.act)) return fields;
  fields.emplace_back("level", check::level_name(task.level));
  if (task.min_index > 0) fields.emplace_back("min_index", task.min_index);
  if (task.freshness > Duration::zero()) fields.emplace_back("freshness", task.freshness);
  if (task.strict) fields.emplace_back("strict", true);
  if (task.by_backup) fields.emplace_back("backup", true);
  return fields;
}

// Cells are separated by commas, and rows by semicolons.
std::string rows_read(const Answer& answer) {
  std::string text;
  for (const StatementAnswer& result : answer.results) {
    for (const auto& row : result.rows) {
      if (!text.empty()) text += ';';
      for (const check::Value& cell : row)
        text += (&cell == row.data() ? "" : ",") + cell.value_or("NULL");
    }
  }
  return abbreviate(text, kTracedResultBytes);
}

std::string error_of(const Observed& seen) {
  if (seen.exchange.fate == Fate::refused) return "connection refused";
  if (seen.exchange.fate != Fate::answered) return "no response";
  for (const StatementAnswer& result : seen.answer.results)
    if (!result.error.empty()) return abbreviate(result.error, kTracedResultBytes);
  return abbreviate(seen.answer.error, kTracedResultBytes);
}

}  // namespace

void trace_invoke(Trace& trace, std::uint64_t client, const Task& task) {
  trace.emit(EventKind::client, "invoke", task.machine, operation_fields(client, task));
}

void trace_completion(Trace& trace, const Observed& seen) {
  TraceFields fields = operation_fields(seen.client, seen.task);
  if (seen.answer.raft_index) fields.emplace_back("index", *seen.answer.raft_index);
  if (const std::string rows = rows_read(seen.answer); !rows.empty())
    fields.emplace_back("rows", rows);
  if (const std::string error = error_of(seen); !error.empty()) fields.emplace_back("error", error);
  trace.emit(EventKind::client, check::outcome_name(seen.answer.outcome), seen.task.machine,
             std::move(fields));
}

}  // namespace lockstep::sim
