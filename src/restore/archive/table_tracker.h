// TableTracker tells how each transaction of a replay changed the schema and the tables. It
// remembers the parent and the row count of every b-tree page, 16 bytes for each page, so that it
// reads only the changed pages and their ancestors.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "restore/archive/btree.h"
#include "restore/archive/restore_replay.h"

namespace lockstep::restore {

struct TableChange {
  std::string table;
  std::uint64_t rows_before = 0;
  std::uint64_t rows_after = 0;
  // Rows that were replaced by others. They are not counted in a transaction of more than 4,096
  // pages, and a change only to the overflow pages of a long row is not noticed.
  std::uint64_t rows_updated = 0;
};

struct TransactionEffect {
  std::uint32_t schema_steps = 0;  // By how much the schema cookie has advanced.
  // If the cookie has changed: the schema before and after.
  std::vector<SchemaRow> old_schema = {};
  std::vector<SchemaRow> new_schema = {};
  std::vector<TableChange> tables = {};  // The tables of users whose pages have changed.
  bool changes_system_tables = false;    // Those of Lockstep.
};

class TableTracker {
 public:
  explicit TableTracker(env::File& file) : file_(file) {}

  // Reads all tables. The file must be consistent.
  Status start();
  Status before(const ReplayedTransaction& transaction);
  Result<TransactionEffect> after(const ReplayedTransaction& transaction);

 private:
  struct PageInfo {
    std::uint64_t rows = 0;  // Of the subtree. It is valid unless `is_dirty`.
    std::uint32_t parent = 0;
    bool is_dirty = true;
  };
  struct Table {
    std::string name;
    std::uint32_t root = 0;
    bool is_system = false;
    std::uint64_t rows = 0;
    std::vector<std::uint64_t> old_rows = {};  // Hashes of the rows in its dirty pages.
  };
  using Hashes = std::vector<std::uint64_t>;

  // Follows the size and the schema of the file.
  Status refresh(TransactionEffect& effect);
  Status hash_dirty_rows(std::uint32_t number, unsigned depth, Hashes& hashes);
  Result<std::uint64_t> count_rows(std::uint32_t number, unsigned depth);
  Result<TableChange> recount(Table& table, bool compares_rows);

  env::File& file_;
  std::vector<PageInfo> pages_;  // By page number.
  std::uint32_t cookie_ = 0;
  std::vector<SchemaRow> schema_;
  std::vector<Table> tables_;
};

}  // namespace lockstep::restore
