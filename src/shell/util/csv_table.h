// CsvTable reads a CSV file as a header and rows of the same width. It accepts the harmless
// irregularities of spreadsheet exports and refuses, with the line, whatever could be misread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "shell/util/csv.h"
#include "shell/util/input_file.h"

namespace lockstep::shell {

inline constexpr const char* kNoHeaderAdvice =
    "; to import by position, use --no-header, with --skip 1 if the file has a header";

class CsvTable {
 public:
  // `file` must outlive the table. With `empty_is_null`, a row of empty fields is data.
  CsvTable(InputFile& file, bool empty_is_null) : file_(file), empty_is_null_(empty_is_null) {}

  // Detects the dialect and reads the column names. Call it once, before next_row().
  Status read_header(const CsvOptions& options);
  // Takes the place of read_header() for a file whose first record is a row.
  Status use_columns(std::vector<std::string> columns, CsvOptions options);
  [[nodiscard]] const std::vector<std::string>& columns() const { return columns_; }
  [[nodiscard]] char separator() const { return separator_; }
  // Returns a record with one field for each column, or nothing at the end of the file.
  Result<std::optional<CsvRecord>> next_row();
  // What the user should check after the import, one sentence each.
  [[nodiscard]] std::vector<std::string> warnings() const;

 private:
  Status open_reader(const CsvOptions& options);
  Result<std::optional<CsvRecord>> next_record();
  Status name_columns(const CsvRecord& header);
  Status fit_row(CsvRecord& row);
  void inspect_values(const CsvRecord& row);

  InputFile& file_;
  bool empty_is_null_;
  CsvReader reader_;
  char separator_ = ',';
  bool has_header_ = true;
  bool at_end_ = false;
  std::vector<std::string> columns_;
  std::uint64_t header_line_ = 0;
  std::size_t header_width_ = 0;  // It includes unnamed fields at the end.
  std::size_t row_width_ = 0;     // The first row sets it.
  std::uint64_t blank_rows_ = 0;
  std::uint64_t repeated_header_line_ = 0;
  std::uint64_t total_line_ = 0;  // The line of the latest row, if that looks like a total.
  std::uint64_t first_row_line_ = 0;
  // The columns that may have a unit in the first row: it has no number at all and text in this
  // column, and all later values are numbers. The flag says that there was such a later value.
  std::map<std::size_t, bool> unit_columns_;
  std::string formatted_number_;  // The warning about the first number that SQL would misread.
};

}  // namespace lockstep::shell
