#include "shell/util/side_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <vector>

#include "shell/util/input_file.h"

namespace lockstep::shell {
namespace {

// SQLite locks these bytes of the main file. A connection in WAL mode does so while it is open.
constexpr off_t kLockRangeStart = 0x40000000;
constexpr off_t kLockRangeBytes = 512;

bool path_exists(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

std::vector<std::string> names_of_database(const std::string& path) {
  std::error_code problem;
  if (!std::filesystem::is_symlink(path, problem)) return {path};
  const std::string target = std::filesystem::canonical(path, problem).string();
  if (problem) return {path};
  return {target, path};
}

Status check_side_file(const std::string& path, const std::string& side, bool is_journal) {
  if (!path_exists(side)) return {};
  TRY_ASSIGN(InputFile file, InputFile::open(side));
  TRY_ASSIGN(const std::string_view head, file.next());
  // journal_mode=TRUNCATE empties a finished journal, and PERSIST zeroes its header.
  if (head.empty() || (is_journal && head.front() == '\0')) return {};
  return fail(Errc::invalid,
              path +
                  (is_journal ? " may hold half of a transaction, because " + side + " is not empty"
                              : " may lack committed data, because " + side + " is not empty") +
                  "; make a consistent copy with sqlite3 \"file:FILE?mode=rw\" \".backup COPY\" "
                  "and use the copy");
}

bool is_locked(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) return false;
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  lock.l_start = kLockRangeStart;
  lock.l_len = kLockRangeBytes;
  const bool locked = ::fcntl(descriptor, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  ::close(descriptor);
  return locked;
}

}  // namespace

Status check_self_contained(const std::string& path) {
  std::vector<std::string> names = names_of_database(path);
  for (const std::string& name : names_of_database(path)) {
    // `gzip app.db` removes app.db and leaves its side files behind.
    const std::string unzipped = name.ends_with(".gz") ? name.substr(0, name.size() - 3) : name;
    if (!path_exists(unzipped)) names.push_back(unzipped);
  }
  for (const std::string& name : names) {
    for (const char* compressed : {"", ".gz"}) {
      if (*compressed != '\0' && path_exists(name)) continue;
      TRY(check_side_file(path, name + "-journal" + compressed, true));
      TRY(check_side_file(path, name + "-wal" + compressed, false));
    }
  }
  return {};
}

bool is_database_file(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return false;
  std::string head(kSqliteHeader.size(), ' ');
  std::ifstream(path, std::ios::binary)
      .read(head.data(), static_cast<std::streamsize>(head.size()));
  return head == kSqliteHeader;
}

Status replace_database(const std::string& path, const std::function<Status()>& replace) {
  if (is_locked(path))
    return fail(Errc::busy, "cannot replace " + path +
                                ": another program has this database open; close it there, or "
                                "choose another file name");
  // The side files are renamed first, so that a crash never leaves them beside the new file and a
  // failure can put them back.
  const auto aside = [](const std::string& side) { return side + ".part"; };
  std::vector<std::string> moved;
  Status status;
  for (const std::string& name : names_of_database(path)) {
    for (const char* suffix : {"-journal", "-wal", "-shm"}) {
      const std::string side = name + suffix;
      if (!status || !path_exists(side)) continue;
      if (std::rename(side.c_str(), aside(side).c_str()) == 0) {
        moved.push_back(side);
      } else {
        status = fail(Errc::io, "cannot remove " + side + ": " + std::strerror(errno));
      }
    }
  }
  if (status) status = replace();
  for (const std::string& side : moved) {
    if (status) {
      (void)::unlink(aside(side).c_str());
    } else {
      (void)std::rename(aside(side).c_str(), side.c_str());
    }
  }
  return status;
}

}  // namespace lockstep::shell
