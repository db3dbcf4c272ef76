#include "host/undo/undo_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <ranges>

#include "base/duration.h"
#include "client/password.h"
#include "client/url.h"
#include "restore/undo/undo_text.h"

namespace lockstep::host {
namespace {

using restore::shell_word;

struct UndoFlag {
  std::string_view name;
  std::string_view letter = {};
  bool has_value = true;
  bool is_for_connection = false;  // Its value, if it has one, is a path.
};

constexpr std::array kUndoFlags = {
    UndoFlag{.name = "cluster"},
    UndoFlag{.name = "undo-commit"},
    UndoFlag{.name = "table"},
    UndoFlag{.name = "column"},
    UndoFlag{.name = "only"},
    UndoFlag{.name = "changed-rows"},
    UndoFlag{.name = "wait"},
    UndoFlag{.name = "extensions-path"},
    UndoFlag{.name = "all-requests", .has_value = false},
    UndoFlag{.name = "yes", .has_value = false},
    UndoFlag{.name = "dry-run", .has_value = false},
    UndoFlag{.name = "user", .letter = "u"},
    UndoFlag{.name = "password-file", .letter = "F", .is_for_connection = true},
    UndoFlag{.name = "ca-cert", .letter = "c", .is_for_connection = true},
    UndoFlag{.name = "client-cert", .letter = "d", .is_for_connection = true},
    UndoFlag{.name = "client-key", .letter = "k", .is_for_connection = true},
    UndoFlag{.name = "insecure", .letter = "i", .has_value = false, .is_for_connection = true}};

std::unexpected<Error> wrong_undo_usage(const std::string& what) {
  return fail(Errc::invalid, what + "; see lockstep restore --cluster NODE -h");
}

// Returns "" for an argument that is no flag.
std::string_view flag_name_of(std::string_view argument) {
  if (!argument.starts_with('-')) return "";
  argument.remove_prefix(argument.starts_with("--") ? 2 : 1);
  return argument.substr(0, argument.find('='));
}

// Null for an argument that parse_restore_options() has to check.
const UndoFlag* undo_flag_of(std::string_view argument) {
  const std::string_view name = flag_name_of(argument);
  const auto* const found = std::ranges::find_if(kUndoFlags, [name](const UndoFlag& flag) {
    return flag.name == name || (!name.empty() && flag.letter == name);
  });
  return found == kUndoFlags.end() ? nullptr : found;
}

Status add_cluster_nodes(std::string_view list, client::NodesOptions& nodes) {
  for (const std::string_view text : client::split_node_list(list)) {
    const auto parsed = client::parse_node_url(text, "4001");
    // A wrong split may have taken a part of the password for an address.
    if (!parsed && list.contains('@'))
      return wrong_undo_usage(fmt::format(
          "--cluster {} is not a list of addresses; give the credentials with --user instead",
          client::without_password(list)));
    TRY_ASSIGN(const client::NodeUrl url, parsed);
    if (!nodes.hosts.empty() && url.https.value_or(nodes.https) != nodes.https)
      return wrong_undo_usage("all nodes must use the same scheme, http or https");
    if (!url.query.empty()) return wrong_undo_usage("the URL of a node must have no parameters");
    nodes.https = url.https.value_or(nodes.https);
    if (nodes.credentials.empty()) nodes.credentials = url.credentials;
    if (nodes.prefix.empty()) nodes.prefix = url.path;
    nodes.hosts.push_back(url.address);
  }
  return {};
}

Status set_commit(const std::string& value, UndoOptions& options) {
  if (options.commit) return wrong_undo_usage("--undo-commit takes one commit at a time");
  std::uint64_t& index = options.commit.emplace().value;
  const char* const end = value.data() + value.size();
  const auto parsed = std::from_chars(value.data(), end, index);
  if (parsed.ec == std::errc() && parsed.ptr == end && index > 0) return {};
  return wrong_undo_usage("--undo-commit needs an INDEX that --events lists, such as 1042");
}

Status add_kind(const std::string& value, restore::ChangeSelection& selection) {
  using Kind = restore::ChangeKind;
  for (const Kind kind : {Kind::inserted, Kind::updated, Kind::deleted}) {
    if (value != to_string(kind)) continue;
    selection.kinds.insert(kind);
    return {};
  }
  return wrong_undo_usage("--only must be inserted, updated or deleted");
}

Status set_undo_option(std::string_view name, const std::string& value, UndoOptions& options) {
  if (name == "cluster") return add_cluster_nodes(value, options.nodes);
  if (name == "undo-commit") return set_commit(value, options);
  if (name == "only") return add_kind(value, options.selection);
  if (name == "table") options.selection.tables.push_back(value);
  if (name == "column") options.selection.columns.push_back(value);
  if (name == "password-file") options.password_file = value;
  if (name == "extensions-path") options.extensions_path = value;
  if (name == "all-requests") options.all_requests = true;
  if (name == "yes") options.yes = true;
  if (name == "dry-run") options.dry_run = true;
  if (name == "ca-cert") options.nodes.tls.ca_file = value;
  if (name == "client-cert") options.nodes.tls.cert_file = value;
  if (name == "client-key") options.nodes.tls.key_file = value;
  if (name == "insecure") options.nodes.tls.verify = false;
  if (name == "user") {
    if (value.empty()) return wrong_undo_usage("--user must be USER or USER:PASSWORD");
    options.nodes.credentials = value;
  }
  if (name == "changed-rows") {
    if (value != "keep" && value != "revert")
      return wrong_undo_usage("--changed-rows must be keep or revert");
    options.changed_rows =
        value == "keep" ? restore::ChangedRows::keep : restore::ChangedRows::revert;
  }
  if (name == "wait") {
    const auto wait = parse_duration(value);
    if (!wait || *wait == Duration::zero())
      return wrong_undo_usage("--wait needs a duration, such as 5m");
    options.wait = *wait;
  }
  return {};
}

Status check_undo_options(const UndoOptions& options) {
  const RestoreOptions& restore = options.restore;
  if (options.nodes.hosts.empty()) return wrong_undo_usage("--cluster needs the address of a node");
  if (!restore.latest && !restore.point.index && !restore.point.time)
    return wrong_undo_usage("--cluster needs --undo-commit, --to-time, --to-index or --latest");
  const restore::ChangeSelection& selection = options.selection;
  if (!options.commit && !(selection.columns.empty() && selection.kinds.empty()))
    return wrong_undo_usage("--column and --only need --undo-commit");
  if (!options.commit && options.all_requests)
    return wrong_undo_usage("--all-requests needs --undo-commit");
  if (options.commit && options.changed_rows == restore::ChangedRows::revert)
    return wrong_undo_usage(
        "--undo-commit overwrites no later write, so --changed-rows must be keep");
  if (!options.commit && selection.tables.empty() &&
      options.changed_rows != restore::ChangedRows::refuse)
    return wrong_undo_usage("--changed-rows needs --table or --undo-commit");
  if (options.nodes.tls.cert_file.empty() != options.nodes.tls.key_file.empty())
    return wrong_undo_usage("a client certificate needs both --client-cert and --client-key");
  return {};
}

std::string absolute_path(std::string_view path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error ? std::string(path) : absolute.string();
}

// The shell passes its own name on to lockstepd. If that is a path, it may not be in $PATH.
std::string program_word(bool needs_shell) {
  std::filesystem::path program = program_invocation_name;
  if (needs_shell) program.replace_filename("lockstep");
  return shell_word(program.has_parent_path() ? absolute_path(program.string()) : program.string());
}

// Without a password, the command finds it in the same place again, or asks for it.
std::string user_flag(const std::string& credentials) {
  if (credentials.empty()) return "";
  const std::size_t colon = credentials.find(':');
  // Scripts written for release 0.3.0 pass the password to the printed command in $PASSWORD.
  const char* const variable = std::getenv("PASSWORD");
  const bool is_in_variable = variable != nullptr && credentials.substr(colon + 1) == variable;
  return " --user " + shell_word(credentials.substr(0, colon)) +
         (is_in_variable ? ":\"$PASSWORD\"" : "");
}

std::string node_flags(const UndoOptions& options) {
  const client::NodesOptions& nodes = options.nodes;
  std::string list;
  for (const HostPort& host : nodes.hosts)
    list += fmt::format("{}{}{}{}", list.empty() ? "" : ",",
                        nodes.https            ? "https://"
                        : nodes.prefix.empty() ? ""
                                               : "http://",
                        to_string(host), nodes.prefix);
  if (options.password_file.empty()) return shell_word(list) + user_flag(nodes.credentials);
  return shell_word(list) + " --user " +
         shell_word(nodes.credentials.substr(0, nodes.credentials.find(':')));
}

// The commit takes the place of the point, which parse_restore_options() requires.
Status add_point_for_commit(std::vector<std::string_view>& others) {
  for (const std::string_view argument : others) {
    const std::string_view name = flag_name_of(argument);
    if (name == "to-index" || name == "to-time" || name == "latest" || name == "history")
      return wrong_undo_usage(fmt::format("--undo-commit does not go with --{}", name));
  }
  others.insert(others.begin(), "--latest");
  return {};
}

std::string archive_command(const UndoOptions& options, const std::vector<std::string>& arguments) {
  std::string command = fmt::format("{} restore --archive {}", program_word(false),
                                    shell_word(absolute_path(options.restore.archive)));
  for (const std::string& argument : arguments) command += ' ' + shell_word(argument);
  return command;
}

}  // namespace

std::string extract_command(const UndoOptions& options, const std::string& history, LogIndex index,
                            const std::string& file) {
  return archive_command(
      options, {"--history", history, "--to-index", to_string(index), absolute_path(file)});
}

std::string restore_command(const UndoOptions& options, const std::vector<std::string>& arguments) {
  std::string command = archive_command(options, arguments);
  std::string extensions;
  for (const auto path : std::views::split(options.extensions_path, ','))
    if (!path.empty())
      extensions += (extensions.empty() ? "" : ",") + absolute_path({path.begin(), path.end()});
  if (!extensions.empty()) command += " --extensions-path " + shell_word(extensions);
  return command + " --cluster " + options.connection_flags;
}

std::string load_command(const UndoOptions& options, const std::string& file) {
  const std::string path = absolute_path(file);
  const char quote = path.contains('"') ? '\'' : '"';
  return fmt::format("{} {} -e {}", program_word(true), options.connection_flags,
                     shell_word(fmt::format(".restore {0}{1}{0}", quote, path)));
}

bool names_cluster(std::span<const std::string_view> arguments) {
  return std::ranges::any_of(arguments, [](std::string_view argument) {
    const UndoFlag* const flag = undo_flag_of(argument);
    return flag != nullptr &&
           (flag->name == "cluster" || flag->name == "table" || flag->name == "undo-commit");
  });
}

std::string_view undo_usage() {
  return R"(lockstep restore --cluster: undoes a mistake in a running cluster, from its archive

usage: lockstep restore --archive FILE --undo-commit INDEX --cluster NODE [flags]
       lockstep restore --archive FILE --to-time TIME --cluster NODE [flags]
       lockstep restore --archive FILE --to-index INDEX --cluster NODE [flags]

--undo-commit reverses one commit and keeps all later writes. With --to-time or --to-index, the whole
database goes back to that point, or with --table some tables do. The command shows what will change
and asks for confirmation. Afterwards it prints the command that undoes it. It needs room in $TMPDIR
for four copies of the database and for the changed rows as SQL text.

  --cluster NODE,...        any nodes of the cluster, as HOST[:PORT] or URLs
  --undo-commit INDEX       reverse the row changes of the commit at this INDEX of --events
  --table NAME              bring back only this table or view, and the rows that its deletions
                            removed by cascade; with --undo-commit, reverse only the changes of
                            this table; repeatable
  --column [TABLE.]NAME     with --undo-commit: reverse only the updates of this column; repeatable
  --only KIND               with --undo-commit: only inserted, updated or deleted rows; repeatable
  --changed-rows CHOICE     with --table: keep or revert the rows that have other values now;
                            with --undo-commit: keep skips the rows that cannot be reverted
  --all-requests            with --undo-commit: accept that the commit holds several requests
  --dry-run                 show what would change, and change nothing
  --yes                     do not ask; required without a terminal
  --history PREFIX          use this history; required if it belongs to another cluster
  --wait DURATION           how long to wait for a leader, or for the archive (default 1m)
  --extensions-path PATHS   the SQLite extensions that the schema needs, as for lockstepd
  -u, --user USER           a user with the permissions status, query and load; also USER:PASSWORD
  -F, --password-file FILE  read the password from this file (default: $LOCKSTEP_PASSWORD, or ask)
  -c, --ca-cert FILE        PEM certificate of the nodes' CA
  -d, --client-cert FILE    PEM client certificate for mutual TLS
  -k, --client-key FILE     PEM private key of the client certificate
  -i, --insecure            do not verify the nodes' certificates

Exit code: 0 on success; 1 if nothing was changed; 2 for wrong arguments; 3 if the outcome is
unknown; 4 if the cluster was changed, but its last writes before that may not be recoverable.
)";
}

