#include "api/db/statements_admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "sql/util/nesting.h"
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

}  // namespace

Result<std::string> admit_command(Result<std::string> command) {
  if (!command) return command;
  if (command->size() < sql::kAdmittedNesting.depth_max) return command;
  TRY_ASSIGN(const wire::Command decoded, wire::decode_command(*command));
  TRY(check_nesting(decoded));
  return command;
}

}  // namespace lockstep::api
