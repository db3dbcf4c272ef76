// The files of a node's data directory, opened and recovered.
#pragma once

#include <memory>
#include <vector>

#include "raft/core.h"
#include "sql/database.h"
#include "storage/log/raft_log.h"
#include "storage/meta/vote_file.h"

namespace lockstep::node {

// What open() found on the disk.
struct Storage {
  std::unique_ptr<storage::VoteFile> vote;
  std::unique_ptr<storage::RaftLog> log;
  std::unique_ptr<sql::Database> database;
  std::vector<std::unique_ptr<sql::Reader>> readers;
  raft::Recovered recovered;
};

}  // namespace lockstep::node
