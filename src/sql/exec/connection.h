// One SQLite connection as we run it: every default set explicitly (distributions differ), limits
// equal everywhere, functions and authorizer in place. The role decides the rest: one writer, on
// the apply lane, a reader for each read lane, and a copier on the image lane for checkpoints. What
// an entry costs is counted exactly on a connection that has just been opened, for it alone: it
// knows nothing but what a replica that has just started knows.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/result.h"
#include "sql/database.h"
#include "sql/limits/meter.h"
#include "sql/sandbox/authorizer.h"
#include "sql/sandbox/functions.h"
#include "sql/sandbox/step_budget.h"
#include "sql/vfs/vfs.h"
#include "wire/command.h"

namespace lockstep::sql {

enum class Role {
  writer,
  loner,  // a writer for one entry, while the other one does nothing
  reader,
  copier
};

// Our own statements that run for every batch and entry, prepared once. Who does not write has
// only begin_read and rollback.
enum class HostSql : unsigned char {
  begin_batch,
  begin_read,
  commit,
  rollback,
  save_entry,
  release_entry,
  rollback_entry,
  save_statement,
  release_statement,
  rollback_statement,
  count_,
};

// Once per process, any number of times: initialises SQLite; local time becomes UTC for good.
void initialise_sqlite();
// Seeds SQLite's own generator, which is one per process: WAL salts, and row ids once the largest
// is taken. Only the writing connection draws from it.
void seed_sqlite_generator(std::uint64_t seed);

class Connection {
 public:
  // `files` outlives it. Errc::corrupt: SQLite does not accept the file.
  static Result<std::unique_ptr<Connection>> open(DatabaseFiles& files,
                                                  const DatabaseOptions& options, Role role);
  // Opens a writer on a file that no node has checked. Errc::corrupt also if its schema is nested
  // too deeply to be loaded.
  static Result<std::unique_ptr<Connection>> open_foreign(DatabaseFiles& files,
                                                          const DatabaseOptions& options);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  // Gives a handle of any database the limits, switches, functions and modules that ours have,
  // which are part of what an entry means. False: SQLite says why. The rest outlives the handle.
  static bool equip(sqlite3* db, Chance& chance, StepBudget& budget);

  [[nodiscard]] sqlite3* handle() { return db_; }
  [[nodiscard]] Authorizer& authorizer() { return *authorizer_; }
  [[nodiscard]] StepBudget& budget() { return budget_; }
  [[nodiscard]] Meter& meter() { return meter_; }
  [[nodiscard]] Vfs& vfs() { return vfs_; }
  [[nodiscard]] DatabaseFiles& files() { return files_; }
  [[nodiscard]] bool in_transaction() const { return sqlite3_get_autocommit(db_) == 0; }
  [[nodiscard]] Role role() const { return role_; }
  // For the switchable bug replica_applies_differently: true in some processes, not in others.
  [[nodiscard]] bool is_peculiar() const { return is_peculiar_; }
  // Whether they are enforced: as the cluster has it, and at the moment.
  [[nodiscard]] bool foreign_keys() const { return foreign_keys_; }
  [[nodiscard]] bool foreign_keys_now() const;

  // The time and the random numbers that statements see from here on.
  void enter(WallTime now, std::uint64_t seed);
  // As enter(), but the random numbers go on where they were (switchable bug random_not_seeded).
  void enter_unseeded(WallTime now);
  // From here on, until the next call, statements of an entry have budgets together: of steps, of
  // memory, of pages by which the file may grow, and of those that they may change. On a loner an
  // exact budget, else a rough one, smaller by kRoughShare: what outgrew that nowhere keeps to the
  // exact one everywhere. (A statement that changes pages makes at least a third as many changes in
  // a batch as pages count for it on a loner, where it commits.)
  void limit(Duration timeout, const wire::Room& room);
  // From here on, until limit(), statements of this thread change as many pages as they like.
  static void unlimit_writes();
  static constexpr std::uint64_t kRoughShare = 8;
  // A rough budget would be too small to tell anything: of what the request does, or of what it
  // would cost to connect to tables of modules, declared in so many bytes, that are connected to
  // here already.
  [[nodiscard]] bool is_too_little_for_rough(Duration timeout, std::uint64_t modules_text) const;
  // The same for a read, on which nobody depends. It is limited by time (Reader::tell_time()), and
  // by steps only so far as to end where nobody tells it: so many take longer than `timeout` on any
  // machine, and never more than kReadShare times those of an entry. It may hold kReadMemoryShare
  // times the memory. A watched interruption ends its statements in any case.
  void limit_read(Duration timeout);
  static constexpr std::uint64_t kReadShare = 14;
  static constexpr std::uint64_t kReadMemoryShare = 2;
  // Before each statement, prepared or not: what it costs, also while it runs, must not depend on
  // which views others have used. Precondition: none is under way.
  void forget_views();
  // Around sqlite3_prepare(): allocations count, against the budget of steps, and names and
  // literals that are longer than a page, as so many of them. Returns how many there were.
  void begin_prepare();
  std::uint64_t end_prepare();

