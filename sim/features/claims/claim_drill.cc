#include "sim/features/claims/claim_drill.h"

#include <algorithm>
#include <cstdint>

#include "sim/clients/drills/drill.h"
#include "sim/features/claims/ledger_oracle.h"
#include "sim/features/claims/stage.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim {
namespace claims {
namespace {

constexpr std::int64_t kClaimRounds = 20;
constexpr Duration kClaimRoundBound = seconds(300);

class ClaimDrill : public Drill {
 public:
  explicit ClaimDrill(World& world) : Drill(world, "claim drill"), stage_(world.part<Stage>()) {}

  void run() {
    if (!settle()) return;
    const std::int64_t skew_ms = one_of(rng_, {0, 50, 5'000, 5'000});
    set_clocks(skew_ms);
    for (const char* const sql : kLedgerSchema)
      if (!execute(sql)) return;
    for (std::int64_t number = 1; number <= kClaimRounds; ++number)
      if (!converge() || !play(draw_scene(rng_, swarm_, number))) return;
    judge_ledger(world_, stage_.ledger(), skew_ms);
  }

 private:
  // No two clocks then differ by more than `skew_ms`.
  void set_clocks(std::int64_t skew_ms) {
    const auto wall_of = [this](std::size_t i) { return world_.machine(i).clock().wall().unix_ms; };
    std::int64_t latest = 0;
    for (std::size_t i = 0; i < world_.size(); ++i) latest = std::max(latest, wall_of(i));
    for (std::size_t i = 0; i < world_.size(); ++i)
      world_.machine(i).jump_wall(
          latest - wall_of(i) +
          static_cast<std::int64_t>(rng_.below(static_cast<std::uint64_t>(skew_ms) + 1)));
  }

  bool play(Scene scene) {
    // A node that gets a later message before a step's reply takes that for lost, and sends the
    // step again, which gives up the writer. On a healthy TCP connection that cannot happen.
    SimNetwork::Options network = swarm_.network;
    network.in_order |=
        scene.is_promised && excluded("reordered messages beside a kill or a reset");
    world_.network().set_options(network);
    const Round& round = stage_.begin(std::move(scene));
    const bool is_over = world_.run_until([this] { return stage_.is_over(); }, kClaimRoundBound);
    if (!expect("no progress", is_over, "a call of the real client has not returned") || !recover())
      return false;
    judge_claims(world_, round, stage_.ledger());
    if (round.scene.is_promised) judge_losses(world_, round, stage_.ledger());
    return !world_.violations().any();
  }

  // Each stream that a client has left behind may still hold the writer for the idle timeout.
  bool recover() {
    if (!restore()) return false;
    world_.run_for(swarm_.node.streams.idle_timeout);
    const auto is_writer_free = [this] {
      return world_.converged() && world_.machine(leader()).node().writes().empty();
    };
    return expect("no progress", world_.run_until(is_writer_free, kClaimRoundBound),
                  "a stream without a client keeps the writer");
  }

  Stage& stage_;
};

}  // namespace
}  // namespace claims

// Only the scenes that are about them reach these timeouts.
void configure_claim_drill(Rng& /*rng*/, Swarm& swarm) {
  swarm.drift_ppm_max = 0;
  swarm.node.streams.idle_timeout = milliseconds(1'500);
  swarm.node.streams.total_timeout = seconds(6);
}

void run_claim_drill(World& world) {
  claims::ClaimDrill(world).run();
}

}  // namespace lockstep::sim
