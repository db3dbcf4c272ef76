// SQLite's view of the world: a VFS over env::Disk. DatabaseFiles is what all connections of one
// database share (files, locks, the guard of durable state); a Vfs is one registration with a clock
// of its own, so that a connection lives at the time of its command.
//
// The guard (StateGuard): SQLite may write the main file only inside a checkpoint of ours, and
// never the WAL (sql/pages/wal_writer.h does). Anything else is answered with an I/O error, which
// is final: better no answer than a state that no manifest names.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/rng.h"
#include "base/time.h"
#include "env/disk.h"
#include "sql/checksum/frame_sums.h"
#include "sql/checksum/page_sums.h"
#include "sql/checksum/wal_format.h"
#include "sql/image.h"
#include "sql/util/file_layout.h"
#include "sql/util/lane_locks.h"
#include "sql/util/vfs_locks.h"
#include "sql/vfs/read_ahead.h"
#include "sql/vfs/temp_files.h"
#include "sql/vfs/virtual_file.h"

namespace lockstep::sql {

// The WAL-index header, as far as durability needs it (SQLite, "WAL-mode file format", 2.1).
struct WalIndex {
  std::uint64_t frames = 0;      // committed frames in the WAL
  std::uint64_t backfilled = 0;  // of these already in the main file
  std::uint32_t pages = 0;       // size of the database after the last commit
  std::uint32_t salt1 = 0;
  std::uint32_t salt2 = 0;
};

class DatabaseFiles {
 public:
  explicit DatabaseFiles(env::Disk& disk) : disk_(disk) {}
  DatabaseFiles(const DatabaseFiles&) = delete;
  DatabaseFiles& operator=(const DatabaseFiles&) = delete;

  [[nodiscard]] env::Disk& disk() { return disk_; }
  [[nodiscard]] LockTable& locks() { return locks_; }
  [[nodiscard]] PageSums& page_sums() { return page_sums_; }
  [[nodiscard]] FrameSums& frame_sums() { return frame_sums_; }
  // The main file or the WAL, existing, for reading and writing past SQLite as for SQLite itself:
  // what is read is checked against the checksums, what is written makes them (see PageSums and
  // FrameSums for lanes and failures). This object outlives the file.
  Result<std::unique_ptr<env::File>> open(std::string_view name);
  [[nodiscard]] StateGuard& guard() { return guard_; }
  [[nodiscard]] TempSpace& temp_space() { return temp_space_; }
  [[nodiscard]] const TempSpace& temp_space() const { return temp_space_; }
  // See DatabaseStatus::space_refusals. Any worker.
  void count_space_refusal() { ++space_refusals_; }
  [[nodiscard]] std::uint64_t space_refusals() const { return space_refusals_; }
  // The committed state of the WAL. Holder of the writer's gate, and before the first turn.
  [[nodiscard]] WalIndex wal_index();

  // Called when SQLite begins to copy frames into the main file: what is copied is fixed from here
  // on, and nothing has been written yet. Image lane.
  std::function<void()> on_copy_start;

 private:
  env::Disk& disk_;
  LockTable locks_;
  StateGuard guard_;
  TempSpace temp_space_;
  SharedWord<std::uint64_t> space_refusals_ = 0;
  PageSums page_sums_;
  FrameSums frame_sums_;
};

// What a connection may do with the files.
enum class FileAccess : std::uint8_t {
  read,
  write,  // a virtual file, or the main file while it is imported
  copy,   // from the WAL into the main file
};

inline constexpr char kCandidateName[] = "candidate";

struct SqliteFile;

class Vfs {
 public:
  // Registers a VFS under a name of its own. `files` outlives it, it outlives its connections.
  // `virtual_main`, unless null, takes the place of the main file, and outlives it too.
  Vfs(DatabaseFiles& files, FileAccess access, std::uint64_t seed, TempRoom temp_room,
      VirtualFile* virtual_main = nullptr);
  ~Vfs();
  Vfs(const Vfs&) = delete;
  Vfs& operator=(const Vfs&) = delete;

  [[nodiscard]] const char* name() const { return name_.c_str(); }
  void set_time(WallTime now) { now_ = now; }
  // From now on, instead of what it was made with.
  void limit_temp_files(std::uint64_t bytes) { temp_room_.bytes_max = bytes; }
  // See DatabaseOptions::asked_chance.
  void watch_time(bool* asked) { asked_ = asked; }
  // How often SQLite has asked for the time.
  [[nodiscard]] std::uint64_t clock_reads() const { return clock_reads_; }
  // What a reader's `VACUUM INTO 'copy'` has written, until the next one or drop_copy().
  [[nodiscard]] const KeptFile& copy() const { return copy_; }
  void drop_copy() { drop(copy_); }
  // The next handle that opens kCandidateName by this VFS gets this file. A writer's.
  void set_candidate(KeptFile file);
  // Why a writer's connection cannot go on: its virtual file has failed, or a temporary file has
  // found the disk full.
  [[nodiscard]] std::optional<Error> write_failure() const;

 private:
  friend struct VfsCalls;
  void drop(KeptFile& kept);

  DatabaseFiles& files_;
  const FileAccess access_;
  VirtualFile* const virtual_main_;
  Rng rng_;
  WallTime now_;
  bool* asked_ = nullptr;
  std::uint64_t clock_reads_ = 0;
  TempRoom temp_room_;
  KeptFile copy_;
  KeptFile candidate_;
  std::string name_;
  sqlite3_vfs base_{};
};

// One open file of a connection; the bytes behind SQLite's sqlite3_file.
struct OpenFile {
  DatabaseFiles& files;
  std::unique_ptr<env::File> file;
  bool is_main = false;
  FileAccess access = FileAccess::read;
  LockHolder locks;
  // A reader uses it for the main file. The pages that a read transaction takes from that file do
  // not change there, so it stays valid until the next operation on a WAL-index lock.
  ReadAhead ahead{};
};
struct SqliteFile {
  sqlite3_file base;
  OpenFile* open;
};
// The io_methods of OpenFile (version 2: with shared memory).
const sqlite3_io_methods* file_methods();

}  // namespace lockstep::sql
