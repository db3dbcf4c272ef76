#include "sql/checksum/wal_fold.h"

#include <string>

#include "sql/checksum/wal_format.h"
#include "sql/checksum/wal_sum.h"
#include "sql/util/big_endian.h"

namespace lockstep::sql {
namespace {

constexpr std::uint32_t kPageBytesMin = 512;
constexpr std::uint32_t kPageBytesMax = 65536;
constexpr std::size_t kPageBytesAt = 16;  // in the header of the main file; 1 stands for 65536

struct Committed {
  std::uint32_t page_bytes = 0;
  std::uint64_t frames = 0;
  std::uint32_t database_pages = 0;  // after them
};

bool is_page_size(std::uint32_t bytes) {
  return bytes >= kPageBytesMin && bytes <= kPageBytesMax && (bytes & (bytes - 1)) == 0;
}

std::uint64_t place_of(std::uint64_t frame, std::uint32_t page_bytes) {
  return kWalHeaderBytes + frame * (kWalFrameHeaderBytes + page_bytes);
}

// Whether all of it was there to read.
Result<bool> fill(env::File& file, std::uint64_t offset, std::string& into) {
  TRY_ASSIGN(const std::size_t got, file.read(offset, std::span<char>(into)));
  return got == into.size();
}

// The first frame that is not valid ends what counts.
Result<Committed> find_committed(env::File& wal) {
  std::string header(kWalHeaderBytes, '\0');
  TRY_ASSIGN(const bool has_header, fill(wal, 0, header));
  const std::uint32_t magic = big32(header.data());
  const std::uint32_t page_bytes = big32(header.data() + 8);
  if (!has_header || (magic & ~1u) != kWalMagic || !is_page_size(page_bytes)) return Committed{};
  WalSum sum((magic & 1u) != 0);
  sum.add(header.data(), 24);
  if (!sum.matches(header.data() + 24)) return Committed{};
  Committed found{.page_bytes = page_bytes};
  std::string frame(kWalFrameHeaderBytes + page_bytes, '\0');
  for (std::uint64_t number = 0;; ++number) {
    TRY_ASSIGN(const bool whole, fill(wal, place_of(number, page_bytes), frame));
    if (!whole || frame.compare(8, 8, header, 16, 8) != 0) return found;
    sum.add(frame.data(), 8);
    sum.add(frame.data() + kWalFrameHeaderBytes, page_bytes);
    if (big32(frame.data()) == 0 || !sum.matches(frame.data() + 16)) return found;
    const std::uint32_t database_pages = big32(frame.data() + 4);
    if (database_pages == 0) continue;
    found.frames = number + 1;
    found.database_pages = database_pages;
  }
}

Status check_page_size(env::File& main, std::uint32_t page_bytes) {
  std::string header(kPageBytesAt + 2, '\0');
  TRY_ASSIGN(const bool has_header, fill(main, 0, header));
  const std::uint32_t stored = big16(header.data() + kPageBytesAt);
  if (!has_header || (stored == 1 ? kPageBytesMax : stored) == page_bytes) return {};
  return fail(Errc::corrupt, "its WAL file has pages of " + std::to_string(page_bytes) +
                                 " bytes, unlike the database, so it belongs to another database");
}

}  // namespace

Result<WalExpectation> find_committed_frames(env::File& wal) {
  TRY_ASSIGN(const Committed found, find_committed(wal));
  if (found.frames == 0) return WalExpectation{};
  char header[kWalHeaderBytes];
  TRY(env::read_exactly(wal, 0, header));
  return WalExpectation{.page_bytes = found.page_bytes,
                        .salt1 = big32(header + 16),
                        .salt2 = big32(header + 20),
                        .frames = found.frames};
}

Result<std::uint64_t> fold_wal(env::File& main, env::File& wal) {
  TRY_ASSIGN(const Committed found, find_committed(wal));
  if (found.frames == 0) return 0;
  TRY(check_page_size(main, found.page_bytes));
  std::string frame(kWalFrameHeaderBytes + found.page_bytes, '\0');
  for (std::uint64_t number = 0; number < found.frames; ++number) {
    TRY(env::read_exactly(wal, place_of(number, found.page_bytes), frame));
    const std::uint64_t page = big32(frame.data());
    if (page > found.database_pages) continue;  // The database has become smaller since.
    TRY(main.write((page - 1) * found.page_bytes,
                   std::string_view(frame).substr(kWalFrameHeaderBytes)));
  }
  TRY(main.truncate(std::uint64_t{found.database_pages} * found.page_bytes));
  return found.frames;
}

}  // namespace lockstep::sql
