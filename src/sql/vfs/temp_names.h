// Recognises SQLite's temporary files by name, for code outside sql/. That code cannot include
// temp_files.h, which needs sqlite3.h.
#pragma once

#include <string_view>

namespace lockstep::sql {

[[nodiscard]] bool is_temp_file_name(std::string_view name);

}  // namespace lockstep::sql
