#include "sql/idempotency/key_index.h"

#include <algorithm>
#include <bit>

#include "base/bugs.h"
#include "base/check.h"

namespace lockstep::sql {

void KeyIndex::load(std::int64_t id, std::uint64_t hash, std::int64_t stamp) {
  CHECK(id > newest() && id < (std::int64_t{1} << 47));
  if (slots_.empty()) first_ = id;
  while (newest() < id) slots_.emplace_back();
  slots_.back() = {.hash = hash, .stamp = stamp, .older = 0, .state = State::there};
}

void KeyIndex::finish_loading() {
  rebuild_buckets();
  begin_batch();
}

void KeyIndex::add(std::int64_t id, std::uint64_t hash, std::int64_t stamp) {
  load(id, hash, stamp);
  if (slots_.size() > buckets_.size())
    rebuild_buckets();
  else
    link(id);
}

// Those of a bucket are linked from the newest to the oldest.
void KeyIndex::link(std::int64_t id) {
  Bucket& bucket = buckets_[place_of(slot(id).hash)];
  slot(id).older = bucket.newest;
  if (bucket.newest < first_) bucket.marks = 0;
  bucket.marks |= mark_of(slot(id).hash);
  bucket.newest = id;
}

void KeyIndex::rebuild_buckets() {
  constexpr std::int64_t kPrefetchDistance = 16;
  buckets_.assign(std::max(buckets_.size(), std::bit_ceil(slots_.size())), Bucket{});
  for (std::int64_t id = first_, last = newest(); id <= last; ++id) {
    if (id + kPrefetchDistance <= last) expect(slot(id + kPrefetchDistance).hash);
    if (slot(id).state != State::never) link(id);
  }
}

bool KeyIndex::has(std::int64_t id) const {
  return id >= first_ && id <= newest() && slot(id).state == State::there;
}

void KeyIndex::drop(std::int64_t id) {
  CHECK(has(id));
  slot(id).state = State::dropped;
  dropped_.push_back(id);
}

void KeyIndex::set_stamp(std::int64_t id, std::int64_t stamp) {
  CHECK(has(id));
  restamped_.push_back({.id = id, .stamp = slot(id).stamp});
  slot(id).stamp = stamp;
}

void KeyIndex::commit() {
  committed_ = {.newest = newest(), .dropped = dropped_.size(), .restamped = restamped_.size()};
}

void KeyIndex::begin_batch() {
  dropped_.clear();
  restamped_.clear();
  commit();
  newest_before_batch_ = newest();
  // The last one stays, for the next id follows it.
  while (slots_.size() > 1 && slots_.front().state != State::there) {
    slots_.pop_front();
    ++first_;
  }
}

void KeyIndex::undo_batch() {
  if (LOCKSTEP_BUG(undone_expiry_stays)) dropped_.clear();
  committed_ = {.newest = newest_before_batch_};
  roll_back();
}

void KeyIndex::roll_back() {
  for (; restamped_.size() > committed_.restamped; restamped_.pop_back())
    slot(restamped_.back().id).stamp = restamped_.back().stamp;
  for (; newest() > committed_.newest && !slots_.empty(); slots_.pop_back()) {
    const Slot& last = slots_.back();
    if (last.state != State::never) buckets_[place_of(last.hash)].newest = last.older;
  }
  for (; dropped_.size() > committed_.dropped; dropped_.pop_back())
    if (dropped_.back() <= newest()) slot(dropped_.back()).state = State::there;
}

std::optional<KeyIndex::Row> KeyIndex::oldest() const {
  for (std::int64_t id = first_; id <= newest(); ++id)
    if (slot(id).state == State::there) return Row{.id = id, .stamp = slot(id).stamp};
  return std::nullopt;
}

std::int64_t KeyIndex::find(std::uint64_t hash, std::int64_t below) const {
  const Bucket bucket = buckets_[place_of(hash)];
  if ((bucket.marks & mark_of(hash)) == 0) return 0;
  for (std::int64_t id = bucket.newest; id >= first_; id = slot(id).older) {
    const Slot& each = slot(id);
    if (id < below && each.hash == hash && each.state == State::there) return id;
  }
  return 0;
}

}  // namespace lockstep::sql
