// Reads an SQL file, as editors and shells save it, as UTF-8 and in chunks. It removes a byte order
// mark and converts UTF-16.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "env/disk.h"

namespace lockstep::sql {

// Dumps of sqlite3, rqlite and Lockstep start with this line.
inline constexpr std::string_view kDumpFirstLine = "PRAGMA foreign_keys=OFF;";

class TextDecoder {
 public:
  // `file` outlives it.
  explicit TextDecoder(env::File& file) : file_(file) {}

  // Reads `bytes` more bytes of the file and appends their text. Errc::invalid, naming the cause:
  // it is another kind of file, is not UTF-8, or has a zero byte, at which SQLite would stop.
  Status read(std::size_t bytes, std::string& text);
  [[nodiscard]] bool at_end() const { return at_end_; }

  // These two describe the text read so far.
  [[nodiscard]] bool is_dump() const { return start_.starts_with(kDumpFirstLine); }
  // Dumps are written with LF. If every line of one ends in CRLF, the file was converted, and the
  // conversion has also changed the line breaks inside its values.
  [[nodiscard]] bool was_converted_to_crlf() const {
    return is_dump() && start_.ends_with("\r\n") && !has_bare_lf_;
  }

 private:
  enum class Encoding : std::uint8_t { unknown, utf8, utf16le, utf16be };

  Status detect_encoding();
  bool convert_utf16(std::string& text);
  Status check(std::string_view text);

  env::File& file_;
  Encoding encoding_ = Encoding::unknown;
  std::uint64_t offset_ = 0;
  std::string undecoded_;
  bool at_end_ = false;
  std::string start_;  // As much of the text as kDumpFirstLine and CRLF take.
  bool has_bare_lf_ = false;
  char previous_ = 0;
  std::uint64_t line_ = 1;
  std::uint64_t column_ = 1;
};

// Precondition: `code` is a Unicode scalar value.
void append_utf8(std::string& out, char32_t code);

}  // namespace lockstep::sql
