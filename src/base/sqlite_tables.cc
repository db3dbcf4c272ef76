#include "base/sqlite_tables.h"

#include <bit>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {
namespace {

constexpr std::size_t kSqliteHeaderBytes = 100;
constexpr std::size_t kSqlitePageSizeAt = 16;
constexpr std::size_t kSqliteEncodingAt = 56;
constexpr std::uint64_t kInteriorTablePage = 5;
constexpr std::uint64_t kLeafTablePage = 13;

// Reads the big-endian numbers and the texts of one page. Beyond the page's end, it gives zeros.
class PageCursor {
 public:
  PageCursor(std::string_view page, std::uint64_t at) : page_(page), at_(at) {}

  std::uint64_t number(int bytes) {
    std::uint64_t value = 0;
    for (; bytes > 0; --bytes, ++at_)
      value = value << 8U | (at_ < page_.size() ? static_cast<unsigned char>(page_[at_]) : 0U);
    return value;
  }
  std::uint64_t varint() {
    std::uint64_t value = 0;
    for (int i = 0; i < 8; ++i) {
      const std::uint64_t byte = number(1);
      value = value << 7U | (byte & 0x7fU);
      if (byte < 0x80) return value;
    }
    return value << 8U | number(1);
  }
  // Whether the next `bytes` begin with `word`. `encoding` is 1 for UTF-8, 2 for UTF-16LE and 3 for
  // UTF-16BE.
  [[nodiscard]] bool has_prefix(std::uint64_t bytes, std::string_view word,
                                std::uint64_t encoding) const {
    const int width = encoding >= 2 ? 2 : 1;
    PageCursor rest = *this;
    for (const char c : word) {
      const std::uint64_t wanted = static_cast<unsigned char>(c);
      if (rest.number(width) != (encoding == 2 ? wanted << 8U : wanted)) return false;
    }
    return rest.at_ - at_ <= bytes;
  }
  void skip(std::uint64_t bytes) { at_ += bytes; }
  [[nodiscard]] bool is_inside() const { return at_ <= page_.size(); }

 private:
  std::string_view page_;
  std::uint64_t at_;
};

// A row begins with its type and its name. At least 35 bytes of it are on its own page, which holds
// the record's header and all that is compared here.
bool is_user_table(PageCursor cell, std::uint64_t encoding) {
  cell.varint();  // The size of the row.
  cell.varint();  // Its rowid.
  PageCursor values = cell;
  values.skip(cell.varint());
  const std::uint64_t type_bytes = (cell.varint() - 13) / 2;
  const std::uint64_t name_bytes = (cell.varint() - 13) / 2;
  if (!values.has_prefix(type_bytes, "table", encoding)) return false;
  values.skip(type_bytes);
  return !values.has_prefix(name_bytes, "sqlite_", encoding);
}

}  // namespace

std::optional<std::uint64_t> count_sqlite_tables(const ReadFileBytes& read) {
  std::string page(kSqliteHeaderBytes, '\0');
  if (!read(0, page)) return std::nullopt;
  const std::uint64_t encoding = PageCursor(page, kSqliteEncodingAt).number(4);
  std::uint64_t page_bytes = PageCursor(page, kSqlitePageSizeAt).number(2);
  if (page_bytes == 1) page_bytes = 65536;
  if (page_bytes < 512 || !std::has_single_bit(page_bytes)) return std::nullopt;
  page.resize(page_bytes);

  std::uint64_t tables = 0;
  std::set<std::uint64_t> seen;
  for (std::vector<std::uint64_t> waiting{1}; !waiting.empty();) {
    const std::uint64_t number = waiting.back();
    waiting.pop_back();
    if (number == 0 || !seen.insert(number).second || !read((number - 1) * page_bytes, page))
      return std::nullopt;
    PageCursor header(page, number == 1 ? kSqliteHeaderBytes : 0);
    const std::uint64_t kind = header.number(1);
    if (kind != kInteriorTablePage && kind != kLeafTablePage) return std::nullopt;
    header.skip(2);
    const std::uint64_t cells = header.number(2);
    header.skip(3);
    if (kind == kInteriorTablePage) waiting.push_back(header.number(4));
    for (std::uint64_t i = 0; i < cells; ++i) {
      PageCursor cell(page, header.number(2));
      if (!header.is_inside() || !cell.is_inside()) return std::nullopt;
      if (kind == kInteriorTablePage) {
        waiting.push_back(cell.number(4));
      } else if (is_user_table(cell, encoding)) {
        ++tables;
      }
    }
  }
  return tables;
}

}  // namespace lockstep
