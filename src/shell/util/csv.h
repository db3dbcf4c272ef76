// CsvReader: RFC 4180 records of a text that comes in pieces, leniently: \n or \r\n ends a line,
// quotes count only at the beginning of a field.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::shell {

struct CsvField {
  std::string text;
  bool quoted = false;
};
struct CsvRecord {
  std::vector<CsvField> fields;
  std::uint64_t line = 1;  // on which it begins
};

class CsvReader {
 public:
  void add(std::string_view text) { text_ += text; }
  // The next whole record; empty lines are skipped. `last`: no more text comes.
  std::optional<CsvRecord> next(bool last);
  // From now on they are records of one empty field.
  void keep_empty_lines() { keeps_empty_lines_ = true; }
  // The text ended inside quotes, in the record that next() gave last.
  [[nodiscard]] bool is_open() const { return open_; }

 private:
  bool read(CsvRecord& record, bool last);

  std::string text_;
  std::size_t at_ = 0;
  std::uint64_t line_ = 1;
  bool open_ = false;
  bool keeps_empty_lines_ = false;
};

}  // namespace lockstep::shell
