// Keeps a PATH of LOCKSTEP_FILES in step with its cluster for one connection, and notices when a
// program deletes or replaces it. docs/reference/database-path.md has the rules.
//
// A chroot or a change of user can hide PATH from an open connection. That then goes on as on a
// file, with what the process last knew (marker_memory.h), and writes no file.
#pragma once

#include <optional>
#include <string>

#include "client/confinement.h"
#include "client/paths/missing_marker.h"
#include "database.h"
#include "drop_guard.h"
#include "errors.h"

namespace lockstep::library {

class MarkerWatch {
 public:
  // Watches the place at which the process has last opened the database. The arguments outlive it.
  MarkerWatch(Database& database, const client::CallOptions& options);

  // Does to PATH what opening a file would. Only if PATH is missing and `may_create` is false does
  // it send a request, because such an open tests whether the database exists.
  Verdict open(bool may_create);
  // Runs before each statement. With the marker in place, it costs one stat().
  Verdict check(bool in_transaction, bool creates_table);
  // Returns nothing if tables with rows may be dropped. The statement has passed check().
  [[nodiscard]] std::optional<DropRule> rule_against_drops() const;

 private:
  [[nodiscard]] bool is_hidden(const Result<bool>& is_present) const;
  Verdict check_hidden(bool creates_table);
  Verdict accept_marker();
  Verdict wait_for_restore();
  Verdict check_missing(bool in_transaction, bool creates_table);
  Verdict refuse_after_deletion();
  Verdict write_marker(client::Marker::Drops drops);
  [[nodiscard]] client::ClusterTables cluster_tables() const;
  void note_ready(const client::ClusterTables& tables) const;
  void note_marker(bool is_present);
  void remember(bool is_present) const;

  Database& database_;
  const client::CallOptions& options_;
  const client::Surroundings surroundings_;
  client::Marker marker_;
  bool is_hidden_ = false;     // PATH was hidden at the last statement.
  bool has_accepted_ = false;  // The marker was there at the last statement.
};

// Writes the message to standard error unless it has just been written, because some drivers hide
// it, and some scripts ignore errors.
Verdict announced(Database& database, Verdict refusal);

}  // namespace lockstep::library
