#include "sim/world/life/transaction_settings.h"

#include <fmt/format.h>

#include <optional>
#include <string_view>

#include "sim/machine/util/draws.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kSettingsInterval = milliseconds(100);
constexpr Duration kSettingsTimeout = seconds(1);

void post_setting(World& world, std::size_t machine, std::string_view name, bool is_on) {
  world.clients().send(machine,
                       {.method = "POST",
                        .target = "/settings?timeout=2s",
                        .headers = {{"content-type", "application/json"}},
                        .body = fmt::format(R"({{"{}":{}}})", name, is_on)},
                       kSettingsTimeout, [](const Exchange&) {});
}

}  // namespace

std::optional<node::ClusterSettings> committed_settings(const World& world) {
  const std::optional<std::size_t> leader = world.leader();
  if (!leader) return std::nullopt;
  const raft::Core& core = world.machine(*leader).node().core();
  if (core.membership_index() > core.commit()) return std::nullopt;
  return node::settings_of(core.membership());
}

void apply_transaction_settings(World& world) {
  const bool wants_concurrent = world.swarm().concurrent_transactions;
  const bool wants_foreign_keys = has_stream_foreign_keys(world.swarm());
  if (!wants_concurrent && !wants_foreign_keys) return;
  const std::optional<node::ClusterSettings> settings = committed_settings(world);
  if (settings && settings->version > wire::kFirstVersion) {
    if (wants_foreign_keys && !settings->stream_foreign_keys)
      post_setting(world, *world.leader(), "stream_foreign_keys", true);
    else if (wants_concurrent && !settings->concurrent_transactions)
      post_setting(world, *world.leader(), "concurrent_transactions", true);
    else
      return;
  }
  world.queue().after(kSettingsInterval, [&world] { apply_transaction_settings(world); });
}

void switch_transaction_mode_soon(World& world, Rng& rng) {
  world.queue().after(microseconds(rng.below(20'000)), [&world, &rng] {
    const std::size_t machine = rng.below(world.size());
    post_setting(world, machine, "concurrent_transactions", rng.chance(1, 2));
  });
}

bool has_stream_foreign_keys(const Swarm& swarm) {
  return swarm.stream_foreign_keys && swarm.node.versions.max > wire::kFirstVersion &&
         !swarm.draws(Fault::replace_binary) && !swarm.draws(Fault::raise_version);
}

bool are_stream_foreign_keys_settled(const World& world) {
  if (!has_stream_foreign_keys(world.swarm())) return true;
  const std::optional<node::ClusterSettings> settings = committed_settings(world);
  return settings && settings->stream_foreign_keys;
}

void draw_stream_settings(Rng& rng, Swarm& swarm) {
  node::StreamOptions& streams = swarm.node.streams;
  streams.idle_timeout = one_of(rng, {60, 200, 600}) * milliseconds(1);
  streams.total_timeout = one_of(rng, {150, 300'000, 300'000}) * milliseconds(1);
  streams.read_idle_timeout = one_of(rng, {100, 2'000}) * milliseconds(1);
  streams.stream_idle_timeout = one_of(rng, {500, 3'000}) * milliseconds(1);
  streams.streams_max = one_of<std::size_t>(rng, {4, 10'000, 10'000});
  streams.snapshots_max = one_of<std::size_t>(rng, {2, 256, 256});
  streams.connections_max = one_of<std::size_t>(rng, {1, 64});
  streams.recorded_bytes_max = one_of<std::size_t>(rng, {100, 1U << 20U, 1U << 20U});
  Rng modes = rng.derive("modes");
  swarm.concurrent_transactions = modes.chance(1, 2);
  const bool knows_settings = swarm.hrana_clients || swarm.generated_programs;
  swarm.switches_transaction_mode = knows_settings && modes.chance(1, 5);
  swarm.stream_foreign_keys = knows_settings && modes.chance(1, 3);
  // The smallest limit lets no transaction be suspended, and this one only the short ones.
  if (streams.recorded_bytes_max == 100 && modes.chance(2, 3)) streams.recorded_bytes_max = 1'000;
}

}  // namespace lockstep::sim
