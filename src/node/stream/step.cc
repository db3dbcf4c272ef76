#include "node/stream/step.h"

#include <algorithm>
#include <variant>

#include "base/bugs.h"
#include "node/stream/connection_pragmas.h"

namespace lockstep::node {
namespace {

// This bounds the number of statements and arguments in a record, and so its memory.
constexpr std::size_t kItemBytesMin = 8;

std::size_t length_of_argument(const wire::Value& value) {
  if (const auto* const text = std::get_if<std::string_view>(&value)) return text->size();
  const auto* const blob = std::get_if<wire::BlobBytes>(&value);
  return blob != nullptr ? blob->bytes.size() : 0;
}

}  // namespace

std::size_t recorded_bytes(const Blob& command, std::size_t keys) {
  return command.size() + keys * sizeof(sql::GeneratedKey);
}

std::size_t counted_size(const Blob& command, std::size_t keys) {
  const Result<wire::Command> decoded = wire::decode_command(command.view());
  if (!decoded) return recorded_bytes(command, keys);
  std::size_t size = keys * sizeof(sql::GeneratedKey);
  for (const wire::Statement& statement : decoded->statements) {
    size += std::max(kItemBytesMin, statement.sql.size());
    for (const wire::Parameter& each : statement.parameters)
      size += std::max(kItemBytesMin, length_of_argument(each.value));
  }
  return size;
}

std::size_t add_to_record(sql::TransactionRecord& record, const Step& step, const StepReply& reply,
                          std::size_t (&measure)(const Blob&, std::size_t)) {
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
    bytes += measure(step.commands[i], details.keys.size());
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
