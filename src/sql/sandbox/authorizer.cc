#include "sql/sandbox/authorizer.h"

#include <sqlite3.h>
#include <sqlite3_inside.h>

#include <algorithm>
#include <array>
#include <utility>

#include "sql/util/nesting.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

using namespace std::string_view_literals;

// Read the schema or the file's content; the argument only names what to look at.
constexpr std::array kInspecting = {
    "foreign_key_check"sv, "foreign_key_list"sv, "index_info"sv, "index_list"sv, "index_xinfo"sv,
    "integrity_check"sv,   "quick_check"sv,      "table_info"sv, "table_list"sv, "table_xinfo"sv};
// May be read; their values are the same on every node.
constexpr std::array kReadable = {"analysis_limit"sv,
                                  "application_id"sv,
                                  "auto_vacuum"sv,
                                  "automatic_index"sv,
                                  "busy_timeout"sv,
                                  "cache_size"sv,
                                  "cache_spill"sv,
                                  "case_sensitive_like"sv,
                                  "cell_size_check"sv,
                                  "checkpoint_fullfsync"sv,
                                  "collation_list"sv,
                                  "compile_options"sv,
                                  "count_changes"sv,
                                  "defer_foreign_keys"sv,
                                  "empty_result_callbacks"sv,
                                  "encoding"sv,
                                  "foreign_keys"sv,
                                  "freelist_count"sv,
                                  "full_column_names"sv,
                                  "fullfsync"sv,
                                  "function_list"sv,
                                  "ignore_check_constraints"sv,
                                  "journal_mode"sv,
                                  "journal_size_limit"sv,
                                  "legacy_alter_table"sv,
                                  "locking_mode"sv,
                                  "max_page_count"sv,
                                  "mmap_size"sv,
                                  "module_list"sv,
                                  "page_count"sv,
                                  "page_size"sv,
                                  "pragma_list"sv,
                                  "query_only"sv,
                                  "read_uncommitted"sv,
                                  "recursive_triggers"sv,
                                  "reverse_unordered_selects"sv,
                                  "schema_version"sv,
                                  "secure_delete"sv,
                                  "short_column_names"sv,
                                  "synchronous"sv,
                                  "temp_store"sv,
                                  "threads"sv,
                                  "trusted_schema"sv,
                                  "user_version"sv,
                                  "wal_autocheckpoint"sv,
                                  "writable_schema"sv};
// May be read where that cannot end up in the data: they show one node's own.
constexpr std::array kOfThisNode = {"data_version"sv, "database_list"sv, "hard_heap_limit"sv,
                                    "soft_heap_limit"sv};
// Advice on speed and room, not on what a statement means. Each node has its own: a client's is
// accepted without effect.
constexpr std::array kAdvice = {
    "analysis_limit"sv,   "automatic_index"sv, "busy_timeout"sv,         "cache_size"sv,
    "cache_spill"sv,      "cell_size_check"sv, "checkpoint_fullfsync"sv, "data_version"sv,
    "fullfsync"sv,        "hard_heap_limit"sv, "journal_size_limit"sv,   "mmap_size"sv,
    "read_uncommitted"sv, "secure_delete"sv,   "shrink_memory"sv,        "soft_heap_limit"sv,
    "temp_store"sv,       "threads"sv};
// Change the file's content alone, inside the transaction.
constexpr std::array kWritable = {"application_id"sv, "incremental_vacuum"sv, "optimize"sv,
                                  "user_version"sv};
// Of the connection: honoured for the rest of an entry that runs alone, then set back.
constexpr std::array kOfOneEntry = {"defer_foreign_keys"sv, "foreign_keys"sv};
// Beyond those.
constexpr std::array kNever = {"temp_store_directory"sv, "wal_checkpoint"sv};

// Tables that show this connection (module_list what it has used so far, database_list whether it
// ever needed temporary tables), the schema in the order it came into memory, or the compiler.
constexpr std::array kNotInWrites = {"dbstat"sv,
                                     "pragma_cache_size"sv,
                                     "pragma_cache_spill"sv,
                                     "pragma_compile_options"sv,
                                     "pragma_data_version"sv,
                                     "pragma_database_list"sv,
                                     "pragma_foreign_key_check"sv,
                                     "pragma_integrity_check"sv,
                                     "pragma_module_list"sv,
                                     "pragma_quick_check"sv,
                                     "pragma_table_list"sv,
                                     "sqlite_stmt"sv};

constexpr std::array kModules = {"fts3"sv,    "fts3tokenize"sv, "fts4"sv,  "fts4aux"sv,  "fts5"sv,
                                 "geopoly"sv, "fts5vocab"sv,    "rtree"sv, "rtree_i32"sv};

bool is_in(const auto& list, std::string_view name) {
  return std::ranges::find(list, name) != list.end();
}

std::string_view view(const char* text) {
  return text == nullptr ? ""sv : std::string_view(text);
}

