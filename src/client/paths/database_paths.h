// Which paths lead to a cluster, and which files may stay local. `lockstep run` passes this to the
// library in variables, whose entries are separated by semicolons or line breaks:
//   LOCKSTEP_FILES=/srv/1/main.db=one:4001,two:4001,three:4001
//   LOCKSTEP_DATABASES=/srv/1/jobs.db=four:4001
//   LOCKSTEP_ALIASES=/srv/1/main.db=/srv/current/main.db;/srv/1/main.db=/srv/shared/main.db
//   LOCKSTEP_LOCAL=/srv/1/cache.db;/tmp/*
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/paths/address_list.h"

namespace lockstep::client {

inline constexpr char kFilesVariable[] = "LOCKSTEP_FILES";
inline constexpr char kDatabasesVariable[] = "LOCKSTEP_DATABASES";
inline constexpr char kAliasesVariable[] = "LOCKSTEP_ALIASES";
inline constexpr char kLocalVariable[] = "LOCKSTEP_LOCAL";
inline constexpr std::string_view kEntrySeparators = ";\n";

struct DatabasePath {
  // Ignores a name that it already has.
  void add_alias(std::string name);
  // Adds the places to which the names lead now, because a deploy may change their links.
  void add_resolved_aliases();
  // Returns where the first name whose folder still exists leads, or else `path`.
  [[nodiscard]] std::string place() const;
  // Returns where the name that leads to `opened` does, or "" if none does.
  [[nodiscard]] std::string place_of(const std::string& opened) const;
  [[nodiscard]] std::vector<std::string> names() const;

  std::string path;  // It is absolute, and so are the aliases.
  AddressList addresses;
  bool is_file = false;  // It is a marker file (marker.h), and not a directory.
  std::vector<std::string> aliases = {};
};

struct DatabasePaths {
  // `path` is absolute and has no symbolic link. In a pattern, * also matches a slash.
  [[nodiscard]] bool is_local(const std::string& path) const;

  std::vector<DatabasePath> databases;  // At least one.
  std::vector<std::string> local_patterns;
};

// The values of the variables.
struct PathVariables {
  std::string files = {};
  std::string databases = {};
  std::string aliases = {};  // An entry for an unknown path is ignored.
  std::string local = {};
};

// Reads no file.
Result<DatabasePaths> parse_database_paths(const PathVariables& variables);

// This process belongs to the command of `lockstep-sim test`.
bool is_under_simulator();

std::unexpected<Error> same_cluster_error(const std::string& first, const std::string& second);

}  // namespace lockstep::client
