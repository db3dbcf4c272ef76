// The command line of `lockstep restore --cluster`.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/nodes.h"
#include "host/archive/restore_options.h"
#include "sql/undo/table_restore.h"

namespace lockstep::host {

struct UndoOptions {
  RestoreOptions restore;  // The archive, the history and the point.
  client::NodesOptions nodes;
  std::vector<std::string> tables;  // Empty: the whole database.
  sql::ChangedRows changed_rows = sql::ChangedRows::refuse;
  std::string extensions_path;
  Duration wait = seconds(60);
  bool yes = false;
  bool dry_run = false;
  // The flags that reach the same cluster, quoted for a shell and without a password.
  std::string connection_flags;
};

// Whether the arguments of `lockstep restore` name a running cluster.
bool names_cluster(std::span<const std::string_view> arguments);
std::string_view undo_usage();
// Errc::invalid says what is wrong.
Result<UndoOptions> parse_undo_options(std::span<const std::string_view> arguments);

// `text` as one word of a shell command.
std::string shell_word(std::string_view text);

}  // namespace lockstep::host