// A PRAGMA's argument as SQLite reads it.
bool turns_on(std::string_view text) {
  const std::string value = to_lower(text);
  if (!value.empty() && value[0] >= '0' && value[0] <= '9')
    return value.substr(0, value.find_first_not_of("0123456789")).find_first_not_of('0') !=
           std::string::npos;
  return value == "on" || value == "yes" || value == "true";
}

}  // namespace

bool knows_pragma(std::string_view name) {
  return is_in(kInspecting, name) || is_in(kReadable, name) || is_in(kOfThisNode, name) ||
         is_in(kAdvice, name) || is_in(kWritable, name) || is_in(kOfOneEntry, name) ||
         is_in(kNever, name);
}

Authorizer::Authorizer(sqlite3* db) : db_(db) {
  sqlite3_set_authorizer(db, &Authorizer::callback, this);
}

void Authorizer::begin_statement(std::string first_word) {
  first_word_ = std::move(first_word);
  pragma_.clear();
  refusal_.clear();
  foreign_keys_asked_.reset();
  depth_ = 0;
  definitions_.clear();
}

int Authorizer::callback(void* self, int code, const char* first, const char* second,
                         const char* database, const char* trigger) {
  return static_cast<Authorizer*>(self)->decide({.code = code,
                                                 .first = view(first),
                                                 .second = view(second),
                                                 .has_second = second != nullptr,
                                                 .database = view(database),
                                                 .trigger = view(trigger)});
}

int Authorizer::refuse(std::string why) {
  if (refusal_.empty()) refusal_ = std::move(why);
  return SQLITE_DENY;
}

int Authorizer::refuse_change(std::string why) {
  return refuse(trust_ == Trust::reader ? std::string(kChangeInRead) : std::move(why));
}

int Authorizer::refuse_too_deep() {
  refuse(kNestedTooDeeply);
  return SQLITE_AUTH;
}

// SQLite asks while it resolves names, before it substitutes these expressions into one another.
bool Authorizer::add_depth(const Action& action) {
  std::string_view table;
  if (action.code == SQLITE_READ || action.code == SQLITE_INSERT || action.code == SQLITE_UPDATE ||
      action.code == SQLITE_DELETE)
    table = action.first;
  else if (action.code == SQLITE_ALTER_TABLE || action.code == SQLITE_CREATE_INDEX)
    table = action.second;
  else
    return true;
  // DROP is how a user gets rid of such an object.
  if (first_word_ == "drop" && action.code == SQLITE_DELETE) return true;
  if (!definitions_.contains(table)) {
    const std::uint64_t depth = lockstep_sqlite3_definition_depth(db_, std::string(table).c_str(),
                                                                  kExecutedNesting.operator_weight);
    if (depth > 0) definitions_.emplace(table);
    depth_ += depth;
  }
  return depth_ <= kExecutedNesting.depth_max;
}

int Authorizer::allow_for_request() {
  if (trust_ == Trust::reader) return refuse(std::string(kChangeInRead));
  changed_connection_ = true;
  return SQLITE_OK;
}

int Authorizer::allow_statistics() {
  if (trust_ != Trust::reader) changed_connection_ = changed_statistics_ = true;
  return SQLITE_OK;
}

// Under way is a statement from its first instruction to its last. What is prepared before is
// itself: for the first time, or once more because the schema changed.
bool Authorizer::is_modules() const {
  return running_ != nullptr && sqlite3_stmt_busy(running_) != 0;
}

int Authorizer::decide(const Action& action) {
  if (trust_ == Trust::host) return SQLITE_OK;
  if (vacuuming_) {
    // A file name means VACUUM INTO, which would write outside the database.
    if (action.code == SQLITE_ATTACH && !action.first.empty())
      return refuse("VACUUM INTO is not allowed");
    return SQLITE_OK;
  }
  if (!add_depth(action)) return refuse(kNestedTooDeeply);
  switch (action.code) {
    case SQLITE_ATTACH:
      return refuse_change("ATTACH is not allowed");
    case SQLITE_DETACH:
      return refuse_change("DETACH is not allowed");
    case SQLITE_PRAGMA:
      return decide_pragma(action);
    case SQLITE_TRANSACTION:
    case SQLITE_SAVEPOINT:
      return is_modules() ? decide_modules_transaction(action) : decide_transaction(action);
    case SQLITE_FUNCTION:
      return decide_function(action);
    case SQLITE_CREATE_VTABLE:
      if (!is_in(kModules, to_lower(action.second)))
        return refuse("no such module: " + std::string(action.second));
      return decide_table(action);
    case SQLITE_CREATE_TEMP_INDEX:
    case SQLITE_CREATE_TEMP_TABLE:
    case SQLITE_CREATE_TEMP_TRIGGER:
    case SQLITE_CREATE_TEMP_VIEW:
    case SQLITE_DROP_TEMP_INDEX:
    case SQLITE_DROP_TEMP_TABLE:
    case SQLITE_DROP_TEMP_TRIGGER:
    case SQLITE_DROP_TEMP_VIEW:
      return allow_for_request();
    case SQLITE_ANALYZE:
      return allow_statistics();
    default:
      return decide_table(action);
  }
}

