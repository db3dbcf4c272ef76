#include "sim/oracles/plain_sqlite.h"

#include <fmt/format.h>
#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <cctype>
#include <cstring>
#include <optional>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/siphash.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/plain_vectors.h"
#include "sql/exec/float_text.h"
#include "sql/extensions.h"
#include "sql/functions/library.h"

namespace lockstep::sim {
namespace {

using Prepared = std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)>;

// SQLite asks its VFS for the time. This is the system's, but for that; no file is ever opened.
class Clock {
 public:
  static Clock& of_process() {
    static Clock clock;
    return clock;
  }
  static constexpr char kName[] = "plain";
  WallTime now;

 private:
  Clock() : vfs_(*sqlite3_vfs_find("unix")) {
    vfs_.zName = kName;
    vfs_.xCurrentTimeInt64 = [](sqlite3_vfs*, sqlite3_int64* julian_ms) {
      constexpr sqlite3_int64 kOf1970 = 210'866'760'000'000;
      *julian_ms = kOf1970 + of_process().now.unix_ms;
      return SQLITE_OK;
    };
    CHECK(sqlite3_vfs_register(&vfs_, 0) == SQLITE_OK);
  }
  sqlite3_vfs vfs_;
};

// What a request's functions depend on.
struct RunningRequest {
  SipKey seed;
  std::uint64_t draws = 0;
  sqlite3_int64 changes_before = 0;  // SQLite's own total for the connection.
};

RunningRequest& request_of(sqlite3_context* call) {
  return *static_cast<RunningRequest*>(sqlite3_user_data(call));
}

std::uint64_t draw(sqlite3_context* call) {
  Encoder number;
  number.u64(request_of(call).draws++);
  return siphash(request_of(call).seed, number.view());
}

void drawn_number(sqlite3_context* call, int, sqlite3_value**) {
  sqlite3_result_int64(call, static_cast<sqlite3_int64>(draw(call)));
}

void drawn_fraction(sqlite3_context* call, int count, sqlite3_value**) {
  if (sql::check_argument_count(call, "rand", count, 0))
    sqlite3_result_double(call, static_cast<double>(draw(call) >> 11) / 0x1p53);
}

// Writes the fields of RFC 9562 one after the other, with the variant after the third.
void give_uuid(sqlite3_context* call, std::uint64_t first_48, int version, std::uint64_t next_12,
               std::uint64_t last_62) {
  const std::string text = fmt::format("{:012x}{}{:03x}{:016x}", first_48, version,
                                       next_12 % 0x1000, (last_62 << 2 >> 2) + (2ULL << 62));
  sqlite3_result_text(call, text.c_str(), -1, SQLITE_TRANSIENT);
}

void drawn_uuid(sqlite3_context* call, int count, sqlite3_value**) {
  if (!sql::check_argument_count(call, "uuidv4", count, 0)) return;
  const std::uint64_t first = draw(call);
  give_uuid(call, first >> 16, 4, first, draw(call));
}

// A statement draws the start of its counter once, which SQLite keeps under a negative index.
void timed_uuid(sqlite3_context* call, int count, sqlite3_value**) {
  if (!sql::check_argument_count(call, "uuidv7", count, 0)) return;
  if (sqlite3_get_auxdata(call, -1) == nullptr)
    sqlite3_set_auxdata(call, -1, new std::uint64_t(draw(call) >> 23),
                        [](void* kept) { delete static_cast<std::uint64_t*>(kept); });
  const std::uint64_t counter = (*static_cast<std::uint64_t*>(sqlite3_get_auxdata(call, -1)))++;
  const auto now = std::max<std::int64_t>(Clock::of_process().now.unix_ms, 0);
  give_uuid(call, static_cast<std::uint64_t>(now), 7, counter >> 30,
            (counter << 32) + (draw(call) >> 32));
}

void drawn_blob(sqlite3_context* call, int, sqlite3_value** arguments) {
  const int length = std::max(1, sqlite3_value_int(arguments[0]));
  Encoder words;
  for (int i = 0; i < length; i += 8) words.u64(draw(call));
  sqlite3_result_blob(call, words.view().data(), length, SQLITE_TRANSIENT);
}

// What SQLite would count if each request had a connection of its own.
void changes_of_request(sqlite3_context* call, int, sqlite3_value**) {
  sqlite3_result_int64(call, sqlite3_total_changes64(sqlite3_context_db_handle(call)) -
                                 request_of(call).changes_before);
}

std::string lower(const char* text) {
  std::string out = text == nullptr ? "" : text;
  for (char& c : out) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return out;
}

void bind_value(sqlite3_stmt* statement, int at, const wire::Value& value) {
  if (const auto* integer = std::get_if<std::int64_t>(&value))
    sqlite3_bind_int64(statement, at, *integer);
  if (const auto* real = std::get_if<double>(&value)) sqlite3_bind_double(statement, at, *real);
  if (const auto* text = std::get_if<std::string_view>(&value))
    sqlite3_bind_text64(statement, at, std::string(*text).c_str(), text->size(), SQLITE_TRANSIENT,
                        SQLITE_UTF8);
  if (const auto* blob = std::get_if<wire::BlobBytes>(&value))
    sqlite3_bind_blob64(statement, at, std::string(blob->bytes).c_str(), blob->bytes.size(),
                        SQLITE_TRANSIENT);
}

// Each place takes the value of its name, or else the one whose turn it is; `used` are gone.
void bind_places(sqlite3_stmt* statement, std::span<const wire::Parameter> all, std::size_t used) {
  for (int at = 1; at <= sqlite3_bind_parameter_count(statement); ++at) {
    const wire::Parameter& in_turn = all[used++];
    const char* const name = sqlite3_bind_parameter_name(statement, at);
    const auto named = std::ranges::find_if(
        all, [name](const auto& each) { return name != nullptr && each.name == name + 1; });
    if (named != all.end())
      bind_value(statement, at, named->value);
    else if (in_turn.name.empty())
      bind_value(statement, at, in_turn.value);
  }
}

sql::StatementResult error(std::string text) {
  return sql::error_result(std::move(text), false);
}

}  // namespace

