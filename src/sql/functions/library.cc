#include "sql/functions/library.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <cstdint>
#include <string>

#include "sql/extensions.h"
#include "sql/functions/call.h"
#include "sql/functions/definitions.h"
#include "sql/sandbox/bounded.h"
#include "sql/sandbox/functions.h"
#include "sql/vectors/top_k.h"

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
  if (!function.charges_itself && !charge(context, bytes)) return;
  functions::Call call(context, arguments);
  if (const Status done = function.run(call); !done)
    functions::report_error(context, function.name, done.error().text);
}

// SQLite resolves to this scalar function the calls that do not reach the aggregate.
void refuse_aggregate(sqlite3_context* context, int count, sqlite3_value** /*arguments*/) {
  const char* const name =
      static_cast<const functions::Aggregate*>(sqlite3_user_data(context))->name;
  if (check_argument_count(context, name, count, 1))
    functions::report_error(context, name, "an extension defines this name with other arguments");
}

// The key of a vector index is always NULL (sql/vectors/search.h). SQLite also computes it to
// delete a row, so it must never fail.
void mark_vector_index(sqlite3_context* context, int /*count*/, sqlite3_value** /*arguments*/) {
  sqlite3_result_null(context);
}

int define_fallback(sqlite3* db, const char* name, int flags, void* data,
                    functions::Callback function) {
  return sqlite3_create_function_v2(db, name, kAnyArguments, kFallbackEncoding | flags, data,
                                    function, nullptr, nullptr, nullptr);
}

// Names such as bit_and are also common for scalar functions, and SQLite cannot load a schema that
// calls an aggregate. So only a call with one argument is the aggregate. That exact number would
// win against a variadic function, so an extension that defines the name has it to itself.
int define_aggregate(sqlite3* db, const functions::Aggregate& function) {
  auto* const data = const_cast<functions::Aggregate*>(&function);
  const int code = define_fallback(db, function.name, kPureFlags, data, &refuse_aggregate);
  if (code != SQLITE_OK || is_extension_function(function.name)) return code;
  return sqlite3_create_window_function(
      db, function.name, 1, kFallbackEncoding | kPureFlags, data, function.add, function.finish,
      function.remove == nullptr ? nullptr : function.finish, function.remove, nullptr);
}

}  // namespace

int install_library(sqlite3* db) {
  using namespace functions;
  for (const auto group : {date_functions(), duration_functions(), number_functions(),
                           text_functions(), regexp_functions(), vector_functions()}) {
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
  for (const Aggregate& function : aggregates())
    if (const int code = define_aggregate(db, function); code != SQLITE_OK) return code;
  const int code =
      define_fallback(db, "libsql_vector_idx", kPureFlags, nullptr, &mark_vector_index);
  return code == SQLITE_OK ? vectors::install_top_k(db) : code;
}

int install_random_functions(sqlite3* db, FunctionState& state) {
  for (const functions::RandomFunction& function : functions::random_functions()) {
    const int code = define_fallback(db, function.name, SQLITE_INNOCUOUS, &state, function.run);
    if (code != SQLITE_OK) return code;
  }
  return SQLITE_OK;
}

std::vector<const char*> functions_that_mind_extensions() {
  std::vector<const char*> names;
  for (const auto& function : functions::random_functions()) names.push_back(function.name);
  for (const auto& function : functions::aggregates()) names.push_back(function.name);
  return names;
}

bool check_argument_count(sqlite3_context* context, const char* name, int count, int expected) {
  if (count == expected) return true;
  const std::string text = fmt::format(
      "wrong number of arguments to function {}(): it takes {}, not {}", name, expected, count);
  sqlite3_result_error(context, text.c_str(), -1);
  return false;
}

}  // namespace lockstep::sql
