#include "storage/log/commit_mark.h"

#include "base/codec.h"
#include "base/hash.h"

namespace lockstep::storage {
namespace {

constexpr std::string_view kCommitMarkMagic = "LkCm";
constexpr std::uint32_t kCommitMarkVersion = 1;
constexpr std::size_t kCommitMarkBytesMax = 4096;

}  // namespace

std::string encode_commit_mark(const CommitMark& mark) {
  Encoder out;
  out.bytes(kCommitMarkMagic);
  out.u32(kCommitMarkVersion);
  out.u64(mark.salt);
  out.u64(mark.index.value);
  out.u64(mark.membership_index.value);
  out.string(mark.sole_membership);
  out.u64(hash64(out.view()));
  return out.take();
}

std::optional<CommitMark> decode_commit_mark(std::string_view bytes) {
  Decoder in(bytes);
  in.bytes(kCommitMarkMagic.size() + sizeof kCommitMarkVersion);
  CommitMark mark{.salt = in.u64(),
                  .index = {in.u64()},
                  .membership_index = {in.u64()},
                  .sole_membership = std::string(in.string())};
  if (!bytes.starts_with(encode_commit_mark(mark))) return std::nullopt;
  return mark;
}

Result<std::optional<CommitMark>> read_commit_mark(env::Disk& disk) {
  const auto file = disk.open(kCommitMarkName, env::OpenMode::existing);
  if (!file && file.error().code == Errc::not_found) return std::nullopt;
  if (!file) return std::unexpected(file.error());
  std::string bytes(kCommitMarkBytesMax, '\0');
  const auto got = (*file)->read(0, bytes);
  if (!got && got.error().code != Errc::corrupt) return std::unexpected(got.error());
  return decode_commit_mark(std::string_view(bytes).substr(0, got.value_or(0)));
}

Status write_commit_mark(env::Disk& disk, const CommitMark& mark) {
  const auto file = disk.open(kCommitMarkName, env::OpenMode::create);
  if (!file) return {};
  TRY_ASSIGN(const std::uint64_t earlier_bytes, (*file)->size());
  Status written = (*file)->write(0, encode_commit_mark(mark));
  if (!written) return written.error().code == Errc::no_space ? Status() : written;
  TRY((*file)->sync());
  return earlier_bytes == 0 ? disk.sync_dir() : Status();
}

Status remove_commit_mark(env::Disk& disk) {
  Status removed = disk.remove(kCommitMarkName);
  return removed || removed.error().code == Errc::not_found ? disk.sync_dir() : removed;
}

}  // namespace lockstep::storage
