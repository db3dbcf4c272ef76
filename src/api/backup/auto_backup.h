// -auto-backup: the leader compares the stored backup with the database soon after its election and
// then at each interval, and uploads the database if they differ. A new encryption key makes it do
// so at once. The backup's label has the database's hash, so restarts and elections upload nothing.
// The copy goes to a temporary file first, so that a slow target never holds a read transaction
// open. Event-loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "api/backup/backup_record.h"
#include "api/backup/backup_upload.h"
#include "api/backup/service_env.h"
#include "node/common/key_watch.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::api {

struct BackupOptions {
  std::string key;
  Duration interval{};
  bool no_compress = false;
  bool timestamp = false;
  bool vacuum = false;
};

struct BackupCounts {
  std::uint64_t checks = 0;  // Comparisons that this node began as the leader.
  std::uint64_t copies = 0;
  std::uint64_t copies_failed = 0;
  std::uint64_t uploaded = 0;
  std::uint64_t failed = 0;
  std::uint64_t skipped = 0;
  std::uint64_t skipped_by_id = 0;
  std::uint64_t id_reads_failed = 0;
  std::uint64_t replaced = 0;  // Backups of this cluster that another writer replaced.
  std::uint64_t total_bytes = 0;
  std::uint64_t last_bytes = 0;
  std::uint64_t consecutive_failures = 0;  // Zero while this node does not lead.
  WallTime last_upload;
};

// A follower reports only on its keys.
struct BackupHealth {
  Duration lag{};  // The age of the oldest commit that may be in no backup.
  bool is_overdue = false;
  std::optional<WallTime> up_to_date_at = {};
  std::optional<WallTime> backup_time = {};
  std::string warning = {};
  node::KeyReport keys = {};  // A follower knows only the key of the newest backup.
};

class AutoBackup {
 public:
  // `store` has one worker, and outlives this object. `writer` is drawn anew for each process.
  AutoBackup(ServiceEnv env, env::StoreWorkers& store, BackupOptions options, std::uint64_t writer);

  // `node` stays valid until detach().
  void attach(node::Node& node);
  void detach();

  [[nodiscard]] const BackupCounts& counts() const { return counts_; }
  [[nodiscard]] BackupHealth health() const;
  // Returns the object "auto_backups" of /status.
  [[nodiscard]] std::string status() const;

 private:
  // What this node has learned in the term in which it leads.
  struct Leadership {
    Term term;
    TimePoint due;
    // Every commit before this time is in a backup, if `is_covered` says so.
    TimePoint covered_at;
    bool is_covered = false;
    bool has_compared = false;
    bool is_late = false;
    bool is_diverted = false;  // A failed restore makes the backups go to the cluster's own name.
    std::string timestamped_key = {};
    std::optional<BackupState> stored = {};
    std::optional<BackupLabel> own = {};  // The stored backup, if it is this cluster's.
    std::optional<WallTime> backup_time = {};
    node::KeyReport keys = {};  // Its `file` is not used.
    TimePoint key_search_due = {};
    std::optional<std::string> objection = {};  // See backup_rivals.h.
    WallTime began = {};
    std::optional<BackupLabel> last_seen = {};
  };
  struct Survey {
    Result<StoredBackup> found;
    bool is_diverted = false;
    // The greatest timestamped name that exists, and whether a listing has confirmed that.
    std::string greatest_key = {};
    bool is_listed = false;
    std::optional<std::string> objection = {};
  };
  struct Attempt {
    TimePoint began;
    TimePoint logged_at;
    UploadPlan plan = {};
    std::uint64_t copy_bytes = 0;
    std::shared_ptr<TransferProgress> progress = std::make_shared<TransferProgress>();
  };

  void tick();
  void watch_attempt();
  void watch_keys();
  void compare_keys_with_leader();
  void search_keys();
  void note_key(const env::ObjectInfo& stored);
  static Survey survey_timestamped(env::ObjectStore& store, const std::string& name,
                                   const std::string& known, const std::string& cluster,
                                   TransferProgress& progress);
  [[nodiscard]] std::string next_timestamped_key(const Survey& survey) const;
  void check();
  void compare(const Survey& survey);
  void look_for_clone(const BackupLabel& found);
  [[nodiscard]] bool is_own(const BackupLabel& label) const;
  void note_difference(const Result<StoredBackup>& found);
  void copy();
  void upload(std::shared_ptr<env::ScratchFile> copy);
  void uploaded(const UploadOutcome& outcome);
  void report_displaced(const UploadOutcome& outcome);
  void report_unreadable(const UploadOutcome& outcome);
  void report_replaced(const BackupLabel& by);
  void succeed(std::uint64_t& counter, const BackupState& stored);
  void give_up(const Error& error);

  [[nodiscard]] bool is_attempt_current() const;
  [[nodiscard]] BackupState database_state() const;
  // How much longer than the interval a commit may wait for its upload without being overdue.
  [[nodiscard]] Duration allowance() const;
  [[nodiscard]] node::KeyReport key_report() const;
  // warning() joins these two, any objection, and the warning about keys.
  [[nodiscard]] std::string target_warning() const;
  [[nodiscard]] std::string clock_warning() const;
  [[nodiscard]] std::string warning() const;

  const ServiceEnv env_;
  env::StoreWorkers& store_;
  const BackupOptions options_;
  const std::uint64_t writer_;
  node::KeyWatch key_watch_;
  std::string key_;  // The ID of the key that encrypts.
  bool is_searching_keys_ = false;
  // The greatest timestamped name that a follower has seen. Only the store's worker uses it.
  const std::shared_ptr<std::string> probed_name_ = std::make_shared<std::string>();
  std::set<std::string> kept_unreadable_;  // They are examined even if a listing is not allowed.
  node::Node* node_ = nullptr;
  std::optional<BackupRecord> record_;
  std::optional<Leadership> leadership_;
  std::optional<Attempt> attempt_;
  bool is_upload_only_ = false;
  std::optional<BackupLabel> replaced_by_;
  TimePoint replaced_at_;
  BackupCounts counts_;
  LogIndex last_index_;
  Duration last_duration_{};
  std::string last_error_;
  std::string last_key_;
  std::optional<node::Lifeline> attached_;
};

}  // namespace lockstep::api
