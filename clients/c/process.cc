#include "process.h"

#include <openssl/ssl.h>
#include <pthread.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <map>
#include <optional>
#include <string_view>

#include "background.h"
#include "base/utf8.h"
#include "client/confinement.h"
#include "client/paths/database_paths.h"
#include "client/paths/path_directory.h"
#include "client/platform.h"
#include "client/resolver.h"

namespace lockstep::library {
namespace {

std::string variable(const char* name) {
  const char* const value = ::secure_getenv(name);
  return value != nullptr ? value : "";
}

Result<client::DatabasePaths> read_paths() {
  TRY_ASSIGN(client::DatabasePaths paths,
             client::parse_database_paths({.files = variable(client::kFilesVariable),
                                           .databases = variable(client::kDatabasesVariable),
                                           .aliases = variable(client::kAliasesVariable),
                                           .local = variable(client::kLocalVariable)}));
  for (client::DatabasePath& entry : paths.databases) entry.add_resolved_aliases();
  return paths;
}

struct Process {
  const bool is_configured = ::secure_getenv(client::kFilesVariable) != nullptr ||
                             ::secure_getenv(client::kDatabasesVariable) != nullptr;
  const Result<client::DatabasePaths> paths = read_paths();
  const std::string password = variable("LOCKSTEP_PASSWORD");
  std::mutex mutex;
  std::map<std::string, Database> databases;  // By path, from their first use.
};

Process& process() {
  static Process& state = *new Process;
  return state;
}

// A daemon may close all that it has inherited, and then reuse the numbers of the idle sockets.
void start_child() {
  for (auto& [path, database] : process().databases)
    for (std::size_t node = 0; node < database.cluster.size(); ++node)
      database.cluster.endpoint(node).close_idle("");
  process().mutex.unlock();
}

// The variables are read now, because PHP-FPM clears them before a page opens a database.
[[gnu::constructor]] void load_library() {
  if (!process().is_configured) return;
  // The client registers its handlers first, so that its lock is free again in start_child().
  client::system_platform();
  client::first_surroundings();
  ::pthread_atfork([] { process().mutex.lock(); }, [] { process().mutex.unlock(); }, start_child);
}

Result<Database*> use_database(const client::DatabasePath& entry, const std::string& place) {
  const auto lock = lock_process();
  auto& databases = process().databases;
  if (const auto found = databases.find(entry.path); found != databases.end()) {
    found->second.last_place = place;
    return &found->second;
  }
#ifdef LOCKSTEP_OWN_OPENSSL
  // The system's configuration is meant for the system's OpenSSL, and may load modules of it.
  if (entry.addresses.uses_tls)
    OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, nullptr);
#endif
  TRY_ASSIGN(client::ClusterOptions options,
             client::cluster_options(entry.addresses, process().password));
  options.warn = warn;
  Database& database = databases.try_emplace(entry.path, entry, std::move(options)).first->second;
  database.last_place = place;
  return &database;
}

// This is done without the process's lock, because it may wait for a name server.
void prepare_for_chroot(const Database& database) {
  const BlockedSignals blocked;
  client::remember_for_chroot(database.settings.hosts);
}

// preload.c has the same rule.
std::string printable(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const std::string_view sequence = text.substr(0, utf8_length(text, 0));
    std::array<char, 12> escaped{};
    if (sequence.empty()) {
      std::snprintf(escaped.data(), escaped.size(), "\\x%02x", static_cast<unsigned char>(text[0]));
    } else if (const auto code = code_point_of(sequence); is_control(code)) {
      std::snprintf(escaped.data(), escaped.size(), "\\u%04x", code);
    } else {
      shown += sequence;
    }
    shown += escaped.data();
    text.remove_prefix(std::max<std::size_t>(sequence.size(), 1));
  }
  return shown;
}

}  // namespace

std::unique_lock<std::mutex> lock_process() {
  return std::unique_lock(process().mutex);
}

std::unique_lock<std::mutex> try_lock_process() {
  return {process().mutex, std::try_to_lock};
}

bool is_configured() {
  return process().is_configured;
}

Result<Database*> find_database(const std::string& path, bool is_read_only) {
  const auto& paths = process().paths;
  if (!paths)
    return fail(
        Errc::invalid,
        "LOCKSTEP_FILES, LOCKSTEP_DATABASES, LOCKSTEP_ALIASES or LOCKSTEP_LOCAL is malformed: " +
            paths.error().text);
  std::string listed;
  for (const client::DatabasePath& entry : paths->databases) {
    if (!entry.is_file) TRY(client::prepare_directory(entry.place()));
    if (const std::string place = entry.place_of(path); !place.empty()) {
      if (!entry.is_file && place != entry.place()) TRY(client::prepare_directory(place));
      TRY_ASSIGN(Database* const database, use_database(entry, place));
      prepare_for_chroot(*database);
      return database;
    }
    listed += (listed.empty() ? "" : ", ") + entry.path;
  }
  if (is_read_only || paths->is_local(path)) return nullptr;
  return fail(Errc::refused, path +
                                 " does not lead to a Lockstep cluster, so its data would stay on "
                                 "this machine. `lockstep run` was given " +
                                 listed +
                                 ". Correct the path that is wrong, or allow this file with the "
                                 "option --local or with LOCKSTEP_LOCAL");
}

bool may_write_locally(const char* path) noexcept try {
  const Result<Database*> database = find_database(path, false);
  return database && *database == nullptr;
} catch (const std::exception&) {
  return false;
}

Status claim_cluster(Database& database) {
  std::string id = database.cluster.id();
  const auto lock = lock_process();
  for (const auto& [path, other] : process().databases)
    if (&other != &database && !id.empty() && other.cluster_id == id)
      return client::same_cluster_error(path, database.path);
  database.cluster_id = std::move(id);
  return {};
}

void warn(const std::string& text) {
  std::fprintf(stderr, "lockstep: %s\n", printable(text).c_str());
}

}  // namespace lockstep::library
