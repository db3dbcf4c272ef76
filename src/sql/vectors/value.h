// Reads vectors from SQL values.
#pragma once

#include <sqlite3.h>

#include <string>
#include <string_view>

#include "base/result.h"
#include "sql/vectors/blob.h"

namespace lockstep::sql::vectors {

// The bytes of a blob, or the UTF-8 of a text. Any other value has none. Nor has one that finds no
// memory, for which SQLite fails the statement by itself.
std::string_view content_of(sqlite3_value* value);

// The result points into a blob. A text is encoded with `type_of_text`, and the result points into
// `storage`. Any other value is an error.
Result<Vector> vector_of(sqlite3_value* value, std::string& storage, Type type_of_text = Type::f32);

}  // namespace lockstep::sql::vectors
