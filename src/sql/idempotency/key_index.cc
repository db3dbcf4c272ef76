#include "sql/idempotency/key_index.h"

#include "base/check.h"

namespace lockstep::sql {

void KeyIndex::add(std::int64_t id, std::uint64_t hash, std::int64_t stamp) {
  CHECK(id > newest() && id < (std::int64_t{1} << 47));
  if (slots_.empty()) first_ = id;
  while (newest() < id) slots_.emplace_back();
  slots_.back() = {.hash = hash, .stamp = stamp, .older = 0, .state = State::there};
  if (slots_.size() > buckets_.size())
    grow();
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

void KeyIndex::grow() {
  buckets_.assign(2 * buckets_.size(), Bucket{});
  for (std::int64_t id = first_; id <= newest(); ++id)
    if (slot(id).state != State::never) link(id);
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
  dropped_.clear();
  restamped_.clear();
  committed_ = newest();
  // The last one stays, for the next id follows it.
  while (slots_.size() > 1 && slots_.front().state != State::there) {
    slots_.pop_front();
    ++first_;
  }
}

void KeyIndex::roll_back() {
  for (; !restamped_.empty(); restamped_.pop_back())
    slot(restamped_.back().id).stamp = restamped_.back().stamp;
  for (; newest() > committed_ && !slots_.empty(); slots_.pop_back()) {
    const Slot& last = slots_.back();
    if (last.state != State::never) buckets_[place_of(last.hash)].newest = last.older;
  }
  for (const std::int64_t id : dropped_)
    if (id <= newest()) slot(id).state = State::there;
  dropped_.clear();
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
