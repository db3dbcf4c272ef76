// Makes a data folder with the rows of another program's: of an rqlite node, versions 7 to 10, or
// of a SQLite file. What is read is not changed.
//
// An rqlite node's rows are its newest snapshot and the log behind it. Which entries of the log are
// committed, one node alone does not know; all of them are taken, as rqlite does itself when it
// recovers (raft/peers.json). That is right of a node that was a cluster by itself, and of the one
// with the newest log among several that are stopped: so Report::last is to be compared. An entry
// that was never acknowledged may be among them.
//
// What is made names no node (node/startup/adoption.h): whoever opens it first has it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "env/disk.h"
#include "migration/replay.h"
#include "migration/source.h"
#include "raft/position.h"
#include "sql/backup/origin.h"

namespace lockstep::migration {

struct Options {
  // Whether rqlite enforced foreign keys (-fk); nullopt: nobody says.
  std::optional<bool> foreign_keys;
  std::uint64_t seed = 0;  // differs each time
  // What is being done from now on, for a person who waits.
  std::function<void(const std::string& phase)> begin = [](const std::string&) {};
};

struct Report {
  std::string version;               // of rqlite, as far as its files tell
  std::vector<std::string> members;  // ids of the cluster's nodes
  std::string snapshot;              // that was taken; empty: none
  std::string passed_over;           // why a newer one was not
  raft::Position last;               // up to here everything is in
  std::uint64_t carried_out = 0;     // entries of the log that may have changed something
  Doubts doubts;                     // if any, the rows may differ from what rqlite had
};

// What convert_folder() would take, without taking it.
Result<Report> look_at_folder(Source& from);

// Success: `into`, which was empty, is a data folder but for what Report::doubts says.
// Errc::refused: it cannot be taken, for the reason in the text. Errc::corrupt: it is damaged.
Result<Report> convert_folder(Source& from, env::Disk& into, const Options& options);

// The same of a SQLite file that nobody has open, together with its write-ahead file.
// `origin`, unless it is null, gets the file's origin stamp.
Status convert_file(Source& from, const std::string& name, env::Disk& into, const Options& options,
                    std::optional<sql::Origin>* origin = nullptr);

}  // namespace lockstep::migration
