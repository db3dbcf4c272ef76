#include "api/backup/backup_rivals.h"

#include <fmt/format.h>

#include <cstddef>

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

Result<bool> was_noticed_by(env::ObjectStore& store, const std::string& name,
                            const std::string& cluster, const std::string& other) {
  const auto text = store.get_bytes(rival_record_name(name, cluster), kRivalRecordBytesMax);
  if (text) return text->starts_with(other);
  const Errc code = text.error().code;
  if (code == Errc::not_found || code == Errc::refused || code == Errc::corrupt ||
      code == Errc::invalid)
    return false;
  return std::unexpected(text.error());
}

}  // namespace

Status record_rival(env::ObjectStore& store, const std::string& name, const std::string& cluster,
                    const std::string& other, bool is_order_known) {
  if (other.empty() || other == cluster || LOCKSTEP_BUG(staging_backup_forgotten)) return {};
  const std::string key = rival_record_name(name, other);
  TRY_ASSIGN(const bool is_recorded, has_rival_record(store, key));
  if (is_recorded) return {};
  if (is_order_known) {
    TRY_ASSIGN(const bool came_second, was_noticed_by(store, name, cluster, other));
    if (came_second) return {};
  }
  const Status written = store.put(key, cluster + "\n");
  return !written && written.error().code == Errc::refused ? Status{} : written;
}

Result<std::optional<std::string>> find_objection(env::ObjectStore& store, const std::string& name,
                                                  const std::string& cluster) {
  const std::string key = rival_record_name(name, cluster);
  TRY_ASSIGN(const bool is_noticed, has_rival_record(store, key));
  if (!is_noticed) return std::nullopt;
  return fmt::format(
      "cluster {} may be a staging copy, because another running cluster found its backup in the "
      "place of its own, so a restore does not take its backups by default. Name the backup that "
      "you want, or delete {} if that cluster has the right data",
      cluster, store.describe(key));
}

}  // namespace lockstep::api
