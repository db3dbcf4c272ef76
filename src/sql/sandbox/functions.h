// SQL functions that stock SQLite answers from the state of a connection or of the process.
// Requests share connections and must be repeatable, so here they follow from the request: random()
// and randomblob() from its seed, and total_changes() from the rows that it or its stream has
// changed.
#pragma once

#include <cstdint>
#include <optional>

#include "base/rng.h"
#include "base/siphash.h"
#include "wire/command.h"

struct sqlite3;

namespace lockstep::sql {

// What these functions know of the running request.
class FunctionState {
 public:
  // `asked`: see DatabaseOptions::asked_chance.
  explicit FunctionState(bool* asked = nullptr) : asked_(asked) {}

  // Starts a request on `db`. `earlier_changes` is where total_changes() goes on from.
  void begin(sqlite3* db, const wire::Command& command, std::int64_t earlier_changes = 0);
  // Word N of a request is the SipHash of N, as 8 little-endian bytes, with the seed as the key.
  std::uint64_t next_random();
  [[nodiscard]] bool has_drawn_random() const { return words_drawn_ > 0; }
  [[nodiscard]] std::int64_t total_changes(sqlite3* db) const;
  void discount_changes(std::int64_t rows) { changes_offset_ -= rows; }

 private:
  bool* const asked_;
  SipKey seed_;
  std::uint64_t words_drawn_ = 0;
  std::int64_t changes_offset_ = 0;
  // Only for a log entry of release 0.1.0, which must have the same effect as it had then.
  std::optional<Rng> old_generator_;
};

// `state` outlives the connection. Returns SQLite's result code.
int install_functions(sqlite3* db, FunctionState& state);

}  // namespace lockstep::sql
