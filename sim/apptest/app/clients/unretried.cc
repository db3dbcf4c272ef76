#include "sim/apptest/app/clients/unretried.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>

namespace lockstep::sim {
namespace {

// A retry follows its first attempt within this many requests.
constexpr std::ptrdiff_t kAttemptsApartMax = 200;

bool committed_unseen(const RequestRecord& request) {
  return request.committed_at > 0 && request.outcome == check::Outcome::info;
}

// An interactive transaction, or a request outside of one.
struct Work : Unretried {
  const RequestRecord* first_failed = nullptr;
  std::vector<const RequestRecord*> statements;  // Without transaction control.
  bool has_result = false;                       // A statement succeeded.
  bool has_written = false;
  bool is_done = false;  // It committed, or had a result outside a transaction.

  void add(const RequestRecord& request) {
    if (first == nullptr && request.access.work_count > 0) first = &request;
    if (request.access.work_count > 0 && !request.only_describes) statements.push_back(&request);
    has_written = has_written || request.access.takes_writer;
    const bool ends = !is_transaction || request.access.leaves_transaction == false;
    // The application loses nothing if a rollback fails, or the COMMIT after its reads.
    if (is_transaction && request.access.rolls_back) return;
    const bool is_harmless =
        is_transaction && ends && has_result && !has_written && failed == nullptr;
    if (!is_harmless && (request.outcome != check::Outcome::ok || request.is_conflict)) {
      if (failed == nullptr || !failed->was_aborted()) failed = &request;
      if (first_failed == nullptr) first_failed = failed;
      return;
    }
    has_result = has_result || request.access.work_count > 0;
    is_done = is_done || ends;
  }
};

// By the ID of the first request.
std::map<std::uint64_t, Work> work_in(const Journal& journal) {
  std::map<std::uint64_t, Work> all;
  // A request that is sent again has the baton of its first attempt, but no `transaction`.
  std::map<std::string_view, std::uint64_t> transactions;
  for (const RequestRecord& request : journal) {
    if (!request.place || !request.outcome || request.late_copy_of > 0 || is_routine(request))
      continue;
    std::uint64_t transaction = request.transaction;
    if (!request.baton.empty())
      transaction = transactions.try_emplace(request.baton, transaction).first->second;
    Work& work = all[transaction != 0 ? transaction : request.id];
    work.is_transaction = transaction != 0;
    work.add(request);
  }
  return all;
}

// The first requests of work, by the shape of their statement and then by client.
using Beginnings = std::map<std::uint64_t, std::map<ClientId, const RequestRecord*>>;

// Workers usually run the same statements, so another client's transaction is taken for new work.
bool may_retry(const RequestRecord& later, const Work& work) {
  return !work.is_transaction || later.turn == 0 || work.first->turn == 0 ||
         later.client == work.first->client || later.client == work.failed->client;
}

Repeated compare_attempts(const Work& work, const RequestRecord* failed, const Work& again) {
  const auto [before, after] = std::ranges::mismatch(
      work.statements, again.statements, [](const RequestRecord* a, const RequestRecord* b) {
        return request_sql(*a) == request_sql(*b);
      });
  const bool differs = before != work.statements.end() && after != again.statements.end();
  return {.first = work.first,
          .failed = failed,
          .again = again.first,
          .before = differs ? *before : nullptr,
          .after = differs ? *after : nullptr};
}

}  // namespace

std::optional<Unretried> find_unretried(const Journal& journal) {
  const std::map<std::uint64_t, Work> all = work_in(journal);
  // The first statements of later work.
  Beginnings begun;
  Beginnings done;
  for (const Work& work : all | std::views::values | std::views::reverse) {
    if (work.first == nullptr) continue;
    // The driver repeats such a request by itself, and the repetition is not listed here.
    if (!work.is_transaction && (work.first->only_describes || work.first->is_from_driver))
      continue;
    const std::uint64_t shape = work.first->access.work_shape;
    if (work.is_done) done[shape][work.first->client] = work.first;
    // Work that never had a result is replaced by its next attempt, however that ends.
    const auto later = std::views::values((work.has_result ? done : begun)[shape]);
    const auto retries = [&work](const RequestRecord* each) { return may_retry(*each, work); };
    if (work.failed != nullptr && !work.is_done && std::ranges::none_of(later, retries)) {
      Unretried found = static_cast<const Unretried&>(work);
      for (const RequestRecord* each : later)
        if (each->id > work.failed->id) found.similar = each;
      return found;
    }
    begun[shape][work.first->client] = work.first;
  }
  return std::nullopt;
}

std::vector<Repeated> find_repeated(const Journal& journal) {
  std::vector<Repeated> repeated;
  std::map<ClientId, Work> previous;
  for (const auto& [id, work] : work_in(journal)) {
    if (work.first == nullptr) continue;
    Work& before = previous[work.first->client];
    if (before.is_transaction && before.has_result && before.failed != nullptr && !before.is_done &&
        before.first->access.work_shape == work.first->access.work_shape)
      repeated.push_back(compare_attempts(before, before.first_failed, work));
    before = work;
  }
  return repeated;
}

std::optional<Repeated> find_aborted(const Journal& journal) {
  const std::map<std::uint64_t, Work> all = work_in(journal);
  std::map<std::pair<ClientId, std::uint64_t>, const Work*> next;  // By the first statement.
  for (const Work& work : all | std::views::values | std::views::reverse) {
    if (work.first == nullptr || !work.is_transaction) continue;
    const Work* const again =
        std::exchange(next[{work.first->client, work.first->access.work_shape}], &work);
    if (again == nullptr || work.failed == nullptr || !work.failed->was_aborted()) continue;
    return compare_attempts(work, work.failed, *again);
  }
  return std::nullopt;
}

std::vector<const RequestRecord*> find_unconfirmed(const Journal& journal) {
  std::vector<const RequestRecord*> unconfirmed;
  std::set<std::string_view> confirmed_keys;
  for (const RequestRecord& request : journal | std::views::reverse) {
    if (request.outcome == check::Outcome::ok && request.committed_at == 0 && !request.key.empty())
      confirmed_keys.insert(request.key);
    if (committed_unseen(request) && !confirmed_keys.contains(request.key))
      unconfirmed.push_back(&request);
  }
  std::ranges::reverse(unconfirmed);
  return unconfirmed;
}

bool repeats_unseen_commit(const Journal& journal, const RequestRecord& request) {
  return std::ranges::any_of(journal | std::views::reverse | std::views::take(kAttemptsApartMax),
                             [&request](const RequestRecord& earlier) {
                               return earlier.key == request.key && committed_unseen(earlier);
                             });
}

bool has_abandoned_key(const Journal& journal) {
  return std::ranges::any_of(find_unconfirmed(journal),
                             [](const RequestRecord* request) { return !request->key.empty(); });
}

}  // namespace lockstep::sim
