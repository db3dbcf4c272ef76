// The PRAGMAs that a request or a stream may set on a connection (sql/sandbox/pragma_policy.h).
// Many clients share a connection, so its owner calls use() before it serves the next one. That
// undoes only what was set, and keeps the loaded schema.
// The connection's worker only.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/result.h"

namespace lockstep::sql {

class Connection;

using PragmaValues = std::map<std::string, std::string>;

inline constexpr char kCaseSensitiveLike[] = "case_sensitive_like";
inline constexpr char kDeferForeignKeys[] = "defer_foreign_keys";

// Whether PRAGMA case_sensitive_like can be undone completely on the executor's connection. It
// makes LIKE nondeterministic, which only the internal shim can undo, and it removes the LIKE of an
// extension.
[[nodiscard]] bool can_restore_like();

class ConnectionSettings {
 public:
  explicit ConnectionSettings(Connection& connection) : connection_(connection) {}
  ConnectionSettings(const ConnectionSettings&) = delete;
  ConnectionSettings& operator=(const ConnectionSettings&) = delete;

  // Makes the present values the defaults. Call it after the entry points of extensions have run.
  Status read_defaults();
  // Gives the connection these values, and the default of every other setting. It leaves out
  // defer_foreign_keys, and on a reader the settings that only affect writes. After a failure the
  // next call starts over. Precondition: no statement is active, and no transaction is open if a
  // client has changed a setting.
  Status use(const PragmaValues& values);
  // Switches defer_foreign_keys on, as a client would. SQLite switches it off when a transaction
  // ends, even that of a single statement of the node's own. So call this just before the client's.
  Status defer_foreign_keys();
  // Changes a setting for quoting, as a client's PRAGMA would if SQLite had one.
  void change_quoting(const std::string& name, bool is_on);
  // Asks SQLite for the value of a setting.
  Result<std::string> read(const std::string& name);

  [[nodiscard]] bool are_default() const;
  // False if use() cannot undo what has been set, so that the connection must be replaced.
  [[nodiscard]] bool can_be_restored() const;
  // Whether a client's setting can make SQLite call a valid schema malformed when it loads it.
  [[nodiscard]] bool can_reject_schema() const;
  // How often use() has changed something.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

 private:
  Status set(const std::string& name, const PragmaValues& values);
  Status restore_like();

  Connection& connection_;
  PragmaValues defaults_;  // Empty unless an extension may have changed them.
  PragmaValues in_use_;    // The argument of the last use().
  std::uint64_t changes_ = 0;
  bool has_replaced_like_ = false;
};

}  // namespace lockstep::sql
