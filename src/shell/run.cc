#include "shell/run.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "client/paths/database_paths.h"
#include "client/paths/path_directory.h"
#include "client/paths/path_names.h"
#include "shell/run_environment.h"
#include "shell/run_marker.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr const char* kRunUsage =
    R"(Runs a program that uses the system's SQLite library, with its database on a cluster.

usage: %s run --file PATH=ADDRESSES [--local PATTERN] [--allow-copies] -- COMMAND...
  --file PATH=ADDRESSES      opening PATH connects to this cluster; can be repeated
  --database PATH=ADDRESSES  the same, but PATH becomes a directory, so tests such as -f are false
  --local PATTERN            other files that the program may write, on this machine; can be repeated
  --allow-copies             let programs read and copy PATH, although it holds no data

With --file, PATH is a small marker file that appears once the cluster has tables.
ADDRESSES is HOST:PORT,HOST:PORT...[?OPTION=VALUE&...], and its hosts default to $LOCKSTEP_URLS.
The options are user, tls, ca_file, cert_file, key_file, timeout, node_timeout, prefer_first,
foreign_keys, server_functions, ignore_authorizer, keep_tables and disposable. keep_tables refuses to
drop a table that has rows; use it for everything but migrations. With disposable, deleting PATH drops
all tables. The user's password is $LOCKSTEP_PASSWORD.
The exit code is the command's, 2 for a wrong setting, or 126 or 127 if the command cannot be run.
)";

struct RunOptions {
  client::PathVariables variables;
  char** command = nullptr;
  bool allows_copies = false;
  bool wants_help = false;
};

