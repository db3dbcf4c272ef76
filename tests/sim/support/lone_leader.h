// Executes commands without a cluster, and hands each entry with its request to a Differential.
#pragma once

#include <string>
#include <vector>

#include "base/check.h"
#include "sim/oracles/differential.h"
#include "sql/local_writer.h"

namespace lockstep::sim {

class LoneLeader {
 public:
  explicit LoneLeader(const sql::DatabaseOptions& options)
      : database_(sql::Database::open(disk_, options).value()) {
    writer_.on_entry = [this](const raft::Entry& entry) { entries_.push_back(entry); };
  }

  ExecutedWrite execute(const std::string& command) {
    return {.command = command, .result = writer_.write(command).value()};
  }

  // Applies the entries of the last execute(), as having given `write`.
  void report(const ExecutedWrite& write, Differential& differential) {
    for (const raft::Entry& entry : entries_)
      CHECK(differential.apply(entry, {&write, &entry == &entries_.back() ? 1U : 0U}));
    entries_.clear();
  }

 private:
  SimDisk disk_{Rng(2)};
  std::unique_ptr<sql::Database> database_;
  sql::LocalWriter writer_{*database_};
  std::vector<raft::Entry> entries_;
};

}  // namespace lockstep::sim
