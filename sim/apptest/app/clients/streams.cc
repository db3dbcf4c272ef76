#include "sim/apptest/app/clients/streams.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "api/hrana/baton.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kIdleStreamsMax = 1'024;

}  // namespace

void Streams::begin(RequestRecord& request) {
  if (!request.is_hrana) return;
  auto known = idle_.extract(request.baton);
  Stream stream = known ? std::move(known.mapped()) : Stream{};
  stream.client = request.client;
  stream.last_request = request.id;
  if (stream.transaction == 0 && request.access.leaves_transaction == true)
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
  // Only the baton shows a transaction that began with SAVEPOINT, or whose request was sent again.
  const bool is_open =
      stream.transaction != 0 || api::hrana::was_issued_in_transaction(request.next_baton);
  if (!is_open || request.access.leaves_transaction == false) {
    request.published = std::move(stream.changed);
    stream = {.client = stream.client, .last_request = stream.last_request};
  }
  if (request.next_baton.empty()) return;
  if (idle_.size() == kIdleStreamsMax)
    idle_.erase(std::ranges::min_element(
        idle_, {}, [](const auto& each) { return each.second.last_request; }));
  idle_[request.next_baton] = std::move(stream);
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
