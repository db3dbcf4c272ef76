// WriteCheck finds the rows with which a statement would make every search of a vector index fail.
// It serves the cluster setting check_vectors. Executor's worker only.
//
// The function in the index's key cannot do this: SQLite also calls it to delete a row, and does
// not tell it the index. So the pre-update hook notes each row whose new vector may be wrong, and
// after the statement a query decides whether that row is in the index and wrong. A row that was
// wrong before and keeps its vector is not noted, so it can still be updated.
#pragma once

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sql/vectors/index_scan.h"

namespace lockstep::sql::vectors {

class WriteCheck {
 public:
  // Reads the schema of `db`, which outlives the result. The result is valid until that schema
  // changes. An index with a wrong definition is left out. For this and all other functions, the
  // authorizer must allow everything.
  static Searched<WriteCheck> of_schema(sqlite3* db);

  [[nodiscard]] bool has_indexes() const { return !indexes_.empty(); }
  // False only if a statement with this text cannot write an indexed table, either itself or
  // through the triggers and foreign keys of the main database.
  [[nodiscard]] bool may_be_written_by(std::string_view sql) const;
  // For the pre-update hook, before a row of the main database is inserted or updated.
  void note_row(bool is_update, std::string_view table, std::int64_t old_rowid,
                std::int64_t new_rowid);
  // Call this after the statement. It fails if a noted row is wrong, and forgets those rows.
  Searched<void> check_noted_rows();
  void forget_noted_rows();

 private:
  // A copy of an SQL value.
  struct Value {
    int type = SQLITE_INTEGER;
    std::int64_t integer = 0;
    double real = 0;
    std::string bytes = {};

    static Value of(sqlite3_value* value);
    friend auto operator<=>(const Value&, const Value&) = default;
  };
  struct Index {
    std::string name;
    std::string table;
    Scan lookup;
    // Positions for the hook. Some versions of SQLite report wrong values from the first virtual
    // column on, so those columns have none.
    std::optional<int> vector_column = {};
    std::optional<int> key_column = {};  // Only for a table without rowids.
    std::set<Value> noted = {};
    // A row's key is not known, or too many were noted. All rows of the index are then checked,
    // including those that were wrong before.
    bool needs_scan = false;
  };
  using HookValueFn = int (*)(sqlite3*, int, sqlite3_value**);

  // The memory for the keys of one statement's noted rows.
  static constexpr std::size_t kNotedBytesMax = 8U << 20U;

  explicit WriteCheck(sqlite3* db) : db_(db) {}
  Searched<void> add_index(std::string name, std::string table);
  [[nodiscard]] sqlite3_value* hook_value(HookValueFn value_of, std::optional<int> column) const;
  [[nodiscard]] std::optional<Value> key_of(const Index& index, HookValueFn value_of,
                                            std::int64_t rowid) const;
  [[nodiscard]] bool was_wrong(const Index& index, std::int64_t old_rowid,
                               sqlite3_value* vector) const;
  [[nodiscard]] Searched<void> check_index(const Index& index) const;
  static int look_up(const Scan& lookup, const Value& key);

  sqlite3* db_;
  std::vector<Index> indexes_;
  // A statement can write an indexed table without containing its name.
  bool has_indirect_writes_ = false;
  std::size_t noted_bytes_ = 0;
};

}  // namespace lockstep::sql::vectors
