// A drill in which two processes prepare and step the same texts on the real client, with its
// cache, while their connections migrate the schema. Some migrations are rolled back, and some are
// lost with a leader that is cut off. Leaders also crash, and requests and responses are lost.
#pragma once

namespace lockstep::sim {

class World;

void run_description_drill(World& world);

}  // namespace lockstep::sim
