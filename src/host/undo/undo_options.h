// The command line of `lockstep restore --cluster`.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/nodes.h"
#include "host/archive/restore_options.h"
#include "restore/undo/undo.h"

namespace lockstep::host {

struct UndoOptions : restore::UndoRequest {
  RestoreOptions restore;  // The archive, the history, and the point unless `commit` is set.
  client::NodesOptions nodes;
  std::string extensions_path;
  std::string password_file;
  bool yes = false;
  // The flags that reach the same cluster, quoted for a shell and without a password.
  std::string connection_flags;
};

// Whether the arguments of `lockstep restore` name a running cluster.
bool names_cluster(std::span<const std::string_view> arguments);
std::string_view undo_usage();
// Errc::invalid says what is wrong.
Result<UndoOptions> parse_undo_options(std::span<const std::string_view> arguments);

// Commands that reach the same cluster from any directory, for the user to paste into a shell.
// `arguments` are words.
std::string restore_command(const UndoOptions& options, const std::vector<std::string>& arguments);
std::string load_command(const UndoOptions& options, const std::string& file);
// The command that writes the archived state at `index` to `file`.
std::string extract_command(const UndoOptions& options, const std::string& history, LogIndex index,
                            const std::string& file);

}  // namespace lockstep::host
