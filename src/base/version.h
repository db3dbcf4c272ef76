// The version and commit of this build, as -version prints them.
#pragma once

#include <string>
#include <string_view>

namespace lockstep {

// Such as "0.2.0-dev". The header X-Rqlite-Version carries it.
extern const char* const kVersion;
// The abbreviated Git commit, or "unknown" if the source tree does not record one.
extern const char* const kCommit;

// Whether the first argument of a command line is -version or --version.
bool asks_for_version(int argc, const char* const* argv);
// "PROGRAM VERSION (commit COMMIT)" and a newline.
std::string version_text(std::string_view program);

}  // namespace lockstep
