#include "host/config/flag_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <utility>

namespace lockstep::host {
namespace {

using namespace flag_kinds;

constexpr std::uint64_t kMemoryMin = 16u << 20;

Trouble set_max_memory(Config& config, Text value) {
  if (auto trouble = size({}, {}, &Config::max_memory).set(config, value)) return trouble;
  if (config.max_memory < kMemoryMin) return "must be at least 16777216 (16 MiB)";
  return {};
}

Trouble set_compression(Config& config, Text value) {
  const auto parsed = parse_boolean(value);
  if (!parsed) return not_boolean(value);
  if (!*parsed)
    config.notes.emplace_back(
        "-compress-snap-transport=false has no effect: snapshots are always sent compressed");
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
  // Checked before the list is split, because a password may contain a comma.
  if (value.contains('@'))
    return "an address must not contain a user name or password; put the user in the -auth file "
           "and name it with -join-as";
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
  return fmt::format("\"{}\" is not one of DEBUG, INFO, WARN, ERROR", value);
}

Trouble set_log_format(Config& config, Text value) {
  if (value != "text" && value != "json")
    return fmt::format("\"{}\" is neither text nor json", value);
  config.log_json = value == "json";
  return {};
}

// A flag with a parser of its own. `shown` is the default for the help, or "".
Flag custom(Text name, Text argument, Text meaning, Trouble (*set)(Config&, Text), Text shown) {
  return with_default({name, argument, std::string(meaning), set, {}}, shown);
}

std::vector<Flag> address_flags() {
  return {
      with_default(text("node-id", "id",
                        "ID of this node. It must be unique in the cluster and must never change.",
                        &Config::node_id),
                   "the advertised Raft address"),
      text("http-addr", "host:port", "Listen address of the HTTP API.", &Config::http_addr),
      with_default(
          text("http-adv-addr", "host:port", "HTTP address advertised to clients and other nodes.",
               &Config::http_adv_addr),
          "-http-addr"),
      text("raft-addr", "host:port", "Listen address for connections from other nodes.",
           &Config::raft_addr),
      with_default(text("raft-adv-addr", "host:port", "Raft address advertised to other nodes.",
                        &Config::raft_adv_addr),
                   "-raft-addr"),
      text("http-unix-socket", "path",
           "Also serve the HTTP API, without TLS, on a Unix socket at this absolute path.",
           &Config::http_unix_socket),
      custom("http-probe-addr", "host:port",
             "Extra listen address that serves only GET /readyz, without TLS. A port alone means "
             "localhost.",
             set_probe_address, ""),
      text("http-allow-origin", "origin", "Value of the CORS header Access-Control-Allow-Origin.",
           &Config::http_allow_origin),
      text("namespace", "name",
           "Name that libSQL's x-namespace header may have, besides default. A cluster has one "
           "database, so a request for any other name is refused.",
           &Config::namespace_name),
  };
}

std::vector<Flag> membership_flags() {
  return {
      custom("join", "list",
             "Comma-separated members to join through, as Raft addresses (host:port) or HTTP URLs. "
             "Without it or -disco-mode, a new node bootstraps a single-node cluster.",
             set_join, ""),
      text("join-as", "user",
           "User in the -auth file whose credentials this node presents to join or leave the "
           "cluster.",
           &Config::join_as),
      number("join-attempts", "Number of passes over the -join list before the node exits.",
             &Config::join_attempts),
      duration("join-interval", "Delay between join attempts.", &Config::join_interval),
      number("bootstrap-expect",
             "Bootstrap a new cluster once this many voters are running. DNS discovery or -join "
             "must list them all, though -join may omit this node. Use the same value on each. 0 "
             "disables it.",
             &Config::bootstrap_expect),
      duration("bootstrap-expect-timeout",
               "Time to wait for those voters before the node exits with code 1.",
               &Config::bootstrap_expect_timeout),
      text("disco-mode", "mode",
           "Find the other nodes through dns, dns-srv, etcd-kv or consul-kv instead of -join.",
           &Config::disco_mode),
      text("disco-config", "json",
           "Settings of that mode, as a JSON object or the name of a file that holds one.",
           &Config::disco_config),
      text("disco-key", "name", "Prefix of the key in etcd or Consul. Each cluster needs its own.",
           &Config::disco_key),
      boolean("raft-non-voter",
              "Join as a read replica, which receives all data but does not vote.",
              &Config::non_voter),
      boolean("allow-mixed-sql", "Has no effect: members may always use different SQLite versions.",
              &Config::allow_mixed_sql),
      duration("shutdown-delay",
               "Time for which a stopping node keeps serving while /readyz returns 503, so that "
               "load balancers can drain it.",
               &Config::shutdown_delay),
      boolean("raft-shutdown-stepdown", "Transfer leadership before shutting down.",
              &Config::raft_shutdown_stepdown),
      boolean("raft-remove-shutdown", "Shut down when this node is removed from the cluster.",
              &Config::raft_remove_shutdown),
      boolean("raft-cluster-remove-shutdown",
              "Leave the cluster at shutdown. The exit code is 1 if that fails.",
              &Config::raft_cluster_remove_shutdown),
      patience("raft-reap-node-timeout",
               "Time without contact after which the leader removes a voter.",
               &Config::raft_reap_node_timeout),
      patience("raft-reap-read-only-node-timeout",
               "Time without contact after which the leader removes a read replica.",
               &Config::raft_reap_read_only_node_timeout),
  };
}

std::vector<Flag> client_security_flags() {
  return {
      text("auth", "file",
           "JSON file of users and permissions, reloaded on SIGHUP. Without it, every request is "
           "allowed.",
           &Config::auth),
      text("audit-log", "file",
           "File that records refused logins, backups, restores, cancelled statements, and "
           "changes of membership, leadership and settings. Reopened on SIGHUP.",
           &Config::audit_log),
      text("http-cert", "file",
           "PEM certificate of the HTTP API. The port then accepts only HTTPS.",
           &Config::http_cert),
      text("http-key", "file", "PEM private key for -http-cert.", &Config::http_key),
      with_default(
          text("http-ca-cert", "file",
               "PEM CA certificates for verifying clients, and the https:// addresses in -join.",
               &Config::http_ca_cert),
          "the system trust store"),
      boolean("http-verify-client", "Require a trusted client certificate (mutual TLS).",
              &Config::http_verify_client),
      text("http-verify-common-name", "name",
           "Require this Common Name in client certificates. Needs -http-verify-client.",
           &Config::http_verify_common_name),
  };
}

std::vector<Flag> peer_security_flags() {
  return {
      text("cluster-secret-file", "file",
           "Shared secret that authenticates and encrypts connections between nodes, instead of "
           "certificates: one line of at least 32 characters, or two during rotation.",
           &Config::cluster_secret_file),
      text("node-cert", "file",
           "PEM certificate for TLS between nodes. Set it on all nodes or on none.",
           &Config::node_cert),
      text("node-key", "file", "PEM private key for -node-cert.", &Config::node_key),
      with_default(text("node-ca-cert", "file", "PEM CA certificates for verifying other nodes.",
                        &Config::node_ca_cert),
                   "the system trust store"),
      boolean("node-verify-client",
              "Require a trusted certificate from nodes that connect (mutual TLS).",
              &Config::node_verify_client),
      text("node-verify-common-name", "name",
           "Require this Common Name from nodes that connect. Needs -node-verify-client.",
           &Config::node_verify_common_name),
      with_default(text("node-verify-server-name", "name",
                        "Host name expected in the certificates of other nodes.",
                        &Config::node_verify_server_name),
                   "the host of the node's Raft address"),
      boolean("node-no-verify",
              "Do not verify the certificates of the nodes that this node connects to.",
              &Config::node_no_verify),
  };
}

std::vector<Flag> timeout_flags() {
  const Flag heartbeat = duration(
      "raft-heartbeat-timeout",
      "Time without leader contact before a follower starts an election. Heartbeats are sent at "
      "one sixth of this. If -raft-election-timeout is larger, that is the timeout.",
      &Config::raft_heartbeat_timeout);
  return {
      heartbeat,
      alias("raft-timeout", heartbeat),
      duration("raft-election-timeout",
               "Time that a candidate waits for votes. If -raft-heartbeat-timeout is larger, that "
               "is the timeout.",
               &Config::raft_election_timeout),
      duration("raft-apply-timeout",
               "Time that a write, once executed, waits to be committed and applied. After that "
               "the client is told that the outcome is unknown.",
               &Config::raft_apply_timeout),
      duration("write-timeout",
               "Time after which the leader rolls back a write request that is still running. 0 "
               "means no limit.",
               &Config::write_timeout),
      duration("transaction-idle-timeout",
               "Time without a request after which the leader suspends or rolls back an "
               "interactive transaction that blocks other writes. 0 means no limit.",
               &Config::transaction_idle_timeout),
      duration("transaction-timeout",
               "Time after its first write at which an interactive transaction is rolled back. 0 "
               "means no limit.",
               &Config::transaction_timeout),
      positive(
          duration("cluster-connect-timeout", "Timeout of one attempt to connect to another node.",
                   &Config::cluster_connect_timeout),
          &Config::cluster_connect_timeout),
  };
}

std::vector<Flag> storage_flags() {
  return {
      boolean("fk",
              "Enforce foreign keys in a cluster that this node bootstraps. POST /settings changes "
              "it later.",
              &Config::foreign_keys),
      text(
          "extensions-path", "paths",
          "SQLite extensions to load: a comma-separated list of shared libraries, directories, and "
          "zip or tar.gz archives. Give every node the same extensions.",
          &Config::extensions_path),
      text("cdc-config", "value",
           "Capture changes for GET /db/changes: feed, or also send them to a URL or to stdout, or "
           "the name of a JSON file with these settings. Give it to every voter.",
           &Config::cdc_config),
      number("raft-snap",
             "Number of new Raft log entries that triggers a snapshot. Log compaction keeps 1.25 "
             "times this many entries for slow followers.",
             &Config::raft_snap),
      size("raft-snap-wal-size",
           "Size of SQLite's WAL that triggers a snapshot. 0 disables this trigger.",
           &Config::raft_snap_wal_size),
      duration("raft-snap-int", "Interval of periodic snapshots, taken if there are new entries.",
               &Config::raft_snap_interval),
      duration("scrub-int",
               "Period in which all stored data is read once to detect and repair corruption. 0 "
               "disables scrubbing.",
               &Config::scrub_interval),
      size("db-wal-max-size",
           "Size of SQLite's WAL above which reads and transfers that block a "
           "checkpoint are cancelled. At twice this size, writes are refused.",
           &Config::db_wal_max_size),
      boolean("db-no-mmap",
              "Read every database page with a system call, instead of copying it from a "
              "memory mapping.",
              &Config::db_no_mmap),
      custom("max-memory", "size",
             "Memory budget for the requests, reads and responses of all clients together.",
             set_max_memory,
             "a quarter of the machine's or cgroup's memory; below 1 GiB, half of it, at most 256 "
             "MiB"),
      with_default(
          number("http-threads",
                 "Number of threads that serve HTTP connections under load. At most 64 are "
                 "started. 0 chooses the default.",
                 &Config::http_threads),
          "three quarters of the CPUs, at most 8; none with one or two CPUs"),
  };
}

std::vector<Flag> backup_flags() {
  return {
      text("auto-backup", "file",
           "JSON file that configures periodic backups to a directory, S3 or Google Cloud Storage.",
           &Config::auto_backup),
      text("auto-restore", "file",
           "JSON file that names a backup, which a new cluster loads before it accepts writes.",
           &Config::auto_restore),
      text("archive", "file",
           "JSON file that names a directory or bucket to which the leader archives every "
           "transaction, for point-in-time recovery.",
           &Config::archive),
      duration("auto-vacuum-int", "Interval at which the leader runs VACUUM. 0 means never.",
               &Config::auto_vacuum_interval),
      duration("auto-optimize-int",
               "Interval at which the leader runs PRAGMA optimize. 0 means never.",
               &Config::auto_optimize_interval),
  };
}

std::vector<Flag> queue_flags() {
  return {
      number("write-queue-capacity",
             "Maximum number of requests in the queue of POST /db/execute?queue. Further requests "
             "wait for space.",
             &Config::write_queue_capacity),
      number("write-queue-batch-size", "Maximum number of queued requests in one transaction.",
             &Config::write_queue_batch_size),
      duration("write-queue-timeout",
               "Time after which an incomplete batch is written. With 0, a batch waits until it is "
               "full.",
               &Config::write_queue_timeout),
      boolean("write-queue-tx", "Run each queued request as a transaction.",
              &Config::write_queue_tx),
  };
}

std::vector<Flag> logging_flags() {
  return {
      custom("raft-log-level", "level",
             "Minimum level of Raft log messages: DEBUG, INFO, WARN or ERROR.", set_log_level,
             "INFO"),
      custom("log-format", "text|json", "Format of the log on standard error.", set_log_format,
             "text"),
      patience("slow-query",
               "Log SQL requests that take at least this long, with their first 500 bytes, "
               "and the figures of statements that run or hold the writer for this long.",
               &Config::slow_query),
      boolean("statement-stats", "Keep statistics of SQL statements for GET /top.",
              &Config::statement_stats),
  };
}

std::vector<Flag> compatibility_flags() {
  return {
      custom("compress-snap-transport", "",
             "Accepted for compatibility with rqlite; snapshots are always sent compressed.",
             set_compression, "true"),
      idle("raft-commit-timeout", "duration",
           "followers learn of a commit with the next heartbeat"),
      idle("cdc-as", "user", "the progress of change data capture is replicated without a login"),
      idle("http-pprof", "", "there are no Go profiles; use perf record -g -p PID"),
      idle("db-max-ro-conns", "number",
           "the number of read connections depends on the number of CPUs"),
      switched_off("raft-leader-lease-timeout"),
  };
}

}  // namespace

const std::vector<FlagGroup>& flag_groups() {
  static const std::vector<FlagGroup> kGroups{
      {"Identity and addresses", address_flags()},
      {"Membership", membership_flags()},
      {"Client security", client_security_flags()},
      {"Security between nodes", peer_security_flags()},
      {"Timeouts", timeout_flags()},
      {"Storage and memory", storage_flags()},
      {"Backup and maintenance", backup_flags()},
      {"Queued writes", queue_flags()},
      {"Logging", logging_flags()},
      {"Compatibility", compatibility_flags()},
  };
  return kGroups;
}

}  // namespace lockstep::host
