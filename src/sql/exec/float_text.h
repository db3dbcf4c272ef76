// How many significant digits a REAL keeps when SQLite converts it to TEXT. SQLite raised this from
// 15 to 17 in version 3.53. Lockstep keeps 15, because stored rows and indexes depend on it.
#pragma once

#include <sqlite3.h>

namespace lockstep::sql {

inline constexpr int kFloatDigits = 15;

// Returns false if this SQLite has no such setting. It then always keeps 15 digits.
inline bool set_float_digits(sqlite3* db, int digits = kFloatDigits) {
  // SQLITE_DBCONFIG_FP_DIGITS. The system's library may be newer than the header of the build.
  constexpr int kFpDigits = 1023;
  return sqlite3_db_config(db, kFpDigits, digits, static_cast<int*>(nullptr)) == SQLITE_OK;
}

}  // namespace lockstep::sql
