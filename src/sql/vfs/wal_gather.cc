#include "sql/vfs/wal_gather.h"

#include "sql/checksum/wal_format.h"
#include "sql/util/big_endian.h"

namespace lockstep::sql {
namespace {

constexpr std::size_t kGatheredMax = 128u << 10;
// In a frame's header: the database's pages after the commit; 0 in all frames but the last.
constexpr std::size_t kCommitAt = 4;

}  // namespace

Status WalGather::write(std::uint64_t offset, std::string_view bytes, const Write& out) {
  if (offset != offset_ + bytes_.size()) TRY(flush(out));
  const bool begins_frame = bytes.size() == kWalFrameHeaderBytes && !commits_;
  if (bytes_.empty() && !begins_frame) return out(offset, bytes);
  if (bytes_.empty()) offset_ = offset;
  bytes_ += bytes;
  if (!begins_frame) return commits_ || bytes_.size() >= kGatheredMax ? flush(out) : Status();
  commits_ = big32(bytes.data() + kCommitAt) != 0;
  return {};
}

Status WalGather::flush_up_to(std::uint64_t end, const Write& out) {
  return end > offset_ ? flush(out) : Status();
}

Status WalGather::flush(const Write& out) {
  if (bytes_.empty()) return {};
  TRY(out(offset_, bytes_));
  bytes_.clear();
  return {};
}

void WalGather::end_transaction() {
  bytes_.clear();
  commits_ = false;
}

}  // namespace lockstep::sql
