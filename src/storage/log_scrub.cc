#include "storage/log_scrub.h"

#include <string>

#include "storage/inventory.h"
#include "storage/log/raft_log_state.h"

namespace lockstep::storage {

Status check_batch(env::Disk& disk, const BatchPlace& place) {
  const std::string name = segment_name(place.sequence);
  const auto damaged = [&] {
    return fail(Errc::corrupt, name + ": offset " + std::to_string(place.offset) + ", batch " +
                                   std::to_string(place.header.number) +
                                   ": damaged since it was written");
  };
  auto file = disk.open(name, env::OpenMode::existing);
  if (!file && file.error().code == Errc::not_found) return damaged();
  if (!file) return std::unexpected(std::move(file).error());
  std::string bytes(kBatchHeaderBytes + place.header.body_bytes, '\0');
  const auto got = (*file)->read_afresh(place.offset, bytes);
  if (!got && got.error().code != Errc::corrupt) return std::unexpected(got.error());
  if (!got || *got < bytes.size()) return damaged();
  const auto header = decode_batch_header(bytes);
  if (!header || header->checksum != place.header.checksum || !body_is_intact(*header, bytes))
    return damaged();
  return {};
}

std::vector<BatchPlace> RaftLog::places(LogIndex from, std::uint64_t bytes_min) const {
  const LogMap& map = state_->map;
  std::vector<BatchPlace> found;
  std::uint64_t bytes = 0;
  for (std::size_t i = map.batch_of(from); i < map.batch_count() && bytes < bytes_min; ++i)
    bytes += batch_bytes(found.emplace_back(map.batch(i)).header);
  return found;
}

std::vector<std::string> RaftLog::lost_segments() const {
  std::vector<std::string> lost;
  for (const Segment& segment : state_->segments) {
    std::string name = segment_name(segment.header.sequence);
    if (is_lost(state_->disk, name, segment.file_bytes)) lost.push_back(std::move(name));
  }
  return lost;
}

Result<std::optional<LogIndex>> RaftLog::recheck(const BatchPlace& place) const {
  const LogMap& map = state_->map;
  if (place.first <= map.base().index || place.first > map.last().index) return std::nullopt;
  const std::size_t at = map.batch_of(place.first);
  if (map.batch(at).header.checksum != place.header.checksum) return std::nullopt;
  const auto bytes = state_->read_batch(map.batch(at));
  if (!bytes && bytes.error().code != Errc::corrupt) return std::unexpected(bytes.error());
  return bytes ? std::nullopt : std::optional(map.batch_end(at).prev());
}

}  // namespace lockstep::storage
