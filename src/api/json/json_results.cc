#include "api/json/json_results.h"

#include <algorithm>

#include "api/text/go_format.h"
#include "base/bugs.h"
#include "base/instruments.h"
#include "base/utf8.h"

namespace lockstep::api {
namespace {

// A longer value is written in pieces of this length, which must hold any character of UTF-8.
constexpr Tunable<std::size_t> kPieceBytes{"json_value_chunk_bytes", 48U << 10U};

std::string_view long_bytes(const sql::Cell& cell) {
  if (const auto* text = std::get_if<std::string>(&cell)) return *text;
  if (const auto* blob = std::get_if<sql::Bytes>(&cell)) return blob->value;
  return {};
}

}  // namespace

Status ResultsWriter::append(const sql::CommandResult& part, Duration time, bool goes_on) {
  for (const auto& statement : part.statements) {
    const bool is_last = &statement == &part.statements.back();
    const Duration own = statement.time > Duration::zero() ? statement.time : time;
    TRY(append_one(statement, own, goes_on && is_last));
    TRY(drain_if_long());
  }
  return {};
}

Status ResultsWriter::append_one(const sql::StatementResult& result, Duration time, bool goes_on) {
  const auto* error = std::get_if<sql::SqlError>(&result.outcome);
  if (failed_) {
    failed_ = goes_on;
    return {};
  }
  if (table_ && error != nullptr) return fail_table(*error, goes_on);
  if (!table_) {
    if (!std::exchange(first_, false)) out_ += ',';
    begin_ = out_.size();
    first_member_ = true;
    out_ += '{';
  }
  if (const auto* rows = std::get_if<sql::Rows>(&result.outcome))
    return append_table(*rows, time, goes_on);
  if (const auto* counters = std::get_if<sql::Counters>(&result.outcome)) {
    append_counters(*counters, time);
  } else if (error != nullptr) {
    return append_error(*error);
  } else {
    // A comment: an empty result set.
    return append_table({}, time, false);
  }
  return {};
}

std::string& ResultsWriter::member(Member name) {
  return out_ += name.text(/*with_comma=*/!std::exchange(first_member_, false));
}

void ResultsWriter::append_time(Duration time) {
  if (!options_.timings || time == Duration::zero()) return;
  append_json_number(member("time"), static_cast<double>(time.count()) / 1e9);
}

void ResultsWriter::append_counters(const sql::Counters& counters, Duration time) {
  if (counters.last_insert_id != 0)
    member("last_insert_id") += std::to_string(counters.last_insert_id);
  if (counters.rows_affected != 0)
    member("rows_affected") += std::to_string(counters.rows_affected);
  append_time(time);
  if (options_.associative) member("rows") += "null";
  out_ += '}';
}

Status ResultsWriter::append_error(const sql::SqlError& error) {
  if (options_.associative && error.rows_wanted) member("rows") += "[]";
  member("error");
  TRY(append_text(error.text));
  out_ += '}';
  return {};
}

Status ResultsWriter::fail_table(const sql::SqlError& error, bool goes_on) {
  table_.reset();
  if (!begin_)
    return fail(Errc::unknown,
                "the statement failed after some of its rows were sent: " + error.text);
  out_.resize(*begin_);
  out_ += '{';
  first_member_ = true;
  failed_ = goes_on;
  return append_error(error);
}

Status ResultsWriter::append_table(const sql::Rows& rows, Duration time, bool goes_on) {
  Status done = table_ ? Status() : begin_table(rows);
  if (done) done = append_rows(rows);
  if (!done && done.error().code == Errc::refused)
    return fail_table({.text = std::move(done).error().text, .rows_wanted = true}, goes_on);
  if (done && !goes_on) end_table(time);
  return done;
}

// An array of the strings text(0), text(1), ..., one for each column.
template <class Text>
Status ResultsWriter::append_strings(Member name, Text text) {
  member(name) += '[';
  for (std::size_t i = 0; i < table_->width; ++i) {
    if (i > 0) out_ += ',';
    TRY(append_text(text(i)));
    TRY(drain_if_long());
  }
  out_ += ']';
  return {};
}

Status ResultsWriter::begin_table(const sql::Rows& rows) {
  OpenTable& table = table_.emplace();
  table.width = rows.columns.size();
  table.classes.reserve(table.width);
  for (std::size_t i = 0; i < table.width; ++i) {
    const ColumnClass first = classify_column(rows.columns[i].type);
    const bool is_declared = !rows.columns[i].type.empty();
    table.classes.push_back(
        {.first = first, .others = is_declared ? first : classify_column(shown_type(rows, i))});
  }
  if (options_.associative) {
    for (std::size_t i = 0; i < table.width; ++i) table.by_name[shown_name(rows, i)] = i;
    return append_types_by_name(rows);
  }
  if (table.width == 0) return {};
  TRY(append_strings("columns", [&](auto i) { return shown_name(rows, i); }));
  return append_strings("types", [&](auto i) { return shown_type(rows, i); });
}

std::string ResultsWriter::shown_name(const sql::Rows& rows, std::size_t column) const {
  const sql::Column& shown = rows.columns[column];
  if (!options_.qualify_columns || shown.table.empty()) return shown.name;
  return shown.table + "." + shown.name;
}

std::string_view ResultsWriter::shown_type(const sql::Rows& rows, std::size_t column) const {
  const std::string_view declared = rows.columns[column].type;
  if (!declared.empty() || column >= rows.cells.size()) return declared;
  const sql::Cell& first = rows.cells[column];
  if (options_.stored_values && std::holds_alternative<sql::Bytes>(first)) return "";
  return inferred_type(first);
}

Status ResultsWriter::append_types_by_name(const sql::Rows& rows) {
  if (table_->width > 0) {
    member("types");
    char before = '{';
    for (const auto& [name, i] : table_->by_name) {
      out_ += std::exchange(before, ',');
      TRY(append_text(name));
      out_ += ':';
      TRY(append_text(shown_type(rows, i)));
      TRY(drain_if_long());
    }
    out_ += '}';
  }
  member("rows") += '[';
  return {};
}

Status ResultsWriter::append_rows(const sql::Rows& rows) {
  const std::size_t width = table_->width;
  if (width == 0) return {};
  for (std::size_t cell = 0; cell + width <= rows.cells.size(); cell += width) {
    if (table_->has_rows) {
      out_ += ',';
    } else if (!options_.associative) {
      member("values") += '[';
    }
    TRY(append_row(rows, cell));
    table_->has_rows = true;
    TRY(drain_if_long());
  }
  return {};
}

Status ResultsWriter::append_row(const sql::Rows& rows, std::size_t first_cell) {
  const auto class_of = [this](std::size_t column) {
    const OpenTable::Classes& classes = table_->classes[column];
    return table_->has_rows ? classes.others : classes.first;
  };
  if (!options_.associative) {
    out_ += '[';
    for (std::size_t i = 0; i < table_->width; ++i) {
      if (i > 0) out_ += ',';
      TRY(append_value(rows.cells[first_cell + i], class_of(i)));
      if (i + 1 < table_->width) TRY(drain_if_long());
    }
    out_ += ']';
    return {};
  }
  char before = '{';
  for (const auto& [name, i] : table_->by_name) {
    out_ += std::exchange(before, ',');
    TRY(append_text(name));
    out_ += ':';
    TRY(append_value(rows.cells[first_cell + i], class_of(i)));
    TRY(drain_if_long());
  }
  out_ += '}';
  return {};
}

Status ResultsWriter::append_value(const sql::Cell& cell, ColumnClass column) {
  if (options_.stored_values) return append_stored_value(cell);
  const std::string_view bytes = long_bytes(cell);
  const bool is_blob = std::holds_alternative<sql::Bytes>(cell);
  const bool in_pieces =
      drain_ && bytes.size() > kPieceBytes() && (is_blob || column != ColumnClass::timestamp);
  if (!in_pieces)
    return append_cell(out_, cell, column,
                       options_.blob_array && !LOCKSTEP_BUG(blob_array_ignored));
  if (!is_blob || column == ColumnClass::text_like) return append_long(bytes, ValueForm::text);
  return append_long(bytes, options_.blob_array ? ValueForm::byte_array : ValueForm::base64);
}

Status ResultsWriter::append_stored_value(const sql::Cell& cell) {
  if (const auto* real = std::get_if<double>(&cell)) {
    append_stored_real(out_, *real);
    return {};
  }
  const auto* const text = std::get_if<std::string>(&cell);
  if (text != nullptr && is_valid_utf8(*text)) return append_text(*text);
  if (text == nullptr && !std::holds_alternative<sql::Bytes>(cell))
    return append_cell(out_, cell, ColumnClass::plain, false);
  out_ += text != nullptr ? R"({"text":)" : R"({"blob":)";
  TRY(append_long(long_bytes(cell), ValueForm::base64));
  out_ += '}';
  return {};
}

Status ResultsWriter::append_text(std::string_view text) {
  if (drain_ && text.size() > kPieceBytes()) return append_long(text, ValueForm::text);
  append_json_string(out_, text);
  return {};
}

Status ResultsWriter::append_long(std::string_view bytes, ValueForm form) {
  const bool is_array = form == ValueForm::byte_array;
  out_ += is_array ? '[' : '"';
  for (bool is_first = true; !bytes.empty(); is_first = false) {
    if (is_array && !is_first) out_ += ',';
    const std::size_t size = piece_length(bytes, kPieceBytes(), form);
    append_piece(out_, bytes.substr(0, size), form);
    bytes.remove_prefix(size);
    TRY(drain_if_long());
  }
  out_ += is_array ? ']' : '"';
  return {};
}

void ResultsWriter::end_table(Duration time) {
  if (options_.associative || table_->has_rows) out_ += ']';
  append_time(time);
  out_ += '}';
  table_.reset();
}

Status ResultsWriter::drain() {
  TRY(drain_(out_));
  if (out_.empty()) begin_.reset();
  return {};
}

}  // namespace lockstep::api
