#include "api/hrana/results.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <span>
#include <string_view>

#include "api/json/json_response.h"
#include "api/text/go_format.h"
#include "base/base64.h"
#include "base/bugs.h"
#include "base/instruments.h"
#include "base/utf8.h"

namespace lockstep::api::hrana {
namespace {

constexpr Tunable<std::size_t> kSampledCells{"hrana_sampled_cells", 1024};
constexpr std::size_t kUsualResultBytes = 256;
constexpr std::uint64_t kBytesPerValue = sizeof(sql::Cell) + 40;

using namespace std::string_view_literals;
using Origins = std::span<const std::optional<sql::ColumnOrigin>>;

std::size_t content_size(const sql::Cell& cell) {
  if (const auto* text = std::get_if<std::string>(&cell)) return text->size();
  if (const auto* blob = std::get_if<sql::Bytes>(&cell)) return blob->value.size();
  return 0;
}

void append_integer(std::string& out, std::int64_t value) {
  std::array<char, 20> digits{};
  const char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  out.append(digits.data(), static_cast<std::size_t>(end - digits.data()));
}

void append_base64_member(std::string& out, std::string_view bytes) {
  out += R"("base64":")";
  append_base64(out, bytes);
  while (out.back() == '=') out.pop_back();
  out += '"';
}

// SQLite turns NaN into NULL.
void append_real(std::string& out, double value) {
  if (std::isfinite(value))
    append_json_number(out, value);
  else
    out += value < 0 ? "-1e999" : "1e999";
}

struct ValueWriter {
  std::string& out;
  bool has_exact_text;

  void add_base64(std::string_view bytes) const { append_base64_member(out += ',', bytes); }
  void operator()(wire::Null) const { out += R"({"type":"null"})"; }
  void operator()(std::int64_t value) const {
    append_integer(out += R"({"type":"integer","value":")"sv, value);
    out += "\"}"sv;
  }
  void operator()(double value) const {
    out += R"({"type":"float","value":)"sv;
    append_real(out, value);
    out += '}';
  }
  void operator()(const std::string& value) const {
    out += R"({"type":"text","value":)"sv;
    append_json_string(out, value);
    if (has_exact_text && !is_valid_utf8(value)) add_base64(value);
    out += '}';
  }
  void operator()(const sql::Bytes& value) const {
    out += R"({"type":"blob")";
    add_base64(value.value);
    out += '}';
  }
};

struct PlainValueWriter {
  std::string& out;

  void operator()(wire::Null) const { out += "null"; }
  void operator()(std::int64_t value) const { append_integer(out, value); }
  // Only its spelling tells a float from an integer.
  void operator()(double value) const {
    const std::size_t begin = out.size();
    append_real(out, value);
    if (out.find_first_of(".e", begin) == std::string::npos) out += ".0";
  }
  void operator()(const std::string& value) const { append_json_string(out, value); }
  void operator()(const sql::Bytes& value) const {
    append_base64_member(out += '{', value.value);
    out += '}';
  }
};

void append_origin(std::string& out, const sql::Column& column,
                   const std::optional<sql::ColumnOrigin>& origin) {
  if (!origin) {
    out += R"(,"database":null,"table":null,"origin":null)";
    return;
  }
  append_json_string(out += R"(,"database":)", origin->database);
  append_json_string(out += R"(,"table":)", column.table);
  append_json_string(out += R"(,"origin":)",
                     LOCKSTEP_BUG(origin_is_alias) ? column.name : origin->column);
}

// `origins` is empty, or has an element for each column.
void append_columns(std::string& out, const sql::Columns& columns, Origins origins = {}) {
  out += R"("cols":[)";
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const sql::Column& column = columns[i];
    out += i == 0 ? R"({"name":)" : R"(,{"name":)";
    append_json_string(out, column.name);
    out += R"(,"decltype":)";
    if (column.declared.empty())
      out += "null";
    else
      append_json_string(out, column.declared);
    if (!origins.empty()) append_origin(out, column, origins[i]);
    out += '}';
  }
  out += ']';
}

// Returns a size that the rows usually do not exceed, including the end of their result.
std::size_t estimate_size(const sql::Rows& rows) {
  constexpr std::size_t kUsualMarkupBytes = 36;
  std::size_t bytes = kUsualResultBytes;
  for (const sql::Cell& cell : rows.cells) {
    const std::size_t content = content_size(cell);
    bytes +=
        kUsualMarkupBytes + content + (std::holds_alternative<sql::Bytes>(cell) ? content / 3 : 0);
  }
  return bytes;
}

