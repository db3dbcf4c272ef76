#include "sim/features/storage/power_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/features/storage/lone_machine.h"
#include "sim/features/storage/stored_database.h"
#include "sim/machine/util/excluded.h"
#include "sql/vfs/vfs.h"
#include "storage/log/log_format.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/vote_file.h"

namespace lockstep::sim {
namespace {

// The files are read at the first sync of the manifest after a start, and then at this interval.
// Each manifest takes two syncs.
constexpr unsigned kManifestSyncsPerCheck = 128;

std::string hard_state_text(const raft::HardState& hard) {
  return fmt::format("term {} (vote: {})", hard.term.value, hard.vote ? hard.vote->value : "none");
}

// Its name without a number.
std::string_view kind_of(std::string_view file) {
  return file.substr(0, file.find_first_of("0123456789"));
}

}  // namespace

struct PowerOracle::Trial {
  std::string moment;  // for people
  bool may_repair = false;
  Term term = {};  // that it must have at least
  raft::Position durable = {};
  LogIndex applied = {};
  node::NodeOptions options = {};
  std::unique_ptr<SimDisk> disk = {};
};

PowerOracle::PowerOracle(Violations& violations, EventQueue& queue, Rng rng, OptionsOf options_of,
                         bool thorough)
    : violations_(violations),
      queue_(queue),
      rng_(rng),
      options_of_(std::move(options_of)),
      thorough_(thorough) {}

void PowerOracle::before_sync(Machine& machine, std::string_view file) {
  if (file == storage::kManifestName && machine.running() &&
      manifests_of_start_[{machine.number(), machine.starts()}]++ % kManifestSyncsPerCheck == 0)
    check_stored_database(machine);
  // What was given up halfway is taken up again. At the second sync one copy of it is durable.
  const auto refused = machine.disk().refusals()[static_cast<std::size_t>(Refusal::full_overwrite)];
  if (refused > 0 && file == storage::kManifestName &&
      ++manifests_[{machine.number(), refused}] == 2)
    try_later(machine, {.moment = "during the first manifest write after a full disk"}, Loss::all);
  if (!thorough_) return;
  std::string situation = fmt::format("before a sync of ./{} (unsynced files:", kind_of(file));
  // The write-ahead file nearly always is among them, and would only double their number.
  for (const std::string& name : machine.disk().unsynced())
    if (name != sql::kWalName) situation.append(" ").append(kind_of(name));
  if (situation.ends_with(':')) situation += " none";
  situation += machine.running() ? ")" : ") during start-up";
  if (!situations_.insert(situation).second) return;
  constexpr std::array kLosses = {Loss::subset, Loss::subset, Loss::torn_512, Loss::all};
  try_later(machine, {.moment = std::move(situation)}, kLosses[rng_.below(kLosses.size())]);
}

// A power loss now may drop the new manifest, and keep every write to the database and its WAL.
void PowerOracle::check_stored_database(Machine& machine) {
  SimDisk copy(Rng(1));
  copy.copy_from(machine.disk(), storage::kManifestName);
  copy.lose_power(Loss::all);
  violations_.judged("state not durable across power loss");
  const auto manifest = storage::look_at_manifest(copy);
  if (!manifest || !*manifest)
    return violations_.report(queue_.now(), "state not durable across power loss",
                              fmt::format("{} runs without a durable manifest", machine.name()));
  const storage::DurableState& state = **manifest;
  // Release 0.1.0 stored no hash, and the files of an installation have other names.
  if (!state.page_sum || state.installing) return;
  if (const std::string error = stored_database_error(machine.disk(), state); !error.empty())
    violations_.report(
        queue_.now(), "state not durable across power loss",
        fmt::format("the durable manifest of {} names the database at index {}, but {}",
                    machine.name(), state.index.value, error));
}

void PowerOracle::opened(Machine& machine, Past past) {
  if (past.damage && past.failed_sync && excluded("copies of corrupt files")) return;
  // Under a page that is not synced there may be a rotten one; a log that was mended is synced.
  const auto matters = [past](const std::string& name) {
    return past.damage ? name.starts_with("log-") : !name.starts_with("tmp.");
  };
  if (std::ranges::none_of(machine.disk().unsynced(), matters)) return;
  try_later(machine,
            {.moment = "right after start-up",
             .may_repair = past.failed_sync,
             .term = machine.node().core().term()},
            Loss::all);
}

// Not now: SQLite may be in the middle of a call.
void PowerOracle::try_later(Machine& machine, Trial trial, Loss loss) {
  static_assert(excluded("the state of the Raft core"));
  if (machine.running()) {
    const raft::Core& core = machine.node().core();
    trial.durable = {core.durable_index(), core.term_at(core.durable_index()).value_or(Term{})};
    trial.applied = machine.node().applied();
  }
  trial.options = options_of_(machine.number());
  trial.disk = std::make_unique<SimDisk>(Rng(rng_.next()));
  trial.disk->copy_from(machine.disk());
  trial.disk->lose_power(loss);
  queue_.at(queue_.now(), [this, trial = std::move(trial)]() mutable { judge(trial); });
}

void PowerOracle::judge(Trial& trial) {
  const std::string& name = trial.options.self.value;
  const auto report = [&](PlacedRule rule, const std::string& text) {
    violations_.report(
        queue_.now(), rule,
        fmt::format("{}, on a copy of its disk that lost power {}: {}", name, trial.moment, text));
  };
  LoneMachine copy(*trial.disk, trial.options, rng_);
  Machine& twin = copy.machine();
  const Status started = twin.start();
  violations_.judged("node cannot start after power loss");
  if (!twin.running()) {
    // A failed sync may have dropped writes, so after a power loss the copy may need a repair.
    if (!trial.may_repair || !excluded("repairs after a failed sync"))
      report("node cannot start after power loss",
             started ? twin.why_repairing() : started.error().text);
    return;
  }
  violations_.judged("state not durable across power loss");
  const raft::Core& core = twin.node().core();
  if (core.term() < trial.term)
    report("state not durable across power loss",
           fmt::format("expected term {} or later, got {}", trial.term.value, core.term().value));
  // An image takes the place of a log that does not lead to it.
  const auto manifest = storage::look_at_manifest(*trial.disk);
  const bool has_image = manifest && *manifest && !(*manifest)->image_membership.empty() &&
                         (*manifest)->index > trial.applied;
  if (!has_image && core.term_at(trial.durable.index) != trial.durable.term &&
      trial.durable.index >= core.first_index())
    report("state not durable across power loss",
           fmt::format("entry {} was treated as durable, but is missing (last log index {})",
                       trial.durable.index.value, core.last_index().value));
}

void PowerOracle::promised(Machine& machine) {
  const raft::HardState hard = machine.node().core().hard_state();
  if (std::exchange(promised_[machine.number()], hard) == hard) return;
  SimDisk copy(rng_);
  copy.copy_from(machine.disk(), storage::VoteFile::kName);
  copy.lose_power(Loss::all);
  // Either of its two copies may rot. (A full disk or a death may have spoilt the other one.)
  const auto refused = machine.disk().refusals()[static_cast<std::size_t>(Refusal::full_overwrite)];
  const bool corrupts_slot = machine.starts() == 1 && refused == 0;
  if (corrupts_slot)
    copy.flip_bit(storage::VoteFile::kName, machine.number() % 2 * storage::kBlockBytes + 20, 0);
  const auto file = storage::VoteFile::open(copy, NodeId{machine.name()});
  violations_.judged("state not durable across power loss");
  // Which fence is the newest the node may not know yet, but that it has one.
  const bool needs_fence = machine.node().core().fence() != raft::Position{};
  if (file && (*file)->state() == hard && (!needs_fence || (*file)->fence() != raft::Position{}))
    return;
  const std::string found = !file ? "cannot be read: " + file.error().text
                            : (*file)->state() != hard
                                ? "holds " + hard_state_text((*file)->state())
                                : "lacks the vote barrier";
  violations_.report(
      queue_.now(), "state not durable across power loss",
      fmt::format("{} acted on {} before that was durable: after a power loss{}, its vote file {}",
                  machine.name(), hard_state_text(hard),
                  corrupts_slot ? " and with one of two slots corrupt" : "", found));
}

}  // namespace lockstep::sim
