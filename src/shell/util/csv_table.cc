#include "shell/util/csv_table.h"

#include <algorithm>
#include <utility>

#include "base/utf8.h"
#include "shell/util/side_files.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::size_t kSampleBytes = 1U << 18;
constexpr std::size_t kColumnsMax = 2000;  // This is SQLite's limit.

std::string title_advice(std::uint64_t header_line) {
  return "; if line " + std::to_string(header_line) +
         " is a title and not the header, skip the lines above the header with --skip N";
}

bool looks_like_number(const std::string& text) {
  return text.find_first_of("0123456789") != std::string::npos &&
         text.find_first_not_of("0123456789.-") == std::string::npos;
}

bool looks_like_total(const CsvRecord& row) {
  for (const CsvField& field : row.fields) {
    const std::string_view text = trimmed(field.text);
    if (!text.empty()) return same_word(text, "total") || same_word(text, "grand total");
  }
  return false;
}

}  // namespace

Status CsvTable::read_header(const CsvOptions& options) {
  std::string sample;
  while (!at_end_ && sample.size() < kSampleBytes) {
    TRY_ASSIGN(const std::string_view chunk, file_.next());
    at_end_ = chunk.empty();
    sample += chunk;
  }
  if (sample.starts_with("PK\x03\x04") || sample.starts_with("\xD0\xCF\x11\xE0"))
    return fail(Errc::invalid, "it is a spreadsheet or a ZIP archive; export the sheet as CSV");
  if (sample.starts_with(kSqliteHeader))
    return fail(Errc::invalid, "it is a SQLite database, not CSV; use .restore");
  if (std::string_view(sample).substr(0, 2).contains('\0'))
    return fail(Errc::invalid, "it is binary, or UTF-16 without a BOM; save it as UTF-8");
  TRY_ASSIGN(const CsvDialect dialect, detect_dialect(sample, at_end_, options));
  reader_ = CsvReader(dialect);
  reader_.add(sample);
  while (true) {
    TRY_ASSIGN(const auto record, next_record());
    if (!record) return fail(Errc::invalid, "it is empty: there is no header with column names");
    if (!record->is_blank()) return name_columns(*record);
  }
}

Status CsvTable::name_columns(const CsvRecord& header) {
  header_line_ = header.line;
  header_width_ = header.fields.size();
  for (const CsvField& field : header.fields) columns_.emplace_back(trimmed(field.text));
  while (columns_.size() > 1 && columns_.back().empty()) columns_.pop_back();
  const std::string place = "the header on line " + std::to_string(header_line_);
  if (columns_.size() > kColumnsMax)
    return fail(Errc::invalid, place + " has " + counted(columns_.size(), "column") +
                                   ", but a table can have " + std::to_string(kColumnsMax));
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    if (columns_[i].contains('\0')) return fail(Errc::invalid, place + " has a zero byte");
    for (std::size_t k = 0; k < i; ++k) {
      if (!same_word(columns_[i], columns_[k])) continue;
      std::string text = place + " has ";
      text += columns_[i].empty() ? "no name" : "the same name, " + quoted_name(columns_[i]) + ',';
      text += " for columns " + std::to_string(k + 1) + " and " + std::to_string(i + 1);
      return fail(Errc::invalid, text + title_advice(header_line_));
    }
  }
  return {};
}

Result<std::optional<CsvRecord>> CsvTable::next_record() {
  while (true) {
    TRY_ASSIGN(auto record, reader_.next(at_end_));
    if (record && !std::ranges::all_of(record->fields, is_valid_utf8, &CsvField::text))
      return fail(Errc::invalid, "line " + std::to_string(record->line) + ' ' + kNotUtf8);
    if (record || at_end_) return record;
    TRY_ASSIGN(const std::string_view chunk, file_.next());
    at_end_ = chunk.empty();
    reader_.add(chunk);
  }
}

Result<std::optional<CsvRecord>> CsvTable::next_row() {
  while (true) {
    TRY_ASSIGN(auto row, next_record());
    if (!row) return row;
    if (row->is_blank() && (!empty_is_null_ || row->fields.size() != header_width_)) {
      if (row->fields.size() > 1 || (header_width_ == 1 && !row->fields[0].text.empty()))
        ++blank_rows_;
      continue;
    }
    TRY(fit_row(*row));
    if (repeated_header_line_ == 0 && columns_.size() > 1 &&
        std::ranges::equal(row->fields, columns_, {}, &CsvField::text))
      repeated_header_line_ = row->line;
    total_line_ = looks_like_total(*row) ? row->line : 0;
    return row;
  }
}

Status CsvTable::fit_row(CsvRecord& row) {
  const std::size_t width = row.fields.size();
  const bool is_first = row_width_ == 0;
  const auto refuse = [&](const std::string& what) {
    return fail(Errc::invalid, "line " + std::to_string(row.line) + " has " + what +
                                   (is_first ? title_advice(header_line_) : ""));
  };
  // A separator may end every row. In some rows only, it means that a value was split in two.
  if (is_first) {
    const bool trails =
        width == header_width_ + 1 && !row.fields.back().quoted && row.fields.back().text.empty();
    const bool fits = trails || (width >= columns_.size() && width <= header_width_);
    row_width_ = fits ? width : header_width_;
  }
  if (width != row_width_)
    return refuse(counted(width, "field") + ", but the " +
                  (row_width_ == header_width_ ? "header" : "first row") + " has " +
                  std::to_string(row_width_));
  for (std::size_t i = columns_.size(); i < width; ++i)
    if (!trimmed(row.fields[i].text).empty())
      return refuse("a value in column " + std::to_string(i + 1) +
                    ", which has no name in the header");
  row.fields.resize(columns_.size());
  return {};
}

std::vector<std::string> CsvTable::warnings() const {
  std::vector<std::string> found;
  if (std::ranges::any_of(columns_, looks_like_number))
    found.push_back("line " + std::to_string(header_line_) +
                    " was used as the header, but it has numbers; check that it is not data");
  if (blank_rows_ > 0)
    found.push_back("skipped " + counted(blank_rows_, "row") + " without values");
  if (repeated_header_line_ != 0)
    found.push_back("line " + std::to_string(repeated_header_line_) +
                    " repeats the header and was imported as a row");
  if (total_line_ != 0)
    found.push_back("line " + std::to_string(total_line_) +
                    " looks like a total and was imported as a row");
  return found;
}

}  // namespace lockstep::shell
