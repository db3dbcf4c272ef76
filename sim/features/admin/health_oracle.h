// The oracle for /health. It sends nothing, and judges the health checks of all clients.
#pragma once

namespace lockstep::sim {

class World;

// From now on, an open node that is stopping must not respond to /health with status 200.
void watch_health_checks(World& world);

}  // namespace lockstep::sim
