#include "sim/clients/final/final_record.h"

#include <utility>

#include "sim/oracles/committed_log.h"

namespace lockstep::sim {

Record final_record(World& world, Record record, std::span<const std::unique_ptr<Client>> clients) {
  for (const auto& client : clients) client->add_request_in_flight(record);
  if (!record.history.log.empty()) return record;
  auto log = replay_committed(world.raft_oracle(), world.wire_oracle(), world.write_oracle());
  if (log) record.history.log = std::move(log->writes);
  return record;
}

}  // namespace lockstep::sim
