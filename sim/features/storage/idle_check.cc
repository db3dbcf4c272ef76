#include "sim/features/storage/idle_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/instruments.h"
#include "node/stream/streams.h"
#include "sim/features/storage/storage_watch.h"
#include "sim/machine/util/excluded.h"
#include "storage/log/log_format.h"
#include "storage/log/spares.h"

namespace lockstep::sim {
namespace {

constexpr Rule kNotReleased{"resource not released"};
// An upload ends 60 s after its last byte. If the leader is not told, it drops the chunks after
// another 90 s.
constexpr Duration kReleaseBound = seconds(160);
constexpr Tunable<std::size_t> kSpareSegments{"log_spare_segments", 2};
constexpr Duration kFirstPoll = milliseconds(20);
constexpr Duration kPollMax = seconds(1);

node::StreamsStatus streams_of(Machine& machine) {
  node::StreamsStatus streams;
  machine.as_step([&streams](node::Node& node) { streams = node.streams().status(); });
  return streams;
}

// A suspended transaction holds its record on the leader, and the reservations of its rowids.
std::string left_in_streams(World& world, Machine& machine) {
  const node::StreamsStatus streams = streams_of(machine);
  const bool may_stay_open = world.swarm().node.streams.stream_idle_timeout > kReleaseBound / 2;
  const std::size_t writers = streams.waiting_for_writer + (streams.writer ? 1 : 0);
  // A transaction that has only begun is active too, but holds nothing and lasts as long as its
  // stream.
  const bool has_request = std::ranges::any_of(
      streams.active, [](const auto& stream) { return stream.idle == Duration::zero(); });
  if (writers + streams.suspended + streams.read_transactions > 0 || has_request ||
      (streams.open > 0 && !may_stay_open))
    return fmt::format(
        "it owns {} streams, {} of them active and {} with a snapshot, and has {} writers and {} "
        "suspended transactions",
        streams.open, streams.active.size(), streams.read_transactions, writers, streams.suspended);
  const std::uint64_t temp_bytes = machine.running() ? machine.node().status().temp_bytes : 0;
  if (temp_bytes == 0 || streams.open > 0) return "";
  // The leader keeps the TEMP tables of every node's open streams.
  if (world.leader() == machine.number())
    for (std::size_t i = 0; i < world.size(); ++i)
      if (streams_of(world.machine(i)).open > 0) return "";
  return fmt::format("temporary files hold {} bytes", temp_bytes);
}

std::string left_on_disk(Machine& machine, LogIndex first_index) {
  std::size_t spares = 0;
  std::size_t segments = 0;
  for (const std::string& name : machine.disk().names()) {
    if (storage::Spares::is_spare(name)) {
      // One more may have been written ahead, and waits for the next append.
      if (++spares > kSpareSegments() + 1) return fmt::format("it has {} spare segments", spares);
    } else if (name.starts_with("tmp.")) {
      return fmt::format("the file {} is left", name);
    } else if (name.starts_with("log-") && ++segments == 2) {
      const auto second = storage::decode_segment_header(machine.disk().contents(name).value());
      if (second && second->previous.index.next() < first_index)
        return fmt::format(
            "a segment that ends at index {} is left, but the log starts at index {}",
            second->previous.index.value, first_index.value);
    }
  }
  return "";
}

std::string left_without_snapshot(World& world, Machine& machine) {
  const node::NodeOptions& limits = world.node_limits();
  const node::Node& node = machine.node();
  // The idle check reads open streams, listed requests, temporary bytes and the WAL's length from
  // the node's status. It counts files and reserved memory itself.
  static_assert(excluded("a node's account of its resources"));
  const node::NodeStatus status = node.status();
  if (const std::uint64_t bytes = machine.scarcity().used_bytes(); bytes > 0)
    return fmt::format("{} bytes of the memory budget are reserved", bytes);
  for (const auto& requests : {node.writes(), node.slow_reads()})
    if (!requests.empty())
      return fmt::format("the request {:.100} is listed", requests.front().sql);
  if (status.wal_bytes >= limits.wal_bytes_max)
    return fmt::format("the WAL has {} bytes, and its limit is {}", status.wal_bytes,
                       limits.wal_bytes_max);
  if (status.applied >= status.durable + limits.durable_point_entries)
    return fmt::format("index {} is applied, but the newest snapshot is at index {}",
                       status.applied.value, status.durable.value);
  const std::string on_disk = left_on_disk(machine, status.first_index);
  return on_disk.empty() ? left_in_streams(world, machine) : on_disk;
}

// A reader that has leaked would keep the checkpoint from emptying the WAL.
std::string left_after_snapshot(World& world, Machine& machine) {
  const auto is_over = std::make_shared<bool>(false);
  const std::uint64_t start = machine.starts();
  const auto has_ended = [&] { return !machine.running() || machine.starts() != start; };
  machine.as_step([is_over](node::Node& node) {
    node.snapshot(std::nullopt, [is_over](const Result<bool>&) { *is_over = true; });
  });
  if (!world.run_until([&] { return *is_over || has_ended(); }, kReleaseBound))
    return "a snapshot does not end";
  if (has_ended()) return "";
  const node::NodeStatus status = machine.node().status();
  if (status.wal_bytes > 0)
    return fmt::format("the WAL has {} bytes after a snapshot", status.wal_bytes);
  const LogOracle* const log = world.part<StorageWatch>().log_oracle();
  return log != nullptr ? log->excess(machine.number(), status) : "";
}

// A node that is not running holds nothing. It may have found corruption just now.
void await_release(World& world, Machine& machine, const std::function<std::string()>& left) {
  const TimePoint end = world.now() + kReleaseBound;
  for (Duration pause = kFirstPoll; machine.running() && !world.violations().any();
       pause = std::min(2 * pause, kPollMax)) {
    world.violations().judged(kNotReleased);
    const std::string text = machine.paused() ? "it is paused" : left();
    if (text.empty()) return;
    if (world.now() >= end)
      return world.violations().report(
          world.now(), kNotReleased,
          fmt::format("{} has been idle for {} s, but {}", machine.name(),
                      kReleaseBound / seconds(1), text));
    world.run_for(pause);
  }
}

}  // namespace

void judge_idle_cluster(World& world) {
  for (std::size_t i = 0; i < world.size(); ++i) {
    Machine& machine = world.machine(i);
    await_release(world, machine, [&] { return left_without_snapshot(world, machine); });
  }
  Rng rng = world.rng().derive("idle check");
  const std::size_t any = rng.below(world.size());
  Machine& machine = world.machine(rng.chance(1, 2) ? world.leader().value_or(any) : any);
  await_release(world, machine, [&] { return left_after_snapshot(world, machine); });
}

}  // namespace lockstep::sim
