#include "sql/fingerprint.h"

#include <fmt/format.h>
#include <sqlite3.h>
#include <sqlite3_shim.h>

#include "base/hash.h"

namespace lockstep::sql {

SqliteBuild sqlite_build() {
  SqliteBuild build{.version = sqlite3_libversion(),
                    .version_number = static_cast<std::uint32_t>(sqlite3_libversion_number()),
                    .source_id = sqlite3_sourceid(),
                    .package = lockstep_sqlite3_package,
                    .fingerprint = {},
                    .options = {}};
  std::uint64_t hash = hash64(build.source_id + build.package);
  for (int i = 0; const char* option = sqlite3_compileoption_get(i); ++i) {
    build.options.emplace_back(option);
    if (!build.options.back().starts_with("COMPILER=")) hash = hash64(option, hash);
  }
  build.fingerprint = fmt::format("{:016x}", hash);
  return build;
}

}  // namespace lockstep::sql
