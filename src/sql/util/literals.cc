#include "sql/util/literals.h"

#include <sqlite3.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <limits>

#include "base/utf8.h"

namespace lockstep::sql {
namespace {

void append_hex(std::string& out, std::string_view bytes) {
  constexpr char kDigits[] = "0123456789ABCDEF";
  out += "X'";
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    out += kDigits[byte >> 4];
    out += kDigits[byte & 0xf];
  }
  out += '\'';
}

// Far from 1, SQLite reads some numbers as their neighbours, however many digits it is given.
bool is_read_as(sqlite3* db, const char* text, double value) {
  if (value == 0 || (std::abs(value) >= 1e-20 && std::abs(value) <= 1e20)) return true;
  sqlite3_stmt* cast = nullptr;
  const bool is_same =
      sqlite3_prepare_v2(db, "SELECT CAST(? AS REAL)", -1, &cast, nullptr) == SQLITE_OK &&
      sqlite3_bind_text(cast, 1, text, -1, SQLITE_STATIC) == SQLITE_OK &&
      sqlite3_step(cast) == SQLITE_ROW && sqlite3_column_double(cast, 0) == value;
  sqlite3_finalize(cast);
  return is_same;
}

// An integer times a power of two, of which nothing is rounded.
std::string as_product(double value) {
  constexpr int kLowestPower = -1074;
  int power = 0;
  std::frexp(value, &power);
  power = std::max(power - std::numeric_limits<double>::digits, kLowestPower);
  const auto whole = static_cast<std::int64_t>(std::ldexp(value, -power));
  return std::to_string(whole) + "*pow(2," + std::to_string(power) + ')';
}

// As quote() writes it, but that keeps neither -0.0 nor the infinities.
void append_real(std::string& out, sqlite3* db, double value) {
  if (std::isinf(value)) {
    out += value < 0 ? "-9.0e+999" : "9.0e+999";
    return;
  }
  if (value == 0 && std::signbit(value)) {
    out += "-0.0";
    return;
  }
  char text[64];
  sqlite3_snprintf(sizeof text, text, "%!.15g", value);
  double again = 0;
  const std::string_view digits(text);
  std::from_chars(digits.data(), digits.data() + digits.size(), again);
  if (again != value) sqlite3_snprintf(sizeof text, text, "%!.20e", value);
  out += is_read_as(db, text, value) ? text : as_product(value);
}

}  // namespace

void append_literal(std::string& out, std::string_view text) {
  // SQLite ends a literal at a NUL, and requests are JSON.
  if (text.find('\0') != std::string_view::npos || !is_valid_utf8(text)) {
    out += "CAST(";
    append_hex(out, text);
    out += " AS TEXT)";
    return;
  }
  out += '\'';
  for (const char c : text) out.append(c == '\'' ? 2 : 1, c);
  out += '\'';
}

void append_literal(std::string& out, sqlite3_stmt* row, int column) {
  const auto bytes = [row, column](const void* begin) {
    return std::string_view(static_cast<const char*>(begin),
                            static_cast<std::size_t>(sqlite3_column_bytes(row, column)));
  };
  switch (sqlite3_column_type(row, column)) {
    case SQLITE_INTEGER:
      out += std::to_string(sqlite3_column_int64(row, column));
      return;
    case SQLITE_FLOAT:
      return append_real(out, sqlite3_db_handle(row), sqlite3_column_double(row, column));
    case SQLITE_TEXT:
      return append_literal(out, bytes(sqlite3_column_text(row, column)));
    case SQLITE_BLOB:
      return append_hex(out, bytes(sqlite3_column_blob(row, column)));
    default:
      out += "NULL";
  }
}

}  // namespace lockstep::sql
