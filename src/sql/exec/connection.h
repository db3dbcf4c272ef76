// One SQLite connection as we run it: every default set explicitly (distributions differ), limits
// equal everywhere, functions and authorizer in place. The role decides the rest: the executor's on
// the leader, a reader for each read lane, and a copier on the image lane for checkpoints.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/result.h"
#include "sql/database.h"
#include "sql/exec/connection_settings.h"
#include "sql/exec/schema_pin.h"
#include "sql/limits/cache_loan.h"
#include "sql/limits/meter.h"
#include "sql/sandbox/authorizer.h"
#include "sql/sandbox/functions.h"
#include "sql/sandbox/step_budget.h"
#include "sql/vfs/vfs.h"
#include "wire/command.h"

namespace lockstep::sql {

enum class Role {
  executor,  // writes a virtual file
  importer,  // writes a file that is no database of ours yet
  reader,
  copier
};

// Our own statements that run for every batch and request, prepared once. Who does not write has
// only begin_read and rollback.
enum class HostSql : unsigned char {
  begin_write,
  begin_read,
  commit,
  rollback,
  save_statement,
  release_statement,
  rollback_statement,
  count_,
};

// A pre-update hook. `call` may be null.
struct RowHook {
  void (*call)(void*, sqlite3*, int, const char*, const char*, sqlite3_int64,
               sqlite3_int64) = nullptr;
  void* context = nullptr;
};

// Once per process, any number of times: initialises SQLite; local time becomes UTC for good.
void initialise_sqlite();
// Seeds SQLite's own generator, which is one per process: journal checksums, and row ids once the
// largest is taken.
void seed_sqlite_generator(std::uint64_t seed);

class Connection {
 public:
  // `files` outlives it. Errc::corrupt: SQLite does not accept the file.
  static Result<std::unique_ptr<Connection>> open(DatabaseFiles& files,
                                                  const DatabaseOptions& options, Role role);
  // `file` outlives it too.
  static Result<std::unique_ptr<Connection>> open_executor(DatabaseFiles& files,
                                                           const DatabaseOptions& options,
                                                           VirtualFile& file);
  // Opens an importer on a file that no node has checked. Errc::corrupt also if its schema is
  // nested too deeply to be loaded.
  static Result<std::unique_ptr<Connection>> open_foreign(DatabaseFiles& files,
                                                          const DatabaseOptions& options);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  // Gives a handle of any database the limits, switches, functions and modules that ours have.
  // False: SQLite says why. The rest outlives the handle.
  static bool equip(sqlite3* db, FunctionState& functions, StepBudget& budget);

  [[nodiscard]] sqlite3* handle() { return db_; }
  [[nodiscard]] Authorizer& authorizer() { return *authorizer_; }
  [[nodiscard]] StepBudget& budget() { return budget_; }
  [[nodiscard]] Meter& meter() { return meter_; }
  [[nodiscard]] ConnectionSettings& settings() { return settings_; }
  [[nodiscard]] SchemaPin& schema_pin() { return schema_pin_; }  // Only a reader uses it.
  // It grows when the schema of a reader or the settings change, which outdates cached statements.
  [[nodiscard]] std::uint64_t generation() const {
    return schema_pin_.changes() + settings_.changes() + foreign_keys_changes_;
  }
  [[nodiscard]] Vfs& vfs() { return vfs_; }
  // Whether the current request has used its seed.
  [[nodiscard]] bool has_drawn_random() const { return functions_.has_drawn_random(); }
  [[nodiscard]] DatabaseFiles& files() { return files_; }
  [[nodiscard]] bool in_transaction() const { return sqlite3_get_autocommit(db_) == 0; }
  [[nodiscard]] Role role() const { return role_; }
  // Whether they are enforced, as the cluster has it.
  [[nodiscard]] bool foreign_keys() const { return foreign_keys_; }

