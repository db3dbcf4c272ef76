#include "sim/run/replay/plan_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/check.h"
#include "sim/check/history/printable.h"
#include "sim/features/drills.h"
#include "sim/run/replay/operations.h"
#include "sim/run/replay/setting_conflicts.h"
#include "sim/run/replay/workloads.h"
#include "sim/world/availability.h"
#include "sim/world/instruments/tables.h"

namespace lockstep::sim {
namespace {

constexpr std::int64_t kBytesMax = 1 << 30;
constexpr Duration kSettingTimeMax = std::chrono::hours(1'000);
constexpr auto kFaultGroups = std::to_array<std::string_view>(
    {"message_loss", "duplicates", "late_messages", "stragglers", "bandwidth", "client_loss",
     "drift", "memory_pressure", "discovery", "final_restore"});

// One setting of one Swarm.
struct Setting {
  std::string_view name;
  std::string_view group;
  bool is_duration = false;
  std::int64_t min = 0;
  std::int64_t max = 1;
  std::function<std::int64_t()> get;
  std::function<void(std::int64_t)> set;
};

class Settings {
 public:
  explicit Settings(Swarm& swarm) {
    add_cluster(swarm);
    add_network(swarm);
    add_machines(swarm);
    add_raft(swarm.node);
    add_database(swarm);
    add_clients(swarm);
    add_tunables(swarm);
  }
  [[nodiscard]] const std::vector<Setting>& all() const { return all_; }
  [[nodiscard]] const Setting* find(std::string_view name) const {
    const auto found = std::ranges::find(all_, name, &Setting::name);
    return found == all_.end() ? nullptr : &*found;
  }

 private:
  // `name` is "group/name", or only the name if the setting is a group of its own.
  void add(std::string_view name, std::int64_t min, std::int64_t max,
           std::function<std::int64_t()> get, std::function<void(std::int64_t)> set) {
    all_.push_back({name.substr(name.find('/') + 1), name.substr(0, name.find('/')), false, min,
                    max, std::move(get), std::move(set)});
  }
  template <class Number>
  void number(std::string_view name, Number& field, std::int64_t min, std::int64_t max) {
    add(
        name, min, max, [&field] { return static_cast<std::int64_t>(field); },
        [&field](std::int64_t value) { field = static_cast<Number>(value); });
  }
  void flag(std::string_view name, bool& field) { number(name, field, 0, 1); }
  void time(std::string_view name, Duration& field, Duration min = {}) {
    add(
        name, min.count(), kSettingTimeMax.count(), [&field] { return field.count(); },
        [&field](std::int64_t value) { field = Duration(value); });
    all_.back().is_duration = true;
  }
  // A weight of the swarm, of which a replay needs to know only whether it is zero.
  void weight(std::string_view name, unsigned& field) {
    add(
        name, 0, 1, [&field] { return field > 0; },
        [&field](std::int64_t value) { field = static_cast<unsigned>(value); });
  }

  void add_cluster(Swarm& s) {
    const auto fault = [&s](Fault which) -> unsigned& {
      return s.faults[static_cast<std::size_t>(which)];
    };
    number("availability", s.disturbed, 0, 5);
    number("applications", s.applications, 0, 16);
    flag("archive", s.archives);
    flag("backup", s.backups);
    flag("users", s.admin.users);
    flag("final_imports", s.admin.imports);
    flag("bootstrap_expect", s.expect);
    number("discovery", s.discovery.mode, 0, 2);
    number("discovery/discovery_expect", s.discovery.expect, 0, kPlanNodesMax);
    number("discovery/discovery_failures_per_100", s.discovery.failures_per_100, 0, 100);
    flag("discovery/discovery_partial", s.discovery.partial);
    flag("discovery/discovery_foreign", s.discovery.foreign);
    flag("discovery/discovery_dead_record", s.discovery.dead_record);
    flag("discovery/discovery_partitioned", s.discovery.starts_partitioned);
    add(
        "early_setup", 0, kSettingTimeMax.count(),
        [&s] { return s.faults_from_start ? (s.safety / 2).count() : 0; },
        [&s](std::int64_t value) {
          s.faults_from_start = value > 0;
          s.safety = 2 * Duration(value);
        });
    all_.back().is_duration = true;
    weight("second_cluster", fault(Fault::trade_address));
    weight("member_changes", fault(Fault::change_member));
    weight("full_disks", fault(Fault::full_disk));
    weight("upgrades/binary_swaps", fault(Fault::replace_binary));
    weight("upgrades/version_raises", fault(Fault::raise_version));
    number("max_cluster_version", s.node.versions.max, 1, wire::kReleaseVersions.max);
    time("upgrade_restart_max", s.restart_max);
    time("snapshot_interval", s.life.snapshot_interval);
    time("reap/reap_timeout", s.life.reap.voters);
    time("reap/reap_replica_timeout", s.life.reap.read_replicas);
    flag("stop_when_removed", s.life.stop_when_removed);
    flag("stop_transfers_leadership", s.life.step_down);
    time("shutdown_delay", s.life.shutdown_delay);
    for (const std::string_view name : drill_names())
      add(
          name, 0, 1, [&s, name] { return s.drills.contains(name); },
          [&s, name](std::int64_t value) {
            s.drills.erase(std::string(name));
            if (value != 0) s.drills.emplace(name);
          });
    // Plans of 0.4.0 have this setting. It names no drill, so they are safety runs.
    add("final_drills", 0, 1, [] { return 0; }, [](std::int64_t) {});
    flag("check_reopening", s.reopens);
    flag("check_power_loss", s.tries_power_losses);
  }

  void add_network(Swarm& s) {
    SimNetwork::Options& n = s.network;
    time("delay/delay_min", n.delay_min);
    time("delay/delay_max", n.delay_max);
    time("link_round_trip_max", n.round_trip_max);
    flag("in_order", n.in_order);
    number("stragglers/stragglers_per_10k", n.straggler_per_10k, 0, 10'000);
    time("straggler_max", n.straggler_max);
    number("message_loss/message_loss_per_10k", n.loss_per_10k, 0, 10'000);
    number("duplicates/duplicates_per_10k", n.double_per_10k, 0, 10'000);
    number("late_messages/late_messages_per_10k", n.late_per_10k, 0, 10'000);
    number("bandwidth/bandwidth_min", n.bytes_per_second_min, 0, kBytesMax);
    number("bandwidth/bandwidth_max", n.bytes_per_second_max, 0, kBytesMax);
    number("bandwidth/chunk_bytes", s.node.piece_bytes, 100, kBytesMax);
  }

  void add_machines(Swarm& s) {
    time("sync_max", s.disk_speed.sync_max, s.disk_speed.sync_min);
    number("drift/drift_ppm_max", s.drift_ppm_max, 0, 500'000);
    number("read_workers", s.lanes.read_lanes, 1, 64);
    number("long_read_workers", s.lanes.long_read_lanes, 1, 64);
    time("worker_delay_max", s.lanes.start_delay_max);
    number("preemption/preemptions_per_1k", s.lanes.pauses_per_1k, 0, 1'000);
    number("preemption/read_preemptions_per_1k", s.lanes.read_pauses_per_1k, 0, 1'000);
    time("preemption/preemption_max", s.lanes.pause_max);
    time("statement_pause_max", s.lanes.statement_pause_max);
    for (const auto& [name, member] :
         {std::pair("memory_pressure/memory_step_bytes", &sql::MemoryBudget::Grain::step_bytes),
          {"memory_pressure/memory_light_bytes", &sql::MemoryBudget::Grain::light_bytes}})
      add(
          name, 1, kBytesMax,
          [&s, member] { return s.scarcity ? static_cast<std::int64_t>(*s.scarcity.*member) : 0; },
          [&s, member](std::int64_t value) {
            if (!s.scarcity) s.scarcity.emplace();
            *s.scarcity.*member = static_cast<std::uint64_t>(value);
          });
    constexpr std::array<std::string_view, kRefusals> kErrors = {
        "unreadable_blocks", "full_on_overwrite", "full_on_create",
        "full_on_rename",    "full_on_sync",      "full_on_directory_sync"};
    // The others are not switches of the disk, but steps of the plan.
    for (std::size_t i = 0; !kErrors[i].empty(); ++i)
      add(
          kErrors[i], 1, 1, [&s, i] { return s.refusals.has(static_cast<Refusal>(i)); },
          [&s, i](std::int64_t) { s.refusals.add(static_cast<Refusal>(i)); });
    flag("lost_writes", s.loses_writes);
    flag("misdirected_writes", s.misplaces_writes);
    flag("garbled_sectors", s.garbles_overwrites);
    flag("steady_power", s.steady_power);
    number("damaged_nodes_max", s.damaged_max, 1, kPlanNodesMax);
  }

  void add_raft(node::NodeOptions& n) {
    time("election/election_timeout", n.raft.election_timeout, milliseconds(10));
    time("election/heartbeat", n.raft.heartbeat_interval, milliseconds(1));
    number("first_term_max", n.raft.first_term_jump_max, 0, kBytesMax);
    number("messages/message_bytes", n.raft.message_bytes_max, 1, kBytesMax);
    number("messages/inflight_bytes", n.raft.inflight_bytes_max, 1, kBytesMax);
    number("segment_bytes", n.log.segment_bytes, 16 << 10, kBytesMax);
    number("long_batch_bytes", n.log.long_batch_bytes, 4 << 10, kBytesMax);
    number("portion_bytes", n.log.portion_bytes, 4 << 10, kBytesMax);
    number("batch_bytes", n.batch_bytes_max, 1, kBytesMax);
    number("batch_entries", n.batch_entries_max, 1, kBytesMax);
    time("apply_gather", n.apply_gather);
    time("apply_timeout", n.apply_timeout, milliseconds(1));
    number("log_cache_bytes", n.cache_bytes_max, 1, kBytesMax);
    number("pending_bytes", n.pending_bytes_max, 1, kBytesMax);
    number("pending_reads", n.pending_reads_max, 1, kBytesMax);
    number("snapshot_entries", n.durable_point_entries, 1, kBytesMax);
    number("snapshot_chunk_bytes", n.image_piece_bytes, 4 << 10, kBytesMax);
    number("trailing_entries", n.log_keep_entries, 0, kBytesMax);
    number("retained_log_bytes", n.held_log_bytes_min, 0, kBytesMax);
  }

  void add_database(Swarm& s) {
    sql::DatabaseOptions& d = s.node.database;
    number("checkpoint_wal_bytes", s.node.checkpoint_wal_bytes, 4 << 10, kBytesMax);
    number("wal_bytes", s.node.wal_bytes_max, 64 << 10, kBytesMax);
    time("write_timeout", s.node.write_timeout, milliseconds(1));
    time("scrub_interval", s.node.scrub_interval);
    number("cache_pages", d.cache_pages, 1, kBytesMax);
    number("overlay_pages", d.overlay_pages, 1, kBytesMax);
    number("entries/entry_bytes", d.entry_bytes, 100, kBytesMax);
    number("entries/entry_pages", d.entry_pages, 1, kBytesMax);
    number("results/result_part_bytes", d.part_bytes, 1, kBytesMax);
    number("results/result_whole_bytes", d.whole_bytes, 1, kBytesMax);
    number("results/response_chunk_bytes", s.answer_piece_bytes, 1, kBytesMax);
    number("restore_chunk_bytes", s.staged_piece_bytes, 1'000, kBytesMax);
    flag("foreign_keys", d.foreign_keys);
    number("ballast_bytes", s.ballast_bytes, 0, 64 << 20);
    flag("key_expiry", s.expires_keys);
    number("key_expiry/keys_kept_min", d.keys.count_min, 1, kBytesMax);
    number("key_expiry/keys_kept_max", d.keys.count_max, 1, kBytesMax);
    number("key_expiry/key_age_ms", d.keys.age_ms, 1, kBytesMax);
  }

  void add_clients(Swarm& s) {
    const auto act = [&s](Act which) -> unsigned& {
      return s.acts[static_cast<std::size_t>(which)];
    };
    number("keys", s.keys, 1, 100);
    time("client_timeout", s.client_timeout, milliseconds(1));
    number("client_loss/client_loss_per_10k", s.client_loss_per_10k, 0, 10'000);
    flag("final_restore", s.loads);
    flag("cdc", s.changes.enabled);
    number("cdc/cdc_retention_bytes", s.changes.retention_bytes, 1, kBytesMax);
    number("cdc/cdc_part_bytes", s.changes.part_bytes, 1, kBytesMax);
    number("cdc/cdc_failures_per_100", s.changes.failures_per_100, 0, 100);
    weight("schema_change_tables", act(Act::evolve));
    weight("transaction_tables", act(Act::transaction));
    weight("generated_sql_tables", act(Act::any));
    weight("generated_transaction_tables", act(Act::order));
    weight("interactive_transaction_tables", act(Act::interactive_lists));
    flag("concurrent_transactions", s.concurrent_transactions);
    flag("stream_foreign_keys", s.stream_foreign_keys);
    flag("transaction_mode_switches", s.switches_transaction_mode);
    node::StreamOptions& t = s.node.streams;
    time("transaction_idle_timeout", t.idle_timeout, milliseconds(1));
    time("transaction_timeout", t.total_timeout, milliseconds(1));
    time("read_idle_timeout", t.read_idle_timeout, milliseconds(1));
    time("stream_idle_timeout", t.stream_idle_timeout, milliseconds(1));
    number("streams_max", t.streams_max, 1, kBytesMax);
    number("read_transactions_max", t.snapshots_max, 1, kBytesMax);
    number("temp_streams_max", t.connections_max, 1, kBytesMax);
    number("recorded_read_bytes", t.recorded_bytes_max, 1, kBytesMax);
    api::WriteQueue::Options& q = s.write_queue;
    number("queue/queue_capacity", q.capacity, 1, kBytesMax);
    number("queue/queue_batch_size", q.batch_size, 1, kBytesMax);
    time("queue/queue_timeout", q.timeout, milliseconds(1));
    flag("queue/queue_transaction", q.transaction);
    number("queue/queue_bytes", q.bytes_max, 1, kBytesMax);
    number("queue/queue_batch_bytes", q.batch_bytes_max, 1, kBytesMax);
  }

  // A tunable with its production value reads as -1, which is in no range.
  void add_tunables(Swarm& s) {
    for (const TunableRow& row : tunable_rows()) {
      CHECK(find(row.name) == nullptr);
      add(
          row.name, row.min, row.max,
          [&s, &row] {
            const auto found = s.tunables.find(row.name);
            return found == s.tunables.end() ? -1 : found->second;
          },
          [&s, &row](std::int64_t value) { s.tunables[std::string(row.name)] = value; });
      all_.back().is_duration = row.is_duration;
    }
  }

  std::vector<Setting> all_;
};

Swarm default_swarm() {
  Swarm swarm = calm_swarm();
  swarm.asks_for_grounds = true;
  return swarm;
}

// Empty if there is no such setting.
std::string_view group_of(std::string_view name) {
  static Swarm swarm;
  static const Settings settings(swarm);
  const Setting* setting = settings.find(name);
  return setting == nullptr ? std::string_view() : setting->group;
}

bool has_group(const Plan& plan, std::string_view group) {
  return std::ranges::any_of(
      plan.settings, [group](const PlanSetting& each) { return group_of(each.name) == group; });
}

Status apply_setting(const Settings& settings, const PlanSetting& given) {
  const Setting* setting = settings.find(given.name);
  if (setting == nullptr) {
    std::vector<std::string_view> names;
    for (const Setting& each : settings.all()) names.push_back(each.name);
    return fail(Errc::invalid,
                fmt::format("line {}: no setting is named '{}'; expected one of {}", given.line,
                            check::printable(given.name), fmt::join(names, ", ")));
  }
  const auto text = [setting](std::int64_t value) {
    return setting->is_duration ? plan_duration_text(Duration(value)) : std::to_string(value);
  };
  if (given.is_duration != setting->is_duration || given.value < setting->min ||
      given.value > setting->max)
    return fail(Errc::invalid,
                fmt::format("line {}: {} must be {} from {} to {}", given.line, given.name,
                            setting->is_duration ? "a duration" : "an integer", text(setting->min),
                            text(setting->max)));
  setting->set(given.value);
  return {};
}

Status check_combination(const Plan& plan, const Swarm& swarm) {
  const auto conflict = find_conflict(swarm);
  if (!conflict) return {};
  std::size_t line = 1;
  for (const PlanSetting& each : plan.settings)
    if (group_of(each.name) == conflict->group) line = each.line;
  return fail(Errc::invalid, fmt::format("line {}: {}", line, conflict->rule));
}

// The oracles and the set-up ask the swarm which faults and operations may occur.
void allow_step(const PlanStep& step, Swarm& swarm) {
  constexpr std::pair<Verb, Fault> kFaultOfVerb[] = {{Verb::disk_full, Fault::full_disk},
                                                     {Verb::swap_address, Fault::trade_address},
                                                     {Verb::corrupt, Fault::bit_rot},
                                                     {Verb::swap_binary, Fault::replace_binary},
                                                     {Verb::raise_version, Fault::raise_version},
                                                     {Verb::remove_member, Fault::change_member},
                                                     {Verb::demote, Fault::change_member}};
  for (const auto& [verb, fault] : kFaultOfVerb)
    if (step.verb == verb) swarm.faults[static_cast<std::size_t>(fault)] = 1;
  if (is_operation(step.verb)) swarm.acts[static_cast<std::size_t>(act_of(step.verb))] = 1;
}

}  // namespace

void store_settings(Swarm swarm, Plan& plan) {
  plan.nodes = swarm.nodes;
  plan.learner = swarm.learner;
  Swarm defaults = default_swarm();
  const Settings given(swarm);
  const Settings usual(defaults);
  plan.settings.clear();
  for (const Setting& setting : given.all())
    if (setting.get() != usual.find(setting.name)->get())
      plan.settings.push_back({std::string(setting.name), setting.get(), setting.is_duration});
}

Result<Swarm> plan_swarm(const Plan& plan) {
  Swarm swarm = plan.base_seed ? draw_seed_swarm(*plan.base_seed) : default_swarm();
  swarm.nodes = plan.nodes;
  swarm.learner = plan.learner;
  const Settings settings(swarm);
  for (const PlanSetting& setting : plan.settings) TRY(apply_setting(settings, setting));
  TRY(check_combination(plan, swarm));
  for (const PlanStep& step : plan.steps) {
    allow_step(step, swarm);
    if (step.verb == Verb::workload && std::ranges::count(Workloads::names(), step.name) == 0)
      return fail(Errc::invalid,
                  fmt::format("line {}: no workload is named '{}'; expected one of {}", step.line,
                              check::printable(step.name), fmt::join(Workloads::names(), ", ")));
  }
  if (swarm.draws(Act::any)) limit_generated_sql(swarm);
  return swarm;
}

std::vector<std::string_view> resettable_groups(const Plan& plan) {
  // The seed generator relies on the first group of each pair whenever it uses the second.
  constexpr std::pair<std::string_view, std::string_view> kNeededBy[] = {
      {"snapshot_chunk_bytes", "bandwidth"}, {"election", "bandwidth"},
      {"long_read_workers", "availability"}, {"shutdown_delay", "availability"},
      {"entries", "ballast_bytes"},          {"preemption", "memory_pressure"},
      {"results", "memory_pressure"}};
  const bool loses_disks = plan.find(Verb::lose_disk) != nullptr;
  std::vector<std::string_view> groups;
  // Without its line, a setting would take the value of the base seed and not the default.
  if (plan.base_seed) return groups;
  for (const PlanSetting& setting : plan.settings) {
    const std::string_view group = group_of(setting.name);
    bool is_needed = loses_disks && (group == "bootstrap_expect" || group == "discovery");
    for (const auto& [needed, user] : kNeededBy)
      is_needed = is_needed || (group == needed && has_group(plan, user));
    if (!is_needed && std::ranges::count(groups, group) == 0) groups.push_back(group);
  }
  return groups;
}

void reset_group(Plan& plan, std::string_view group) {
  std::erase_if(plan.settings,
                [group](const PlanSetting& each) { return group_of(each.name) == group; });
}

bool injects_faults(std::string_view group) {
  return std::ranges::count(kFaultGroups, group) > 0;
}

std::size_t count_faults(const Plan& plan) {
  const auto in_use = [&plan](std::string_view group) { return has_group(plan, group); };
  return static_cast<std::size_t>(std::ranges::count_if(plan.steps, is_fault, &PlanStep::verb) +
                                  std::ranges::count_if(kFaultGroups, in_use));
}

std::size_t count_operations(const Plan& plan) {
  return static_cast<std::size_t>(
             std::ranges::count_if(plan.steps, is_operation, &PlanStep::verb)) +
         plan.workload_requests;
}

}  // namespace lockstep::sim
