#include "sim/features/claims/actor.h"

#include <algorithm>
#include <string>
#include <utility>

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

void Actor::start(std::vector<HostPort> addresses, std::function<void()> work) {
  stream_.reset();
  stream_.emplace(
      cluster_.emplace(client::ClusterOptions{.hosts = std::move(addresses)}, platform_));
  // It travels with the first transaction's first request, and with that of its claim.
  if (rng_.chance(1, 2)) stream_->set_later(client::Statement("PRAGMA foreign_keys=1"));
  thread_.start(std::move(work));
}

void Actor::run(Round& round, Transaction& transaction, const BeforeCall& before_call) {
  network_.follow(round, transaction);
  transaction.began = instant_of(world_);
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
    const client::Statement statement(statements[call]);
    const auto receive = [&](client::StatementResult&& result) {
      if (call > 0 && !commits) note_result(transaction.operations[call - 1], result);
    };
    watch_.begin_call();
    outcome = stream_->run(statement, receive, kActorOptions);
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
  client::Call call(*cluster_, kActorOptions, "");
  const client::Reply reply = call.commit(request, false);
  if (reply.is_ok()) return {};
  return {call.is_unknown ? ToldKind::unknown : ToldKind::no_effect, reply.code, reply.message};
}

}  // namespace lockstep::sim::claims
