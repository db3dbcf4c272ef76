// The dot-commands: rqlite's, with the names and texts of its shell, and those of sqlite3's that
// one would miss.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::shell {

class Shell;
using Arguments = std::vector<std::string>;

struct Command {
  std::string_view name;   // with its dot
  std::string_view usage;  // of the arguments
  std::string_view meaning;
  std::size_t least, most;  // arguments
  Status (*run)(Shell& shell, const Arguments& arguments);
};

// By name. Each file of commands has its part of them.
std::span<const Command> setting_commands();  // commands.cc
std::span<const Command> cluster_commands();  // commands_cluster.cc
std::span<const Command> schema_commands();   // commands_schema.cc
std::span<const Command> file_commands();     // commands_files.cc
std::span<const Command> top_commands();      // commands_top.cc
std::vector<Command> all_commands();

// Does what the line says. Errc::invalid: there is no such command, or it wants other arguments.
Status run_command(Shell& shell, std::string_view line);

// Words with blanks between them; those in quotes are one. Errc::invalid: a quote is left open.
Result<Arguments> split_arguments(std::string_view text);

}  // namespace lockstep::shell
