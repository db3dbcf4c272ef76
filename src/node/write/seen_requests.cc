#include "node/write/seen_requests.h"

#include <algorithm>

#include "base/hash.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

// Remembered ids per run.
constexpr Tunable<std::uint64_t> kIdsKept{"seen_request_ids", 4096};
constexpr Tunable<std::size_t> kRunsMax{"seen_incarnations_max", 64};
constexpr std::size_t kRetiredRunsMax = 65'536;

std::uint64_t name_of_run(const NodeId& sender, std::uint32_t run) {
  return hash64(sender.value) + run;
}

}  // namespace

bool SeenRequests::first_time(const NodeId& from, std::uint64_t id) {
  const Key key{from, static_cast<std::uint32_t>(id >> 32)};
  // Of twice the width of a count: nothing below can wrap around.
  const std::uint64_t count = id & 0xffff'ffff;
  Run& run = run_of(key);
  run.used = ++uses_;
  if (count < run.floor) return false;
  auto& counts = run.counts;
  if (!counts.empty() && count + kIdsKept() <= *counts.rbegin()) return false;
  if (!counts.insert(count).second) return false;
  while (*counts.begin() + kIdsKept() <= *counts.rbegin()) counts.erase(counts.begin());
  return true;
}

SeenRequests::Run& SeenRequests::run_of(const Key& key) {
  if (const auto found = runs_.find(key); found != runs_.end()) return found->second;
  if (runs_.size() >= kRunsMax()) retire_oldest_run();
  Run& run = runs_[key];
  const auto before = floors_.find(name_of_run(key.first, key.second));
  if (before != floors_.end()) run.floor = before->second;
  return run;
}

void SeenRequests::retire_oldest_run() {
  const auto oldest =
      std::ranges::min_element(runs_, {}, [](const auto& each) { return each.second.used; });
  const auto& [key, run] = *oldest;
  const std::uint64_t name = name_of_run(key.first, key.second);
  const std::uint64_t floor = run.counts.empty() ? run.floor : *run.counts.rbegin() + 1;
  if (floors_.insert_or_assign(name, floor).second) retired_.push_back(name);
  runs_.erase(oldest);
  if (retired_.size() <= kRetiredRunsMax) return;
  floors_.erase(retired_.front());
  retired_.pop_front();
}

}  // namespace lockstep::node