sql::Cell plain_cell(sqlite3_stmt* row, int column) {
  const int type = sqlite3_column_type(row, column);
  if (type == SQLITE_NULL) return wire::Null{};
  if (type == SQLITE_INTEGER) return std::int64_t{sqlite3_column_int64(row, column)};
  if (type == SQLITE_FLOAT) return sqlite3_column_double(row, column);
  const auto* const first = static_cast<const char*>(sqlite3_column_blob(row, column));
  std::string bytes(first, first + sqlite3_column_bytes(row, column));
  if (type == SQLITE_TEXT) return bytes;
  return sql::Bytes{std::move(bytes)};
}

struct PlainSqlite::State {
  sqlite3* db = nullptr;
  RunningRequest request;
  KeyChoice choice;
  bool began = false;             // the request is one transaction, and is in it
  bool plans_may_change = false;  // by the last statement
  bool has_analyzed = false;      // In this request or stream.
  bool was_reset_in_transaction = false;
  std::string insert_target;  // The table that the last statement inserts into, if any.
  std::string forbidden;      // why the last statement was not prepared

  void must(const char* text) const {
    CHECK(sqlite3_exec(db, text, nullptr, nullptr, nullptr) == SQLITE_OK);
  }
  void must_keep_counters(const char* text) const {
    const sqlite3_int64 row = sqlite3_last_insert_rowid(db);
    const sqlite3_int64 changes = lockstep_sqlite3_changes(db);
    must(text);
    sqlite3_set_last_insert_rowid(db, row);
    lockstep_sqlite3_set_changes(db, changes);
  }
  [[nodiscard]] bool in_transaction() const { return sqlite3_get_autocommit(db) == 0; }
  static int watch(void* self, int action, const char* what, const char* value, const char*,
                   const char*);
  void reset_schema();
  void forget_undone_schema();
  void forget_undone_statistics();
  void read_before_emptying(sqlite3_stmt* statement) const;
  sql::StatementResult run_text(const wire::Command& command, const wire::Statement& text);
  sql::StatementResult read(const wire::Statement& select, int steps_max);
  sql::StatementResult step(const wire::Command& command, sqlite3_stmt* statement) const;
  sql::StatementResult collect(sqlite3_stmt* statement, bool shows_rows) const;
  std::string end_transaction(const wire::Command& command, const sql::CommandResult& result) const;
};

