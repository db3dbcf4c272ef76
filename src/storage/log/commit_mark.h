// The commit mark: the highest index that was both synced and committed, in a file of its own.
// Damage that takes the last batches and the end mark (end_mark.h) at once leaves a valid but
// shorter log, and only this file shows that. A mark that is missing or torn proves nothing and is
// no error.
//
// It counts only for the segment that it names. Release 0.4.0 ignores the file, and since a segment
// only grows, the mark is still true after that release has run.
//
// Commit mark (version 1)
//   offset size  meaning
//   0      4     magic "LkCm"
//   4      4     version = 1
//   8      8     salt of the newest segment
//   16     8     the index
//   24     8     index of the membership entry that is in force there
//   32     4+n   string: that membership if it has only one member, and otherwise nothing
//   36+n   8     checksum of the bytes before; any later bytes are left from an earlier mark
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "env/disk.h"

namespace lockstep::storage {

inline constexpr std::string_view kCommitMarkName = "commit-mark";

struct CommitMark {
  std::uint64_t salt = 0;
  LogIndex index = {};
  LogIndex membership_index = {};
  // No peer can tell a single node what a damaged membership entry held.
  std::string sole_membership = {};
  friend bool operator==(const CommitMark&, const CommitMark&) = default;
};

std::string encode_commit_mark(const CommitMark& mark);
std::optional<CommitMark> decode_commit_mark(std::string_view bytes);

Result<std::optional<CommitMark>> read_commit_mark(env::Disk& disk);
// It keeps the earlier mark if the disk is full or the file cannot be opened. A failure is final.
Status write_commit_mark(env::Disk& disk, const CommitMark& mark);
Status remove_commit_mark(env::Disk& disk);

}  // namespace lockstep::storage
