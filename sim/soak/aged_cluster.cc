#include "sim/soak/aged_cluster.h"

#include <algorithm>

#include "api/changes/change_service.h"
#include "base/check.h"
#include "sim/clients/answer.h"
#include "sim/clients/requests.h"
#include "sim/features/archive/archive.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr WallTime kAgedEpoch{1'700'000'000'000};
constexpr Duration kSettleBound = std::chrono::minutes(2);
// The archive and the webhook follow within a second, and the webhook's mark within another.
constexpr Duration kSettleTime = seconds(3);
// A scrub reads at least 1 MiB in a second, and no node has 1 GiB.
constexpr Duration kBackgroundWorkBound = std::chrono::minutes(30);
constexpr Duration kWritebackDelay = seconds(30);  // vm.dirty_expire_centisecs of Linux.
constexpr Duration kWebhookLatency = milliseconds(5);

}  // namespace

AgedCluster::AgedCluster(std::uint64_t seed, const AgeProfile& profile_in, Trace::Sink events)
    : profile(profile_in),
      world(seed, profile.swarm()),
      store(world.queue(), world.trace(), world.rng().derive("aged store"), {}),
      ledger(profile.rows),
      hosts_(world.size()) {
  for (std::size_t i = 0; i < world.size(); ++i) {
    Machine& machine = world.machine(i);
    machine.jump_wall(kAgedEpoch.unix_ms - machine.clock().wall().unix_ms);
    const auto process = [&machine] { return machine.gate(); };
    hosts_[i].archive = std::make_unique<node::ArchiveTarget>(
        store.connect(i, node::kArchiveWorkers, process), kArchivePrefix, node::ArchivePolicy{});
    hosts_[i].backup_workers = &store.connect(i, 1, process);
  }
  // Setting the clocks was no fault, so the trace begins here.
  world.trace().set_sink(std::move(events));
  store.observe([this](std::size_t, const std::string&, const SimStore::Object* next) {
    if (next != nullptr) skipper_.note_activity();
  });
  world.on_start = std::bind_front(&AgedCluster::configure, this);
  world.on_change_service = std::bind_front(&AgedCluster::new_change_service, this);
}

// The nodes refer to the members of `hosts_`.
AgedCluster::~AgedCluster() {
  for (std::size_t i = 0; i < world.size(); ++i) world.machine(i).crash({});
}

void AgedCluster::configure(std::size_t machine, node::NodeOptions& options) {
  Host& host = hosts_[machine];
  host.opened_at = now();
  options.archive = host.archive.get();
  if (host.services && host.services->is_of(world.machine(machine))) return;
  note_maintenance();
  BackupFlags flags{.vacuum_interval = profile.vacuum_interval,
                    .optimize_interval = profile.optimize_interval};
  if (profile.backup_interval > Duration{})
    flags.backup = {
        .key = kAgedBackupKey, .interval = profile.backup_interval, .no_compress = true};
  host.services = std::make_unique<BackupProcess>(
      BackupProcess::Wiring{world.queue(), world.trace(), machine, *host.backup_workers},
      world.machine(machine), flags, options);
}

std::shared_ptr<api::ChangeService> AgedCluster::new_change_service(const env::Clock& clock,
                                                                    env::Turns& turns) {
  auto service = std::make_shared<api::ChangeService>();
  if (!profile.has_webhook) return service;
  service->sink = "the webhook";
  service->capture->has_webhook = true;
  service->transmit = [this, &clock, &turns](std::shared_ptr<const std::string> body,
                                             api::ChangeService::SentFn sent) {
    turns.at(clock.now() + kWebhookLatency,
             [this, body = std::move(body), sent = std::move(sent)]() mutable {
               if (webhook(*body)) return sent({});
               sent({.error = "the response has HTTP status 503", .http_status = 503});
             });
  };
  return service;
}

void AgedCluster::note_maintenance() {
  for (const Host& host : hosts_) {
    if (!host.services) continue;
    for (const Maintenance statement : {vacuum, optimize}) {
      const auto& runs =
          (statement == vacuum ? host.services->vacuum() : host.services->optimize()).runs();
      if (runs.last) last_runs_[statement] = std::max(last_runs_[statement], time_of(*runs.last));
    }
  }
}

TimePoint AgedCluster::last_run(Maintenance statement) {
  note_maintenance();
  return last_runs_[statement];
}

bool AgedCluster::has_store_jobs() const {
  return std::ranges::any_of(hosts_, [](const Host& host) {
    return host.archive->workers.jobs() + host.backup_workers->jobs() > 0;
  });
}

