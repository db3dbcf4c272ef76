// A client that writes generated vectors and searches them, in reads and writes, through /db/ and
// POST /, and with limits that interrupt the search. It compares each search with an ORDER BY in
// the same transaction. It also switches the setting check_vectors, and checks that a wrong vector
// is refused exactly while that is on.
#pragma once

#include "base/time.h"

namespace lockstep::sim {

class World;

void start_vector_client(World& world, TimePoint until);

}  // namespace lockstep::sim
