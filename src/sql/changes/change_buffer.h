// ChangeBuffer holds the encoded events of the batch that is being executed. It follows SQLite's
// transactions and savepoints, so it loses exactly the events whose rows SQLite rolls back. It
// outlives the executor's connections. Execute worker only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sql {

class ChangeBuffer {
 public:
  // Row events beyond `bytes_max` are only counted. No part is longer than `part_bytes`, unless it
  // holds a single event and is not the first.
  ChangeBuffer(std::size_t part_bytes, std::uint64_t bytes_max)
      : part_bytes_(part_bytes), bytes_max_(bytes_max) {}

  // `table` is the table record that `row` needs.
  void add_row(std::string_view table, std::string_view row);
  // Adds an event that is no row change. It is kept beyond `bytes_max` too.
  void add_other(std::string_view record);
  // Adds a GAP event that concerns one table. Likewise, it is always kept.
  void add_table_gap(std::string_view table, std::string_view reason);

  // The open transaction ends.
  void commit();
  void roll_back();
  // Savepoints are numbered by depth, as SQLite tells virtual tables.
  void save(int savepoint);
  void roll_back_to(int savepoint);
  // Whether SQLite reports the savepoints of the open transaction (sql/changes/savepoint_table.h).
  [[nodiscard]] bool is_tracking() const { return is_tracking_; }
  void begin_tracking() { is_tracking_ = true; }
  // The savepoints that were reported so far are older than all events of the open transaction.
  void backdate_savepoints() { savepoints_.clear(); }
  [[nodiscard]] bool has_uncommitted() const {
    return bytes_ != committed_.bytes || rows_skipped_ != committed_.rows_skipped;
  }

  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  [[nodiscard]] std::uint64_t rows_skipped() const { return rows_skipped_; }
  // Returns the parts, the last of which has a GAP event if rows were skipped, and clears all.
  std::vector<std::string> take();
  void clear();

 private:
  struct Mark {
    std::size_t parts = 0;
    std::size_t last_part_bytes = 0;
    std::uint64_t bytes = 0;
    std::uint64_t rows_skipped = 0;
  };
  [[nodiscard]] Mark here() const;
  void go_back(const Mark& mark);
  void make_room(std::size_t bytes);

  const std::size_t part_bytes_;
  const std::uint64_t bytes_max_;
  std::vector<std::string> parts_;
  std::string table_;  // The table record in force at the end of the last part, or "".
  std::uint64_t bytes_ = 0;
  std::uint64_t rows_skipped_ = 0;
  Mark committed_;
  std::vector<Mark> savepoints_;
  bool is_tracking_ = false;
};

}  // namespace lockstep::sql
