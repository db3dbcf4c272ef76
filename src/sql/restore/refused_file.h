// The first check of an uploaded database file, which the API makes before it replicates anything.
// It is apart from loader.h, which needs sqlite3.h.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sql {

// Why the bytes cannot be a database file, as far as its beginning and its length tell.
std::optional<std::string> refused_file(std::string_view bytes);

}  // namespace lockstep::sql
