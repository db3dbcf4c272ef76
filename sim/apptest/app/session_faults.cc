// The part of Session that decides on faults and injects them.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/duration.h"
#include "sim/apptest/app/clients/unretried.h"
#include "sim/apptest/app/session.h"
#include "sim/apptest/workload/sql_text.h"
#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

// A follower learns of a commit with the next heartbeat.
constexpr Duration kCatchUpBound = milliseconds(100);
// Long enough for some entries to commit before the leader dies, and for others not to.
constexpr Duration kKillWithin = milliseconds(4);
// A delayed request arrives after 1 to this many successful requests of its client.
constexpr std::uint64_t kOvertakenByMax = 3;
// With more on their way, the oldest arrives at once.
constexpr std::size_t kLateRequestsMax = 16;
constexpr unsigned kHalvingsMax = 32;
constexpr unsigned kAimedPausesMax = 3;       // In one run.
constexpr unsigned kAimedLossesMax = 3;       // In one run.
constexpr std::uint64_t kOrderOnlySeeds = 2;  // One in so many.

// Empty for a fault that acts on a node at once.
std::string effect_on_request(const AppFault& fault, Duration retry_limit) {
  using enum AppFaultKind;
  switch (fault.kind) {
    case lose_request:
      return "the request is lost";
    case lose_response:
      return "the request is executed, but its response is lost";
    case stall_retry:
      return "the request is executed, and its connection is reset after " +
             to_string(retry_limit) + " of real time";
    case kill_in_request:
      return "the leader is killed if this request writes";
    case delay_request:
      return "the client gets no response, and the request arrives later";
    case delay_response:
      return "the request is executed, but its response comes too late";
    case pause_client:
      return "the client stands still for " + to_string(fault.length) + " after it";
    case kill_app_before:
      return "the application is restarted, and the request is lost";
    case kill_app_after:
      return "the request is executed, and the application is restarted";
    default:
      return "";
  }
}

// Lockstep's drivers send such a request again with its key until their time limit, which hides any
// short fault. Changes of the schema are left out, because they usually belong to a test's setup.
bool is_commit_of_driver(const RequestRecord& request) {
  if (!request.is_hrana || request.key.empty() || request.access.rolls_back) return false;
  const std::string keyword = first_keyword(request.sql);
  return keyword != "CREATE" && keyword != "ALTER" && keyword != "DROP" &&
         (request.access.leaves_transaction == false || !request.access.writes.empty());
}

}  // namespace

std::string Session::make_stale(std::size_t node, Duration length) {
  const Machine& machine = world_.machine(node);
  run_until([&] { return !machine.running() || machine.node().applied() >= commits_.committed(); },
            kCatchUpBound);
  return node_faults_.delay(node, length);
}

Result<std::string> Session::inject(AppFaultKind kind, Duration length) {
  const bool of_leader = kind == AppFaultKind::kill_leader || kind == AppFaultKind::partition;
  const auto node = of_leader ? world_.leader() : node_faults_.follower(place_.step);
  if (!node)
    return fail(Errc::refused, of_leader ? "there is no leader" : "no follower is running");
  if (kind == AppFaultKind::stale_read) return make_stale(*node, length);
  if (kind != AppFaultKind::partition) return node_faults_.kill(*node, length);
  if (world_.size() == 1) return fail(Errc::refused, "a single node cannot be partitioned");
  return node_faults_.partition(std::uint64_t{1} << *node, length);
}

void Session::note_fault(RequestRecord& record, AppFault fault, std::string effect) {
  fault.place = *record.place;
  record.fault = fault;
  record.fault_effect = std::move(effect);
  ++fault_count_;
  if (fault.kind == AppFaultKind::lose_response) features_.webhook().lose_next_response();
  if (!is_node_fault(fault.kind))
    world_.trace().emit(EventKind::fault, name_of(fault.kind), record.node);
}

void Session::note_armed_fault(RequestRecord& record, std::string effect) {
  record.is_fault_on_demand = true;
  note_fault(record, *std::exchange(armed_, {}), std::move(effect));
}

