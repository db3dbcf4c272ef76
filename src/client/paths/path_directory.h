// The directory that stands for a cluster at a PATH of `lockstep run --database`.
#pragma once

#include <string>

#include "base/result.h"

namespace lockstep::client {

// Makes `path` a directory with one file that explains it, unless it already is one. Another SQLite
// cannot open that, and reading, writing or deleting it as a file fails. A file in its place or
// inside it is refused and left alone. Hidden files inside it are ignored, except for databases.
Status prepare_directory(const std::string& path);

}  // namespace lockstep::client
