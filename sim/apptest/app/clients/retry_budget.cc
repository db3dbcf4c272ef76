#include "sim/apptest/app/clients/retry_budget.h"

#include <cstddef>
#include <iterator>

namespace lockstep::sim {
namespace {

// The kinds of work. Every other kind is the shape of a request's SQL.
constexpr std::uint64_t kAnyWork = 0;
constexpr std::uint64_t kStreamWork = 1;
// Reads inside a transaction are not progress, because a retry repeats them. After this many
// successes, the client has evidently moved on.
constexpr unsigned kSuccessesForProgress = 50;
// The same SQL with other values is either a changed retry or new work, so it counts for this many.
constexpr unsigned kSimilarSuccessWeight = 10;
// A client that sends nothing during this many requests has ended.
constexpr unsigned kSilenceMax = 1'000;
// Reached only by failures of many different statements in a row, which have spent the budget.
constexpr std::size_t kDebtsMax = 1'024;

}  // namespace

void RetryBudget::count(const RequestRecord& request) {
  const std::uint64_t work = request.is_hrana ? kStreamWork : request.access.shape;
  if (request.outcome != check::Outcome::ok) {
    const auto add = [&](std::uint64_t kind) {
      Debt& debt = debts_[{kind, request.client}];
      debt = {.failures = debt.failures + 1, .content = request.content};
    };
    add(kAnyWork);
    if (request.place && work != kAnyWork && debts_.size() < kDebtsMax) add(work);
    return;
  }
  if (!request.place) return;
  const bool is_progress = !request.is_hrana || request.is_proposed ||
                           (request.may_commit_empty && !request.is_conflict);
  for (auto each = debts_.begin(); each != debts_.end();) {
    const auto [kind, client] = each->first;
    Debt& debt = each->second;
    bool is_paid = false;
    if (client == request.client) {
      const bool is_similar = kind == work && !request.is_hrana;
      debt.silence = 0;
      debt.successes += is_similar ? kSimilarSuccessWeight : 1;
      is_paid = debt.successes >= kSuccessesForProgress ||
                (is_similar ? debt.content == request.content || kind == kAnyWork
                            : is_progress && (kind == kAnyWork || kind == work));
    }
    each = is_paid || ++debt.silence > kSilenceMax ? debts_.erase(each) : std::next(each);
  }
}

bool RetryBudget::is_spent() const {
  std::uint64_t kind = kAnyWork;
  unsigned sum = 0;
  for (const auto& [key, debt] : debts_) {
    sum = (std::exchange(kind, key.first) == key.first ? sum : 0) + debt.failures;
    if (sum >= kFailuresMax) return true;
  }
  return false;
}

unsigned RetryBudget::failures(ClientId client) const {
  const auto found = debts_.find({kAnyWork, client});
  return found == debts_.end() ? 0 : found->second.failures;
}

}  // namespace lockstep::sim
