// Syntax errors in JSON that a person wrote, reported with their position and likely cause. The
// messages never quote the text, because a configuration file may hold passwords.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::api {

// "line 2, column 9: ...", for a parser that stopped at byte `offset` of `text`.
std::string explain_json_error(std::string_view text, std::size_t offset);

// Checks that a small file or request body is one JSON value in UTF-8, and returns it without its
// byte order mark. boost::json::parse() accepts the result. Errc::invalid otherwise.
Result<std::string_view> checked_json(std::string_view text);

// Errc::invalid if an object in `json`, a result of checked_json(), has a key twice. The parser
// would keep only the last value.
Status check_unique_keys(std::string_view json);

}  // namespace lockstep::api
