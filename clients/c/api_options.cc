// sqlite3_db_config() and sqlite3_limit(). options.txt says what each option does on a cluster.
#include <algorithm>
#include <array>
#include <cstdarg>
#include <cstdio>
#include <string>
#include <utility>

#include "connection.h"
#include "options.h"

namespace lockstep::library {
namespace {

struct Limit {
  // What enforces a value that is lower than the server's.
  enum class Check : std::uint8_t { handle, parser, incomplete };

  const char* name;
  int on_server;
  Check check;
};

// The values are kLimits of src/sql/exec/connection.cc, by category. The protocol has no request
// for them.
constexpr auto kServerLimits = std::to_array<Limit>({
    {"LENGTH", 64 << 20, Limit::Check::incomplete},
    {"SQL_LENGTH", 64 << 20, Limit::Check::handle},
    {"COLUMN", 2000, Limit::Check::incomplete},
    {"EXPR_DEPTH", 1000, Limit::Check::parser},
    {"COMPOUND_SELECT", 500, Limit::Check::parser},
    {"VDBE_OP", 250'000'000, Limit::Check::incomplete},
    {"FUNCTION_ARG", 1000, Limit::Check::parser},
    {"ATTACHED", 10, Limit::Check::incomplete},
    {"LIKE_PATTERN_LENGTH", 50'000, Limit::Check::incomplete},
    {"VARIABLE_NUMBER", 32'766, Limit::Check::handle},
    {"TRIGGER_DEPTH", 1000, Limit::Check::incomplete},
    {"WORKER_THREADS", 0, Limit::Check::handle},
    {"PARSER_DEPTH", 2500, Limit::Check::parser},
});

void note_lower_limit(Connection& connection, int category, int value) {
  const Limit& limit = kServerLimits[static_cast<std::size_t>(category)];
  if (limit.check == Limit::Check::parser) connection.has_parser_limit = true;
  if (limit.check != Limit::Check::incomplete || (category == SQLITE_LIMIT_ATTACHED && value == 0))
    return;
  warn_once(std::string("this program has lowered SQLITE_LIMIT_") + limit.name +
            ", but a Lockstep cluster runs statements with its own limit of " +
            std::to_string(limit.on_server) +
            ". Do not rely on the lower limit to restrict untrusted SQL");
}

const char* pragma_of_option(int option) {
  switch (option) {
    case SQLITE_DBCONFIG_ENABLE_FKEY:
      return "foreign_keys";
    case SQLITE_DBCONFIG_LEGACY_ALTER_TABLE:
      return "legacy_alter_table";
    case SQLITE_DBCONFIG_REVERSE_SCANORDER:
      return "reverse_unordered_selects";
    case SQLITE_DBCONFIG_TRUSTED_SCHEMA:
      return "trusted_schema";
    default:
      return nullptr;
  }
}

int configure_flag(sqlite3* db, int option, int value, int* result) {
  Connection* const connection = Connection::of(db);
#ifdef SQLITE_DBCONFIG_FP_DIGITS
  if (connection != nullptr && option == SQLITE_DBCONFIG_FP_DIGITS && value > 0 && value != 15)
    warn_once(
        "SQLITE_DBCONFIG_FP_DIGITS applies only to the values that this program reads. A Lockstep "
        "cluster converts a real to text with 15 digits; use format('%!.17g', x) for more");
#endif
  const char* const pragma = pragma_of_option(option);
  if (connection == nullptr || pragma == nullptr)
    return local_sqlite3_db_config(db, option, value, result);
  std::array<char, 64> sql{};
  if (value < 0) {
    std::snprintf(sql.data(), sql.size(), "PRAGMA %s", pragma);
    const auto take = [](void* is_on, int, char** values, char**) {
      if (is_on != nullptr)
        *static_cast<int*>(is_on) = sqlite3_stricmp(values[0], "1") == 0 ? 1 : 0;
      return 0;
    };
    return sqlite3_exec(db, sql.data(), take, result, nullptr);
  }
  return connection->locked([&] {
    Caller& caller = connection->caller();
    // The PRAGMA would be ignored there, unlike the option.
    if (option == SQLITE_DBCONFIG_ENABLE_FKEY && caller.in_transaction())
      return connection->report(SQLITE_ERROR,
                                "a Lockstep cluster cannot turn foreign keys on or off inside a "
                                "transaction. Do that before BEGIN");
    std::snprintf(sql.data(), sql.size(), "PRAGMA %s=%d", pragma, std::min(value, 1));
    const Caller::Ticket ticket = caller.start({client::Statement(sql.data())});
    const int code = connection->report(caller.finish(ticket).verdict);
    if (code == SQLITE_OK && result != nullptr) *result = std::min(value, 1);
    return code;
  });
}

}  // namespace

extern "C" {

int sqlite3_db_config(sqlite3* db, int option, ...) {
  std::va_list arguments;
  va_start(arguments, option);
  int code = SQLITE_ERROR;
  if (option == SQLITE_DBCONFIG_MAINDBNAME) {
    const char* const name = va_arg(arguments, const char*);
    if (Connection::of(db) == nullptr) code = local_sqlite3_db_config(db, option, name);
  } else if (option == SQLITE_DBCONFIG_LOOKASIDE) {
    void* const memory = va_arg(arguments, void*);
    const int size = va_arg(arguments, int);
    code = local_sqlite3_db_config(db, option, memory, size, va_arg(arguments, int));
  } else if (option > SQLITE_DBCONFIG_LOOKASIDE && option <= SQLITE_DBCONFIG_MAX) {
    const int value = va_arg(arguments, int);
    code = configure_flag(db, option, value, va_arg(arguments, int*));
  }
  va_end(arguments);
  return code;
}

int sqlite3_limit(sqlite3* db, int category, int value) {
  Connection* const connection = Connection::of(db);
  if (connection == nullptr || value < 0 || category < 0 ||
      std::cmp_greater_equal(category, kServerLimits.size()))
    return local_sqlite3_limit(db, category, value);
  const int on_server = kServerLimits[static_cast<std::size_t>(category)].on_server;
  const int before = local_sqlite3_limit(db, category, std::min(value, on_server));
  if (before >= 0 && value < on_server) {
    connection->locked([&] {
      note_lower_limit(*connection, category, value);
      return SQLITE_OK;
    });
  }
  return before;
}

}  // extern "C"
}  // namespace lockstep::library
