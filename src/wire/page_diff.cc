#include "wire/page_diff.h"

#include <cstdint>
#include <cstring>

namespace lockstep::wire {
namespace {

// Pages are compared in words. Equal stretches are skipped in longer strides.
constexpr std::size_t kWord = sizeof(std::uint64_t);
constexpr std::size_t kStride = 128;
// Fewer zeros than this are cheaper inside a range of bytes than as a range of their own.
constexpr std::size_t kZerosMin = 3 * kWord;
constexpr std::uint16_t kZerosBit = 0x8000;

struct RangeHeader {
  std::uint16_t offset;
  std::uint16_t length;
};

std::uint64_t word_at(const Page& page, std::size_t at) {
  std::uint64_t word = 0;
  std::memcpy(&word, page.data() + at, kWord);
  return word;
}

std::size_t next_difference(const Page& before, const Page& after, std::size_t at) {
  while (at < kPageSize) {
    if (at % kStride == 0 && std::memcmp(before.data() + at, after.data() + at, kStride) == 0)
      at += kStride;
    else if (word_at(before, at) == word_at(after, at))
      at += kWord;
    else
      break;
  }
  return at;
}

std::size_t end_of_zeros(const Page& page, std::size_t at) {
  while (at < kPageSize && word_at(page, at) == 0) at += kWord;
  return at;
}

void append_header(std::size_t offset, std::size_t length, std::string& out) {
  const RangeHeader header{static_cast<std::uint16_t>(offset), static_cast<std::uint16_t>(length)};
  out.append(reinterpret_cast<const char*>(&header), sizeof header);
}

}  // namespace

void append_diff(const Page& before, const Page& after, std::string& out) {
  for (std::size_t at = next_difference(before, after, 0); at < kPageSize;) {
    std::size_t end = end_of_zeros(after, at);
    if (end - at >= kZerosMin) {
      append_header(at, (end - at) | kZerosBit, out);
    } else {
      end = at + kWord;
      while (end < kPageSize && word_at(before, end) != word_at(after, end) &&
             end_of_zeros(after, end) - end < kZerosMin)
        end += kWord;
      append_header(at, end - at, out);
      out.append(after.data() + at, end - at);
    }
    at = next_difference(before, after, end);
  }
}

bool apply_diff(std::string_view diff, Page& page) {
  std::size_t done = 0;
  while (!diff.empty()) {
    RangeHeader header{};
    if (diff.size() < sizeof header) return false;
    std::memcpy(&header, diff.data(), sizeof header);
    diff.remove_prefix(sizeof header);
    const std::size_t length = header.length % kZerosBit;
    if (length == 0 || header.offset < done || header.offset + length > kPageSize) return false;
    if ((header.length & kZerosBit) != 0) {
      std::memset(page.data() + header.offset, 0, length);
    } else {
      if (diff.size() < length) return false;
      std::memcpy(page.data() + header.offset, diff.data(), length);
      diff.remove_prefix(length);
    }
    done = header.offset + length;
  }
  return true;
}

}  // namespace lockstep::wire
