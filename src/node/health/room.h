// Room: how much of the disk an entry may take. An entry that finds no room waits until there is
// some, on every replica, and all that comes after it waits too: nothing could be deleted any more.
// So each batch of writes is told how long the database may become by it, and how many pages it may
// change, as the disks of a quorum of voters are when it starts; what needs more fails for its
// client. (On a disk that is fuller, or that another program fills meanwhile, the entry waits.)
//
// A page that an entry adds is written twice before it is at home: to the write-ahead file and,
// later, to the database. The database does not grow into what the log and that file need to go on,
// so that on a disk which is full in this sense there is still room for deletions. How long it may
// become is told as a length, not a growth: so many entries that come before the next look get no
// more by it than one.
//
// Turns.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "node/health/disk_alarm.h"
#include "node/membership/directory.h"
#include "sql/database.h"
#include "wire/command.h"

namespace lockstep::node {

// Returns about how many bytes a node that reports `room` can still write: the free space of its
// disk, plus the unused part of its WAL file. Returns nothing if the node cannot tell.
std::optional<std::uint64_t> writable_bytes(wire::Room room);

class Room {
 public:
  // Gets the free bytes of each look at the disk, and returns how many more the log can release.
  using SpareLogFn = std::function<std::uint64_t(std::uint64_t free_bytes)>;

  Room(env::Env env, NodeId self, const Consensus& consensus, const sql::Database& database,
       const Directory& directory, SpareLogFn spare_log);
  // Looks at the disk now, and then every second.
  void start();
  // What this node's disk has room for; {0, 0}: it cannot tell.
  [[nodiscard]] wire::Room own() const { return own_; }
  // What a quorum of voters has room for, of those that have lately told; if they are fewer, all of
  // them: an entry that only the rest of the cluster could not carry out is worth carrying out.
  // Entries that are on their way to the same room will write `pages`.
  [[nodiscard]] wire::Room for_entry(std::uint64_t pages) const;
  [[nodiscard]] const DiskStatus& status() const { return alarm_.status(); }

 private:
  void look();
  void weigh(const env::Disk::Space& space, const sql::DatabaseStatus& database);

  env::Env env_;
  const NodeId self_;
  const Consensus& consensus_;
  const sql::Database& database_;
  const Directory& directory_;
  SpareLogFn spare_log_;
  wire::Room own_;
  bool looking_ = false;
  mutable std::vector<wire::Room> voters_;  // for_entry()'s, which each write asks for
  DiskAlarm alarm_{env_};
  Ticker ticker_;
  Lifeline life_;
};

}  // namespace lockstep::node
