// A replica's database without anything around it: entries in, answers out. It can start again, and
// take another's place by its image, so that a history can be lived through in more than one way.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "sim/machine/disk/disk.h"
#include "sql/database.h"

namespace lockstep::fuzz {

// Of all statements that replicas applied in this process.
struct Share {
  std::uint64_t statements = 0;
  std::uint64_t succeeded = 0;
};
Share share();

class Replica {
 public:
  explicit Replica(int cache_pages);

  // Commands as in wire/command.h, one entry each, all in one batch; an answer for each, as text.
  // An entry that would end the node ends the process.
  std::vector<std::string> apply(const std::vector<std::string>& commands);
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
};

}  // namespace lockstep::fuzz
