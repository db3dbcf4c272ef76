#include "client/stream/database_paths.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <utility>

namespace lockstep::client {
namespace {

constexpr char kNoticeName[] = "LOCKSTEP.txt";
constexpr std::string_view kNotice =
    "This directory stands for a database in a Lockstep cluster, and holds no data.\n"
    "A program reaches the database by opening this path under `lockstep run`.\n"
    "A copy of this directory is no backup, and deleting it does not empty the database.\n"
    "For a backup, use the command .backup of the shell `lockstep`.\n";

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

std::unexpected<Error> cannot_prepare(const std::string& path, int error) {
  return fail(Errc::io, "cannot create the directory " + path +
                            ", which stands for the cluster: " + std::strerror(error) +
                            ". Check that its parent exists, and that this user may write there");
}

}  // namespace

std::unexpected<Error> same_cluster_error(const std::string& first, const std::string& second) {
  return fail(Errc::exists,
              first + " and " + second +
                  " lead to the same cluster, where their tables would mix. Give each a cluster of "
                  "its own, or keep one on this machine with --local");
}

bool DatabasePaths::is_local(const std::string& path) const {
  return std::ranges::any_of(local_patterns, [&](const std::string& pattern) {
    return ::fnmatch(without_links(pattern).c_str(), path.c_str(), 0) == 0;
  });
}

Result<DatabasePaths> parse_database_paths(std::string_view databases, std::string_view local) {
  DatabasePaths paths;
  for (const std::string_view entry : split_list(databases, kEntrySeparators)) {
    const std::string database = "database " + std::to_string(paths.databases.size() + 1);
    const std::size_t equals = entry.find('=');
    if (!entry.starts_with('/') || equals == std::string_view::npos)
      return fail(Errc::invalid,
                  database + " must have the form PATH=ADDRESSES, with an absolute path");
    auto addresses = parse_address_list(entry.substr(equals + 1));
    if (!addresses) return fail(Errc::invalid, database + ": " + addresses.error().text);
    DatabasePath added{std::string(entry.substr(0, equals)), *std::move(addresses)};
    for (const DatabasePath& earlier : paths.databases) TRY(check_distinct(earlier, added));
    paths.databases.push_back(std::move(added));
  }
  if (paths.databases.empty())
    return fail(Errc::invalid, "no database was given. Name one as PATH=ADDRESSES");
  for (const std::string_view pattern : split_list(local, kEntrySeparators)) {
    if (!pattern.starts_with('/') && !pattern.starts_with('*'))
      return fail(Errc::invalid, "the pattern \"" + std::string(pattern) +
                                     "\" for local files must start with / or *");
    paths.local_patterns.emplace_back(pattern);
  }
  return paths;
}

Status prepare_directory(const std::string& path) {
  const std::string notice = path + '/' + kNoticeName;
  struct stat found{};
  const bool is_prepared = ::stat(notice.c_str(), &found) == 0;
  if (!is_prepared && ::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST)
    return cannot_prepare(path, errno);
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir(path.c_str()), ::closedir);
  if (!directory && errno == ENOTDIR)
    return fail(Errc::exists,
                path +
                    " is a file, whose data the cluster would hide. Stop the programs that use it, "
                    "and copy it with `sqlite3 'file:FILE?mode=rw' '.backup copy.db'`. "
                    "Load the copy with `lockstep -e '.restore copy.db' ADDRESS`, which replaces "
                    "the cluster's data. Then move the file away");
  if (!directory) return cannot_prepare(path, errno);
  while (const dirent* const entry = ::readdir(directory.get())) {
    const std::string name = entry->d_name;
    if (name.starts_with('.') || name == kNoticeName) continue;
    if (!is_prepared)
      return fail(Errc::exists, path +
                                    " is a directory with other files. Give the path of the "
                                    "database file that the program opens");
    // `cp backup.db PATH` succeeds, and the program would go on as if it had been restored.
    return fail(Errc::exists,
                path + " stands for a cluster, so copying " + name +
                    " there has restored nothing. Move that file out of the directory. To restore "
                    "it, run `lockstep -e '.restore FILE' ADDRESS`");
  }
  if (is_prepared) return {};
  // Processes that start together write the same bytes.
  const int file = ::open(notice.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0666);
  if (file < 0) return cannot_prepare(path, errno);
  const int error = ::write(file, kNotice.data(), kNotice.size()) < 0 ? errno : 0;
  ::close(file);
  if (error != 0) return cannot_prepare(path, error);
  return {};
}

}  // namespace lockstep::client
