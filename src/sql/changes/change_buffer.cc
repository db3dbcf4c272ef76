#include "sql/changes/change_buffer.h"

#include <fmt/format.h>

#include <utility>

#include "base/bugs.h"
#include "sql/changes/change_format.h"

namespace lockstep::sql {

void ChangeBuffer::make_room(std::size_t bytes) {
  if (parts_.empty()) parts_.emplace_back();
  const bool has_last_number = std::cmp_greater(parts_.size(), kPartMask);
  if (parts_.back().size() + bytes <= part_bytes_ || has_last_number) return;
  parts_.emplace_back();
  table_.clear();
}

void ChangeBuffer::add_row(std::string_view table, std::string_view row) {
  if (rows_skipped_ > 0 || bytes_ + table.size() + row.size() > bytes_max_) {
    ++rows_skipped_;
    return;
  }
  make_room(table.size() + row.size());
  if (table_ != table) {
    table_ = table;
    parts_.back() += table;
    bytes_ += table.size();
  }
  parts_.back() += row;
  bytes_ += row.size();
}

void ChangeBuffer::add_other(std::string_view record) {
  make_room(record.size());
  parts_.back() += record;
  bytes_ += record.size();
}

void ChangeBuffer::add_table_gap(std::string_view table, std::string_view reason) {
  add_other(table_record(table, {}) + gap_record(reason));
  table_.clear();
}

ChangeBuffer::Mark ChangeBuffer::here() const {
  return {.parts = parts_.size(),
          .last_part_bytes = parts_.empty() ? 0 : parts_.back().size(),
          .bytes = bytes_,
          .rows_skipped = rows_skipped_};
}

void ChangeBuffer::go_back(const Mark& mark) {
  if (mark.bytes != bytes_) table_.clear();
  parts_.resize(mark.parts);
  if (!parts_.empty()) parts_.back().resize(mark.last_part_bytes);
  bytes_ = mark.bytes;
  rows_skipped_ = mark.rows_skipped;
}

void ChangeBuffer::commit() {
  committed_ = here();
  savepoints_.clear();
  is_tracking_ = false;
}

void ChangeBuffer::roll_back() {
  go_back(committed_);
  commit();
}

// A savepoint that SQLite has not reported is older than the transaction's first write.
void ChangeBuffer::save(int savepoint) {
  savepoints_.resize(static_cast<std::size_t>(savepoint), committed_);
  savepoints_.push_back(here());
}

// Savepoint -1 is the one that began the transaction.
void ChangeBuffer::roll_back_to(int savepoint) {
  if (LOCKSTEP_BUG(savepoint_changes_kept)) return;
  savepoints_.resize(savepoint < 0 ? 0 : static_cast<std::size_t>(savepoint) + 1, committed_);
  go_back(savepoints_.empty() ? committed_ : savepoints_.back());
}

std::vector<std::string> ChangeBuffer::take() {
  if (rows_skipped_ > 0)
    add_other(gap_record(fmt::format(
        "{} row changes of this commit were not captured, because it exceeds the limit of {} "
        "bytes; read the tables again",
        rows_skipped_, bytes_max_)));
  std::vector<std::string> parts = std::move(parts_);
  clear();
  return parts;
}

void ChangeBuffer::clear() {
  go_back({});
  commit();
}

}  // namespace lockstep::sql