// The command may change its directory before it loads the library.
Result<std::string> absolute_path_of(const std::string& path) {
  std::error_code error;
  std::string absolute = std::filesystem::absolute(path, error);
  if (error)
    return fail(Errc::invalid, "cannot resolve the path \"" + path + "\": " + error.message());
  return absolute;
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

// The current directory has no symbolic links, but the shell's name for it may have, such as the
// link `current` that a deploy switches to its newest release.
void add_aliases(std::string& list, const std::string& given, const std::string& absolute) {
  client::DatabasePath names{.path = absolute, .addresses = {}};
  const std::string shells = environment_value("PWD") + '/' + given;
  if (!given.starts_with('/') && environment_value("PWD").starts_with('/') &&
      client::is_same_place(shells, absolute))
    names.add_alias(shells);
  names.add_resolved_aliases();
  // An alias that the variable cannot hold is left out.
  for (const std::string& alias : names.aliases)
    std::ignore = add_entry(list, absolute + '=' + alias);
}

Status add_database(client::PathVariables& variables, const std::string& option,
                    const std::string& value) {
  const std::string name = value.substr(0, value.find('='));
  if (name.empty() || name.contains("://"))
    return fail(
        Errc::invalid,
        option + " must start with the path that the program opens, as in app.db=localhost:4001");
  std::string addresses = name == value ? "" : value.substr(name.size() + 1);
  if (name == value || addresses.starts_with('?'))
    addresses.insert(0, environment_value("LOCKSTEP_URLS"));
  if (addresses.empty())
    return fail(Errc::invalid,
                option + " has no addresses. Write PATH=ADDRESSES, as in app.db=localhost:4001");
  if (const auto list = client::parse_address_list(addresses); !list)
    return fail(Errc::invalid, option + ": " + list.error().text);
  TRY_ASSIGN(const std::string path, absolute_path_of(name));
  if (path.contains('='))
    return fail(
        Errc::invalid,
        "the path " + path + " has an equals sign. Name it through a symbolic link that has none");
  add_aliases(variables.aliases, name, path);
  return add_entry(option == "--file" ? variables.files : variables.databases,
                   path + '=' + client::with_absolute_files(addresses));
}

Result<RunOptions> parse_run_options(char** arguments) {
  RunOptions options;
  while (*arguments != nullptr && **arguments == '-') {
    const std::string argument = *arguments++;
    if (argument == "--") break;
    options.wants_help = argument == "-h" || argument == "--help";
    if (options.wants_help) return options;
    if (argument == "--allow-copies") {
      options.allows_copies = true;
      continue;
    }
    const std::string name = argument.substr(0, argument.find('='));
    if (name == "--allow-copies") return fail(Errc::invalid, name + " takes no value");
    if (name != "--file" && name != "--database" && name != "--local")
      return fail(Errc::invalid,
                  "unknown option " + name +
                      ". The options are --file, --database, --local and --allow-copies");
    if (name == argument &&
        (*arguments == nullptr || std::string_view(*arguments).starts_with("--")))
      return fail(Errc::invalid, name + " needs a value");
    const std::string value = name == argument ? *arguments++ : argument.substr(name.size() + 1);
    if (name == "--local") {
      TRY(add_entry(options.variables.local,
                    value.starts_with('*') ? value : absolute_path_of(value)));
    } else {
      TRY(add_database(options.variables, name, value));
    }
  }
  if (options.variables.files.empty() && options.variables.databases.empty())
    return fail(Errc::invalid, "no database was given. Add --file PATH=ADDRESSES, or see --help");
  if (*arguments == nullptr) return fail(Errc::invalid, "no command was given. Put it after --");
  options.command = arguments;
  return options;
}

Status prepare_as_directory(const std::string& path, const client::ClusterTables::Warn& warn) {
  const bool is_new = ::access(path.c_str(), F_OK) != 0;
  TRY(client::prepare_directory(path));
  if (is_new)
    warn("created the directory " + path +
         ". Tests such as `[ -f PATH ]` are false for it, so a start script may set the database "
         "up again, and drop its tables. With --file in place of --database, the path is a file");
  return {};
}

// Finds each mistake that the library would report, because some drivers hide its messages.
Status prepare_paths(const client::DatabasePaths& paths, const client::ClusterTables::Warn& warn) {
  std::vector<client::ClusterOptions> clusters;
  for (const client::DatabasePath& database : paths.databases) {
    TRY_ASSIGN(clusters.emplace_back(),
               client::cluster_options(database.addresses, environment_value("LOCKSTEP_PASSWORD")));
    for (const client::DatabasePath& other : paths.databases)
      if (database.is_file && &other != &database &&
          client::is_same_place(database.path, other.path))
        return fail(Errc::invalid,
                    database.path + " and " + other.path + " are the same file. Give it only once");
  }
  for (std::size_t i = 0; const client::DatabasePath& database : paths.databases) {
    client::ClusterOptions& cluster = clusters[i++];
    TRY(database.is_file ? prepare_marker(database, std::move(cluster), warn)
                         : prepare_as_directory(database.path, warn));
  }
  return {};
}

Status prepare_run(const RunOptions& options, const client::ClusterTables::Warn& warn) {
  TRY_ASSIGN(const auto paths, client::parse_database_paths(options.variables));
  TRY(set_run_environment(options.variables, options.allows_copies));
  return prepare_paths(paths, warn);
}

}  // namespace

int run_command(const std::string& program, char** arguments) {
  const auto print = [&](const std::string& text) {
    std::fprintf(stderr, "%s run: %s\n", program.c_str(), harmless_line(text).c_str());
  };
  const auto report = [&](const std::string& text, int code) {
    print(text);
    return code;
  };
  const Result<RunOptions> options = parse_run_options(arguments);
  if (!options) return report(options.error().text, 2);
  if (options->wants_help) {
    std::printf(kRunUsage, program.c_str());
    return 0;
  }
  if (const Status prepared = prepare_run(*options, print); !prepared)
    return report(prepared.error().text, 2);
  ::execvp(options->command[0], options->command);
  const int error = errno;
  return report(std::string("cannot run ") + options->command[0] + ": " + std::strerror(error),
                error == ENOENT ? 127 : 126);
}

}  // namespace lockstep::shell
