// Ledger holds what the clients of an aged cluster were told, and so what its table must contain.
// It forgets the commits that no retention period covers any more.
#pragma once

#include <cstdint>
#include <deque>

#include "base/time.h"

namespace lockstep::sim {

// The request that inserts one row.
struct RowWrite {
  std::uint64_t key = 0;  // Its Idempotency-Key, or 0 if it has none.
  std::int64_t token = 0;
  std::uint64_t bytes = 0;
  bool has_zeros = false;
};

struct TableState {
  std::int64_t last_id = 0;
  std::int64_t rows = 0;
  std::int64_t token_sum = 0;
  std::int64_t bytes = 0;
  friend bool operator==(const TableState&, const TableState&) = default;
};
// It returns the fields of a TableState.
inline constexpr const char* kTableStateSql =
    "SELECT coalesce(max(id), 0), count(*), coalesce(sum(token), 0), "
    "coalesce(sum(length(body)), 0) FROM events";

struct RowCommit {
  RowWrite write;
  std::int64_t id = 0;  // Of the row. The IDs count the commits.
  std::uint64_t index = 0;
  // The commit happened between these two times.
  TimePoint sent;
  TimePoint acknowledged;
  TableState after = {};
};

class Ledger {
 public:
  explicit Ledger(std::int64_t rows_max) : rows_max_(rows_max) {}

  // Precondition: the ID follows that of newest().
  void append(RowCommit commit);
  // Keeps the newest commit that is both before `index` and before `time`, and all later ones.
  void forget_before(std::uint64_t index, TimePoint time);

  // The first one may be a placeholder with ID 0 for the empty table.
  [[nodiscard]] const std::deque<RowCommit>& commits() const { return commits_; }
  [[nodiscard]] const RowCommit& newest() const { return commits_.back(); }
  // Returns null if it was forgotten or has not happened.
  [[nodiscard]] const RowCommit* find(std::int64_t id) const;
  // These three return the newest such commit, or else the oldest one that is remembered.
  [[nodiscard]] const RowCommit& at_index(std::uint64_t index) const;
  [[nodiscard]] const RowCommit& acknowledged_before(TimePoint time) const;
  [[nodiscard]] const RowCommit& sent_before(TimePoint time) const;

 private:
  std::int64_t rows_max_;
  std::deque<RowWrite> rows_;
  std::deque<RowCommit> commits_{RowCommit{}};
};

}  // namespace lockstep::sim
