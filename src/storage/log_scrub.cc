#include "storage/log_scrub.h"

#include <string>

#include "storage/inventory.h"
#include "storage/log/raft_log_state.h"

namespace lockstep::storage {
namespace {

Status damaged_batch(const BatchPlace& place) {
  return fail(Errc::corrupt, segment_name(place.sequence) + ": offset " +
                                 std::to_string(place.offset) + ", batch " +
                                 std::to_string(place.header.number) +
                                 ": damaged since it was written");
}

Status check_in_file(env::File& file, const BatchPlace& place) {
  std::string bytes(kBatchHeaderBytes + place.header.body_bytes, '\0');
  const auto got = file.read_afresh(place.offset, bytes);
  if (!got && got.error().code != Errc::corrupt) return std::unexpected(got.error());
  if (!got || *got < bytes.size()) return damaged_batch(place);
  const auto header = decode_batch_header(bytes);
  if (!header || header->checksum != place.header.checksum || !body_is_intact(*header, bytes))
    return damaged_batch(place);
  return {};
}

}  // namespace

Status check_batch(env::Disk& disk, const BatchPlace& place) {
  auto file = disk.open(segment_name(place.sequence), env::OpenMode::existing);
  if (!file && file.error().code == Errc::not_found) return damaged_batch(place);
  if (!file) return std::unexpected(std::move(file).error());
  return check_in_file(**file, place);
}

std::vector<BatchPlace> RaftLog::places(LogIndex from, std::uint64_t bytes_min) const {
  const LogMap& map = state_->map;
  std::vector<BatchPlace> found;
  std::uint64_t bytes = 0;
  for (std::size_t i = map.batch_of(from); i < map.batch_count() && bytes < bytes_min; ++i) {
    BatchPlace& place = found.emplace_back(map.batch(i));
    // The scrub continues after the batch's entries, so those that were truncated must not count.
    place.header.count = static_cast<std::uint32_t>(map.batch_end(i).value - place.first.value);
    bytes += batch_bytes(place.header);
  }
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
  const Status intact = check_in_file(*state_->segment_of(map.batch(at)).file, map.batch(at));
  if (!intact && intact.error().code != Errc::corrupt) return std::unexpected(intact.error());
  return intact ? std::nullopt : std::optional(map.batch_end(at).prev());
}

}  // namespace lockstep::storage
