#include "sim/app/advice.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <string_view>

#include "base/duration.h"
#include "sim/app/clients/unretried.h"
#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

bool committed_unseen(const RequestRecord& request) {
  return request.committed_at > 0 && request.outcome == check::Outcome::info;
}

// A retry that the application sent long after its first attempt cannot be told from a new write.
bool is_retry_of(const RequestRecord& first, const RequestRecord& second) {
  constexpr std::uint64_t kRequestsBetweenMax = 200;
  return second.id - first.id <= kRequestsBetweenMax;
}

bool advise_on_duplicate(const Journal& journal, Advice& advice) {
  std::map<std::uint64_t, const RequestRecord*> unseen;  // By fingerprint.
  const RequestRecord* first = nullptr;
  const RequestRecord* second = nullptr;
  for (const RequestRecord& request : journal) {
    if (!request.is_proposed) continue;
    const auto earlier = unseen.extract(request.fingerprint);
    if (earlier && request.committed_at > 0 && is_retry_of(*earlier.mapped(), request)) {
      first = earlier.mapped();
      second = &request;
    }
    if (committed_unseen(request)) unseen[request.fingerprint] = &request;
    // An attempt that never committed leaves the earlier one waiting for its retry.
    if (earlier && request.committed_at == 0 && request.outcome != check::Outcome::ok)
      unseen[request.fingerprint] = earlier.mapped();
  }
  if (first == nullptr) return false;
  const char* remedy = "send an Idempotency-Key, and the same key with every retry";
  if (!second->key.empty())
    remedy = "send the same Idempotency-Key with every attempt, not a new one";
  if (second->key.empty() && second->is_hrana)
    remedy =
        "send an Idempotency-Key with the request that commits, or make the transaction detect "
        "that it has already run";
  advice.sentences.push_back(fmt::format(
      "This write was applied twice; {}. The cluster committed {} at index {}, but the client did "
      "not learn that, and {} committed the same statements at index {}.",
      remedy, request_name(*first), first->committed_at, request_name(*second),
      second->committed_at));
  advice.requests.insert({first->id, second->id});
  return true;
}

bool advise_on_reused_key(const Journal& journal, Advice& advice) {
  std::map<std::string_view, const RequestRecord*> owners;  // By key.
  for (const RequestRecord& request : journal) {
    if (request.key.empty()) continue;
    const auto owner = owners.find(request.key);
    if (owner == owners.end() && request.is_proposed) owners[request.key] = &request;
    if (owner == owners.end() || !request.result.starts_with("422")) continue;
    advice.sentences.push_back(fmt::format(
        "An Idempotency-Key was sent with two different requests; build a write once and resend it "
        "unchanged, and give each new write a new key. The cluster rejected {} with 422, because "
        "it had executed {} with that key.",
        request_name(request), request_name(*owner->second)));
    advice.requests.insert({owner->second->id, request.id});
    return true;
  }
  return false;
}

// The first write that committed after `first`, if it differs from it only in its values and key.
const RequestRecord* changed_retry(const Journal& journal, const RequestRecord& first) {
  const auto next = std::ranges::find_if(journal, [&first](const RequestRecord& request) {
    return request.id > first.id && request.committed_at > 0;
  });
  const bool is_alike =
      next != journal.end() && is_retry_of(first, *next) && next->shape == first.shape;
  return is_alike ? &*next : nullptr;
}

void advise_on_unknown_outcome(const Journal& journal, Advice& advice) {
  std::set<std::uint64_t> confirmed;  // Fingerprints of later writes that succeeded.
  std::set<std::string_view> confirmed_keys;
  for (const RequestRecord& request : journal | std::views::reverse) {
    if (request.outcome == check::Outcome::ok) confirmed.insert(request.fingerprint);
    if (request.outcome == check::Outcome::ok && !request.key.empty())
      confirmed_keys.insert(request.key);
    if (!committed_unseen(request) || confirmed.contains(request.fingerprint) ||
        confirmed_keys.contains(request.key))
      continue;
    advice.requests.insert(request.id);
    if (const RequestRecord* const retry = changed_retry(journal, request)) {
      advice.sentences.push_back(fmt::format(
          "This write may have been applied twice; build it once, and resend it unchanged with one "
          "Idempotency-Key until it has a result. The cluster committed {} at index {}, but the "
          "client did not learn that, and {} committed the same statements with other values at "
          "index {}.",
          request_name(request), request.committed_at, request_name(*retry), retry->committed_at));
      advice.requests.insert(retry->id);
      return;
    }
    advice.sentences.push_back(fmt::format(
        "The cluster committed {} at index {}, but the client did not learn that. A write without "
        "a result may have taken effect; send it with an Idempotency-Key, and retry until it has "
        "one.",
        request_name(request), request.committed_at));
    return;
  }
}