// Returns false as soon as the limit is exceeded.
bool append_rows(std::string& out, const sql::Rows& rows, const ResultFormat& format) {
  // A string that grows copies all rows so far, and a large blob with them.
  if (const std::size_t size = out.size() + estimate_size(rows);
      !format.is_plain && size <= format.bytes_max)
    out.reserve(size);
  const std::size_t width = rows.columns.size();
  for (std::size_t first = 0; first < rows.cells.size(); first += width) {
    out += format.cursor_step ? R"({"type":"row","row":[)" : first == 0 ? "[" : ",[";
    for (const sql::Cell& cell : std::span(rows.cells).subspan(first, width)) {
      if (out.size() + content_size(cell) > format.bytes_max) return false;
      if (format.is_plain)
        std::visit(PlainValueWriter{out}, cell);
      else
        std::visit(ValueWriter{out, format.has_exact_text}, cell);
      out += ',';
    }
    out.back() = ']';
    if (format.cursor_step) out += "}\n";
    if (LOCKSTEP_BUG(cursor_drops_rows) && format.cursor_step) break;
  }
  return true;
}

// libSQL's native client remembers the last rowid that is not null, and uses a new stream for each
// write outside a transaction. The 0 of a stream that has inserted nothing must not overwrite it.
void append_counters(std::string& out, const sql::Counters& counters, const ResultFormat& format) {
  const bool has_rowid =
      counters.rows_affected != 0 && (counters.last_insert_id != 0 || !format.updates_or_deletes);
  out += R"("affected_row_count":)";
  out += std::to_string(counters.rows_affected);
  out += R"(,"last_insert_rowid":)";
  out += has_rowid ? '"' + std::to_string(counters.last_insert_id) + '"' : "null";
}

// DBeaver's driver takes `rows_written` for the number of changed rows.
bool append_plain_result(std::string& out, const sql::StatementOutcome& outcome,
                         const ResultFormat& format) {
  const auto* const rows = std::get_if<sql::Rows>(&outcome.result.outcome);
  out += R"({"results":{"columns":[)";
  for (std::size_t i = 0; rows != nullptr && i < rows->columns.size(); ++i)
    append_json_string(out += i == 0 ? "" : ",", rows->columns[i].name);
  out += R"(],"rows":[)";
  if (rows != nullptr && !append_rows(out, *rows, format)) return false;
  out += R"(],"rows_written":)" + std::to_string(outcome.counters.rows_affected) + "}}";
  return true;
}

void append_description(std::string& out, const sql::StatementDescription& description,
                        bool has_origins) {
  out += R"({"params":[)";
  for (const std::optional<std::string>& name : description.parameters) {
    out += &name == description.parameters.data() ? R"({"name":)" : R"(,{"name":)";
    if (name)
      append_json_string(out, *name);
    else
      out += "null";
    out += '}';
  }
  out += "],";
  append_columns(out, description.columns, has_origins ? description.origins : Origins());
  out += description.is_explain ? R"(,"is_explain":true)" : R"(,"is_explain":false)";
  out += description.is_read_only ? R"(,"is_readonly":true})" : R"(,"is_readonly":false})";
}

}  // namespace

std::optional<std::string> render_result(const sql::StatementOutcome& outcome,
                                         const ResultFormat& format) {
  std::string out;
  out.reserve(kUsualResultBytes);
  if (outcome.description) {
    append_description(out, *outcome.description, format.has_origins);
  } else if (format.is_plain) {
    if (!append_plain_result(out, outcome, format)) return std::nullopt;
  } else {
    const auto* const rows = std::get_if<sql::Rows>(&outcome.result.outcome);
    const auto& step = format.cursor_step;
    out += step ? R"({"type":"step_begin","step":)" + std::to_string(*step) + "," : "{";
    append_columns(out, rows != nullptr ? rows->columns : sql::Columns());
    out += step ? "}\n" : R"(,"rows":[)";
    if (rows != nullptr && format.wants_rows && !append_rows(out, *rows, format))
      return std::nullopt;
    out += step ? R"({"type":"step_end",)" : "],";
    append_counters(out, outcome.counters, format);
    out += step ? "}\n" : "}";
  }
  if (out.size() > format.bytes_max) return std::nullopt;
  return out;
}

void append_typed_value(std::string& out, const sql::Cell& cell, bool has_exact_text) {
  std::visit(ValueWriter{out, has_exact_text}, cell);
}

std::uint64_t weight_of(const sql::StatementOutcome& outcome) {
  if (const auto& description = outcome.description)
    return description->columns.bytes() + (description->parameters.size() * kBytesPerValue);
  const auto* const rows = std::get_if<sql::Rows>(&outcome.result.outcome);
  if (rows == nullptr) return 0;
  const std::size_t sampled = std::min(rows->cells.size(), kSampledCells());
  std::uint64_t bytes = 0;
  for (const sql::Cell& cell : std::span(rows->cells).first(sampled))
    bytes += kBytesPerValue + (2 * content_size(cell));
  return rows->columns.bytes() + (sampled == 0 ? 0 : bytes / sampled * rows->cells.size());
}

}  // namespace lockstep::api::hrana
