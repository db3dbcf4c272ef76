#include "sim/features/sql/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include "sim/clients/requests.h"
#include "sim/features/sql/option_headers.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim::generated {

void Connection::send(api::Request request, bool has_session_reads, Done done,
                      std::optional<hrana::Options> options) {
  const bool has_key =
      std::ranges::count(request.headers, "idempotency-key", &api::Headers::value_type::first) > 0;
  request_ = std::move(request);
  options_ = options;
  has_session_reads_ = has_session_reads;
  done_ = std::move(done);
  delivery_ = {.oldest = committed()};
  if (has_session_reads) add_position();
  if (has_session_reads && has_key && rng_.chance(1, 2)) aim_repeat_at_follower();
  Duration pause = microseconds(rng_.below(rng_.chance(1, 5) ? 20'000 : 500));
  // An idle transaction is suspended, and then repeated on newer rows.
  if (rng_.chance(1, 25)) pause += world_.swarm().node.streams.idle_timeout;
  world_.queue().after(pause, [this, has_key] { attempt(has_key ? 3 : 1); });
}

void Connection::add_position() {
  if (rng_.chance(1, 10)) position_ = {};  // Another connection of the client has lost a response.
  request_ = position_.added_to(std::move(request_));
  const std::optional<LogIndex> index = position_.index();
  if (!index) return;
  if (!rng_.chance(1, 4)) {
    delivery_.oldest = *index;
    return;
  }
  // Each of these must make the reads of the request linearizable.
  const std::string& cluster = position_.cluster();
  request_.headers.back().second =
      rng_.chance(1, 2) ? std::string(cluster.size(), 'f') + ".1"
                        : one_of<std::string>(rng_, {cluster + ".4000000000", cluster + ".0",
                                                     cluster + ".1x", "1"});
}

// A wrong read shows only at a node that has not applied what the client has seen.
std::size_t Connection::draw_node() {
  std::size_t node = rng_.below(world_.size());
  if (rng_.chance(1, 4)) return world_.deposed_leader().value_or(node);
  if (rng_.chance(has_session_reads_ ? 1 : 2, 3))
    return rng_.chance(1, 2) ? node : world_.leader().value_or(node);
  LogIndex lowest{UINT64_MAX};
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& machine = world_.machine(i);
    if (!machine.running() || machine.node().applied() >= lowest) continue;
    lowest = machine.node().applied();
    node = i;
  }
  return node;
}

// A stored response must cover its commit, even at a follower that has not applied that yet.
void Connection::aim_repeat_at_follower() {
  chosen_ = world_.leader();
  loses_response_ = true;
}

void Connection::attempt(unsigned attempts_left) {
  node_ = std::exchange(chosen_, std::nullopt).value_or(draw_node());
  if (std::exchange(avoided_, std::nullopt) == node_) node_ = (node_ + 1) % world_.size();
  world_.clients().send(
      node_, request_, world_.swarm().client_timeout,
      [this, attempts_left, was_damaged = has_damaged_database()](Exchange exchange) {
        // PRAGMA integrity_check rightly reports a page that a fault has damaged.
        if (exchange.response.body.contains("*** in database main ***") &&
            (was_damaged || has_damaged_database()) &&
            excluded("integrity checks of damaged files"))
          exchange = {};
        receive(std::move(exchange), attempts_left);
      },
      options_ ? option_header_check(world_, node_, *options_) : nullptr);
}

bool Connection::has_damaged_database() const {
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (world_.damage(i).database) return true;
  return false;
}

void Connection::receive(Exchange exchange, unsigned attempts_left) {
  if (loses_response_) change_node();
  // A proxy loses some responses, so that requests with a key are often repeated.
  if (std::exchange(loses_response_, false) || rng_.chance(1, attempts_left > 1 ? 4 : 30))
    exchange = {};
  if (attempts_left > 1 && (exchange.fate != Fate::answered || exchange.response.status >= 500)) {
    delivery_.is_repeated = true;
    return attempt(attempts_left - 1);
  }
  delivery_.exchange = std::move(exchange);
  delivery_.newest = committed();
  delivery_.received = world_.now();
  if (has_session_reads_) take_position();
  std::exchange(done_, nullptr)(std::exchange(delivery_, {}));
}

void Connection::take_position() {
  constexpr Rule kRule{"session read misses what its client saw"};
  // A node that only relays a response does not know what it shows, and must add no position.
  if (const std::string all = header_of(delivery_.exchange.response, "X-Lockstep-Position");
      all.contains(','))
    return world_.violations().report(world_.now(), kRule, "a response has two positions: " + all);
  const bool had_position = position_.index().has_value();
  position_.update(delivery_.exchange);
  const std::optional<LogIndex> index = position_.index();
  if (!index) return;
  // A client without a position may have seen any commit, so its next position must cover all.
  if (*index > delivery_.newest || (!had_position && *index < delivery_.oldest))
    world_.violations().report(
        world_.now(), kRule,
        fmt::format("a client got the position {}; expected one from {} to {}", index->value,
                    delivery_.oldest.value, delivery_.newest.value));
  delivery_.claims_linearizable_read = !had_position && delivery_.newest == delivery_.oldest;
  delivery_.newest = *index;
}

}  // namespace lockstep::sim::generated
