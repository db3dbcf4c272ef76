#include "sim/run/seed/final_record.h"

#include <utility>

#include "sim/judges/committed_log.h"

namespace lockstep::sim {

Record final_record(World& world, Record record, std::span<const std::unique_ptr<Client>> clients) {
  for (const auto& client : clients) client->add_request_in_flight(record);
  if (!record.history.log.empty()) return record;
  const bool full_disks = world.swarm().draws(Fault::full_disk);
  auto log = replay_committed(world.raft_oracle(), world.wire_oracle(),
                              full_disks ? &world.swarm().node.database : nullptr);
  if (log) record.history.log = std::move(log->writes);
  return record;
}

}  // namespace lockstep::sim
