#include "sim/features/storage/storage_watch.h"
#include <functional>
#include <variant>
#include "api/life/recovery_file.h"

namespace lockstep::sim {

StorageWatch::StorageWatch(World& world)
    : world_(world),
      power_(world.violations(), world.queue(), world.rng().derive("power oracle"),
             std::bind_front(&StorageWatch::options_for_copy, this),
             world.swarm().tries_power_losses),
      reopen_(world.violations(), world.wire_oracle(), world.rng().derive("reopen oracle"),
              world.swarm().reopens) {
  world.on_member_step.listen(std::bind_front(&StorageWatch::after_step, this));
  const Swarm& swarm = world.swarm();
  if (!swarm.asks_for_grounds) return;
  if (!swarm.archives) log_.emplace(world.violations(), world.size(), swarm.node.log_keep_entries);
  world.on_open.listen(std::bind_front(&StorageWatch::opened, this));
  world.on_sent.listen(std::bind_front(&StorageWatch::sent, this));
  // A single voter has sent no message that promises its term.
  world.on_new_leader.listen([this](std::size_t machine) {
    if (may_copy_disk(machine)) power_.promised(world_.machine(machine));
  });
  world.on_sync.listen([this](std::size_t machine, std::string_view file) {
    if (world_.damage(machine).sync_failed && excluded("copies of corrupt files")) return;
    if (may_copy_disk(machine)) power_.before_sync(world_.machine(machine), file);
  });
}

node::NodeOptions StorageWatch::options_for_copy(std::size_t machine) const {
  node::NodeOptions options = world_.node_options(machine, 0);
  // The power loss may bring back a version raise that was truncated before a downgrade.
  options.versions = kThisRelease;
  if (const auto& file = world_.machine(machine).peers_file())
    options.recover_members = api::parse_recovery_members(*file).value();
  return options;
}

bool StorageWatch::may_copy_disk(std::size_t machine) const {
  // A copy of a disk need not open while the disk holds injected damage, or until its node has
  // caught up after a rollback.
  return !world_.damage(machine).any_file || !excluded("copies of corrupt files");
}

void StorageWatch::opened(Machine& machine) {
  if (log_) log_->opened(machine.number());
  const World::Damage damage = world_.damage(machine.number());
  // A power loss undoes a repair that was interrupted before its sync, and the node repairs again.
  if (!world_.is_of_this_cluster(machine) ||
      (damage.repair_was_cut && excluded("repairs interrupted before their sync")))
    return;
  power_.opened(machine,
                {.damage = !may_copy_disk(machine.number()), .failed_sync = damage.sync_failed});
}

void StorageWatch::after_step(Machine& machine) {
  if (log_) log_->after_step(world_.now(), machine);
  if (!world_.damage(machine.number()).database || !excluded("copies of corrupt files"))
    reopen_.after_step(world_.now(), machine, world_.swarm().node);
}

void StorageWatch::sent(Machine& machine, const wire::Frame& frame, Promise promise) {
  if (log_) log_->sent(machine.number(), frame);
  if (log_ && std::holds_alternative<wire::ImageAsk>(frame.body))
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (world_.machine(i).name() == frame.to.value) log_->is_asked_for_snapshot(i);
  const auto* message = std::get_if<raft::Message>(&frame.body);
  if (message == nullptr || !machine.running()) return;
  const auto* reply = std::get_if<raft::AppendReply>(&message->body);
  const bool binds = promise == Promise::vote || (reply != nullptr && reply->success);
  if (binds && may_copy_disk(machine.number())) power_.promised(machine);
}

}  // namespace lockstep::sim
