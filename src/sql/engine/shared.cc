#include "sql/engine/shared.h"

#include "sql/checksum/wal_format.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {

DatabaseStatus Shared::status() const {
  const Held held(lock_);
  const bool needless = backfilled_ == frames_;  // the next write starts the WAL again
  return {.applied = applied_,
          .hash = hash_,
          .pages = pages_,
          .settled = settled_,
          .durable = durable_,
          .wal_bytes = needless ? 0 : wal_bytes(frames_, kPageBytes)};
}

void Shared::set_applied(LogIndex index, LogIndex settled_at, std::uint64_t hash,
                         std::uint32_t pages) {
  const Held held(lock_);
  applied_ = index;
  settled_ = settled_at;
  hash_ = hash;
  pages_ = pages;
}

void Shared::set_durable(LogIndex index) {
  const Held held(lock_);
  durable_ = index;
}

void Shared::set_frames(std::uint64_t frames, std::uint64_t backfilled) {
  const Held held(lock_);
  frames_ = frames;
  backfilled_ = backfilled;
}

void Shared::set_backfilled(std::uint64_t backfilled) {
  const Held held(lock_);
  backfilled_ = backfilled;
}

void Shared::fail(const Error& error) {
  const Held held(lock_);
  if (!failure_) failure_ = error;
}

std::optional<Error> Shared::failure() const {
  const Held held(lock_);
  return failure_;
}

}  // namespace lockstep::sql
