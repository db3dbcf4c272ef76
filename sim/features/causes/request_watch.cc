#include "sim/features/causes/request_watch.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include "base/duration.h"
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

std::string_view path_of_target(std::string_view target) {
  return target.substr(0, target.find('?'));
}

std::optional<Duration> timeout_in_target(std::string_view target) {
  for (const std::string_view name : {"?timeout=", "&timeout="}) {
    const std::size_t at = target.find(name);
    if (at == std::string_view::npos) continue;
    const std::string_view rest = target.substr(at + name.size());
    if (const auto timeout = parse_duration(rest.substr(0, rest.find('&')))) return *timeout;
  }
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

bool has_ended(const std::shared_ptr<const sql::Demand>& demand) {
  return demand != nullptr && demand->has_ended();
}

// A stored response has no baton, so the stream has lost its TEMP objects.
bool is_bare_replay(const api::Response& response) {
  return response.body.starts_with(R"({"baton":null)") &&
         header_value(response.headers, "X-Lockstep-Replayed") == "true";
}

}  // namespace

std::optional<CauseKind> cause_of_operator(std::string_view method, std::string_view target) {
  const std::string_view path = path_of_target(target);
  if (method == "DELETE" && path == "/remove") return CauseKind::membership_change;
  if (method == "DELETE" && path.starts_with("/statements/")) return CauseKind::cancellation;
  if (method != "POST") return std::nullopt;
  if (path == "/leader") return CauseKind::leadership_transfer;
  if (path == "/db/load" || path == "/boot") return CauseKind::load;
  return std::nullopt;
}

RequestWatch::RequestWatch(World& world)
    : world_(world), judge_(world.part<ErrorJudge>()), limits_(world.part<LimitWatch>()) {}

ClientLink::Witness RequestWatch::arrive(std::size_t node, const api::Request& request) {
  const std::string_view path = path_of_target(request.target);
  const bool is_hrana = is_hrana_request(request.method, request.target);
  if (!is_hrana && path != "/db/execute" && path != "/db/query" && path != "/db/request")
    return watch_operator(node, request);
  forget_old_uses();
  const std::string_view key = header_value(request.headers, "idempotency-key");
  const std::string_view baton = is_hrana ? string_member(request.body, kBatonOpening) : "";
  const bool follows_transaction = limits_.transactions() > 0;
  const Sender sender{hash64(header_value(request.headers, "authorization")), node};
  Arrival arrival{.time = world_.now(),
                  .stream = stream_of(baton),
                  .key = key.empty() ? nullptr : spend(keys_[hash64(key)]),
                  .demand = request.demand,
                  .sender = sender,
                  .may_be_other_user = may_be_other_user(baton, sender),
                  .id = limits_.arrive(request, {node, is_hrana, !key.empty(), baton}),
                  .timeout = timeout_in_target(request.target),
                  .committed = world_.raft_oracle().committed().size(),
                  .follows_transaction = follows_transaction,
                  .is_queued = is_queued_write(request.target),
                  .is_hrana = is_hrana,
                  .continues_transaction = baton.starts_with('t'),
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
ClientLink::Witness RequestWatch::watch_operator(std::size_t node, const api::Request& request) {
  CauseLedger& ledger = world_.trace().causes();
  // While there are preferred leaders, a leader hands over whenever one of them is ready.
  const bool is_setting = path_of_target(request.target) == "/settings";
  if (is_setting && request.body.contains(R"("preferred_leaders":[")"))
    ledger.begin(CauseKind::leadership_transfer);
  const bool ends_preference = is_setting && request.body.contains(R"("preferred_leaders":[])");
  const std::optional<CauseKind> cause = cause_of_operator(request.method, request.target);
  if (cause) ledger.note(*cause);
  return [this, &ledger, ends_preference, cause, demand = request.demand,
          id = limits_.arrive(request, {.node = node})](const api::Response& response) {
    if (ends_preference && response.status == 200) ledger.end(CauseKind::leadership_transfer);
    if (cause) ledger.note(*cause);
    limits_.respond(id, {.is_success = response.status < 500 && !has_ended(demand)});
  };
}

std::shared_ptr<RequestWatch::Past> RequestWatch::new_past() const {
  return std::make_shared<Past>(Past{.since = world_.now(), .last_arrival = world_.now()});
}

// The nodes' users files can differ, so one login can be two users.
bool RequestWatch::may_be_other_user(std::string_view baton, Sender sender) const {
  if (!world_.swarm().admin.users || baton.empty()) return false;
  const auto found = batons_.find(hash64(baton));
  return found != batons_.end() && found->second.recipient != sender;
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
  const bool is_client_gone = has_ended(arrival.demand);
  if (is_client_gone) stream.causes[CauseKind::client_gone] = world_.now();
  std::vector<ResponseError> errors = errors_in(response);
  if (arrival.is_hrana && !arrival.closes_stream && is_bare_replay(response))
    errors.push_back({ErrorKind::lost_stream, "a stored response has no baton"});
  for (const auto& [kind, message] : errors) judge(arrival, kind, message);
  const std::string_view baton =
      arrival.is_hrana ? string_member(response.body, kBatonOpening) : "";
  // A response names a reason if its stream was lost, even if no statement has failed.
  const bool is_success = errors.empty() && response.status == 200 && !is_client_gone &&
                          header_value(response.headers, "X-Lockstep-Reason").empty();
  limits_.respond(arrival.id,
                  {.is_success = is_success,
                   .is_refusal = errors.size() == 1 && errors.front().kind == ErrorKind::overload,
                   .baton = baton});
  if (baton.empty()) return;
  // The leader may have served the request, and then owns the stream.
  if (const auto leader = world_.leader()) stream.nodes.set(*leader);
  // A transaction may learn of a cause many requests later, and a failed one repeats its error. Its
  // ROLLBACK succeeds even if the stream has been closed.
  if (!arrival.continues_transaction && errors.empty())
    stream.since = std::max(stream.since, arrival.time);
  batons_.try_emplace(hash64(baton), Use{.past = arrival.stream, .recipient = arrival.sender});
}

void RequestWatch::judge(const Arrival& arrival, ErrorKind kind, std::string_view message) {
  const TimePoint now = world_.now();
  const std::array pasts = {arrival.stream.get(),
                            arrival.key ? arrival.key.get() : arrival.stream.get()};
  SeenError error{.kind = kind,
                  .text = message,
                  .since = std::min({arrival.time, pasts[0]->since, pasts[1]->since})};
  const Wait wait{.of_request = now - arrival.time,
                  .of_transaction = now - error.since,
                  .timeout = arrival.timeout,
                  .is_queued = arrival.is_queued,
                  .had_rivals = arrival.follows_transaction ||
                                limits_.transactions() > (arrival.is_hrana ? 1 : 0) ||
                                world_.raft_oracle().committed().size() > arrival.committed};
  if (const auto cause = cause_in_timeouts(world_.swarm(), message, wait))
    arrival.stream->causes[*cause] = now;
  if (limits_.may_have_paused_write(message, arrival.time))
    arrival.stream->causes[CauseKind::short_timeout] = now;
  if (limits_.explains(message, error.since)) arrival.stream->causes[CauseKind::small_limit] = now;
  // To the node, another user's baton is one that the client has made up.
  if (arrival.may_be_other_user && message.contains("another user's"))
    error.own_causes.add(CauseKind::repeated_request);
  for (const Past* const past : pasts) {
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
