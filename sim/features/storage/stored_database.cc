#include "sim/features/storage/stored_database.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/hash.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kStoredPageBytes = 4096;
constexpr std::size_t kStoredWalHeaderBytes = 32;
constexpr std::size_t kStoredFrameHeaderBytes = 24;
constexpr std::size_t kStoredFrameBytes = kStoredFrameHeaderBytes + kStoredPageBytes;

// A frame header has the page number, the database size if it commits, and the two salts.
std::uint32_t header_word(std::string_view frame, std::size_t number) {
  std::uint32_t word = 0;
  for (const char byte : frame.substr(4 * number, 4))
    word = (word << 8U) | static_cast<unsigned char>(byte);
  return word;
}

}  // namespace

std::string stored_database_error(const SimDisk& disk, const storage::DurableState& state) {
  CHECK(state.page_sum);
  const std::string main = disk.contents("db.sqlite").value_or("");
  const std::string wal = state.wal_frames > 0 ? disk.contents("db.sqlite-wal").value_or("") : "";
  std::vector<std::string_view> pages;
  for (std::size_t at = 0; at + kStoredPageBytes <= main.size(); at += kStoredPageBytes)
    pages.push_back(std::string_view(main).substr(at, kStoredPageBytes));
  std::size_t size = pages.size();
  for (std::uint64_t i = 0; i < state.wal_frames; ++i) {
    const std::size_t at = kStoredWalHeaderBytes + (i * kStoredFrameBytes);
    if (at + kStoredFrameBytes > wal.size())
      return fmt::format("the WAL has {} of its {} frames", i, state.wal_frames);
    const std::string_view frame = std::string_view(wal).substr(at, kStoredFrameBytes);
    const std::size_t page = header_word(frame, 0);
    if (header_word(frame, 2) != state.wal_salt1 || header_word(frame, 3) != state.wal_salt2 ||
        page == 0)
      return fmt::format("frame {} of its {} WAL frames was overwritten", i + 1, state.wal_frames);
    if (page > pages.size()) pages.resize(page);
    pages[page - 1] = frame.substr(kStoredFrameHeaderBytes);
    size = header_word(frame, 1);
  }
  if (state.wal_frames > 0 && size == 0) return "its last WAL frame commits no transaction";
  pages.resize(size);
  std::uint64_t sum = 0;
  for (std::size_t number = 1; number <= size; ++number) {
    if (pages[number - 1].empty()) return fmt::format("page {} of {} is missing", number, size);
    sum += hash64(pages[number - 1], number);
  }
  if (sum == *state.page_sum) return "";
  return fmt::format("its {} pages hash to {:016x}, not to {:016x}", size, sum, *state.page_sum);
}

std::set<std::uint64_t> pages_without_wal_frame(const SimDisk& disk) {
  std::set<std::uint64_t> pages;
  const std::size_t size = disk.contents("db.sqlite").value_or("").size() / kStoredPageBytes;
  for (std::size_t page = 1; page <= size; ++page) pages.insert(page);
  const std::string wal = disk.contents("db.sqlite-wal").value_or("");
  for (std::size_t at = kStoredWalHeaderBytes; at + kStoredFrameBytes <= wal.size();
       at += kStoredFrameBytes) {
    const std::string_view frame = std::string_view(wal).substr(at);
    // A frame without the first salt of the WAL's header is left from before a restart of the WAL.
    if (header_word(frame, 2) != header_word(wal, 4)) continue;
    pages.erase(header_word(frame, 0));
    if (const std::uint32_t last = header_word(frame, 1))
      pages.erase(pages.upper_bound(last), pages.end());
  }
  return pages;
}

}  // namespace lockstep::sim