void AgedCluster::idle(Duration span) {
  skipper_.pass(span);
  if (span < kWritebackDelay) return;
  for (std::size_t i = 0; i < world.size(); ++i) {
    SimDisk& disk = world.machine(i).disk();
    for (const std::string& name : disk.unsynced())
      if (const auto file = disk.open(name, env::OpenMode::existing)) CHECK((*file)->sync());
    CHECK(disk.sync_dir());
  }
}

bool AgedCluster::finish_background_work() {
  const TimePoint end = now() + kBackgroundWorkBound;
  while (ok() && now() < end && !skipper_.is_idle()) world.run_for(milliseconds(30));
  return expect("no progress", now() < end, "background work goes on after {} minutes",
                kBackgroundWorkBound / std::chrono::minutes(1));
}

void AgedCluster::set_store_down(bool is_down) {
  world.trace().emit(is_down ? EventKind::fault : EventKind::heal, "store_outage", Trace::kCluster);
  store.fail_until(is_down ? kNever : TimePoint{});
  store_up_since_ = is_down ? std::nullopt : std::optional(now());
}

bool AgedCluster::store_has_worked_for(Duration span) const {
  // The archive, the backup and the length of the log are not checked while the store is down and
  // for some minutes afterwards. Expired changes may remain while the webhook is down.
  static_assert(excluded("retention during an outage"));
  return store_up_since_ && now() - *store_up_since_ >= span;
}

bool AgedCluster::has_converged() const {
  if (!world.leader()) return false;
  const raft::Core& core = world.machine(leader()).node().core();
  if (core.membership().voter_count() != world.size()) return false;
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (i == absent) continue;
    if (!world.machine(i).running()) return false;
    const node::Node& node = world.machine(i).node();
    if (node.applied() != core.last_index() || node.core().leader() != core.leader()) return false;
  }
  return true;
}

bool AgedCluster::settle() {
  const auto converge = [this] {
    const bool is_done = world.run_until([this] { return has_converged(); }, kSettleBound);
    return expect("no progress", is_done, "the cluster does not converge: {}",
                  is_done ? "" : world.progress_text());
  };
  skipper_.note_activity();
  if (!converge()) return false;
  world.run_for(kSettleTime);
  if (!converge()) return false;
  if (!store_up_since_) return true;
  const node::ArchiveStatus& status = hosts_[leader()].archive->status;
  const LogIndex applied = world.machine(leader()).node().applied();
  const bool is_archived =
      world.run_until([&] { return status.archived >= applied && status.base_time; }, kSettleBound);
  return expect("archive does not catch up", is_archived,
                "the archive has index {} of {} after {} s: {}", status.archived.value,
                applied.value, kSettleBound / seconds(1), status.error) &&
         converge();
}

std::optional<std::string> AgedCluster::ask(api::Request request,
                                            std::optional<std::size_t> machine) {
  const std::string text = fmt::format("{} {:.200}", request.target, request.body);
  auto response = world.ask(machine.value_or(leader()), std::move(request), kSettleBound);
  if (!expect("request never answered", response.has_value(), "{} got no response", text) ||
      !expect("unexpected response",
              response->status == 200 && !response->body.contains("\"error\""),
              "without a fault, {} got HTTP {} {:.300}", text, response->status, response->body))
    return std::nullopt;
  return std::move(response->body);
}

std::optional<std::vector<std::int64_t>> AgedCluster::query(std::string_view sql,
                                                            std::optional<std::size_t> machine) {
  const bool is_follower = machine && *machine != leader();
  auto body = ask(
      http_request("POST", is_follower ? "/db/query?level=none" : "/db/query?level=linearizable",
                   fmt::format(R"(["{}"])", sql)),
      machine);
  if (!body) return std::nullopt;
  Exchange exchange{.fate = Fate::answered, .response = {}};
  exchange.response.body = std::move(*body);
  const Answer answer = read_answer(exchange);
  if (!expect("unexpected response", answer.results.size() == 1 && !answer.results[0].rows.empty(),
              "{} returned no row", sql))
    return std::nullopt;
  std::vector<std::int64_t> row;
  for (const check::Value& cell : answer.results[0].rows[0])
    row.push_back(to_integer(cell).value_or(0));
  return row;
}

std::size_t AgedCluster::draw_machine(Rng& rng) const {
  const std::size_t machine = rng.below(world.size());
  return machine == absent ? (machine + 1) % world.size() : machine;
}

WallTime AgedCluster::wall_at(TimePoint time) const {
  return {kAgedEpoch.unix_ms + (time.time_since_epoch() / milliseconds(1))};
}

TimePoint AgedCluster::time_of(WallTime wall) const {
  return TimePoint(milliseconds(wall.unix_ms - kAgedEpoch.unix_ms));
}

}  // namespace lockstep::sim
