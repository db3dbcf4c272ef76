#include "sim/apptest/app/schedule/strategy.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/check.h"

namespace lockstep::sim {
namespace {

constexpr auto kMethods = std::to_array({Strategy::Method::uniform, Strategy::Method::priorities,
                                         Strategy::Method::conflicts, Strategy::Method::conflicts});
constexpr auto kChangeIntervals = std::to_array<std::uint64_t>({4, 16, 64});
constexpr auto kPreemptionIntervals = std::to_array<std::uint64_t>({1, 2, 6});
constexpr auto kHoldIntervals = std::to_array<std::uint64_t>({1, 2, 6});
constexpr std::uint64_t kPriorities = 1U << 30U;
// A polling loop has few different requests, and a client reads few tables before it writes.
constexpr std::size_t kRememberedMax = 64;

template <class Values>
auto draw_for_seed(std::uint64_t seed, std::string_view name, const Values& values) {
  return values.at(Rng(seed).derive(name).below(values.size()));
}

// Seeds 2 and 3 of every four, so that half of them are even seeds, which explore only the order.
std::uint64_t hold_interval_for(std::uint64_t seed, Strategy::Method method) {
  const bool holds = method != Strategy::Method::serial && seed % 4 >= 2;
  return holds ? draw_for_seed(seed, "hold interval", kHoldIntervals) : 0;
}

}  // namespace

Strategy::Strategy(std::uint64_t seed)
    : Strategy(seed, draw_for_seed(seed, "order method", kMethods)) {}

Strategy::Strategy(std::uint64_t seed, Method method)
    : rng_(Rng(seed).derive("order")),
      hold_rng_(Rng(seed).derive("held responses")),
      method_(method),
      sleeps_(sleeps_for(seed)),
      change_interval_(draw_for_seed(seed, "priority changes", kChangeIntervals)),
      preemption_interval_(draw_for_seed(seed, "preemptions", kPreemptionIntervals)),
      hold_interval_(hold_interval_for(seed, method)) {}

Strategy::Sleeps Strategy::sleeps_for(std::uint64_t seed) {
  if (seed % 5 == 0) return Sleeps::overlapped;
  return seed % 5 == 4 ? Sleeps::awaited_before_writes : Sleeps::awaited;
}

bool Strategy::awaits_sleepers(std::span<const RequestRecord* const> held) const {
  return std::ranges::any_of(held, [this](const RequestRecord* request) {
    const auto client = clients_.find(request->client);
    const bool is_known = client != clients_.end();
    if (is_known && client->second.demotion) return true;
    const bool writes_after_read =
        is_known && request->access.takes_writer && !client->second.read.empty();
    return sleeps_ == Sleeps::awaited ||
           (sleeps_ == Sleeps::awaited_before_writes && writes_after_read);
  });
}

Strategy::Client& Strategy::state_of(ClientId client) {
  const auto [state, is_new] = clients_.try_emplace(client);
  if (is_new)
    state->second.priority =
        static_cast<std::int64_t>(rng_.derive("priority", client).below(kPriorities));
  return state->second;
}

Strategy::Urgency Strategy::urgency(const RequestRecord& request) {
  Client& client = state_of(request.client);
  if (request.outcome) return client.held ? Urgency::preempted : Urgency::normal;
  if (method_ == Method::conflicts && !client.is_preempted && request.access.takes_writer &&
      !client.read.empty())
    client.is_preempted = !client.lost_race && rng_.chance(1, preemption_interval_);
  // A client that repeats itself while nothing changes is waiting for another one.
  if (client.sent.contains(request.content)) return Urgency::polling;
  if (client.demotion) return *client.demotion;
  return client.is_preempted == true ? Urgency::preempted : Urgency::normal;
}

ClientId Strategy::choose(std::span<const RequestRecord* const> held) {
  CHECK(!held.empty());
  if (held.size() == 1) return held.front()->client;
  if (last_ != 0 && rng_.chance(1, change_interval_)) state_of(last_).priority = --lowest_priority_;
  std::vector<std::tuple<Urgency, std::int64_t, ClientId>> ranks;
  for (const RequestRecord* request : held) {
    Client& client = state_of(request->client);
    const Urgency level = urgency(*request);
    const std::int64_t waited = client.passed_over++;
    std::int64_t preference = client.priority;
    if (method_ == Method::serial) preference = request->client == last_ ? 1 : 0;
    if (method_ == Method::uniform) preference = static_cast<std::int64_t>(rng_.below(kPriorities));
    const bool starves = waited >= kPassedOverMax;
    ranks.emplace_back(starves ? Urgency::starving : level,
                       starves || level == Urgency::polling ? -waited : -preference,
                       request->client);
  }
  return std::get<ClientId>(std::ranges::min(ranks));
}

void Strategy::note_start(const RequestRecord& request) {
  Client& client = state_of(request.client);
  last_ = request.client;
  client.passed_over = 0;
  client.demotion.reset();
  if (!request.access.takes_writer) return;
  if (client.is_preempted) client.lost_race = std::exchange(client.is_overtaken, false);
  client.is_preempted.reset();
  client.read.clear();
}

void Strategy::note_finish(const RequestRecord& request) {
  Client& own = state_of(request.client);
  if (request.outcome == check::Outcome::ok) {
    if (own.sent.size() < kRememberedMax) own.sent.insert(request.content);
    if (own.read.size() < kRememberedMax)
      own.read.insert(request.access.reads.begin(), request.access.reads.end());
  }
  has_overtaken_ = overtake(request);
  if (request.published.empty()) return;
  for (auto& [id, client] : clients_) {
    client.sent.clear();
    if (client.is_preempted != true || !common_table(client.read, request.published)) continue;
    client.is_preempted = false;
    client.is_overtaken = true;
  }
}

bool Strategy::overtake(const RequestRecord& request) {
  bool has_any = false;
  for (auto& [id, client] : clients_) {
    if (!client.held || request.outcome != check::Outcome::ok) continue;
    if (common_table(client.held->read, request.published) ||
        common_table(client.held->published, request.published) ||
        common_table(client.held->published, request.access.reads)) {
      client.held.reset();
      has_any = true;
    }
  }
  return has_any;
}

bool Strategy::holds_response(const RequestRecord& request) {
  const bool ends_reads =
      request.access.leaves_transaction == false && !state_of(request.client).read.empty();
  const bool has_data = !request.access.reads.empty() || !request.published.empty() || ends_reads;
  return hold_interval_ > 0 && has_data && !has_overtaken_ && hold_rng_.chance(1, hold_interval_);
}

void Strategy::note_hold(const RequestRecord& request) {
  Client& client = state_of(request.client);
  client.held = HeldResponse{.read = client.read, .published = request.published};
}

void Strategy::note_delivery(ClientId client) {
  last_ = client;
  state_of(client).passed_over = 0;
  state_of(client).held.reset();
}

void Strategy::demote(ClientId client, bool in_real_time) {
  for (auto& [id, other] : clients_) {
    other.sent.clear();
    if (in_real_time && other.demotion) other.demotion = Urgency::demoted;
  }
  state_of(client).demotion = in_real_time ? Urgency::demoted_in_real_time : Urgency::demoted;
}

}  // namespace lockstep::sim
