#include "sql/sandbox/bounded.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <array>
#include <utility>

#include "base/check.h"
#include "sql/sandbox/bounded_modules.h"
#include "sql/sandbox/bounded_text.h"

namespace lockstep::sql {
namespace {

constexpr char kBudgetName[] = "lockstep_budget";

// Text and blobs as they are; to ask a number for its bytes would make text of it.
std::uint64_t bytes_of(int count, sqlite3_value** arguments) {
  std::uint64_t bytes = 0;
  for (int i = 0; i < count; ++i) {
    const int type = sqlite3_value_type(arguments[i]);
    if (type == SQLITE_TEXT || type == SQLITE_BLOB)
      bytes += static_cast<std::uint64_t>(sqlite3_value_bytes(arguments[i]));
  }
  return bytes;
}

// SQLite's own that go through their first argument once for each of the others.
constexpr std::array kRepeated = {"json_extract", "json_set",          "json_insert",
                                  "json_replace", "json_remove",       "jsonb_extract",
                                  "jsonb_set",    "jsonb_insert",      "jsonb_replace",
                                  "jsonb_remove", "json_array_insert", "jsonb_array_insert"};
std::array<lockstep_sqlite3_function, kRepeated.size()> repeated_own;

template <std::size_t kWhich>
void repeated(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const std::uint64_t bytes = bytes_of(count, arguments) * static_cast<std::uint64_t>(count);
  if (bytes > kCallBytesMax)
    return sqlite3_result_error(context, "JSON too long for so many paths", -1);
  if (charge(context, bytes)) repeated_own[kWhich](context, count, arguments);
}

// An older SQLite lacks some of them.
template <std::size_t... kWhich>
void install_repeated(sqlite3* db, std::index_sequence<kWhich...>) {
  ((repeated_own[kWhich] = lockstep_sqlite3_replace(db, kRepeated[kWhich], 3, &repeated<kWhich>)),
   ...);
}

}  // namespace

void bound_functions() {
  sqlite3* db = nullptr;
  CHECK(sqlite3_open(":memory:", &db) == SQLITE_OK);
  install_repeated(db, std::make_index_sequence<kRepeated.size()>());
  replace_text_functions(db);
  CHECK(sqlite3_close(db) == SQLITE_OK);
}

int bound_connection(sqlite3* db, StepBudget& budget) {
  if (const int code = sqlite3_set_clientdata(db, kBudgetName, &budget, nullptr); code != SQLITE_OK)
    return code;
  if (const int code = override_text_functions(db); code != SQLITE_OK) return code;
  return lockstep_sqlite3_has_internals != 0 ? bound_modules(db) : SQLITE_OK;
}

bool charge(sqlite3* db, std::uint64_t bytes) {
  if (bytes < kFewBytes) return true;
  void* const found = sqlite3_get_clientdata(db, kBudgetName);
  if (found == nullptr) return true;  // no connection of ours
  return static_cast<StepBudget*>(found)->charge(bytes / kBytesPerStep);
}

bool charge(sqlite3_context* context, std::uint64_t bytes) {
  if (bytes < kFewBytes || charge(sqlite3_context_db_handle(context), bytes)) return true;
  sqlite3_result_error_code(context, SQLITE_INTERRUPT);
  return false;
}

}  // namespace lockstep::sql