int PlainSqlite::State::watch(void* self, int action, const char* what, const char*, const char*,
                              const char*) {
  State& state = *static_cast<State*>(self);
  const bool of_schema =
      action == SQLITE_ANALYZE || action == SQLITE_CREATE_INDEX || action == SQLITE_DROP_INDEX;
  if (of_schema) state.plans_may_change = true;
  if (action == SQLITE_ANALYZE) state.has_analyzed = true;
  if (action == SQLITE_INSERT && state.insert_target.empty()) state.insert_target = what;
  // That a second one cannot begin, SQLite says itself.
  if (action != SQLITE_TRANSACTION || !state.began || lower(what) == "begin") return SQLITE_OK;
  state.forbidden = std::string(what) + " is not allowed in a transaction request";
  return SQLITE_DENY;
}

sql::StatementResult PlainSqlite::State::step(const wire::Command& command,
                                              sqlite3_stmt* statement) const {
  const bool reads = sqlite3_stmt_readonly(statement) != 0;
  const bool returns = lower(sqlite3_sql(statement)).contains(" returning ") ||
                       sqlite3_stmt_isexplain(statement) != 0;
  const bool shows_rows =
      (reads && command.kind == wire::CommandKind::request) || (returns && !command.no_parse);
  // A node needs a savepoint here, in case the result is too large. Full-text tables flush at it.
  const bool has_savepoint = shows_rows && !reads && !began && in_transaction() &&
                             excluded("the counts of full-text flushes");
  if (has_savepoint) must_keep_counters("SAVEPOINT returning_rows");
  sql::StatementResult result = collect(statement, shows_rows);
  sqlite3_reset(statement);
  if (has_savepoint && in_transaction()) must_keep_counters("RELEASE returning_rows");
  return result;
}

sql::StatementResult PlainSqlite::State::collect(sqlite3_stmt* statement, bool shows_rows) const {
  const bool reads = sqlite3_stmt_readonly(statement) != 0;
  sql::Rows rows;
  int code = step_with_keys(statement, choice);
  const int columns = sqlite3_column_count(statement);
  for (; code == SQLITE_ROW && (shows_rows || !reads); code = sqlite3_step(statement))
    for (int i = 0; i < columns; ++i) rows.cells.push_back(plain_cell(statement, i));
  if (code != SQLITE_ROW && code != SQLITE_DONE) return error(sqlite3_errmsg(db));
  sqlite3_reset(statement);  // The EXPLAIN of a write sets the count of changes only here.
  if (!shows_rows)
    return {.outcome = sql::Counters{sqlite3_last_insert_rowid(db), lockstep_sqlite3_changes(db)}};
  if (columns == 0) return {};
  std::vector<sql::Column> all;
  for (int i = 0; i < columns; ++i) {
    all.push_back({.name = sqlite3_column_name(statement, i),
                   .type = lower(sqlite3_column_decltype(statement, i)),
                   .table = lower(sqlite3_column_table_name(statement, i))});
  }
  rows.columns = sql::Columns(std::move(all));
  return {.outcome = std::move(rows)};
}

void PlainSqlite::State::reset_schema() {
  // The reset gives an FTS5 table a second instance. Unless the first has flushed, as it does at a
  // savepoint, its outdated totals replace those of the second at the commit.
  if (in_transaction()) must_keep_counters("SAVEPOINT before_reset; RELEASE before_reset");
  must("PRAGMA writable_schema=RESET; SELECT 1 FROM sqlite_schema LIMIT 0");
  was_reset_in_transaction = was_reset_in_transaction || in_transaction();
}

