// Which SQL may succeed under two versions of SQLite and yet store different rows. rqlite 7 to 10
// have had many versions, and its log holds statements, not their effects. The rules look at words
// alone and err on the side of a doubt. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::migration {

// Whether two SQLITE_VERSION_NUMBERs differ at most in their patch level. 0 means unknown.
bool is_same_sqlite(std::uint32_t one, std::uint32_t other);

// The significant digits that this version keeps when it converts a REAL to TEXT. Lockstep keeps
// those of version 0 (sql/exec/float_text.h).
inline int float_digits_of(std::uint32_t sqlite_version) {
  return sqlite_version >= 3'053'000 ? 17 : 15;
}

// What in this text, of statements or of a schema object, may give another result here than in
// rqlite, such as "calls round()". Empty if there is nothing.
std::string version_risk(std::string_view sql, bool same_sqlite);

}  // namespace lockstep::migration
