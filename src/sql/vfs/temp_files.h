// Where SQLite puts what a statement does not keep in memory: sorted runs, and the tables of
// DISTINCT, GROUP BY, CREATE INDEX, subqueries and VACUUM beyond a few megabytes. Files of the data
// folder without a name: it is taken from them as soon as they are open, so that they go with their
// handle, or with the process. They are never synced and belong to no state.
//
// Readers have them: each connection has so much room (TempRoom), all together half of what is
// free and so many files, and a statement that wants more fails with SQLite's "database or disk is
// full". Those of a writer are ScratchFiles (sql/vfs/scratch_file.h), which
// only the disk bounds.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <string_view>

#include "base/result.h"
#include "env/disk.h"
#include "sql/util/vfs_locks.h"

namespace lockstep::sql {

// For the moment in which such a file has a name. A disk counts nothing of it as state.
inline constexpr std::string_view kTempPrefix = "tmp.sqlite-";

// Removes those that a process left which ended in that moment. Before the first turn.
Status remove_temp_files(env::Disk& disk);

// What all connections of a database have in such files. Every lane.
class TempSpace {
 public:
  // A number that no file of this process had.
  std::uint64_t next_number();
  // One more of `most` that readers share is open. False: it may not be.
  bool take_shared_file(std::uint64_t most);
  void give_back_shared_file();
  void grew(std::uint64_t bytes);
  void shrank(std::uint64_t bytes);
  [[nodiscard]] std::uint64_t bytes() const;
  // The most at one time since the start.
  [[nodiscard]] std::uint64_t bytes_most() const;

 private:
  mutable Lock lock_;
  std::uint64_t numbers_ = 0;
  std::uint64_t shared_files_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint64_t most_ = 0;
};

// The room of one connection; its lane only.
struct TempRoom {
  std::uint64_t bytes_max = ~std::uint64_t{0};
  std::uint64_t shared_files_max = 0;  // a reader's: see DatabaseOptions::shared_temp_files
  std::uint64_t bytes = 0;
  unsigned files = 0;          // a reader's, that are open
  bool disk_was_full = false;  // a writer's
};

// One that is there after SQLite has closed it; it still counts in the connection's room.
struct KeptFile {
  std::unique_ptr<env::File> file;  // null: there is none
  std::uint64_t bytes = 0;
};

class DatabaseFiles;
enum class FileAccess : std::uint8_t;
// A writer's, which counts itself in TempSpace as far as it is on the disk.
std::unique_ptr<env::File> new_scratch_file(DatabaseFiles& files);
// A new one, which nobody counts yet. Failures are the disk's.
Result<std::unique_ptr<env::File>> open_nameless(DatabaseFiles& files);
// Opens one as SQLite wants it. `files` and `room` outlive it, and so does `kept`, where it is to
// be when it is closed; null: nowhere.
int open_temp_file(DatabaseFiles& files, FileAccess access, TempRoom& room, sqlite3_file* out,
                   KeptFile* kept = nullptr);
// Opens one that was kept, and is kept no longer. Precondition: it counts in this `room`.
void open_kept_file(DatabaseFiles& files, FileAccess access, TempRoom& room, sqlite3_file* out,
                    KeptFile kept);

// Of one that is open and holds a database: pages 2 to `last` will not be read again.
void discard_temp_pages(sqlite3_file* file, std::uint64_t last);

}  // namespace lockstep::sql
