// -auto-restore: a node without data downloads a backup before it opens, and keeps it until the
// cluster has a schema. If the node leads an empty database meanwhile, it loads the backup. Until
// then it refuses all other writes (node::NodeOptions::restore), so a restore never overwrites one.
// The file "restore-pending" in the data directory makes an interrupted restore begin again at the
// next start. Event loop only.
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

struct RestoreCounts {
  std::uint64_t downloads = 0;
  std::uint64_t downloads_failed = 0;
  std::uint64_t download_bytes = 0;
  std::uint64_t restored = 0;
  std::uint64_t skipped = 0;
  std::uint64_t loads_failed = 0;
};

// For a node that starts without -auto-restore: an interrupted restore is not continued later.
void abandon_restore(const std::string& data_directory);

class AutoRestore {
 public:
  // `fatal` ends the process, and must not destroy this object.
  AutoRestore(Loop& loop, LogSink& log, RestoreConfig config, std::string data_directory,
              std::function<void(const Error&)> fatal);
  ~AutoRestore();  // Cancels a download and waits for its thread.
  AutoRestore(const AutoRestore&) = delete;
  AutoRestore& operator=(const AutoRestore&) = delete;

  // Downloads the backup if the node needs it, and then calls `open_node` or `fatal`.
  void prepare(std::function<void()> open_node);
  // `node` stays valid until detach(), and has gate() as its NodeOptions::restore.
  void attach(node::Node& node);
  void detach();

  [[nodiscard]] const std::shared_ptr<sql::Demand>& gate() const { return gate_; }
  [[nodiscard]] const RestoreCounts& counts() const { return counts_; }

 private:
  struct Load;

  void downloaded(const Result<std::uint64_t>& bytes, const std::function<void()>& open_node);
  void look();
  void look_later();
  void read_piece(const std::shared_ptr<Load>& load);
  void write_step(const std::shared_ptr<Load>& load);
  void load_failed(const Load& load, const Error& error);
  void finish();
  void stop_start(const std::string& reason);

  Loop& loop_;
  LogSink& log_;
  const RestoreConfig config_;
  const std::string data_directory_;
  const std::string name_;  // Of the backup, for messages.
  const std::function<void(const Error&)> fatal_;
  const std::shared_ptr<sql::Demand> gate_ = std::make_shared<sql::Demand>();
  std::shared_ptr<SpoolFile> spool_;
  node::Node* node_ = nullptr;
  bool has_timed_out_ = false;
  RestoreCounts counts_;
  std::optional<node::Lifeline> attached_;
  node::Lifeline alive_;
  std::jthread worker_;
};

}  // namespace lockstep::host
