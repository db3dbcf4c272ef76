#include "sql/sandbox/bounded_modules.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "base/bugs.h"
#include "sql/sandbox/bounded.h"
#include "sql/sandbox/fts5_highlight.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

const lockstep_sqlite3_own& sqlite_own() {
  return lockstep_sqlite3_own_functions;
}

// Whether two polygons overlap takes, at worst, the product of their corners. A corner takes 8
// bytes in a blob, and at least 6 in text.
template <lockstep_sqlite3_function lockstep_sqlite3_own::* kOwn>
void two_polygons(sqlite3_context* context, int count, sqlite3_value** arguments) {
  constexpr std::uint64_t kCornersMax = 1 << 15;
  const auto bytes = static_cast<std::uint64_t>(sqlite3_value_bytes(arguments[0])) +
                     static_cast<std::uint64_t>(sqlite3_value_bytes(arguments[1]));
  const std::uint64_t corners = bytes / 6;
  if (corners > kCornersMax) return sqlite3_result_error(context, "polygon too complex", -1);
  if (charge(context, corners * corners / 4)) (sqlite_own().*kOwn)(context, count, arguments);
}

// FTS3 and FTS4 look at each word of the search for each place where one was found.
bool charge_words(sqlite3_context* context, sqlite3_value* table) {
  sqlite3_int64 words = 0;
  sqlite3_int64 bytes = 0;
  if (lockstep_sqlite3_fts3_size(context, table, &words, &bytes) != SQLITE_OK) return true;
  const auto work = static_cast<std::uint64_t>(words) * static_cast<std::uint64_t>(bytes);
  if (work > kCallBytesMax) {
    sqlite3_result_error(context, "too many words searched for in too long a text", -1);
    return false;
  }
  return charge(context, work);
}

void fts3_snippet(sqlite3_context* context, int count, sqlite3_value** arguments) {
  // They come again for each word in it, and there are at most four times 64.
  constexpr std::uint64_t kMarkupBytesMax = 256 << 10;
  std::uint64_t bytes = 0;
  for (int i = 1; i < std::min(count, 4); ++i)
    bytes += static_cast<std::uint64_t>(sqlite3_value_bytes(arguments[i]));
  if (bytes > kMarkupBytesMax) return sqlite3_result_error_toobig(context);
  if (charge_words(context, arguments[0])) sqlite_own().fts3_snippet(context, count, arguments);
}

void fts3_offsets(sqlite3_context* context, int count, sqlite3_value** arguments) {
  if (charge_words(context, arguments[0])) sqlite_own().fts3_offsets(context, count, arguments);
}

// Each letter asked for goes through what was found once more; 's' as the others do.
void fts3_matchinfo(sqlite3_context* context, int count, sqlite3_value** arguments) {
  constexpr std::size_t kLettersMax = 32;
  const auto* const text =
      count > 1 ? reinterpret_cast<const char*>(sqlite3_value_text(arguments[1])) : nullptr;
  const std::string_view letters = text == nullptr ? "" : text;
  if (letters.size() > kLettersMax)
    return sqlite3_result_error(context, "matchinfo() of too many letters", -1);
  if (letters.find('s') == std::string_view::npos || charge_words(context, arguments[0]))
    sqlite_own().fts3_matchinfo(context, count, arguments);
}

struct Replacement {
  lockstep_sqlite3_function own;
  lockstep_sqlite3_function bounded;
};

lockstep_sqlite3_function bounded(lockstep_sqlite3_function function) {
  const std::array<Replacement, 5> replacements{
      {{sqlite_own().geopoly_overlap, &two_polygons<&lockstep_sqlite3_own::geopoly_overlap>},
       {sqlite_own().geopoly_within, &two_polygons<&lockstep_sqlite3_own::geopoly_within>},
       {sqlite_own().fts3_snippet, &fts3_snippet},
       {sqlite_own().fts3_offsets, &fts3_offsets},
       {sqlite_own().fts3_matchinfo, &fts3_matchinfo}}};
  for (const Replacement& row : replacements)
    if (row.own == function) return row.bounded;
  return function;
}

