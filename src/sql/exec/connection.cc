#include "sql/exec/connection.h"

#include <sqlite3.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "base/check.h"
#include "sql/exec/counters.h"
#include "sql/exec/float_text.h"
#include "sql/extensions.h"
#include "sql/functions/library.h"
#include "sql/limits/memory.h"
#include "sql/pragmas.h"
#include "sql/sandbox/bounded.h"
#include "sql/sandbox/schema_nesting.h"
#include "sql/space_errors.h"

namespace lockstep::sql {
namespace {

// 'localtime' must not ask the machine where it stands.
int utc_for_local(const void* seconds, void* out) {
  return gmtime_r(static_cast<const std::time_t*>(seconds), static_cast<std::tm*>(out)) == nullptr;
}

constexpr const char* kHostSql[] = {"BEGIN IMMEDIATE",
                                    "BEGIN",
                                    "COMMIT",
                                    "ROLLBACK",
                                    "SAVEPOINT lockstep_statement",
                                    "RELEASE lockstep_statement",
                                    "ROLLBACK TO lockstep_statement"};

constexpr int kOldestSqlite = 3'046'001;

struct Limit {
  int id;
  int value;
};
constexpr Limit kLimits[] = {{SQLITE_LIMIT_LENGTH, 64 << 20},
                             {SQLITE_LIMIT_SQL_LENGTH, 64 << 20},
                             {SQLITE_LIMIT_COLUMN, 2000},
                             {SQLITE_LIMIT_EXPR_DEPTH, 1000},
                             {SQLITE_LIMIT_COMPOUND_SELECT, 500},
                             {SQLITE_LIMIT_VDBE_OP, 250'000'000},
                             {SQLITE_LIMIT_FUNCTION_ARG, 1000},
                             {SQLITE_LIMIT_ATTACHED, 10},
                             {SQLITE_LIMIT_LIKE_PATTERN_LENGTH, 50'000},
                             {SQLITE_LIMIT_VARIABLE_NUMBER, 32'766},
                             {SQLITE_LIMIT_TRIGGER_DEPTH, 1000},
                             {SQLITE_LIMIT_WORKER_THREADS, 0}};

struct Switch {
  int id;
  int on;
};
constexpr Switch kSwitches[] = {{SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1},
                                {SQLITE_DBCONFIG_ENABLE_TRIGGER, 1},
                                {SQLITE_DBCONFIG_ENABLE_VIEW, 1},
                                {SQLITE_DBCONFIG_ENABLE_FTS3_TOKENIZER, 0},
                                {SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION, 0},
                                {SQLITE_DBCONFIG_ENABLE_QPSG, 0},
                                {SQLITE_DBCONFIG_TRIGGER_EQP, 0},
                                // What modules keep in shadow tables is theirs to write: what
                                // they cannot read they may meet inside a transaction that many
                                // entries share.
                                {SQLITE_DBCONFIG_DEFENSIVE, 1},
                                {SQLITE_DBCONFIG_WRITABLE_SCHEMA, 0},
                                {SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 0},
                                {SQLITE_DBCONFIG_LEGACY_FILE_FORMAT, 0},
                                {SQLITE_DBCONFIG_DQS_DML, 1},  // rqlite's users quote with "
                                {SQLITE_DBCONFIG_DQS_DDL, 1},
                                {SQLITE_DBCONFIG_TRUSTED_SCHEMA, 1},
                                {SQLITE_DBCONFIG_STMT_SCANSTATUS, 0},
                                {SQLITE_DBCONFIG_REVERSE_SCANORDER, 0}};

// What differs from how our SQLite is compiled (deps/sqlite.cmake); each costs a tenth of what
// opening a connection does.
// secure_delete: deleted rows stay neither in the file nor in backups.
constexpr const char* kPragmas =
    "PRAGMA temp_store=1;PRAGMA synchronous=0;PRAGMA recursive_triggers=0;PRAGMA secure_delete=1";
// Nobody else writes the virtual file, so the page cache stays valid between transactions.
constexpr const char* kExecutorPragmas =
    "PRAGMA locking_mode=EXCLUSIVE;PRAGMA journal_mode=TRUNCATE";

}  // namespace

void initialise_sqlite() {
  [[maybe_unused]] static const bool done = [] {
    // The system's library may have been updated since the build.
    CHECK(sqlite3_libversion_number() >= kOldestSqlite);
    watch_allocations();
    CHECK(sqlite3_initialize() == SQLITE_OK);
    bound_functions();
    sqlite3_test_control(SQLITE_TESTCTRL_LOCALTIME_FAULT, 2, &utc_for_local);
    return true;
  }();
}

void seed_sqlite_generator(std::uint64_t seed) {
  // Extensions make UUIDs with this generator, so they need the system's seed and not 31 bits.
  if (!registered_extensions().names.empty()) return;
  // Zero would mean "seed from the system".
  const auto word = static_cast<unsigned>(seed ^ (seed >> 32)) | 1u;
  sqlite3_test_control(SQLITE_TESTCTRL_PRNG_SEED, static_cast<int>(word),
                       static_cast<sqlite3*>(nullptr));
}

namespace {

FileAccess access_of(Role role) {
  switch (role) {
    case Role::executor:
    case Role::importer:
      return FileAccess::write;
    case Role::copier:
      return FileAccess::copy;
    case Role::reader:
      break;
  }
  return FileAccess::read;
}

}  // namespace

bool Connection::is_fatal(int extended_code) const {
  // SQLite does not pass on every failure: it does without statistics that it cannot read, and yet
  // has rolled the transaction back.
  if (files_.locks().has_failed()) return true;
  if (role_ == Role::reader) return false;
  if (vfs_.write_failure()) return true;
  // A page that is not what was written, the files say so themselves. What SQLite finds malformed
  // in good pages is the data's own doing, and so an error of the statement: as an index on an
  // expression that means something else since. And SQLite says "full" of a table that has run out
  // of row ids, too.
  if (extended_code == SQLITE_NOMEM || extended_code == SQLITE_IOERR_NOMEM)
    return refused_allocations() != refused_before_;
  // The executor's files note their failures and have no locks. So these codes come from a client's
  // statement, for example from an extension that cannot open a file.
  if (role_ == Role::executor) return false;
  switch (extended_code & 0xff) {
    case SQLITE_IOERR:
    case SQLITE_CANTOPEN:
    case SQLITE_NOTADB:
    case SQLITE_PROTOCOL:
    case SQLITE_BUSY:
      return true;
    default:
      return false;
  }
}

Connection::Connection(DatabaseFiles& files, const DatabaseOptions& options, Role role,
                       VirtualFile* file)
    : files_(files),
      role_(role),
      step_limit_(options.step_limit),
      limits_(options.limits),
      vfs_(files, access_of(role), options.seed,
           role == Role::reader ? TempRoom{.bytes_max = options.temp_bytes_max,
                                           .shared_files_max = options.shared_temp_files}
                                : TempRoom{},
           file),
      functions_(options.asked_chance),
      memory_(options.memory),
      cache_loan_(memory_.get(), static_cast<std::uint32_t>(options.cache_pages),
                  role == Role::reader ? CacheLoan::kReaderMisses : CacheLoan::kWriterMisses),
      refused_before_(refused_allocations()) {
  vfs_.watch_time(options.asked_chance);
}

Connection::~Connection() {
  schema_pin_.close();
  for (sqlite3_stmt* statement : host_statements_) sqlite3_finalize(statement);
  CHECK(close_connection(db_) == SQLITE_OK);  // nobody holds a statement any more
}

Result<std::unique_ptr<Connection>> Connection::open(DatabaseFiles& files,
                                                     const DatabaseOptions& options, Role role) {
  initialise_sqlite();
  std::unique_ptr<Connection> connection(new Connection(files, options, role));
  TRY(connection->open_handle());
  TRY(connection->configure(options));
  return connection;
}

Result<std::unique_ptr<Connection>> Connection::open_executor(DatabaseFiles& files,
                                                              const DatabaseOptions& options,
                                                              VirtualFile& file) {
  initialise_sqlite();
  std::unique_ptr<Connection> connection(new Connection(files, options, Role::executor, &file));
  TRY(connection->open_handle());
  TRY(connection->exec(kExecutorPragmas));
  TRY(connection->configure(options));
  return connection;
}

Result<std::unique_ptr<Connection>> Connection::open_foreign(DatabaseFiles& files,
                                                             const DatabaseOptions& options) {
  initialise_sqlite();
  std::unique_ptr<Connection> connection(new Connection(files, options, Role::importer));
  TRY(connection->open_handle());
  CHECK(sqlite3_db_config(connection->db_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr) ==
        SQLITE_OK);
  if (std::string why = too_deep_schema(connection->db_); !why.empty())
    return fail(Errc::corrupt, std::move(why));
  TRY(connection->configure(options));
  return connection;
}

Status Connection::open_handle() {
  constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE;
  const int code = sqlite3_open_v2(kMainName, &db_, kFlags, vfs_.name());
  if (code != SQLITE_OK) return std::unexpected(failure());
  sqlite3_extended_result_codes(db_, 1);
  authorizer_ = std::make_unique<Authorizer>(db_);
  budget_.mind(authorizer_.get());
  meter_.attach(db_);
  return {};
}

bool Connection::equip(sqlite3* db, FunctionState& functions, StepBudget& budget) {
  for (const Limit& limit : kLimits) sqlite3_limit(db, limit.id, limit.value);
  for (const Switch& entry : kSwitches)
    CHECK(sqlite3_db_config(db, entry.id, entry.on, nullptr) == SQLITE_OK);
  set_float_digits(db);
  return install_functions(db, functions) == SQLITE_OK && install_library(db) == SQLITE_OK &&
         install_random_functions(db, functions) == SQLITE_OK &&
         bound_connection(db, budget) == SQLITE_OK;
}

Status Connection::configure(const DatabaseOptions& options) {
  if (!equip(db_, functions_, budget_)) return std::unexpected(failure());
  if (role_ == Role::reader && extensions_use_database()) {
    TRY_ASSIGN(schema_version_, value_of("PRAGMA schema_version"));
  }
  if (Status added = add_extensions(db_, authorizer_.get()); !added)
    return is_fatal(SQLITE_OK) ? std::unexpected(failure()) : added;
  // SQLite recognises the shadow tables of a module only if it reads the schema after it has the
  // module.
  if (!registered_extensions().names.empty()) TRY(exec("PRAGMA writable_schema=RESET"));
  set_float_digits(db_, options.float_digits);
  // A reader that met the WAL-index half written looks again holding the writer's lock, for a
  // moment in which the writer may want it.
  const Pragmas& pragmas = role_ == Role::reader ? kReaderPragmas : kWriterPragmas;
  CHECK(sqlite3_busy_timeout(db_, pragmas.busy_timeout) == SQLITE_OK);
  sqlite3_wal_autocheckpoint(db_, pragmas.wal_autocheckpoint);
  TRY(exec(kPragmas));
  TRY(exec(("PRAGMA cache_size=" + std::to_string(options.cache_pages)).c_str()));
  TRY(use_foreign_keys(options.foreign_keys));
  if (!writes()) TRY(exec("PRAGMA query_only=1"));
  for (unsigned i = 0; i < static_cast<unsigned>(HostSql::count_); ++i) {
    const auto which = static_cast<HostSql>(i);
    if (!writes() && which != HostSql::begin_read && which != HostSql::rollback) continue;
    const int code = sqlite3_prepare_v3(db_, kHostSql[i], -1, SQLITE_PREPARE_PERSISTENT,
                                        &host_statements_[i], nullptr);
    if (code != SQLITE_OK) return std::unexpected(failure());
  }
  meter_.leave_out(main_cache_of(db_), &cache_loan_);
  return settings_.read_defaults();
}

void Connection::enter(const wire::Command& command, std::int64_t earlier_changes) {
  functions_.begin(db_, command, earlier_changes);
  vfs_.set_time(command.stamp);
  refused_before_ = refused_allocations();
}

RowHook Connection::replace_row_hook(RowHook hook) {
  sqlite3_preupdate_hook(db_, hook.call, hook.context);
  return std::exchange(row_hook_, hook);
}

Status Connection::run(HostSql which) {
  TRY_ASSIGN(const std::optional<std::string> error, try_run(which));
  return error ? Status(fail(code_of_sql_error(), "SQLite: " + *error)) : Status();
}

Result<std::optional<std::string>> Connection::try_run(HostSql which) {
  sqlite3_stmt* const statement = host_statements_[static_cast<unsigned>(which)];
  CHECK(statement != nullptr);
  const TrustScope trust(*authorizer_, Trust::host);
  const CounterState before = counters_of(db_);
  const int code = sqlite3_step(statement);
  if (code != SQLITE_DONE && is_fatal(code)) {
    auto error = failure();
    sqlite3_reset(statement);
    return std::unexpected(std::move(error));
  }
  std::optional<std::string> text;
  if (code != SQLITE_DONE) text = error_message();
  sqlite3_reset(statement);
  // A savepoint makes full text tables write what they hold back, and that counts as their inserts,
  // which the client is not to see.
  set_counters(db_, before);
  meter_.end_loan();
  return text;
}

Status Connection::exec(const char* sql) {
  const TrustScope trust(*authorizer_, Trust::host);
  if (sqlite3_exec(db_, sql, nullptr, nullptr, nullptr) != SQLITE_OK)
    return std::unexpected(failure());
  return {};
}

Result<std::string> Connection::value_of(const char* sql) {
  const TrustScope trust(*authorizer_, Trust::host);
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(db_, sql, -1, &statement, nullptr);
  if (code == SQLITE_OK) code = sqlite3_step(statement);
  if (code != SQLITE_ROW) {
    auto error = failure();
    sqlite3_finalize(statement);
    return std::unexpected(std::move(error));
  }
  const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(statement, 0));
  std::string value(text == nullptr ? "" : text);
  sqlite3_finalize(statement);
  return value;
}

Status Connection::use_foreign_keys(bool on) {
  if (foreign_keys_ == on) return {};
  CHECK(!in_transaction());
  foreign_keys_ = on;
  ++foreign_keys_changes_;
  CHECK(sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_FKEY, on ? 1 : 0, nullptr) == SQLITE_OK);
  return {};
}

// The executor changes the schema version when it writes to a table of an extension.
bool Connection::has_outdated_extensions() {
  if (!extensions_use_database()) return false;
  return authorizer_->changed_connection() || !settings_.are_default() ||
         value_of("PRAGMA schema_version") != schema_version_;
}

Status Connection::check_rolled_back() {
  if (is_fatal(SQLITE_OK)) return std::unexpected(failure());
  sqlite3_file* journal = nullptr;
  CHECK(sqlite3_file_control(db_, nullptr, SQLITE_FCNTL_JOURNAL_POINTER, &journal) == SQLITE_OK);
  sqlite3_int64 bytes = 0;
  if (journal->pMethods != nullptr) journal->pMethods->xFileSize(journal, &bytes);
  if (bytes == 0) return {};
  return fail(Errc::busy, "server busy: the write failed and was undone; try again later");
}

std::string Connection::error_message() {
  const bool is_full = (sqlite3_errcode(db_) & 0xff) == SQLITE_FULL;
  if (is_full && role_ == Role::reader) return read_lacks_temporary_space();
  if (!is_full || !is_near_quota_) return sqlite3_errmsg(db_);
  files_.count_space_refusal();
  return database_cannot_grow();
}

Error Connection::failure() {
  if (auto noted = files_.locks().failure()) return *noted;
  if (auto noted = vfs_.write_failure()) return *noted;
  const int code = sqlite3_errcode(db_) & 0xff;
  if (role_ == Role::executor && (code == SQLITE_NOMEM || refused_allocations() != refused_before_))
    return Error{Errc::busy, "server busy: not enough memory for this write; try again later"};
  const std::string_view text = sqlite3_errmsg(db_);
  // This is no damage, so it must not close the database.
  if (role_ == Role::executor && text.starts_with("malformed database schema") &&
      settings_.can_reject_schema())
    return Error{
        Errc::invalid,
        "SQLite cannot load the schema after PRAGMA case_sensitive_like or trusted_schema; "
        "use a connection without them: " +
            std::string(text)};
  const bool corrupt = code == SQLITE_CORRUPT || code == SQLITE_NOTADB;
  const Errc kind = code == SQLITE_FULL ? Errc::no_space
                    : corrupt           ? Errc::corrupt
                                        : code_of_sql_error();
  return Error{kind, "SQLite: " + error_message()};
}

}  // namespace lockstep::sql
