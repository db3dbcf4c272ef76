#include "node/stream/step.h"

#include "base/bugs.h"
#include "node/stream/connection_pragmas.h"

namespace lockstep::node {

std::size_t recorded_bytes(const Blob& command, std::size_t keys) {
  return command.size() + keys * sizeof(sql::GeneratedKey);
}

std::size_t add_to_record(sql::TransactionRecord& record, const Step& step,
                          const StepReply& reply) {
  if (step.kind == Step::Kind::describe) return 0;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < reply.details.size(); ++i) {
    if (LOCKSTEP_BUG(repeat_skips_failures) && sql::failed(reply.results.statements[i])) continue;
    if (reads_connection_pragma(sql_of(step.commands[i]))) continue;
    const StepReply::Details& details = reply.details[i];
    record.statements.push_back({.command = step.commands[i],
                                 .stamp = details.stamp,
                                 .digest = details.digest,
                                 .keys = details.keys});
    bytes += recorded_bytes(step.commands[i], details.keys.size());
  }
  return bytes;
}

std::string command_for(std::string_view sql) {
  wire::CommandWriter writer(wire::CommandKind::request, false, false, {});
  writer.statement(sql);
  return writer.take();
}

std::string_view sql_of(const Blob& command) {
  return wire::first_sql_of(command.view());
}

}  // namespace lockstep::node
