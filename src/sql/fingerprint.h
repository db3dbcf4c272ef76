// Describes the SQLite in this program, for -version, /status and /metrics. The members of a
// cluster may differ in all of it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace lockstep::sql {

struct SqliteBuild {
  std::string version;               // such as 3.53.4
  std::uint32_t version_number = 0;  // such as 3053004
  std::string source_id;             // SQLite's own name of its source
  std::string package;               // Debian's version, such as 3.53.4-2; or "local" or "system"
  std::string fingerprint;           // a hash of the source id, the package and the options
  std::vector<std::string> options;  // as PRAGMA compile_options has them
};
SqliteBuild sqlite_build();

}  // namespace lockstep::sql
