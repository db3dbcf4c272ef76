// A drill that fills the disks of at least half of the voters up to the reserve, and then deletes a
// few rows at a time with idempotency keys, through lost responses and crashes of the leader. Each
// deletion must succeed and run once, and no other write may store its key in the reserve.
#pragma once

namespace lockstep::sim {

class World;

void run_full_disk_drill(World& world);

}  // namespace lockstep::sim
