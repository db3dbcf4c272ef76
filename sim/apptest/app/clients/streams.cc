#include "sim/apptest/app/clients/streams.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "api/hrana/baton.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kIdleStreamsMax = 1'024;

void remember(std::map<std::string, Streams::Stream>& streams, const std::string& baton,
              Streams::Stream stream) {
  if (streams.size() == kIdleStreamsMax)
    streams.erase(std::ranges::min_element(
        streams, {}, [](const auto& each) { return each.second.last_request; }));
  streams[baton] = std::move(stream);
}

bool executes_sql(const RequestRecord& request) {
  return !request.sql.empty() && !request.only_describes;
}

// A claim repeats the answered requests. It ends with the unanswered one, which is the
// application's again, or with a ROLLBACK or `close` if a result has differed.
bool continues_claim(const Streams::Stream& stream, const RequestRecord& request) {
  if (!stream.to_repeat || !request.key.empty()) return false;
  if (*stream.to_repeat > 0 || !request.place) return true;
  return request.content != stream.unanswered &&
         (request.only_describes || (request.access.rolls_back && request.access.work_count == 0));
}

}  // namespace

void Streams::describe(RequestRecord& request) const {
  const Stream* const stream = find(request.baton);
  request.is_claim =
      !request.ticket.empty() || (stream != nullptr && continues_claim(*stream, request));
  if (!request.is_claim) return;
  // The Go driver closes the stream of a failed claim in the background, beside its next request.
  // Like a lookup, that must belong to no client, or the next request would get a new one.
  request.is_lookup = !request.place;
  request.place.reset();
}

Streams::Stream Streams::take_stream(const RequestRecord& request) {
  if (!request.ticket.empty()) {
    const Stream* const old = find_for(request);
    Stream claimed = old != nullptr ? *old : Stream{};
    claimed.to_repeat = claimed.answered;
    return claimed;
  }
  if (auto known = idle_.extract(request.baton)) return std::move(known.mapped());
  // The request is sent again, so its stream may be gone. If it is not, it can be claimed later.
  auto failed = claimable_.extract(request.baton);
  if (!failed) return {};
  return {.ticket = std::move(failed.mapped().ticket), .answered = failed.mapped().answered};
}

void Streams::begin(RequestRecord& request) {
  if (!request.is_hrana) return;
  Stream stream = take_stream(request);
  stream.client = request.client;
  stream.last_request = request.id;
  if (!request.is_claim) stream.to_repeat.reset();
  if (stream.transaction == 0 && request.access.leaves_transaction == true && !request.is_claim)
    stream.transaction = request.id;
  stream.has_writer = stream.transaction != 0 && (stream.has_writer || request.access.takes_writer);
  request.transaction = stream.transaction;
  busy_.emplace(request.id, std::move(stream));
}

void Streams::finish(RequestRecord& request) {
  auto open = busy_.extract(request.id);
  Stream stream = open ? std::move(open.mapped()) : Stream{};
  if (request.changes_rows)
    stream.changed.insert(request.access.writes.begin(), request.access.writes.end());
  if (request.outcome != check::Outcome::ok && !stream.ticket.empty() && !request.is_claim) {
    stream.unanswered = request.content;
    remember(claimable_, request.baton, stream);
  }
  if (!request.next_ticket.empty()) stream.ticket = request.next_ticket;
  if (executes_sql(request) && !request.is_claim) ++stream.answered;
  if (executes_sql(request) && stream.to_repeat > 0U) --*stream.to_repeat;
  // Only the baton shows a transaction that began with SAVEPOINT, or whose request was sent again,
  // and that a claim was refused.
  const bool is_open = (stream.transaction != 0 && !request.is_claim) ||
                       api::hrana::was_issued_in_transaction(request.next_baton);
  if (!is_open || request.access.leaves_transaction == false) {
    if (!request.is_claim) request.published = std::move(stream.changed);
    stream = {.client = stream.client, .last_request = stream.last_request};
  }
  if (!request.next_baton.empty()) remember(idle_, request.next_baton, std::move(stream));
}

const Streams::Stream* Streams::find_for(const RequestRecord& request) const {
  if (request.ticket.empty()) return find(request.baton);
  const auto found = std::ranges::find_if(
      claimable_, [&request](const auto& each) { return each.second.ticket == request.ticket; });
  return found == claimable_.end() ? nullptr : &found->second;
}

const Streams::Stream* Streams::find(const std::string& baton) const {
  const auto found = idle_.find(baton);
  return found == idle_.end() ? nullptr : &found->second;
}

bool Streams::has_idle_transaction(bool that_writes) const {
  return std::ranges::any_of(idle_, [that_writes](const auto& each) {
    return that_writes ? each.second.has_writer : each.second.transaction != 0;
  });
}

}  // namespace lockstep::sim
