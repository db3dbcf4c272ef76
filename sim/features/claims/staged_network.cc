#include "sim/features/claims/staged_network.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim::claims {
namespace {

using real_client::Flight;

constexpr Duration kStagedRequestTimeout = seconds(60);
// The client claims early when a response is this late.
constexpr Duration kSlowResponse = milliseconds(400);

// Returns "" if the JSON text has no such member.
std::string text_member(std::string_view body, const std::string& name) {
  const std::string start = '"' + name + R"(":")";
  const std::size_t at = body.find(start);
  if (at == std::string_view::npos) return "";
  body.remove_prefix(at + start.size());
  return std::string(body.substr(0, body.find('"')));
}

bool may_commit(const api::Request& request) {
  return std::ranges::count(request.headers, "idempotency-key", &api::Headers::value_type::first) >
         0;
}

}  // namespace

void StagedNetwork::follow(Round& round, Transaction& transaction) {
  round_ = &round;
  transaction_ = &transaction;
  armed_ = Mishap::none;
  has_ticket_ = has_sent_commit_ = has_sent_second_commit_ = false;
}

std::size_t StagedNetwork::route(const HostPort& address) {
  std::size_t machine = 0;
  while (world_.machine(machine).name() != address.host) CHECK(++machine < world_.size());
  return machine;
}

bool StagedNetwork::is_silent(std::size_t machine) const {
  return !world_.machine(machine).alive() &&
         std::ranges::count(round_->scene.strikes, Strike::Kind::power_loss, &Strike::kind) > 0;
}

Mishap StagedNetwork::choose_mishap(const api::Request& request) {
  const Scene& scene = round_->scene;
  if (may_commit(request) && std::exchange(has_sent_commit_, true) && transaction_->is_claimed &&
      !std::exchange(has_sent_second_commit_, true)) {
    world_.trace().count(Sign::second_commit);
    return scene.second_commit;
  }
  if (armed_ != Mishap::none) return std::exchange(armed_, Mishap::none);
  const bool is_hit = world_.now() >= round_->cue && rng_.chance(scene.mishaps_per_100, 100);
  return is_hit ? draw_any_mishap(rng_) : Mishap::none;
}

std::shared_ptr<Flight> StagedNetwork::send(std::size_t machine, api::Request request) {
  const Scene& scene = round_->scene;
  auto flight = std::make_shared<Flight>(real_client::ClientThread::current());
  const bool is_claim = !text_member(request.body, "claim").empty();
  const bool has_statement = request.body.contains(kLedgerTag);
  if (has_statement && transaction_->locked == kNever) transaction_->node = machine;
  if (is_claim) ++claims_sent_;
  if (is_claim && scene.copies_claims)
    deliver({rng_.below(world_.size()), request,
             draw_between(rng_, {}, milliseconds(one_of(rng_, {1, 100, 2'000})))});
  const Mishap mishap = has_statement ? choose_mishap(request) : Mishap::none;
  Duration delay = is_claim ? scene.claim_delay : Duration::zero();
  // A proxy does not pass every close on.
  flight->sees_close = rng_.chance(1, 2);
  request.demand = flight->demand;
  const bool is_abandoned = mishap == Mishap::late_request || mishap == Mishap::early_reset;
  if (mishap == Mishap::lost_request || is_abandoned)
    world_.queue().after(microseconds(rng_.below(3'000)),
                         [flight] { flight->finish(Flight::End::reset); });
  if (mishap == Mishap::lost_request) return flight;
  if (mishap == Mishap::late_request)
    delay += draw_between(rng_, {}, milliseconds(one_of(rng_, {10, 300, 300})));
  transaction_->has_lost_response |= is_abandoned || mishap == Mishap::lost_response;
  deliver({machine, std::move(request), delay, is_abandoned ? nullptr : flight, mishap});
  return flight;
}

// See docs/reference/claims.md#a-silent-node.
void StagedNetwork::expect_early_claim(std::uint64_t earlier_claims) {
  constexpr Rule kRule{"transaction wrongly repeated or given up"};
  world_.violations().judged(kRule);
  if (claims_sent_ != earlier_claims + 1)
    world_.violations().report(
        world_.now(), kRule,
        fmt::format("a response to transaction {} was {} ms late, and its client made {} claims; "
                    "expected 1",
                    transaction_->number, kSlowResponse / milliseconds(1),
                    claims_sent_ - earlier_claims));
}

void StagedNetwork::deliver(Delivery delivery) {
  const TimePoint sent = world_.now() + delivery.delay;
  round_->quiet = std::max(round_->quiet, sent);
  if (delivery.mishap == Mishap::slow_response && has_ticket_ && round_->scene.is_promised)
    world_.queue().after(kSlowResponse,
                         [this, claims = claims_sent_] { expect_early_claim(claims); });
  auto done = [this, flight = delivery.flight, mishap = delivery.mishap](Exchange exchange) {
    if (flight == nullptr) return;
    if (exchange.fate != Fate::answered || mishap == Mishap::lost_response)
      return flight->finish(Flight::End::reset);
    flight->response = std::move(exchange.response);
    has_ticket_ |= !text_member(flight->response.body, "ticket").empty();
    world_.queue().after(mishap == Mishap::slow_response ? kSlowResponse : Duration::zero(),
                         [flight] { flight->finish(Flight::End::response); });
  };
  ClientLink::Witness witness = witness_for(delivery, sent);
  world_.queue().at(sent, [this, machine = delivery.machine, request = std::move(delivery.request),
                           done, witness = std::move(witness)]() mutable {
    world_.clients().send(machine, std::move(request), kStagedRequestTimeout, done,
                          std::move(witness));
  });
}

// Only a transaction that holds the writer gets a ticket, so one shows that a claim was accepted.
ClientLink::Witness StagedNetwork::witness_for(const Delivery& delivery, TimePoint sent) {
  return [&world = world_, &round = *round_, &transaction = *transaction_, sent,
          claimed = text_member(delivery.request.body, "claim"),
          is_late = delivery.mishap == Mishap::late_request && !may_commit(delivery.request),
          is_copy = delivery.flight == nullptr](const api::Response& response) {
    if (is_late && text_member(response.body, "code") == "BATON_REUSED")
      transaction.has_reused_baton = true;
    const std::string ticket = text_member(response.body, "ticket");
    if (ticket.empty()) return;
    round.tickets.try_emplace(ticket, world.now());
    if (claimed.empty()) return;
    world.trace().count(is_copy ? Sign::claim_copy_accepted : Sign::claim_accepted);
    transaction.is_claimed = true;
    round.claims.push_back(
        {transaction.number, round.tickets.at(claimed), sent, leading_term(world)});
  };
}

}  // namespace lockstep::sim::claims
