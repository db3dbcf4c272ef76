#include "sql/util/literals.h"

#include <fmt/format.h>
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

// SQLite ends a literal at a NUL, and requests are JSON.
bool fits_in_quotes(std::string_view text) {
  return !text.contains('\0') && is_valid_utf8(text);
}

void append_cast(std::string& out, std::string_view text) {
  out += "CAST(";
  append_hex(out, text);
  out += " AS TEXT)";
}

// Far from 1, SQLite reads some numbers as their neighbours, however many digits it is given.
bool is_read_as(sqlite3* db, const char* text, double value) {
  if (value == 0 || (std::abs(value) >= 1e-20 && std::abs(value) <= 1e20)) return true;
  // The reader may be an older SQLite, which errs here even where this one does not.
  if (std::abs(value) < 1e-80 || std::abs(value) > 1e80) return false;
  sqlite3_stmt* cast = nullptr;
  const bool is_same =
      sqlite3_prepare_v2(db, "SELECT CAST(? AS REAL)", -1, &cast, nullptr) == SQLITE_OK &&
      sqlite3_bind_text(cast, 1, text, -1, SQLITE_STATIC) == SQLITE_OK &&
      sqlite3_step(cast) == SQLITE_ROW && sqlite3_column_double(cast, 0) == value;
  sqlite3_finalize(cast);
  return is_same;
}

// Older versions of SQLite round a decimal twice, first to 64 bits, and so misread about one in
// 4,000. Fifteen digits are therefore enough only if they allow for a relative error of 2^-61.
bool fits_15_digits(double value) {
  if (value == 0) return true;
  const std::string text = fmt::format("{:.14e}", std::abs(value)).erase(1, 1);
  const std::int64_t digits = std::stoll(text);
  const int exponent = std::stoi(text.substr(text.find('e') + 1)) - 14;
  const auto rounds_to_value = [&](std::int64_t whole, std::int64_t millionths) {
    const std::string near = fmt::format("{}.{:06}e{}", whole, millionths, exponent);
    double read = 0;
    std::from_chars(near.data(), near.data() + near.size(), read);
    return read == std::abs(value);
  };
  constexpr std::int64_t kMillion = 1'000'000;
  const std::int64_t error = digits / ((std::int64_t{1} << 61) / kMillion);
  return rounds_to_value(digits, error) && rounds_to_value(digits - 1, kMillion - error);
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
  if (again != value || !fits_15_digits(value))
    sqlite3_snprintf(sizeof text, text, "%!.20e", value);
  out += is_read_as(db, text, value) ? text : as_product(value);
}

// The sqlite3 shell drops a carriage return at the end of a line, even inside a literal, and other
// programs turn it into a line feed.
void append_text_value(std::string& out, std::string_view text) {
  if (!text.contains('\r')) return append_literal(out, text);
  const std::string mark = text.contains("\\r") ? "\\015" : "\\r";
  if (text.contains(mark) || !fits_in_quotes(text)) return append_cast(out, text);
  std::string marked;
  for (const char c : text) c == '\r' ? marked += mark : marked += c;
  out += "replace(";
  append_literal(out, marked);
  out += ",'" + mark + "',char(13))";
}

}  // namespace

void append_literal(std::string& out, std::string_view text) {
  if (!fits_in_quotes(text)) return append_cast(out, text);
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
      return append_text_value(out, bytes(sqlite3_column_text(row, column)));
    case SQLITE_BLOB:
      return append_hex(out, bytes(sqlite3_column_blob(row, column)));
    default:
      out += "NULL";
  }
}

}  // namespace lockstep::sql
