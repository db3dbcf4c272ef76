// sqlite3_open() and its variants, which choose between a cluster and a local database.
#include <dlfcn.h>
#include <gnu/libc-version.h>

#include <algorithm>
#include <climits>
#include <exception>
#include <memory>
#include <string>
#include <string_view>

#include "connection.h"
#include "marker_watch.h"
#include "process.h"
#include "sqlite_shell.h"

namespace lockstep::library {
namespace {

using SqliteText = std::unique_ptr<char, void (*)(void*)>;
constexpr int kDefaultOpenFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE;

#ifdef SQLITE_DBCONFIG_FP_DIGITS
// Returns the version of the library that this one replaces, which lies beside the C library.
int system_sqlite_version() {
  Dl_info libc{};
  if (::dladdr(::gnu_get_libc_version(), &libc) == 0) return 0;
  std::string path = libc.dli_fname;
  path.replace(path.rfind('/') + 1, std::string::npos, "libsqlite3.so.0");
  void* const system = ::dlopen(path.c_str(), RTLD_LAZY | RTLD_LOCAL);
  if (system == nullptr) return 0;
  const auto version_of = reinterpret_cast<int (*)()>(::dlsym(system, "sqlite3_libversion_number"));
  const int version = version_of != nullptr ? version_of() : 0;
  ::dlclose(system);
  return version;
}
#endif

// SQLite 3.52 began to convert reals to text with 17 digits, which would change 0.1 + 0.2.
void keep_system_digits([[maybe_unused]] sqlite3* db) {
#ifdef SQLITE_DBCONFIG_FP_DIGITS
  static const bool is_older = system_sqlite_version() < 3'052'000;
  if (is_older) local_sqlite3_db_config(db, SQLITE_DBCONFIG_FP_DIGITS, 15, nullptr);
#endif
}

int open_in_memory(sqlite3** db, int flags) {
  constexpr int kKept = SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_FULLMUTEX | SQLITE_OPEN_EXRESCODE;
  return local_sqlite3_open_v2(":memory:", db, kDefaultOpenFlags | (flags & kKept), nullptr);
}

// As in SQLite, a failed open gives a handle that holds the message.
int fail_to_open(sqlite3** db, int flags, int code, const char* message) {
  if (message != nullptr) sqlite3_log(code, "%s", message);
  if (*db == nullptr) open_in_memory(db, flags);
  if (*db == nullptr) return SQLITE_NOMEM;
  shim_disable(*db);
  return shim_report(*db, code, message);
}

bool may_create(std::string_view name, int flags, const OpenTarget& target) {
  if ((flags & SQLITE_OPEN_CREATE) == 0 || target.is_read_only) return false;
  return !name.starts_with("file:") ||
         std::ranges::count(client::split_list(name, "?&#"), "mode=rw") == 0;
}

int open_remote(const char* name, sqlite3** db, int flags, Database& database,
                const OpenTarget& target) {
  if (target.has_custom_vfs)
    return fail_to_open(db, flags, SQLITE_CANTOPEN,
                        "a Lockstep cluster cannot use this program's VFS. Open the database with "
                        "the VFS \"unix\"");
  if (shim_has_auto_extensions())
    return fail_to_open(
        db, flags, SQLITE_CANTOPEN,
        "a Lockstep cluster cannot run this program's extensions. Remove the call of "
        "sqlite3_auto_extension(), and load them into the nodes with -extensions-path");
  if (database.entry.is_file) {
    const client::CallOptions options{.timeout = database.settings.timeout};
    const Verdict opened = MarkerWatch(database, options).open(may_create(name, flags, target));
    if (!opened.is_ok())
      return fail_to_open(db, flags, opened.code,
                          opened.code == SQLITE_CANTOPEN
                              ? ("unable to open database file: " + opened.message).c_str()
                              : opened.message.c_str());
  }
  if (const int code = open_in_memory(db, flags); code != SQLITE_OK) return code;
  Connection::attach(*db, database, target.path, target.is_read_only);
  // Each limit becomes the server's.
  for (int limit = 0; limit <= SQLITE_LIMIT_WORKER_THREADS; ++limit)
    sqlite3_limit(*db, limit, INT_MAX);
  return SQLITE_OK;
}

template <class OpenLocal>
int open_either(const char* name, sqlite3** db, int flags, const char* vfs, OpenLocal open_local) {
  if (!is_configured()) return open_local();
  if (const int code = sqlite3_initialize(); code != SQLITE_OK) return code;
  shim_guard_files(may_write_locally);
  OpenTarget target{};
  char* message = nullptr;
  const int code = shim_find_target(name, flags, vfs, &target, &message);
  const SqliteText owned_path(target.path, sqlite3_free);
  const SqliteText owned_message(message, sqlite3_free);
  if (code != SQLITE_OK) return fail_to_open(db, flags, code, message);
  if (target.path == nullptr) return open_local();
  const Result<Database*> database = find_database(target.path, target.is_read_only);
  // For the target of .backup, the shell prints only "cannot open".
  if (!database && is_sqlite_shell()) warn(database.error().text);
  if (!database)
    return fail_to_open(db, flags, SQLITE_CANTOPEN,
                        ("unable to open database file: " + database.error().text).c_str());
  return *database != nullptr ? open_remote(name, db, flags, **database, target) : open_local();
}

template <class OpenLocal>
int open_database(const char* name, sqlite3** db, int flags, const char* vfs,
                  OpenLocal open_local) {
  *db = nullptr;
  try {
    const int code = open_either(name, db, flags, vfs, open_local);
    if (code == SQLITE_OK) keep_system_digits(*db);
    return code;
  } catch (const std::exception& error) {
    return fail_to_open(db, flags, SQLITE_CANTOPEN, error.what());
  }
}

}  // namespace

extern "C" {

int sqlite3_open_v2(const char* name, sqlite3** db, int flags, const char* vfs) {
  return open_database(name, db, flags, vfs,
                       [&] { return local_sqlite3_open_v2(name, db, flags, vfs); });
}

int sqlite3_open(const char* name, sqlite3** db) {
  return sqlite3_open_v2(name, db, kDefaultOpenFlags, nullptr);
}

int sqlite3_open16(const void* name, sqlite3** db) {
  *db = nullptr;
  if (const int code = sqlite3_initialize(); code != SQLITE_OK) return code;
  const SqliteText utf8(shim_to_utf8(name != nullptr ? name : u"", -1), sqlite3_free);
  if (!utf8) return SQLITE_NOMEM;
  return open_database(utf8.get(), db, kDefaultOpenFlags, nullptr,
                       [&] { return local_sqlite3_open16(name, db); });
}

}  // extern "C"
}  // namespace lockstep::library
