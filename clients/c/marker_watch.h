// Keeps a PATH of LOCKSTEP_FILES in step with its cluster for one connection, and notices when a
// program deletes or replaces it. docs/reference/database-path.md has the rules.
#pragma once

#include <string>

#include "client/paths/missing_marker.h"
#include "database.h"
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
  // Returns the error for a DROP TABLE that would lose rows, or success if that is allowed.
  [[nodiscard]] Verdict refusal_of_drop(const std::string& table) const;

 private:
  Verdict accept_marker();
  Verdict check_missing(bool in_transaction, bool creates_table);
  Verdict write_marker(client::Marker::Drops drops);
  [[nodiscard]] client::ClusterTables cluster_tables() const;
  void note_ready(const client::ClusterTables& tables) const;
  void note_marker(bool is_present);

  Database& database_;
  const client::CallOptions& options_;
  client::Marker marker_;
  bool has_accepted_ = false;  // The marker was there at the last statement.
};

// Writes the message to standard error unless it has just been written, because some drivers hide
// it, and some scripts ignore errors.
Verdict announced(Database& database, Verdict refusal);

}  // namespace lockstep::library
