#include "api/json/json_value.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "api/json/json_response.h"
#include "api/text/go_format.h"
#include "api/text/go_time.h"
#include "base/base64.h"

namespace lockstep::api {
namespace {

void append_integer(std::string& out, std::int64_t value) {
  char buffer[24];
  const auto end = std::to_chars(buffer, buffer + sizeof buffer, value);
  out += std::string_view(buffer, end.ptr);
}

void append_byte_array(std::string& out, std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    if (at > 0) out += ',';
    append_integer(out, static_cast<unsigned char>(bytes[at]));
  }
}

struct CellWriter {
  std::string& out;
  ColumnClass column;
  bool blob_array;

  Status operator()(wire::Null) {
    out += "null";
    return {};
  }
  Status operator()(std::int64_t value) {
    if (column == ColumnClass::boolean) {
      out += value > 0 ? "true" : "false";
    } else if (column == ColumnClass::timestamp) {
      TRY_ASSIGN(const std::string text, timestamp_from_integer(value));
      append_json_string(out, text);
    } else {
      append_integer(out, value);
    }
    return {};
  }
  Status operator()(double value) {
    if (!std::isfinite(value)) {
      return fail(Errc::invalid,
                  std::string("json: error calling MarshalJSON for type *http.DBResults: json: "
                              "unsupported value: ") +
                      (std::isnan(value) ? "NaN"
                       : value > 0       ? "+Inf"
                                         : "-Inf"));
    }
    append_json_number(out, value);
    return {};
  }
  Status operator()(const std::string& value) {
    if (column == ColumnClass::timestamp) {
      TRY_ASSIGN(const std::string text, timestamp_from_text(value));
      append_json_string(out, text);
    } else {
      append_json_string(out, value);
    }
    return {};
  }
  Status operator()(const sql::Bytes& value) {
    if (column == ColumnClass::text_like) {
      append_json_string(out, value.value);
    } else if (blob_array) {
      out += '[';
      append_byte_array(out, value.value);
      out += ']';
    } else {
      out += '"';
      append_base64(out, value.value);
      out += '"';
    }
    return {};
  }
};

struct TypeNamer {
  std::string_view operator()(wire::Null) { return ""; }
  std::string_view operator()(std::int64_t) { return "integer"; }
  std::string_view operator()(double) { return "real"; }
  std::string_view operator()(const std::string&) { return "text"; }
  // A BLOB of a column without a declared type is shown as a string.
  std::string_view operator()(const sql::Bytes&) { return "text"; }
};

}  // namespace

ColumnClass classify_column(std::string_view type) {
  if (type == "integer") return ColumnClass::plain;  // the most common one
  if (type == "boolean") return ColumnClass::boolean;
  if (type == "date" || type == "datetime" || type == "timestamp") return ColumnClass::timestamp;
  if (type.empty() || type == "text" || type == "json") return ColumnClass::text_like;
  constexpr std::string_view kPrefixes[] = {"varchar",          "varying character", "nchar",
                                            "native character", "nvarchar",          "clob"};
  const auto begins_type = [type](std::string_view prefix) { return type.starts_with(prefix); };
  return std::ranges::any_of(kPrefixes, begins_type) ? ColumnClass::text_like : ColumnClass::plain;
}

std::string_view inferred_type(const sql::Cell& cell) {
  return std::visit(TypeNamer{}, cell);
}

std::size_t piece_length(std::string_view bytes, std::size_t size, ValueForm form) {
  if (size >= bytes.size()) return bytes.size();
  if (form != ValueForm::text) return size - size % 3;
  // Not in the middle of a character, which has at most three bytes behind its first.
  const auto continues = [&](std::size_t at) {
    return (static_cast<unsigned char>(bytes[at]) & 0xc0) == 0x80;
  };
  for (std::size_t end = size; end >= size - 3; --end)
    if (!continues(end)) return end;
  return size;
}

void append_piece(std::string& out, std::string_view piece, ValueForm form) {
  switch (form) {
    case ValueForm::text:
      return append_json_text(out, piece);
    case ValueForm::base64:
      return append_base64(out, piece);
    case ValueForm::byte_array:
      return append_byte_array(out, piece);
  }
}

Status append_cell(std::string& out, const sql::Cell& cell, ColumnClass column, bool blob_array) {
  return std::visit(CellWriter{out, column, blob_array}, cell);
}

// SQLite turns NaN into NULL.
void append_stored_real(std::string& out, double value) {
  const std::size_t start = out.size();
  if (std::isfinite(value))
    append_json_number(out, value);
  else
    out += value < 0 ? "-1e999" : "1e999";
  if (out.find_first_of(".e", start) == std::string::npos) out += ".0";
}

}  // namespace lockstep::api
