#include "sqlite_shell.h"

#include <link.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string>
#include <utility>

#include "handles.h"
#include "process.h"

namespace lockstep::library {
namespace {

enum class Dump : std::uint8_t { none, in_own_transaction, in_users_transaction };

struct ShellState {
  Dump dump = Dump::none;
  std::string last_failure;
};

ShellState& shell_state() {
  static ShellState& state = *new ShellState;
  return state;
}

bool is_failure_of_cluster(const Verdict& verdict) {
  switch (verdict.code & 0xff) {
    case SQLITE_ERROR:
      return verdict.is_from_cluster;
    case SQLITE_CONSTRAINT:
    case SQLITE_INTERRUPT:
    case SQLITE_MISMATCH:
    case SQLITE_READONLY:
      return false;
    default:
      return true;
  }
}

bool is_source_id(std::string_view text) {
  constexpr std::string_view kTime = "0000-00-00 00:00:00 ";
  constexpr std::size_t kHashSize = 64;
  const auto fits = [](char found, char form) {
    return form == '0' ? found >= '0' && found <= '9' : found == form;
  };
  return text.size() == kTime.size() + kHashSize &&
         std::ranges::equal(text.substr(0, kTime.size()), kTime, fits);
}

// Returns the source ID among the constants of the program, or null.
const char* find_source_id() {
  const auto search = [](dl_phdr_info* program, std::size_t, void* found) {
    for (const auto& segment : std::span(program->dlpi_phdr, program->dlpi_phnum)) {
      if (segment.p_type != PT_LOAD || (segment.p_flags & (PF_R | PF_W)) != PF_R) continue;
      // NOLINTNEXTLINE(performance-no-int-to-ptr): The loader gives addresses as integers.
      std::string_view rest(reinterpret_cast<const char*>(program->dlpi_addr + segment.p_vaddr),
                            segment.p_filesz);
      for (std::size_t end = 0; (end = rest.find('\0')) != std::string_view::npos;
           rest.remove_prefix(end + 1))
        if (is_source_id(rest.substr(0, end))) *static_cast<const char**>(found) = rest.data();
    }
    return 1;  // The program comes first, and its libraries do not matter.
  };
  const char* id = nullptr;
  ::dl_iterate_phdr(search, static_cast<void*>(&id));
  return id;
}

void replace_exit_code(int code, void* /*unused*/) {
  if (code != 0) return;
  std::fflush(nullptr);
  ::_exit(1);
}

}  // namespace

bool is_sqlite_shell() {
  static const bool is_shell = std::string_view(program_invocation_short_name) == "sqlite3";
  return is_shell;
}

// The shell's savepoint would take the cluster's writer for the whole dump, and limit the size of
// each table. A transaction that only reads gives the same snapshot.
const char* begin_shell_script(const char* sql, bool in_transaction) {
  const std::string_view text = sql != nullptr ? sql : "";
  Dump& dump = shell_state().dump;
  if (text == "SAVEPOINT dump; PRAGMA writable_schema=ON") {
    dump = in_transaction ? Dump::in_users_transaction : Dump::in_own_transaction;
    return in_transaction ? "" : "BEGIN";
  }
  if (dump == Dump::none || text != "RELEASE dump;") return sql;
  return std::exchange(dump, Dump::none) == Dump::in_own_transaction ? "COMMIT" : "";
}

std::optional<std::string> shell_substitute(std::string_view sql) {
  // A dump of a newer shell has this line, which the server refuses. The tables with AUTOINCREMENT
  // have created sqlite_sequence by then.
  if (sql == "CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);") return "SELECT 1 WHERE 0";
  // The queries of .clone, and of .indexes in older shells, would list the internal tables.
  for (const std::string_view start : {"SELECT name, sql FROM sqlite_schema WHERE ",
                                       "SELECT name FROM \"main\".sqlite_schema  WHERE "}) {
    if (sql.starts_with(start) && sql.substr(start.size()).starts_with("type"))
      return std::string(sql).insert(start.size(), "tbl_name NOT GLOB 'sqlite_lockstep_*' AND ");
  }
  return std::nullopt;
}

void note_shell_failure(const Verdict& verdict) {
  const std::string message =
      verdict.message.empty() ? sqlite3_errstr(verdict.code) : verdict.message;
  if (shell_state().dump != Dump::none) {
    warn("the dump is incomplete and must not be used, because a statement failed: " + message);
    std::exit(1);  // NOLINT(concurrency-mt-unsafe): The shell has one thread.
  }
  if (is_failure_of_cluster(verdict)) report_ignored_failure(message);
}

// One failure arrives several times: from the step, from the reset and from sqlite3_exec().
void report_ignored_failure(std::string_view message) {
  std::string& last = shell_state().last_failure;
  if (last == message) return;
  if (last.empty()) ::on_exit(replace_exit_code, nullptr);
  last = message;
  warn("a statement failed, so the command may be incomplete: " + last);
}

// The shell refuses to start unless the library has the source ID with which it was built.
extern "C" const char* sqlite3_sourceid() {
  static const char* const of_shell = is_sqlite_shell() ? find_source_id() : nullptr;
  return of_shell != nullptr ? of_shell : local_sqlite3_sourceid();
}

}  // namespace lockstep::library
