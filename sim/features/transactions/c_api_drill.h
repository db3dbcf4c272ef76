// A drill of the client option `c-api`. One stream sends generated pipelines to all nodes, and some
// of them twice. Extended result codes, counters and origins must be those of plain SQLite.
#pragma once

namespace lockstep::sim {

class World;

void run_c_api_drill(World& world);

}  // namespace lockstep::sim
