#include "host/undo/undo_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "base/duration.h"
#include "client/url.h"

namespace lockstep::host {
namespace {

struct UndoFlag {
  std::string_view name;
  std::string_view letter = {};
  bool has_value = true;
  bool is_for_connection = false;
};

constexpr std::array kUndoFlags = {
    UndoFlag{.name = "cluster"},
    UndoFlag{.name = "table"},
    UndoFlag{.name = "changed-rows"},
    UndoFlag{.name = "wait"},
    UndoFlag{.name = "extensions-path"},
    UndoFlag{.name = "yes", .has_value = false},
    UndoFlag{.name = "dry-run", .has_value = false},
    UndoFlag{.name = "user", .letter = "u"},
    UndoFlag{.name = "ca-cert", .letter = "c", .is_for_connection = true},
    UndoFlag{.name = "client-cert", .letter = "d", .is_for_connection = true},
    UndoFlag{.name = "client-key", .letter = "k", .is_for_connection = true},
    UndoFlag{.name = "insecure", .letter = "i", .has_value = false, .is_for_connection = true}};

std::unexpected<Error> wrong_undo_usage(const std::string& what) {
  return fail(Errc::invalid, what + "; see lockstep restore --cluster NODE -h");
}

// Null for an argument that parse_restore_options() has to check.
const UndoFlag* undo_flag_of(std::string_view argument) {
  if (!argument.starts_with('-')) return nullptr;
  argument.remove_prefix(argument.starts_with("--") ? 2 : 1);
  const std::string_view name = argument.substr(0, argument.find('='));
  const auto* const found = std::ranges::find_if(kUndoFlags, [name](const UndoFlag& flag) {
    return flag.name == name || (!name.empty() && flag.letter == name);
  });
  return found == kUndoFlags.end() ? nullptr : found;
}

Status add_cluster_nodes(std::string_view list, client::NodesOptions& nodes) {
  for (const std::string_view text : client::split_node_list(list)) {
    TRY_ASSIGN(const client::NodeUrl url, client::parse_node_url(text, "4001"));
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

Status set_undo_option(std::string_view name, const std::string& value, UndoOptions& options) {
  if (name == "cluster") return add_cluster_nodes(value, options.nodes);
  if (name == "table") options.tables.push_back(value);
  if (name == "extensions-path") options.extensions_path = value;
  if (name == "yes") options.yes = true;
  if (name == "dry-run") options.dry_run = true;
  if (name == "ca-cert") options.nodes.tls.ca_file = value;
  if (name == "client-cert") options.nodes.tls.cert_file = value;
  if (name == "client-key") options.nodes.tls.key_file = value;
  if (name == "insecure") options.nodes.tls.verify = false;
  if (name == "user") {
    if (!value.contains(':')) return wrong_undo_usage("--user must be USER:PASSWORD");
    options.nodes.credentials = value;
  }
  if (name == "changed-rows") {
    if (value != "keep" && value != "revert")
      return wrong_undo_usage("--changed-rows must be keep or revert");
    options.changed_rows = value == "keep" ? sql::ChangedRows::keep : sql::ChangedRows::revert;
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
    return wrong_undo_usage("--cluster needs --to-time, --to-index or --latest");
  if (options.tables.empty() && options.changed_rows != sql::ChangedRows::refuse)
    return wrong_undo_usage("--changed-rows needs --table");
  if (options.nodes.tls.cert_file.empty() != options.nodes.tls.key_file.empty())
    return wrong_undo_usage("a client certificate needs both --client-cert and --client-key");
  return {};
}

std::string node_flags(const client::NodesOptions& nodes) {
  std::string list;
  for (const HostPort& host : nodes.hosts)
    list += fmt::format("{}{}{}{}", list.empty() ? "" : ",",
                        nodes.https            ? "https://"
                        : nodes.prefix.empty() ? ""
                                               : "http://",
                        to_string(host), nodes.prefix);
  const std::string user = nodes.credentials.substr(0, nodes.credentials.find(':'));
  return shell_word(list) + (user.empty() ? "" : " --user " + shell_word(user) + ":\"$PASSWORD\"");
}

}  // namespace

std::string shell_word(std::string_view text) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@%";
  if (!text.empty() && text.find_first_not_of(kPlain) == std::string_view::npos)
    return std::string(text);
  std::string quoted = "'";
  for (const char c : text) c == '\'' ? quoted += "'\\''" : quoted += c;
  return quoted + '\'';
}

bool names_cluster(std::span<const std::string_view> arguments) {
  return std::ranges::any_of(arguments, [](std::string_view argument) {
    const UndoFlag* const flag = undo_flag_of(argument);
    return flag != nullptr && (flag->name == "cluster" || flag->name == "table");
  });
}

std::string_view undo_usage() {
  return R"(lockstep restore --cluster: undoes a mistake in a running cluster, from its archive

usage: lockstep restore --archive FILE --to-time TIME --cluster NODE [flags]
       lockstep restore --archive FILE --to-index INDEX --cluster NODE [flags]

Without --table, the whole database goes back to that point. The command shows what will change and
asks for confirmation. Afterwards it prints the command that undoes it. It needs room for three
copies of the database in $TMPDIR, and with --table for a fourth and for the rows as SQL text.

  --cluster NODE,...        any nodes of the cluster, as HOST[:PORT] or URLs
  --table NAME              bring back only this table or view, and the rows that its deletions
                            removed by cascade; keep all other writes; repeatable
  --changed-rows CHOICE     with --table: keep or revert the rows that have other values now
  --dry-run                 show what would change, and change nothing
  --yes                     do not ask; required without a terminal
  --history PREFIX          use this history; required if it belongs to another cluster
  --wait DURATION           how long to wait for a leader, or for the archive (default 1m)
  --extensions-path PATHS   the SQLite extensions that the schema needs, as for lockstepd
  -u, --user USER:PASSWORD  a user with the permissions status, query and load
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
      options.connection_flags +=
          fmt::format(" --{}{}", flag->name, flag->has_value ? ' ' + shell_word(value) : "");
  }
  TRY_ASSIGN(options.restore, parse_restore_options(others));
  TRY(check_undo_options(options));
  options.connection_flags.insert(0, node_flags(options.nodes));
  return options;
}

}  // namespace lockstep::host
