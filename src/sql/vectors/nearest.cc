#include "sql/vectors/nearest.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/check.h"

namespace lockstep::sql::vectors {
namespace {

bool is_nearer(const Nearest::Row& a, const Nearest::Row& b) {
  if (std::islessgreater(a.distance, b.distance)) return a.distance < b.distance;
  return std::pair(std::isnan(a.distance), a.number) < std::pair(std::isnan(b.distance), b.number);
}

bool is_farther(const Nearest::Row& a, const Nearest::Row& b) {
  return is_nearer(b, a);
}

}  // namespace

Nearest::~Nearest() {
  for (std::size_t i = 0; i < size_; ++i) sqlite3_value_free(rows_[i].key);
  sqlite3_free(rows_);
}

bool Nearest::grow() {
  const std::size_t capacity = std::min<std::uint64_t>(k_, 2 * capacity_ + 16);
  void* const grown = sqlite3_realloc64(rows_, capacity * sizeof(Row));
  if (grown == nullptr) return false;
  rows_ = static_cast<Row*>(grown);
  capacity_ = capacity;
  return true;
}

bool Nearest::offer(Row row) {
  CHECK(sorted_ == 0);
  if (size_ == k_) {
    if (k_ == 0 || !is_nearer(row, rows_[0])) return true;
    std::pop_heap(rows_, rows_ + size_, is_nearer);
    sqlite3_value_free(rows_[--size_].key);
  }
  if (size_ == capacity_ && !grow()) return false;
  if (row.key != nullptr) {
    row.key = sqlite3_value_dup(row.key);
    if (row.key == nullptr) return false;
  }
  rows_[size_++] = row;
  std::push_heap(rows_, rows_ + size_, is_nearer);
  return true;
}

const Nearest::Row& Nearest::at(std::size_t rank) {
  CHECK(rank < size_);
  if (sorted_ == 0) std::make_heap(rows_, rows_ + size_, is_farther);
  for (; sorted_ <= rank; ++sorted_) std::pop_heap(rows_, rows_ + size_ - sorted_, is_farther);
  return rows_[size_ - 1 - rank];
}

}  // namespace lockstep::sql::vectors
