// A table is overtaken when a repeat inserts a row with its recorded rowid although a higher one
// exists by now. The transaction's new row is then not the last, as it would be on plain SQLite. So
// from that statement on, the transaction must not see the order of the table's rows.
// Executor's worker only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "sql/generated_key.h"

struct sqlite3_stmt;

namespace lockstep::sql {

class OvertakenTables {
 public:
  // The next keys belong to the statement at this position of the record.
  void begin_statement(std::size_t position) { position_ = position; }
  // Call this for each rowid that is chosen.
  void add(std::uint32_t root, std::int64_t rowid, bool is_overtaken);
  // Call this before and after the step in which a statement makes its changes.
  void check(sqlite3_stmt* statement);
  // Set once a statement has scanned an overtaken table: the position of the statement whose key
  // was overtaken.
  [[nodiscard]] std::optional<std::size_t> conflict() const { return conflict_; }

 private:
  struct Table {
    std::uint32_t root = 0;
    std::size_t position = 0;
    std::vector<std::int64_t> own = {};  // Ascending, from the first that was overtaken.
  };
  static int is_overtaker(void* table, long long rowid);

  std::vector<Table> tables_;
  std::size_t position_ = 0;
  std::optional<std::size_t> conflict_;
};

}  // namespace lockstep::sql
