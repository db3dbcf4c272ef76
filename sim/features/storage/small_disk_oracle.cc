#include "sim/features/storage/small_disk_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <variant>

#include "storage/meta/at_rest.h"

namespace lockstep::sim {
namespace {

constexpr Rule kGivenUpUnsafely{"database given up unsafely"};

bool has_database_file(const SimDisk& disk) {
  return std::ranges::count(disk.names(), "db.sqlite") > 0;
}

LogIndex manifest_index_on(const SimDisk& disk) {
  const auto manifest = manifest_on(disk);
  return manifest ? manifest->index : LogIndex{};
}

}  // namespace

std::optional<storage::DurableState> manifest_on(const SimDisk& disk) {
  SimDisk copy(Rng(1));
  copy.copy_from(disk, storage::kManifestName);
  return storage::look_at_manifest(copy).value_or(std::nullopt);
}

std::size_t SmallDiskOracle::copies_required() const {
  return std::max<std::size_t>(2, ((world_.swarm().nodes - 1) / 2) + 1);
}

void SmallDiskOracle::sent(Machine& machine, const wire::Frame& frame) {
  const auto* ask = std::get_if<wire::ImageAsk>(&frame.body);
  if (ask == nullptr) return;
  const std::size_t number = machine.number();
  has_asked.insert(number);
  if (ask->bytes > 0) ++chunk_requests;
  if (stale.contains(number)) {
    world_.violations().judged("repair started without a fault");
    if (machine.repairs_begun() > 0)
      world_.violations().report(world_.now(), "repair started without a fault",
                                 machine.name() + " is only stale, but reports corruption");
  }
  if (has_database_file(machine.disk())) return;
  if (has_given_up_.insert(number).second) check_copies(machine);
  for (const auto& [other, missed] : stale)
    if (ask->bytes > 0 && world_.machine(other).name() == frame.to.value)
      has_stale_source |= manifest_index_on(world_.machine(other).disk()) < missed;
  if (ask->bytes == 0 || !is_overwriting_.insert(number).second) return;
  check_rename_is_durable(machine);
  for (std::size_t i = 0; i < world_.size() && !source; ++i)
    if (world_.machine(i).name() == frame.to.value) source = i;
}

// A node that has failed during the round counts, because it may have confirmed its copy before.
void SmallDiskOracle::check_copies(Machine& machine) {
  const auto missed = stale.find(machine.number());
  const LogIndex needed =
      missed != stale.end() ? missed->second : manifest_index_on(machine.disk());
  std::size_t copies = 0;
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const SimDisk& disk = world_.machine(i).disk();
    if (!unavailable.contains(i) && has_database_file(disk) && manifest_index_on(disk) >= needed)
      ++copies;
  }
  world_.violations().judged(kGivenUpUnsafely);
  if (copies < copies_required())
    report(kGivenUpUnsafely, machine,
           fmt::format("while {} available nodes have a copy at index {}, instead of {}", copies,
                       needed.value, copies_required()));
  if (forbids_reuse)
    report(kGivenUpUnsafely, machine, "for a snapshot that cannot fit, or in a forced recovery");
}

void SmallDiskOracle::check_rename_is_durable(Machine& machine) {
  SimDisk copy(Rng(1));
  copy.copy_from(machine.disk(), "db.sqlite");
  copy.lose_power(Loss::all);
  if (has_database_file(copy))
    report(kGivenUpUnsafely, machine,
           "and overwrites it, although a power loss would bring its name back");
}

void SmallDiskOracle::report(PlacedRule rule, const Machine& machine, const std::string& text) {
  world_.violations().report(world_.now(), rule,
                             machine.name() + " has given up its database " + text);
}

}  // namespace lockstep::sim