  // From here on statements see the command's time and random numbers, and total_changes() counts
  // on from `earlier_changes`.
  void enter(const wire::Command& command, std::int64_t earlier_changes = 0);
  [[nodiscard]] std::int64_t total_changes() const { return functions_.total_changes(db_); }
  // Takes rows that were undone out of total_changes().
  void discount_changes(std::int64_t rows) { functions_.discount_changes(rows); }
  // Sets SQLite's only pre-update hook, and returns the previous one. The new hook should pass
  // every row on to that one.
  RowHook replace_row_hook(RowHook hook);
  // From here on, until the next call, the statements of a request have budgets together. They are
  // limited by time (tell_time() of Executor and Reader), and by steps only so far as to end where
  // nobody tells it: so many take longer than `timeout` on any machine. A watched interruption ends
  // them in any case.
  void limit_write(Duration timeout);
  // A read has at most kReadShare times RequestLimits::steps_max, and may hold kReadMemoryShare
  // times the memory.
  void limit_read(Duration timeout);
  static constexpr std::uint64_t kReadShare = 14;
  static constexpr std::uint64_t kReadMemoryShare = 2;
  // Whether a statement was interrupted since then. An extension may report that as another error,
  // or as none.
  [[nodiscard]] bool was_interrupted() const {
    return budget_.has_interrupted() || meter_.has_interrupted();
  }
  // Around sqlite3_prepare(), which runs no steps: its allocations are charged instead.
  void begin_prepare();
  void end_prepare();

  // Statements of ours. They fail as failure() describes.
  Status run(HostSql which);
  // The same of one that does what a request has put off: full text tables write what they hold
  // back when there is a savepoint or a commit. A failure that is the request's is its text. That
  // may have rolled the transaction back.
  Result<std::optional<std::string>> try_run(HostSql which);
  Status exec(const char* sql);
  // The value of a one-value query of ours.
  Result<std::string> value_of(const char* sql);
  // What the cluster has settled on, from the next statement on. Not inside a transaction.
  Status use_foreign_keys(bool on);
  // Whether a reader must be replaced, because an extension may now set itself up differently.
  [[nodiscard]] bool has_outdated_extensions();
  // Fails if SQLite could not finish a rollback. Precondition: an executor in no transaction.
  Status check_rolled_back();
  // True if an operation's failure is the machine's and not the statement's: nothing may be
  // answered. On a reader only what the VFS has noted is: damage, and a disk that fails. A read
  // depends on nobody and nobody on it, so whatever else SQLite says, memory or a malformed shadow
  // table, ends that read alone. On the writer "out of memory" is if the machine refused memory
  // since enter() (sql/limits/memory.h).
  [[nodiscard]] bool is_fatal(int extended_code) const;
  // The failure behind a fatal result code, or of a statement of ours. Only Errc::corrupt and
  // Errc::io are final. A client can make our statements fail on an executor, so that reports
  // Errc::io only if a file has failed, and otherwise Errc::invalid.
  [[nodiscard]] Error failure();
  // SQLite's last error message. A lack of space is explained, and counted if it refuses a write.
  [[nodiscard]] std::string error_message();
  // Whether a write can reach max_page_count. If not, SQLITE_FULL means that rowids are used up.
  void set_near_quota(bool is_near) { is_near_quota_ = is_near; }

 private:
  Connection(DatabaseFiles& files, const DatabaseOptions& options, Role role,
             VirtualFile* file = nullptr);
  Status open_handle();
  Status configure(const DatabaseOptions& options);
  [[nodiscard]] bool writes() const { return role_ == Role::executor || role_ == Role::importer; }
  [[nodiscard]] Errc code_of_sql_error() const {
    return role_ == Role::executor ? Errc::invalid : Errc::io;
  }
  void begin_budget(std::uint64_t steps_max, Duration timeout, std::uint64_t memory_bytes);

  DatabaseFiles& files_;
  const Role role_;
  bool foreign_keys_ = false;
  std::uint64_t foreign_keys_changes_ = 0;
  bool is_near_quota_ = false;
  const std::uint64_t step_limit_;
  const RequestLimits limits_;
  Vfs vfs_;
  FunctionState functions_;
  sqlite3* db_ = nullptr;
  std::unique_ptr<Authorizer> authorizer_;
  StepBudget budget_;
  const std::shared_ptr<MemoryBudget> memory_;
  CacheLoan cache_loan_;
  Meter meter_;
  ConnectionSettings settings_{*this};
  SchemaPin schema_pin_{*this};
  RowHook row_hook_;
  std::string schema_version_;        // What a reader's extensions saw, if they use the database.
  std::uint64_t refused_before_ = 0;  // refused_allocations() at enter()
  sqlite3_stmt* host_statements_[static_cast<unsigned>(HostSql::count_)] = {};
};

}  // namespace lockstep::sql
