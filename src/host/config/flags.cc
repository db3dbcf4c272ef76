#include "host/config/flags.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>

#include "host/config/config_check.h"
#include "host/config/flag_kinds.h"
#include "host/os/address.h"

namespace lockstep::host {

namespace {

using namespace flag_kinds;

constexpr std::uint64_t kMemoryMin = 16u << 20;

Trouble set_max_memory(Config& config, Text value) {
  const auto bytes = parse_number(value);
  if (!bytes) return not_a_number(value);
  if (*bytes < kMemoryMin) return "must be at least 16777216 (16 MiB)";
  config.max_memory = *bytes;
  return {};
}

Trouble set_compression(Config& config, Text value) {
  const auto parsed = parse_boolean(value);
  if (!parsed) return not_boolean(value);
  if (!*parsed)
    config.notes.emplace_back(
        "-compress-snap-transport=false has no effect: images of the database are always sent "
        "compressed");
  return {};
}

Trouble set_probe_address(Config& config, Text value) {
  const bool port_alone = value.starts_with(':') || parse_number(value).has_value();
  config.http_probe_addr = value;
  if (port_alone)
    config.http_probe_addr.insert(0, value.starts_with(':') ? "localhost" : "localhost:");
  return {};
}

Trouble set_join(Config& config, Text value) {
  config.join.clear();
  while (!value.empty()) {
    const std::size_t comma = std::min(value.find(','), value.size());
    Text each = value.substr(0, comma);
    value.remove_prefix(std::min(comma + 1, value.size()));
    while (each.starts_with(' ')) each.remove_prefix(1);
    while (each.ends_with(' ')) each.remove_suffix(1);
    if (!each.empty()) config.join.emplace_back(each);
  }
  return {};
}

Trouble set_log_level(Config& config, Text value) {
  constexpr std::array<std::pair<Text, LogLevel>, 4> kLevels{{{"DEBUG", LogLevel::debug},
                                                              {"INFO", LogLevel::info},
                                                              {"WARN", LogLevel::warning},
                                                              {"ERROR", LogLevel::error}}};
  std::string upper(value);
  for (char& c : upper) c = static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c);
  for (const auto& [name, level] : kLevels) {
    if (name != upper) continue;
    config.raft_log_level = level;
    return {};
  }
  return fmt::format("\"{}\" is none of DEBUG, INFO, WARN, ERROR", value);
}

Trouble set_log_format(Config& config, Text value) {
  if (value != "text" && value != "json")
    return fmt::format("\"{}\" is neither text nor json", value);
  config.log_json = value == "json";
  return {};
}

const std::vector<Flag>& flags() {
  static const Flag kHeartbeat =
      duration("raft-heartbeat-timeout",
               "silence of the leader after which a follower asks for an election; the leader is "
               "heard six times as often",
               &Config::raft_heartbeat_timeout);
  static const std::vector<Flag> kFlags{
      text("node-id", "id",
           "name of this node: unique in the cluster, never changed (default: the "
           "advertised Raft address)",
           &Config::node_id),
      text("http-addr", "host:port", "where the HTTP API listens", &Config::http_addr),
      text("http-adv-addr", "host:port", "HTTP address that others are told (default: -http-addr)",
           &Config::http_adv_addr),
      text("http-allow-origin", "origin", "value of Access-Control-Allow-Origin (default: none)",
           &Config::http_allow_origin),
      text("auth", "file",
           "JSON file of users and what each may do; read again on SIGHUP (default: everybody may "
           "do everything)",
           &Config::auth),
      text("audit-log", "file",
           "gets a line for each refused login, backup, load, and change of members, leadership or "
           "settings; opened again on SIGHUP (default: none)",
           &Config::audit_log),
      text("http-cert", "file",
           "certificate of the HTTP API in PEM, which is HTTPS then: it takes nothing else",
           &Config::http_cert),
      text("http-key", "file", "its key", &Config::http_key),
      text("http-ca-cert", "file",
           "who signs the certificates of clients, and those of nodes that -join names by https "
           "(default: whom this machine trusts)",
           &Config::http_ca_cert),
      boolean("http-verify-client", "let in only clients with a certificate that is signed so",
              &Config::http_verify_client),
      text("http-verify-common-name", "name",
           "and only those whose certificate has this Common Name",
           &Config::http_verify_common_name),
      text("http-unix-socket", "path",
           "serves the HTTP API at this Unix socket too, always in plain HTTP (default: none)",
           &Config::http_unix_socket),
      {"http-probe-addr", "host:port",
       "answers GET /readyz in plain HTTP, and nothing else; a port alone means localhost "
       "(default: nowhere)",
       set_probe_address, [](const Config&) { return std::string(); }},
      text("raft-addr", "host:port", "where other nodes reach this one", &Config::raft_addr),
      text("raft-adv-addr", "host:port", "Raft address that others are told (default: -raft-addr)",
           &Config::raft_adv_addr),
      text("node-cert", "file",
           "certificate that this node shows to others, in PEM: links between nodes are encrypted "
           "then, and all of a cluster need one",
           &Config::node_cert),
      text("node-key", "file", "its key", &Config::node_key),
      text("node-ca-cert", "file",
           "who signs the certificates of other nodes (default: whom this machine trusts)",
           &Config::node_ca_cert),
      boolean("node-no-verify", "connect to other nodes whatever certificate they show",
              &Config::node_no_verify),
      boolean("node-verify-client", "let in only nodes with a certificate that is signed so",
              &Config::node_verify_client),
      text("node-verify-server-name", "name",
           "that other nodes' certificates are for (default: the host they are reached at)",
           &Config::node_verify_server_name),
      text("node-verify-common-name", "name",
           "let in only nodes whose certificate has this Common Name",
           &Config::node_verify_common_name),
      text("cluster-secret-file", "file",
           "in place of certificates, a secret that all nodes of a cluster have: a line of 32 "
           "characters at least, or two while it is changed",
           &Config::cluster_secret_file),
      {"join", "list",
       "comma-separated members to join through: Raft addresses host:port or HTTP "
       "addresses http://host:port (default: form a cluster of one)",
       set_join, [](const Config&) { return std::string(); }},
      text("join-as", "user",
           "who of the -auth file this node is when it joins or leaves the cluster",
           &Config::join_as),
      number("join-attempts", "rounds over the -join list before giving up",
             &Config::join_attempts),
      duration("join-interval", "pause between these rounds", &Config::join_interval),
      number("bootstrap-expect",
             "form a cluster of n new voters by itself, once all of them are there: those that "
             "-join names, and this one if it is not among them; must be the same on all of them "
             "(default: join only)",
             &Config::bootstrap_expect),
      duration("bootstrap-expect-timeout",
               "how long to wait for that before the node ends with exit code 1",
               &Config::bootstrap_expect_timeout),
      boolean("raft-non-voter", "join as a read replica: it receives the data, but has no vote",
              &Config::non_voter),
      boolean(
          "fk",
          "a cluster that this node founds enforces SQLite foreign keys (later: POST /settings)",
          &Config::foreign_keys),
      boolean("allow-mixed-sql",
              "be let in though the cluster settled on another version of SQLite or of this "
              "program: for upgrades only, since replicas may come to differ",
              &Config::allow_mixed_sql),
      kHeartbeat,
      alias("raft-timeout", kHeartbeat),
      duration("raft-election-timeout",
               "how long a candidate waits for votes; the larger of both timeouts is used for both",
               &Config::raft_election_timeout),
      duration("raft-apply-timeout",
               "how long a write waits for its entry to be applied before the answer is unknown",
               &Config::raft_apply_timeout),
      {"raft-log-level", "level", "DEBUG, INFO, WARN or ERROR", set_log_level,
       [](const Config&) { return std::string("INFO"); }},
      {"log-format", "text|json", "how lines of the log look", set_log_format,
       [](const Config&) { return std::string("text"); }},
      patience("slow-query",
               "time after which a request for SQL is reported in the log, with how it begins",
               &Config::slow_query),
      number("raft-snap",
             "entries after which a snapshot becomes the base of the log; behind it a quarter more "
             "than that is kept for slow followers",
             &Config::raft_snap),
      number(
          "raft-snap-wal-size",
          "bytes of SQLite's write-ahead file after which a snapshot moves it into the database; "
          "0: never for that reason",
          &Config::raft_snap_wal_size),
      duration("raft-snap-int",
               "how often a snapshot is made for its own sake, if anything is newer than the last",
               &Config::raft_snap_interval),
      duration(
          "scrub-int",
          "in which time everything in the data folder is read once, to find and mend what the "
          "disk has lost; 0: never",
          &Config::scrub_interval),
      number(
          "db-wal-max-size",
          "bytes of SQLite's write-ahead file beyond which reads and transfers that hold it back "
          "are ended; at twice that, writes are refused",
          &Config::db_wal_max_size),
      number("write-queue-capacity",
             "queued writes (POST /db/execute?queue) that may wait; others wait for their answer",
             &Config::write_queue_capacity),
      number("write-queue-batch-size", "queued writes that become one entry of the log",
             &Config::write_queue_batch_size),
      duration("write-queue-timeout",
               "how long the first of them waits for others; 0: until there are as many as that",
               &Config::write_queue_timeout),
      boolean("write-queue-tx", "of a queued write all statements take effect, or none",
              &Config::write_queue_tx),
      {"max-memory", "bytes",
       "memory for the requests, reads and answers of all clients together (default: a quarter of "
       "the machine's, at least 256 MiB)",
       set_max_memory, [](const Config&) { return std::string(); }},
      {"compress-snap-transport", "", "accepted; images of the database are always sent compressed",
       set_compression, [](const Config&) { return std::string("true"); }},
      positive(duration("cluster-connect-timeout",
                        "how long one attempt to connect to another node may take",
                        &Config::cluster_connect_timeout),
               &Config::cluster_connect_timeout),
      idle("raft-commit-timeout", "duration", "followers hear of a commit with the next heartbeat"),
      idle("db-max-ro-conns", "number", "the number of readers follows that of the processors"),
      switched_off("raft-leader-lease-timeout"),
      switched_off("auto-vacuum-int"),
      switched_off("auto-optimize-int"),
      boolean("raft-shutdown-stepdown", "a leader that is stopped hands leadership on first",
              &Config::raft_shutdown_stepdown),
      boolean("raft-remove-shutdown", "stop when this node is removed from the cluster",
              &Config::raft_remove_shutdown),
      boolean("raft-cluster-remove-shutdown",
              "a node that is stopped leaves the cluster first; if it cannot, the exit code is 1",
              &Config::raft_cluster_remove_shutdown),
      patience("raft-reap-node-timeout",
               "silence after which the leader removes a voter from the cluster",
               &Config::raft_reap_node_timeout),
      patience("raft-reap-read-only-node-timeout",
               "silence after which the leader removes a read replica from the cluster",
               &Config::raft_reap_read_only_node_timeout),
  };
  return kFlags;
}

// rqlite's other flags, between blanks.
constexpr Text kUnsupported =
    " extensions-path cdc-config otlp-endpoint otlp-interval otlp-insecure "
    "otlp-no-verify otlp-ca-cert otlp-cert otlp-key auto-backup auto-restore "
    "disco-mode disco-key disco-config "
    "cpu-profile mem-profile trace-profile "
    "on-disk-path http-no-verify ";

std::unexpected<Error> unknown(Text name) {
  const bool rqlite = kUnsupported.find(fmt::format(" {} ", name)) != Text::npos;
  if (rqlite) return fail(Errc::invalid, fmt::format("flag -{} is not supported yet", name));
  return fail(Errc::invalid, fmt::format("unknown flag -{} (-h lists all flags)", name));
}

bool is_flag(Text argument) {
  return argument.size() > 1 && argument.starts_with('-');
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
  const auto flag = std::ranges::find(flags(), name, &Flag::name);
  if (flag == flags().end()) return unknown(name);
  // As in Go, a boolean never takes the next argument: that may be the data folder.
  if (!value && flag->argument.empty()) value = "true";
  if (!value && at == arguments.size())
    return fail(Errc::invalid, fmt::format("flag -{} needs a value", name));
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
  while (at < arguments.size() && is_flag(arguments[at]) && arguments[at] != "--")
    TRY(take_flag(arguments, at, line));
  if (line.want != Want::run) return line;
  if (at < arguments.size() && arguments[at] == "--") ++at;
  line.config.data_folder = at < arguments.size() ? arguments[at++] : Text(fallback.data_folder);
  if (line.config.data_folder.empty())
    return fail(Errc::invalid, "data directory path is required");
  if (at < arguments.size()) {
    const Text extra = arguments[at];
    if (is_flag(extra))
      return fail(Errc::invalid,
                  fmt::format("flags must come before the data directory: {}", extra));
    return fail(Errc::invalid, fmt::format("more than one data directory: {}", extra));
  }
  advertise(fallback.host, line.config.http_addr, line.config.http_adv_addr);
  advertise(fallback.host, line.config.raft_addr, line.config.raft_adv_addr);
  TRY(check_config(line.config));
  return line;
}

std::string help_text() {
  std::string help =
      "lockstepd: a node of a replicated SQLite database with rqlite's HTTP API\n\n"
      "Usage: lockstepd [flags] <data directory>\n"
      "       lockstepd run [flags] [data directory]   in a container: what is not said comes "
      "from\n"
      "           NODE_ID, HTTP_ADDR, HTTP_ADV_ADDR, RAFT_ADDR, RAFT_ADV_ADDR, DATA_DIR, "
      "ENABLE_FK,\n"
      "           START_DELAY, or else from the machine's name\n"
      "       lockstepd probe [path] [[https://][user:password@]host:port]   asks a node for "
      "/readyz, or for\n"
      "           path; exit code 0 if it answers that it is well. Over HTTPS it heeds "
      "-http-ca-cert,\n"
      "           -http-cert and -http-key, or -insecure\n"
      "       lockstepd import FOLDER|FILE DATA        makes a data folder with the rows of "
      "rqlite, "
      "or of\n"
      "           a SQLite file (import -h)\n\nFlags:\n";
  const auto out = std::back_inserter(help);
  const Config defaults;
  for (const Flag& each : flags()) {
    fmt::format_to(out, "  -{} {}\n      {}", each.name, each.argument, each.meaning);
    const std::string shown = each.show(defaults);
    if (!shown.empty()) fmt::format_to(out, " (default {})", shown);
    help += '\n';
  }
  help += "  -version\n      print the version and exit\n  -h, -help\n      print this and exit\n";
  return help;
}

}  // namespace lockstep::host
