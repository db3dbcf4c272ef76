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

bool looks_like_number(std::string_view text) {
  return text.find_first_of("0123456789") != std::string::npos &&
         text.find_first_not_of("0123456789.-") == std::string::npos;
}

bool is_missing(std::string_view text) {
  return text.empty() || same_word(text, "null") || same_word(text, "na") ||
         same_word(text, "n/a") || same_word(text, "nan") || text == "\\N";
}

// Whether `text` is a number in a notation that SQLite does not read: 1,200.50, 61,5,
// (3.75), 3.75-, $12, a typographic minus sign, or no-break spaces between thousands.
bool is_formatted_number(std::string_view text) {
  constexpr std::string_view kPrefixes[] = {"\u2212", "$", "-$", "€", "£"};
  constexpr std::string_view kGroupMarks[] = {",", "\u00A0", "\u202F"};
  const std::size_t size = text.size();
  const auto* prefix =
      std::ranges::find_if(kPrefixes, [&](auto each) { return text.starts_with(each); });
  if (prefix != std::end(kPrefixes)) {
    text.remove_prefix(prefix->size());
  } else if (text.starts_with('(') && text.ends_with(')')) {
    text = text.substr(1, size - 2);
  } else if (text.ends_with('-')) {
    text.remove_suffix(1);
  }
  bool formatted = text.size() != size;
  if (text.starts_with('-')) text.remove_prefix(1);
  // Digits alternate with marks. A group between two marks has 3 digits, unlike in the list 1,2,3.
  for (bool first = true;; first = false) {
    const std::size_t digits = text.find_first_not_of("0123456789");
    if (text.empty() || digits == 0) return false;
    if (digits == std::string_view::npos) return formatted;
    if (!first && digits != 3) return false;
    text.remove_prefix(digits);
    std::size_t length = text.starts_with('.') ? 1 : 0;
    for (const std::string_view mark : kGroupMarks) {
      if (!text.starts_with(mark)) continue;
      length = mark.size();
      formatted = true;
    }
    if (length == 0) return false;
    text.remove_prefix(length);
  }
}

bool is_any_number(std::string_view text) {
  return looks_like_number(text) || is_formatted_number(text);
}

bool looks_like_total(const CsvRecord& row) {
  for (const CsvField& field : row.fields) {
    const std::string_view text = trimmed(field.text);
    if (!text.empty()) return same_word(text, "total") || same_word(text, "grand total");
  }
  return false;
}

}  // namespace

Status CsvTable::open_reader(const CsvOptions& options) {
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
  TRY_ASSIGN(CsvDialect dialect, detect_dialect(sample, at_end_, options));
  // Only names show that a space after the separator is not part of the value.
  if (!has_header_) dialect.skips_space = false;
  reader_ = CsvReader(dialect);
  separator_ = dialect.separator;
  reader_.add(sample);
  return {};
}

Status CsvTable::use_columns(std::vector<std::string> columns, CsvOptions options) {
  has_header_ = false;
  columns_ = std::move(columns);
  header_width_ = columns_.size();
  // A file of one column has no separator to detect.
  if (header_width_ == 1 && !options.separator)
    options.separator = options.preferred == '\0' ? ',' : options.preferred;
  return open_reader(options);
}

Status CsvTable::read_header(const CsvOptions& options) {
  TRY(open_reader(options));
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
      return fail(Errc::invalid, text + title_advice(header_line_) + kNoHeaderAdvice);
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
    inspect_values(*row);
    return row;
  }
}

Status CsvTable::fit_row(CsvRecord& row) {
  const std::size_t width = row.fields.size();
  const bool is_first = row_width_ == 0;
  const auto refuse = [&](const std::string& what) {
    return fail(Errc::invalid, "line " + std::to_string(row.line) + " has " + what +
                                   (is_first && has_header_ ? title_advice(header_line_) : ""));
  };
  // A separator may end every row. In some rows only, it means that a value was split in two.
  if (is_first) {
    const bool trails =
        width == header_width_ + 1 && !row.fields.back().quoted && row.fields.back().text.empty();
    const bool fits = trails || (width >= columns_.size() && width <= header_width_);
    row_width_ = fits ? width : header_width_;
  }
  const bool ends_with_separator = width == row_width_ && row.fields.back().text.empty();
  if (!has_header_ && width != header_width_ && !ends_with_separator)
    return refuse(counted(width, "field") + ", but the table has " +
                  counted(header_width_, "column"));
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

void CsvTable::inspect_values(const CsvRecord& row) {
  const auto value = [&](std::size_t column) { return trimmed(row.fields[column].text); };
  for (std::size_t i = 0; i < columns_.size() && formatted_number_.empty(); ++i) {
    if (!is_formatted_number(value(i))) continue;
    formatted_number_ = "line " + std::to_string(row.line) + " has " + std::string(value(i)) +
                        " in column " + quoted_name(columns_[i]) +
                        "; such values were imported as text, and SQL arithmetic reads only the "
                        "form -1234.5 correctly";
  }
  if (first_row_line_ == 0) {
    first_row_line_ = row.line;
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      if (is_any_number(value(i))) return unit_columns_.clear();
      if (!is_missing(value(i))) unit_columns_[i] = false;
    }
    return;
  }
  std::erase_if(unit_columns_, [&](const auto& each) {
    return !is_missing(value(each.first)) && !is_any_number(value(each.first));
  });
  for (auto& [column, has_number] : unit_columns_) has_number |= !is_missing(value(column));
}

std::vector<std::string> CsvTable::warnings() const {
  std::vector<std::string> found;
  if (has_header_ && std::ranges::any_of(columns_, looks_like_number))
    found.push_back("line " + std::to_string(header_line_) +
                    " was used as the header, but it has numbers; check that it is not data, "
                    "which needs --no-header");
  if (first_row_line_ != repeated_header_line_ &&
      std::ranges::any_of(unit_columns_, [](const auto& each) { return each.second; }))
    found.push_back(
        "line " + std::to_string(first_row_line_) +
        " looks like units or a second header (text above numbers) and was imported as a row");
  if (!formatted_number_.empty()) found.push_back(formatted_number_);
  if (blank_rows_ > 0)
    found.push_back("skipped " + counted(blank_rows_, "row") + " without values");
  if (repeated_header_line_ != 0)
    found.push_back("line " + std::to_string(repeated_header_line_) +
                    (has_header_ ? " repeats the header" : " names the columns") +
                    " and was imported as a row");
  if (total_line_ != 0)
    found.push_back("line " + std::to_string(total_line_) +
                    " looks like a total and was imported as a row");
  return found;
}

}  // namespace lockstep::shell
