#include "storage/log/segment.h"

#include <algorithm>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::storage {
namespace {

constexpr std::string_view kPrefix = "log-";
constexpr std::string_view kUnfinishedPrefix = "tmp.";
constexpr std::string_view kDigits = "0123456789abcdef";
constexpr std::size_t kDigitCount = 16;
constexpr Tunable<std::uint64_t> kZeroChunk{"log_preallocation_write_bytes", 1u << 20};

}  // namespace

std::string segment_name(std::uint64_t sequence) {
  std::string name(kPrefix);
  for (int shift = 60; shift >= 0; shift -= 4) name += kDigits[(sequence >> shift) & 15];
  return name;
}

std::optional<std::uint64_t> segment_sequence(std::string_view name) {
  if (!name.starts_with(kPrefix) || name.size() != kPrefix.size() + kDigitCount) return {};
  std::uint64_t sequence = 0;
  for (const char c : name.substr(kPrefix.size())) {
    const auto digit = kDigits.find(c);
    if (digit == std::string_view::npos) return {};
    sequence = sequence << 4 | digit;
  }
  return sequence == 0 ? std::nullopt : std::optional(sequence);  // The first is 1.
}

bool is_unfinished_segment(std::string_view name) {
  return name.starts_with(kUnfinishedPrefix) &&
         segment_sequence(name.substr(kUnfinishedPrefix.size()));
}

namespace {

Status synced(env::File& file) {
  const Status done = file.sync();
  return LOCKSTEP_BUG(sync_error_ignored) ? Status() : done;
}

Status write_zeros(env::File& file, std::uint64_t from, std::uint64_t end) {
  const std::string zeros(std::min(kZeroChunk(), end - from), '\0');
  for (std::uint64_t at = from; at < end; at += zeros.size())
    TRY(file.write(at, std::string_view(zeros).substr(0, end - at)));
  return {};
}

// A file with nothing but what `fill` writes, synced. On failure it is gone again.
template <class Fill>
Result<std::unique_ptr<env::File>> create_filled(env::Disk& disk, const std::string& name,
                                                 Fill fill) {
  TRY_ASSIGN(auto file, disk.open(name, env::OpenMode::create));
  // Legal: an attempt that met a full disk left bytes here; none of them may show through.
  Status filled = file->truncate(0);
  if (filled) filled = fill(*file);
  if (filled) filled = synced(*file);
  if (filled) return file;
  file.reset();
  // Give the space back. A failure here is not the caller's: RaftLog::open removes such files too.
  static_cast<void>(disk.remove(name));
  return std::unexpected(filled.error());
}

Status fill_new(env::Disk& disk, Segment& segment, const std::string& name, BatchWriter& batch) {
  const auto fill = [&](env::File& file) -> Status {
    TRY(batch.write(file, 0, encode_segment_header(segment.header)));
    return segment.is_hollow ? file.truncate(segment.file_bytes)
                             : write_zeros(file, segment.used_bytes, segment.file_bytes);
  };
  TRY_ASSIGN(segment.file, create_filled(disk, name, fill));
  return {};
}

Status fill_spare(env::Disk& disk, Segment& segment, const std::string& name, BatchWriter& batch) {
  TRY_ASSIGN(segment.file, disk.open(name, env::OpenMode::existing));
  TRY_ASSIGN(segment.file_bytes, segment.file->size());
  CHECK(segment.used_bytes <= segment.file_bytes);
  TRY(batch.write(*segment.file, 0, encode_segment_header(segment.header)));
  return synced(*segment.file);
}

}  // namespace

Status create_written(env::Disk& disk, const std::string& name, std::uint64_t file_bytes) {
  TRY(create_filled(disk, name, [&](env::File& file) { return write_zeros(file, 0, file_bytes); }));
  return {};
}

Result<Segment> create_segment(env::Disk& disk, SegmentRequest request, bool& renaming) {
  renaming = false;
  Segment segment;
  segment.header = std::move(request.header);
  segment.header.sealed = segment_header_bytes(segment.header) + request.batch.bytes();
  segment.used_bytes = segment.header.sealed;
  // The last block is left for the end mark.
  segment.file_bytes = std::max(in_blocks(request.file_bytes), segment.used_bytes + kBlockBytes);

  const std::string name = segment_name(segment.header.sequence);
  std::string unfinished = std::move(request.spare);
  if (unfinished.empty()) {
    unfinished = std::string(kUnfinishedPrefix) + name;
    CHECK(is_unfinished_segment(unfinished));
    segment.is_hollow = request.hollow;
    TRY(fill_new(disk, segment, unfinished, request.batch));
  } else {
    TRY(fill_spare(disk, segment, unfinished, request.batch));
  }
  // A segment that this log does not know of holds what somebody was promised.
  const auto there = disk.open(name, env::OpenMode::existing);
  if (there) return fail(Errc::exists, name + " already exists");
  if (there.error().code != Errc::not_found) return std::unexpected(there.error());
  const auto renamed = disk.rename(unfinished, name);
  // Without room for the new name, all is as before.
  renaming = renamed || renamed.error().code != Errc::no_space;
  // The next attempt may take a spare, and would then leave this file behind.
  if (!renaming && is_unfinished_segment(unfinished)) {
    segment.file.reset();
    static_cast<void>(disk.remove(unfinished));
  }
  TRY(renamed);
  if (!LOCKSTEP_BUG(segment_name_not_synced)) TRY(disk.sync_dir());
  return segment;
}

}  // namespace lockstep::storage
