// -auto-restore: a node without data refuses writes and is not ready (node::NodeOptions::restore)
// until its cluster's first state is decided. A leader that finds the database empty decides it: it
// fetches the backup, applies the backup's settings and loads it, or it finds that there is none,
// or it records that the backup cannot be read. A follower only waits for a read index, which a
// leader withholds until then. So a restore never overwrites a write.
//
// The file "restore-pending" in the data directory makes an interrupted restore begin again at the
// next start. Event-loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/backup/backup_download.h"
#include "api/backup/service_env.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::api {

struct RestoreCounts {
  std::uint64_t downloads = 0;
  std::uint64_t downloads_failed = 0;
  std::uint64_t download_bytes = 0;
  std::uint64_t restored = 0;
  std::uint64_t skipped = 0;
  std::uint64_t loads_failed = 0;
};

// For a node that starts without -auto-restore: an interrupted restore is not continued later.
void abandon_restore(env::Disk& disk);

class AutoRestore {
 public:
  // `store` outlives this object. `seed` differs for each process. `fatal` ends the process, and
  // must not destroy this object.
  AutoRestore(ServiceEnv env, env::StoreWorkers& store, AutoRestoreOptions options,
              std::uint64_t seed, std::function<void(const Error&)> fatal);

  // The cluster archives to `archive`, so it records there which cluster it was restored from
  // (node/common/lineage.h). `archive` may be null, and stays valid while a node is attached.
  void record_lineage_in(node::ArchiveTarget* archive) { archive_ = archive; }
  // The cluster uploads its backups to `key`, so it inherits there what its source has noticed
  // (backup_rivals.h). `store` outlives this object.
  void inherit_rivals_in(env::StoreWorkers& store, const std::string& key) {
    backup_store_ = &store;
    backup_key_ = key;
  }
  // Call it once, before the node is opened. `disk` is the data directory, and outlives the jobs of
  // the store.
  Status prepare(env::Disk& disk);
  // `node` stays valid until detach(), and has gate() as its NodeOptions::restore.
  void attach(node::Node& node);
  void detach();

  [[nodiscard]] const std::shared_ptr<sql::Demand>& gate() const { return gate_; }
  [[nodiscard]] const RestoreCounts& counts() const { return counts_; }

 private:
  struct Load;
  struct Download {
    TimePoint began;
    TimePoint logged_at;
    TimePoint advanced_at;
    std::uint64_t reports = 0;
    std::shared_ptr<TransferProgress> progress = std::make_shared<TransferProgress>();
    node::Lifeline running;
  };

  // The attempts to write a lineage record to one target.
  struct Record {
    ClusterId cluster;
    TimePoint deadline;
    bool is_running = false;
    bool is_done = false;
    std::string error = "the request did not finish";
  };

  void warn_of_fixed_choice();
  void look();
  void look_later();
  void start_download();
  void watch_download();
  void downloaded(Result<FetchedBackup> fetched);
  void start_empty(const Error& error);
  // Returns false while the load has to wait for a record.
  bool record_lineage();
  bool write_record(std::shared_ptr<Record>& record, env::StoreWorkers& store,
                    std::string_view place, const std::function<Status(env::ObjectStore&)>& write);
  void apply_settings(Term term);
  void apply_carried_settings(const std::shared_ptr<Load>& load);
  void report_unrestored_settings();
  void read_piece(const std::shared_ptr<Load>& load);
  void write_step(const std::shared_ptr<Load>& load);
  void loaded();
  void load_failed(const Load& load, const Error& error);
  [[nodiscard]] std::string explain(const Error& error) const;
  void finish();
  void stop_start(const std::string& reason);

  const ServiceEnv env_;
  env::StoreWorkers& store_;
  const AutoRestoreOptions options_;
  const std::uint64_t seed_;
  const std::function<void(const Error&)> fatal_;
  const std::shared_ptr<sql::Demand> gate_ = std::make_shared<sql::Demand>();
  node::ArchiveTarget* archive_ = nullptr;
  env::StoreWorkers* backup_store_ = nullptr;
  std::string backup_key_;
  std::shared_ptr<Record> archive_record_;
  std::shared_ptr<Record> backup_record_;
  env::Disk* disk_ = nullptr;
  node::Node* node_ = nullptr;
  std::unique_ptr<Download> download_;
  std::optional<Result<FetchedBackup>> fetched_;
  std::optional<std::uint64_t> free_bytes_;  // The least of any voter, before the download.
  std::uint64_t loads_begun_ = 0;
  RestoreCounts counts_;
  std::optional<node::Lifeline> attached_;
};

}  // namespace lockstep::api
