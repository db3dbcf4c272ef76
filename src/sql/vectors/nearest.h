// Nearest keeps the k best rows of a scan. Its memory grows with the rows that it keeps, and is
// SQLite's, so it counts towards the statement's limit. The connection's worker only.
#pragma once

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>

namespace lockstep::sql::vectors {

class Nearest {
 public:
  struct Row {
    float distance = 0;            // NaN comes last.
    std::int64_t number = 0;       // It is unique, and orders rows at the same distance.
    sqlite3_value* key = nullptr;  // If it is null, `number` is the rowid.
  };

  explicit Nearest(std::uint64_t k) : k_(k) {}
  ~Nearest();
  Nearest(const Nearest&) = delete;
  Nearest& operator=(const Nearest&) = delete;

  // Copies the key if it keeps the row. Returns false if there is no memory.
  // Precondition: at() has not been called.
  [[nodiscard]] bool offer(Row row);
  [[nodiscard]] std::size_t size() const { return size_; }
  // The nearest row has rank 0. The rows are sorted as they are asked for, because one sort of
  // millions could not be interrupted.
  const Row& at(std::size_t rank);

 private:
  bool grow();

  const std::uint64_t k_;
  // During the scan this is a heap with the farthest row on top. Afterwards the nearest is on top,
  // and the last `sorted_` rows have left the heap.
  Row* rows_ = nullptr;
  std::size_t size_ = 0;
  std::size_t capacity_ = 0;
  std::size_t sorted_ = 0;
};

}  // namespace lockstep::sql::vectors
