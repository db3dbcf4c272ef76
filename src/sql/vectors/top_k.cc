#include "sql/vectors/top_k.h"

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <memory>
#include <new>
#include <optional>
#include <span>

#include "base/bugs.h"
#include "sql/sandbox/bounded.h"
#include "sql/vectors/nearest.h"
#include "sql/vectors/search.h"
#include "sql/vectors/value.h"

namespace lockstep::sql::vectors {
namespace {

// Argument number n, counted from 1, is column n.
constexpr char kTopKSchema[] = "CREATE TABLE x(id, idx HIDDEN, vector HIDDEN, k HIDDEN)";
constexpr int kTopKArguments = 3;

struct FreeValue {
  void operator()(sqlite3_value* value) const { sqlite3_value_free(value); }
};
using OwnedValue = std::unique_ptr<sqlite3_value, FreeValue>;

struct TopKTable : sqlite3_vtab {
  sqlite3* db = nullptr;
};

struct TopKCursor : sqlite3_vtab_cursor {
  std::array<OwnedValue, kTopKArguments> arguments;
  std::optional<Nearest> found;  // The complete result for `arguments`.
  std::size_t rank = 0;
};

TopKCursor& cursor_of(sqlite3_vtab_cursor* cursor) {
  return *static_cast<TopKCursor*>(cursor);
}

template <class T, class Base>
int create_object(Base** out) {
  void* const memory = sqlite3_malloc64(sizeof(T));
  if (memory == nullptr) return SQLITE_NOMEM;
  *out = new (memory) T();
  return SQLITE_OK;
}

template <class T, class Base>
int destroy_object(Base* base) {
  T* const object = static_cast<T*>(base);
  object->~T();
  sqlite3_free(object);
  return SQLITE_OK;
}

int connect_top_k(sqlite3* db, void*, int, const char* const*, sqlite3_vtab** out, char**) {
  int code = sqlite3_declare_vtab(db, kTopKSchema);
  if (code == SQLITE_OK) code = sqlite3_vtab_config(db, SQLITE_VTAB_INNOCUOUS);
  if (code == SQLITE_OK) code = create_object<TopKTable>(out);
  if (code == SQLITE_OK) static_cast<TopKTable*>(*out)->db = db;
  return code;
}

int plan_top_k(sqlite3_vtab*, sqlite3_index_info* plan) {
  int given = 0;
  for (int column = 1; column <= kTopKArguments; ++column) {
    std::optional<int> chosen;
    for (int i = 0; i < plan->nConstraint; ++i) {
      const auto& each = plan->aConstraint[i];
      if (each.iColumn == column && each.op == SQLITE_INDEX_CONSTRAINT_EQ &&
          (!chosen || each.usable != 0))
        chosen = i;
    }
    if (!chosen) continue;
    // The argument comes from a table that must be joined first.
    if (plan->aConstraint[*chosen].usable == 0) return SQLITE_CONSTRAINT;
    plan->aConstraintUsage[*chosen] = {.argvIndex = ++given, .omit = 1};
  }
  if (given < kTopKArguments) return SQLITE_OK;
  // Programs join without ORDER BY and expect the nearest row first, so the search must be the
  // outer loop. With its true cost it would follow a table that is estimated at less than one row.
  plan->estimatedCost = 1;
  plan->estimatedRows = 1;
  return SQLITE_OK;
}

// JavaScript clients send every number as a REAL.
Searched<std::uint64_t> count_of(sqlite3_value* value) {
  const int type = sqlite3_value_type(value);
  const double k =
      type == SQLITE_INTEGER || type == SQLITE_FLOAT ? sqlite3_value_double(value) : -1;
  if (k < 0 || k != std::trunc(k) || std::isinf(k))
    return search_refused("argument 3 must be a whole number that is not negative");
  return static_cast<std::uint64_t>(std::min(k, 0x1p63));
}

bool is_same_argument(sqlite3_value* value, const OwnedValue& earlier) {
  const int type = sqlite3_value_type(value);
  if (type != sqlite3_value_type(earlier.get())) return false;
  if (type == SQLITE_TEXT || type == SQLITE_BLOB)
    return content_of(value) == content_of(earlier.get());
  return sqlite3_value_double(value) == sqlite3_value_double(earlier.get());
}

Searched<void> start_search(TopKCursor& cursor, std::span<sqlite3_value*> arguments) {
  if (arguments.size() != cursor.arguments.size() ||
      sqlite3_value_type(arguments[0]) != SQLITE_TEXT)
    return search_refused("it takes the name of an index, a vector and a number of rows");
  sqlite3* const db = static_cast<TopKTable*>(cursor.pVtab)->db;
  const std::string_view index = content_of(arguments[0]);
  if (!charge(db, index.size() + content_of(arguments[1]).size()))
    return search_failed(SQLITE_INTERRUPT);
  cursor.rank = 0;
  // The right side of a LEFT JOIN starts again for each row of the left side.
  const std::size_t compared = LOCKSTEP_BUG(search_reused_for_other_count) ? 2 : arguments.size();
  if (cursor.found &&
      std::ranges::equal(arguments.first(compared), std::span(cursor.arguments).first(compared),
                         is_same_argument))
    return {};
  TRY_ASSIGN(const std::uint64_t k, count_of(arguments[2]));
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    cursor.arguments[i].reset(sqlite3_value_dup(arguments[i]));
    if (cursor.arguments[i] == nullptr) return search_failed(SQLITE_NOMEM);
  }
  return search_index(db, index, arguments[1], cursor.found.emplace(k));
}

int filter_top_k(sqlite3_vtab_cursor* cursor, int, const char*, int count,
                 sqlite3_value** arguments) {
  const Searched<void> done = start_search(cursor_of(cursor), {arguments, arguments + count});
  if (done) return SQLITE_OK;
  cursor_of(cursor).found.reset();
  sqlite3_free(cursor->pVtab->zErrMsg);
  cursor->pVtab->zErrMsg = sqlite3_mprintf("%s", done.error().text.c_str());
  return done.error().code;
}

int column_of_top_k(sqlite3_vtab_cursor* base, sqlite3_context* context, int column) {
  TopKCursor& cursor = cursor_of(base);
  const Nearest::Row& row = cursor.found->at(cursor.rank);
  if (column > 0)
    sqlite3_result_value(context, cursor.arguments.at(static_cast<std::size_t>(column) - 1).get());
  else if (row.key != nullptr)
    sqlite3_result_value(context, row.key);
  else
    sqlite3_result_int64(context, row.number);
  return SQLITE_OK;
}

// LangChain joins on the rowid, so it equals an integer id. A row with another key gets one that
// is far from ordinary integers, because a FULL JOIN tells the rows apart by it.
int rowid_of_top_k(sqlite3_vtab_cursor* base, sqlite3_int64* rowid) {
  TopKCursor& cursor = cursor_of(base);
  const Nearest::Row& row = cursor.found->at(cursor.rank);
  if (row.key == nullptr)
    *rowid = row.number;
  else if (sqlite3_value_type(row.key) == SQLITE_INTEGER)
    *rowid = sqlite3_value_int64(row.key);
  else
    *rowid = INT64_MIN + row.number;
  return SQLITE_OK;
}

// Without xCreate, it exists only under its own name.
constexpr sqlite3_module kTopKModule = [] {
  sqlite3_module all{};
  all.xConnect = &connect_top_k;
  all.xBestIndex = &plan_top_k;
  all.xDisconnect = all.xDestroy = &destroy_object<TopKTable, sqlite3_vtab>;
  all.xOpen = [](sqlite3_vtab*, sqlite3_vtab_cursor** out) {
    return create_object<TopKCursor>(out);
  };
  all.xClose = &destroy_object<TopKCursor, sqlite3_vtab_cursor>;
  all.xFilter = &filter_top_k;
  all.xNext = [](sqlite3_vtab_cursor* cursor) {
    ++cursor_of(cursor).rank;
    return SQLITE_OK;
  };
  all.xEof = [](sqlite3_vtab_cursor* base) {
    const TopKCursor& cursor = cursor_of(base);
    return cursor.found && cursor.rank < cursor.found->size() ? 0 : 1;
  };
  all.xColumn = &column_of_top_k;
  all.xRowid = &rowid_of_top_k;
  return all;
}();

}  // namespace

int install_top_k(sqlite3* db) {
  return sqlite3_create_module(db, "vector_top_k", &kTopKModule, nullptr);
}

}  // namespace lockstep::sql::vectors
