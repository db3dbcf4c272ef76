// Gives a stored value the form in which the shell prints it.
#pragma once

#include <string_view>

#include "client/stream/value.h"
#include "shell/util/json.h"

namespace lockstep::shell {

// Whether a column of this type, or of none, shows a BLOB that is valid UTF-8 as text.
bool is_textual(std::string_view type);

// A REAL always has a point or an exponent. A BLOB that is not shown as text is in base64, or with
// `blob_array` a list of numbers.
Json cell_of(client::Value value, bool in_textual_column, bool blob_array);

}  // namespace lockstep::shell
