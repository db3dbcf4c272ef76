// KeyIndex: in memory, where the table of keyed answers (sql/idempotency/keyed_answers.h) has the
// rows of a key. An index in the database would have to change a page for almost each key, for
// their hashes are scattered, while the rows themselves follow one another.
//
// Its changes can be undone at two levels, like those of the table: back to the start of SQLite's
// transaction, and back to the start of the batch, which may hold several transactions. It takes
// 32 bytes a row, and 8 to 16 for the buckets.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace lockstep::sql {

class KeyIndex {
 public:
  struct Row {
    std::int64_t id = 0;
    std::int64_t stamp = 0;
  };

  // A new row, which is the newest. Precondition: `id` is above newest(), and below 2^47.
  void add(std::int64_t id, std::uint64_t hash, std::int64_t stamp);
  // The same for filling a new index. Only finish_loading() may follow these calls.
  void load(std::int64_t id, std::uint64_t hash, std::int64_t stamp);
  void finish_loading();
  // Preconditions: the row is there.
  void drop(std::int64_t id);
  void set_stamp(std::int64_t id, std::int64_t stamp);
  // Ends a transaction, and keeps or undoes its changes.
  void commit();
  void roll_back();
  // Makes all changes so far final.
  void begin_batch();
  // Undoes all changes since begin_batch() or finish_loading(), committed or not.
  void undo_batch();

  // The id that was added last, 0 if none was.
  [[nodiscard]] std::int64_t newest() const {
    return first_ + static_cast<std::int64_t>(slots_.size()) - 1;
  }
  [[nodiscard]] std::optional<Row> oldest() const;
  // The newest row of this hash that is older than `below`; 0: there is none.
  [[nodiscard]] std::int64_t find(std::uint64_t hash, std::int64_t below) const;
  // That will be asked soon.
  void expect(std::uint64_t hash) const { __builtin_prefetch(&buckets_[place_of(hash)]); }

 private:
  enum class State : std::uint8_t { never, there, dropped };
  // One for each id from the oldest on.
  struct Slot {
    std::uint64_t hash = 0;
    std::int64_t stamp = 0;
    std::int64_t older = 0;  // the next id of the same bucket; one before first_ is none
    State state = State::never;
  };
  // Nearly all keys that are asked for are new, and each slot that is looked at is a wait for
  // memory.
  struct Bucket {
    std::int64_t newest : 48 = 0;  // id
    std::uint64_t marks : 16 = 0;  // has the mark of each of its hashes, and maybe more
  };
  // A state that can be restored: newest(), and the sizes of the two undo logs.
  struct Savepoint {
    std::int64_t newest = 0;
    std::size_t dropped = 0;
    std::size_t restamped = 0;
  };
  static std::uint16_t mark_of(std::uint64_t hash) {
    return static_cast<std::uint16_t>(1U << (hash >> 60));
  }
  [[nodiscard]] std::size_t place_of(std::uint64_t hash) const {
    return hash & (buckets_.size() - 1);
  }
  [[nodiscard]] bool has(std::int64_t id) const;
  void link(std::int64_t id);
  void rebuild_buckets();
  Slot& slot(std::int64_t id) { return slots_[static_cast<std::size_t>(id - first_)]; }
  [[nodiscard]] const Slot& slot(std::int64_t id) const {
    return slots_[static_cast<std::size_t>(id - first_)];
  }

  std::int64_t first_ = 1;
  std::deque<Slot> slots_;
  std::vector<Bucket> buckets_ = std::vector<Bucket>(64);  // a power of two
  Savepoint committed_;
  std::int64_t newest_before_batch_ = 0;
  // The undo logs of the batch.
  std::vector<std::int64_t> dropped_;  // ids
  std::vector<Row> restamped_;         // with the stamps of before, in order
};

}  // namespace lockstep::sql
