// The control endpoint of a session, through which a test injects faults on demand.
// docs/reference/application-tests.md lists its routes.
#pragma once

#include "api/http/message.h"
#include "sim/apptest/app/session.h"

namespace lockstep::sim {

// Responds with JSON. An error has the status 400, 404, 405 or 409, and the member "error".
api::Response handle_control(Session& session, const api::Request& request);

}  // namespace lockstep::sim
