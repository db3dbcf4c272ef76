#include "sim/features/backup/backup_bucket.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/backup/backup_names.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/backup_oracle.h"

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

bool object_has_mark(const SimStore::Object& object, std::string_view mark) {
  const std::string file =
      object.bytes.starts_with("SQLite") ? object.bytes : gunzip_of(object.bytes).value_or("");
  return !SqliteFile(file).rows(fmt::format("SELECT 1 FROM drill WHERE mark = '{}'", mark)).empty();
}

// This byte is in gzip's checksum. A change in the middle may leave the content as it was.
std::size_t corrupted_offset(const std::string& bytes) {
  return bytes.size() - 6;
}

// corrupt() changes an object under one name only.
bool is_copy_of(std::string copy, const std::string& original) {
  if (copy.size() != original.size()) return false;
  copy[corrupted_offset(copy)] = original[corrupted_offset(original)];
  return copy == original;
}

}  // namespace

BackupBucket::BackupBucket(EventQueue& queue, Trace& trace, Violations& violations, Rng rng)
    : queue_(queue),
      violations_(violations),
      rng_(rng.derive("meddling")),
      store_(queue, trace, rng.derive("requests"), draw_bucket_options(rng.derive("options"))) {
  store_.observe([this](std::size_t machine, const std::string& key, const SimStore::Object* next) {
    if (next != nullptr && on_upload) note_upload(machine, *next);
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
  char& byte = bytes[corrupted_offset(bytes)];
  byte = static_cast<char>(byte + 1);
}

bool BackupBucket::has_mark_below(std::string_view prefix, std::string_view mark) const {
  return std::ranges::any_of(store_.objects(), [&](const auto& each) {
    return each.first.starts_with(prefix) && object_has_mark(each.second, mark);
  });
}

bool BackupBucket::has_mark(std::string_view mark) const {
  return exists() && object_has_mark(store_.objects().at(kBackupKey), mark);
}

// A copy under another name has the label of its original. A planted backup has no writer.
void BackupBucket::note_upload(std::size_t machine, const SimStore::Object& object) {
  const api::BackupLabel label = api::decode_label(object.label);
  if (label.writer == 0 || std::ranges::count(labels_, label) > 0) return;
  labels_.push_back(label);
  on_upload(machine, label, object.bytes);
}

void BackupBucket::judge(const std::string& key, const SimStore::Object* next) {
  const auto found = store_.objects().find(key);
  if (found == store_.objects().end()) return;
  const SimStore::Object& old = found->second;
  if (is_protected_ && key == kBackupKey)
    return violations_.report(
        queue_.now(), "backup replaced after a failed restore",
        fmt::format("{} was replaced by a cluster that could not restore it", key));
  const api::BackupLabel replaced = api::decode_label(old.label);
  const std::string& owner = replaced.cluster;
  const api::BackupLabel label =
      next != nullptr ? api::decode_label(next->label) : api::BackupLabel{};
  // A cluster may replace its own backup, but a deposed leader not that of its successor.
  // Only its label says which cluster wrote a backup, and in which term.
  if (next != nullptr && label.cluster == owner && label.term >= replaced.term &&
      excluded("the owner of a backup"))
    return;
  // Credentials that may not read cannot copy. Nor can a cluster keep a backup that arrived between
  // its last look and its upload.
  const SimStore::Options& options = store_.options();
  const std::size_t bytes = std::max(old.bytes.size(), next != nullptr ? next->bytes.size() : 0);
  const Duration upload_time = kLatenciesInUpload * options.latency_max +
                               microseconds(4 * bytes * 1'000'000 / options.bytes_per_second);
  // A cluster may replace another's backup without a copy if it may not read it, or if that backup
  // arrived during its own upload.
  if ((!options.may_read || queue_.now() - old.created <= upload_time) &&
      excluded("foreign backups that cannot be kept"))
    return;
  violations_.judged("good backup lost");
  if (is_kept(key, old)) return;
  violations_.report(
      queue_.now(), "good backup lost",
      fmt::format(
          "{} of cluster '{}' was replaced by cluster '{}' at index {}, and has no other name", key,
          owner, label.cluster, label.index.value));
}

bool BackupBucket::is_kept(const std::string& key, const SimStore::Object& old) const {
  const api::BackupLabel lost = api::decode_label(old.label);
  return std::ranges::any_of(store_.objects(), [&](const auto& each) {
    const api::BackupLabel other = api::decode_label(each.second.label);
    const bool is_newer =
        !lost.cluster.empty() && other.cluster == lost.cluster && other.index > lost.index;
    const bool is_copy = other == lost && is_copy_of(each.second.bytes, old.bytes);
    return each.first != key && (is_copy || is_newer);
  });
}

}  // namespace lockstep::sim
