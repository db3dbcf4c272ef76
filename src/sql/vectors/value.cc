#include "sql/vectors/value.h"

#include "sql/vectors/text.h"

namespace lockstep::sql::vectors {

std::string_view content_of(sqlite3_value* value) {
  const int type = sqlite3_value_type(value);
  if (type != SQLITE_BLOB && type != SQLITE_TEXT) return "";
  const void* const bytes =
      type == SQLITE_BLOB ? sqlite3_value_blob(value) : sqlite3_value_text(value);
  if (bytes == nullptr) return "";
  return {static_cast<const char*>(bytes), static_cast<std::size_t>(sqlite3_value_bytes(value))};
}

Result<Vector> vector_of(sqlite3_value* value, std::string& storage, Type type_of_text) {
  const int type = sqlite3_value_type(value);
  if (type == SQLITE_BLOB) return parse_blob(content_of(value));
  if (type == SQLITE_NULL)
    return fail(Errc::invalid, "NULL is not a vector; leave such rows out with IS NOT NULL");
  if (type != SQLITE_TEXT)
    return fail(Errc::invalid, "a number is not a vector; give a blob, or a text such as '[1, 2]'");
  TRY_ASSIGN(const std::vector<double> elements, parse_text(content_of(value)));
  TRY_ASSIGN(storage, encode(elements, type_of_text));
  return parse_blob(storage);
}

}  // namespace lockstep::sql::vectors
