// SqliteFile: a database in memory on a bare SQLite connection. It makes the files that clients
// load and reads those that nodes export, without any of the product's backup or restore code.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

struct sqlite3;

namespace lockstep::sim {

// Each schema object, the rows of each table and the version numbers, as text under a name such as
// "rows of kv". The product's own tables are left out.
using Contents = std::map<std::string, std::string>;

// What a copy has to preserve (docs/operations/backup.md).
enum class Fidelity : std::uint8_t {
  file,  // Also every rowid, the statistics, and the tables in which virtual tables keep data.
  dump,
};

// Returns a description of the first difference, or "".
std::string contents_difference(const Contents& got, const Contents& expected);

class SqliteFile {
 public:
  // `bytes` is a database file in any journal mode, or empty for a new database.
  // Precondition: sql/ has set the library up, as it does when it opens its first database.
  explicit SqliteFile(std::string bytes = {});
  ~SqliteFile();
  SqliteFile(const SqliteFile&) = delete;
  SqliteFile& operator=(const SqliteFile&) = delete;

  // Runs statements until one fails. Errc::invalid has SQLite's message.
  Status run(const std::string& script);
  // The rows of one query as text. NULL is "", and a failure gives no rows.
  std::vector<std::vector<std::string>> rows(const std::string& query);
  // With `tables`, only those tables with their indexes and triggers.
  Contents contents(Fidelity fidelity, const std::vector<std::string>& tables = {});
  std::string bytes();
  [[nodiscard]] sqlite3* handle() const { return db_; }

 private:
  // The sorted rows with exact types and values, or the error.
  std::string exact_rows(const std::string& query);

  sqlite3* db_ = nullptr;
};

}  // namespace lockstep::sim
