// Converts values between SQLite and the client, exactly and whatever the program's locale is.
#pragma once

#include <optional>

#include "client/stream/value.h"
#include "handles.h"

namespace lockstep::library {

// Returns nothing for a pointer.
std::optional<client::Value> value_of(sqlite3_value* argument);
// The cell points into `value`.
Cell cell_of(const client::Value& value);

}  // namespace lockstep::library
