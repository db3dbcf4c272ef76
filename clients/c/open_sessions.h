// The sessions of a process that are still open, and what happens to them at exit. Any thread may
// call these functions.
#pragma once

#include <memory>

namespace lockstep::library {

class Session;

// A session that is added gets its transaction rolled back at exit.
void add_session(const std::shared_ptr<Session>& session);
void remove_session(const std::shared_ptr<Session>& session);

}  // namespace lockstep::library
