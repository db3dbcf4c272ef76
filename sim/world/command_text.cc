#include "sim/world/command_text.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

#include "wire/command.h"

namespace lockstep::sim {

TraceFields command_fields(std::string_view command) {
  constexpr std::size_t kSqlBytes = 80;
  const auto decoded = wire::decode_command(command);
  if (!decoded) return {{"text", decoded.error().text}};
  if (decoded->kind == wire::CommandKind::load || decoded->kind == wire::CommandKind::stage)
    return {{"text", "restore"}};
  if (decoded->kind == wire::CommandKind::strong_read) return {{"text", "strong read"}};
  std::string values;
  std::string sql;
  for (const wire::Statement& statement : decoded->statements) {
    if (sql.size() <= kSqlBytes) sql.append(sql.empty() ? "" : "; ").append(statement.sql);
    for (const wire::Parameter& parameter : statement.parameters)
      if (const auto* number = std::get_if<std::int64_t>(&parameter.value))
        values += (values.empty() ? "" : ",") + std::to_string(*number);
  }
  return {{"key", decoded->key}, {"values", values}, {"text", abbreviate(sql, kSqlBytes)}};
}

}  // namespace lockstep::sim
