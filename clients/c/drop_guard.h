// Tells a DROP TABLE that would lose rows from one that is harmless or part of a migration. Each
// connection has one of these objects.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "request.h"

namespace lockstep::library {

struct TableName {
  std::string schema;  // Both are in lower case and without quotes. The schema may be "".
  std::string table;
};

// Returns nothing unless the statement is a DROP TABLE.
std::optional<TableName> dropped_table(const client::Statement& statement);

class DropGuard {
 public:
  using Send = std::function<Response(const client::Statement&)>;

  // These two follow the connection's statements. The second is for those that have succeeded.
  void before(const client::Statement& statement, bool in_transaction);
  void after(const client::Statement& statement, bool in_transaction);

  // Returns `refusal` unless the table is temporary, missing, empty or has just been copied into a
  // table that has rows.
  [[nodiscard]] Verdict check(const TableName& name, const Send& send, Verdict refusal) const;

 private:
  // Maps the source of each INSERT ... SELECT and CREATE TABLE ... AS to its target. A copy counts
  // until its transaction ends, or outside one until another statement changes rows.
  std::map<std::string, TableName> copied_;
  bool has_copied_in_transaction_ = false;
};

}  // namespace lockstep::library