// A module of SQLite's with calls of ours before its own. SQLite gives them the address of what it
// was registered with, which is the first member.
struct Bounded {
  sqlite3_module module{};
  const sqlite3_module* own = nullptr;
};
const sqlite3_module& own_of(const sqlite3_vtab* table) {
  return *reinterpret_cast<const Bounded*>(table->pModule)->own;
}

int find_function(sqlite3_vtab* table, int count, const char* name,
                  void (**function)(sqlite3_context*, int, sqlite3_value**), void** argument) {
  const int found = own_of(table).xFindFunction(table, count, name, function, argument);
  if (found != 0) *function = bounded(*function);
  return found;
}

int refuse(sqlite3_vtab* table, const char* why) {
  sqlite3_free(table->zErrMsg);
  table->zErrMsg = sqlite3_mprintf("%s", why);
  return SQLITE_ERROR;
}

// Numbers stay what they are.
std::uint64_t bytes_of(sqlite3_value* value) {
  const int type = sqlite3_value_type(value);
  return type == SQLITE_TEXT || type == SQLITE_BLOB
             ? static_cast<std::uint64_t>(sqlite3_value_bytes(value))
             : 0;
}

// A search of more words than any person's.
int filter(sqlite3_vtab_cursor* cursor, int number, const char* plan, int count,
           sqlite3_value** arguments) {
  for (int i = 0; i < count; ++i)
    if (bytes_of(arguments[i]) > kMatchBytesMax)
      return refuse(cursor->pVtab, "text to search for is too long");
  return own_of(cursor->pVtab).xFilter(cursor, number, plan, count, arguments);
}

int update(sqlite3_vtab* table, int count, sqlite3_value** arguments, sqlite3_int64* row) {
  std::uint64_t bytes = 0;
  for (int i = 0; i < count; ++i) bytes += bytes_of(arguments[i]);
  if (bytes > kFullTextRowBytesMax) return refuse(table, "row is too long for full text");
  return own_of(table).xUpdate(table, count, arguments, row);
}

// The last two arguments of an insert are the hidden columns: the command and the rank.
bool empties_fts5_index(int count, sqlite3_value** arguments) {
  if (count < 4 || sqlite3_value_type(arguments[count - 2]) == SQLITE_NULL) return false;
  const auto* const command =
      reinterpret_cast<const char*>(sqlite3_value_text(arguments[count - 2]));
  return sqlite3_stricmp(command, "rebuild") == 0 || sqlite3_stricmp(command, "delete-all") == 0;
}

// Starts a scan without constraints, for which FTS5 reads the index's cookie. A corrupt index or a
// missing content table is no failure, because emptying the index is how a user repairs it.
int load_fts5_cookie(sqlite3_vtab* table) {
  const sqlite3_module& own = own_of(table);
  sqlite3_vtab_cursor* cursor = nullptr;
  int code = own.xOpen(table, &cursor);
  if (code != SQLITE_OK) return code;
  cursor->pVtab = table;
  code = own.xFilter(cursor, 0, "", 0, nullptr);
  own.xClose(cursor);
  if (const int kind = code & 0xff; kind != SQLITE_ERROR && kind != SQLITE_CORRUPT) return code;
  sqlite3_free(std::exchange(table->zErrMsg, nullptr));
  return SQLITE_OK;
}

// An FTS5 index has a cookie that counts the changes of its settings, such as `rank`, and a reader
// reloads them when the cookie differs from the one it knows. Emptying the index writes the
// connection's copy of the cookie, which is 0 until the connection has read the index. The next
// change would then reuse a number, and readers would keep the old settings.
int update_fts5(sqlite3_vtab* table, int count, sqlite3_value** arguments, sqlite3_int64* row) {
  if (empties_fts5_index(count, arguments) && !LOCKSTEP_BUG(fts5_cookie_reset))
    if (const int code = load_fts5_cookie(table); code != SQLITE_OK) return code;
  return update(table, count, arguments, row);
}

