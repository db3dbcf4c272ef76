// Tells a DROP TABLE that would lose rows from one that is harmless or part of a migration. Each
// connection has one of these objects.
#pragma once

#include <expected>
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

// Why tables with rows may not be dropped. Both texts continue a sentence of the refusal.
struct DropRule {
  std::string reason;
  std::string remedy;
};

// Returns nothing unless the statement is a DROP TABLE.
std::optional<TableName> dropped_table(const client::Statement& statement);

class DropGuard {
 public:
  using Send = std::function<Response(const client::Statement&)>;

  // These two follow the connection's statements. The second is for those that have succeeded.
  void before(const client::Statement& statement, bool in_transaction);
  void after(const client::Statement& statement, bool in_transaction);

  // Returns false if the table is temporary, missing, empty or has just been copied into a table
  // that has rows. An error is that of a query.
  [[nodiscard]] std::expected<bool, Verdict> loses_rows(const TableName& name,
                                                        const Send& send) const;

 private:
  // Maps the source of each INSERT ... SELECT and CREATE TABLE ... AS to its target. A copy counts
  // until its transaction ends, or outside one until another statement changes rows.
  std::map<std::string, TableName> copied_;
  bool has_copied_in_transaction_ = false;
};

}  // namespace lockstep::library