// RESET makes SQLite forget that the transaction has changed the schema, so a rollback would leave
// the changes in memory. A query compares that copy with the file.
void PlainSqlite::State::forget_undone_schema() {
  if (!was_reset_in_transaction) return;
  must("SELECT 1 FROM sqlite_schema LIMIT 0");
  was_reset_in_transaction = in_transaction();
}

// ANALYZE does not change the schema cookie, so a connection keeps its statistics after a rollback.
// The next request must plan with those in the file.
void PlainSqlite::State::forget_undone_statistics() {
  if (!std::exchange(has_analyzed, false)) return;
  plans_may_change = false;
  reset_schema();
}

// These commands of FTS5 keep the index's cookie only if the connection has read the index, and
// this connection's age is arbitrary. If the query fails, the command is still valid.
void PlainSqlite::State::read_before_emptying(sqlite3_stmt* statement) const {
  const std::string text = lower(sqlite3_sql(statement));
  if (insert_target.empty() || sqlite3_stmt_isexplain(statement) != 0 ||
      (!text.contains("'rebuild'") && !text.contains("'delete-all'")))
    return;
  const std::string query = "SELECT 1 FROM \"" + insert_target + "\" LIMIT 1";
  sqlite3_exec(db, query.c_str(), nullptr, nullptr, nullptr);
}

// The answer is that of its last statement, or of the first that fails.
sql::StatementResult PlainSqlite::State::run_text(const wire::Command& command,
                                                  const wire::Statement& text) {
  const std::string whole(text.sql);
  sql::StatementResult result;
  std::size_t used = 0;
  for (const char* rest = whole.c_str(); *rest != '\0' && !sql::failed(result);) {
    // Plans follow from the file alone, not from what this connection has done before.
    if (std::exchange(plans_may_change, false) || whole.starts_with("PRAGMA optimize"))
      reset_schema();
    insert_target.clear();
    sqlite3_stmt* statement = nullptr;
    if (sqlite3_prepare_v2(db, rest, -1, &statement, &rest) != SQLITE_OK)
      return error(forbidden.empty() ? sqlite3_errmsg(db) : std::exchange(forbidden, {}));
    const Prepared owned(statement, &sqlite3_finalize);
    if (statement == nullptr) continue;
    const auto places = static_cast<std::size_t>(sqlite3_bind_parameter_count(statement));
    if (used + places > text.parameters.size())
      return error("not enough args to execute query: want " + std::to_string(places) + " got " +
                   std::to_string(text.parameters.size()));
    bind_places(statement, text.parameters, used);
    used += places;
    read_before_emptying(statement);
    const auto run = [&] { return step(command, statement); };
    const bool is_checked = command.check_vectors && writes_vector_table(sqlite3_sql(statement));
    result = is_checked ? with_vector_check(db, run) : run();
    forget_undone_schema();
  }
  return result;
}

sql::StatementResult PlainSqlite::State::read(const wire::Statement& select, int steps_max) {
  const sqlite3_int64 row = sqlite3_last_insert_rowid(db);
  const sqlite3_int64 changes = lockstep_sqlite3_changes(db);
  sqlite3_set_last_insert_rowid(db, 0);
  lockstep_sqlite3_set_changes(db, 0);
  request.changes_before = sqlite3_total_changes64(db);
  // Counted here: statements that full text tables keep bring the steps of their past along.
  constexpr int kAtOnce = 100;
  const auto is_over = [](void* left) { return (*static_cast<int*>(left) -= kAtOnce) < 0 ? 1 : 0; };
  sqlite3_progress_handler(db, kAtOnce, is_over, &steps_max);
  sql::StatementResult result =
      run_text({.kind = wire::CommandKind::request, .stamp = {}, .statements = {}}, select);
  sqlite3_progress_handler(db, 0, nullptr, nullptr);
  sqlite3_set_last_insert_rowid(db, row);
  lockstep_sqlite3_set_changes(db, changes);
  return result;
}

