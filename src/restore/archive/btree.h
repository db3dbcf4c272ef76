// Reads b-tree pages and the schema of a cluster's database file without SQLite ("Database File
// Format", 1.6 and 2.6), which is cheap enough to do after every transaction of a replay. The file
// has 4,096-byte pages without reserved bytes, and UTF-8 text. Malformed content is Errc::corrupt.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/disk.h"
#include "wire/page_diff.h"

namespace lockstep::restore {

// SQLite's own limit.
inline constexpr unsigned kBtreeDepthMax = 20;

class BtreePage {
 public:
  struct Cell {
    std::int64_t rowid = 0;   // 0 in an index or a table WITHOUT ROWID.
    std::uint64_t bytes = 0;  // Of the whole record.
    std::string_view local;   // The part of the record in this page.
    std::uint32_t overflow = 0;
  };

  Status read(env::File& file, std::uint32_t number);
  // Empty for a leaf.
  [[nodiscard]] Result<std::vector<std::uint32_t>> children() const;
  // The number of rows in this page. An interior page of a table with rowids has none.
  [[nodiscard]] std::uint32_t rows() const;
  // Precondition: `position` < rows().
  [[nodiscard]] Result<Cell> row(std::uint32_t position) const;

 private:
  [[nodiscard]] bool is_leaf() const;
  [[nodiscard]] std::uint32_t cells() const;
  [[nodiscard]] Result<std::string_view> cell_bytes(std::uint32_t position) const;

  wire::Page bytes_{};
  std::uint32_t number_ = 0;
  std::size_t header_ = 0;
};

// A row of sqlite_schema.
struct SchemaRow {
  std::string type;
  std::string name;
  std::uint32_t root = 0;
  std::string sql;

  // Whether it belongs to SQLite or Lockstep.
  [[nodiscard]] bool is_internal() const { return name.starts_with("sqlite_"); }
  // Whether it is a table of Lockstep.
  [[nodiscard]] bool is_system() const { return name.starts_with("sqlite_lockstep_"); }
};

// An empty file has an empty schema.
Result<std::vector<SchemaRow>> read_schema(env::File& file);

struct StoredCounters {
  std::vector<std::pair<std::string, std::int64_t>> values;  // With the name of each table.
  std::set<std::uint32_t> pages;                             // In which they are stored.
};
// Reads sqlite_sequence, whose root page is `root`.
Result<StoredCounters> read_counters(env::File& file, std::uint32_t root);

}  // namespace lockstep::restore
