#include "sim/world/backup/backup_bucket.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/backup/backup_names.h"
#include "api/text/gzip.h"

namespace lockstep::sim {
namespace {

// A late request takes effect after up to 50 latencies, and an upload makes up to 6 requests.
constexpr int kLatenciesInUpload = 64;

SimStore::Options draw_bucket_options(Rng rng) {
  SimStore::Options options = SimStore::draw_options(rng);
  options.latency_max /= 3;
  options.may_list = !rng.chance(1, 4);
  options.may_read = options.may_list || rng.chance(1, 2);
  return options;
}

bool object_has_text(const SimStore::Object& object, std::string_view text) {
  if (object.bytes.starts_with("SQLite")) return object.bytes.contains(text);
  api::GzipReader gzip;
  std::string plain;
  for (std::string_view rest = object.bytes;;) {
    const auto piece = gzip.read(rest, std::size_t{1} << 20U);
    if (!piece) return false;
    if (piece->empty()) return gzip.finish() && plain.contains(text);
    plain += *piece;
  }
}

}  // namespace

BackupBucket::BackupBucket(EventQueue& queue, Trace& trace, Violations& violations, Rng rng)
    : queue_(queue),
      violations_(violations),
      rng_(rng.derive("meddling")),
      store_(queue, trace, rng.derive("requests"), draw_bucket_options(rng.derive("options"))) {
  store_.observe([this](std::size_t, const std::string& key, const SimStore::Object* next) {
    judge(key, next);
  });
}

void BackupBucket::plant_foreign(bool labelled) {
  api::BackupLabel label{.state = {.id = fmt::format("{:016x}", rng_.next())}};
  if (labelled) label.cluster = fmt::format("{:032x}", rng_.next());
  store_.objects()[kBackupKey] = {.bytes = "\x1f\x8b\x08 of another cluster " + label.state.id,
                                  .label = api::encode_label(label),
                                  .created = queue_.now()};
}

void BackupBucket::corrupt() {
  if (!exists()) return;
  std::string& bytes = store_.objects()[kBackupKey].bytes;
  // This byte is in gzip's checksum. A change in the middle may leave the content as it was.
  char& byte = bytes[bytes.size() - 6];
  byte = static_cast<char>(byte + 1);
}

bool BackupBucket::has_text_below(std::string_view prefix, std::string_view text) const {
  return std::ranges::any_of(store_.objects(), [&](const auto& each) {
    return each.first.starts_with(prefix) && object_has_text(each.second, text);
  });
}

bool BackupBucket::has_text(std::string_view text) const {
  return exists() && object_has_text(store_.objects().at(kBackupKey), text);
}

bool BackupBucket::has_stored(std::uint64_t hash) const {
  return stored_ids_.contains(fmt::format("{:016x}", hash));
}

void BackupBucket::judge(const std::string& key, const SimStore::Object* next) {
  if (next != nullptr) stored_ids_.insert(next->label.id);
  const auto found = store_.objects().find(key);
  if (found == store_.objects().end()) return;
  const SimStore::Object& old = found->second;
  if (is_protected_ && key == kBackupKey)
    return violations_.report(
        queue_.now(), "backup replaced after a failed restore",
        fmt::format("{} was replaced by a cluster that could not restore it", key));
  const std::string owner = api::decode_label(old.label).cluster;
  if (next != nullptr && api::decode_label(next->label).cluster == owner) return;
  // Credentials that may not read cannot copy. Nor can a cluster keep a backup that arrived between
  // its last look and its upload.
  const SimStore::Options& options = store_.options();
  const std::size_t bytes = std::max(old.bytes.size(), next != nullptr ? next->bytes.size() : 0);
  const Duration upload_time = kLatenciesInUpload * options.latency_max +
                               microseconds(4 * bytes * 1'000'000 / options.bytes_per_second);
  if (!options.may_read || queue_.now() - old.created <= upload_time) return;
  violations_.judged("good backup lost");
  if (is_kept(key, old)) return;
  violations_.report(
      queue_.now(), "good backup lost",
      fmt::format("{} of cluster '{}' was replaced, and has no other name", key, owner));
}

bool BackupBucket::is_kept(const std::string& key, const SimStore::Object& old) const {
  const api::BackupLabel lost = api::decode_label(old.label);
  return std::ranges::any_of(store_.objects(), [&](const auto& each) {
    const api::BackupLabel other = api::decode_label(each.second.label);
    const bool is_newer =
        !lost.cluster.empty() && other.cluster == lost.cluster && other.index > lost.index;
    // corrupt() changes the bytes under one name only.
    const bool is_copy = other == lost && each.second.bytes.size() == old.bytes.size();
    return each.first != key && (is_copy || is_newer);
  });
}

}  // namespace lockstep::sim
