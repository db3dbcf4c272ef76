// The savepoints of a read-only transaction. Such a transaction has no changes to undo, so its
// owner only keeps their names, and they need neither a connection nor the writer.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "node/stream/stream_types.h"

namespace lockstep::node {

class ReadOnlySavepoints {
 public:
  // Carries out a SAVEPOINT, RELEASE or ROLLBACK TO, and returns what SQLite would. Returns nullopt
  // for any other text, including a malformed one.
  std::optional<StatementReply> execute(std::string_view sql);
  void clear() { names_ = {}; }

 private:
  std::vector<std::uint64_t> names_;  // Their hashes, so that long names take no more memory.
};

}  // namespace lockstep::node
