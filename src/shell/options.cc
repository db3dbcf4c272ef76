#include "shell/options.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <span>

#include "base/duration.h"
#include "base/version.h"
#include "client/password.h"
#include "client/url.h"
#include "shell/util/input_file.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

// What the flags say before it is put together.
struct Line {
  Options options;
  std::string host = "127.0.0.1";
  std::string port = "4001";
  std::string others;
  std::string password_file;
  bool names_host = false;      // by -H or -p
  bool names_scheme = false;    // by -s
  std::optional<bool> https{};  // what a scheme has said
};

using Set = Status (*)(Line&, const std::string& value);

struct Flag {
  std::string_view letter, name;
  std::string_view argument;  // "" for a switch
  std::string_view meaning;
  Set set;
};

// Also of an address. All nodes are asked over the same.
Status use_scheme(Line& line, bool https) {
  if (line.https.value_or(https) != https)
    return fail(Errc::invalid, "all nodes must use the same scheme, http or https");
  line.https = line.options.nodes.https = https;
  return {};
}
Status set_scheme(Line& line, const std::string& value) {
  line.names_scheme = true;
  if (value != "http" && value != "https") return fail(Errc::invalid, "must be http or https");
  return use_scheme(line, value == "https");
}
Status set_host(Line& line, const std::string& value) {
  line.names_host = true;
  line.host = value;
  return {};
}
Status set_port(Line& line, const std::string& value) {
  line.names_host = true;
  line.port = value;
  return {};
}
Status set_prefix(Line& line, const std::string& value) {
  std::string& prefix = line.options.nodes.prefix;
  prefix = value.starts_with('/') ? value : '/' + value;
  while (prefix.ends_with('/')) prefix.pop_back();
  return {};
}
Status set_user(Line& line, const std::string& value) {
  if (value.empty()) return fail(Errc::invalid, "must be USER or USER:PASSWORD");
  line.options.nodes.credentials = value;
  return {};
}
Status set_timeout(Line& line, const std::string& value) {
  TRY_ASSIGN(line.options.settings.timeout, parse_duration(value));
  line.options.settings.has_timeout = true;
  return {};
}
Status set_level(Line& line, const std::string& value) {
  for (const char* known : {"none", "weak", "linearizable", "strong", "auto"}) {
    if (!same_word(value, known)) continue;
    line.options.settings.level = known;
    return {};
  }
  return fail(Errc::invalid, "must be none, weak, linearizable, strong or auto");
}
Status set_mode(Line& line, const std::string& value) {
  const auto mode = parse_mode(value);
  if (!mode) return fail(Errc::invalid, "must be one of " + all_modes());
  line.options.settings.look.mode = *mode;
  return {};
}

