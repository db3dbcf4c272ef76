#include "host/config/flags.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>

#include "host/config/config_check.h"
#include "host/config/flag_kinds.h"
#include "host/config/flag_table.h"
#include "host/os/address.h"
#include "sql/util/sql_text.h"

namespace lockstep::host {

namespace {

using namespace flag_kinds;

const Flag* find_flag(Text name) {
  for (const FlagGroup& group : flag_groups())
    for (const Flag& flag : group.flags)
      if (flag.name == name) return &flag;
  return nullptr;
}

// rqlite's other flags, between blanks.
constexpr Text kUnsupported =
    " otlp-endpoint otlp-interval otlp-insecure "
    "otlp-no-verify otlp-ca-cert otlp-cert otlp-key "
    "cpu-profile mem-profile trace-profile "
    "on-disk-path http-no-verify ";

std::unexpected<Error> unknown(Text name) {
  if (name.starts_with("otlp-"))
    return fail(Errc::invalid,
                fmt::format("flag -{} is not supported: Lockstep does not push OTLP. Let the "
                            "collector's Prometheus receiver scrape /metrics instead",
                            without_credentials(name)));
  const bool rqlite = kUnsupported.find(fmt::format(" {} ", name)) != Text::npos;
  if (rqlite) return fail(Errc::invalid, fmt::format("flag -{} is not supported yet", name));
  return fail(Errc::invalid,
              fmt::format("unknown flag -{} (-h lists all flags)", without_credentials(name)));
}

bool is_flag(Text argument) {
  return argument.size() > 1 && argument.starts_with('-');
}

// `argument` without its dashes and its value.
Text name_of_flag(Text argument) {
  argument.remove_prefix(argument.starts_with("--") ? 2 : 1);
  return argument.substr(0, argument.find('='));
}

// Catches `-fk true`, where `true` would be taken for the data directory. As the last argument it
// may be the name of an existing one, which check_data_directory() decides.
Status check_detached_boolean(Text name, std::span<const Text> rest, CommandLine& line) {
  if (rest.empty()) return {};
  const std::string word = sql::to_lower(rest.front());
  std::optional<bool> meant = parse_boolean(word);
  if (word == "yes" || word == "on") meant = true;
  if (word == "no" || word == "off") meant = false;
  if (!meant) return {};
  const std::string advice =
      fmt::format("a boolean flag takes its value after \"=\": write -{}={}", name, *meant);
  if (rest.size() > 1) return fail(Errc::invalid, fmt::format("flag -{}: {}", name, advice));
  line.data_doubt = advice;
  line.config.notes.push_back(
      fmt::format("using \"{}\" as the data directory; if it was meant for -{}, {}", rest.front(),
                  name, advice));
  return {};
}

bool is_local_only(const std::string& listen_address) {
  const auto address = parse_host_port(listen_address);
  return address && (address->host == "localhost" || address->host == "::1" ||
                     address->host.starts_with("127."));
}

// An empty value turns a flag off. For the flags that protect a port, it more likely comes from an
// unset variable, as in -auth "$USERS".
Status check_empty_protection(const std::set<Text>& given, const Config& config) {
  struct Protection {
    Text flag;
    bool is_off;
    const std::string& address;
  };
  const bool has_no_node_keys = config.node_cert.empty() && config.cluster_secret_file.empty();
  const std::array<Protection, 4> protections{
      {{"auth", config.auth.empty(), config.http_addr},
       {"http-cert", config.http_cert.empty(), config.http_addr},
       {"node-cert", has_no_node_keys, config.raft_addr},
       {"cluster-secret-file", has_no_node_keys, config.raft_addr}}};
  for (const auto& [flag, is_off, address] : protections) {
    if (!given.contains(flag) || !is_off || is_local_only(address)) continue;
    return fail(Errc::invalid, fmt::format("flag -{}: the value is empty, which would leave {} "
                                           "unprotected; name a file, or remove the flag",
                                           flag, address));
  }
  return {};
}

// Reads the flag at `at` and moves behind what it took.
Status take_flag(std::span<const Text> arguments, std::size_t& at, CommandLine& line) {
  Text name = arguments[at++];
  name.remove_prefix(name.starts_with("--") ? 2 : 1);
  const std::size_t equals = name.find('=');
  std::optional<Text> value;
  if (equals != Text::npos) value = name.substr(equals + 1);
  name = name.substr(0, equals);
  if (name == "h" || name == "help" || name == "version") {
    if (line.want == Want::run) line.want = name == "version" ? Want::version : Want::help;
    return {};
  }
  const Flag* const flag = find_flag(name);
  if (flag == nullptr) return unknown(name);
  // As in Go, a boolean never takes the next argument: that may be the data folder.
  if (!value && flag->argument.empty()) {
    value = "true";
    TRY(check_detached_boolean(name, arguments.subspan(at), line));
  }
  if (!value && at == arguments.size())
    return fail(Errc::invalid, fmt::format("flag -{} needs a value", name));
  // An unset variable leaves a flag without its value, and the next flag must not vanish into it.
  if (!value && is_flag(arguments[at]) && find_flag(name_of_flag(arguments[at])) != nullptr)
    return fail(Errc::invalid, fmt::format("flag -{} needs a value, but the flag -{} follows it",
                                           name, name_of_flag(arguments[at])));
  if (!value) value = arguments[at++];
  if (const auto trouble = flag->set(line.config, *value))
    return fail(Errc::invalid, fmt::format("flag -{}: {}", name, *trouble));
  return {};
}

// Others cannot reach a node at "every interface": they are told the machine's name.
void advertise(const std::string& host, const std::string& bound, std::string& advertised) {
  const auto address = parse_host_port(bound);
  if (host.empty() || !advertised.empty() || !address || !is_wildcard(*address)) return;
  advertised = to_string(HostPort{.host = host, .port = address->port});
}

}  // namespace

Result<CommandLine> parse_command_line(std::span<const Text> arguments, const Fallback& fallback) {
  CommandLine line;
  std::size_t at = 0;
  std::set<Text> given;
  while (at < arguments.size() && is_flag(arguments[at]) && arguments[at] != "--") {
    given.insert(name_of_flag(arguments[at]));
    TRY(take_flag(arguments, at, line));
  }
  if (line.want != Want::run) return line;
  if (at > 0 && at < arguments.size() &&
      (arguments[at - 1].ends_with(',') || arguments[at].starts_with(',')))
    line.data_doubt = "it seems to continue the list before it, which must have no spaces";
  if (at < arguments.size() && arguments[at] == "--") ++at;
  line.config.data_folder = at < arguments.size() ? arguments[at++] : Text(fallback.data_folder);
  if (line.config.data_folder.empty())
    return fail(Errc::invalid, "data directory path is required");
  if (at < arguments.size()) {
    const std::string extra = (is_flag(arguments[at]) && arguments[at].contains('='))
                                  ? std::string(arguments[at].substr(0, arguments[at].find('=')))
                                  : without_credentials(arguments[at]);
    if (is_flag(extra))
      return fail(Errc::invalid,
                  fmt::format("flags must come before the data directory: {}", extra));
    return fail(Errc::invalid, fmt::format("more than one data directory: \"{}\" and \"{}\"; flags "
                                           "come first, and a -join list has no spaces",
                                           without_credentials(line.config.data_folder), extra));
  }
  advertise(fallback.host, line.config.http_addr, line.config.http_adv_addr);
  advertise(fallback.host, line.config.raft_addr, line.config.raft_adv_addr);
  TRY(check_config(line.config));
  TRY(check_empty_protection(given, line.config));
  return line;
}

}  // namespace lockstep::host