void Session::keep_fault(std::string_view name, std::string effect) {
  keeps_faults_ = true;
  ++fault_count_;
  if (demanded_.size() == kSessionFaultsMax) demanded_.pop_front();
  demanded_.push_back({std::string(name), std::move(effect), world_.now(), last_id_});
  if (options_.on_demanded) options_.on_demanded(demanded_.back());
}

std::optional<AppFault> Session::fault_for_commit(const RequestRecord& record) {
  if (has_stalled_retry_ || options_.retry_limit == Duration::zero() || budget_.is_spent() ||
      !options_.faults.stalls_retry(options_.seed) || !is_commit_of_driver(record))
    return std::nullopt;
  if (repeats_unseen_commit(journal_, record)) {
    has_stalled_retry_ = true;
    return AppFault{.kind = AppFaultKind::stall_retry, .place = place_};
  }
  if (aimed_losses_ == kAimedLossesMax) return std::nullopt;
  const auto loss = FaultChoice::aimed_loss(options_.seed, place_);
  aimed_losses_ += loss ? 1 : 0;
  return loss;
}

std::optional<AppFault> Session::fault_for(const RequestRecord& record) {
  const FaultChoice& choice = options_.faults;
  const ClientId client = record.turn > 0 ? record.client : 0;
  for (const ClientFault& each : choice.of_clients)
    if (each.client == client && !each.is_at_statement && each.fault.place == record.own_place)
      return each.fault;
  has_several_clients_ = has_several_clients_ || client > 1;
  if (std::ranges::count(choice.listed, place_, &AppFault::place) == 0)
    if (const auto aimed = fault_for_commit(record)) return aimed;
  auto fault = choice.at(options_.seed, place_);
  if (!fault && record.invites_pause && aimed_pauses_ < kAimedPausesMax) {
    fault = choice.aimed_pause(options_.seed, place_);
    aimed_pauses_ += fault ? 1 : 0;
  }
  if (!fault || std::ranges::count(choice.listed, *fault) > 0) return fault;
  if (explores_only_order()) return std::nullopt;
  // Drawn faults spare a client that keeps failing, and never take down a second node.
  if (budget_.is_spent() || (is_node_fault(fault->kind) && node_faults_.any())) return std::nullopt;
  if (!kills_application(fault->kind) && !is_delay(fault->kind)) return fault;
  // These cost real time, and a restart may begin the work again, so each halves the next's chance.
  unsigned& count = is_delay(fault->kind) ? drawn_delays_ : drawn_kills_;
  Rng rng = world_.rng().derive("costly fault", record.id);
  if (!rng.chance(1, std::uint64_t{1} << std::min(count, kHalvingsMax))) return std::nullopt;
  ++count;
  return fault;
}

bool Session::explores_only_order() const {
  return has_several_clients_ && options_.seed % kOrderOnlySeeds == 0 &&
         std::ranges::none_of(options_.faults.kinds, is_opt_in);
}

bool Session::wants_abort(const RequestRecord& record) const {
  if (attempts_.abortable(record) == nullptr) return false;
  for (const ClientFault& each : options_.faults.of_clients)
    if (each.is_at_statement)
      return injected_.empty() && each.client == (record.turn > 0 ? record.client : 0) &&
             each.statement == attempts_.place_of(record);
  return !explores_only_order() && !budget_.is_spent() &&
         options_.faults.aborts(options_.seed, place_, record.access.leaves_transaction == false);
}

Result<std::string> Session::begin_abort(const RequestRecord& record, const api::Request& request) {
  const TransactionAttempts::Attempt* const attempt = attempts_.abortable(record);
  if (attempt != nullptr && !attempts_.may_be_last_attempt(record))
    abort_ = prepare_abort(world_, request, record.baton);
  if (attempt == nullptr || !abort_) return fail(Errc::refused, "there is no transaction to abort");
  // The seed alone chooses, so that the error stays the same while a failure is shrunk.
  abort_->is_conflict = attempt->may_conflict(abort_->is_concurrent_mode) &&
                        Rng(options_.seed).derive("error of aborts").chance(1, 2);
  return check::printable(
      fmt::format("{} for the transaction that began with {}",
                  abort_->is_conflict ? "SQLITE_BUSY_SNAPSHOT" : "TRANSACTION_ABORTED",
                  attempt->beginning.empty() ? request_sql(record) : attempt->beginning));
}