constexpr Flag kFlags[] = {
    {"a", "alternatives", "HOST:PORT,...", "nodes to fail over to",
     [](Line& line, const std::string& value) -> Status {
       line.others = value;
       return {};
     }},
    {"s", "scheme", "SCHEME", "http or https (default http)", set_scheme},
    {"H", "host", "HOST", "host or URL of a node (default 127.0.0.1)", set_host},
    {"p", "port", "PORT", "HTTP port of the node (default 4001)", set_port},
    {"P", "prefix", "PATH", "prefix of every URL path", set_prefix},
    {"i", "insecure", "", "do not verify the node's TLS certificate",
     [](Line& line, const std::string&) -> Status {
       line.options.nodes.tls.verify = false;
       return {};
     }},
    {"c", "ca-cert", "FILE", "PEM certificate of the nodes' CA (default: the system's CAs)",
     [](Line& line, const std::string& value) -> Status {
       line.options.nodes.tls.ca_file = expand_home(value);
       return {};
     }},
    {"d", "client-cert", "FILE", "PEM client certificate for mutual TLS",
     [](Line& line, const std::string& value) -> Status {
       line.options.nodes.tls.cert_file = expand_home(value);
       return {};
     }},
    {"k", "client-key", "FILE", "PEM private key of the client certificate",
     [](Line& line, const std::string& value) -> Status {
       line.options.nodes.tls.key_file = expand_home(value);
       return {};
     }},
    {"u", "user", "USER[:PASSWORD]", "credentials for HTTP basic authentication", set_user},
    {"F", "password-file", "FILE", "read the password of -u USER from this file",
     [](Line& line, const std::string& value) -> Status {
       line.password_file = expand_home(value);
       return {};
     }},
    {"t", "http-timeout", "DURATION",
     "how long to wait for data; 0 waits forever (default 30s; no limit for SQL)", set_timeout},
    {"e", "execute", "SQL", "run SQL or a dot-command and exit; repeatable; implies -b",
     [](Line& line, const std::string& value) -> Status {
       line.options.execute.push_back(value);
       line.options.settings.bail = true;
       return {};
     }},
    {"m", "mode", "MODE", "output format: column, box, markdown, csv, tabs, list, line, json",
     set_mode},
    {"l", "level", "LEVEL",
     "read consistency: none, weak, linearizable, strong, auto (default weak)", set_level},
    {"b", "bail", "", "stop at the first error, with exit code 1",
     [](Line& line, const std::string&) -> Status {
       line.options.settings.bail = true;
       return {};
     }},
    {"v", "version", "", "print the version and exit",
     [](Line& line, const std::string&) -> Status {
       line.options.version = true;
       return {};
     }},
    {"h", "help", "", "print this help and exit",
     [](Line& line, const std::string&) -> Status {
       line.options.help = true;
       return {};
     }},
};

// A URL, "host:port" or "host".
Result<HostPort> parse_node(std::string_view text, Line& line, const std::string& port = "4001") {
  TRY_ASSIGN(client::NodeUrl url, client::parse_node_url(text, port));
  if (url.https) TRY(use_scheme(line, *url.https));
  client::NodesOptions& nodes = line.options.nodes;
  if (nodes.credentials.empty()) nodes.credentials = url.credentials;
  if (nodes.prefix.empty()) nodes.prefix = url.path;
  if (url.query.empty()) return std::move(url.address);
  if (!url.query.starts_with("level=") || !set_level(line, url.query.substr(6)))
    return fail(Errc::invalid, "the only parameter that a node's URL may have is level=LEVEL");
  return std::move(url.address);
}

Status add_nodes(std::string_view list, Line& line, const std::string& port = "4001") {
  std::vector<HostPort>& into = line.options.nodes.hosts;
  for (const std::string_view one : client::split_node_list(list)) {
    TRY_ASSIGN(HostPort node, parse_node(one, line, port));
    if (std::ranges::find(into, node) == into.end()) into.push_back(std::move(node));
  }
  return {};
}

// [scheme:]//host[:port]
Status use_host_variable(Line& line, std::string_view value) {
  const std::size_t slashes = value.find("//");
  if (slashes == std::string_view::npos)
    return fail(Errc::invalid, "RQLITE_HOST must be [http:|https:]//HOST[:PORT]");
  if (value.starts_with("https:")) TRY(use_scheme(line, true));
  TRY_ASSIGN(const HostPort node, parse_node(value.substr(slashes + 2), line));
  line.host = node.host;
  line.port = std::to_string(node.port);
  return {};
}

// Files that are no good are found before anybody is asked anything.
Status check_tls(const client::NodesOptions& nodes) {
  const tls::Settings& tls = nodes.tls;
  if (tls.cert_file.empty() != tls.key_file.empty())
    return fail(Errc::invalid, "a client certificate needs both -d CERTIFICATE and -k KEY");
  if (nodes.https && !(tls.cert_file + tls.ca_file).empty()) TRY(tls::Context::open(tls));
  return {};
}

