#include "sql/engine/shared.h"

#include "sql/checksum/wal_format.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {

DatabaseStatus Shared::status() const {
  const Held held(lock_);
  const bool needless = backfilled_ == frames_;  // the next write starts the WAL again
  DatabaseStatus status = applied_;
  status.durable = durable_;
  status.wal_bytes = needless ? 0 : wal_bytes(frames_, kPageBytes);
  return status;
}

void Shared::set_applied(const DatabaseStatus& status) {
  const Held held(lock_);
  applied_ = status;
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
