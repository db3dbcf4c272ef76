// Turns a statement into a text without its values, so that statistics can group by it and show it.
//
// Literals and parameters become `?`, comments and runs of white space one space, and the lists
// after IN and VALUES `(...)`. Names of savepoints and the arguments of PRAGMA, ATTACH, VACUUM and
// virtual tables are hidden too. docs/reference/statement-statistics.md has examples.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace lockstep::sql {

class Normalizer {
 public:
  // A longer text ends with "..." after the last token that fits.
  static constexpr std::size_t kBytesMax = 256U << 10U;

  // `sql` may be any text, and ends with a NUL. The result is valid until the next call.
  //
  // SQLite reads a word in double quotes as a string if it names no column. Such a word is kept
  // only where the grammar allows no string, or if it is among `names`, each of which ends with a
  // NUL.
  std::string_view normalize(const char* sql, std::string_view names = {});

 private:
  std::string buffer_ = std::string(4096, ' ');  // It grows when a text needs that.
};

}  // namespace lockstep::sql
