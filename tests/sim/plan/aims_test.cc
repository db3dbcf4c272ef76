// Faults that are aimed at moments: which ones a seed draws, and how they are recorded and
// replayed.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/clients/drills/drills.h"
#include "sim/faults/aimed_faults.h"
#include "sim/run/plan_settings.h"
#include "sim/run/player.h"
#include "sim/run/shrink/trials.h"
#include "sim/world/availability.h"

namespace lockstep::sim {
namespace THIS_FILE {

SeedReport play(const std::string& steps) {
  const auto plan = parse_plan("lockstep-plan 1\n0 ready\nleader n1\n" + steps + "\n5 heal\n");
  CHECK(plan);
  return run_plan(*plan, {});
}

// A cluster in which n2 is killed once, and every start of n2 could be the moment of another kill.
struct KilledAtStart {
  Plan recording;
  Signs signs;
};
KilledAtStart kill_at_starts(std::uint64_t seed, std::size_t faults_max) {
  Swarm swarm = calm_swarm();
  swarm.faults[static_cast<std::size_t>(Fault::kill)] = 1;
  swarm.aimed_faults_max = faults_max;
  World world(seed, swarm);
  PlanRecorder recorder;
  recorder.begin(world, {.noise = seed});
  FaultInjector injector(world, &recorder);
  AimedFaults aimed(world, injector, [](Fault) {}, &recorder);
  world.start();
  CHECK(form_cluster(world));
  recorder.add({.verb = Verb::ready});
  const Aim aim{.moment = Trigger::start, .delay_max = milliseconds(10), .of = 1};
  aimed.start(std::vector(10, aim), world.now() + seconds(10));
  injector.inject(step_on(Verb::kill, 1).set(Param::restart, milliseconds(100)));
  world.run_for(seconds(10));
  EXPECT_FALSE(world.violations().any());
  return {recorder.plan(world.now()), world.trace().signs()};
}

TEST(Aims, about_half_of_the_seeds_with_faults_have_them_and_use_only_their_own_faults) {
  std::size_t with_faults = 0;
  std::size_t with_aims = 0;
  std::set<Trigger> moments;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    const Swarm swarm = draw_sweep_swarm(seed);
    with_faults += swarm.any_fault() ? 1 : 0;
    if (swarm.aimed_faults_max == 0) continue;
    ++with_aims;
    Rng rng(seed);
    for (const Aim& aim : draw_aims(rng, swarm)) {
      moments.insert(aim.moment);
      EXPECT_TRUE(swarm.draws(aim.fault)) << seed;
      for (const Fault fault : provoking_faults(aim, swarm))
        EXPECT_TRUE(swarm.draws(fault)) << seed;
      EXPECT_TRUE(swarm.draws(draw_follow_up(rng, swarm, {.aim = aim}).fault)) << seed;
    }
  }
  EXPECT_GT(with_aims * 10, with_faults * 4);
  EXPECT_LT(with_aims * 10, with_faults * 6);
  EXPECT_EQ(moments.size(), 18U);
}

TEST(Aims, faults_are_bounded_and_recorded_with_their_moments) {
  const KilledAtStart run = kill_at_starts(1, 3);
  EXPECT_EQ(run.signs[static_cast<std::size_t>(Sign::aimed_at_start)], 1U);
  const auto is_aimed = [](const PlanStep& step) { return step.trigger() != Trigger::none; };
  EXPECT_EQ(std::ranges::count_if(run.recording.steps, is_aimed), 3);
  const auto plan = parse_plan(plan_text(run.recording));
  ASSERT_TRUE(plan);
  const SeedReport replayed = run_plan(*plan, {});
  EXPECT_FALSE(replayed.violation);
  EXPECT_EQ(replayed.strikes, 4U);
}

TEST(Aims, a_second_fault_hits_the_recovery_from_the_first) {
  std::uint64_t runs = 0;
  for (std::uint64_t seed = 1; seed <= 3; ++seed)
    runs += kill_at_starts(seed, 6).signs[static_cast<std::size_t>(Sign::aimed_at_recovery)];
  EXPECT_GT(runs, 0U);
}

TEST(Aims, recording_does_not_change_a_seed_that_has_them) {
  std::uint64_t seed = 1;
  while (draw_sweep_swarm(seed).aimed_faults_max == 0) ++seed;
  PlanRecorder recorder;
  EXPECT_EQ(run_seed(seed, {.recorder = &recorder}).hash, run_seed(seed, {}).hash);
}

TEST(Aims, a_step_of_a_plan_waits_for_its_moment) {
  const std::string stop = "\n1 stop n1 restart=500ms";
  const std::string writes = "\n1 kill n2 restart=1s\n1.1 write n1\n1.3 write n1\n1.5 write n1";
  const std::string keyed = "\n1 write n1 idempotent";
  for (const auto& [moment, cause] : {std::pair("stop", stop),
                                      {"start of=n2", writes},
                                      {"transfer", stop},
                                      {"catch_up of=n2", writes},
                                      {"commit", keyed}}) {
    const std::string waiting = std::string("0.5 slow_disk n1 for=1ms on=") + moment;
    EXPECT_EQ(play(waiting).strikes, 0U) << moment;
    EXPECT_EQ(play(waiting + cause).strikes, play(cause).strikes + 1) << moment;
  }
}

TEST(Aims, a_crash_in_io_can_wait_for_a_process_that_has_not_started) {
  const SeedReport report = play("0.5 crash_in_io n2 on=start\n1 kill n2 restart=100ms");
  EXPECT_FALSE(report.violation);
  EXPECT_TRUE(report.warnings.empty());
  EXPECT_EQ(report.strikes, 2U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
