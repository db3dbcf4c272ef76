// sqlite3_backup_init(). With a cluster as the source, it downloads a backup into a temporary file,
// from which SQLite's own code copies the pages.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/text/json_string.h"
#include "client/stream/backoff.h"
#include "connection.h"

namespace lockstep::library {
namespace {

using LocalHandle = std::unique_ptr<sqlite3, int (*)(sqlite3*)>;

// A database file that has no name, so that it disappears however the process ends.
class BackupFile {
 public:
  BackupFile() = default;
  ~BackupFile() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }
  BackupFile(const BackupFile&) = delete;
  BackupFile& operator=(const BackupFile&) = delete;

  Status create() {
    const char* const folder = ::secure_getenv("TMPDIR");
    folder_ = folder != nullptr && *folder != '\0' ? folder : "/tmp";
    std::string name = folder_ + "/lockstep-backup.XXXXXX";
    descriptor_ = ::mkostemp(name.data(), O_CLOEXEC);
    if (descriptor_ < 0) return failure(std::strerror(errno));
    // SQLite reads no page until the backup's first step.
    sqlite3* db = nullptr;
    const int code = local_sqlite3_open_v2(name.c_str(), &db, SQLITE_OPEN_READONLY, "unix-none");
    db_.reset(db);
    ::unlink(name.c_str());
    return code == SQLITE_OK ? Status{} : failure(sqlite3_errmsg(db));
  }

  Status clear() {
    size_ = 0;
    return ::ftruncate(descriptor_, 0) == 0 ? Status{} : failure(std::strerror(errno));
  }

  Status append(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t written = ::pwrite(descriptor_, bytes.data(), bytes.size(), size_);
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return failure(std::strerror(errno));
      bytes.remove_prefix(static_cast<std::size_t>(written));
      size_ += written;
    }
    return {};
  }

  // SQLite takes an empty file for an empty database, which would erase the destination.
  [[nodiscard]] bool is_database() const {
    return size_ > 0 && local_sqlite3_exec(db_.get(), "PRAGMA schema_version", nullptr, nullptr,
                                           nullptr) == SQLITE_OK;
  }
  [[nodiscard]] sqlite3* handle() const { return db_.get(); }

 private:
  Status failure(const char* cause) const {
    return fail(Errc::no_space, "cannot keep the backup in " + folder_ + ": " + cause +
                                    ". Set TMPDIR to a directory with space");
  }

  std::string folder_;
  int descriptor_ = -1;
  off_t size_ = 0;
  // After sqlite3_close_v2(), the handle lasts until the program has finished its backup.
  LocalHandle db_{nullptr, sqlite3_close_v2};
};

// SQLITE_BUSY: another attempt may succeed.
Verdict download_once(client::Cluster& cluster, const char* target, BackupFile& file) {
  if (const Status cleared = file.clear(); !cleared) return {SQLITE_FULL, cleared.error().text};
  const Result<std::size_t> node = cluster.choose(std::nullopt);
  if (!node) return {SQLITE_BUSY, node.error().text};
  client::Request request{.target = target};
  if (std::string id = cluster.id(); !id.empty())
    request.headers.emplace_back("X-Lockstep-Cluster-Id", std::move(id));
  client::Endpoint& endpoint = cluster.endpoint(*node);
  const auto answer = endpoint.ask(
      std::move(request), {}, false,
      [&](const client::Answer&, std::string_view bytes) { return file.append(bytes); });
  if (!answer && answer.error().cause.code == Errc::no_space)
    return {SQLITE_FULL, answer.error().cause.text};
  if (!answer) {
    cluster.report_failure(*node, answer.error().is_silence, "");
    return {SQLITE_BUSY, answer.error().cause.text};
  }
  const unsigned status = answer->status;
  if (status == 200 && file.is_database()) return {};
  if (status == 200) return {SQLITE_NOTADB, endpoint.url() + " did not send a SQLite database"};
  const std::string refusal = endpoint.url() + " responded with status " + std::to_string(status) +
                              " and " + json_string(answer->body.substr(0, 200));
  if (status == 401 || status == 403)
    return {SQLITE_AUTH, refusal + ". The user needs the permission `backup`"};
  if (status < 502 && status != 421 && status != 429) return {SQLITE_ERROR, refusal};
  cluster.report_failure(*node, false, client::header_of(*answer, "x-lockstep-node"));
  return {SQLITE_BUSY, refusal};
}

Verdict download(Database& database, BackupFile& file) {
  if (const Status created = file.create(); !created)
    return {SQLITE_CANTOPEN, created.error().text};
  client::Backoff backoff(database.settings.timeout);
  Verdict verdict;
  // A plain backup lacks the internal tables, as a file does, but the server limits its size.
  for (const char* const target : {"/db/backup?fmt=delete&plain", "/db/backup?fmt=delete"}) {
    verdict = download_once(database.cluster, target, file);
    while (verdict.code == SQLITE_BUSY && backoff.wait(-1))
      verdict = download_once(database.cluster, target, file);
    if (verdict.code != SQLITE_ERROR) break;
  }
  if (verdict.is_ok()) return verdict;
  verdict.message.insert(0, "cannot back up the Lockstep cluster: ");
  verdict.is_from_cluster = true;
  return verdict;
}

// Returns a result code, and sets the error of the source.
int start_backup(sqlite3* to, const char* to_schema, Connection& source, const char* schema,
                 sqlite3_backup*& backup) {
  if (schema != nullptr && sqlite3_stricmp(schema, "main") != 0)
    return source.report(SQLITE_ERROR,
                         "a Lockstep cluster can back up only the database \"main\". Copy the "
                         "other tables with SELECT");
  if (source.caller().state().access != SQLITE_TXN_NONE)
    return source.report(SQLITE_ERROR,
                         "a Lockstep cluster cannot back up what an open transaction sees. Commit "
                         "or roll back first");
  // The session checks the path and the cluster, as it does before any statement.
  source.clear_interrupt_if_idle();
  const Caller::Ticket ticket = source.caller().start({client::Statement::describing("SELECT 1")});
  if (const int code = source.report(source.caller().finish(ticket).verdict); code != SQLITE_OK)
    return code;
  BackupFile file;
  if (const int code = source.report(download(source.database(), file)); code != SQLITE_OK)
    return code;
  backup = local_sqlite3_backup_init(to, to_schema, file.handle(), "main");
  return backup != nullptr ? SQLITE_OK : source.report(sqlite3_errcode(to), sqlite3_errmsg(to));
}

}  // namespace

// SQLite reports an error to the destination, but some drivers look at the source.
extern "C" sqlite3_backup* sqlite3_backup_init(sqlite3* to, const char* to_schema, sqlite3* from,
                                               const char* from_schema) {
  if (Connection::of(to) != nullptr) {
    for (sqlite3* const db : {from, to}) refuse_call(db, kNoRestore);
    return nullptr;
  }
  Connection* const source = Connection::of(from);
  if (source == nullptr) return local_sqlite3_backup_init(to, to_schema, from, from_schema);
  sqlite3_backup* backup = nullptr;
  source->locked([&] {
    const int code =
        source->locked([&] { return start_backup(to, to_schema, *source, from_schema, backup); });
    if (code != SQLITE_OK) refuse_call(to, sqlite3_errmsg(from), sqlite3_extended_errcode(from));
    return code;
  });
  return backup;
}

}  // namespace lockstep::library
