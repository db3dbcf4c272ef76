#include "sql/restore/text_encoding.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text/encrypted_file.h"
#include "base/utf8.h"

namespace lockstep::sql {
namespace {

using namespace std::string_view_literals;

constexpr std::pair<std::string_view, std::string_view> kOtherFormats[] = {
    {"PK\3\4", "a zip archive; extract the file first"},
    {"\xfd\x37zXZ", "compressed with xz; decompress it first, or use gzip"},
    {"\x28\xb5\x2f\xfd", "compressed with zstd; decompress it first, or use gzip"},
    {"BZh", "compressed with bzip2; decompress it first, or use gzip"},
    {"\x1f\x8b", "compressed with gzip twice; decompress it first"},
    {"\x37\x7f\x06",
     "a SQLite WAL file; send a copy made by `sqlite3 'file:FILE?mode=rw' '.backup COPY'`"},
    {kEncryptionMagic, kEncryptedBackup},
    {"\xff\xfe\0\0"sv, "UTF-32 text; save it as UTF-8"},
    {"\0\0\xfe\xff"sv, "UTF-32 text; save it as UTF-8"}};

// The length of `bytes` without a last character of several bytes, which may be incomplete.
std::size_t before_last_sequence(std::string_view bytes) {
  for (std::size_t back = 1; back <= std::min<std::size_t>(3, bytes.size()); ++back)
    if (static_cast<unsigned char>(bytes[bytes.size() - back]) >= 0xc0) return bytes.size() - back;
  return bytes.size();
}

}  // namespace

void append_utf8(std::string& out, char32_t code) {
  const int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr char32_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};
  out += static_cast<char>(kLeads[more] | code >> (6 * more));
  for (int i = more - 1; i >= 0; --i) out += static_cast<char>(0x80 | (code >> (6 * i) & 0x3f));
}

Status TextDecoder::detect_encoding() {
  std::string head(8, '\0');
  TRY_ASSIGN(const std::size_t got, file_.read(0, head));
  head.resize(got);
  for (const auto& [magic, what] : kOtherFormats)
    if (head.starts_with(magic))
      return fail(Errc::invalid, fmt::format("cannot load the request body: it is {}", what));
  constexpr std::pair<std::string_view, Encoding> kMarks[] = {{"\xef\xbb\xbf", Encoding::utf8},
                                                              {"\xff\xfe", Encoding::utf16le},
                                                              {"\xfe\xff", Encoding::utf16be}};
  // SQL starts with an ASCII character, so UTF-16 without a mark shows by its zero bytes.
  encoding_ = Encoding::utf8;
  if (got >= 4 && head[0] != 0 && head[1] == 0 && head[3] == 0) encoding_ = Encoding::utf16le;
  if (got >= 4 && head[0] == 0 && head[1] != 0 && head[2] == 0) encoding_ = Encoding::utf16be;
  for (const auto& [mark, encoding] : kMarks) {
    if (!head.starts_with(mark)) continue;
    encoding_ = encoding;
    offset_ = mark.size();
  }
  return {};
}

// Returns false if it stops at invalid UTF-16.
bool TextDecoder::convert_utf16(std::string& text) {
  const auto unit = [this](std::size_t at) {
    const auto first = static_cast<unsigned char>(undecoded_[at]);
    const auto second = static_cast<unsigned char>(undecoded_[at + 1]);
    const bool is_big_endian = encoding_ == Encoding::utf16be;
    return static_cast<char32_t>(is_big_endian ? first << 8 | second : second << 8 | first);
  };
  std::size_t at = 0;
  for (; at + 1 < undecoded_.size(); at += 2) {
    char32_t code = unit(at);
    if ((code & 0xfc00) == 0xd800 && at + 3 < undecoded_.size() &&
        (unit(at + 2) & 0xfc00) == 0xdc00) {
      at += 2;
      code = 0x10000 + ((code & 0x3ff) << 10) + (unit(at) & 0x3ff);
    } else if ((code & 0xf800) == 0xd800) {
      break;
    }
    append_utf8(text, code);
  }
  undecoded_.erase(0, at);
  return undecoded_.empty() || (!at_end_ && undecoded_.size() < 4);
}

Status TextDecoder::check(std::string_view text) {
  start_ += text.substr(0, kDumpFirstLine.size() + 2 - start_.size());
  // A binary file is invalid UTF-8 too, but its zero bytes say better what it is.
  const bool is_binary = text.contains('\0');
  for (std::size_t at = 0; at < text.size(); ++column_) {
    const auto byte = static_cast<unsigned char>(text[at]);
    const std::size_t length = byte < 0x80 || is_binary ? 1 : utf8_length(text, at);
    if (byte == 0)
      return fail(Errc::invalid,
                  fmt::format("the request body is neither a SQLite file nor SQL text: it has a "
                              "zero byte at line {}, column {}. An encrypted database must be "
                              "decrypted first",
                              line_, column_));
    if (length == 0)
      return fail(Errc::invalid,
                  fmt::format("the SQL text is not valid UTF-8 at line {}, column {} (0x{:02X}); "
                              "nothing was loaded. Convert it, for example with `iconv -f "
                              "WINDOWS-1252 -t UTF-8`",
                              line_, column_, byte));
    if (byte == '\n') {
      has_bare_lf_ = has_bare_lf_ || previous_ != '\r';
      ++line_;
      column_ = 0;
    }
    if ((byte & 0xc0U) == 0x80) --column_;
    previous_ = text[at];
    at += length;
  }
  return {};
}

Status TextDecoder::read(std::size_t bytes, std::string& text) {
  if (encoding_ == Encoding::unknown) TRY(detect_encoding());
  const std::size_t held = undecoded_.size();
  undecoded_.resize(held + bytes);
  TRY_ASSIGN(const std::size_t got, file_.read(offset_, std::span(undecoded_).subspan(held)));
  undecoded_.resize(held + got);
  offset_ += got;
  at_end_ = got < bytes;
  const std::size_t first = text.size();
  bool is_valid = true;
  if (encoding_ == Encoding::utf8) {
    const std::size_t whole = at_end_ ? undecoded_.size() : before_last_sequence(undecoded_);
    text.append(undecoded_, 0, whole);
    undecoded_.erase(0, whole);
  } else {
    is_valid = convert_utf16(text);
  }
  TRY(check(std::string_view(text).substr(first)));
  if (is_valid) return {};
  return fail(Errc::invalid, fmt::format("the SQL text looks like UTF-16 but is invalid on line "
                                         "{}; save it as UTF-8",
                                         line_));
}

}  // namespace lockstep::sql
