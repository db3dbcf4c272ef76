// BackupOracle: every backup that a client received must hold the committed state at one index of
// its window. The oracle collects the backups during the run. At the end it applies the committed
// log to an empty database, and lets plain SQLite compare. It checks /db/hash in the same pass.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/rng.h"
#include "sim/oracles/entry_lineage.h"
#include "sim/oracles/sqlite_file.h"
#include "sim/oracles/violation.h"
#include "sql/database.h"

namespace lockstep::sim {

// The options of GET /db/backup that decide the content.
struct BackupForm {
  enum class Format : std::uint8_t { binary, rollback_journal, vacuum, sql };
  Format format = Format::binary;
  bool compress = false;
  bool is_plain = false;                 // Only with Format::vacuum.
  std::vector<std::string> tables = {};  // Only with Format::sql.

  static BackupForm draw(Rng& rng);
  [[nodiscard]] std::string target() const;  // It ends with a parameter.
  [[nodiscard]] Fidelity fidelity() const {
    return format == Format::sql ? Fidelity::dump : Fidelity::file;
  }
  // Returns the database file that a response body stands for. Errc::corrupt: it is not of this
  // form, or plain SQLite cannot use it.
  [[nodiscard]] Result<std::string> database_in(std::string body) const;
  // What that file must hold if it is a backup of the database file `state`.
  [[nodiscard]] Contents contents_for(const std::string& state) const;
};

// These use zlib directly. Errc::corrupt: `packed` is not one whole gzip member.
std::string gzip_of(std::string_view plain);
Result<std::string> gunzip_of(std::string_view packed);

class BackupOracle {
 public:
  struct Backup {
    std::string request;  // For the report.
    BackupForm form;
    std::string body;
    LogIndex oldest;  // The window includes both ends.
    LogIndex newest;
  };

  void add(Backup backup) { backups_.push_back(std::move(backup)); }
  void add_hash(LogIndex index, std::string hash) { hashes_.emplace(index, std::move(hash)); }
  void judge(Violations& violations, TimePoint now, const EntryAt& log,
             const sql::DatabaseOptions& options) const;

 private:
  std::vector<Backup> backups_;
  std::multimap<LogIndex, std::string> hashes_;
};

}  // namespace lockstep::sim
