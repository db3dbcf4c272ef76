#include "sql/sandbox/bounded.h"

#include <sqlite3.h>
#include <sqlite3_inside.h>
#include <sqlite3_work.h>

#include <array>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "sql/sandbox/bounded_modules.h"
#include "sql/sandbox/bounded_text.h"

namespace lockstep::sql {
namespace {

constexpr char kBudgetName[] = "lockstep_budget";

// Text and blobs as they are; to ask a number for its bytes would make text of it.
std::uint64_t bytes_of(int count, sqlite3_value** arguments, bool blobs_too = true) {
  std::uint64_t bytes = 0;
  for (int i = 0; i < count; ++i) {
    const int type = sqlite3_value_type(arguments[i]);
    if (type == SQLITE_TEXT || (type == SQLITE_BLOB && blobs_too))
      bytes += static_cast<std::uint64_t>(sqlite3_value_bytes(arguments[i]));
  }
  return bytes;
}

// SQLite's own that do with the sum of their arguments' lengths, and their result's: that is
// counted, no more.
struct Counted {
  const char* name;
  int arguments;
};
constexpr std::array kCounted = {
    Counted{"length", 1},       Counted{"upper", 1},         Counted{"lower", 1},
    Counted{"hex", 1},          Counted{"unhex", 1},         Counted{"quote", 1},
    Counted{"substr", 2},       Counted{"substr", 3},        Counted{"substring", 2},
    Counted{"substring", 3},    Counted{"trim", 1},          Counted{"ltrim", 1},
    Counted{"rtrim", 1},        Counted{"printf", -1},       Counted{"format", -1},
    Counted{"concat", -1},      Counted{"concat_ws", -1},    Counted{"min", -1},
    Counted{"max", -1},         Counted{"nullif", 2},        Counted{"soundex", 1},
    Counted{"group_concat", 1}, Counted{"group_concat", 2},  Counted{"string_agg", 2},
    Counted{"json", 1},         Counted{"jsonb", 1},         Counted{"json_array", -1},
    Counted{"json_object", -1}, Counted{"json_quote", 1},    Counted{"json_pretty", 1},
    Counted{"json_pretty", 2},  Counted{"json_valid", 1},    Counted{"json_valid", 2},
    Counted{"json_type", 1},    Counted{"json_type", 2},     Counted{"json_array_length", 1},
    Counted{"jsonb_array", -1}, Counted{"jsonb_object", -1}, Counted{"json_array_length", 2},
    Counted{"->", 2},           Counted{"->>", 2},           Counted{"json_error_position", 1}};
std::array<lockstep_sqlite3_function, kCounted.size()> counted_own;

template <std::size_t kWhich>
void counted(sqlite3_context* context, int count, sqlite3_value** arguments) {
  // How long a blob is stands beside it: it need not even be read.
  constexpr bool kBlobsToo = std::string_view(kCounted[kWhich].name) != "length";
  if (!charge(context, bytes_of(count, arguments, kBlobsToo))) return;
  counted_own[kWhich](context, count, arguments);
  // As of format('%1000000d',1).
  charge(context, lockstep_sqlite3_result_bytes(context));
}

// SQLite's own that go through their first argument once for each of the others.
constexpr std::array kRepeated = {"json_extract",  "json_set",      "json_insert", "json_replace",
                                  "json_remove",   "jsonb_extract", "jsonb_set",   "jsonb_insert",
                                  "jsonb_replace", "jsonb_remove"};
std::array<lockstep_sqlite3_function, kRepeated.size()> repeated_own;

template <std::size_t kWhich>
void repeated(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const std::uint64_t bytes = bytes_of(count, arguments) * static_cast<std::uint64_t>(count);
  if (bytes > kCallBytesMax)
    return sqlite3_result_error(context, "JSON too long for so many paths", -1);
  if (charge(context, bytes)) repeated_own[kWhich](context, count, arguments);
}

template <std::size_t... kWhich>
void install_counted(std::index_sequence<kWhich...>) {
  ((counted_own[kWhich] = lockstep_sqlite3_replace(kCounted[kWhich].name,
                                                   kCounted[kWhich].arguments, &counted<kWhich>)),
   ...);
}

template <std::size_t... kWhich>
void install_repeated(std::index_sequence<kWhich...>) {
  ((repeated_own[kWhich] = lockstep_sqlite3_replace(kRepeated[kWhich], -1, &repeated<kWhich>)),
   ...);
}

}  // namespace

void bound_functions() {
  install_counted(std::make_index_sequence<kCounted.size()>());
  install_repeated(std::make_index_sequence<kRepeated.size()>());
  for (const auto own : counted_own) CHECK(own != nullptr);
  for (const auto own : repeated_own) CHECK(own != nullptr);
  bound_text_functions();
}

void hash_words_by(std::uint64_t secret) {
  lockstep_sqlite3_hash_words_by(secret);
}

int bound_connection(sqlite3* db, StepBudget& budget) {
  if (const int code = sqlite3_set_clientdata(db, kBudgetName, &budget, nullptr); code != SQLITE_OK)
    return code;
  return bound_modules(db);
}

bool charge(sqlite3_context* context, std::uint64_t bytes) {
  if (bytes < kFewBytes) return true;
  void* const found = sqlite3_get_clientdata(sqlite3_context_db_handle(context), kBudgetName);
  if (found == nullptr) return true;  // no connection of ours
  if (static_cast<StepBudget*>(found)->charge(bytes / kBytesPerStep)) return true;
  sqlite3_result_error_code(context, SQLITE_INTERRUPT);
  return false;
}

}  // namespace lockstep::sql
