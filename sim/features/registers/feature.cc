// Registers, lists and queued writes. Their clients are in sim/clients/, because lockstep-chaos and
// the operations of a plan use them too.
#include "sim/clients/queued.h"
#include "sim/features/features.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

Feature registers_feature() {
  Feature feature{.name = "registers"};
  feature.is_subject = [](const Swarm&) { return true; };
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
