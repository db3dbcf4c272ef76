// Registers, lists and queued writes. Their clients are in sim/clients/, because lockstep-chaos and
// the operations of a plan use them too.
#include <array>
#include "sim/clients/queued.h"
#include "sim/features/features.h"
#include "sim/machine/util/draws.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

void draw_clients(Rng rng, Swarm& swarm) {
  swarm.clients = rng.between(1, 8);
  swarm.keys = rng.between(1, 5);
  swarm.think_max = draw_between(rng, milliseconds(20), milliseconds(600));
  swarm.client_timeout = draw_between(rng, milliseconds(300), seconds(3));
  constexpr std::array<unsigned, 8> kWeights = {30, 15, 40, 8, 8, 5, 4, 5};
  for (std::size_t i = 0; i < kWeights.size(); ++i) {
    const bool much = rng.chance(1, 4);
    const bool none = rng.chance(1, 6);
    swarm.acts[i] = none && i > 0 ? 0 : kWeights[i] * (much ? 3 : 1);
  }
  swarm.weight_of(Act::read) += 10;
  swarm.levels = {3, 3, 6, 2};
  for (unsigned& level : swarm.levels) level *= one_of(rng, {1U, 1U, 1U, 4U});
}

void draw_queued_writes(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 3)) return;
  swarm.weight_of(Act::queue) = 30;
  swarm.write_queue.capacity = one_of<std::uint64_t>(rng, {1, 4, 1024});
  swarm.write_queue.batch_size = one_of<std::uint64_t>(rng, {1, 3, 128});
  swarm.write_queue.timeout = one_of(rng, {1, 50, 400}) * milliseconds(1);
  swarm.write_queue.transaction = rng.chance(1, 4);
  swarm.write_queue.bytes_max = one_of<std::uint64_t>(rng, {1, 500, 64U << 20U});
  swarm.write_queue.batch_bytes_max = one_of<std::uint64_t>(rng, {1, 300, 1U << 20U});
}

}  // namespace

Feature registers_feature() {
  Feature feature{.name = "registers"};
  feature.is_subject = [](const Swarm&) { return true; };
  feature.draw = [](const Rng& rng, Swarm& swarm) {
    draw_clients(rng.derive("clients"), swarm);
    if (rng.derive("transactions").chance(1, 3)) swarm.weight_of(Act::transaction) = 25;
    draw_queued_writes(rng.derive("queued writes"), swarm);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.number("keys", s.keys, 1, 100);
    settings.time("client_timeout", s.client_timeout, milliseconds(1));
    settings.number("client_loss/client_loss_per_10k", s.client_loss_per_10k, 0, 10'000);
    settings.weight("transaction_tables", s.weight_of(Act::transaction));
    settings.number("queue/queue_capacity", s.write_queue.capacity, 1, kSettingMax);
    settings.number("queue/queue_batch_size", s.write_queue.batch_size, 1, kSettingMax);
    settings.time("queue/queue_timeout", s.write_queue.timeout, milliseconds(1));
    settings.flag("queue/queue_transaction", s.write_queue.transaction);
    settings.number("queue/queue_bytes", s.write_queue.bytes_max, 1, kSettingMax);
    settings.number("queue/queue_batch_bytes", s.write_queue.batch_bytes_max, 1, kSettingMax);
  };
  feature.tunables = {
#include "sim/features/registers/tunables.inc"
  };
  feature.tunables = mark_disruptive(feature.tunables);
  feature.workloads = {
      {"queue_cancellations",
       [](std::uint64_t seed, const Swarm& swarm) {
         return swarm.draws(Act::queue) && swarm.disturbed == Disturbed::anything &&
                Rng(seed).derive("queue cancellations").chance(1, 4);
       },
       start_queue_cancellations},
  };
  return feature;
}

}  // namespace lockstep::sim
