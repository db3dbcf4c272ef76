#include "api/db/text_encoding.h"

#include <fmt/format.h>

#include <utility>

#include "api/text/user_text.h"
#include "base/utf8.h"
#include "sql/util/script.h"

namespace lockstep::api {
namespace {

using namespace std::string_view_literals;

constexpr std::pair<std::string_view, std::string_view> kOtherFormats[] = {
    {"PK\3\4", "a zip archive; extract the file first"},
    {"\xfd\x37zXZ", "compressed with xz; decompress it first, or use gzip"},
    {"\x28\xb5\x2f\xfd", "compressed with zstd; decompress it first, or use gzip"},
    {"BZh", "compressed with bzip2; decompress it first, or use gzip"},
    {"\x1f\x8b", "compressed with gzip twice; decompress it first"},
    {"\x37\x7f\x06", "a SQLite WAL file; send a copy made by `sqlite3 FILE '.backup COPY'`"},
    {"\xff\xfe\0\0"sv, "UTF-32 text; save it as UTF-8"},
    {"\0\0\xfe\xff"sv, "UTF-32 text; save it as UTF-8"}};

Result<std::string> from_utf16(std::string_view bytes, bool is_big_endian) {
  const auto unit = [&](std::size_t at) -> char32_t {
    const auto first = static_cast<unsigned char>(bytes[at]);
    const auto second = static_cast<unsigned char>(bytes[at + 1]);
    return static_cast<char32_t>(is_big_endian ? first << 8 | second : second << 8 | first);
  };
  std::string text;
  std::size_t at = 0;
  for (; at + 1 < bytes.size(); at += 2) {
    char32_t code = unit(at);
    if ((code & 0xfc00) == 0xd800 && at + 3 < bytes.size() && (unit(at + 2) & 0xfc00) == 0xdc00) {
      at += 2;
      code = 0x10000 + ((code & 0x3ff) << 10) + (unit(at) & 0x3ff);
    } else if ((code & 0xf800) == 0xd800) {
      break;
    }
    append_utf8(text, code);
  }
  if (at == bytes.size()) return text;
  return fail(Errc::invalid,
              fmt::format("the SQL text looks like UTF-16 but is invalid on line {}; "
                          "save it as UTF-8",
                          sql::line_at(text, text.size())));
}

// SQL starts with an ASCII character, so UTF-16 without a byte order mark shows by its zero bytes.
Result<std::string> to_utf8(std::string_view bytes) {
  const bool is_long = bytes.size() >= 4;
  if (bytes.starts_with("\xff\xfe") || (is_long && bytes[0] != 0 && bytes[1] == 0 && bytes[3] == 0))
    return from_utf16(bytes, false);
  if (bytes.starts_with("\xfe\xff") || (is_long && bytes[0] == 0 && bytes[1] != 0 && bytes[2] == 0))
    return from_utf16(bytes, true);
  return std::string(bytes);
}

// Dumps are written with LF. If every line of one ends in CRLF, the file was converted, and the
// conversion has also changed the line breaks inside its values.
void restore_line_ends(std::string& text) {
  if (!text.starts_with(kDumpFirstLine)) return;
  for (std::size_t at = text.find('\n'); at != std::string::npos; at = text.find('\n', at + 1))
    if (text[at - 1] != '\r') return;
  if (text.compare(kDumpFirstLine.size(), 2, "\r\n") != 0) return;
  std::size_t kept = 0;
  for (std::size_t at = 0; at < text.size(); ++at)
    if (text[at] != '\r' || text[at + 1] != '\n') text[kept++] = text[at];
  text.resize(kept);
}

}  // namespace

void append_utf8(std::string& out, char32_t code) {
  const int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr char32_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};
  out += static_cast<char>(kLeads[more] | code >> (6 * more));
  for (int i = more - 1; i >= 0; --i) out += static_cast<char>(0x80 | (code >> (6 * i) & 0x3f));
}

Result<std::string> decode_sql_text(std::string_view bytes) {
  for (const auto& [magic, what] : kOtherFormats)
    if (bytes.starts_with(magic))
      return fail(Errc::invalid, fmt::format("cannot load the request body: it is {}", what));
  TRY_ASSIGN(std::string text, to_utf8(bytes));
  if (text.starts_with(kUtf8Bom)) text.erase(0, kUtf8Bom.size());
  if (const std::size_t zero = text.find('\0'); zero != std::string::npos)
    return fail(Errc::invalid,
                "the request body is neither a SQLite file nor SQL text: it has a zero byte at " +
                    position_in(text, zero) + ". An encrypted database must be decrypted first");
  for (std::size_t at = 0, length = 0; at < text.size(); at += length) {
    length = utf8_length(text, at);
    if (length == 0)
      return fail(
          Errc::invalid,
          fmt::format("the SQL text is not valid UTF-8 at {} (0x{:02X}); nothing was loaded. "
                      "Convert it, for example with `iconv -f WINDOWS-1252 -t UTF-8`",
                      position_in(text, at), static_cast<unsigned char>(text[at])));
  }
  restore_line_ends(text);
  return text;
}

}  // namespace lockstep::api
