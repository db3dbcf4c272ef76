#include "sim/features/keys/key_sender.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/clients/answer.h"

namespace lockstep::sim {

void KeySender::start(TimePoint until) {
  const TimePoint next = world_.now() + milliseconds(rng_.below(150) + 1);
  if (next < until) world_.queue().at(next, [this, until] { send(until); });
}

void KeySender::send(TimePoint until) {
  const auto kept_max = static_cast<std::uint64_t>(world_.swarm().node.database.keys.count_max);
  const bool repeats = keys_ > 0 && rng_.chance(1, 3);
  const std::uint64_t key = repeats ? keys_ - rng_.below(std::min(keys_, 2 * kept_max)) : ++keys_;
  if (!repeats)
    texts_.push_back(key % 2 == 0 ? fmt::format("expiring {}", key)
                                  : fmt::format("lockstep-after.{}.{}", index_, key));
  world_.clients().send(
      rng_.below(world_.size()),
      {.method = "POST",
       .target = "/db/execute?transaction&raft_index&timeout=1s",
       .headers = {{"content-type", "application/json"}, {"idempotency-key", texts_.at(key - 1)}},
       .body = fmt::format(
           R"j(["CREATE TABLE IF NOT EXISTS keyed(k)", "INSERT INTO keyed VALUES({})"])j", key)},
      world_.swarm().client_timeout, [this, until](const Exchange& exchange) {
        index_ = std::max(index_, read_answer(exchange).raft_index.value_or(0));
        start(until);
      });
}

}  // namespace lockstep::sim
