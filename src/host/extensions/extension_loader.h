// Loads the SQLite extensions of -extensions-path into this process. Each library is loaded from a
// copy in memory, so replacing its file cannot crash a running node, archives need no writable
// directory, and a failed start leaves nothing behind.
#pragma once

#include <string>

#include "base/log.h"
#include "base/result.h"

namespace lockstep::host {

// `list` is the flag's value (see extension_files.h). Call it once, before any thread uses SQLite.
// The libraries stay loaded until the process exits. Errc::invalid names the file and the problem.
Status load_extensions(const std::string& list, LogSink* log = nullptr);

}  // namespace lockstep::host
