#include "sim/world/client_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kTracedBodyBytes = 500;

}  // namespace

ClientLink::ClientLink(EventQueue& queue, Trace& trace, Violations& violations,
                       std::vector<std::unique_ptr<Machine>>& machines, Rng rng, Options options)
    : queue_(queue),
      trace_(trace),
      violations_(violations),
      machines_(machines),
      rng_(rng),
      options_(options) {}

Duration ClientLink::draw_delay() {
  return Duration(rng_.between(static_cast<std::uint64_t>(options_.delay_min.count()),
                               static_cast<std::uint64_t>(options_.delay_max.count())));
}

Duration ClientLink::draw_request_delay() {
  const bool late = rng_.chance(options_.late_per_10k, 10'000);
  if (late) trace_.count(Sign::late_request);
  return late ? draw_delay() * 3'000 : draw_delay();
}

void ClientLink::send(std::size_t machine, api::Request request, Duration timeout, Done done,
                      Witness witness) {
  if (on_send) on_send(request);
  const std::uint64_t id = ++last_id_;
  trace_.add_bytes(request.target, machine, request.body);
  if (!request.demand) request.demand = std::make_shared<sql::Demand>();
  const auto timer = queue_.after(timeout, [this, id, machine, demand = request.demand] {
    if (trace_.enabled()) trace_.emit(EventKind::http, "timeout", machine, {{"id", id}});
    finish(id, {});
    demand->end();
  });
  calls_.emplace(id, Call{.done = std::move(done), .timer = timer});
  const bool lost = draw_loss();
  const Duration delay = draw_request_delay();
  if (trace_.enabled())
    trace_.emit(EventKind::http, lost ? "request_lost" : "request", machine,
                {{"id", id},
                 {"method", request.method},
                 {"target", request.target},
                 {"text", abbreviate(request.body, kTracedBodyBytes)}});
  if (lost) return trace_.count(Sign::lost_request);
  last_arrival_ = std::max(last_arrival_, queue_.now() + delay);
  queue_.after(delay, [this, id, machine, request = std::move(request),
                       witness = std::move(witness)]() mutable {
    arrive(id, machine, std::move(request), std::move(witness));
  });
}

// The client may have given up: a late request is served all the same.
void ClientLink::arrive(std::uint64_t id, std::size_t number, api::Request request,
                        Witness witness) {
  Machine& machine = *machines_[number];
  if (machine.listening() && !machine.running()) trace_.count(Sign::not_open);
  if (!machine.listening()) {
    trace_.count(Sign::refused_request);
    if (trace_.enabled()) trace_.emit(EventKind::http, "refused", number, {{"id", id}});
    const Duration delay = draw_delay();
    queue_.after(delay, [this, id] { finish(id, {.fate = Fate::refused, .response = {}}); });
    return;
  }
  at_server_.emplace(id, AtServer{.machine = machine.number(),
                                  .start = machine.starts(),
                                  .since = queue_.now(),
                                  .target = request.target});
  Witness watcher = watch_arrival ? watch_arrival(number, request) : nullptr;
  auto take_response = [this, id, watcher = std::move(watcher),
                        witness = std::move(witness)](api::Response response) {
    if (watcher) watcher(response);
    if (witness) witness(response);
    answered(id, std::move(response));
  };
  const bool taken = machine.handle(std::move(request), std::move(take_response));
  CHECK(taken);
}

void ClientLink::answered(std::uint64_t id, api::Response response) {
  const auto served = at_server_.find(id);
  CHECK(served != at_server_.end());
  violations_.judged("request answered twice");
  if (served->second.answered) {
    violations_.report(queue_.now(), "request answered twice",
                       "the handler sent a second response to " + served->second.target);
    return;
  }
  on_response.emit(served->second.machine, served->second.target, response);
  Exchange exchange{
      .fate = Fate::answered, .response = std::move(response), .start = served->second.start};
  // The licence notices depend on how the program is linked, and the hash must not.
  const bool is_of_build = served->second.target.starts_with("/licenses");
  trace_.add_bytes("answer", exchange.response.status,
                   is_of_build ? std::string_view() : std::string_view(exchange.response.body));
  served->second.answered = true;
  // The connection broke in the middle: to the client that is no answer.
  const bool lost = draw_loss() || exchange.response.is_broken;
  const Duration delay = draw_delay();
  if (trace_.enabled())
    trace_.emit(EventKind::http, lost ? "response_lost" : "response", served->second.machine,
                {{"id", id},
                 {"status", exchange.response.status},
                 {"text", abbreviate(exchange.response.body, kTracedBodyBytes)}});
  if (lost) return trace_.count(Sign::lost_request);
  queue_.after(delay, [this, id, exchange = std::move(exchange)]() mutable {
    finish(id, std::move(exchange));
  });
}

void ClientLink::finish(std::uint64_t id, Exchange exchange) {
  auto call = calls_.extract(id);
  if (call.empty()) return;  // Legal: timed out, then answered.
  queue_.cancel(call.mapped().timer);
  call.mapped().done(std::move(exchange));
}

std::optional<std::string> ClientLink::overdue(Duration bound) const {
  for (const auto& [id, served] : at_server_) {
    const Machine& machine = *machines_[served.machine];
    const bool lives = machine.running() && !machine.paused() && machine.starts() == served.start;
    if (!lives || served.answered || queue_.now() - served.since <= bound) continue;
    return fmt::format("{} on {} has had no response since {} s", served.target, machine.name(),
                       seconds_text(served.since));
  }
  return std::nullopt;
}

}  // namespace lockstep::sim
