#include "sim/features/client/owner_faults.h"

#include <string_view>

#include "sim/machine/util/draws.h"
#include "wire/cluster_version.h"

namespace lockstep::sim::real_client {

bool allows_claims(const Swarm& swarm) {
  return swarm.any_fault() && swarm.nodes > 1 && swarm.node.versions.max >= wire::kClaimsVersion &&
         (!swarm.concurrent_transactions || swarm.switches_transaction_mode);
}

OwnerFaults::OwnerFaults(World& world, PlanRecorder* recorder, Rng rng)
    : world_(world), injector_(world, recorder), rng_(rng) {
  world.on_faults.listen([this](bool has_faults) { is_healed_ = !has_faults; });
  world.clients().on_response.listen(
      [this](std::size_t machine, std::string_view target, const api::Response& response) {
        if (!is_done() && target == "/v3/pipeline" && response.body.contains(R"("ticket":")"))
          aim_at(machine);
      });
}

void OwnerFaults::allow(unsigned strikes, TimePoint until) {
  strikes_left_ = strikes;
  until_ = until;
  is_healed_ = false;
}

// The fault comes before the transaction's next request or during it. That may be its COMMIT, or a
// request of the claim that an earlier fault has caused.
void OwnerFaults::aim_at(std::size_t owner) {
  if (!rng_.chance(1, 3)) return;
  const Duration delay = draw_between(rng_, microseconds(1), milliseconds(one_of(rng_, {1, 1, 4})));
  world_.queue().after(delay, [this, owner] { strike(owner); });
}

void OwnerFaults::strike(std::size_t owner) {
  if (is_healed_ || is_done() || !can_spare(owner)) return;
  --strikes_left_;
  const Swarm& swarm = world_.swarm();
  const bool pauses = swarm.draws(Fault::pause) && rng_.chance(1, 6);
  // The leader refuses the claim if the node is back before it is replaced, or given up as silent.
  const Duration length =
      draw_between(rng_, rng_.chance(1, 6) ? Duration() : seconds(1), seconds(2));
  PlanStep step = step_on(pauses ? Verb::pause : Verb::kill, owner);
  world_.trace().emit(EventKind::nemesis, "inject", Trace::kCluster,
                      {{"name", verb_info(step.verb).name}});
  injector_.inject(step.set(pauses ? Param::length : Param::restart, length));
}

// Without a majority of the other voters, the claim would find no leader.
bool OwnerFaults::can_spare(std::size_t owner) const {
  const auto works = [this](std::size_t i) {
    return world_.machine(i).running() && !world_.machine(i).paused();
  };
  std::size_t others = 0;
  for (std::size_t i = 0; i < world_.swarm().nodes; ++i)
    if (i != owner && works(i)) ++others;
  return works(owner) && 2 * others > world_.swarm().nodes;
}

}  // namespace lockstep::sim::real_client
