// Which paths lead to a cluster, and which files may stay local. `lockstep run` passes this to the
// library in two variables, whose entries are separated by semicolons or line breaks:
//   LOCKSTEP_DATABASES=/srv/app/main.db=one:4001,two:4001,three:4001
//   LOCKSTEP_LOCAL=/srv/app/cache.db;/tmp/*
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/stream/address_list.h"

namespace lockstep::client {

inline constexpr char kDatabasesVariable[] = "LOCKSTEP_DATABASES";
inline constexpr char kLocalVariable[] = "LOCKSTEP_LOCAL";
inline constexpr std::string_view kEntrySeparators = ";\n";

struct DatabasePath {
  std::string path;  // It is absolute.
  AddressList addresses;
};

struct DatabasePaths {
  // `path` is absolute and has no symbolic link. In a pattern, * also matches a slash.
  [[nodiscard]] bool is_local(const std::string& path) const;

  std::vector<DatabasePath> databases;  // At least one.
  std::vector<std::string> local_patterns;
};

// Takes the values of the two variables, and reads no file.
Result<DatabasePaths> parse_database_paths(std::string_view databases, std::string_view local);

// Makes `path` a directory with one file that explains it, unless it already is one. Another SQLite
// cannot open that, and reading, writing or deleting it as a file fails. A file in its place or
// inside it is refused and left alone. Hidden files inside it are ignored.
Status prepare_directory(const std::string& path);

std::unexpected<Error> same_cluster_error(const std::string& first, const std::string& second);

}  // namespace lockstep::client
