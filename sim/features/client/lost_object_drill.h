// A drill in which real clients create, rename and drop TEMP tables, views and triggers, and often
// lose them. Their programs ignore each loss, so the client must refuse what would miss an object.
#pragma once

namespace lockstep::sim {

class World;

void run_lost_object_drill(World& world);

}  // namespace lockstep::sim
