// -auto-backup: at each interval the leader uploads the database if it has changed. A backup's ID
// is the hash of the database, so restarts and elections upload nothing. The copy goes to a
// temporary file first, so that a slow target never holds a read transaction open. Event loop only;
// the store is used by a thread of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "base/log.h"
#include "host/backup/backup_config.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::host {

class Loop;
class SpoolFile;

struct BackupCounts {
  std::uint64_t checks = 0;  // Intervals in which this node led.
  std::uint64_t copies = 0;
  std::uint64_t copies_failed = 0;
  std::uint64_t uploaded = 0;
  std::uint64_t failed = 0;
  std::uint64_t skipped = 0;
  std::uint64_t skipped_by_id = 0;
  std::uint64_t id_reads_failed = 0;
  std::uint64_t total_bytes = 0;
  std::uint64_t last_bytes = 0;
  std::uint64_t consecutive_failures = 0;  // Zero while this node does not lead.
  WallTime last_upload;
};

class AutoBackup {
 public:
  AutoBackup(Loop& loop, LogSink& log, BackupConfig config, std::string data_directory);
  ~AutoBackup();  // Cancels an upload and waits for its thread.
  AutoBackup(const AutoBackup&) = delete;
  AutoBackup& operator=(const AutoBackup&) = delete;

  // `node` stays valid until detach().
  void attach(node::Node& node);
  void detach();

  [[nodiscard]] const BackupCounts& counts() const { return counts_; }
  // Returns the object "auto_backups" of /status.
  [[nodiscard]] std::string status() const;

 private:
  struct Attempt {
    Term term;
    LogIndex index;
    std::string id;
    TimePoint began;
  };

  void wait_for_cluster();
  void schedule();
  void tick();
  void compare(const Result<bool>& has_schema);
  void compare_with_store();
  void copy();
  void upload(std::shared_ptr<SpoolFile> spool);
  void uploaded(const Result<std::uint64_t>& bytes);
  void succeed(std::uint64_t& counter);
  void give_up(const Error& error);
  // Runs `work` on the store's thread, and the task that it returns on the event loop.
  void on_worker(std::function<std::function<void()>()> work);

  Loop& loop_;
  LogSink& log_;
  const BackupConfig config_;
  const std::string data_directory_;
  node::Node* node_ = nullptr;
  std::optional<Attempt> attempt_;
  std::optional<Attempt>
      stored_;  // What the store is known to hold, unless another node led since.
  bool is_worker_busy_ = false;
  BackupCounts counts_;
  LogIndex last_index_;
  Duration last_duration_{};
  std::string last_error_;
  std::optional<node::Lifeline> attached_;
  node::Lifeline alive_;
  std::jthread worker_;
};

}  // namespace lockstep::host
