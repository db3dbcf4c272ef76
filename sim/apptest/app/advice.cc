#include "sim/apptest/app/advice.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <string_view>

#include "base/duration.h"
#include "sim/apptest/app/clients/unretried.h"
#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

// Whether the application chooses the request's Idempotency-Key, and not its driver.
bool chooses_keys(const RequestRecord& request) {
  return request.client_kind == ClientKind::http ||
         (request.client_kind == ClientKind::libsql && !request.key.empty());
}

// Only ordered requests are known to belong to their client, and only until a restart. A retry that
// the application sent long after its first attempt cannot be told from a new write.
bool may_be_retry_of(const RequestRecord& first, const RequestRecord& second) {
  constexpr std::uint64_t kRequestsBetweenMax = 200;
  const bool knows_clients =
      first.turn > 0 && second.turn > 0 && !(first.fault && kills_application(first.fault->kind));
  return second.id > first.id && second.id - first.id <= kRequestsBetweenMax &&
         (second.client == first.client || !knows_clients);
}

// The first request that may be a retry of `first` and `matches`, preferably of the same client.
const RequestRecord* find_retry(const Journal& journal, const RequestRecord& first,
                                const auto& matches) {
  const RequestRecord* found = nullptr;
  for (const RequestRecord& request : journal) {
    if (!may_be_retry_of(first, request) || !matches(request)) continue;
    if (request.client == first.client) return &request;
    if (found == nullptr) found = &request;
  }
  return found;
}

// The next request with the statements and values of `first` that committed or had a result.
const RequestRecord* unchanged_retry(const Journal& journal, const RequestRecord& first) {
  return find_retry(journal, first, [&first](const RequestRecord& request) {
    return request.fingerprint == first.fingerprint &&
           (request.committed_at > 0 || request.outcome == check::Outcome::ok);
  });
}

// The newest request with the key of `first`, which is `first` if it was not sent again.
const RequestRecord& last_attempt(const Journal& journal, const RequestRecord& first) {
  if (first.key.empty()) return first;
  return *std::ranges::find(journal | std::views::reverse, first.key, &RequestRecord::key);
}

// The key has done all that it can: a driver chose it, or the client repeated it until it gave up.
bool gave_up_with_key(const Journal& journal, const RequestRecord& first) {
  return !first.key.empty() && (first.is_hrana || last_attempt(journal, first).id != first.id);
}

bool advise_on_duplicate(const Journal& journal, const RequestRecord& first, Advice& advice) {
  const RequestRecord* const second = unchanged_retry(journal, first);
  if (second == nullptr || second->committed_at == 0) return false;
  advice.requests.insert({first.id, second->id});
  if (gave_up_with_key(journal, first) && second->key != first.key) {
    const RequestRecord& last = last_attempt(journal, first);
    advice.sentences.push_back(fmt::format(
        "This write was applied twice, because the application ran it again after an unknown "
        "outcome; make it detect that it has already run, for example by inserting a unique ID of "
        "the work in the same transaction. The cluster committed {} at index {}, the client gave "
        "up on its key after {}, and {} committed the same statements as a new write at index {}.",
        request_name(first), first.committed_at, request_name(last), request_name(*second),
        second->committed_at));
    advice.requests.insert(last.id);
    return true;
  }
  std::string_view remedy = phrases_for(second->client_kind).retry_write;
  if (chooses_keys(*second))
    remedy = second->key.empty()
                 ? "send an Idempotency-Key, and the same key with every retry"
                 : "send the same Idempotency-Key with every attempt, not a new one";
  advice.sentences.push_back(fmt::format(
      "This write was applied twice; {}. The cluster committed {} at index {}, but the client did "
      "not learn that, and {} committed the same statements at index {}.",
      remedy, request_name(first), first.committed_at, request_name(*second),
      second->committed_at));
  return true;
}

