#include "node/common/key_watch.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kKeyFileReadInterval{"key_file_read_interval", seconds(1)};

constexpr Duration kKeyComparisonInterval = seconds(60);
constexpr Duration kKeyComparisonRetry = seconds(5);

}  // namespace

std::vector<std::string> KeyReport::needed() const {
  std::set<std::string> ids = used;
  if (LOCKSTEP_BUG(old_key_reported_unneeded)) ids.clear();
  for (const std::string& id : file.lost) ids.erase(id);
  if (!file.held.empty()) ids.insert(file.held.front());
  return {ids.begin(), ids.end()};
}

std::vector<std::string> KeyReport::missing() const {
  std::vector<std::string> ids;
  for (const std::string& id : used)
    if (std::ranges::count(file.held, id) + std::ranges::count(file.lost, id) == 0)
      ids.push_back(id);
  return ids;
}

std::string KeyReport::warning(std::string_view objects) const {
  const std::vector<std::string> ids = missing();
  if (ids.empty() || LOCKSTEP_BUG(missing_key_unreported)) return "";
  return fmt::format(
      "{} are encrypted with the key {}, which the key file of this node lacks. Give every node "
      "the "
      "same file, with all keys. If a key is lost for good, add the line \"# lost {}\" instead",
      objects, fmt::join(ids, " or "), ids.size() == 1 ? ids.front() : "ID");
}

void KeyWatch::tick(TimePoint now) {
  if (is_reading_ || now < due_ || (file_ && !is_encrypted())) return;
  if (file_ && LOCKSTEP_BUG(key_rotation_unnoticed)) return;
  is_reading_ = true;
  due_ = now + kKeyFileReadInterval();
  env::run_on(
      workers_, [](env::ObjectStore& store) { return store.key_ids(); },
      life_.guard([this](Result<env::KeyIds> found) {
        is_reading_ = false;
        // The requests that need the file report why it cannot be read.
        if (found) note(std::move(*found));
      }));
}

void KeyWatch::compare_with_leader(
    TimePoint now, const std::function<Result<env::ObjectInfo>(env::ObjectStore&)>& find) {
  if (!is_encrypted() || is_comparing_ || now < comparison_due_ ||
      LOCKSTEP_BUG(follower_key_unchecked))
    return;
  is_comparing_ = true;
  comparison_due_ = now + kKeyComparisonInterval;
  env::run_on(workers_, find, life_.guard([this, now](const Result<env::ObjectInfo>& found) {
    is_comparing_ = false;
    if (found) leaders_key_ = {found->key_id};
    leaders_key_.erase("");
    const bool is_settled =
        found ? follower_report().missing().empty() : found.error().code == Errc::refused;
    if (!is_settled) comparison_due_ = std::min(comparison_due_, now + kKeyComparisonRetry);
  }));
}

void KeyWatch::note(env::KeyIds found) {
  const std::string before = current();
  if (file_ && *file_ != found) {
    ++changes_;
    leaders_key_.clear();
    comparison_due_ = {};
  }
  file_ = std::move(found);
  if (before.empty() || before == current()) return;
  // A rotation keeps the previous key in the file.
  if (std::ranges::count(file_->held, before) + std::ranges::count(file_->lost, before) > 0)
    return report_new_key();
  log_.write(
      LogLevel::warning, module_,
      fmt::format("the key file for {} no longer has the key {}, which was its first key, and "
                  "now begins with the key {}. This node cannot read objects that need the "
                  "old key. Check that it has the same key file as the other nodes",
                  target_, before, current()));
}

void KeyWatch::report_new_key() {
  if (!is_encrypted() || std::exchange(reported_, current()) == current()) return;
  log_.write(LogLevel::warning, module_,
             fmt::format("whenever this node leads, it now encrypts new objects in {} with the key "
                         "{}. Add that key to the "
                         "copy of the key file that you keep away from the cluster, because "
                         "nothing new can be restored without it",
                         target_, current()));
}

void add_warning(std::string& warning, const std::string& sentence) {
  if (!sentence.empty()) warning += (warning.empty() ? "" : ". Also, ") + sentence;
}

}  // namespace lockstep::node