bool Session::is_fault_outdated(const RequestRecord& record) const {
  return !record.is_fault_on_demand && record.turn > 0 && record.id != last_id_ &&
         budget_.is_spent();
}

void Session::begin_fault(RequestRecord& record, const api::Request& request) {
  using enum AppFaultKind;
  if (armed_ && armed_->kind == lose_request)
    return note_armed_fault(record, "the request is lost");
  if (std::exchange(last_place_, place_) == place_ || !allows_faults_ || tests_.pauses_faults())
    return;
  auto fault = fault_for(record);
  if (!fault && wants_abort(record)) fault = AppFault{.kind = abort_transaction};
  if (!fault) return;
  Result<std::string> effect = effect_on_request(*fault, options_.retry_limit);
  if (fault->kind == abort_transaction)
    effect = begin_abort(record, request);
  else if (effect->empty())
    effect = inject(fault->kind, fault->length);
  if (!effect) return;
  note_fault(record, *fault, std::move(*effect));
  if (injected_.size() == kSessionFaultsMax) return;
  injected_.push_back(*record.fault);
  client_faults_.push_back({.client = record.turn > 0 ? record.client : 0, .fault = *fault});
  client_faults_.back().fault.place = record.own_place;
  if (abort_) client_faults_.back().statement = attempts_.place_of(record);
}

void Session::strike_write(RequestRecord& record) {
  if (armed_ && armed_->kind != AppFaultKind::lose_request && !record.fault)
    note_armed_fault(record, "the write commits, but its response is lost");
  const auto leader = world_.leader();
  if (!record.has_fault(AppFaultKind::kill_in_request) || !leader || is_fault_outdated(record))
    return;
  record.fault_effect = fmt::format("the leader n{} is killed while it commits", *leader + 1);
  Rng rng = world_.rng().derive("kill in request", record.own_place.step);
  const Duration delay(rng.below(static_cast<std::uint64_t>(kKillWithin.count())));
  world_.queue().after(delay, [this, node = *leader, length = record.fault->length,
                               is_on_demand = record.is_fault_on_demand] {
    node_faults_.kill(node, length);
    keeps_faults_ = keeps_faults_ || is_on_demand;
  });
}

bool Session::pause_client(const RequestRecord& finished) {
  if (!finished.has_fault(AppFaultKind::pause_client) || is_fault_outdated(finished)) return false;
  advance(finished.fault->length);
  return true;
}

void Session::hold_back(const RequestRecord& record, const api::Request& request) {
  Rng rng = world_.rng().derive("late request", record.own_place.step);
  LateRequest& late = late_.emplace_back(record, request, rng.between(1, kOvertakenByMax));
  late.record.late_copy_of = record.id;
  late.record.fault.reset();
  if (late_.size() > kLateRequestsMax) late_.front().successes_before = 0;
}

void Session::deliver_due_requests() {
  for (auto each = late_.begin(); each != late_.end();) {
    if (each->successes_before > 0) {
      ++each;
      continue;
    }
    LateRequest late = std::move(*each);
    each = late_.erase(each);
    RequestRecord& record = add_record(std::move(late.record));
    const std::uint64_t id = record.id;
    send(record, std::move(late.request),
         [](const RequestRecord&, std::optional<api::Response>) {});
    run_until([&] { return !calls_.contains(id); }, kBlockedAfter);
  }
}

void Session::deliver_late_requests() {
  for (LateRequest& late : late_) late.successes_before = 0;
  deliver_due_requests();
}

}  // namespace lockstep::sim
