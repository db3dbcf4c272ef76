#include "sim/apptest/app/schedule/client_names.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <utility>

namespace lockstep::sim {
namespace {

// The shape comes first, because values may be random.
auto arrival_rank(const Arrival& arrival) {
  const RequestRecord& request = *arrival.request;
  return std::tie(request.access.shape, arrival.text, request.content, request.node);
}

}  // namespace

void ClientNames::give(const Arrival& arrival, ClientId client) {
  arrival.request->client = client;
  Client& own = clients_.at(client - 1);
  // After a claim, the client still has to send the request that failed.
  if (!arrival.request->is_claim)
    own = {.connection = arrival.connection,
           .content = arrival.request->content,
           .key = arrival.request->key};
  own.state = State::busy;
  if (client == released_) is_expecting_ = false;
}

ClientId ClientNames::by_evidence(const Arrival& arrival, bool is_alone) const {
  const auto first_that = [this](const auto& matches) -> ClientId {
    if (is_expecting_ && matches(clients_[released_ - 1])) return released_;
    for (ClientId id = 1; id <= clients_.size(); ++id)
      if (clients_[id - 1].state != State::busy && matches(clients_[id - 1])) return id;
    return 0;
  };
  const RequestRecord& request = *arrival.request;
  if (const ClientId owner = arrival.of_transaction;
      owner != 0 && owner <= clients_.size() && clients_[owner - 1].state != State::busy)
    return owner;
  if (const ClientId retrying = first_that([&](const Client& client) {
        return client.has_failed && !request.key.empty() && client.key == request.key;
      }))
    return retrying;
  if (is_alone && is_expecting_) {
    const ClientId woken = first_that([&](const Client& client) {
      return client.is_asleep && client.connection == arrival.connection;
    });
    const bool is_own_connection = clients_[released_ - 1].connection == arrival.connection;
    return woken != 0 && !is_own_connection ? woken : released_;
  }
  if (const ClientId retrying = first_that([&](const Client& client) {
        return client.has_failed && client.content == request.content;
      }))
    return retrying;
  // Threads that start together take the connections of a pool in any order.
  if (!is_alone) return 0;
  return first_that([&](const Client& client) { return client.connection == arrival.connection; });
}

// In ascending order. The expected client is among them, and clients that owe a retry come next.
std::vector<ClientId> ClientNames::free_clients(std::size_t wanted) {
  std::vector<ClientId> free;
  for (ClientId id = 1; id <= clients_.size(); ++id)
    if (clients_[id - 1].state == State::idle) free.push_back(id);
  std::ranges::sort(free, {}, [this](ClientId id) {
    return std::tuple(id != expected(), !clients_[id - 1].has_failed, id != released_, id);
  });
  while (free.size() < wanted) {
    clients_.emplace_back();
    free.push_back(static_cast<ClientId>(clients_.size()));
  }
  free.resize(wanted);
  std::ranges::sort(free);
  return free;
}

void ClientNames::permute_ties(std::span<Arrival> sorted) {
  for (std::size_t first = 0, end = 0; first < sorted.size(); first = end) {
    while (end < sorted.size() && arrival_rank(sorted[end]) == arrival_rank(sorted[first])) ++end;
    largest_tie_ = std::max(largest_tie_, end - first);
    std::vector<std::size_t> from(end - first);
    std::iota(from.begin(), from.end(), first);
    for (unsigned i = 0; i < permutation_; ++i) std::ranges::next_permutation(from);
    std::vector<Arrival> permuted;
    permuted.reserve(from.size());
    for (const std::size_t index : from) permuted.push_back(std::move(sorted[index]));
    std::ranges::move(permuted, sorted.subspan(first).begin());
  }
}

void ClientNames::assign(std::vector<Arrival> arrivals) {
  std::ranges::sort(arrivals, {}, [](const Arrival& arrival) {
    return std::tuple_cat(arrival_rank(arrival), std::tie(arrival.connection));
  });
  std::vector<Arrival> unknown;
  for (Arrival& arrival : arrivals) {
    if (const ClientId client = by_evidence(arrival, arrivals.size() == 1))
      give(arrival, client);
    else
      unknown.push_back(std::move(arrival));
  }
  if (unknown.empty()) return;
  permute_ties(unknown);
  const std::vector<ClientId> free = free_clients(unknown.size());
  for (std::size_t i = 0; i < unknown.size(); ++i) give(unknown[i], free[i]);
}

void ClientNames::release(ClientId client, bool has_failed) {
  clients_.at(client - 1).state = State::idle;
  clients_.at(client - 1).has_failed = has_failed;
  released_ = client;
  is_expecting_ = true;
}

void ClientNames::begin_timeout(ClientId client) {
  clients_.at(client - 1).state = State::timing_out;
  clients_.at(client - 1).has_failed = true;
}

void ClientNames::end_timeout(ClientId client) {
  if (!is_timing_out(client)) return;
  if (is_expecting_)
    clients_[client - 1].state = State::idle;
  else
    release(client, true);
}

void ClientNames::leave_asleep() {
  if (std::exchange(is_expecting_, false)) clients_[released_ - 1].is_asleep = true;
}

void ClientNames::expect(ClientId client) {
  if (client <= clients_.size() && clients_.at(client - 1).state == State::idle)
    release(client, clients_[client - 1].has_failed);
}

void ClientNames::reset() {
  std::ranges::fill(clients_, Client{});
  released_ = 0;
  is_expecting_ = false;
}

bool ClientNames::is_busy(ClientId client) const {
  return client <= clients_.size() && clients_.at(client - 1).state == State::busy;
}

bool ClientNames::is_timing_out(ClientId client) const {
  return client <= clients_.size() && clients_.at(client - 1).state == State::timing_out;
}

bool ClientNames::may_retry(ClientId client) const {
  return client <= clients_.size() && clients_.at(client - 1).has_failed;
}

}  // namespace lockstep::sim
