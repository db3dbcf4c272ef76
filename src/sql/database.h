// The replicated state machine: a SQLite database fed with log entries, on our VFS over env::Disk.
// The only room (sql/) that knows sqlite3.h.
//
// Database applies entries of page diffs, and runs no SQL for that. The leader's Executor makes
// them (sql/executor.h). Reader objects own reading connections, one per read lane, which see
// committed transactions only and never block the applier. SQLite never syncs: durability is ours,
// by durable points. The protocol (numbered steps) is in docs/internals/storage.md, "Manifest and
// checkpoints".
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "env/disk.h"
#include "raft/messages.h"
#include "sql/executor.h"
#include "sql/image.h"
#include "sql/result.h"
#include "sql/result_stream.h"
#include "sql/util/lane_locks.h"
#include "storage/meta/manifest.h"

namespace lockstep::sql {

class MemoryBudget;
struct CaptureOptions;

// What one request may cost on this node, besides time.
struct RequestLimits {
  // Virtual machine steps: a read has a multiple of them (sql/exec/connection.h).
  std::uint64_t steps_max = 150'000'000;
  // And those of a write, for a caller that has no clock to end an endless one by.
  std::uint64_t write_steps_max = UINT64_MAX;
  // Held by SQLite at a time, but for the cache of the database's pages.
  std::uint64_t memory_bytes_max = 192u << 20;
  // Of rows that a write returns.
  std::uint64_t result_bytes_max = 64u << 20;
};

// The newest `count_min` idempotency keys are kept, and up to `count_max` for `age_ms`.
struct KeyRetention {
  std::int64_t count_min = 10'000;
  std::int64_t count_max = 1'000'000;
  std::int64_t age_ms = std::int64_t{24} * 3'600'000;
};

struct DatabaseOptions {
  std::uint64_t seed = 0;        // WAL salts and SQLite's own generator; differs per start
  bool foreign_keys = false;     // for commands that do not say it (entries of 0.1.0)
  int cache_pages = 2000;        // SQLite's page cache of each connection; a small one spills
  std::uint64_t step_limit = 0;  // virtual machine steps a statement may take when the command has
                                 // a db_timeout; 0: default
  RequestLimits limits{};
  KeyRetention keys{};
  std::shared_ptr<CaptureOptions> capture = {};  // Null: changes are not captured.
  int float_digits = 15;  // See sql/exec/float_text.h. Only an import changes it.
  // A transaction keeps this many changed pages in memory, and the rest in a temporary file.
  std::size_t overlay_pages = 2048;
  // It is refused if keeping track of its changed pages would take more memory than this.
  std::uint64_t write_memory_bytes = UINT64_MAX;
  // A transaction becomes a run of entries beyond this many bytes of diffs, or changed pages.
  std::size_t entry_bytes = 512u << 10;
  std::size_t entry_pages = 1024;
  // What a statement that reads may have in temporary files (sql/vfs/temp_files.h).
  std::uint64_t temp_bytes_max = std::uint64_t{4} << 30;
  // So many of those files may be open beyond two for each reader.
  std::uint64_t shared_temp_files = 512;
  // Of a read's results so much is held at a time, and so much before any of it is sent.
  std::uint64_t part_bytes = 64u << 10;
  std::uint64_t whole_bytes = 1u << 20;
  // What large reads draw on; null: they have only their own limits.
  std::shared_ptr<MemoryBudget> memory = {};
  // How long Checkpoint::restart_wal holds the writer for reads to end that are in the way.
  // Empty: 20 ms.
  std::optional<Duration> restart_patience = {};
  // Set once a statement asks for the time, or for a random number; null: nobody wants to know.
  // Execute lane.
  bool* asked_chance = nullptr;
  // A write calls this between steps, on the execute lane. The simulator pauses the executor there.
  void (*yield_in_write)() = nullptr;
};

// Whom a query is for.
struct Asker {
  Demand* demand = nullptr;  // null: the answer is wanted in any case
  // Takes what is long of it; null: all is held, up to a bound. Beyond DatabaseOptions::whole_bytes
  // it may send.
  ResultStream* stream = nullptr;
  // The step budget of an attempt in the short pool, including preparation, or 0 for no attempt.
  // An attempt also ends at the limits of sql/limits/read_share.h, and before its stream would
  // send anything.
  std::uint64_t trial_steps = 0;
  StreamRead* stream_read = nullptr;  // Not null: the command is a statement of a stream.
};

class Reader {
 public:
  virtual ~Reader() = default;
  // Runs the command's statements (kind query or strong_read) read-only, in one read transaction if
  // command.transaction, and reports one result per statement (rqlite contract 3.4, 3.5). Never
  // fails as a whole for a user's SQL. Once nobody wants the answer it ends, and that is worth
  // nothing. Errc::preempted: put_off() has ended it. Errc::not_short: it has exceeded the budget
  // of the short pool. Errc::out_of_service: it gets no ReadShare. After these it may run again.
  // Errc::corrupt: a page is not what was written there; Errc::io: the disk failed: both are final
  // for the whole Database, and nothing may be answered. Its own read lane only.
  virtual Result<CommandResult> query(std::string_view command, const Asker& asker) = 0;
  Result<CommandResult> query(std::string_view command) { return query(command, {}); }
  // Queries between these two may share a read transaction, and so see no more than was committed
  // at begin_row(): all of them must have been asked for before. A failure is final. Its own read
  // lane only.
  virtual void begin_row() = 0;
  virtual Status end_row() = 0;
  // True if every non-empty statement prepares and only reads (contract 3.2), and none sets
  // PRAGMA foreign_keys. To prepare may take as long as any query, and it ends as one does:
  // Errc::preempted, not_short, and out_of_service, which is also for one that was interrupted or
  // that nobody wants. Its own read lane only.
  virtual Result<bool> is_read_only(std::string_view command, const Asker& asker) = 0;
  // Ends the query that is under way, if any, which then answers kReadInterrupted for the statement
  // it was at. Turns and every lane.
  virtual void interrupt() = 0;
  // Ends the query that is under way, if any, with Errc::preempted, unless it is done before it
  // notices: it is to run at another time, from the beginning. False: none is, or it cannot be.
  // Turns.
  virtual bool put_off() = 0;
  // It is now. A query under way whose db_timeout is over answers kQueryTimeout for the statement
  // it is at and those that follow. To be told every few milliseconds while one is under way; one
  // whose time nobody tells ends by its steps. Turns.
  virtual void tell_time(TimePoint now) = 0;
  // Like interrupt(), of the query under way and all that are still to come. Turns and every lane.
  virtual void retire() = 0;
};

// What a statement answers that was ended by Reader::interrupt() or retire().
inline constexpr char kReadInterrupted[] =
    "read interrupted: it blocked a WAL checkpoint for too long (-db-wal-max-size), or the node "
    "needed its resources for other requests; try again";
// And one that got no ReadShare when its answer had begun.
inline constexpr char kNoShare[] =
    "server busy: other requests use the memory that this read needs; try again later";

// What a read answers that took too long.
inline constexpr char kQueryTimeout[] = "query timeout";

// Why a condemned database is not opened.
inline constexpr char kCondemnedText[] =
    "the database differs from the other replicas and must be replaced by a snapshot";

// How a checkpoint treats the writer.
enum class Checkpoint : std::uint8_t {
  beside_writer,  // holds it for the moment of fixing what is copied; the WAL may grow on
  restart_wal,    // holds it until the WAL can start again, in a first pass copying beside it;
                  // gives up if reads last longer than restart_patience
};

// Numbers about a Database that every lane and turn may ask for.
struct DatabaseStatus {
  LogIndex applied;
  // Of the database at `settled`: equal on every replica that has applied the same entries, and of
  // pages and counters alone (sql/checksum/page_hash.h).
  std::uint64_t hash = 0;
  std::uint32_t pages = 0;  // likewise
  // What readers see and a durable point would name: `applied`, or the entry before an unfinished
  // run (wire/page_entry.h).
  LogIndex settled;
  // It was written by release 0.1.0 or earlier, and the next transaction has to carry every page.
  bool needs_all_pages = false;
  // Another version of SQLite wrote it last, so indexes on expressions may be stale.
  bool is_of_other_sqlite = false;
  LogIndex durable;                   // of the manifest: a restart begins here
  std::uint64_t wal_bytes = 0;        // of WAL in use since it last restarted
  std::uint64_t wal_file_bytes = 0;   // that the file takes, in use or not
  std::uint64_t wal_run_bytes = 0;    // of its largest committed run
  std::uint64_t temp_bytes = 0;       // in temporary files now
  std::uint64_t temp_bytes_most = 0;  // and at most since the start
  std::uint32_t free_pages = 0;       // Those of `pages` that are on the freelist.
  std::uint64_t space_refusals = 0;   // It grows whenever the disk quota refuses a write here.
};

// Consecutive pages of the database, and the committed state that they belong to.
struct PageRange {
  LogIndex index;           // DatabaseStatus::settled
  std::uint32_t pages = 0;  // The size of the whole database.
  std::uint64_t page_sum = 0;
  std::int64_t last_insert_id = 0;
  std::int64_t rows_affected = 0;
  std::string bytes;
};

// The methods belong to two lanes, apply and image, which run at the same time: the Database orders
// them among themselves with one lock that the writer holds for a batch, and a durable point or
// checkpoint only to fix what it speaks of.
class Database {
 public:
  virtual ~Database() = default;
  // Opens, recovers or creates the database on `disk` at the state the manifest names, finishing an
  // image's installation that a crash cut short (sql/image.h). Errc::corrupt: the files do not hold
  // that state. Before the first turn.
  static Result<std::unique_ptr<Database>> open(env::Disk& disk, const DatabaseOptions& options);