bool advise_on_late_request(const Journal& journal, Advice& advice) {
  for (const RequestRecord& request : journal | std::views::reverse) {
    if (request.late_copy_of == 0 || request.committed_at == 0) continue;
    advice.sentences.push_back(fmt::format(
        "A write took effect after its client had given up on it; send an Idempotency-Key, and "
        "retry with that key until there is a result. Neither a timeout nor a read shows that a "
        "write will not happen: {} was delayed, and committed at index {}.",
        request_name(request), request.committed_at));
    advice.requests.insert({request.late_copy_of, request.id});
    return true;
  }
  return false;
}

bool advise_on_restart(const Journal& journal, Advice& advice) {
  for (const RequestRecord& request : journal | std::views::reverse) {
    if (!request.fault || !kills_application(request.fault->kind)) continue;
    advice.sentences.push_back(fmt::format(
        "The application was killed {} {} was executed; commit each piece of work in one "
        "transaction with the record that it is done, or derive its Idempotency-Key from the work.",
        request.fault->kind == AppFaultKind::kill_app_after ? "after" : "before",
        request_name(request)));
    advice.requests.insert(request.id);
    return true;
  }
  return false;
}

void advise_on_pause(const Journal& journal, Advice& advice) {
  for (auto paused = journal.begin(); paused != journal.end(); ++paused) {
    if (!paused->has_fault(AppFaultKind::pause_client)) continue;
    const auto next_write = [&](auto from, bool is_own) {
      return std::find_if(from, journal.end(), [&](const RequestRecord& request) {
        return request.changes_rows && (request.client == paused->client) == is_own;
      });
    };
    const auto other = next_write(paused, false);
    const auto own = next_write(other, true);
    if (own == journal.end()) continue;
    advice.sentences.push_back(fmt::format(
        "A lease or lock with a time limit can expire at any moment; check it in the statement "
        "that writes. Client {} stood still for {} after {}, client {} wrote in {}, and client {} "
        "then wrote in {}.",
        paused->client, to_string(paused->fault->length), request_name(*paused), other->client,
        request_name(*other), own->client, request_name(*own)));
    advice.requests.insert({paused->id, other->id, own->id});
    return;
  }
}

void advise_on_stale_read(const Journal& journal, Advice& advice) {
  for (const RequestRecord& request : journal | std::views::reverse) {
    if (request.missed_commit == 0 || request.outcome != check::Outcome::ok) continue;
    advice.sentences.push_back(fmt::format(
        "This read was stale; use level=linearizable, or min_index. n{} served {} at level none "
        "before it had applied index {}, a write that was already acknowledged.",
        request.node + 1, request_name(request), request.missed_commit));
    advice.requests.insert(request.id);
    return;
  }
}

void advise_on_queue(const Journal& journal, Advice& advice) {
  const auto queued =
      std::ranges::find_if(journal | std::views::reverse, &RequestRecord::is_queued);
  if (queued == journal.rend()) return;
  advice.sentences.push_back(
      fmt::format("The application queues writes, such as {}. Without `wait`, they are "
                  "acknowledged before they "
                  "commit, and a crash loses them.",
                  request_name(*queued)));
  advice.requests.insert(queued->id);
}

void advise_on_giving_up(const Journal& journal, Advice& advice) {
  const std::optional<Unretried> work = find_unretried(journal);
  if (work && work->is_transaction) {
    advice.sentences.push_back(check::printable(
        fmt::format("A transaction failed and was not retried; run it again from its beginning, as "
                    "the clients' "
                    "run_transaction(), retry_atomic and RunTransaction() do. It began with {} in "
                    "{}, and {} in {}.",
                    work->first->sql, request_name(*work->first),
                    work->failed->is_conflict ? "conflicted with another transaction" : "was lost",
                    request_name(*work->failed))));
    advice.requests.insert({work->first->id, work->failed->id});
    return;
  }
  const bool ends_in_failure =
      !journal.empty() && journal.back().outcome.value_or(check::Outcome::ok) != check::Outcome::ok;
  if (!work && !ends_in_failure) return;
  const RequestRecord& failed = work ? *work->failed : journal.back();
  advice.sentences.push_back(
      fmt::format("The application gave up after {} had failed. Such failures are temporary; retry "
                  "the request, a write with an Idempotency-Key.",
                  request_name(failed)));
  advice.requests.insert(failed.id);
}

}  // namespace

Advice advise(const Journal& journal, Symptom symptom) {
  Advice advice;
  const bool reuses_key = advise_on_reused_key(journal, advice);
  const bool was_killed = advise_on_restart(journal, advice);
  if (!advise_on_late_request(journal, advice) && !advise_on_duplicate(journal, advice) &&
      !reuses_key && !was_killed)
    advise_on_unknown_outcome(journal, advice);
  advise_on_pause(journal, advice);
  advise_on_stale_read(journal, advice);
  if (symptom != Symptom::command_failed) return advice;
  advise_on_queue(journal, advice);
  if (advice.sentences.empty()) advise_on_giving_up(journal, advice);
  return advice;
}

}  // namespace lockstep::sim
