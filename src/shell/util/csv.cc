#include "shell/util/csv.h"

#include <algorithm>
#include <utility>

#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::size_t kSampleRecords = 100;
constexpr std::size_t kTitleLinesMax = 10;
constexpr std::string_view kSeparators = ",\t;|";

std::string separator_name(char separator) {
  return separator == '\t' ? "tab" : std::string{'\'', separator, '\''};
}

// The first records that are not blank, as far as the dialect can read them.
std::vector<CsvRecord> sample_records(std::string_view sample, bool is_whole, CsvDialect dialect) {
  CsvReader reader(dialect);
  reader.add(sample);
  std::vector<CsvRecord> records;
  while (records.size() < kSampleRecords) {
    auto next = reader.next(is_whole);
    if (!next) break;
    std::optional<CsvRecord>& record = *next;
    if (!record) break;
    if (!record->is_blank()) records.push_back(std::move(*record));
  }
  return records;
}

// How well a separator explains the sample.
struct SeparatorFit {
  char separator = ',';
  std::size_t header_width = 1;
  bool is_uniform = false;       // All records are as wide as the header.
  std::uint64_t table_line = 0;  // A table starts on this line, below lines of a single field.
};

SeparatorFit fit_of(char separator, const std::vector<CsvRecord>& records) {
  SeparatorFit fit{.separator = separator};
  const auto wide =
      std::ranges::find_if(records, [](const CsvRecord& each) { return each.fields.size() > 1; });
  if (wide == records.end()) return fit;
  const bool uniform = std::all_of(wide, records.end(), [&](const CsvRecord& each) {
    return each.fields.size() == wide->fields.size();
  });
  if (wide == records.begin()) {
    fit.header_width = wide->fields.size();
    fit.is_uniform = uniform;
  } else if (uniform && records.end() - wide > 1 && wide->line <= kTitleLinesMax) {
    fit.table_line = wide->line;
  }
  return fit;
}

Result<char> detect_separator(std::string_view sample, bool is_whole, CsvDialect dialect,
                              char preferred) {
  dialect.skips_space = true;
  std::vector<SeparatorFit> fits;
  std::string uniform;
  for (const char each : kSeparators) {
    dialect.separator = each;
    fits.push_back(fit_of(each, sample_records(sample, is_whole, dialect)));
    if (fits.back().is_uniform) uniform += each;
  }
  if (uniform.contains(preferred)) return preferred;
  if (uniform.size() == 1) return uniform.front();
  if (uniform.size() > 1)
    return fail(Errc::invalid, "the separator could be " + separator_name(uniform[0]) + " or " +
                                   separator_name(uniform[1]) + "; choose one with --separator");
  const auto widest = std::ranges::max_element(fits, {}, &SeparatorFit::header_width);
  if (widest->header_width > 1) return widest->separator;
  for (const SeparatorFit& fit : fits) {
    if (fit.table_line == 0) continue;
    return fail(Errc::invalid, "the first line has one field, but a table separated by " +
                                   separator_name(fit.separator) + " starts on line " +
                                   std::to_string(fit.table_line) +
                                   "; skip the title above it with --skip " +
                                   std::to_string(fit.table_line - 1) + ", or set --separator");
  }
  return ',';
}

}  // namespace

bool CsvRecord::is_blank() const {
  return std::ranges::all_of(fields, [](const CsvField& field) {
    // Some Windows programs end a text file with Ctrl-Z.
    return !field.quoted && (trimmed(field.text).empty() || field.text == "\x1A");
  });
}

void CsvReader::add(std::string_view text) {
  text_.erase(0, std::exchange(at_, 0));
  text_ += text;
}

Result<std::optional<CsvRecord>> CsvReader::next(bool last) {
  while (at_ < text_.size()) {
    const char c = text_[at_++];
    const bool completes_crlf = c == '\n' && previous_ == '\r';
    bool ended = false;
    if (line_ > dialect_.skip_lines && (!completes_crlf || state_ == State::quoted)) {
      TRY_ASSIGN(ended, consume(c));
    }
    if ((c == '\n' || c == '\r') && !completes_crlf) ++line_;
    previous_ = c;
    if (ended) return std::exchange(record_, {});
  }
  if (!last || state_ == State::record_start) return std::nullopt;
  if (state_ == State::quoted)
    return fail(Errc::invalid, "line " + std::to_string(quote_line_) +
                                   " opens a quote that is never closed; close it, or use "
                                   "--no-quotes if quotes are ordinary characters");
  state_ = State::record_start;
  return std::exchange(record_, {});
}

Result<bool> CsvReader::consume(char c) {
  if (state_ == State::record_start) {
    record_ = {.fields = std::vector<CsvField>(1), .line = line_};
    state_ = State::field_start;
  }
  CsvField& field = record_.fields.back();
  if (state_ == State::quoted && c == '"') {
    state_ = State::quote;
  } else if (state_ == State::quoted || (state_ == State::quote && c == '"')) {
    field.text += c;
    state_ = State::quoted;
  } else if (c == '\n' || c == '\r') {
    state_ = State::record_start;
    return true;
  } else if (c == dialect_.separator) {
    record_.fields.emplace_back();
    state_ = State::field_start;
  } else if (state_ == State::quote || state_ == State::closed) {
    state_ = State::closed;
    if (c == ' ') return false;
    const std::string origin =
        quote_line_ == line_ ? "" : " that begins on line " + std::to_string(quote_line_);
    return fail(Errc::invalid, "line " + std::to_string(line_) +
                                   " has a stray quote inside a quoted field" + origin +
                                   "; write it as \"\", or use --no-quotes if quotes are "
                                   "ordinary characters");
  } else if (state_ == State::field_start && c == '"' && dialect_.quotes) {
    field.quoted = true;
    quote_line_ = line_;
    state_ = State::quoted;
  } else if (state_ != State::field_start || c != ' ' || !dialect_.skips_space ||
             record_.fields.size() == 1) {
    field.text += c;
    state_ = State::unquoted;
  }
  return false;
}

Result<CsvDialect> detect_dialect(std::string_view sample, bool is_whole,
                                  const CsvOptions& options) {
  CsvDialect dialect{.quotes = options.quotes, .skip_lines = options.skip_lines};
  // Excel names the separator on a first line such as "sep=;".
  const bool is_declared = sample.size() > 5 && same_word(sample.substr(0, 4), "sep=") &&
                           (sample[5] == '\n' || sample[5] == '\r');
  if (is_declared) dialect.skip_lines = std::max<std::uint64_t>(dialect.skip_lines, 1);
  if (options.separator) {
    dialect.separator = *options.separator;
  } else if (is_declared) {
    dialect.separator = sample[4];
  } else {
    TRY_ASSIGN(dialect.separator, detect_separator(sample, is_whole, dialect, options.preferred));
  }
  const std::vector<CsvRecord> records = sample_records(sample, is_whole, dialect);
  dialect.skips_space =
      !records.empty() && records.front().fields.size() > 1 &&
      std::all_of(records.front().fields.begin() + 1, records.front().fields.end(),
                  [](const CsvField& name) { return !name.quoted && name.text.starts_with(' '); });
  return dialect;
}

}  // namespace lockstep::shell
