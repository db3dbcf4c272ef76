#include "sql/vfs/wal_tail.h"

#include <algorithm>

#include "base/check.h"

namespace lockstep::sql {
namespace {

Status fits(std::uint64_t bytes) {
  if (bytes <= WalTail::kBytesMax) return {};
  return fail(Errc::io,
              "the disk filled up during a partly committed write, and the rest exceeds the 256 "
              "MiB that can be held in memory. Free disk space and restart the node");
}

}  // namespace

std::size_t WalTail::write(std::uint64_t offset, std::string_view bytes) {
  const Held held(lock_);
  if (!exists_ || offset + bytes.size() <= base_) return bytes.size();
  const std::size_t before = offset < base_ ? base_ - offset : 0;
  const std::uint64_t at = offset + before - base_;
  const std::string_view part = bytes.substr(before);
  if (bytes_.size() < at + part.size()) bytes_.resize(at + part.size());
  bytes_.replace(at, part.size(), part);
  return before;
}

// SQLite goes back to frames of the open transaction whose pages have changed again.
Status WalTail::begin_with(env::File& wal, std::uint64_t offset, std::string_view bytes) {
  const std::uint64_t behind = offset + bytes.size();
  const std::uint64_t end = empty() ? std::max(file_end_, behind) : base_;
  CHECK(end >= behind);
  TRY(fits(end - offset + bytes_.size()));
  std::string front(bytes);
  front.resize(end - offset);
  if (end > behind) TRY(env::read_exactly(wal, behind, std::span(front).subspan(bytes.size())));
  const Held held(lock_);
  bytes_.insert(0, front);
  exists_ = true;
  base_ = offset;
  return {};
}

bool WalTail::empty() {
  const Held held(lock_);
  return !exists_;
}

Status WalTail::check_length() {
  const Held held(lock_);
  return fits(bytes_.size());
}

Status WalTail::flush(env::File& wal) {
  if (empty()) return {};
  // Nobody else changes it. The bytes are in both places for a moment, and equal.
  TRY(wal.write(base_, bytes_));
  clear();
  return {};
}

void WalTail::clear() {
  const Held held(lock_);
  exists_ = false;
  std::string().swap(bytes_);
  file_end_ = 0;
}

// What another lane reads is committed, so no tail that begins meanwhile hides it.
Result<std::size_t> WalTail::read(env::File& wal, std::uint64_t offset, std::span<char> into) {
  std::size_t of_tail = 0;
  {
    const Held held(lock_);
    if (exists_ && offset + into.size() > base_) {
      const std::size_t before = offset < base_ ? base_ - offset : 0;
      const std::size_t from = std::min<std::uint64_t>(offset + before - base_, bytes_.size());
      of_tail = bytes_.copy(into.data() + before, into.size() - before, from);
      into = into.first(before);
    }
  }
  TRY_ASSIGN(const std::size_t got, wal.read(offset, into));
  return got < into.size() ? got : got + of_tail;
}

Result<std::uint64_t> WalTail::size(env::File& wal) {
  {
    const Held held(lock_);
    if (exists_) return base_ + bytes_.size();
  }
  return wal.size();
}

}  // namespace lockstep::sql
