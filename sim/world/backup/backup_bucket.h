// The bucket of a run's automatic backups, with the oracle that watches every upload: before a
// cluster replaces a backup of another, that backup or a newer one of its cluster has another name.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "sim/judges/violation.h"
#include "sim/machine/store/object_store.h"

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
  // Whether an object whose name begins with `prefix` has this text in its decompressed content.
  [[nodiscard]] bool has_text_below(std::string_view prefix, std::string_view text) const;
  [[nodiscard]] bool has_text(std::string_view text) const;
  // Whether a backup of the database with this hash was ever stored.
  [[nodiscard]] bool has_stored(std::uint64_t hash) const;

 private:
  void judge(const std::string& key, const SimStore::Object* next);
  [[nodiscard]] bool is_kept(const std::string& key, const SimStore::Object& old) const;

  EventQueue& queue_;
  Violations& violations_;
  Rng rng_;
  SimStore store_;
  std::set<std::string> stored_ids_;
  bool is_protected_ = false;
};

}  // namespace lockstep::sim
