// CsvReader splits text that arrives in chunks into RFC 4180 records. LF, CRLF and CR all end a
// line. A quote is special only at the start of a field. Its fuzz target is fuzz_shell.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::shell {

struct CsvField {
  std::string text;
  bool quoted = false;
};
struct CsvRecord {
  std::vector<CsvField> fields;
  std::uint64_t line = 1;  // on which it begins

  // Whether the line holds nothing but separators and white space.
  [[nodiscard]] bool is_blank() const;
};

struct CsvDialect {
  char separator = ',';
  bool quotes = true;            // If false, quotes are ordinary characters.
  bool skips_space = false;      // A space after a separator is not part of the field.
  std::uint64_t skip_lines = 0;  // This many lines at the start are ignored.
};

class CsvReader {
 public:
  explicit CsvReader(CsvDialect dialect = {}) : dialect_(dialect) {}

  void add(std::string_view text);
  // Returns the next complete record, or nothing if more text is needed. An empty line is a record
  // of one empty field. `last` says that no more text follows. Fails with Errc::invalid on a stray
  // or unclosed quote; the reader must not be used after that.
  Result<std::optional<CsvRecord>> next(bool last);

 private:
  enum class State : std::uint8_t { record_start, field_start, unquoted, quoted, quote, closed };

  // Returns true if the character ends the record.
  Result<bool> consume(char c);

  CsvDialect dialect_;
  std::string text_;
  std::size_t at_ = 0;
  std::uint64_t line_ = 1;
  std::uint64_t quote_line_ = 1;  // The line on which the current quoted field began.
  char previous_ = '\0';
  State state_ = State::record_start;
  CsvRecord record_;
};

// What the user said about a file. Whatever is missing is detected.
struct CsvOptions {
  std::optional<char> separator;
  char preferred = '\0';  // This separator wins if the file can be read with several.
  bool quotes = true;
  std::uint64_t skip_lines = 0;
};

// Chooses the dialect from `sample`, the start of the file or, with `is_whole`, all of it. Fails
// with Errc::invalid, naming the option to use, if the file can be read in more than one way.
Result<CsvDialect> detect_dialect(std::string_view sample, bool is_whole,
                                  const CsvOptions& options);

}  // namespace lockstep::shell
