// Dot-commands that look at the schema. They are reads like others, at the level of .consistency.
#include <utility>

#include "shell/commands/commands.h"
#include "shell/commands/shell.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

Status show_rows(Shell& shell, const std::string& sql) {
  shell.runner().read(sql);
  return {};
}

std::string catalog(Shell& shell) {
  return shell.runner().has_objects()
             ? "(SELECT * FROM sqlite_master UNION ALL SELECT * FROM sqlite_temp_master)"
             : "sqlite_master";
}

std::string like(const char* column, const Arguments& arguments) {
  if (arguments.empty()) return {};
  return std::string(" AND ") + column + " LIKE " + literal(arguments[0]);
}

Status tables(Shell& shell, const Arguments& arguments) {
  return show_rows(shell, "SELECT name FROM " + catalog(shell) +
                              " WHERE type IN ('table','view') AND name NOT LIKE "
                              "'sqlite\\_%' ESCAPE '\\'" +
                              like("name", arguments) + " ORDER BY name");
}

Status indexes(Shell& shell, const Arguments& arguments) {
  return show_rows(shell, "SELECT name, tbl_name, sql FROM " + catalog(shell) +
                              " WHERE type='index'" + like("tbl_name", arguments) +
                              " ORDER BY tbl_name, name");
}

// As text to be read and copied; rqlite's shell shows a table.
Status schema(Shell& shell, const Arguments& arguments) {
  const std::string from =
      "FROM " + catalog(shell) + " WHERE sql IS NOT NULL AND name NOT GLOB 'sqlite_lockstep_*'" +
      like("tbl_name", arguments) + " ORDER BY tbl_name, type NOT IN ('table','view'), type, name";
  Settings& settings = shell.session().settings;
  if (settings.rqlite) return show_rows(shell, "SELECT sql " + from);
  const Mode mode = std::exchange(settings.look.mode, Mode::text);
  shell.runner().read("SELECT sql || ';' " + from);
  settings.look.mode = mode;
  return {};
}

constexpr Command kSchemaCommands[] = {
    {".indexes", "[TABLE]", "Show the indexes, or those of matching tables (LIKE)", 0, 1, indexes},
    {".schema", "[TABLE]", "Show the CREATE statements, or those of matching tables (LIKE)", 0, 1,
     schema},
    {".tables", "[NAME]", "List the tables and views, or those that match NAME (LIKE)", 0, 1,
     tables},
};

}  // namespace

std::span<const Command> schema_commands() {
  return kSchemaCommands;
}

}  // namespace lockstep::shell
