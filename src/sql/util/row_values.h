// Values of the row at which one of our own statements stands.
#pragma once

#include <sqlite3.h>

#include <string>
#include <string_view>

namespace lockstep::sql {

// Up to the first NUL; "" for NULL.
inline std::string text_at(sqlite3_stmt* statement, int column) {
  const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(statement, column));
  return text == nullptr ? "" : text;
}

// Valid until the statement moves on.
inline std::string_view blob_at(sqlite3_stmt* statement, int column) {
  const auto* bytes = static_cast<const char*>(sqlite3_column_blob(statement, column));
  return {bytes, static_cast<std::size_t>(sqlite3_column_bytes(statement, column))};
}

}  // namespace lockstep::sql
