// Command line of lockstepd: rqlite's flag names in Go's style (-flag value, -flag=value, --flag),
// for every function that exists here. rqlite's other flags are known by name and refused by name,
// so that nobody believes in a setting that has no effect.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "base/time.h"

namespace lockstep::host {

struct Config {
  std::string data_folder;
  std::string node_id;  // "": the advertised Raft address
  std::string http_addr = "localhost:4001";
  std::string http_adv_addr;  // "": http_addr
  std::string http_allow_origin;
  std::string namespace_name = "default";
  std::string http_cert;     // "": plain HTTP
  std::string http_key;      // of that
  std::string http_ca_cert;  // "": whom the machine trusts
  bool http_verify_client = false;
  std::string http_verify_common_name;  // "": any
  std::string http_probe_addr;          // "": nowhere
  std::string http_unix_socket;         // a path; "": none
  std::string raft_addr = "localhost:4002";
  std::string raft_adv_addr;  // "": raft_addr
  std::string auth;           // file of users; "": everybody may do everything
  // Of the links between nodes; see host/config/node_keys.h.
  std::string node_cert;
  std::string node_key;
  std::string node_ca_cert;
  bool node_no_verify = false;
  bool node_verify_client = false;
  std::string node_verify_server_name;
  std::string node_verify_common_name;
  std::string cluster_secret_file;
  std::string audit_log;          // "": there is none
  std::vector<std::string> join;  // as written: "host:port" or "http://host:port"
  std::string join_as;            // the user that this node is for those; "": none
  std::uint64_t join_attempts = 5;
  Duration join_interval = seconds(3);
  std::uint64_t bootstrap_expect = 0;  // nodes that found the cluster together, with this one
  Duration bootstrap_expect_timeout = seconds(120);
  std::string disco_mode;  // See host/config/discovery_config.h for these three.
  std::string disco_key = "rqlite";
  std::string disco_config;
  bool non_voter = false;
  bool foreign_keys = false;
  std::string extensions_path;  // See host/extensions/extension_files.h.
  std::string cdc_config;       // See host/cdc/cdc_config.h.
  bool allow_mixed_sql = false;
  LogLevel raft_log_level = LogLevel::info;
  bool log_json = false;
  bool statement_stats = true;
  Duration slow_query{};  // 0: none is reported
  Duration raft_heartbeat_timeout = milliseconds(300);
  Duration raft_election_timeout = milliseconds(300);
  Duration raft_apply_timeout = seconds(10);
  Duration write_timeout = std::chrono::minutes(10);       // 0: no limit
  Duration transaction_idle_timeout = seconds(5);          // 0: no limit
  Duration transaction_timeout = std::chrono::minutes(5);  // 0: no limit
  Duration cluster_connect_timeout = seconds(2);
  std::uint64_t raft_snap = 8192;
  std::uint64_t raft_snap_wal_size = 4u << 20;  // 0: never for that reason
  Duration raft_snap_interval = seconds(10);
  Duration scrub_interval = std::chrono::hours(24);  // 0: off
  std::uint64_t db_wal_max_size = 256u << 20;
  std::uint64_t write_queue_capacity = 1024;  // requests
  std::uint64_t write_queue_batch_size = 128;
  Duration write_queue_timeout = milliseconds(50);  // 0: a batch waits until it is full
  bool write_queue_tx = false;
  std::uint64_t http_threads = 0;  // 0: Resources::io_threads()
  bool db_no_mmap = false;
  std::uint64_t max_memory = 0;  // for clients; 0 on the command line: memory_for_clients()
  Duration shutdown_delay{};
  bool raft_shutdown_stepdown = true;
  bool raft_remove_shutdown = false;
  bool raft_cluster_remove_shutdown = false;
  Duration raft_reap_node_timeout{};            // 0: never
  Duration raft_reap_read_only_node_timeout{};  // 0: never
  std::string auto_backup;  // See host/backup/backup_config.h for these three files.
  std::string auto_restore;
  std::string archive;
  Duration auto_vacuum_interval{};                           // 0: never
  Duration auto_optimize_interval = std::chrono::hours(24);  // 0: never
  std::vector<std::string> notes;                            // about flags, for the log
};

enum class Want { run, help, version };

struct CommandLine {
  Want want = Want::run;
  Config config;  // validated if want is `run`
  // Why the data directory argument may be a stray part of the flag before it; usually empty.
  std::string data_doubt = {};
};

// What holds where the command line is silent; "": nothing does.
struct Fallback {
  std::string data_folder;
  std::string host;  // advertised in place of an address that means every interface
};

// `arguments` without the program's name. Errc::invalid with one line for "fatal: ...".
Result<CommandLine> parse_command_line(std::span<const std::string_view> arguments,
                                       const Fallback& fallback = {});

// What -h prints: usage, then every flag with its meaning and default.
std::string help_text();

}  // namespace lockstep::host
