#include "sql/idempotency/carried_answers.h"

#include <sqlite3.h>

#include <memory>

#include "base/bugs.h"
#include "sql/exec/own_tables.h"
#include "sql/idempotency/keyed_answers.h"

namespace lockstep::sql {
namespace {

// In memory, beside the file that is loaded.
constexpr std::int64_t kCarriedBytesMax = 64 << 20;

using Prepared = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

// An object in the file that has one of our reserved names must have our definition. Otherwise the
// leader could not record idempotency keys in it.
bool is_clean(sqlite3* db) {
  constexpr const char* kForeign =
      "SELECT 1 FROM sqlite_schema WHERE (name LIKE 'sqlite!_lockstep%' ESCAPE '!' OR tbl_name "
      "LIKE "
      "'sqlite!_lockstep%' ESCAPE '!') AND NOT (type='table' AND name=?1 AND tbl_name=?1 AND sql "
      "IN (?2,?5)) AND NOT (type='index' AND tbl_name=?1 AND sql IS NULL) AND NOT (type='table' "
      "AND name=?3 AND tbl_name=?3 AND sql=?4) AND NOT (type='table' AND name=?6 AND tbl_name=?6 "
      "AND sql=?7)";
  sqlite3_stmt* statement = nullptr;
  if (sqlite3_prepare_v2(db, kForeign, -1, &statement, nullptr) != SQLITE_OK) return false;
  int position = 0;
  for (const char* text : {kKeysTable, kCreateKeys, kPiecesTable, kCreatePieces, kCreateKeysIndexed,
                           kChangesTable, kCreateChanges})
    sqlite3_bind_text(statement, ++position, text, -1, SQLITE_STATIC);
  const bool none = sqlite3_step(statement) == SQLITE_DONE;
  sqlite3_finalize(statement);
  return none;
}

// For SQL, of a key that may be any value.
void hash_of_key_in_sql(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  const auto* const bytes = static_cast<const char*>(sqlite3_value_blob(values[0]));
  const auto length = static_cast<std::size_t>(sqlite3_value_bytes(values[0]));
  sqlite3_result_int64(context, static_cast<std::int64_t>(hash_of_key({bytes, length})));
}

// The id below which answers are too many to be carried with what they say; rows are not.
std::int64_t first_carried(sqlite3* from) {
  constexpr const char* kLengths =
      "SELECT id, length(answer) FROM main.sqlite_lockstep_keys ORDER BY id DESC";
  sqlite3_stmt* statement = nullptr;
  // A failure shows again when the rows themselves are read.
  if (sqlite3_prepare_v2(from, kLengths, -1, &statement, nullptr) != SQLITE_OK) return 0;
  std::int64_t first = 0;
  for (std::int64_t bytes = 0;
       bytes <= kCarriedBytesMax && sqlite3_step(statement) == SQLITE_ROW;) {
    first = sqlite3_column_int64(statement, 0);
    bytes += sqlite3_column_int64(statement, 1);
  }
  sqlite3_finalize(statement);
  return first;
}

// Calls `into` with the first columns of each row that `read` says of `from`; an error text, or "".
std::string for_each_row(sqlite3* from, const char* read, sqlite3* to, const char* into,
                         int columns, std::int64_t parameter = 0) {
  sqlite3_stmt* statement = nullptr;
  if (sqlite3_prepare_v2(from, read, -1, &statement, nullptr) != SQLITE_OK)
    return sqlite3_errmsg(from);
  const Prepared rows(statement, sqlite3_finalize);
  if (sqlite3_bind_parameter_count(statement) > 0) sqlite3_bind_int64(statement, 1, parameter);
  if (sqlite3_prepare_v2(to, into, -1, &statement, nullptr) != SQLITE_OK) return sqlite3_errmsg(to);
  const Prepared each(statement, sqlite3_finalize);
  int code = SQLITE_ROW;
  while ((code = sqlite3_step(rows.get())) == SQLITE_ROW) {
    for (int i = 0; i < columns; ++i)
      sqlite3_bind_value(each.get(), i + 1, sqlite3_column_value(rows.get(), i));
    if (sqlite3_step(each.get()) != SQLITE_DONE) return sqlite3_errmsg(to);
    sqlite3_reset(each.get());
  }
  return code == SQLITE_DONE ? "" : sqlite3_errmsg(from);
}

// Those that the file brings, as table `own`, while ours come first. Rows will count from 1 again,
// for what is forgotten goes by their distance. Keys are found by going through all of one hash, of
// which somebody may have written very many; and a longer answer than is kept may be of so many
// statements that no node has memory for them. (Of a text, length() counts what is before a zero.)
std::string set_own_apart(sqlite3* to, LogIndex at) {
  if (sqlite3_create_function(to, "lockstep_hash_of_key", 1, SQLITE_UTF8 | SQLITE_DIRECTONLY,
                              nullptr, hash_of_key_in_sql, nullptr, nullptr) != SQLITE_OK)
    return sqlite3_errmsg(to);
  static_assert(wire::kKeyBytesMax == 255);
  const std::string sql =
      "CREATE TEMP TABLE own AS SELECT lockstep_hash_of_key(key) AS hash,key,request,stamp," +
      to_string(at) + " AS entry,iif(typeof(answer)='blob' AND length(answer)<=" +
      std::to_string(KeyedAnswers::kAnswerBytesMax) +
      ",answer,NULL) AS answer FROM main.sqlite_lockstep_keys WHERE id IN (SELECT max(id) FROM "
      "main.sqlite_lockstep_keys WHERE typeof(key)='blob' AND length(key) BETWEEN 1 AND 255 "
      "GROUP BY lockstep_hash_of_key(key)) ORDER BY id; DELETE FROM main.sqlite_lockstep_keys; "
      "CREATE INDEX temp.by_hash ON own(hash)";
  return sqlite3_exec(to, sql.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK ? ""
                                                                               : sqlite3_errmsg(to);
}

// Of the keys that the file brings and that are ours as well, ours count. Of a sender that numbers
// its commands, whatever number was remembered (wire/joined_command.h).
std::string drop_carried(sqlite3* from, sqlite3* to, bool rewinds) {
  return for_each_row(
      from, "SELECT hash,key FROM main.sqlite_lockstep_keys WHERE NOT ? OR substr(key,1,1)=x'00'",
      to,
      "DELETE FROM temp.own WHERE hash=?1 AND (key=?2 OR (substr(?2,1,1)=x'00' AND "
      "length(key)=length(?2) AND substr(key,1,length(?2)-8)=substr(?2,1,length(?2)-8)))",
      2, rewinds ? 1 : 0);
}

// A write that a rewind does not undo keeps the index that it has here.
std::string keep_entries(sqlite3* from, sqlite3* to) {
  return for_each_row(
      from, "SELECT hash,key,request,stamp,entry FROM main.sqlite_lockstep_keys", to,
      "UPDATE temp.own SET entry=?5 WHERE hash=?1 AND key=?2 AND request=?3 AND stamp=?4", 5);
}

// Whether this cluster has executed the newest keyed request of `to`. A load gives the keys that it
// brings its own index, so those of another cluster do not match.
bool shares_newest_key(sqlite3* from, sqlite3* to) {
  const auto prepare = [](sqlite3* db, const char* sql) {
    sqlite3_stmt* statement = nullptr;
    sqlite3_prepare_v2(db, sql, -1, &statement, nullptr);
    return Prepared(statement, sqlite3_finalize);
  };
  const Prepared newest = prepare(to,
                                  "SELECT key,request,stamp,entry FROM main.sqlite_lockstep_keys "
                                  "WHERE substr(key,1,1)<>x'00' ORDER BY id DESC LIMIT 1");
  const Prepared match = prepare(
      from,
      "SELECT 1 FROM main.sqlite_lockstep_keys WHERE key=? AND request=? AND stamp=? AND entry=?");
  if (!newest || !match || sqlite3_step(newest.get()) != SQLITE_ROW) return false;
  for (int i = 0; i < sqlite3_column_count(newest.get()); ++i)
    sqlite3_bind_value(match.get(), i + 1, sqlite3_column_value(newest.get(), i));
  return sqlite3_step(match.get()) == SQLITE_ROW;
}

std::string carry_rows(sqlite3* from, sqlite3* to, bool rewinds) {
  if (rewinds)
    return for_each_row(from,
                        "SELECT hash,key,request,stamp,entry,answer FROM main.sqlite_lockstep_keys "
                        "WHERE substr(key,1,1)=x'00' ORDER BY id",
                        to, kInsertKey, 6);
  return for_each_row(from,
                      "SELECT hash,key,request,stamp,entry,iif(id<? AND "
                      "substr(key,1,1)<>x'00',NULL,answer) FROM main.sqlite_lockstep_keys "
                      "ORDER BY id",
                      to, kInsertKey, 6, first_carried(from));
}

}  // namespace

std::string carry_answers(sqlite3* from, sqlite3* to, LogIndex at, bool has_own_stamp) {
  if (!is_clean(to))
    return "it has an object whose name starts with sqlite_lockstep, which is reserved";
  const ReservedNames names(to);
  const auto run = [to](const char* sql) {
    return sqlite3_exec(to, sql, nullptr, nullptr, nullptr) == SQLITE_OK;
  };
  const auto failure = [to] { return std::string(sqlite3_errmsg(to)); };
  // Of a file that was on its way when this one was copied.
  if (has_table(to, kPiecesTable) && !run("DELETE FROM main.sqlite_lockstep_load"))
    return failure();
  const bool brings_some = has_table(to, kKeysTable);
  const bool carries_some = has_table(from, kKeysTable) && !LOCKSTEP_BUG(keys_left_by_load);
  const bool is_own = has_own_stamp || (brings_some && carries_some && shares_newest_key(from, to));
  const bool rewinds = is_own && !LOCKSTEP_BUG(rewind_keeps_keys);
  if (brings_some)
    if (std::string why = set_own_apart(to, at); !why.empty()) return why;
  if (!brings_some && carries_some && !run(kCreateKeys)) return failure();
  if (!run("BEGIN")) return failure();
  if (brings_some && carries_some)
    if (std::string why = drop_carried(from, to, rewinds); !why.empty()) return why;
  if (brings_some && carries_some && rewinds)
    if (std::string why = keep_entries(from, to); !why.empty()) return why;
  const std::string moved =
      "INSERT INTO main.sqlite_lockstep_keys(hash,key,request,stamp,entry,answer) SELECT hash,key,"
      "request,stamp,entry,answer FROM temp.own WHERE rowid>(SELECT max(rowid) FROM temp.own)-" +
      std::to_string(KeyRetention{}.count_max) + " ORDER BY rowid; DROP TABLE temp.own";
  if (brings_some && !run(moved.c_str())) return failure();
  if (carries_some)
    if (std::string why = carry_rows(from, to, rewinds); !why.empty()) return why;
  return run("COMMIT") ? "" : failure();
}

std::string carry_changes(sqlite3* from, sqlite3* to) {
  const ReservedNames names(to);
  const auto run = [to](const char* sql) {
    return sqlite3_exec(to, sql, nullptr, nullptr, nullptr) == SQLITE_OK;
  };
  const bool brings_log = has_table(to, kChangesTable);
  if (brings_log && !run("DELETE FROM main.sqlite_lockstep_changes")) return sqlite3_errmsg(to);
  if (!has_table(from, kChangesTable)) return "";
  if ((!brings_log && !run(kCreateChanges)) || !run("BEGIN")) return sqlite3_errmsg(to);
  std::string error = for_each_row(from, "SELECT * FROM main.sqlite_lockstep_changes ORDER BY id",
                                   to, kInsertChanges, 6);
  if (error.empty() && !run("COMMIT")) error = sqlite3_errmsg(to);
  return error;
}

}  // namespace lockstep::sql
