// VectorTable generates a table with a vector index, writes to it and searches of it. Each row also
// has its first three elements as integers, and each wrong vector has a new positive number in
// is_wrong. From these, plain SQL computes what a search must return, and which writes the setting
// check_vectors must refuse.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/rng.h"

namespace lockstep::sim {

class VectorTable {
 public:
  // Each is a statement that returns one text, which is a JSON array of ids.
  struct Search {
    std::string wrong_rows;  // If there are any, the search must fail and name one of them.
    std::string expected;    // It uses ORDER BY.
    std::string read;        // It uses vector_top_k().
    std::string write;       // It also stores that result.
  };

  VectorTable(std::string name, Rng rng);

  // These statements may be repeated.
  [[nodiscard]] std::vector<std::string> schema() const;
  std::string write();
  // It writes some right rows, and last a wrong one that is in the index.
  std::string wrong_write();
  [[nodiscard]] bool has_trigger() const { return has_trigger_; }
  // The trigger fails halfway, and SQLite keeps a row that no count of changes includes.
  // Precondition: has_trigger().
  std::string failing_write();
  [[nodiscard]] std::string cleanup() const;  // It deletes the wrong rows.
  Search search();

 private:
  struct Point {
    int x = 0;
    int y = 0;
    int z = 0;
  };

  Point point();
  // The other elements are zero.
  std::string vector_at(Point at, std::size_t size);
  std::string wrong_vector(Point at);
  std::string row();
  [[nodiscard]] std::string distance_to(Point at, const std::string& query) const;

  std::string name_;
  Rng rng_;
  std::string type_;  // Such as "32" for F32_BLOB and vector32().
  std::size_t size_;
  bool is_l2_;
  bool has_rowid_;
  std::string condition_;  // Of a partial index.
  bool has_trigger_;
  std::uint64_t wrong_vectors_ = 0;
};

}  // namespace lockstep::sim
