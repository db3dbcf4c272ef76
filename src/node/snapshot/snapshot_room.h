// Where an offered snapshot fits on this node's disk, and the file operations that make room for
// it. node/snapshot/space_gate.h decides whether the database may be overwritten.
//
// Background worker only.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "env/disk.h"
#include "node/common/types.h"
#include "sql/image.h"

namespace lockstep::node {

struct SnapshotRoom {
  enum class Fit : std::uint8_t {
    beside,    // The transfer can begin. The disk may also have reported no size.
    in_place,  // The snapshot fits only if it overwrites the database.
    nowhere,
  };
  Fit fit = Fit::beside;
  bool needs_old_wal_gone = false;  // It fits without the WAL of a database file that is gone.

  // The rest is set only if the snapshot does not fit beside the database.
  std::uint64_t disk_bytes = 0;
  std::uint64_t beside_disk_bytes = 0;  // The size of disk on which it would.
  std::uint64_t least_disk_bytes = 0;   // The size on which it would fit in either way.
  bool has_database = false;
  LogIndex manifest = {};
  std::string obstacle = {};  // Why the files must stay as they are. It is empty if they need not.
};

// Only reads. A file system that compresses may hold more than the sizes suggest. So until a
// transfer `has_overflowed`, the snapshot counts as fitting if the database is larger than the used
// space, or if there is no database to tell from.
Result<SnapshotRoom> measure_room(env::Disk& disk, const sql::ImageLabel& label,
                                  bool has_overflowed);

// Deletes what is of no use, given this measurement: the WAL of a database file that is gone, or
// the staged part of a snapshot that does not fit beside the database.
Status release_room(env::Disk& disk, const SnapshotRoom& room);

// Turns db.sqlite into the staging file, durably. The vote, the log and the manifest stay. From
// then on, the node opens only after a repair has installed a snapshot. No descriptor of the
// database may be open. Errc::refused, Errc::no_space: nothing was changed. Any other failure is
// final.
Status reuse_database_file(env::Disk& disk, const ReusePermit& permit);

Status remove_staged_files(env::Disk& disk);

}  // namespace lockstep::node