// Returns the error of the whole request; empty: there is none.
std::string PlainSqlite::State::end_transaction(const wire::Command& command,
                                                const sql::CommandResult& result) const {
  const auto failure = std::ranges::find_if(result.statements, &sql::failed);
  const bool has_failed = failure != result.statements.end();
  std::string text;
  if (!command.transaction) {
    text = "transaction left open by the request: rolled back";
    if (has_failed) text += " (" + std::get<sql::SqlError>(failure->outcome).text + ")";
  } else if (!has_failed && sqlite3_exec(db, "COMMIT", nullptr, nullptr, nullptr) != SQLITE_OK) {
    text = sqlite3_errmsg(db);
  }
  if (in_transaction()) must("ROLLBACK");
  return text;
}

PlainSqlite::PlainSqlite(std::string file) : state_(std::make_unique<State>()) {
  sqlite3*& db = state_->db;
  Clock::of_process().now = {};
  CHECK(sqlite3_open_v2(":memory:", &db, SQLITE_OPEN_READWRITE, Clock::kName) == SQLITE_OK);
  if (!file.empty()) {
    file.replace(18, 2, "\1\1");  // In memory there is no write-ahead file.
    auto* const bytes = static_cast<unsigned char*>(sqlite3_malloc64(file.size()));
    std::memcpy(bytes, file.data(), file.size());
    constexpr unsigned kFlags = SQLITE_DESERIALIZE_FREEONCLOSE | SQLITE_DESERIALIZE_RESIZEABLE;
    CHECK(sqlite3_deserialize(db, "main", bytes, std::ssize(file), std::ssize(file), kFlags) ==
          SQLITE_OK);
  }
  state_->must("PRAGMA temp_store=MEMORY");
  sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
  sql::set_float_digits(db);
  sqlite3_set_authorizer(db, &State::watch, state_.get());
  const auto define = [&](const char* name, int arguments, auto function) {
    sqlite3_create_function(db, name, arguments, SQLITE_UTF8 | SQLITE_INNOCUOUS, &state_->request,
                            function, nullptr, nullptr);
  };
  define("random", 0, &drawn_number);
  define("randomblob", 1, &drawn_blob);
  define("total_changes", 0, &changes_of_request);
  define("rand", -1, &drawn_fraction);
  define("uuidv4", -1, &drawn_uuid);
  define("uuidv7", -1, &timed_uuid);
  // Oracles use the product's code to parse and render JSON, to decode commands and archive
  // objects, and for Lockstep's own SQL functions. Unit tests and golden files cover that code.
  static_assert(excluded("shared parsers and functions"));
  // These keep no state, so sharing their code hides no mistake of the replication.
  CHECK(sql::install_library(db) == SQLITE_OK);
}

PlainSqlite::~PlainSqlite() {
  CHECK(sql::close_connection(state_->db) == SQLITE_OK);
}

sql::CommandResult PlainSqlite::run(const wire::Command& command, KeyChoice choice) {
  State& s = *state_;
  s.choice = std::move(choice);
  Clock::of_process().now = command.stamp;
  s.request = {.seed = command.seed, .changes_before = sqlite3_total_changes64(s.db)};
  sqlite3_db_config(s.db, SQLITE_DBCONFIG_ENABLE_FKEY, command.foreign_keys.value_or(false) ? 1 : 0,
                    nullptr);
  // Were the schema read later, that would be a transaction, and end what a PRAGMA has deferred.
  s.must("PRAGMA defer_foreign_keys=0; SELECT 1 FROM sqlite_schema LIMIT 0");
  if (command.transaction) s.must("BEGIN");
  s.began = command.transaction;
  sql::CommandResult result;
  for (const wire::Statement& text : command.statements) {
    if (text.sql.empty()) continue;
    result.statements.push_back(s.run_text(command, text));
    if (command.transaction && sql::failed(result.statements.back())) break;
  }
  s.began = false;
  s.choice = {};
  // What full text tables write as they commit is no statement of the client's.
  const sql::Counters counters{sqlite3_last_insert_rowid(s.db), lockstep_sqlite3_changes(s.db)};
  if (s.in_transaction()) result.error = s.end_transaction(command, result);
  s.forget_undone_schema();
  s.forget_undone_statistics();
  set_counters(counters);
  if (!result.error.empty()) result.statements.clear();
  return result;
}

