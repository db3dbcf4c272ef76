// The queue drill lines up transactions and single writes behind one open transaction, in a random
// order. The rowids then show who got the writer when: all single writes first, and then the
// transactions, each kind in its order of arrival.
#pragma once

namespace lockstep::sim {

class World;

void run_queue_drill(World& world);

}  // namespace lockstep::sim
