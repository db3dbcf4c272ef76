// The bucket of a run's automatic backups, with the oracle that watches every upload: before a
// cluster replaces a backup of another, that backup or a newer one of its cluster has another name.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "api/backup/backup_names.h"
#include "sim/machine/store/object_store.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

// The name that every cluster of a run is configured with.
inline constexpr const char* kBackupKey = "backups/db";

class BackupBucket {
 public:
  BackupBucket(EventQueue& queue, Trace& trace, Violations& violations, Rng rng);

  [[nodiscard]] SimStore& store() { return store_; }
  // Writes a backup of a cluster that no longer runs, with or without a label.
  void plant_foreign(bool labelled);
  void erase() { store_.objects().erase(kBackupKey); }
  void corrupt();
  // From now on no upload may replace the present backup.
  void protect(bool is_protected) { is_protected_ = is_protected; }

  [[nodiscard]] bool exists() const { return store_.objects().contains(kBackupKey); }
  // Whether plain SQLite finds this mark in the table `drill` of an object whose name begins with
  // `prefix`, or of the present backup.
  [[nodiscard]] bool has_mark_below(std::string_view prefix, std::string_view mark) const;
  [[nodiscard]] bool has_mark(std::string_view mark) const;

  // Is called once for each new backup that a machine stores, but not for copies of it.
  std::function<void(std::size_t machine, const api::BackupLabel&, const std::string& bytes)>
      on_upload;

 private:
  void note_upload(std::size_t machine, const SimStore::Object& object);
  void judge(const std::string& key, const SimStore::Object* next);
  [[nodiscard]] bool is_kept(const std::string& key, const SimStore::Object& old) const;

  EventQueue& queue_;
  Violations& violations_;
  Rng rng_;
  SimStore store_;
  std::vector<api::BackupLabel> labels_;
  bool is_protected_ = false;
};

}  // namespace lockstep::sim
