// Chronicle: the faults of an ordinary seed's run as a story (story.h), uncut. It looks at what has
// become of machines, links and frames between two events, not at what the nemesis meant to do, and
// changes nothing: the run keeps its trace hash.
#pragma once

#include <functional>

#include "sim/run/scenario/story.h"

namespace lockstep::sim {

class World;

// Before the world starts; takes its trace's step hook and its on_frame. `so_far` gets the whole
// story whenever that has grown, since a run with a bug may end its process at any moment. Of more
// faults than a story has steps the newest are kept; of lost and doubled messages their share, and
// the first of each type.
void keep_chronicle(World& world, std::function<void(const Story&)> so_far);

}  // namespace lockstep::sim