  // Any lane, any turn.
  [[nodiscard]] virtual DatabaseStatus status() const = 0;
  // What the manifest says. Image lane, and before the first turn.
  [[nodiscard]] virtual storage::DurableState durable() const = 0;

  // Applies entries following status().applied, at least the first, and returns how many. A failure
  // concerns the first, and nothing has changed. Errc::no_space: it may be tried again once there
  // is space. Errc::diverged: the entry does not fit this database, or holds SQL statements of an
  // earlier release. Any other failure is final (Errc::io, corrupt). Apply lane only.
  virtual Result<std::size_t> apply(std::span<const raft::Entry> entries) = 0;
  // An executor for the leader of `term`; the Database outlives it. Precondition: every page entry
  // in the log is applied, and from now on only this executor adds any in that term. Any lane.
  virtual std::unique_ptr<Executor> new_executor(Term term) = 0;
  // A hash of every table's rows and the schema (not of page bytes); equal on replicas at equal
  // applied index. Slow; for tests and the simulator's oracles. Apply lane only.
  virtual Result<std::uint64_t> content_hash() = 0;
  // status().hash as counted from all pages. Errc::corrupt: a page is not what was written there.
  // Slow; for tests and the simulator's oracles. Apply lane only.
  virtual Result<std::uint64_t> counted_hash() = 0;
  // Reads pages [first, first + count). Pages beyond the end, and the lock-byte page, are zeros.
  // Errc::needs_migration: DatabaseStatus::needs_all_pages. Other failures are final. Apply lane
  // only.
  virtual Result<PageRange> read_pages(std::uint32_t first, std::uint32_t count) = 0;

