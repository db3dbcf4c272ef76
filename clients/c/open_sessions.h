// The sessions of a process that are still open. Their TEMP objects are kept alive on the server,
// and at exit these are dropped and their transactions rolled back. Any thread may call these
// functions.
#pragma once

#include <memory>

namespace lockstep::library {

class Session;

void add_session(const std::shared_ptr<Session>& session);
void remove_session(const std::shared_ptr<Session>& session);

// Starts the thread that sends keep-alives, unless it is running. It ends when no session has TEMP
// objects. If no thread can be started, the next call tries again.
void start_keep_alives();

}  // namespace lockstep::library
