// BackupSpool writes the chunks of a backup (sql/backup/backup.h) to a file, on the reader's
// thread, and knows whether the file is complete.
#pragma once

#include <memory>
#include <utility>

#include "base/result.h"
#include "env/object_store.h"
#include "node/common/types.h"
#include "sql/result_stream.h"
#include "sql/util/lane_locks.h"

namespace lockstep::api {

class BackupSpool final : public sql::ResultStream {
 public:
  explicit BackupSpool(std::shared_ptr<env::ScratchFile> file) : file_(std::move(file)) {}

  void begin() override;
  bool take(const sql::CommandResult& part, bool goes_on, bool may_send) override;
  void end() override { ended_.end(); }

  // Call it with the outcome of the read. Returns the file only if that holds the whole backup.
  Result<std::shared_ptr<env::ScratchFile>> finish(const Result<node::Answer>& answer);

 private:
  Status append(const sql::CommandResult& part);

  const std::shared_ptr<env::ScratchFile> file_;
  Status status_;
  sql::Demand ended_;
};

}  // namespace lockstep::api
