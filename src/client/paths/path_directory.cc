#include "client/paths/path_directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <string_view>

#include "client/paths/marker.h"
#include "client/paths/marker_format.h"

namespace lockstep::client {
namespace {

constexpr char kNoticeName[] = "LOCKSTEP.txt";
constexpr std::string_view kNotice =
    "This directory stands for a database in a Lockstep cluster, and holds no data.\n"
    "A program reaches the database by opening this path under `lockstep run`.\n"
    "A copy of this directory is no backup, and deleting it does not empty the database.\n"
    "For a backup, use the command .backup of the shell `lockstep`.\n";

std::unexpected<Error> cannot_prepare(const std::string& path, int error) {
  return fail(Errc::io, "cannot create the directory " + path +
                            ", which stands for the cluster: " + std::strerror(error) +
                            ". Check that its parent exists, and that this user may write there");
}

bool is_sqlite_file(const std::string& path) {
  constexpr std::size_t kSignatureBytes = 16;
  struct stat found{};
  return ::stat(path.c_str(), &found) == 0 && S_ISREG(found.st_mode) &&
         file_starts_with(path, {kMarkerBytes, kSignatureBytes}).value_or(false);
}

std::unexpected<Error> refuse_file(const std::string& path) {
  if (Marker(path).is_present().value_or(false))
    return fail(Errc::exists, path +
                                  " is the marker that --file has made, and holds no data. Use "
                                  "--file or LOCKSTEP_FILES, or delete the marker");
  return fail(Errc::exists,
              path + " is a file, whose data the cluster would hide. " + kHowToLoadFile);
}

}  // namespace

Status prepare_directory(const std::string& path) {
  const std::string notice = path + '/' + kNoticeName;
  struct stat found{};
  const bool is_prepared = ::stat(notice.c_str(), &found) == 0;
  if (!is_prepared && ::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST)
    return cannot_prepare(path, errno);
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir(path.c_str()), ::closedir);
  if (!directory && errno == ENOTDIR) return refuse_file(path);
  if (!directory) return cannot_prepare(path, errno);
  while (const dirent* const entry = ::readdir(directory.get())) {
    const std::string name = entry->d_name;
    if (name == kNoticeName || (name.starts_with('.') && !is_sqlite_file(path + '/' + name)))
      continue;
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
