#include "sim/soak/keyed_counter.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/check.h"
#include "sim/clients/answer.h"
#include "sim/clients/final/healed_requests.h"

namespace lockstep::sim {
namespace {

// What docs/guide/consistency.md promises, said a second time: the node's constants are not to be
// believed.
constexpr std::size_t kKeysOwed = 10'000;
// 24 hours, by clocks that may be a twentieth too fast.
constexpr Duration kAgeOwed = std::chrono::hours(22);
constexpr std::size_t kClients = 16;
constexpr Duration kRetryPause = milliseconds(500);

api::Request increment(std::size_t key) {
  return {
      .method = "POST",
      .target = "/db/request?raft_index&timeout=2s",
      .headers = {{"content-type", "application/json"}, {"idempotency-key", std::to_string(key)}},
      .body = R"j(["UPDATE counter SET n = n + 1 WHERE id = 1 RETURNING n"])j"};
}

}  // namespace

KeyedCounter::KeyedCounter(World& world)
    : world_(world), rng_(world.rng().derive("keyed counter")) {}

void KeyedCounter::start(std::size_t increments, Duration span) {
  CHECK(is_idle() && increments > 0);
  keys_wanted_ += increments;
  think_max_ = span * kClients / std::max(increments, kClients);
  for (; busy_ < kClients; ++busy_) think();
}

// Keys reach the log in another order than they are begun in, but each client has only one.
std::size_t KeyedCounter::oldest_owed() const {
  const std::size_t by_number = keys_wanted_ - std::min(keys_wanted_, kKeysOwed - kClients);
  // Clocks that disagree, and lead by turns, make an hour of the log shorter than one of the world.
  const Swarm& swarm = world_.swarm();
  const bool disagree =
      swarm.draws(Fault::wall_jump) || swarm.draws(Fault::clock_drift) || swarm.drift_ppm_max > 100;
  if (disagree && excluded("idempotency key age under clock skew")) return by_number;
  const auto young = std::ranges::lower_bound(keys_, world_.now() - kAgeOwed, {}, &Key::sent);
  return std::min(by_number, static_cast<std::size_t>(young - keys_.begin()));
}

void KeyedCounter::think() {
  const Duration pause(rng_.below(static_cast<std::uint64_t>(think_max_.count())));
  world_.queue().after(pause, [this] {
    if (keys_.size() == keys_wanted_) {
      --busy_;
    } else if (const std::size_t oldest = oldest_owed();
               oldest < keys_.size() && rng_.chance(1, 5)) {
      ask(rng_.chance(1, 2) ? oldest : rng_.between(oldest, keys_.size() - 1));
    } else {
      keys_.push_back({.sent = world_.now(), .answer = {}});
      ask(keys_.size() - 1);
    }
  });
}

void KeyedCounter::ask(std::size_t key) {
  world_.clients().send(rng_.below(world_.size()), increment(key), world_.swarm().client_timeout,
                        [this, key](const Exchange& exchange) { answered(key, exchange); });
}

void KeyedCounter::answered(std::size_t key, const Exchange& exchange) {
  const Answer answer = read_answer(exchange);
  const std::string& body = exchange.response.body;
  Violations& violations = world_.violations();
  if (exchange.response.status == 422)
    return violations.report(
        world_.now(), "idempotency key conflict mishandled",
        fmt::format("a retry of the same request with key {} got HTTP 422", key));
  if (answer.outcome != check::Outcome::ok) {
    ++(answer.outcome == check::Outcome::fail ? count_.failed : count_.unknown);
    world_.queue().after(kRetryPause, [this, key] { ask(key); });
    return;
  }
  ++count_.ok;
  std::string& first = keys_[key].answer;
  if (first.empty()) {
    first = body;
    const bool has_value = answer.results.size() == 1 && answer.results[0].rows.size() == 1;
    if (!has_value && !is_refused_by_quota(world_, exchange.response, keys_[key].sent))
      violations.report(world_.now(), "unexpected response",
                        "an increment returned no counter value: " + body);
    if (has_value && !values_.insert(answer.results[0].rows[0].at(0)).second)
      violations.report(world_.now(), "acknowledged increments lost",
                        "two increments with different keys returned the same value: " + body);
  } else {
    violations.judged("idempotent request executed twice");
    if (body != first)
      violations.report(
          world_.now(), "idempotent request executed twice",
          fmt::format("key {} of {}, first sent at {} s: expected the stored response {}, got {}",
                      key, keys_.size(), seconds_text(keys_[key].sent), first, body));
  }
  think();
}

void KeyedCounter::judge(std::int64_t value) {
  CHECK(is_idle());
  Violations& violations = world_.violations();
  violations.judged("increments applied twice");
  violations.judged("acknowledged increments lost");
  const auto done = std::ssize(values_);
  const std::string text =
      fmt::format("the counter is {}; expected {}, one increment for each key", value, done);
  if (value > done) violations.report(world_.now(), "increments applied twice", text);
  if (value < done) violations.report(world_.now(), "acknowledged increments lost", text);
}

}  // namespace lockstep::sim
