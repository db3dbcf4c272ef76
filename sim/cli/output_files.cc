#include "sim/cli/output_files.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace lockstep::sim {

Status make_output_directory(std::string_view flag, const std::string& path) {
  std::error_code problem;
  std::filesystem::create_directories(path, problem);
  if (!problem) return {};
  return fail(Errc::io,
              fmt::format("{}: cannot create the directory {}: {}", flag, path, problem.message()));
}

Status write_output_file(std::string_view flag, const std::string& path, std::string_view text) {
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  if (file) return {};
  return fail(Errc::io, fmt::format("{}: cannot write {}: {}", flag, path, std::strerror(errno)));
}

}  // namespace lockstep::sim
