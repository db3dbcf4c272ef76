#include "sql/checksum/page_term.h"

#include <string>

#include "base/hash.h"
#include "sql/util/big_endian.h"
#include "sql/util/file_layout.h"

namespace lockstep::sql {
namespace {

constexpr std::uint32_t kFileHeaderBytes = 100;
// Change counter at 24; "version-valid-for" and the library's version at 92.
constexpr std::uint32_t kCounterBegin = 24;
constexpr std::uint32_t kCounterEnd = 28;
constexpr std::uint32_t kVersionsBegin = 92;
// A link and the least of a value that a last page holds.
constexpr std::uint32_t kLastPageBytes = 4 + 514;

bool is_b_tree(char type) {
  return type == 0x02 || type == 0x05 || type == 0x0a || type == 0x0d;
}

bool is_interior(char type) {
  return type == 0x02 || type == 0x05;
}

}  // namespace

PageParts parts_of_page(std::uint32_t page, std::string_view bytes) {
  const std::uint32_t header = page == 1 ? kFileHeaderBytes : 0;
  const char type = bytes[header];
  if (is_b_tree(type)) {
    const std::uint32_t cells = big16(bytes.data() + header + 3);
    const std::uint32_t content = big16(bytes.data() + header + 5);
    const std::uint32_t pointers_end = header + (is_interior(type) ? 12 : 8) + 2 * cells;
    if (pointers_end <= content && content <= kPageBytes)
      return {header, pointers_end, content, kPageBytes};
    // Legal: a page far beyond 100 GB, whose number looks like that.
    return {header, kPageBytes, 0, 0};
  }
  const bool is_last = page != 1 && big32(bytes.data()) == 0;
  return {header, is_last ? kLastPageBytes : kPageBytes, 0, 0};
}

std::uint64_t page_term(std::uint32_t page, std::string_view bytes) {
  const PageParts parts = parts_of_page(page, bytes);
  std::uint64_t term = page;
  if (page == 1) {
    term = hash64(bytes.substr(0, kCounterBegin), term);
    term = hash64(bytes.substr(kCounterEnd, kVersionsBegin - kCounterEnd), term);
  }
  term = hash64(bytes.substr(parts.first_begin, parts.first_end - parts.first_begin), term);
  if (parts.second_end > parts.second_begin)
    term = hash64(bytes.substr(parts.second_begin, parts.second_end - parts.second_begin), term);
  return term == 0 ? 1 : term;
}

}  // namespace lockstep::sql