// A connection caches the list of an FTS5 index's segments, and renews it only when it opens a
// cursor or writes. PRAGMA integrity_check does neither, so it would report an intact index as
// corrupt after another connection's write.
int check_fts5(sqlite3_vtab* table, const char* schema, const char* name, int flags,
               char** finding) {
  const sqlite3_module& own = own_of(table);
  sqlite3_vtab_cursor* cursor = nullptr;
  if (const int code = own.xOpen(table, &cursor); code != SQLITE_OK) return code;
  cursor->pVtab = table;
  own.xClose(cursor);
  return own.xIntegrity(table, schema, name, flags, finding);
}

// Each word goes through each stemmer that stands before another, and into the index of each prefix
// (of which FTS5 itself allows no more).
bool multiplies_work(const char* argument) {
  constexpr std::ptrdiff_t kStemmersMax = 4;
  constexpr std::ptrdiff_t kPrefixesMax = 31;
  const std::string text = to_lower(argument);
  if (!text.contains('=')) return false;
  if (text.starts_with("prefix")) return std::ranges::count(text, ',') >= kPrefixesMax;
  return std::ranges::distance(std::views::split(text, std::string_view("porter"))) >
         kStemmersMax + 1;
}

// Tokenizers sort the characters they are told of by inserting them one by one.
bool arguments_are_short(int count, const char* const* arguments, char** error) {
  const auto is_long = [](const char* argument) {
    return std::strlen(argument) > kModuleArgumentBytesMax || multiplies_work(argument);
  };
  if (std::none_of(arguments, arguments + count, is_long)) return true;
  *error = sqlite3_mprintf("argument of virtual table is too long");
  return false;
}

template <std::size_t kWhich>
int create(sqlite3* db, void* aux, int count, const char* const* arguments, sqlite3_vtab** out,
           char** error);

constexpr std::array kBoundedModules = {"fts3", "fts4", "fts5", "geopoly"};

std::array<Bounded, kBoundedModules.size()>& modules() {
  static std::array<Bounded, kBoundedModules.size()> of_process;
  return of_process;
}

template <std::size_t kWhich>
int create(sqlite3* db, void* aux, int count, const char* const* arguments, sqlite3_vtab** out,
           char** error) {
  if (!arguments_are_short(count, arguments, error)) return SQLITE_ERROR;
  return modules()[kWhich].own->xCreate(db, aux, count, arguments, out, error);
}

template <std::size_t kWhich>
bool bound_module(sqlite3* db) {
  const sqlite3_module** const where = lockstep_sqlite3_module(db, kBoundedModules[kWhich]);
  if (where == nullptr) return false;
  // The same for every connection: whoever is first makes it.
  static const bool made = [&] {
    Bounded& module = modules()[kWhich];
    module.own = *where;
    module.module = **where;
    module.module.xCreate = &create<kWhich>;
    if (std::string_view(kBoundedModules[kWhich]) != "geopoly") {
      module.module.xFilter = &filter;
      module.module.xUpdate =
          std::string_view(kBoundedModules[kWhich]) == "fts5" ? &update_fts5 : &update;
    }
    if (std::string_view(kBoundedModules[kWhich]) == "fts5") module.module.xIntegrity = &check_fts5;
    if (module.module.xFindFunction != nullptr) module.module.xFindFunction = &find_function;
    return true;
  }();
  (void)made;
  *where = &modules()[kWhich].module;
  return true;
}

}  // namespace

int bound_modules(sqlite3* db) {
  const bool all =
      bound_module<0>(db) && bound_module<1>(db) && bound_module<2>(db) && bound_module<3>(db);
  if (!all) return SQLITE_ERROR;
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;
  const std::array<std::pair<const char*, lockstep_sqlite3_function>, 2> polygons{
      {{"geopoly_overlap", sqlite_own().geopoly_overlap},
       {"geopoly_within", sqlite_own().geopoly_within}}};
  for (const auto& [name, function] : polygons) {
    const int code = sqlite3_create_function_v2(db, name, 2, kFlags, nullptr, bounded(function),
                                                nullptr, nullptr, nullptr);
    if (code != SQLITE_OK) return code;
  }
  return install_highlight(db);
}

}  // namespace lockstep::sql