bool advise_on_duplicates(const Journal& journal, Advice& advice) {
  const std::vector<const RequestRecord*> unconfirmed = find_unconfirmed(journal);
  return std::ranges::any_of(unconfirmed | std::views::reverse, [&](const RequestRecord* first) {
    return advise_on_duplicate(journal, *first, advice);
  });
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

// The client's first write that committed after `first`, if it differs from it only in its values
// and key.
const RequestRecord* changed_retry(const Journal& journal, const RequestRecord& first) {
  const RequestRecord* const next = find_retry(
      journal, first, [](const RequestRecord& request) { return request.committed_at > 0; });
  return next != nullptr && next->shape == first.shape ? next : nullptr;
}

void advise_on_abandoned_key(const Journal& journal, const RequestRecord& first, Advice& advice) {
  const RequestRecord& last = last_attempt(journal, first);
  advice.sentences.push_back(fmt::format(
      "A client gave up on a commit, so the application saw an unknown outcome, such as "
      "{}. The cluster committed {} at index {}, and the last "
      "attempt "
      "with its key was {}. Check whether the write took effect before you repeat it or report a "
      "failure{}.",
      phrases_for(first.client_kind).unknown_outcome, request_name(first), first.committed_at,
      request_name(last),
      last.has_fault(AppFaultKind::stall_retry)
          ? ". If the test is not meant to handle this, give the client a timeout above "
            "--retry-limit, or pass --retry-limit 0"
          : ", or let the client retry for longer"));
  advice.requests.insert(last.id);
}

void advise_on_unknown_outcome(const Journal& journal, Advice& advice) {
  const std::vector<const RequestRecord*> unconfirmed = find_unconfirmed(journal);
  for (const RequestRecord* const each : unconfirmed | std::views::reverse) {
    const RequestRecord& request = *each;
    const bool gave_up = gave_up_with_key(journal, request);
    if (!gave_up && unchanged_retry(journal, request) != nullptr) continue;
    advice.requests.insert(request.id);
    if (gave_up) return advise_on_abandoned_key(journal, request, advice);
    if (const RequestRecord* const retry = changed_retry(journal, request)) {
      advice.sentences.push_back(fmt::format(
          "This write may have been applied twice; {}. The cluster committed {} at index {}, but "
          "the "
          "client did not learn that, and {} committed the same statements with other values at "
          "index {}.",
          chooses_keys(request) ? "build it once, and resend it unchanged with one Idempotency-Key "
                                  "until it has a result"
                                : phrases_for(request.client_kind).retry_write,
          request_name(request), request.committed_at, request_name(*retry), retry->committed_at));
      advice.requests.insert(retry->id);
      return;
    }
    advice.sentences.push_back(fmt::format(
        "The cluster committed {} at index {}, but the client did not learn that. A write without "
        "a result may have taken effect; {}.",
        request_name(request), request.committed_at, phrases_for(request.client_kind).retry_write));
    return;
  }
}

bool advise_on_late_request(const Journal& journal, Advice& advice) {
  for (const RequestRecord& request : journal | std::views::reverse) {
    if (request.late_copy_of == 0 || request.committed_at == 0) continue;
    advice.sentences.push_back(fmt::format(
        "A write took effect after its client had given up on it; {}. Neither a timeout nor a read "
        "shows that a "
        "write will not happen: {} was delayed, and committed at index {}.",
        phrases_for(request.client_kind).retry_write, request_name(request), request.committed_at));
    advice.requests.insert({request.late_copy_of, request.id});
    return true;
  }
  return false;
}

// Whether the killed request, or the last write of its client before it, was in a transaction.
bool was_in_transaction(const Journal& journal, const RequestRecord& killed) {
  if (killed.transaction != 0) return true;
  for (const RequestRecord& request : journal | std::views::reverse)
    if (request.id <= killed.id && request.client == killed.client && request.changes_rows)
      return request.transaction != 0;
  return false;
}

bool advise_on_restart(const Journal& journal, Advice& advice) {
  for (const RequestRecord& request : journal | std::views::reverse) {
    if (!request.fault || !kills_application(request.fault->kind)) continue;
    advice.sentences.push_back(
        fmt::format("The application was killed {} {} was executed; {}{}.",
                    request.fault->kind == AppFaultKind::kill_app_after ? "after" : "before",
                    request_name(request),
                    was_in_transaction(journal, request)
                        ? "check that the transaction which does a piece of work also records that "
                          "it is done, and that a restart continues from that record"
                        : "commit each piece of work in one transaction with the record that it is "
                          "done",
                    chooses_keys(request) ? ", or derive its Idempotency-Key from the work" : ""));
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

std::string_view how_it_failed(const RequestRecord& request) {
  if (request.was_aborted())
    return request.access.leaves_transaction == false ? "was aborted at its COMMIT" : "was aborted";
  return request.is_conflict ? "conflicted with another transaction" : "was lost";
}

void advise_on_failed_commit(const RequestRecord& request, Advice& advice) {
  if (!request.was_aborted() || request.access.leaves_transaction != false) return;
  advice.sentences.push_back(
      fmt::format("Check that the application does not ignore the error of COMMIT, and that its "
                  "retry covers the COMMIT too. "
                  "The COMMIT in {} failed, so that transaction stored nothing.",
                  request_name(request)));
}

void advise_on_difference(const Repeated& work, Advice& advice) {
  if (work.before == nullptr) return;
  advice.sentences.push_back(check::printable(fmt::format(
      "The two transactions differed: {} had {}, but {} had {}. {}If the first attempt changed an "
      "object that the retry used, load or create that object inside the retried function.",
      request_name(*work.before), request_sql(*work.before), request_name(*work.after),
      request_sql(*work.after),
      work.failed->was_aborted()
          ? ""
          : "That is correct for a value computed from rows that changed in between. ")));
  advice.requests.insert({work.before->id, work.after->id});
}

// The requests cannot tell a retry from new work that begins with the same statement.
bool advise_on_abort(const Journal& journal, Advice& advice) {
  const std::optional<Repeated> aborted = find_aborted(journal);
  if (!aborted) return false;
  advice.sentences.push_back(check::printable(fmt::format(
      "A transaction began with {} in {}, and {} in {}. If {} began its retry, the application's "
      "code ran twice, and the rollback did not undo its effects outside the database, such as "
      "appending to a list or sending an email. Move them after the commit.",
      aborted->first->sql, request_name(*aborted->first), how_it_failed(*aborted->failed),
      request_name(*aborted->failed), request_name(*aborted->again))));
  advice.requests.insert({aborted->first->id, aborted->failed->id, aborted->again->id});
  advise_on_difference(*aborted, advice);
  advise_on_failed_commit(*aborted->failed, advice);
  return true;
}

void advise_on_giving_up(const Journal& journal, Advice& advice) {
  const std::optional<Unretried> work = find_unretried(journal);
  if (work && work->is_transaction) {
    advice.sentences.push_back(check::printable(fmt::format(
        "A transaction failed and was not retried; run it again from its beginning{}. It began "
        "with {} in "
        "{}, and {} in {}.",
        phrases_for(work->failed->client_kind).retry_transaction, work->first->sql,
        request_name(*work->first), how_it_failed(*work->failed), request_name(*work->failed))));
    if (work->similar != nullptr)
      advice.sentences.back() += fmt::format(
          " This assumes that {}, in which client {} sent the same statement, began other work.",
          request_name(*work->similar), work->similar->client);
    advice.requests.insert({work->first->id, work->failed->id});
    advise_on_failed_commit(*work->failed, advice);
    return;
  }
  const bool ends_in_failure =
      !journal.empty() && journal.back().outcome.value_or(check::Outcome::ok) != check::Outcome::ok;
  if (!work && !ends_in_failure) return;
  const RequestRecord& failed = work ? *work->failed : journal.back();
  advice.sentences.push_back(
      fmt::format("The application gave up after {} had failed. Such failures are temporary; {}.",
                  request_name(failed), phrases_for(failed.client_kind).retry_request));
  advice.requests.insert(failed.id);
}

void advise_on_repetition(const Journal& journal, Advice& advice) {
  const std::vector<Repeated> repeated = find_repeated(journal);
  if (repeated.empty()) return;
  const auto differing =
      std::ranges::find_if(repeated, [](const Repeated& each) { return each.before != nullptr; });
  const Repeated& shown = differing != repeated.end() ? *differing : repeated.front();
  advice.sentences.push_back(check::printable(fmt::format(
      "{} failed and ran again. If the application's code ran again too, so did its effects "
      "outside "
      "the database, such as a payment or an email; move them after the commit, or make them "
      "idempotent. {} began with {} in {}, {} in {}, and began again in {}.",
      repeated.size() == 1 ? "A transaction" : fmt::format("{} transactions", repeated.size()),
      repeated.size() == 1 ? "It" : "One", shown.first->sql, request_name(*shown.first),
      shown.failed->is_conflict ? "conflicted with another" : "was lost",
      request_name(*shown.failed), request_name(*shown.again))));
  advice.requests.insert({shown.first->id, shown.failed->id, shown.again->id});
  advise_on_difference(shown, advice);
}

void advise_on_stall(const Journal& journal, Advice& advice) {
  for (const RequestRecord& request : journal) {
    if (!request.has_fault(AppFaultKind::stall_retry)) continue;
    advice.sentences.push_back(fmt::format(
        "A client waited for {} for --retry-limit of real time, which a deadline or lease on the "
        "application's clock may not allow. If the test is not meant to handle a slow commit, pass "
        "--retry-limit 0.",
        request_name(request)));
    advice.requests.insert(request.id);
    return;
  }
}

}  // namespace

void add_possible_causes(const Journal& journal, Advice& advice) {
  if (!advise_on_abort(journal, advice)) advise_on_repetition(journal, advice);
  advise_on_stall(journal, advice);
}

Advice advise(const Journal& journal, Symptom symptom) {
  Advice advice;
  const bool reuses_key = advise_on_reused_key(journal, advice);
  const bool was_killed = advise_on_restart(journal, advice);
  if (!advise_on_late_request(journal, advice) && !advise_on_duplicates(journal, advice) &&
      !reuses_key && !was_killed)
    advise_on_unknown_outcome(journal, advice);
  advise_on_pause(journal, advice);
  advise_on_stale_read(journal, advice);
  if (symptom == Symptom::invariant_violated && advice.sentences.empty()) {
    // An invariant ends the run at once, so the work of other clients may still have been retried.
    const std::optional<Unretried> work = find_unretried(journal);
    if (work && work->failed->was_aborted() && work->failed->client == journal.back().client &&
        !find_aborted(journal))
      advise_on_giving_up(journal, advice);
  }
  if (symptom != Symptom::command_failed) return advice;
  advise_on_queue(journal, advice);
  if (advice.sentences.empty()) advise_on_giving_up(journal, advice);
  return advice;
}

}  // namespace lockstep::sim
