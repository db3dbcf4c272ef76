#include "api/hrana/empty_commits.h"

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/instruments.h"

namespace lockstep::api::hrana {
namespace {

constexpr Tunable<std::size_t> kRememberedMax{"empty_commits_remembered",
                                              EmptyCommits::kSuccessesMax};

}  // namespace

// The key's digest covers the user and the request.
EmptyCommits::Id::Id(const Baton& baton, const node::IdempotencyKey& key)
    : nonce(baton.nonce), request(hash64(key.key, key.digest)) {}

void EmptyCommits::begin(const Id& id, TimePoint now) {
  running_.emplace(id, now);
}

void EmptyCommits::end(const Id& id, std::optional<node::StoredResponse> success) {
  running_.erase(id);
  if (!success || LOCKSTEP_BUG(empty_commit_forgotten)) return;
  if (successes_.emplace(id, *std::move(success)).second) order_.push_back(id);
  CHECK(order_.size() == successes_.size());
  if (order_.size() <= kRememberedMax()) return;
  successes_.erase(order_.front());
  order_.pop_front();
}

std::optional<TimePoint> EmptyCommits::running_since(const Id& id) const {
  const auto found = running_.find(id);
  return found == running_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<node::StoredResponse> EmptyCommits::success_of(const Id& id) const {
  const auto found = successes_.find(id);
  return found == successes_.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace lockstep::api::hrana
