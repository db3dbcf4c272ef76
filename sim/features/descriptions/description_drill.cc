#include "sim/features/descriptions/description_drill.h"

#include <algorithm>
#include <cstdint>
#include <deque>

#include "sim/clients/drills/drill.h"
#include "sim/features/descriptions/preparing_connection.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim {
namespace descriptions {
namespace {

constexpr Duration kDrillLength = seconds(20);
constexpr Duration kLastCallsBound = seconds(300);
constexpr int kCutsMax = 3;

// It is a part of the world, because late requests and timers may outlive the drill.
class DescriptionDrill : public Drill {
 public:
  explicit DescriptionDrill(World& world) : Drill(world, "description drill") {}

  void run() {
    if (!settle()) return;
    for (const std::string& sql : history_.first().script)
      if (!execute(sql)) return;
    const TimePoint until = world_.now() + kDrillLength;
    start_process(3, 120, until);
    start_process(1, 20, until);
    while (world_.now() < until)
      if (!disturb()) return;
    may_cut_ = false;
    const bool have_ended = world_.run_until(
        [this] { return std::ranges::all_of(connections_, &PreparingConnection::is_idle); },
        kLastCallsBound);
    if (expect("no progress", have_ended, "a call of the real client has not returned")) converge();
  }

 private:
  void start_process(std::uint64_t connections, std::uint64_t calls_per_migration,
                     TimePoint until) {
    const Rng rng = rng_.derive("process", processes_.size());
    PreparingProcess& process = processes_.emplace_back(world_, rng, until);
    for (std::uint64_t i = 0; i < connections; ++i)
      connections_
          .emplace_back(world_, process, history_, rng.derive("connection", i),
                        [this] { cut_leader_off(); })
          .start(calls_per_migration, until);
  }

  // The leader still executes the commit that follows, and other statements can see its schema.
  void cut_leader_off() {
    if (!may_cut_ || cuts_ == kCutsMax || !world_.leader() || !rng_.chance(1, 4)) return;
    may_cut_ = false;
    ++cuts_;
    history_.note_partition();
    cut_off_ = leader();
    world_.network().split(std::uint64_t{1} << cut_off_);
  }

  bool disturb() {
    may_cut_ = true;
    if (world_.run_until([this] { return !may_cut_; }, milliseconds(rng_.between(500, 3'000)))) {
      world_.run_for(4 * swarm_.node.raft.election_timeout);
      // A node that survives runs the transaction again on the new leader.
      if (rng_.chance(2, 3)) world_.crash(cut_off_, {}, std::nullopt);
      world_.network().heal(false);
    } else {
      may_cut_ = false;
      if (world_.violations().any()) return false;
      if (!world_.leader() || rng_.chance(1, 2)) return true;
      world_.crash(leader(), {}, std::nullopt);
      world_.run_for(draw_between(rng_, {}, seconds(1)));
    }
    if (!restore()) return false;
    history_.note_convergence();
    return true;
  }

  SchemaHistory history_{rng_.derive("schemas")};
  std::deque<PreparingProcess> processes_;
  std::deque<PreparingConnection> connections_;
  bool may_cut_ = false;
  int cuts_ = 0;
  std::size_t cut_off_ = 0;
};

}  // namespace
}  // namespace descriptions

void run_description_drill(World& world) {
  world.part<descriptions::DescriptionDrill>().run();
}

}  // namespace lockstep::sim
