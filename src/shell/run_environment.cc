#include "shell/run_environment.h"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string_view>

namespace lockstep::shell {
namespace {

constexpr char kPreloadName[] = "liblockstep-preload.so";

// An empty value removes the variable.
Status set_variable(const char* name, const std::string& value) {
  if ((value.empty() ? ::unsetenv(name) : ::setenv(name, value.c_str(), 1)) == 0) return {};
  return fail(Errc::io, std::string("cannot set the environment: ") + std::strerror(errno));
}

std::string joined_by_colon(const std::string& first, const std::string& second) {
  return first.empty() || second.empty() ? first + second : first + ':' + second;
}

// Returns the folder of the libraries, which must have this one.
Result<std::string> folder_of_library(const std::string& name) {
  std::error_code error;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", error);
  std::string folder = program.parent_path().parent_path() / "lib/lockstep";
  if (error || ::access((folder + '/' + name).c_str(), R_OK) != 0)
    return fail(Errc::not_found, "cannot find " + folder + '/' + name +
                                     ". Install the folder lib together with bin, or in a checkout "
                                     "run `ci/build lockstep-library`");
  if (folder.find_first_of(":;$") != std::string::npos)
    return fail(Errc::invalid,
                "LD_LIBRARY_PATH cannot name " + folder +
                    ". Install Lockstep in a folder without a colon, a semicolon or a dollar sign");
  return folder;
}

std::string preloads_of_others() {
  const std::string all = environment_value("LD_PRELOAD");
  std::string others;
  for (const std::string_view each : client::split_list(all, ": "))
    if (!each.ends_with(kPreloadName)) others = joined_by_colon(others, std::string(each));
  return others;
}

Status add_preload() {
  TRY_ASSIGN(const std::string folder, folder_of_library(kPreloadName));
  // A space would split the path, so the dynamic linker must then search LD_LIBRARY_PATH.
  const std::string library = folder.contains(' ') ? kPreloadName : folder + '/' + kPreloadName;
  TRY(set_variable("LD_PRELOAD", joined_by_colon(preloads_of_others(), library)));
  // Without this, a program with the address sanitizer refuses to start behind another library.
  const std::string setting = "verify_asan_link_order=0";
  const std::string options = environment_value("ASAN_OPTIONS");
  if (options.contains(setting)) return {};
  return set_variable("ASAN_OPTIONS", joined_by_colon(options, setting));
}

}  // namespace

std::string environment_value(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

Status set_run_environment(const client::PathVariables& variables, bool allows_copies) {
  TRY_ASSIGN(const std::string folder, folder_of_library("libsqlite3.so.0"));
  TRY(set_variable("LD_LIBRARY_PATH",
                   joined_by_colon(folder, environment_value("LD_LIBRARY_PATH"))));
  TRY(set_variable(client::kFilesVariable, variables.files));
  TRY(set_variable(client::kDatabasesVariable, variables.databases));
  TRY(set_variable(client::kAliasesVariable, variables.aliases));
  TRY(set_variable(client::kLocalVariable, variables.local));
  if (allows_copies) return set_variable("LD_PRELOAD", preloads_of_others());
  return variables.files.empty() ? Status{} : add_preload();
}

}  // namespace lockstep::shell
