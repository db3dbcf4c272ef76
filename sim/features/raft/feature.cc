// Elections, replication and reads.
#include <variant>
#include "sim/features/features.h"
#include "sim/features/raft/conduct_oracle.h"
#include "sim/features/raft/leader_change_drill.h"
#include "sim/features/raft/read_drill.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

namespace {

void check_conduct_of_frame(ConductOracle& oracle, TimePoint now, Machine& machine,
                            const wire::Frame& frame) {
  const auto* join = std::get_if<wire::JoinReply>(&frame.body);
  if (join != nullptr && join->answer == wire::JoinReply::Answer::admitted)
    oracle.admits(now, machine, frame.to);
  const auto* image = std::get_if<wire::ImageReply>(&frame.body);
  if (image != nullptr && image->kind == wire::ImageReply::Kind::head)
    oracle.offers(now, machine, image->head);
  if (const auto* message = std::get_if<raft::Message>(&frame.body))
    oracle.sent(now, machine, *message);
}

void watch_conduct(World& world) {
  const auto oracle = std::make_shared<ConductOracle>(world.violations(), world.size(),
                                                      world.swarm().node.raft.election_timeout);
  world.on_open.listen(
      [&world, oracle](Machine& machine) { oracle->recovered(world.now(), machine); });
  world.on_disk_replaced.listen([oracle](std::size_t machine) { oracle->forget(machine); });
  world.on_log_batch.listen([&world, oracle](Machine& machine, std::string_view bytes,
                                             const std::vector<raft::Position>& entries) {
    oracle->stored(machine.number(), entries);
    if (world.swarm().asks_for_grounds && machine.running())
      oracle->writes(world.now(), machine, bytes);
  });
  if (!world.swarm().asks_for_grounds) return;
  world.on_member_step.listen(
      [&world, oracle](Machine& machine) { oracle->after_step(world.now(), machine); });
  world.on_sent.listen([&world, oracle](Machine& machine, const wire::Frame& frame, Promise) {
    if (machine.running()) check_conduct_of_frame(*oracle, world.now(), machine, frame);
  });
}

}  // namespace

Feature raft_feature() {
  Feature feature{.name = "raft"};
  feature.draw = [](const Rng& rng, Swarm& swarm) {
    const bool jumps = rng.derive("terms").chance(1, 4);
    // Three runs in four keep terms close, so that elections collide.
    if (jumps || !excluded("randomized first terms in every run"))
      swarm.node.raft.first_term_jump_max = 1U << 16U;
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.time("election/election_timeout", s.node.raft.election_timeout, milliseconds(10));
    settings.time("election/heartbeat", s.node.raft.heartbeat_interval, milliseconds(1));
    settings.number("first_term_max", s.node.raft.first_term_jump_max, 0, kSettingMax);
    settings.number("messages/message_bytes", s.node.raft.message_bytes_max, 1, kSettingMax);
    settings.number("messages/inflight_bytes", s.node.raft.inflight_bytes_max, 1, kSettingMax);
    settings.number("batch_bytes", s.node.batch_bytes_max, 1, kSettingMax);
    settings.number("batch_entries", s.node.batch_entries_max, 1, kSettingMax);
    settings.time("apply_gather", s.node.apply_gather);
    settings.time("apply_timeout", s.node.apply_timeout, milliseconds(1));
    settings.number("log_cache_bytes", s.node.cache_bytes_max, 1, kSettingMax);
    settings.number("pending_bytes", s.node.pending_bytes_max, 1, kSettingMax);
    settings.number("pending_reads", s.node.pending_reads_max, 1, kSettingMax);
  };
  feature.tunables = {
#include "sim/features/raft/tunables.inc"
  };
  feature.tunables =
      mark_disruptive(feature.tunables, {"forward_attempts", "read_index_queue",
                                         "read_index_remote_queue", "address_book_strangers"});
  feature.defences = {
#include "sim/features/raft/defences.inc"
  };
  // These two have no seeds of their own.
  feature.drills = {{"leader_change_drill", 0, 3, nullptr, run_leader_change_drill},
                    {"read_drill", 0, 3, nullptr, run_read_drill}};
  feature.attach = watch_conduct;
  return feature;
}

}  // namespace lockstep::sim
