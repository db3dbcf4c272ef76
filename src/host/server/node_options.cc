#include "host/server/node_options.h"

#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <bit>

#include "base/check.h"
#include "base/rng.h"
#include "base/version.h"
#include "host/server/host_status.h"

namespace lockstep::host {

namespace {

// A follower must miss several heartbeats in a row before it doubts the leader.
constexpr int kHeartbeatsPerTimeout = 6;
// Two histories of one cluster that part come to the same term by chance once in so many cases.
constexpr std::uint64_t kFirstTermJumpMax = 1u << 16;

std::uint64_t draw_secure_bits() {
  // Every request needs two words, and a call of OpenSSL costs about as much for many as for one.
  using Words = std::array<std::uint64_t, 128>;
  thread_local Words words{};
  thread_local std::size_t left = 0;
  if (left == 0) {
    std::array<unsigned char, sizeof(Words)> bytes{};
    CHECK(RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1);
    words = std::bit_cast<Words>(bytes);
    left = words.size();
  }
  return words.at(--left);
}

NodeId own_id(const Config& config, const Advertised& advertised) {
  return {config.node_id.empty() ? advertised.raft_addr : config.node_id};
}

}  // namespace

// As rqlite's: a quarter more than what makes the next snapshot due.
std::uint64_t log_keep_entries(const Config& config) {
  return config.raft_snap + config.raft_snap / 4;
}

api::NodeSupervisor::Options supervisor_options(const Config& config, const Advertised& advertised,
                                                const ClusterId& queue_name) {
  return {.self = own_id(config, advertised),
          .raft_addr = advertised.raft_addr,
          .life = {.snapshot_interval = config.raft_snap_interval,
                   .reap = {.voters = config.raft_reap_node_timeout,
                            .read_replicas = config.raft_reap_read_only_node_timeout},
                   .stop_when_removed = config.raft_remove_shutdown,
                   .step_down = config.raft_shutdown_stepdown,
                   .shutdown_delay = config.shutdown_delay},
          .write_queue = {.name = "queue " + to_string(queue_name),
                          .capacity = config.write_queue_capacity,
                          .batch_size = config.write_queue_batch_size,
                          .timeout = config.write_queue_timeout,
                          .transaction = config.write_queue_tx}};
}

api::HandlerOptions handler_options(const Config& config, const Advertised& advertised) {
  api::HandlerOptions options;
  options.version = kVersion;
  options.http_adv_addr = advertised.http_addr;
  options.http_allow_origin = config.http_allow_origin;
  options.namespace_name = config.namespace_name;
  options.store_status = store_status(config);
  options.folder = config.data_folder;
  options.slow_query = config.slow_query;
  options.secure_random = &draw_secure_bits;
  return options;
}

node::NodeOptions node_options(const Config& config, const Advertised& advertised,
                               std::uint64_t seed) {
  const Rng rng(seed);
  node::NodeOptions options;
  options.self = own_id(config, advertised);
  options.raft_addr = advertised.raft_addr;
  options.api_addr = (config.http_cert.empty() ? "http://" : "https://") + advertised.http_addr;
  options.version = kVersion;
  options.join = config.join;
  options.join_attempts = static_cast<unsigned>(config.join_attempts);
  options.join_interval = config.join_interval;
  options.voter = !config.non_voter;
  options.expect = {.members = config.bootstrap_expect,
                    .patience = config.bootstrap_expect_timeout};
  options.seed = rng.derive("node").next();
  options.secure_random = &draw_secure_bits;
  options.raft.heartbeat_interval = config.raft_heartbeat_timeout / kHeartbeatsPerTimeout;
  options.raft.election_timeout =
      std::max(config.raft_election_timeout, config.raft_heartbeat_timeout);
  options.raft.first_term_jump_max = kFirstTermJumpMax;
  options.log.seed = rng.derive("log").next();
  options.database.seed = rng.derive("database").next();
  options.database.foreign_keys = config.foreign_keys;
  options.statement_statistics = config.statement_stats;
  options.slow_statement = config.slow_query;
  options.durable_point_entries = config.raft_snap;
  options.log_keep_entries = log_keep_entries(config);
  options.checkpoint_wal_bytes = config.raft_snap_wal_size;
  options.wal_bytes_max = config.db_wal_max_size;
  options.apply_timeout = config.raft_apply_timeout;
  options.write_timeout = config.write_timeout;
  options.streams.idle_timeout = config.transaction_idle_timeout;
  options.streams.total_timeout = config.transaction_timeout;
  options.scrub_interval = config.scrub_interval;
  return options;
}

}  // namespace lockstep::host
