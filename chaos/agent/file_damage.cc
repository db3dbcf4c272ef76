#include "chaos/agent/file_damage.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "chaos/util/system_failure.h"
#include "storage/log/log_folder.h"
#include "storage/log/segment.h"

namespace lockstep::chaos {
namespace {

using Path = std::filesystem::path;

std::vector<Path> files_with_content(const std::string& directory) {
  std::vector<Path> files;
  std::error_code error;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory, error))
    if (entry.is_regular_file(error) && entry.file_size(error) > 0) files.push_back(entry.path());
  std::ranges::sort(files);
  return files;
}

std::string contents_of(const Path& file) {
  std::ostringstream bytes;
  bytes << std::ifstream(file, std::ios::binary).rdbuf();
  return std::move(bytes).str();
}

// Returns a byte of the segment's last batch, if it has one.
std::optional<std::uint64_t> byte_of_last_batch(std::string_view segment, Rng& rng) {
  const auto header = storage::decode_segment_header(segment);
  if (!header) return std::nullopt;
  std::optional<storage::FoundBatch> last;
  for (std::uint64_t offset = 0; offset < segment.size(); offset += storage::kBlockBytes) {
    const auto batch = storage::decode_batch_header(segment.substr(offset));
    if (batch && batch->salt == header->salt) last = {.offset = offset, .header = *batch};
  }
  if (!last) return std::nullopt;
  return last->offset + rng.below(storage::kBatchHeaderBytes + last->header.body_bytes);
}

// Much of a log segment is unused zeros, so half of the draws leave out a file's trailing zeros.
std::uint64_t any_byte_of(std::string_view bytes, Rng& rng) {
  const std::size_t used = bytes.find_last_not_of('\0') + 1;
  return rng.below(used > 0 && rng.chance(1, 2) ? used : bytes.size());
}

// Replaces the byte at `offset`, or without `byte` truncates the file there.
Status change_file(const Path& file, std::uint64_t offset, std::optional<char> byte) {
  const int descriptor = ::open(file.c_str(), O_WRONLY | O_CLOEXEC);
  if (descriptor < 0) return system_failure(file);
  const auto position = static_cast<off_t>(offset);
  const bool is_changed = byte ? ::pwrite(descriptor, &*byte, 1, position) == 1
                               : ::ftruncate(descriptor, position) == 0;
  Status status;
  if (!is_changed || ::fsync(descriptor) != 0) status = system_failure(file);
  ::close(descriptor);
  return status;
}

}  // namespace

Result<std::string> damage_a_file(const std::string& directory, std::uint64_t seed) {
  Rng rng(seed);
  const std::vector<Path> files = files_with_content(directory);
  if (files.empty()) return fail(Errc::not_found, "there is no file to damage in " + directory);
  const bool aims_at_log = rng.chance(1, 3);
  Path file = files[rng.below(files.size())];
  for (const Path& each : files)
    if (aims_at_log && storage::segment_sequence(each.filename().string())) file = each;
  const std::string bytes = contents_of(file);
  if (bytes.empty()) return fail(Errc::io, "cannot read " + file.string());
  const auto aimed = aims_at_log ? byte_of_last_batch(bytes, rng) : std::nullopt;
  const std::uint64_t offset = aimed && *aimed < bytes.size() ? *aimed : any_byte_of(bytes, rng);
  const std::string name = file.lexically_relative(directory).string();
  if (rng.chance(1, 3)) {
    TRY(change_file(file, offset, std::nullopt));
    return fmt::format("truncated {} from {} to {} bytes", name, bytes.size(), offset);
  }
  const std::uint64_t bit = rng.below(8);
  TRY(change_file(file, offset,
                  static_cast<char>(static_cast<unsigned char>(bytes[offset]) ^ (1U << bit))));
  return fmt::format("flipped bit {} of byte {} in {}", bit, offset, name);
}

}  // namespace lockstep::chaos
