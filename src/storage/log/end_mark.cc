#include "storage/log/end_mark.h"

#include "base/bugs.h"
#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "storage/log/segment.h"

namespace lockstep::storage {
namespace {

constexpr std::string_view kEndMarkMagic = "LkEn";
constexpr std::uint64_t kEndMarkChecked = 72;

}  // namespace

std::string encode_end_mark(const Segment& segment, const LogMap& map) {
  Encoder mark;
  mark.bytes(kEndMarkMagic);
  mark.u32(kLogVersion);
  mark.u64(map.chain().number + 1);
  mark.u64(segment.header.salt);
  mark.u64(map.last().index.next().value);
  mark.u64(0);
  mark.u64(map.chain().checksum);
  mark.u64(map.last().term.value);
  mark.u64(segment.membership.value);
  mark.u64(0);
  CHECK(mark.size() == kEndMarkChecked);
  mark.u64(hash64(mark.view()));
  std::string block = mark.take();
  block.resize(kBlockBytes);
  return block;
}

std::optional<BatchHeader> decode_end_mark(std::string_view bytes) {
  Decoder reader(bytes);
  if (reader.bytes(kEndMarkMagic.size()) != kEndMarkMagic || reader.u32() != kLogVersion)
    return std::nullopt;
  BatchHeader mark;
  mark.number = reader.u64();
  mark.salt = reader.u64();
  mark.first.value = reader.u64();
  reader.u64();
  mark.chain = reader.u64();
  mark.context.previous_term.value = reader.u64();
  mark.context.membership.value = reader.u64();
  reader.u64();
  mark.checksum = reader.u64();
  if (!reader.ok() || hash64(bytes.substr(0, kEndMarkChecked)) != mark.checksum)
    return std::nullopt;
  const bool is_in_range = mark.number > 0 && mark.number - 1 <= kLogCounterMax &&
                           mark.context.membership < mark.first &&
                           mark.first.value - 1 <= kLogCounterMax;
  return is_in_range ? std::optional(mark) : std::nullopt;
}

std::optional<FoundBatch> find_end_mark(std::string_view segment, std::uint64_t offset,
                                        std::uint64_t salt, std::uint64_t number) {
  std::optional<FoundBatch> found;
  for (; offset + kBlockBytes <= segment.size(); offset += kBlockBytes) {
    const auto mark = decode_end_mark(segment.substr(offset));
    if (mark && mark->salt == salt && mark->number > number &&
        (!found || mark->number < found->header.number))
      found = {.offset = offset, .header = *mark};
  }
  return found;
}

Status sync_end_mark(env::Disk& disk, const SegmentMark& newest) {
  const auto file = disk.open(segment_name(newest.sequence), env::OpenMode::existing);
  if (!file || LOCKSTEP_BUG(end_mark_not_synced)) return {};
  if (const Status synced = (*file)->sync(); !synced)
    return fail(synced.error().code, "raft log: " + synced.error().text);
  return {};
}

}  // namespace lockstep::storage
