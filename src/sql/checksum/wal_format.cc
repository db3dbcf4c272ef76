#include "sql/checksum/wal_format.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/instruments.h"
#include "sql/checksum/frame_sums.h"
#include "sql/checksum/wal_sum.h"
#include "sql/util/big_endian.h"

namespace lockstep::sql {
namespace {

std::unexpected<Error> bad(const std::string& what) {
  return fail(Errc::corrupt, "WAL: " + what);
}

Result<WalContents> check_wal(env::File& wal, const WalExpectation& expected, FrameSums* sums) {
  WalContents contents;
  if (expected.frames == 0) return contents;
  char header[kWalHeaderBytes];
  TRY(env::read_exactly(wal, 0, header));
  const std::uint32_t magic = big32(header);
  if ((magic & ~1u) != kWalMagic) return bad("the header is missing or invalid");
  WalSum sum((magic & 1u) != 0);
  sum.add(header, 24);
  if (!sum.matches(header + 24)) return bad("header does not match its checksum");
  if (big32(header + 8) != expected.page_bytes)
    return bad("the page size differs from the one in the manifest");
  if (big32(header + 16) != expected.salt1 || big32(header + 20) != expected.salt2)
    return bad("the salts differ from those in the manifest");
  if (sums != nullptr) sums->learn(0, {header, sizeof header});

  const std::uint64_t frame_bytes = kWalFrameHeaderBytes + expected.page_bytes;
  constexpr Tunable<std::uint64_t> kFramesPerRead{"wal_frames_per_read", 32};
  std::vector<char> buffer(kFramesPerRead() * frame_bytes);
  for (std::uint64_t done = 0; done < expected.frames; done += kFramesPerRead()) {
    const std::uint64_t count = std::min(kFramesPerRead(), expected.frames - done);
    const std::span<char> part(buffer.data(), count * frame_bytes);
    TRY(env::read_exactly(wal, kWalHeaderBytes + done * frame_bytes, part));
    for (std::uint64_t i = 0; i < count; ++i) {
      const char* const frame = part.data() + i * frame_bytes;
      sum.add(frame, 8);
      sum.add(frame + kWalFrameHeaderBytes, expected.page_bytes);
      const bool salts = big32(frame + 8) == expected.salt1 && big32(frame + 12) == expected.salt2;
      if (!salts || big32(frame) == 0 || !sum.matches(frame + 16))
        return bad("frame " + std::to_string(done + i + 1) + " of " +
                   std::to_string(expected.frames) + " is not valid");
      contents.pages.push_back(big32(frame));
      contents.database_pages = big32(frame + 4);
    }
    const std::uint64_t offset = kWalHeaderBytes + done * frame_bytes;
    if (sums != nullptr) sums->learn(offset, {part.data(), part.size()});
  }
  if (contents.database_pages == 0) return bad("the last frame is not a commit frame");
  return contents;
}

}  // namespace

std::uint64_t wal_bytes(std::uint64_t frames, std::uint32_t page_bytes) {
  return frames == 0 ? 0 : kWalHeaderBytes + frames * (kWalFrameHeaderBytes + page_bytes);
}

Result<WalContents> verify_wal(env::File& wal, const WalExpectation& expected) {
  return check_wal(wal, expected, nullptr);
}

Result<WalContents> read_wal(env::File& wal, const WalExpectation& expected, FrameSums& sums) {
  return check_wal(wal, expected, &sums);
}

}  // namespace lockstep::sql
