#include "base/version.h"

#include <fmt/format.h>

namespace lockstep {

bool asks_for_version(int argc, const char* const* argv) {
  if (argc < 2) return false;
  const std::string_view argument = argv[1];
  return argument == "-version" || argument == "--version";
}

std::string version_text(std::string_view program) {
  return fmt::format("{} {} (commit {})\n", program, kVersion, kCommit);
}

}  // namespace lockstep
