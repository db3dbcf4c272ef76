#include "sql/functions/call.h"

#include <fmt/format.h>

#include <cmath>

#include "sql/sandbox/bounded.h"

namespace lockstep::sql::functions {

std::string_view Call::text(int index) {
  sqlite3_value* const value = arguments_[index];
  if (type(index) == SQLITE_FLOAT) {
    std::string& digits = real_texts_.at(static_cast<std::size_t>(index));
    digits = fmt::format("{}", sqlite3_value_double(value));
    if (digits.find_first_not_of("-0123456789") == std::string::npos) digits += ".0";
    return digits;
  }
  const void* const bytes =
      type(index) == SQLITE_BLOB ? sqlite3_value_blob(value) : sqlite3_value_text(value);
  // SQLite fails the statement by itself if the cause is a lack of memory.
  if (bytes == nullptr) return "";
  return {static_cast<const char*>(bytes), static_cast<std::size_t>(sqlite3_value_bytes(value))};
}

bool Call::is_integer(int index) {
  return sqlite3_value_numeric_type(arguments_[index]) == SQLITE_INTEGER;
}

Result<std::int64_t> Call::integer(int index) {
  if (is_integer(index)) return sqlite3_value_int64(arguments_[index]);
  if (type(index) == SQLITE_FLOAT) {
    const double value = sqlite3_value_double(arguments_[index]);
    if (value == std::trunc(value) && std::abs(value) < 0x1p63)
      return static_cast<std::int64_t>(value);
  }
  return fail(Errc::invalid, fmt::format("argument {} must be an integer, but is {}", index + 1,
                                         excerpt(text(index))));
}

Result<double> Call::real(int index) {
  if (is_integer(index) || type(index) == SQLITE_FLOAT)
    return sqlite3_value_double(arguments_[index]);
  return fail(Errc::invalid, fmt::format("argument {} must be a number, but is {}", index + 1,
                                         excerpt(text(index))));
}

void Call::return_text(std::string_view value) {
  sqlite3_result_text64(context_, value.data(), value.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
}

char* Call::allocate_result(std::uint64_t bytes) {
  const int limit = sqlite3_limit(sqlite3_context_db_handle(context_), SQLITE_LIMIT_LENGTH, -1);
  if (bytes > static_cast<std::uint64_t>(limit)) {
    sqlite3_result_error_toobig(context_);
    return nullptr;
  }
  if (!charge(context_, bytes)) return nullptr;
  auto* const memory = static_cast<char*>(sqlite3_malloc64(bytes + 1));
  if (memory == nullptr) sqlite3_result_error_nomem(context_);
  return memory;
}

void Call::return_allocated(char* memory, std::uint64_t bytes, bool is_blob) {
  if (is_blob)
    sqlite3_result_blob64(context_, memory, bytes, &sqlite3_free);
  else
    sqlite3_result_text64(context_, memory, bytes, &sqlite3_free, SQLITE_UTF8);
}

void report_error(sqlite3_context* context, const char* name, std::string_view text) {
  sqlite3_result_error(context, fmt::format("{}(): {}", name, text).c_str(), -1);
}

std::string excerpt(std::string_view value) {
  constexpr std::size_t kBytesMax = 60;
  std::string shown = "'";
  for (const char c : value.substr(0, kBytesMax)) shown += c >= ' ' && c <= '~' ? c : '?';
  return shown + (value.size() > kBytesMax ? "...'" : "'");
}

}  // namespace lockstep::sql::functions
