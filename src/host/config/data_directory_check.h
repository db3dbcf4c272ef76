// Keeps a mistyped setting from starting an empty node beside the real data. A node creates
// whatever directory it is given, so without this check the mistake looks like the loss of all
// data.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace lockstep::host {

// Whether `directory` is the data directory of a node.
bool holds_node(const std::string& directory);

// Fails with Errc::invalid if `directory` was probably not meant:
//  - `doubt` is not empty. It says why the command line suggests a mistake.
//  - The path has the marks of a comment, a quote or a variable that nothing has interpreted.
//  - A node's data is in its parent, in its subdirectory `data`, or in one of `usual_places`.
// A directory that holds a node always passes. So does an existing empty one, which is how an
// operator confirms the choice. The function only reads.
Status check_data_directory(const std::string& directory, const std::string& doubt,
                            std::vector<std::string> usual_places);

}  // namespace lockstep::host