Result<UndoOptions> parse_undo_options(std::span<const std::string_view> arguments) {
  UndoOptions options;
  // The cluster takes the place of the output file.
  std::vector<std::string_view> others = {"cluster"};
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view argument = arguments[i];
    if (argument == "-h" || argument == "--help" || argument == "-help") {
      options.restore.help = true;
      return options;
    }
    const UndoFlag* const flag = undo_flag_of(argument);
    if (flag == nullptr) {
      others.push_back(argument);
      continue;
    }
    const std::size_t equals = argument.find('=');
    const bool is_joined = equals != std::string_view::npos;
    if (is_joined && !flag->has_value)
      return wrong_undo_usage(fmt::format("--{} takes no value", flag->name));
    if (!is_joined && flag->has_value && ++i == arguments.size())
      return wrong_undo_usage(fmt::format("--{} needs a value", flag->name));
    const std::string value(is_joined ? argument.substr(equals + 1) : arguments[i]);
    TRY(set_undo_option(flag->name, value, options));
    if (flag->is_for_connection)
      options.connection_flags += fmt::format(
          " --{}{}", flag->name, flag->has_value ? ' ' + shell_word(absolute_path(value)) : "");
  }
  if (options.commit) TRY(add_point_for_commit(others));
  TRY_ASSIGN(options.restore, parse_restore_options(others));
  options.earlier = {.point = options.restore.point, .history = options.restore.history};
  TRY(check_undo_options(options));
  std::string& credentials = options.nodes.credentials;
  TRY_ASSIGN(credentials, client::complete_credentials(credentials, options.password_file));
  options.connection_flags.insert(0, node_flags(options));
  return options;
}

}  // namespace lockstep::host