  // Makes status().settled durable without a checkpoint: one WAL sync and one manifest write.
  // Replay will start there, the log may be compacted to there. Does nothing if it is durable
  // already. Errc::no_space: not done, may be tried again. Any other failure is final. Image lane
  // only.
  virtual Status durable_point() = 0;
  // A durable point; then moves the WAL's frames into the main file and, when complete, lets the
  // WAL start again (steps 2-3 in docs/internals/storage.md). A long reader makes
  // it partial: that is success too. Does no more than the durable point while an image is pinned.
  // Failures as durable_point(). Image lane only.
  virtual Status checkpoint(Checkpoint mode) = 0;

  // Fixes an image: the state that durable_point() would name now stays readable, byte for byte,
  // until unpin_image(), while writes go on; the price is WAL space, as no checkpoint copies
  // meanwhile. Failures as durable_point(). Precondition: none is pinned. Image lane only.
  virtual Result<ImageLabel> pin_image() = 0;
  // `bytes` of a part of the pinned image, fewer only at its end. Pages of the main file are
  // verified; Errc::corrupt is final. Image lane only.
  virtual Result<std::string> read_image(ImagePart part, std::uint64_t offset,
                                         std::uint64_t bytes) = 0;
  virtual void unpin_image() = 0;

  // The other replicas differ from this one: it is not to be used any more, by this process or a
  // later one, until an image takes its place. Success: Database::open() answers Errc::corrupt, and
  // so does everything here that comes after. Failures are final. Image lane only.
  virtual Status condemn() = 0;

  // Reads pages [first, first + count) of the main file from the disk itself, fewer at its end.
  // Errc::corrupt: one is not what was written there. What frames of the write-ahead file hold is
  // left to the next checkpoint. Scrub lane only.
  virtual Status scrub(std::uint32_t first, std::uint32_t count) = 0;
  // Reads again what is kept beside the pages: the manifest, and of their checksums the blocks
  // [first, first + count), one for 510 pages. What is damaged is written anew: how many blocks
  // those were. Failures as durable_point(). Image lane only.
  virtual Result<std::uint64_t> mend(std::uint64_t first, std::uint64_t count) = 0;

  // A new reading connection for one read lane; the Database outlives it. That lane, or before the
  // first turn.
  virtual Result<std::unique_ptr<Reader>> new_reader() = 0;
};

}  // namespace lockstep::sql
