// The data directory of `lockstepd run` when neither DATA_DIR nor an argument names one.
//
// The first match wins:
//  1. /lockstep/file/data, if it holds data.
//  2. /rqlite/file/data, if it holds data or lies on a volume mounted there or at /rqlite/file.
//  3. /lockstep/file/data.
// So a container that changes only its image from rqlite's keeps using its volume. If rqlite's own
// files are there, open_data_folder() refuses them and points to `lockstep import`.
#pragma once

#include <string>

namespace lockstep::host {

struct DefaultDataDirectory {
  std::string path;
  std::string warning;  // not empty if rqlite's volume is present but unused
};

// Only reads. `prefix` is put before every path that is examined; tests pass a directory.
DefaultDataDirectory default_data_directory(const std::string& prefix);

}  // namespace lockstep::host
