#include "api/backup/backup_rivals.h"

#include <fmt/format.h>

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/bugs.h"

namespace lockstep::api {
namespace {

constexpr std::size_t kRivalRecordBytesMax = 1024;

std::string rival_record_name(const std::string& name, const std::string& cluster) {
  return fmt::format("{}.noticed-{}", name, cluster);
}

Result<bool> has_rival_record(env::ObjectStore& store, const std::string& key) {
  const auto info = store.stat(key);
  if (info || info.error().code == Errc::not_found || info.error().code == Errc::refused)
    return info.has_value();
  return std::unexpected(info.error());
}

// Returns the IDs in a record, one on each line, or "" if it is absent or unusable.
Result<std::string> read_witnesses(env::ObjectStore& store, const std::string& key) {
  const auto text = store.get_bytes(key, kRivalRecordBytesMax);
  if (text) return *text;
  const Errc code = text.error().code;
  if (code == Errc::not_found || code == Errc::refused || code == Errc::corrupt ||
      code == Errc::invalid)
    return "";
  return std::unexpected(text.error());
}

Status ignoring_refusal(const Status& status) {
  return !status && status.error().code == Errc::refused ? Status{} : status;
}

}  // namespace

Status record_rival(env::ObjectStore& store, const std::string& name, const std::string& cluster,
                    const std::string& other, bool is_order_known) {
  if (other.empty() || other == cluster || LOCKSTEP_BUG(staging_backup_forgotten)) return {};
  const std::string key = rival_record_name(name, other);
  TRY_ASSIGN(const bool is_recorded, has_rival_record(store, key));
  if (is_recorded) return {};
  TRY_ASSIGN(const std::string witnesses, read_witnesses(store, rival_record_name(name, cluster)));
  if (witnesses.contains("\n" + other) || (is_order_known && witnesses.starts_with(other)))
    return {};
  return ignoring_refusal(store.put(key, cluster + "\n"));
}

Status record_clone(env::ObjectStore& store, const std::string& name, const std::string& cluster) {
  return store.put(rival_record_name(name, cluster), cluster + "\n");
}

Status inherit_rivals(env::ObjectStore& store, const std::string& name, const std::string& cluster,
                      const std::string& source) {
  std::vector<std::string> keys;
  TRY(ignoring_refusal(store.list(rival_record_name(name, ""), "", [&keys](std::string_view key) {
    keys.emplace_back(key);
    return true;
  })));
  if (keys.empty()) return {};
  TRY_ASSIGN(const bool is_disputed, has_rival_record(store, rival_record_name(name, source)));
  if (is_disputed) return {};
  for (const std::string& key : keys) {
    TRY_ASSIGN(const std::string witnesses, read_witnesses(store, key));
    const std::string extended = witnesses + cluster + "\n";
    if (witnesses.contains(source) && !witnesses.contains(cluster) &&
        extended.size() <= kRivalRecordBytesMax)
      TRY(ignoring_refusal(store.put(key, extended)));
  }
  return {};
}

Result<std::optional<std::string>> find_objection(env::ObjectStore& store, const std::string& name,
                                                  const std::string& cluster) {
  const std::string key = rival_record_name(name, cluster);
  TRY_ASSIGN(const bool is_noticed, has_rival_record(store, key));
  if (!is_noticed) return std::nullopt;
  TRY_ASSIGN(const std::string witnesses, read_witnesses(store, key));
  if (witnesses.starts_with(cluster))
    return fmt::format(
        "two clusters with the ID {} ran at the same time, one on a copy of the other's disks, so "
        "a restore takes neither's backup by default. Stop the copy. Then name the backup that you "
        "want, or delete {} once the right cluster has uploaded again",
        cluster, store.describe(key));
  return fmt::format(
      "cluster {} may be a staging copy, because another running cluster found its backup in the "
      "place of its own, so a restore does not take its backups by default. Name the backup that "
      "you want, or delete {} if that cluster has the right data",
      cluster, store.describe(key));
}

}  // namespace lockstep::api
