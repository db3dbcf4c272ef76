#include "sim/features/causes/request_watch.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "sim/features/causes/response_errors.h"
#include "sim/features/causes/setting_causes.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr std::string_view kBatonOpening = R"("baton":")";
// This bounds the memory of a soak test. No client waits as long with a baton or a retry.
constexpr Duration kPastKept = std::chrono::minutes(10);

std::string_view header_value(const api::Headers& headers, std::string_view name) {
  const auto found = std::ranges::find(headers, name, &api::Headers::value_type::first);
  return found == headers.end() ? std::string_view() : found->second;
}

std::optional<CauseKind> cause_of_operator(std::string_view path, const api::Request& request) {
  if (request.method == "DELETE" && path == "/remove") return CauseKind::membership_change;
  if (request.method == "DELETE" && path.starts_with("/statements/"))
    return CauseKind::cancellation;
  if (request.method != "POST") return std::nullopt;
  if (path == "/leader") return CauseKind::leadership_transfer;
  if (path == "/db/load" || path == "/boot") return CauseKind::load;
  return std::nullopt;
}

// A node forwards to the leader that it knows, which may have stopped leading long ago.
NodeSet first_hops(const World& world, std::size_t node) {
  NodeSet nodes;
  nodes.set(node);
  if (!world.machine(node).running()) return nodes;
  const std::optional<NodeId>& leader = world.machine(node).node().core().leader();
  for (std::size_t i = 0; leader && i < world.size(); ++i)
    if (world.machine(i).name() == leader->value) nodes.set(i);
  return nodes;
}

// A stored response has no baton, so the stream has lost its TEMP objects.
bool is_bare_replay(const api::Response& response) {
  return response.body.starts_with(R"({"baton":null)") &&
         header_value(response.headers, "X-Lockstep-Replayed") == "true";
}

}  // namespace

RequestWatch::RequestWatch(World& world) : world_(world), judge_(world.part<ErrorJudge>()) {}

ClientLink::Witness RequestWatch::arrive(std::size_t node, const api::Request& request) {
  const std::string_view path =
      std::string_view(request.target).substr(0, request.target.find('?'));
  const bool is_hrana = path == "/v2/pipeline" || path == "/v3/pipeline" || path == "/v3/cursor";
  if (!is_hrana && path != "/db/execute" && path != "/db/query" && path != "/db/request")
    return watch_operator(path, request);
  forget_old_uses();
  const std::string_view key = header_value(request.headers, "idempotency-key");
  Arrival arrival{.time = world_.now(),
                  .stream = stream_of(is_hrana ? string_member(request.body, kBatonOpening) : ""),
                  .key = key.empty() ? nullptr : spend(keys_[hash64(key)]),
                  .demand = request.demand,
                  .is_hrana = is_hrana,
                  .closes_stream = !key.empty() && request.body.contains(R"("type":"close")")};
  for (Past* const past : {arrival.stream.get(), arrival.key.get()}) {
    if (past == nullptr) continue;
    past->nodes |= first_hops(world_, node);
    past->last_arrival = arrival.time;
  }
  return [this, arrival = std::move(arrival)](const api::Response& response) {
    respond(arrival, response);
  };
}

// The operation may take effect at any time between the request and its response.
ClientLink::Witness RequestWatch::watch_operator(std::string_view path,
                                                 const api::Request& request) {
  CauseLedger& ledger = world_.trace().causes();
  // While there are preferred leaders, a leader hands over whenever one of them is ready.
  if (path == "/settings" && request.body.contains(R"("preferred_leaders":[")"))
    ledger.begin(CauseKind::leadership_transfer);
  if (path == "/settings" && request.body.contains(R"("preferred_leaders":[])"))
    return [&ledger](const api::Response& response) {
      if (response.status == 200) ledger.end(CauseKind::leadership_transfer);
    };
  const std::optional<CauseKind> found = cause_of_operator(path, request);
  if (!found) return nullptr;
  ledger.note(*found);
  return [&ledger, cause = *found](const api::Response&) { ledger.note(cause); };
}

std::shared_ptr<RequestWatch::Past> RequestWatch::new_past() const {
  return std::make_shared<Past>(Past{.since = world_.now(), .last_arrival = world_.now()});
}

// A baton that no response has carried is one that a client has made up. It counts as a repeat.
std::shared_ptr<RequestWatch::Past> RequestWatch::stream_of(std::string_view baton) {
  if (baton.empty()) return new_past();
  Use& use = batons_[hash64(baton)];
  if (use.past == nullptr) use.is_spent = true;
  std::shared_ptr<Past> past = spend(use);
  if (is_idle_for_long(world_.swarm(), world_.now() - past->last_arrival))
    past->causes[CauseKind::idle_client] = world_.now();
  return past;
}

// A repeat can also fail the request that it repeats, or the next one, so they share their past.
std::shared_ptr<RequestWatch::Past> RequestWatch::spend(Use& use) const {
  if (use.past == nullptr) use.past = new_past();
  if (std::exchange(use.is_spent, true))
    use.past->causes[CauseKind::repeated_request] = world_.now();
  return use.past;
}

void RequestWatch::respond(const Arrival& arrival, const api::Response& response) {
  Past& stream = *arrival.stream;
  if (arrival.demand != nullptr && arrival.demand->has_ended())
    stream.causes[CauseKind::client_gone] = world_.now();
  const std::vector<ResponseError> errors = errors_in(response);
  for (const auto& [kind, message] : errors) judge(arrival, kind, message);
  if (!arrival.is_hrana) return;
  if (!arrival.closes_stream && is_bare_replay(response))
    judge(arrival, ErrorKind::lost_stream, "a stored response has no baton");
  const std::string_view baton = string_member(response.body, kBatonOpening);
  if (baton.empty()) return;
  // The leader may have served the request, and then owns the stream.
  if (const auto leader = world_.leader()) stream.nodes.set(*leader);
  // A transaction may learn of a cause many requests later, and a failed one repeats its error.
  const bool is_in_transaction = baton.starts_with('t');
  if (!is_in_transaction && errors.empty()) stream.since = std::max(stream.since, arrival.time);
  batons_.try_emplace(hash64(baton), Use{.past = arrival.stream});
}

void RequestWatch::judge(const Arrival& arrival, ErrorKind kind, std::string_view message) {
  for (const CauseKind cause : causes_in_settings(world_, message, world_.now() - arrival.time))
    arrival.stream->causes[cause] = world_.now();
  SeenError error{.kind = kind, .text = message, .since = arrival.time};
  for (const Past* const past : {arrival.stream.get(), arrival.key.get()}) {
    if (past == nullptr) continue;
    error.since = std::min(error.since, past->since);
    error.nodes |= past->nodes;
    for (const auto& [cause, time] : past->causes)
      if (time >= std::min(past->since, arrival.time)) error.own_causes.add(cause);
  }
  judge_.judge(error);
}

void RequestWatch::forget_old_uses() {
  if (world_.now() < next_forgetting_) return;
  next_forgetting_ = world_.now() + kPastKept;
  for (Uses* const uses : {&batons_, &keys_})
    std::erase_if(*uses, [this](const auto& each) {
      return world_.now() - each.second.past->last_arrival > kPastKept;
    });
}

}  // namespace lockstep::sim
