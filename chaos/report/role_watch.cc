#include "chaos/report/role_watch.h"

#include <utility>

#include "chaos/cluster/http_client.h"
#include "sim/check/history/history_text.h"

namespace lockstep::chaos {
namespace {

constexpr Duration kRolePollInterval = milliseconds(100);
constexpr Duration kRolePollTimeout = milliseconds(250);

// The event has no time and no node yet.
sim::TraceEvent state_in(const sim::Exchange& exchange) {
  sim::TraceEvent event{0, {}, sim::EventKind::node, "start", "", {}};
  if (exchange.fate != sim::Fate::answered) {
    event.type = exchange.fate == sim::Fate::refused ? "exit" : "silent";
    return event;
  }
  const auto raft = check::DatumReader(exchange.response.body).next();
  const check::Datum* state = raft ? raft->find("state") : nullptr;
  const check::Datum* term = raft ? raft->find("term") : nullptr;
  if (state == nullptr || term == nullptr) return event;
  event.kind = sim::EventKind::role;
  event.type = state->text == "Leader"      ? "leader"
               : state->text == "Candidate" ? "candidate"
                                            : "follower";
  event.fields.emplace_back("term", check::to_unsigned(term->text).value_or(0));
  return event;
}

}  // namespace

RoleWatch::RoleWatch(std::vector<Place> places, std::chrono::steady_clock::time_point began)
    : places_(std::move(places)), began_(began), changes_(places_.size()) {
  for (std::size_t i = 0; i < places_.size(); ++i)
    threads_.emplace_back([this, i] { watch(places_[i], changes_[i]); });
}

void RoleWatch::watch(const Place& place, std::vector<sim::TraceEvent>& changes) const {
  HttpClient client(place);
  const api::Request request = json_request("GET", "/status?key=store.raft");
  while (!stopping_) {
    const auto asked = std::chrono::steady_clock::now();
    sim::TraceEvent state = state_in(client.ask(request, kRolePollTimeout));
    const bool responded = state.type != "exit" && state.type != "silent";
    state.node = place.name;
    state.time = TimePoint((responded ? std::chrono::steady_clock::now() : asked) - began_);
    const bool changed = changes.empty() ? responded
                                         : changes.back().type != state.type ||
                                               changes.back().fields != state.fields;
    if (changed) changes.push_back(std::move(state));
    std::this_thread::sleep_until(asked + kRolePollInterval);
  }
}

void RoleWatch::join() {
  stopping_ = true;
  for (std::thread& each : threads_) each.join();
  threads_.clear();
}

std::vector<sim::TraceEvent> RoleWatch::stop() {
  join();
  std::vector<sim::TraceEvent> all;
  for (const auto& changes : changes_) all.insert(all.end(), changes.begin(), changes.end());
  return all;
}

}  // namespace lockstep::chaos