void PlainSqlite::run_in_stream(const wire::Command& command, KeyChoice choice) {
  set_stamp(command.stamp, command.seed);
  state_->choice = std::move(choice);
  for (const wire::Statement& text : command.statements) state_->run_text(command, text);
  state_->choice = {};
}

void PlainSqlite::end_stream() {
  if (state_->in_transaction()) state_->must("ROLLBACK");
  state_->forget_undone_schema();
  state_->forget_undone_statistics();
}

std::map<std::string, std::uint32_t> PlainSqlite::root_pages() {
  const sql::StatementResult result =
      read({"SELECT name, rootpage FROM sqlite_schema WHERE type = 'table'", {}});
  const auto& cells = std::get<sql::Rows>(result.outcome).cells;
  std::map<std::string, std::uint32_t> pages;
  for (std::size_t i = 0; i < cells.size(); i += 2)
    pages[std::get<std::string>(cells[i])] =
        static_cast<std::uint32_t>(std::get<std::int64_t>(cells[i + 1]));
  return pages;
}

sql::StatementResult PlainSqlite::read(const wire::Statement& select) {
  return state_->read(select, 10'000'000);
}

bool PlainSqlite::is_long(const wire::Statement& select) {
  const int length_max = sqlite3_limit(state_->db, SQLITE_LIMIT_LENGTH, 20'000);
  const sql::StatementResult result = state_->read(select, 50'000);
  sqlite3_limit(state_->db, SQLITE_LIMIT_LENGTH, length_max);
  const auto* const failure = std::get_if<sql::SqlError>(&result.outcome);
  return failure != nullptr &&
         (failure->text == "interrupted" || failure->text.contains("too big"));
}

sqlite3* PlainSqlite::handle() const {
  return state_->db;
}

void PlainSqlite::set_stamp(WallTime now, wire::Seed seed) {
  Clock::of_process().now = now;
  state_->request = {.seed = seed};
}

sql::Counters PlainSqlite::counters() const {
  return {sqlite3_last_insert_rowid(state_->db), lockstep_sqlite3_changes(state_->db)};
}

std::string PlainSqlite::file() const {
  sqlite3_int64 size = 0;
  unsigned char* const bytes = sqlite3_serialize(state_->db, "main", &size, 0);
  CHECK(bytes != nullptr);
  std::string copy(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
  sqlite3_free(bytes);
  return copy;
}

void PlainSqlite::set_counters(const sql::Counters& counters) {
  sqlite3_set_last_insert_rowid(state_->db, counters.last_insert_id);
  lockstep_sqlite3_set_changes(state_->db, counters.rows_affected);
}

std::map<std::string, sql::CommandResult> PlainSqlite::tables() {
  const auto ask = [this](const std::string& text) {
    return run({.kind = wire::CommandKind::request, .stamp = {}, .statements = {{text, {}}}});
  };
  std::map<std::string, sql::CommandResult> all;
  all["sqlite_schema"] =
      ask("SELECT name, sql, (SELECT * FROM pragma_user_version) FROM sqlite_schema WHERE name NOT "
          "LIKE 'sqlite%' AND tbl_name NOT GLOB '" +
          std::string(kHranaPrefix) + "*' AND tbl_name NOT GLOB '" + kGeneratedPrefix +
          "*' ORDER BY name");
  const sql::CommandResult list =
      ask("SELECT name, format('SELECT %s* FROM \"%w\" ORDER BY 1', iif(wr, '', 'rowid,'), name) "
          "FROM pragma_table_list WHERE type IN ('table', 'virtual') AND name NOT LIKE 'sqlite%'");
  const auto& cells = std::get<sql::Rows>(list.statements.at(0).outcome).cells;
  for (std::size_t i = 0; i < cells.size(); i += 2)
    all[std::get<std::string>(cells[i])] = ask(std::get<std::string>(cells[i + 1]));
  return all;
}

}  // namespace lockstep::sim