  // Statements of ours. Any failure is final.
  Status run(HostSql which);
  // The same of one that does what an entry has put off: full text tables write what they hold
  // back when there is a savepoint or a commit. A failure that is the entry's is its text. That
  // may have rolled the transaction back.
  Result<std::optional<std::string>> try_run(HostSql which);
  Status exec(const char* sql);
  // Whether the copy of the database that VACUUM makes is in a file: it is as large.
  void keep_copy_in_file(bool on);
  // The value of a one-value query of ours.
  Result<std::string> value_of(const char* sql);
  // What the cluster has settled on, from the next statement on. Not inside a transaction.
  Status use_foreign_keys(bool on);
  // Sets the cluster's foreign key setting in force again after an entry changed it.
  Status reset_settings();
  // Starts the WAL (again) if the next write would: a statement that spills its pages would
  // otherwise draw the salts in the middle of its own random numbers. Not inside a transaction.
  Status begin_wal();
  // Loads the schema again from the file, uncounted. ANALYZE and others go
  // through tables in an order that depends on how the schema came into memory, piece by piece or
  // at once, and so on restarts and rollbacks. Precondition: no statement is cached or under way.
  Status reload_schema();
  // Loads it, if it is not loaded, uncounted.
  Status load_schema();
  // Every connection has the schema in memory, and reads it again whenever it may have changed: so
  // much of its text no statement goes beyond, and no file that is loaded.
  static constexpr std::uint64_t kSchemaBytesMax = 4 << 20;
  // How long the schema's text was when it was loaded last, by one of these: equal everywhere.
  [[nodiscard]] std::uint64_t schema_bytes() const { return schema_bytes_; }
  // True if an operation's failure is the machine's and not the statement's: nothing may be
  // answered. On a reader only what the VFS has noted is: damage, and a disk that fails. A read
  // depends on nobody and nobody on it, so whatever else SQLite says, memory or a malformed shadow
  // table, ends that read alone. On the writer "out of memory" is if the machine refused memory
  // since enter() (sql/limits/memory.h).
  [[nodiscard]] bool is_fatal(int extended_code) const;
  // The failure behind a fatal result code. Errc::no_space: the disk is full, for now.
  [[nodiscard]] Error failure();

 private:
  Connection(DatabaseFiles& files, const DatabaseOptions& options, Role role);
  Status open_handle();
  Status configure(const DatabaseOptions& options);
  [[nodiscard]] bool writes() const { return role_ == Role::writer || role_ == Role::loner; }
  [[nodiscard]] std::uint64_t steps_for(Duration timeout) const;
  void begin_budget(std::uint64_t steps, int granularity, std::uint64_t memory_bytes);

  DatabaseFiles& files_;
  const Role role_;
  const bool is_peculiar_;
  bool foreign_keys_;
  const std::uint64_t step_limit_;
  const RequestLimits limits_;
  Vfs vfs_;
  Chance chance_;
  sqlite3* db_ = nullptr;
  std::unique_ptr<Authorizer> authorizer_;
  StepBudget budget_;
  Meter meter_;
  std::uint64_t schema_bytes_ = 0;
  std::uint64_t allocations_before_ = 0;  // left at begin_prepare()
  std::uint64_t moved_before_ = 0;        // bytes, of this thread, by then
  std::uint64_t refused_before_ = 0;      // refused_allocations() at enter()
  sqlite3_stmt* host_statements_[static_cast<unsigned>(HostSql::count_)] = {};
};

}  // namespace lockstep::sql
