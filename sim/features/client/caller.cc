#include "sim/features/client/caller.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/features/client/conversions.h"
#include "sim/features/client/messages.h"
#include "sim/features/client/simulated_platform.h"
#include "sim/machine/util/draws.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/errors.h"

namespace lockstep::sim::real_client {
namespace {

using OutcomeKind = client::Outcome::Kind;

// A cancelled write is settled for this long.
constexpr Duration kCancelSettleTime = seconds(10);

std::optional<Duration> draw_silence(Rng& rng, Program program) {
  if (program != Program::shell || rng.chance(2, 3)) return std::nullopt;
  return milliseconds(one_of(rng, {300, 3'000}));
}

// No valid call gets these from a cluster of this release.
bool is_unexpected_code(const std::string& code) {
  if (code == "INVALID_REQUEST" || code == "IDEMPOTENCY_KEY_REUSED" || code == "CLAIM_REFUSED")
    return true;
  return find_hrana_error(code) == nullptr && !code.starts_with("SQLITE_");
}

}  // namespace

Caller::Caller(World& world, client::Cluster& cluster, CallWatch& watch, Program program,
               Duration timeout, Rng rng)
    : world_(world),
      cluster_(cluster),
      watch_(watch),
      program_(program),
      timeout_(timeout),
      rng_(rng),
      interruptions_per_100_(one_of(rng_, {0U, 5U, 15U})),
      silence_(draw_silence(rng_, program)),
      stream_(std::in_place, cluster),
      state_(std::in_place, world, watch) {}

void Caller::reconnect() {
  stream_->close();  // The destructor must have nothing to wait for.
  stream_.emplace(cluster_);
  state_.emplace(world_, watch_);
}

void Caller::reset() {
  stream_->close(stream_->pragmas());
  watch_.note_interruption();
}

void Caller::abandon() {
  stream_->abandon();
  watch_.note_interruption();
}

Told Caller::run(std::span<const hrana::Statement> statements) {
  std::vector<client::Statement> converted;
  converted.reserve(statements.size());
  for (const hrana::Statement& each : statements) converted.push_back(client_statement(each));
  return call(converted);
}

Told Caller::describe(const hrana::Statement& statement) {
  const client::Statement describing = client::Statement::describing(statement.sql);
  return call({&describing, 1});
}

client::CallOptions Caller::draw_options() {
  client::CallOptions options{.waiting = {.stop = kThreadStop}, .timeout = timeout_};
  options.wants_fixed_time = wants_fixed_time_;
  if (program_ != Program::shell) return options;
  if (stream_->state() == client::Stream::State::idle) options.waiting.silence = silence_;
  options.read_bytes_max = rng_.chance(1, 10) ? 1'000 : 64U << 20U;
  return options;
}

void Caller::draw_interruption() {
  using enum ClientThread::Interruption;
  if (!rng_.chance(interruptions_per_100_, 100)) return;
  const Duration delay_max = milliseconds(one_of(rng_, {2, 10, 100, 1'000}));
  const Duration delay = draw_between(rng_, {}, delay_max);
  ClientThread::current()->interrupt_after(
      delay, program_ == Program::library && rng_.chance(1, 4) ? abandon : stop);
}

Told Caller::call(std::span<const client::Statement> statements) {
  const client::CallOptions options = draw_options();
  const bool describes = statements.front().kind == client::Statement::Kind::describe;
  Trace& trace = world_.trace();
  if (trace.enabled())
    for (const client::Statement& each : statements)
      trace.emit(EventKind::client, describes ? "describe" : "call", Trace::kCluster,
                 {{"text", fmt::format("{:.200}", each.sql)}});
  Told told;
  const auto receive = [&](client::StatementResult&& result) {
    told.seen.push_back(describes ? seen_description(result) : seen_result(std::move(result)));
  };
  if (stream_->state() != client::Stream::State::failed) failure_.reset();
  watch_.begin_call(*stream_);
  draw_interruption();
  client::Outcome outcome;
  try {
    outcome = stream_->run(statements, receive, options);
  } catch (const ClientThread::Abandoned&) {
    told.is_abandoned = true;
    // The client may have been waiting for a request of its own, after the last statement.
    if (told.seen.size() < statements.size())
      outcome = {OutcomeKind::unknown, client::ErrorCode::parse("abandoned")};
  }
  if (trace.enabled())
    trace.emit(EventKind::client, "return", Trace::kCluster,
               {{"succeeded", outcome.succeeded},
                {"text", fmt::format("{:.60}: {} {}", statements.front().sql, outcome.code.text(),
                                     outcome.message)}});
  classify(outcome, told);
  if (told.is_abandoned || ClientThread::current()->is_stopped()) watch_.note_interruption();
  if (!told.is_abandoned) {
    judge(outcome, told, options, statements[std::min(told.succeeded, statements.size() - 1)].sql);
    if (outcome) state_->judge_success(statements, told.seen.back(), stream_->counters());
    watch_.repeats().end_call(outcome, options.timeout);
  }
  told.lacks_counters =
      watch_.has_bare_replay() && watch_.explains_lost_state(kBareReplayText, watch_.call_began());
  if (!outcome && !failure_) failure_ = outcome.kind;
  ClientThread::current()->clear_interruption();
  if (told.is_abandoned) abandon();
  return told;
}

void Caller::classify(const client::Outcome& outcome, Told& told) {
  using Claim = generated::Unit::Claim;
  told.succeeded = told.seen.size();
  told.kind = outcome.kind;
  told.has_lost_objects = outcome.has_lost_objects;
  if (outcome.kind == OutcomeKind::unknown) told.claim = Claim::unknown;
  if (outcome.kind != OutcomeKind::error) return;
  told.is_refused = outcome.message.starts_with("the statement did not run");
  if (told.is_refused) return;
  // Only a run with memory pressure has a budget that a read can exhaust.
  if (world_.swarm().scarcity && is_late_memory_refusal(outcome.code.text(), outcome.message) &&
      excluded("reads that hit a resource limit"))
    return;
  if (const HranaErrorRow* const row = find_hrana_error(outcome.code.text())) {
    if (row->effect != ErrorEffect::none) told.claim = Claim::unknown;
    if (outcome.code.text() == "ALREADY_COMMITTED") told.claim = Claim::committed;
    return;
  }
  // OR FAIL and RAISE(FAIL) keep rows, so a constraint error needs its commit too.
  if (outcome.code.text() == "SQLITE_CONSTRAINT") told.claim = Claim::committed;
  told.seen.push_back(seen_error(outcome));
}

void Caller::judge(const client::Outcome& outcome, const Told& told,
                   const client::CallOptions& options, const std::string& sql) {
  const auto expect = [&](PlacedRule rule, bool holds, std::string_view otherwise) {
    world_.violations().judged(rule);
    if (holds) return;
    world_.violations().report(world_.now(), rule,
                               fmt::format("the real client ran '{:.200}': {}. It reported: {} {}",
                                           sql, otherwise, outcome.code.text(), outcome.message));
  };
  expect("unexpected response", outcome.succeeded == told.succeeded,
         "its count of successful statements differs from the number of its results");
  if (outcome) return;
  expect("unexpected response", !is_unexpected_code(outcome.code.text()),
         "the error is not one that a valid call can get");
  if (told.is_refused || told.has_lost_objects) state_->judge_loss(outcome);
  // A failed transaction repeats its error until it is ended.
  if (failure_ == outcome.kind) return;
  const bool is_stopped = ClientThread::current()->is_stopped();
  if (outcome.kind == OutcomeKind::cancelled)
    expect("transaction error without a cause", is_stopped || options.waiting.silence,
           "the caller has not cancelled it");
  if (outcome.kind != OutcomeKind::unknown) return;
  const Duration timeout =
      std::min({options.timeout, is_stopped ? kCancelSettleTime : options.timeout,
                options.waiting.silence.value_or(options.timeout)});
  const std::string objection = watch_.objection_to_unknown(outcome.message, timeout);
  expect("unknown outcome without a cause", objection.empty(), objection);
}

}  // namespace lockstep::sim::real_client
