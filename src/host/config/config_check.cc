#include "host/config/config_check.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <set>
#include <utility>

#include "host/config/flag_error.h"
#include "host/config/join_target.h"
#include "host/config/node_keys.h"
#include "host/os/address.h"
#include "raft/membership.h"
#include "storage/meta/at_rest.h"

namespace lockstep::host {

namespace {

Status check_address(std::string_view flag, const std::string& text, bool advertised) {
  const auto parsed = parse_host_port(text);
  if (!parsed)
    return fail(Errc::invalid, "flag -" + std::string(flag) + ": " + parsed.error().text);
  if (advertised && is_wildcard(*parsed))
    return fail(Errc::invalid, "flag -" + std::string(flag) + ": " + text +
                                   " is a wildcard address; set this flag to an address at which "
                                   "other hosts can reach this node");
  return {};
}

// Whatever other nodes are told as a name has to be one for them (raft::is_name()).
Status check_names(const Config& config) {
  const std::pair<const char*, const std::string&> names[] = {
      {"node-id", config.node_id},
      {"http-addr", config.http_addr},
      {"raft-addr", config.raft_addr},
      {"http-adv-addr", config.http_adv_addr},
      {"raft-adv-addr", config.raft_adv_addr}};
  for (const auto& [flag, name] : names)
    if (!raft::is_name(name) || name.size() + sizeof("http://") > raft::kNameBytesMax)
      return fail(Errc::invalid, "flag -" + std::string(flag) + ": must be shorter than " +
                                     std::to_string(raft::kNameBytesMax - sizeof("http://")) +
                                     " bytes");
  return {};
}

Status check_addresses(const Config& config) {
  TRY(check_address("http-addr", config.http_addr, false));
  TRY(check_address("raft-addr", config.raft_addr, false));
  const bool any_port = config.http_addr.ends_with(":0") || config.raft_addr.ends_with(":0");
  if (config.http_addr == config.raft_addr && !any_port)
    return fail(Errc::invalid,
                "flag -raft-addr: HTTP and Raft addresses must differ: " + config.http_addr);
  const std::string& http = config.http_adv_addr.empty() ? config.http_addr : config.http_adv_addr;
  const std::string& raft = config.raft_adv_addr.empty() ? config.raft_addr : config.raft_adv_addr;
  TRY(check_address("http-adv-addr", http, true));
  TRY(check_address("raft-adv-addr", raft, true));
  if (!config.http_probe_addr.empty())
    TRY(check_address("http-probe-addr", config.http_probe_addr, false));
  if (http == raft && !any_port)
    return fail(Errc::invalid,
                "flag -raft-adv-addr: HTTP and Raft advertised addresses must differ: " + http);
  return {};
}

// With the words of rqlite, where it has some.
Status check_http_tls(const Config& config) {
  TRY(check_file_exists("-http-ca-cert", config.http_ca_cert));
  TRY(check_file_exists("-http-cert", config.http_cert));
  TRY(check_file_exists("-http-key", config.http_key));
  if (config.http_cert.empty() != config.http_key.empty())
    return fail(Errc::invalid, "either both -http-cert and -http-key must be set, or neither");
  if (!config.http_verify_common_name.empty() && !config.http_verify_client)
    return fail(Errc::invalid, "-http-verify-common-name requires -http-verify-client");
  // rqlite lets everybody in then.
  if (config.http_verify_client && config.http_cert.empty())
    return fail(Errc::invalid, "-http-verify-client requires -http-cert and -http-key");
  return {};
}

constexpr std::uint64_t kFoundersMax = 32;

// One node more than the others: that is this one. As many: this one is none of the founders, and
// joins their cluster.
Status check_expected(const Config& config, std::size_t others, bool lists_itself) {
  const std::uint64_t expected = config.bootstrap_expect;
  if (config.non_voter)
    return fail(
        Errc::invalid,
        "flag -bootstrap-expect: a read replica (-raft-non-voter) cannot bootstrap a cluster");
  if (expected > kFoundersMax)
    return fail(Errc::invalid,
                "flag -bootstrap-expect: must be at most " + std::to_string(kFoundersMax));
  if (!config.disco_mode.empty()) return {};
  if (others + 1 == expected || (!lists_itself && others == expected && others > 0)) return {};
  return fail(Errc::invalid, "flag -bootstrap-expect: " + std::to_string(expected) +
                                 " nodes are expected, but -join names " + std::to_string(others) +
                                 " besides this one; it must name them all (this one may be "
                                 "left out)");
}

Status check_join(const Config& config) {
  const std::string& raft = config.raft_adv_addr.empty() ? config.raft_addr : config.raft_adv_addr;
  const std::string& http = config.http_adv_addr.empty() ? config.http_addr : config.http_adv_addr;
  std::set<std::string> others;
  bool lists_itself = false;
  for (const std::string& each : config.join) {
    const auto target = parse_join_target(each);
    if (!target) return fail(Errc::invalid, "flag -join: " + target.error().text);
    const std::string address = to_string(target->address);
    const bool itself = address == raft || address == http;
    if (itself && config.bootstrap_expect == 0)
      return fail(Errc::invalid, "flag -join: " + each +
                                     " is this node itself; give the address of an existing "
                                     "member, or set -bootstrap-expect");
    if (itself)
      lists_itself = true;
    else
      others.insert(address);
  }
  if (config.bootstrap_expect > 0) TRY(check_expected(config, others.size(), lists_itself));
  if (config.join_as.contains(':'))
    return fail(Errc::invalid,
                "flag -join-as: give only the user name; the password is read from the -auth file");
  if (!config.join_as.empty() && config.auth.empty())
    return fail(Errc::invalid,
                "flag -join-as requires -auth, the file that holds the user's password");
  if (config.join_attempts == 0 || config.join_attempts > 1'000'000)
    return fail(Errc::invalid, "flag -join-attempts: must be from 1 to 1000000");
  return {};
}

Status check_positive(std::string_view flag, Duration value) {
  if (value > Duration{} && value <= std::chrono::hours(24)) return {};
  return fail(Errc::invalid,
              "flag -" + std::string(flag) + ": must be longer than 0 and at most 24h");
}

Status check_count(std::string_view flag, std::uint64_t value) {
  constexpr std::uint64_t kMost = 1'000'000;
  if (value > 0 && value <= kMost) return {};
  return fail(Errc::invalid, "flag -" + std::string(flag) + ": must be from 1 to 1000000");
}

Status check_maintenance_interval(std::string_view flag, Duration value) {
  if (value == Duration{} || (value >= seconds(1) && value <= std::chrono::hours(8760))) return {};
  return fail(Errc::invalid, "flag -" + std::string(flag) + ": must be 0, or from 1s to 8760h");
}

}  // namespace

Status check_new_replica(const Config& config) {
  if (!config.non_voter || !config.join.empty() || !config.disco_mode.empty()) return {};
  const std::string manifest = config.data_folder + "/" + std::string(storage::kManifestName);
  if (::access(manifest.c_str(), F_OK) == 0 || errno != ENOENT) return {};
  return fail(Errc::invalid,
              "flag -raft-non-voter: a new read replica cannot bootstrap a cluster: start it with "
              "-join or -disco-mode");
}

Status check_config(const Config& config) {
  TRY(check_node_keys(config));
  TRY(check_names(config));
  TRY(check_http_tls(config));
  TRY(check_addresses(config));
  if (config.http_allow_origin.find_first_of("\r\n") != std::string::npos)
    return fail(Errc::invalid, "flag -http-allow-origin: must not contain a line break");
  TRY(check_join(config));
  if (!config.auto_restore.empty() && !config.join.empty() && config.bootstrap_expect == 0)
    return fail(Errc::invalid,
                "flag -auto-restore: a node that joins a cluster gets its data from that cluster; "
                "remove the flag, or set -bootstrap-expect");
  TRY(check_maintenance_interval("auto-vacuum-int", config.auto_vacuum_interval));
  TRY(check_maintenance_interval("auto-optimize-int", config.auto_optimize_interval));
  TRY(check_positive("join-interval", config.join_interval));
  TRY(check_positive("bootstrap-expect-timeout", config.bootstrap_expect_timeout));
  if (config.raft_heartbeat_timeout < milliseconds(1))
    return fail(Errc::invalid, "flag -raft-heartbeat-timeout: must be at least 1ms");
  TRY(check_positive("raft-heartbeat-timeout", config.raft_heartbeat_timeout));
  TRY(check_positive("raft-election-timeout", config.raft_election_timeout));
  TRY(check_positive("raft-apply-timeout", config.raft_apply_timeout));
  // Below this a busy disk looks like a dead leader.
  if (std::max(config.raft_heartbeat_timeout, config.raft_election_timeout) < milliseconds(20))
    return fail(Errc::invalid, "flag -raft-election-timeout: must be at least 20ms");
  if (config.raft_snap == 0 || config.raft_snap > 1'000'000'000'000)
    return fail(Errc::invalid, "flag -raft-snap: must be from 1 to 1000000000000");
  TRY(check_positive("raft-snap-int", config.raft_snap_interval));
  if (config.scrub_interval != Duration{} &&
      (config.scrub_interval < seconds(10) || config.scrub_interval > std::chrono::hours(8760)))
    return fail(Errc::invalid, "flag -scrub-int: must be 0, or from 10s to 8760h");
  if (config.db_wal_max_size == 0 || config.db_wal_max_size <= config.raft_snap_wal_size)
    return fail(Errc::invalid, "flag -db-wal-max-size: must be above -raft-snap-wal-size");
  // Checkpoints begin at half of this size, which must not be 0.
  if (config.db_wal_max_size < 2)
    return fail(Errc::invalid, "flag -db-wal-max-size: must be at least 2 bytes");
  TRY(check_count("write-queue-capacity", config.write_queue_capacity));
  TRY(check_count("write-queue-batch-size", config.write_queue_batch_size));
  if (config.write_queue_timeout > std::chrono::hours(1))
    return fail(Errc::invalid, "flag -write-queue-timeout: must be at most 1h");
  return {};
}

}  // namespace lockstep::host
