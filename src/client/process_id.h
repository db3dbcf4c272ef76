// The ID of this process, usually without a system call. The client and the SQLite library compare
// it several times in each request, to notice that the program has forked.
#pragma once

#include <sys/types.h>

namespace lockstep::client {

// Any thread may call this. In the child of a vfork(), it returns the parent's ID, so signal
// handlers and exit handlers use getpid().
pid_t current_process();

}  // namespace lockstep::client
