#include "env/object_store.h"

#include <fmt/format.h>

namespace lockstep::env {

Status ObjectStore::put(const std::string& key, std::string_view bytes) {
  return put_stream(key, [&]() -> Result<std::string_view> { return std::exchange(bytes, {}); },
                    {});
}

Result<std::string> ObjectStore::get_bytes(const std::string& key, std::size_t bytes_max) {
  std::string bytes;
  TRY(get(key, [&](std::string_view piece) -> Status {
    if (bytes.size() + piece.size() > bytes_max)
      return fail(Errc::corrupt, fmt::format("{} is corrupt: it is longer than {} bytes",
                                             describe(key), bytes_max));
    bytes += piece;
    return {};
  }));
  return bytes;
}

Status ObjectStore::copy(const std::string& from, const std::string& to, const PutOptions& options,
                         ScratchFile& scratch) {
  constexpr std::size_t kPieceBytes = std::size_t{256} << 10U;
  std::uint64_t offset = 0;
  std::string piece;
  const auto source = [&]() -> Result<std::string_view> {
    TRY_ASSIGN(piece, scratch.read(offset, kPieceBytes));
    offset += piece.size();
    return piece;
  };
  scratch.clear();
  Status copied = get(from, [&](std::string_view bytes) { return scratch.append(bytes); });
  PutOptions sized = options;
  sized.expected_bytes = scratch.size();
  if (copied) copied = put_stream(to, source, sized);
  scratch.clear();
  return copied;
}

}  // namespace lockstep::env
