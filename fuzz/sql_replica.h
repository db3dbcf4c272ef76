// A replica's database without anything around it. As a leader it executes commands, and as a
// follower it applies another replica's entries. It can restart, and install another's image.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "sim/machine/disk/disk.h"
#include "sql/database.h"
#include "sql/local_writer.h"

namespace lockstep::fuzz {

// Of all statements that replicas executed in this process.
struct Share {
  std::uint64_t statements = 0;
  std::uint64_t succeeded = 0;
};
Share share();

class Replica {
 public:
  explicit Replica(int cache_pages);

  // Executes commands (wire/command.h) in as few batches as possible, and returns an answer for
  // each, as text. A failure that would end the node ends the process.
  std::vector<std::string> execute(const std::vector<std::string>& commands);
  // Applies the entries of the leader's last execute().
  void follow(const Replica& leader);
  // The database is opened anew from its files, after a durable point.
  void reopen();
  // What the other holds, by its image; what this one held is gone.
  void become(Replica& other);
  std::uint64_t content();
  [[nodiscard]] std::uint64_t hash() const { return database_->status().hash; }

 private:
  void open();

  sim::SimDisk disk_;
  sql::DatabaseOptions options_;
  std::unique_ptr<sql::Database> database_;
  std::unique_ptr<sql::LocalWriter> writer_;  // Null unless this replica wrote last.
  std::vector<raft::Entry> entries_;
};

}  // namespace lockstep::fuzz
