// StartDatabase is the database with which the cluster of every seed begins. It is checked and
// converted once, as by `lockstep import`. Each seed then only copies the files to its nodes.
#pragma once

#include <memory>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "migration/source.h"
#include "sim/machine/disk/disk.h"

namespace lockstep::sim {

class World;

class StartDatabase {
 public:
  // From a SQLite file of `folder`, which may be compressed or have a write-ahead log beside it.
  static Result<std::shared_ptr<StartDatabase>> from_file(migration::Source& folder,
                                                          const std::string& name);
  // From SQL text, as POST /db/load takes it. An error has the message of the load.
  static Result<std::shared_ptr<StartDatabase>> from_dump(std::string dump);

  // Makes all machines members of a new cluster that has this database. Precondition: the world has
  // not started.
  void install(World& world) const;

  // The cluster's log begins after this index.
  [[nodiscard]] LogIndex index() const { return index_; }
  // The bytes of the main file.
  [[nodiscard]] std::string file() const;
  // The file is a backup of a cluster that enforced foreign keys.
  [[nodiscard]] bool has_foreign_keys() const { return has_foreign_keys_; }

 private:
  SimDisk disk_{Rng(1)};
  LogIndex index_;
  bool has_foreign_keys_ = false;
};

}  // namespace lockstep::sim
