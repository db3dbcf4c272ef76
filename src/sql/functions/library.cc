#include "sql/functions/library.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <cstdint>
#include <string>

#include "sql/functions/call.h"
#include "sql/functions/definitions.h"
#include "sql/sandbox/bounded.h"
#include "sql/sandbox/functions.h"

namespace lockstep::sql {
namespace {

// SQLite prefers a definition with the exact number of arguments, then one in the database's
// encoding, then the latest. A variadic UTF-16 definition therefore loses to that of any extension.
// It also never has to be replaced, which SQLite refuses while a statement runs (as one does in
// sqlean's define()), and a schema that calls the name with other arguments still loads.
constexpr int kAnyArguments = -1;
constexpr int kFallbackEncoding = SQLITE_UTF16BE;

constexpr int kPureFlags = SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;

void call_scalar(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const auto& function = *static_cast<const functions::Scalar*>(sqlite3_user_data(context));
  if (!check_argument_count(context, function.name, count, function.arguments)) return;
  std::uint64_t bytes = 0;
  for (int i = 0; i < count; ++i) {
    const int type = sqlite3_value_type(arguments[i]);
    if (type == SQLITE_NULL && i < function.arguments - function.nullable) return;
    if (type == SQLITE_TEXT || type == SQLITE_BLOB)
      bytes += static_cast<std::uint64_t>(sqlite3_value_bytes(arguments[i]));
  }
  if (!charge(context, bytes)) return;
  functions::Call call(context, arguments);
  if (const Status done = function.run(call); !done)
    functions::report_error(context, function.name, done.error().text);
}

// A multiple of 2^-53 from 0 up to 1, as Python's random() returns.
void call_rand(sqlite3_context* context, int count, sqlite3_value** /*arguments*/) {
  if (!check_argument_count(context, "rand", count, 0)) return;
  auto& state = *static_cast<FunctionState*>(sqlite3_user_data(context));
  sqlite3_result_double(context, static_cast<double>(state.next_random() >> 11) * 0x1p-53);
}

int define_fallback(sqlite3* db, const char* name, int flags, void* data,
                    void (*function)(sqlite3_context*, int, sqlite3_value**)) {
  return sqlite3_create_function_v2(db, name, kAnyArguments, kFallbackEncoding | flags, data,
                                    function, nullptr, nullptr, nullptr);
}

}  // namespace

int install_library(sqlite3* db) {
  using namespace functions;
  for (const auto group : {date_functions(), duration_functions(), number_functions(),
                           text_functions(), regexp_functions()}) {
    for (const Scalar& function : group) {
      const int code = define_fallback(db, function.name, kPureFlags,
                                       const_cast<Scalar*>(&function), &call_scalar);
      if (code != SQLITE_OK) return code;
    }
  }
  for (const Statistic& function : statistics()) {
    const int code = sqlite3_create_window_function(
        db, function.name, kAnyArguments, kFallbackEncoding | kPureFlags,
        const_cast<Statistic*>(&function), &add_to_statistic, &return_statistic, &return_statistic,
        &remove_from_statistic, nullptr);
    if (code != SQLITE_OK) return code;
  }
  return SQLITE_OK;
}

int install_rand(sqlite3* db, FunctionState& state) {
  return define_fallback(db, "rand", SQLITE_INNOCUOUS, &state, &call_rand);
}

bool check_argument_count(sqlite3_context* context, const char* name, int count, int expected) {
  if (count == expected) return true;
  const std::string text = fmt::format(
      "wrong number of arguments to function {}(): it takes {}, not {}", name, expected, count);
  sqlite3_result_error(context, text.c_str(), -1);
  return false;
}

}  // namespace lockstep::sql
