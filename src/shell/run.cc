#include "shell/run.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string_view>

#include "client/stream/database_paths.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr const char* kRunUsage =
    R"(Runs a program that uses the system's SQLite library, with its database on a cluster.

usage: %s run --database PATH=ADDRESSES [--local PATTERN] -- COMMAND...
  --database PATH=ADDRESSES  opening PATH connects to this cluster; can be repeated
  --local PATTERN            other files that the program may write, on this machine; can be repeated

ADDRESSES is HOST:PORT,HOST:PORT...[?OPTION=VALUE&...], and its hosts default to $LOCKSTEP_URLS.
The options are user, tls, ca_file, cert_file, key_file, timeout, node_timeout, foreign_keys,
server_functions and ignore_authorizer. The user's password is $LOCKSTEP_PASSWORD.
The exit code is the command's, 2 for a wrong setting, or 126 or 127 if the command cannot be run.
)";

// The first two are the values of the library's variables.
struct RunOptions {
  std::string databases;
  std::string local;
  char** command = nullptr;
  bool wants_help = false;
};

std::string environment_value(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

// The command may change its directory before it loads the library.
Result<std::string> absolute_path_of(const std::string& path) {
  std::error_code error;
  std::string absolute = std::filesystem::absolute(path, error);
  if (error)
    return fail(Errc::invalid, "cannot resolve the path \"" + path + "\": " + error.message());
  return absolute;
}

Result<std::string> database_entry(const std::string& value) {
  const std::string name = value.substr(0, value.find('='));
  if (name.empty() || name.contains("://"))
    return fail(
        Errc::invalid,
        "--database must start with the path that the program opens, as in app.db=localhost:4001");
  std::string addresses = name == value ? "" : value.substr(name.size() + 1);
  if (name == value || addresses.starts_with('?'))
    addresses.insert(0, environment_value("LOCKSTEP_URLS"));
  if (addresses.empty())
    return fail(Errc::invalid,
                "--database has no addresses. Write PATH=ADDRESSES, as in app.db=localhost:4001");
  if (const auto list = client::parse_address_list(addresses); !list)
    return fail(Errc::invalid, "--database: " + list.error().text);
  TRY_ASSIGN(const std::string path, absolute_path_of(name));
  if (path.contains('='))
    return fail(
        Errc::invalid,
        "the path " + path + " has an equals sign. Name it through a symbolic link that has none");
  return path + '=' + client::with_absolute_files(addresses);
}

Status add_entry(std::string& list, const Result<std::string>& entry) {
  TRY(entry);
  if (entry->find_first_of(client::kEntrySeparators) != std::string::npos)
    return fail(Errc::invalid,
                "a path, an address or a pattern has a semicolon or a line break. Repeat the "
                "option to give several");
  list += (list.empty() ? "" : ";") + *entry;
  return {};
}

Result<RunOptions> parse_run_options(char** arguments) {
  RunOptions options;
  while (*arguments != nullptr && **arguments == '-') {
    const std::string argument = *arguments++;
    if (argument == "--") break;
    options.wants_help = argument == "-h" || argument == "--help";
    if (options.wants_help) return options;
    const std::string name = argument.substr(0, argument.find('='));
    if (name != "--database" && name != "--local")
      return fail(Errc::invalid,
                  "unknown option " + name + ". The options are --database and --local");
    if (name == argument &&
        (*arguments == nullptr || std::string_view(*arguments).starts_with("--")))
      return fail(Errc::invalid, name + " needs a value");
    const std::string value = name == argument ? *arguments++ : argument.substr(name.size() + 1);
    if (name == "--database") {
      TRY(add_entry(options.databases, database_entry(value)));
    } else {
      TRY(add_entry(options.local, value.starts_with('*') ? value : absolute_path_of(value)));
    }
  }
  if (options.databases.empty())
    return fail(Errc::invalid,
                "no database was given. Add --database PATH=ADDRESSES, or see --help");
  if (*arguments == nullptr) return fail(Errc::invalid, "no command was given. Put it after --");
  options.command = arguments;
  return options;
}

Result<std::string> library_folder() {
  std::error_code error;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", error);
  std::string folder = program.parent_path().parent_path() / "lib/lockstep";
  if (error || ::access((folder + "/libsqlite3.so.0").c_str(), R_OK) != 0)
    return fail(Errc::not_found, "cannot find " + folder +
                                     "/libsqlite3.so.0. Install the folder lib together with bin, "
                                     "or in a checkout run `ci/build lockstep-library`");
  if (folder.find_first_of(":;$") != std::string::npos)
    return fail(Errc::invalid,
                "LD_LIBRARY_PATH cannot name " + folder +
                    ". Install Lockstep in a folder without a colon, a semicolon or a dollar sign");
  return folder;
}

// Finds each mistake that the library would report, because some drivers hide its messages.
Status prepare_environment(const RunOptions& options) {
  TRY_ASSIGN(const auto paths, client::parse_database_paths(options.databases, options.local));
  TRY_ASSIGN(std::string folders, library_folder());
  for (const client::DatabasePath& database : paths.databases) {
    TRY(client::cluster_options(database.addresses, environment_value("LOCKSTEP_PASSWORD")));
    TRY(client::prepare_directory(database.path));
  }
  if (const std::string others = environment_value("LD_LIBRARY_PATH"); !others.empty())
    folders += ':' + others;
  if (::setenv("LD_LIBRARY_PATH", folders.c_str(), 1) != 0 ||
      ::setenv(client::kDatabasesVariable, options.databases.c_str(), 1) != 0 ||
      ::setenv(client::kLocalVariable, options.local.c_str(), 1) != 0)
    return fail(Errc::io, std::string("cannot set the environment: ") + std::strerror(errno));
  return {};
}

}  // namespace

int run_command(const std::string& program, char** arguments) {
  const auto report = [&](const std::string& text, int code) {
    std::fprintf(stderr, "%s run: %s\n", program.c_str(), harmless_line(text).c_str());
    return code;
  };
  const Result<RunOptions> options = parse_run_options(arguments);
  if (!options) return report(options.error().text, 2);
  if (options->wants_help) {
    std::printf(kRunUsage, program.c_str());
    return 0;
  }
  if (const Status prepared = prepare_environment(*options); !prepared)
    return report(prepared.error().text, 2);
  ::execvp(options->command[0], options->command);
  const int error = errno;
  return report(std::string("cannot run ") + options->command[0] + ": " + std::strerror(error),
                error == ENOENT ? 127 : 126);
}

}  // namespace lockstep::shell
