#include "node/archive/place.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/instruments.h"

namespace lockstep::node {
namespace {

// This many keys take one request to a remote store.
constexpr Tunable<std::uint64_t> kKeysPerSearchStep{"archive_keys_per_search_step", 1000};
constexpr Tunable<std::uint64_t> kSearchStepFactor{"archive_search_step_factor", 16};

LogIndex index_before(LogIndex index, std::uint64_t distance) {
  return {index.value - std::min(index.value, distance)};
}

}  // namespace

LogIndex earliest_object_start(LogIndex index) {
  return index_before(index, kLogObjectEntriesMax - 1);
}

Status ArchivePlace::check_demand() const {
  if (demand_.has_ended()) return fail(Errc::cancelled, "the archiver has ended");
  return {};
}

Status ArchivePlace::put(const ObjectName& name, std::string_view bytes) {
  TRY(check_demand());
  return store_.put(prefix_ + to_string(name), bytes);
}

Status ArchivePlace::put(const SettingsRecord& record) {
  const std::string name = to_string(record);
  return put_mark(name, name + "\n");
}

Status ArchivePlace::remove(const SettingsRecord& record) {
  TRY(check_demand());
  return store_.remove(prefix_ + to_string(record));
}

Result<std::vector<SettingsRecord>> ArchivePlace::settings_records(const std::string& history) {
  TRY(check_demand());
  return list_settings_records(store_, prefix_, history);
}

Status ArchivePlace::put_mark(std::string_view name, std::string_view text) {
  TRY(check_demand());
  return store_.put(prefix_ + std::string(name), text);
}

Result<std::string> ArchivePlace::read_mark(std::string_view name) {
  constexpr std::size_t kMarkBytesMax = 1024;
  TRY(check_demand());
  auto text = store_.get_bytes(prefix_ + std::string(name), kMarkBytesMax);
  if (text) return text;
  const Errc code = text.error().code;
  const bool is_unusable =
      code == Errc::not_found || code == Errc::corrupt || code == Errc::invalid;
  return is_unusable ? std::string() : text;
}

Result<bool> ArchivePlace::has_mark(std::string_view name) {
  TRY(check_demand());
  const auto info = store_.stat(prefix_ + std::string(name));
  if (info || info.error().code == Errc::not_found) return info.has_value();
  return std::unexpected(info.error());
}

Result<Lineage> ArchivePlace::read_lineage() {
  TRY(check_demand());
  return Lineage::read(store_, prefix_, 1);
}

Status ArchivePlace::record_notice(Lineage& lineage, const std::string& cluster,
                                   const std::string& other) {
  TRY(check_demand());
  return lineage.record_notice(store_, prefix_, cluster, other);
}

Result<bool> ArchivePlace::has_cluster(const std::string& cluster) {
  bool found = false;
  TRY(list(cluster + "-", "", [&found](const ObjectName&) {
    found = true;
    return false;
  }));
  return found;
}

Status ArchivePlace::remove(const ObjectName& name) {
  TRY(check_demand());
  return store_.remove(prefix_ + to_string(name));
}

Result<std::optional<env::ObjectInfo>> ArchivePlace::stat(const ObjectName& name) {
  TRY(check_demand());
  const auto info = store_.stat(prefix_ + to_string(name));
  if (info) return *info;
  if (info.error().code == Errc::not_found) return std::nullopt;
  return std::unexpected(info.error());
}

// A download can be corrupt although the object is not, so a second one has to confirm it.
Result<std::optional<std::string>> ArchivePlace::read(const ObjectName& name) {
  const std::string text = to_string(name);
  for (int attempt = 0; attempt < 2; ++attempt) {
    TRY(check_demand());
    auto body = store_.get_bytes(prefix_ + text, kObjectBytesMax);
    if (body) body = decode_object(text, *body);
    if (body) return std::optional(std::move(*body));
    if (body.error().code == Errc::not_found) break;
    if (body.error().code != Errc::corrupt) return std::unexpected(body.error());
  }
  return std::nullopt;
}

Result<std::optional<ArchivedState>> ArchivePlace::read_state(const ObjectName& name) {
  TRY_ASSIGN(auto body, read(name));
  if (!body) return std::nullopt;
  const auto log = decode_archived_log(name, std::move(*body));
  return log ? std::optional(log->state) : std::nullopt;
}

Status ArchivePlace::list(const std::string& prefix, const std::string& after,
                          const Visitor& visitor) {
  TRY(check_demand());
  TRY(store_.list(prefix_ + prefix, after.empty() ? "" : prefix_ + after,
                  [&](std::string_view key) {
                    if (demand_.has_ended()) return false;
                    if (!key.starts_with(prefix_)) return true;
                    const auto name = parse_object_name(key.substr(prefix_.size()));
                    return !name || visitor(*name);
                  }));
  return check_demand();
}

Result<std::vector<std::string>> ArchivePlace::histories(ClusterId cluster) {
  std::vector<std::string> found;
  while (true) {
    const std::size_t known = found.size();
    // A tilde sorts after the name of every object.
    TRY(list(to_string(cluster) + "-", found.empty() ? "" : found.back() + "/~",
             [&found](const ObjectName& name) {
               found.push_back(name.history);
               return false;
             }));
    if (found.size() == known) return found;
  }
}

Result<std::vector<std::string>> ArchivePlace::most_histories(ClusterId cluster) {
  const std::string prefix = to_string(cluster) + "-";
  std::vector<std::string> found;
  std::uint64_t keys = 0;
  TRY(list(prefix, "", [&](const ObjectName& name) {
    if (found.empty() || found.back() != name.history) found.push_back(name.history);
    return ++keys < kKeysPerSearchStep();
  }));
  if (keys < kKeysPerSearchStep()) return found;
  for (const char digit : std::string_view("0123456789abcdef")) {
    if (digit <= found.back()[prefix.size()]) continue;
    TRY(list(prefix + digit, "", [&found](const ObjectName& name) {
      found.push_back(name.history);
      return false;
    }));
  }
  return found;
}

// A prefix without the last three digits of an index selects 1,000 indexes.
Result<std::optional<ObjectName>> ArchivePlace::last_log_near(const std::string& history,
                                                              LogIndex near) {
  std::optional<ObjectName> best;
  const std::uint64_t last = near.next().value / 1000;
  for (std::uint64_t back = 0; back <= std::min<std::uint64_t>(last, 5) && !best; ++back) {
    std::uint64_t keys = 0;
    TRY(list(fmt::format("{}{:09}", name_prefix(history, ObjectKind::log), last - back), "",
             [&](const ObjectName& name) {
               if (!best || name.last >= best->last) best = name;
               return ++keys < 2 * kKeysPerSearchStep();
             }));
    if (keys == 2 * kKeysPerSearchStep()) return std::nullopt;
  }
  return best;
}

Status ArchivePlace::visit(const std::string& history, ObjectKind kind, LogIndex first,
                           const Visitor& visitor) {
  return visit_after(history, kind,
                     fmt::format("{}{:012}", name_prefix(history, kind), first.value), visitor);
}

Status ArchivePlace::visit_after(const std::string& history, ObjectKind kind,
                                 const std::string& after, const Visitor& visitor) {
  return list(name_prefix(history, kind), after, visitor);
}

Result<std::optional<ObjectName>> ArchivePlace::newest(const std::string& history,
                                                       ObjectKind kind) {
  std::optional<ObjectName> last;
  TRY(visit_after(history, kind, "", [&last](const ObjectName& name) {
    last = name;
    return true;
  }));
  return last;
}

// No object that begins before `low` or from `high` on is of interest any more. Each listing
// either reaches the last object or moves one of the two.
Result<std::optional<ObjectName>> ArchivePlace::last_log(const std::string& history, LogIndex low,
                                                         LogIndex near, LogIndex high) {
  std::optional<ObjectName> best;
  std::uint64_t step = kKeysPerSearchStep() / 2;
  for (LogIndex from = std::max(low, index_before(near, step)); low < high;) {
    std::uint64_t count = 0;
    LogIndex reached;
    TRY(visit(history, ObjectKind::log, from, [&](const ObjectName& name) {
      if (name.first >= high) return false;
      if (!best || name.last >= best->last) best = name;
      reached = name.first;
      return ++count < kKeysPerSearchStep();
    }));
    if (count > 0 && count < kKeysPerSearchStep()) break;
    if (count == 0)
      high = from;
    else
      low = std::max(low.next(), reached.next());
    if (low >= high) break;
    step = std::min(step * kSearchStepFactor(), std::uint64_t{1} << 48U);
    if (high - low < kKeysPerSearchStep())
      from = low;
    else if (!best)
      from = std::max(low, index_before(high, step));
    else
      from = low + std::min(step, (high - low) / 2);
  }
  return best;
}

Result<std::vector<ObjectName>> ArchivePlace::parts_of(const ObjectName& base,
                                                       const CorruptObjects& corrupt) {
  std::map<std::uint64_t, ObjectName> listed;
  std::vector<ObjectName> parts;
  for (int attempt = 0; attempt < kListingAttempts && parts.size() < base.part; ++attempt) {
    TRY(visit(base.history, ObjectKind::part, base.first, [&](const ObjectName& part) {
      if (part.first != base.first) return false;
      if (part.writer == base.writer && part.last <= base.last && part.part >= parts.size() &&
          part.part < base.part && !corrupt.contains(to_string(part)))
        listed.try_emplace(part.part, part);
      return true;
    }));
    while (auto next = listed.extract(parts.size())) parts.push_back(std::move(next.mapped()));
  }
  return parts;
}

}  // namespace lockstep::node
