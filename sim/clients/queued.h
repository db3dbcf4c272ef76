// Queued writes: rows with numbers of their own that clients leave to a node's write queue
// (api/request/write_queue.h), in table `queued`. Half of them wait until their row is there; some
// are wrong, and must harm no other in their batch.
#pragma once

#include <optional>
#include <string>

#include "sim/clients/workload.h"

namespace lockstep::sim {

class World;

// Act::queue. Everything but the number of the row follows from it.
api::Request queued_request(const Task& task, Duration timeout);
// As add_to_record().
std::optional<std::string> add_queued(const Observed& seen, Record& record);
// Until `until`, cancels a quarter of the batches of queued writes that a leader lists, as an
// operator can. The queue then gives the batch up, although an earlier copy may have committed.
void start_queue_cancellations(World& world, TimePoint until);

}  // namespace lockstep::sim
