// Turns the bytes of an SQL file, as editors and shells save it, into UTF-8. Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::api {

// Dumps of sqlite3, rqlite and Lockstep start with this line.
inline constexpr std::string_view kDumpFirstLine = "PRAGMA foreign_keys=OFF;";

// Removes a byte order mark, converts UTF-16, and restores the line ends of a dump that was
// converted to CRLF. Errc::invalid, with the text of a 400 response that names the cause: the bytes
// are another kind of file, are not UTF-8, or hold a zero byte, at which SQLite would stop reading.
Result<std::string> decode_sql_text(std::string_view bytes);

// Precondition: `code` is a Unicode scalar value.
void append_utf8(std::string& out, char32_t code);

}  // namespace lockstep::api
