// The end mark: a record in the block after the last batch of the log. It is written only after
// that batch's sync has returned, so it proves that the batch was complete. Without it, a last
// batch that was damaged later could not be told from one that a power loss tore.
//
// The mark is written before the batch is acknowledged, but without a sync of its own, and the next
// batch overwrites it. A mark that is missing or torn proves nothing and is no error. Release 0.3.0
// takes a mark for a torn batch and erases it.
//
// A mark is the header of an empty next batch (storage/log/log_format.h) under another magic. It
// therefore says all that a later batch would say about a damaged one.
//
// End mark (version 1), zero-padded to 4096 bytes
//   offset size  meaning
//   0      4     magic "LkEn"
//   4      4     version = 1
//   8      8     number of the next batch
//   16     8     salt of the segment
//   24     8     index of the next entry
//   32     8     zero
//   40     8     header checksum of the last batch
//   48     8     term of the last entry
//   56     8     index of the newest membership entry of this segment, 0: none
//   64     8     zero
//   72     8     checksum of bytes [0, 72)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "env/disk.h"
#include "storage/log/log_folder.h"
#include "storage/log/log_format.h"
#include "storage/log/log_map.h"
#include "storage/meta/segment_mark.h"

namespace lockstep::storage {

struct Segment;

// Returns the block that marks the end of `map` in `segment`, its newest segment.
std::string encode_end_mark(const Segment& segment, const LogMap& map);
// Returns the mark at the start of `bytes` as a header without entries, or nullopt if no valid mark
// of this version is there.
std::optional<BatchHeader> decode_end_mark(std::string_view bytes);
// Among the marks with this salt at or after `offset`, returns the first one with the lowest number
// above `number`.
std::optional<FoundBatch> find_end_mark(std::string_view segment, std::uint64_t offset,
                                        std::uint64_t salt, std::uint64_t number);

// Makes the mark of the newest segment durable. It does nothing if the file cannot be opened. A
// failure is final, like that of any sync of the log. Log worker only.
Status sync_end_mark(env::Disk& disk, const SegmentMark& newest);

}  // namespace lockstep::storage
