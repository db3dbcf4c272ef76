#include "client/paths/database_paths.h"

#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <climits>
#include <cstdlib>
#include <utility>

#include "client/paths/path_names.h"

namespace lockstep::client {
namespace {

// Resolves the longest start of an absolute pattern that names an existing file.
std::string without_links(const std::string& pattern) {
  std::array<char, PATH_MAX> resolved{};
  for (std::size_t end = pattern.size(); pattern.starts_with('/') && end > 0;
       end = pattern.rfind('/', end - 1)) {
    if (::realpath(pattern.substr(0, end).c_str(), resolved.data()) == nullptr) continue;
    std::string escaped;
    for (const char c : std::string_view(resolved[1] == '\0' ? "" : resolved.data()))
      (escaped += '\\') += c;
    return escaped + pattern.substr(end);
  }
  return pattern;
}

Status check_distinct(const DatabasePath& a, const DatabasePath& b) {
  if (a.path == b.path)
    return fail(Errc::invalid,
                "the path " + a.path + " is given twice. List all of its addresses in one place");
  const auto& hosts = a.addresses.hosts;
  if (std::ranges::find_first_of(hosts, b.addresses.hosts) != hosts.end())
    return same_cluster_error(a.path, b.path);
  return {};
}

Status add_databases(DatabasePaths& paths, std::string_view entries, bool are_files) {
  for (const std::string_view entry : split_list(entries, kEntrySeparators)) {
    const std::string database = "database " + std::to_string(paths.databases.size() + 1);
    const std::size_t equals = entry.find('=');
    if (!entry.starts_with('/') || equals == std::string_view::npos)
      return fail(Errc::invalid,
                  database + " must have the form PATH=ADDRESSES, with an absolute path");
    auto addresses = parse_address_list(entry.substr(equals + 1));
    if (!addresses) return fail(Errc::invalid, database + ": " + addresses.error().text);
    if (addresses->is_disposable && !are_files)
      return fail(Errc::invalid,
                  database + ": the option disposable works only with --file or LOCKSTEP_FILES");
    DatabasePath added{std::string(entry.substr(0, equals)), *std::move(addresses), are_files};
    if (are_files && added.path.ends_with('/'))
      return fail(Errc::invalid, database + " must be a file, but its path ends with a slash");
    for (const DatabasePath& earlier : paths.databases) TRY(check_distinct(earlier, added));
    paths.databases.push_back(std::move(added));
  }
  return {};
}

Status add_aliases(DatabasePaths& paths, std::string_view entries) {
  for (const std::string_view entry : split_list(entries, kEntrySeparators)) {
    const std::size_t equals = entry.find("=/");
    if (equals == std::string_view::npos)
      return fail(Errc::invalid, "an alias must have the form PATH=ALIAS, with absolute paths");
    for (DatabasePath& database : paths.databases)
      if (database.path == entry.substr(0, equals))
        database.add_alias(std::string(entry.substr(equals + 1)));
  }
  return {};
}

}  // namespace

std::unexpected<Error> same_cluster_error(const std::string& first, const std::string& second) {
  return fail(Errc::exists,
              first + " and " + second +
                  " lead to the same cluster, where their tables would mix. Give each a cluster of "
                  "its own, or keep one on this machine with --local");
}

void DatabasePath::add_alias(std::string name) {
  if (name != path && std::ranges::count(aliases, name) == 0) aliases.push_back(std::move(name));
}

void DatabasePath::add_resolved_aliases() {
  for (const std::string& name : names())
    if (auto resolved = resolve_links(name)) add_alias(*std::move(resolved));
}

std::string DatabasePath::place() const {
  for (const std::string& name : names())
    if (auto resolved = resolve_links(name)) return *std::move(resolved);
  return path;
}

std::string DatabasePath::place_of(const std::string& opened) const {
  for (const std::string& name : names())
    if (is_same_place(name, opened)) return resolve_links(name).value_or(name);
  return {};
}

std::vector<std::string> DatabasePath::names() const {
  std::vector<std::string> all = aliases;
  all.insert(all.begin(), path);
  return all;
}

bool DatabasePaths::is_local(const std::string& path) const {
  return std::ranges::any_of(local_patterns, [&](const std::string& pattern) {
    return ::fnmatch(without_links(pattern).c_str(), path.c_str(), 0) == 0;
  });
}

Result<DatabasePaths> parse_database_paths(const PathVariables& variables) {
  DatabasePaths paths;
  TRY(add_databases(paths, variables.files, true));
  TRY(add_databases(paths, variables.databases, false));
  TRY(add_aliases(paths, variables.aliases));
  if (paths.databases.empty())
    return fail(Errc::invalid, "no database was given. Name one as PATH=ADDRESSES");
  for (const std::string_view pattern : split_list(variables.local, kEntrySeparators)) {
    if (!pattern.starts_with('/') && !pattern.starts_with('*'))
      return fail(Errc::invalid, "the pattern \"" + std::string(pattern) +
                                     "\" for local files must start with / or *");
    paths.local_patterns.emplace_back(pattern);
  }
  return paths;
}

bool is_under_simulator() {
  return ::secure_getenv("LOCKSTEP_SIM_START") != nullptr;
}

}  // namespace lockstep::client