// Reads the flag at `at` and moves behind what it took.
Status take_flag(std::span<const std::string> arguments, std::size_t& at, Line& line) {
  std::string_view name = arguments[at++];
  name.remove_prefix(name.starts_with("--") ? 2 : 1);
  const std::size_t equals = name.find('=');
  std::optional<std::string> value;
  if (equals != std::string_view::npos) value = name.substr(equals + 1);
  name = name.substr(0, equals);
  const auto flag = std::ranges::find_if(
      kFlags, [&](const Flag& each) { return each.letter == name || each.name == name; });
  // What follows a colon may be a password, as in -ubob:secret.
  const std::string shown = '-' + std::string(name.substr(0, name.find(':')));
  if (flag == std::end(kFlags))
    return fail(Errc::invalid, "unknown flag " + shown + " (-h lists all flags)");
  if (flag->argument.empty() && value)
    return fail(Errc::invalid, "flag " + shown + " takes no value");
  if (!flag->argument.empty() && !value) {
    if (at == arguments.size()) return fail(Errc::invalid, "flag " + shown + " needs a value");
    value = arguments[at++];
  }
  const Status set = flag->set(line, value.value_or(""));
  if (!set) return fail(Errc::invalid, "flag " + shown + ": " + set.error().text);
  return {};
}

}  // namespace

Result<Options> parse_options(std::string_view program, const std::vector<std::string>& arguments,
                              const std::string& host_variable) {
  Line line;
  line.options.settings.rqlite = program == "rqlite";
  std::string list;
  for (std::size_t at = 0; at < arguments.size();) {
    if (arguments[at].size() > 1 && arguments[at].starts_with('-')) {
      TRY(take_flag(arguments, at, line));
      if (line.options.help || line.options.version) return std::move(line.options);
    } else if (list.empty()) {
      list = arguments[at++];
    } else {
      return fail(Errc::invalid, "unexpected argument \"" +
                                     client::without_password(arguments[at]) +
                                     "\"; separate nodes with commas, and give SQL with -e");
    }
  }
  if (!line.names_host && !line.names_scheme && list.empty() && !host_variable.empty())
    TRY(use_host_variable(line, host_variable));
  TRY(add_nodes(list, line));
  const bool v6 =
      std::ranges::count(line.host, ':') > 1 && line.host.find_first_of("[/@") == std::string::npos;
  if (list.empty() || line.names_host)
    TRY(add_nodes(v6 ? '[' + line.host + ']' : line.host, line, line.port));
  TRY(add_nodes(line.others, line));
  if (line.options.nodes.hosts.empty()) return fail(Errc::invalid, "the list of nodes is empty");
  TRY(check_tls(line.options.nodes));
  std::string& credentials = line.options.nodes.credentials;
  TRY_ASSIGN(credentials, client::complete_credentials(credentials, line.password_file));
  return std::move(line.options);
}

std::string usage(std::string_view program) {
  std::string text =
      std::string(program) + ": a shell for Lockstep and rqlite\n\nusage: " + std::string(program) +
      " [flags] [NODE,NODE...]    NODE is HOST[:PORT] or a URL\n       " + std::string(program) +
      " import SOURCE DATA_DIR    create a data directory from an rqlite data directory or a "
      "SQLite file\n       " +
      std::string(program) +
      " restore --archive FILE ... search, verify or restore an archive\n       " +
      std::string(program) + " certs DIR [NAME...]       create certificates for TLS\n       " +
      std::string(program) + " run ... -- COMMAND        run a SQLite program on a cluster\n\n";
  for (const Flag& each : kFlags) {
    std::string flag = "  -" + std::string(each.letter) + ", --" + std::string(each.name) + ' ' +
                       std::string(each.argument);
    flag.resize(std::max<std::size_t>(flag.size() + 1, 36), ' ');
    text += flag + std::string(each.meaning) + '\n';
  }
  return text + R"(
Without -e, statements and dot-commands are read from standard input; .help lists the commands.
RQLITE_HOST=[https:]//HOST:PORT selects the node if the command line does not.
Without -F, the password of -u USER is $LOCKSTEP_PASSWORD, or is asked for on a terminal.
Exit code: 0 on success, 1 if a script or -e had an error or no node is reachable, 2 for a usage error.
)";
}

std::string version_line(std::string_view program) {
  if (program == "rqlite")
    return std::string("Version ") + kVersion + ", commit " + kCommit +
           ", built on unknown (Lockstep)\n";
  return version_text("lockstep");
}

}  // namespace lockstep::shell