int Authorizer::decide_function(const Action& action) {
  // Of one replica's compiler they say what is not so of another's.
  const bool local = to_lower(action.second).starts_with("sqlite_compileoption_");
  return local && trust_ != Trust::reader
             ? refuse("function " + std::string(action.second) + " is not allowed in a write")
             : SQLITE_OK;
}

int Authorizer::decide_table(const Action& action) {
  if (action.code == SQLITE_READ) {
    const std::string table = to_lower(action.first);
    // ALTER looks itself whether rows obey a new constraint, of one table alone.
    const bool alters = first_word_ == "alter" && table == "pragma_quick_check";
    const bool local = is_in(kNotInWrites, table) && !alters;
    return local && trust_ != Trust::reader
               ? refuse("table " + std::string(action.first) + " is not allowed in a write")
               : SQLITE_OK;
  }
  if (action.code == SQLITE_SELECT || action.code == SQLITE_RECURSIVE) return SQLITE_OK;
  // `CREATE TABLE temp.x` arrives as CREATE_TABLE of the database "temp".
  // ALTER looks for what it must rename there as well, and finds nothing.
  if (action.database == "temp" && first_word_ != "alter") return allow_for_request();
  const bool writes = action.code == SQLITE_INSERT || action.code == SQLITE_UPDATE ||
                      action.code == SQLITE_DELETE || action.code == SQLITE_DROP_TABLE;
  if (!writes) return SQLITE_OK;
  const std::string table = to_lower(action.first);
  // What was answered to requests with a key.
  if (table.starts_with("sqlite_lockstep_"))
    return refuse("table " + std::string(action.first) + " may not be modified");
  return table.starts_with("sqlite_stat") ? allow_statistics() : SQLITE_OK;
}

// True of a PRAGMA that is certainly not the user's. Modules that connect to their tables ask while
// the user's statement is being prepared; if that is a PRAGMA, it was asked about first.
bool Authorizer::asks_module() const {
  return is_modules() || first_word_ != "pragma" || pragma_ != "data_version";
}

// The temp schema is always empty. ORMs look there for a table that the main schema lacks.
int Authorizer::decide_temp_pragma(const Action& action, const std::string& name) {
  // Not page_count, which depends on what the connection has done before.
  static constexpr std::array kOfEmptyFile = {"application_id"sv, "schema_version"sv,
                                              "user_version"sv};
  const bool reads = is_in(kInspecting, name) || (!action.has_second && is_in(kOfEmptyFile, name));
  if (reads) return SQLITE_OK;
  return refuse("disallowed pragma: temp." + name);
}

int Authorizer::decide_pragma(const Action& action) {
  const std::string name = to_lower(action.first);
  if (pragma_.empty()) pragma_ = name;
  if (action.database == "temp") return decide_temp_pragma(action, name);
  // One that SQLite does not know does nothing.
  if (is_in(kInspecting, name) || !knows_pragma(name)) return SQLITE_OK;
  if (!action.has_second && is_in(kReadable, name)) return SQLITE_OK;
  // Full text tables want to know whether another connection wrote. Replicas differ in that.
  if (name == "data_version" && asks_module()) return SQLITE_OK;
  if (is_modules()) return refuse("disallowed pragma: " + name);
  if (name == "optimize") return allow_statistics();
  if (is_in(kWritable, name)) return SQLITE_OK;
  const bool reads_own = !action.has_second && is_in(kOfThisNode, name);
  if (reads_own && trust_ == Trust::reader) return SQLITE_OK;
  if (!reads_own && is_in(kAdvice, name)) return SQLITE_IGNORE;
  if (is_in(kOfOneEntry, name)) {
    if (name == "foreign_keys") foreign_keys_asked_ = turns_on(action.second);
    // A no-op for readers: they change nothing, and the setting must not outlive the request.
    if (trust_ == Trust::reader) return SQLITE_IGNORE;
    return allow_for_request();
  }
  return refuse("disallowed pragma: " + name);
}

int Authorizer::decide_transaction(const Action& action) {
  if (trust_ == Trust::reader)
    return refuse("transaction control is not allowed in a read: use the transaction parameter");
  if (trust_ != Trust::alone_in_transaction || action.code == SQLITE_SAVEPOINT) return SQLITE_OK;
  if (action.first == "BEGIN") return refuse("cannot start a transaction within a transaction");
  return refuse(std::string(action.first) + " is not allowed in a transaction request");
}

int Authorizer::decide_modules_transaction(const Action& action) {
  if (action.code == SQLITE_TRANSACTION) {
    // rtreecheck() wants one view of its tables. A writer has that, and a COMMIT would fail, or
    // not, with what else is under way.
    return trust_ == Trust::reader ? SQLITE_OK : SQLITE_IGNORE;
  }
  // optimize() of full text tables. SQLite opens no savepoint while a statement writes, and would
  // say that the database is busy, which is never a statement's own failure.
  return sqlite3_stmt_readonly(running_) != 0
             ? SQLITE_OK
             : refuse("optimize() is not allowed in a statement that writes");
}

}  // namespace lockstep::sql
