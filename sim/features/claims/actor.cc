#include "sim/features/claims/actor.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::claims {
namespace {

using ToldKind = client::Outcome::Kind;

const client::CallOptions kActorOptions{.waiting = {.stop = real_client::kThreadStop}};

void note_result(Operation& operation, client::StatementResult& result) {
  if (operation.kind == Operation::Kind::insert) operation.seen.key = result.last_insert_rowid;
  client::Row row;
  if (!result.rows.next(row).value()) return;
  const std::array<std::int64_t, 2> values = {std::stoll(row.at(0).bytes),
                                              std::stoll(row.at(1).bytes)};
  if (operation.kind == Operation::Kind::poll) {
    operation.polled = values;
  } else {
    operation.seen.time = values[0];
    operation.seen.token = values[1];
  }
}

}  // namespace

Actor::Actor(World& world, Rng rng)
    : world_(world),
      rng_(rng),
      network_(world, rng.derive("network")),
      platform_(world, network_, rng.derive("platform")),
      watch_(world),
      thread_(world.queue()) {
  platform_.add_thread(thread_, watch_);
}

void Actor::start(client::ClusterOptions options, std::function<void()> work) {
  stream_.reset();
  stream_.emplace(cluster_.emplace(std::move(options), platform_));
  state_ = {};
  if (rng_.chance(1, 2)) set_later("foreign_keys");
  thread_.start(std::move(work));
}

// It travels with the next transaction's first request, and with that of its claim.
void Actor::set_later(const char* pragma) {
  const std::int64_t value = rng_.chance(3, 4) ? 1 : 0;
  stream_->set_later(client::Statement(fmt::format("PRAGMA {}={}", pragma, value)));
  state_.note_setting(pragma, value);
}

void Actor::read_state(const Transaction& transaction) {
  constexpr Rule kRule{"transaction differs from plain SQLite"};
  watch_.begin_call(*stream_);
  const std::string objection = state_.read_back(*stream_, !transaction.is_promised);
  world_.violations().judged(kRule);
  if (!objection.empty())
    world_.violations().report(world_.now(), kRule,
                               fmt::format("after transaction {}, {}\nIts statements: {}",
                                           transaction.number, objection, transaction.text()));
}

void Actor::run(Round& round, Transaction& transaction, const BeforeCall& before_call) {
  network_.follow(round, transaction);
  if (rng_.chance(1, 3)) set_later("recursive_triggers");
  const std::uint64_t repeats = watch_.repeats().repeats();
  transaction.began = instant_of(world_);
  if (!world_.deposed_leader()) transaction.first_term = leading_term(world_);
  const bool is_one_request = transaction.form == Transaction::Form::one_request;
  if (is_one_request) before_call(0);
  const client::Outcome outcome =
      is_one_request ? run_as_one_request(transaction) : run_calls(transaction, before_call);
  transaction.ended = instant_of(world_);
  transaction.end = outcome                             ? Transaction::End::committed
                    : outcome.kind == ToldKind::unknown ? Transaction::End::unknown
                                                        : Transaction::End::no_effect;
  transaction.error = outcome.code.text() + ": " + outcome.message;
  world_.violations().judged("unexpected response");
  if (outcome.kind == ToldKind::error)
    world_.violations().report(world_.now(), "unexpected response",
                               "the real client ran '" + transaction.text() +
                                   "', which is valid. It reported " + transaction.error);
  thread_.clear_interruption();
  stream_->rollback();
  if (!outcome) state_.forget_counters();
  if (watch_.repeats().repeats() > repeats || rng_.chance(1, 4)) read_state(transaction);
}

client::Outcome Actor::run_calls(Transaction& transaction, const BeforeCall& before_call) {
  const std::vector<std::string> statements = transaction.statements();
  client::Outcome outcome;
  for (std::size_t call = 0; call < statements.size() && outcome; ++call) {
    const TimePoint from = world_.now();
    before_call(call);
    transaction.pauses.push_back({from, world_.now()});
    const bool commits = call + 1 == statements.size();
    if (commits) transaction.commit_called = instant_of(world_);
    Operation* const operation = call > 0 && !commits ? &transaction.operations[call - 1] : nullptr;
    const bool pads = operation != nullptr && operation->kind == Operation::Kind::padding;
    const client::Statement statement(
        statements[call], pads ? transaction.padding(call - 1) : std::vector<client::Value>());
    const auto receive = [&](client::StatementResult&& result) {
      if (operation == nullptr) return;
      note_result(*operation, result);
      state_.note_success(*operation);
    };
    watch_.begin_call(*stream_);
    outcome = stream_->run(statement, receive, kActorOptions);
    watch_.repeats().end_call(outcome, kActorOptions.timeout);
    if (pads && transaction.size == Transaction::Size::beyond_limit)
      watch_.repeats().forbid("it exceeds 1 MiB");
    const bool locks = statement.kind == client::Statement::Kind::begin ||
                       statement.kind == client::Statement::Kind::write;
    if (outcome && locks) transaction.locked = std::min(transaction.locked, world_.now());
  }
  return outcome;
}

// Our clients never ask for an empty commit in this way, but another driver may.
client::Outcome Actor::run_as_one_request(Transaction& transaction) {
  std::vector<client::Statement> statements;
  for (std::string& sql : transaction.statements()) statements.emplace_back(std::move(sql));
  std::vector<const client::Statement*> sent;
  sent.reserve(statements.size());
  for (const client::Statement& each : statements) sent.push_back(&each);
  client::Pipeline request(std::nullopt, sent);
  request.may_commit_empty = true;
  transaction.commit_called = instant_of(world_);
  watch_.begin_call(*stream_);
  client::Call call(*cluster_, kActorOptions, "");
  const client::Reply reply = call.commit(request, false);
  if (reply.is_ok()) return {};
  return {call.is_unknown ? ToldKind::unknown : ToldKind::no_effect, reply.code, reply.message};
}

}  // namespace lockstep::sim::claims
