#include "api/db/statements_admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "sql/util/nesting.h"
#include "sql/util/temp_pragmas.h"
#include "wire/command.h"

namespace lockstep::api {
namespace {

Status check_nesting(const wire::Command& command) {
  for (std::size_t i = 0; i < command.statements.size(); ++i) {
    const std::string_view sql = command.statements[i].sql;
    const auto deep = sql::find_too_deep(sql, sql::kAdmittedNesting);
    if (!deep) continue;
    const std::string_view before = sql.substr(0, sql.find_first_not_of(" \t\r\n", deep->offset));
    return fail(Errc::invalid,
                fmt::format("statement {}, line {}, is nested too deeply: {}. Nothing was "
                            "executed. Simplify it or store intermediate results in a table",
                            i + 1, std::ranges::count(before, '\n') + 1, deep->reason));
  }
  return {};
}

bool needs_temp_mark(const wire::Statement& statement) {
  return sql::has_temp_pragma(statement.sql);
}

std::string with_temp_marks(const wire::Command& command) {
  wire::CommandWriter writer(command.kind, command.transaction, command.no_parse,
                             command.db_timeout);
  if (!command.key.empty()) writer.key(command.key);
  for (const wire::Statement& statement : command.statements) {
    std::string text(needs_temp_mark(statement) ? sql::kTempPragmaMark : "");
    writer.statement(text.append(statement.sql));
    for (const wire::Parameter& parameter : statement.parameters)
      writer.parameter(parameter.name, parameter.value);
  }
  return writer.take();
}

}  // namespace

Result<std::string> admit_command(Result<std::string> command) {
  if (!command) return command;
  if (command->size() < sql::kAdmittedNesting.depth_max && !sql::mentions_pragma(*command))
    return command;
  TRY_ASSIGN(const wire::Command decoded, wire::decode_command(*command));
  TRY(check_nesting(decoded));
  if (decoded.kind != wire::CommandKind::query &&
      std::ranges::any_of(decoded.statements, needs_temp_mark))
    return with_temp_marks(decoded);
  return command;
}

}  // namespace lockstep::api
