#include "api/backup/backup_keys.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "api/backup/backup_names.h"
#include "api/json/json_object.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

constexpr Tunable<std::size_t> kSampledBackups{"backup_key_samples", 64};
// A listing may lack objects, so the search takes the union of this many.
constexpr int kKeySearchListings = 2;

class BackupKeySearch {
 public:
  explicit BackupKeySearch(env::ObjectStore& store) : store_(store) {}

  Result<BackupKeys> run(const std::string& name, std::set<std::string> others) {
    std::set<std::string> timestamped;
    TransferProgress unused;
    for (int listing = 0; listing < kKeySearchListings && keys_.is_complete; ++listing) {
      Status listed = visit_kept_backups(store_, name, [&](std::string_view key) {
        others.emplace(key);
        return true;
      });
      if (listed)
        listed = visit_timestamped(store_, name, unused,
                                   [&](std::string_view key) { timestamped.emplace(key); });
      if (!listed && listed.error().code != Errc::refused) return std::unexpected(listed.error());
      keys_.is_complete = listed.has_value();
    }
    others.insert(name);
    for (const std::string& key : others) TRY(examine(key));
    series_.assign(timestamped.begin(), timestamped.end());
    TRY(sample_series());
    return std::move(keys_);
  }

 private:
  // Returns "" for an object that is gone or not encrypted.
  Result<std::string> examine(const std::string& key) {
    const auto info = store_.stat(key);
    if (info) {
      if (!info->key_id.empty()) keys_.used.insert(info->key_id);
      return info->key_id;
    }
    if (info.error().code == Errc::refused)
      keys_.is_complete = false;
    else if (info.error().code != Errc::not_found)
      return std::unexpected(info.error());
    return "";
  }

  Status sample_series() {
    if (series_.empty()) return {};
    const std::size_t step = (series_.size() + kSampledBackups() - 1) / kSampledBackups();
    TRY_ASSIGN(std::string low_id, examine(series_.front()));
    for (std::size_t low = 0; low + 1 < series_.size(); low += step) {
      const std::size_t high = std::min(low + step, series_.size() - 1);
      TRY_ASSIGN(std::string high_id, examine(series_[high]));
      TRY(bisect(low, low_id, high, high_id));
      low_id = std::move(high_id);
    }
    return {};
  }

  Status bisect(std::size_t low, const std::string& low_id, std::size_t high,
                const std::string& high_id) {
    if (low_id == high_id || high - low < 2) return {};
    const std::size_t middle = low + ((high - low) / 2);
    TRY_ASSIGN(const std::string middle_id, examine(series_[middle]));
    TRY(bisect(low, low_id, middle, middle_id));
    return bisect(middle, middle_id, high, high_id);
  }

  env::ObjectStore& store_;
  std::vector<std::string> series_;
  BackupKeys keys_;
};

// The IDs consist of hexadecimal digits.
std::string key_ids_json(std::vector<std::string> ids) {
  for (std::string& id : ids) id.insert(0, 1, '"').push_back('"');
  return json_array(ids);
}

}  // namespace

Result<BackupKeys> find_backup_keys(env::ObjectStore& store, const std::string& name,
                                    std::set<std::string> known) {
  return BackupKeySearch(store).run(name, std::move(known));
}

std::string key_report_json(const node::KeyReport& report) {
  if (report.file.held.empty() && report.used.empty()) return "";
  JsonObject json;
  json.raw("keys", key_ids_json(report.file.held));
  if (const auto missing = report.missing(); report.is_complete || !missing.empty())
    json.raw("missing_keys", key_ids_json(missing));
  if (report.is_complete) json.raw("needed_keys", key_ids_json(report.needed()));
  return json.print();
}

}  // namespace lockstep::api
