#include "sim/oracles/integrity.h"

#include <fmt/format.h>

#include <utility>

#include "sim/oracles/sqlite_file.h"

namespace lockstep::sim {

std::string integrity_error(std::string file) {
  SqliteFile plain(std::move(file));
  // Clients may have written rows with this PRAGMA.
  plain.rows("PRAGMA ignore_check_constraints=ON");
  const auto rows = plain.rows("PRAGMA integrity_check");
  if (!rows.empty()) return rows[0][0] == "ok" ? "" : rows[0][0];
  // The statement itself has failed, and only run() returns the message.
  const Status ran = plain.run("PRAGMA integrity_check");
  return ran ? "no result" : ran.error().text;
}

void judge_integrity(Violations& violations, TimePoint now, std::string file,
                     std::string_view what) {
  constexpr Rule kRule{"database fails integrity check"};
  violations.judged(kRule);
  if (const std::string error = integrity_error(std::move(file)); !error.empty())
    violations.report(now, kRule,
                      fmt::format("PRAGMA integrity_check of {} says: {:.400}", what, error));
}

}  // namespace lockstep::sim
