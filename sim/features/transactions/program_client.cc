#include "sim/features/transactions/program_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "sim/clients/hrana/codec.h"
#include "sim/clients/requests.h"
#include "sim/world/world.h"

namespace lockstep::sim::hrana {
namespace {

constexpr unsigned kRunsOfProgramMax = 3;
constexpr unsigned kBusyAttemptsMax = 4;
// A writer waits for the transaction that has changed its row, until that one is idle for 250 ms.
constexpr std::uint64_t kLongPauseMinMs = 260;

bool means_no_effect(std::string_view code) {
  constexpr auto kCodes = std::to_array<std::string_view>(
      {"SQLITE_BUSY_SNAPSHOT", "TRANSACTION_TIMEOUT", "TRANSACTION_ABORTED", "STREAM_EXPIRED",
       "SQLITE_BUSY", "UNAVAILABLE"});
  return std::ranges::count(kCodes, code) > 0;
}

// The outcome of the request's only statement, or the error of the request.
const Outcome& only_outcome(const Reply& reply) {
  return reply.status == 200 ? reply.results.front().front() : reply.error;
}

}  // namespace

void ProgramClient::start(const Program& program, const ProgramInputs& inputs) {
  program_ = &program;
  inputs_ = inputs;
  runs_left_ = kRunsOfProgramMax;
  begin_run();
}

Duration ProgramClient::draw_think_time() {
  return rng_.chance(1, 20) ? milliseconds(kLongPauseMinMs + rng_.below(100))
                            : microseconds(rng_.below(20'000));
}

void ProgramClient::begin_run() {
  --runs_left_;
  inputs_.run = history_.runs.size();
  history_.runs.push_back(
      {.program = program_, .inputs = inputs_, .oldest_term = shared_.now().oldest_term});
  if (stream_ != nullptr) return look_up();
  World& world = shared_.world;
  node_ = rng_.below(world.size());
  if (rng_.chance(1, 3) || !world.machine(node_).running()) node_ = world.leader().value_or(node_);
  if (program_->fits_one_request() && rng_.chance(1, 3)) {
    world.queue().after(draw_think_time() + draw_think_time(), [this] { send_as_request(); });
    return;
  }
  stream_ = &shared_.new_stream();
  if (!program_->needs_foreign_keys && rng_.chance(3, 4)) return look_up();
  send({.role = Role::setting, .sql = "PRAGMA foreign_keys = ON"}, {},
       [this](const Outcome&) { look_up(); });
}

void ProgramClient::send_as_request() {
  run().inputs.is_inline = true;
  run().is_locking = true;
  run().end = ProgramRun::End::unknown;
  run().commit_sent = shared_.world.now();
  std::string body;
  for (ProgramCursor cursor(*program_, run().inputs); !cursor.is_done(); cursor.advance({}))
    body += fmt::format(R"({}"{}")", body.empty() ? "[" : ",", cursor.statement().sql);
  shared_.world.clients().send(
      node_, http_request("POST", "/db/execute?transaction&timeout=10s", body + "]"),
      shared_.world.swarm().client_timeout, [this](const Exchange& exchange) {
        if (has_executed_all(read_answer(exchange))) run().end = ProgramRun::End::committed;
        end_run();
      });
}

void ProgramClient::look_up() {
  if (program_->lookup.empty()) return begin_transaction();
  send(ProgramCursor(*program_, inputs_).bind(program_->lookup), {},
       [this](const Outcome& outcome) {
         run().inputs.value = value_of(outcome);
         begin_transaction();
       });
}

void ProgramClient::begin_transaction() {
  cursor_.emplace(*program_, run().inputs);
  const std::uint64_t choice = rng_.below(16);
  run().is_locking = choice == 0;
  send({.role = choice < 3 ? Role::begin_immediate : Role::begin,
        .sql = choice == 0  ? "BEGIN EXCLUSIVE"
               : choice < 3 ? "BEGIN IMMEDIATE"
                            : "BEGIN"},
       microseconds(rng_.below(10'000)), [this](const Outcome&) { send_next_statement(); });
}

void ProgramClient::send_next_statement() {
  if (cursor_.value().is_done())
    return send({.role = Role::commit, .sql = "COMMIT"}, draw_think_time(),
                [this](const Outcome&) { end_run(); });
  const Duration pause = run().seen.empty() ? Duration() : draw_think_time();
  send(cursor_.value().statement(), pause, [this](const Outcome& outcome) {
    run().seen.push_back({.outcome = outcome, .received = shared_.world.now()});
    cursor_.value().advance(outcome);
    send_next_statement();
  });
}

void ProgramClient::send(Statement statement, Duration pause, Then then, unsigned attempt) {
  shared_.world.queue().after(pause, [this, statement = std::move(statement),
                                      then = std::move(then), attempt] {
    World& world = shared_.world;
    if (world.now() >= shared_.until) {
      close_stream();
      return end_run();
    }
    if (statement.role == Role::commit) {
      run().end = ProgramRun::End::unknown;
      run().commit_sent = world.now();
    }
    const Call call{.baton = baton_, .operations = {{.steps = {{.statement = statement}}}}};
    stream_->send(call, shared_.now());
    world.clients().send(node_, encode_call(call), world.swarm().client_timeout,
                         [this, statement, then, attempt](const Exchange& exchange) {
                           on_reply(statement, shared_.record(*stream_, exchange), then, attempt);
                         });
  });
}

void ProgramClient::on_reply(const Statement& statement, const std::optional<Reply>& reply,
                             const Then& then, unsigned attempt) {
  if (statement.role == Role::commit) note_commit(reply);
  if (reply && reply->status == 200) baton_ = reply->baton;
  if (!reply || reply->status != 200 || !stream_->is_usable() || stream_->needs_successor() ||
      stream_->is_closed()) {
    close_stream();
    return end_run();
  }
  const Outcome& outcome = only_outcome(*reply);
  check_conflict();
  if (outcome.is_ok()) return then(outcome);
  if (outcome.code == "SQLITE_BUSY" && attempt < kBusyAttemptsMax)
    return send(statement, milliseconds(rng_.below(40)), then, attempt + 1);
  if (statement.role == Role::rollback || statement.role == Role::setting) close_stream();
  if (stream_ == nullptr || stream_->is_autocommit()) return end_run();
  send({.role = Role::rollback, .sql = "ROLLBACK"}, {}, [this](const Outcome&) { end_run(); });
}

void ProgramClient::note_commit(const std::optional<Reply>& reply) {
  if (!reply) return;
  const Outcome& outcome = only_outcome(*reply);
  if (means_no_effect(outcome.code)) run().end = ProgramRun::End::no_effect;
  if (!outcome.is_ok()) return;
  run().end = ProgramRun::End::committed;
  const Transaction& transaction = stream_->transactions().back();
  if (transaction.began.concurrent_steps == transaction.ended.concurrent_steps)
    run().is_locking = true;
}

void ProgramClient::check_conflict() {
  constexpr Rule kNeedless{"needless conflict"};
  World& world = shared_.world;
  if (!program_->is_independent || run().seen.empty()) return;
  const Transaction& transaction = stream_->transactions().back();
  if (transaction.may_be_locking() || may_be_forgotten(transaction.began, transaction.ended))
    return;
  world.violations().judged(kNeedless);
  if (transaction.conflict.empty()) return;
  world.violations().report(
      world.now(), kNeedless,
      fmt::format("program run {} failed after {} statements with {}, but it is concurrent and "
                  "touches only rows that it has inserted",
                  inputs_.run, run().seen.size(), transaction.conflict));
}

// After an unknown outcome, a second run could repeat the effect of the first.
void ProgramClient::end_run() {
  if (run().end == ProgramRun::End::no_effect && runs_left_ > 0 &&
      shared_.world.now() < shared_.until) {
    shared_.world.queue().after(milliseconds(rng_.below(30)), [this] { begin_run(); });
    return;
  }
  close_stream();
  program_ = nullptr;
}

void ProgramClient::close_stream() {
  World& world = shared_.world;
  if (!baton_.empty())
    world.clients().send(
        node_, encode_call({.baton = baton_, .operations = {{.kind = Operation::Kind::close}}}),
        world.swarm().client_timeout, [](const Exchange&) {});
  baton_.clear();
  stream_ = nullptr;
}

bool has_executed_all(const Answer& answer) {
  return answer.outcome == check::Outcome::ok && answer.error.empty() && !answer.results.empty() &&
         std::ranges::all_of(answer.results,
                             [](const StatementAnswer& each) { return each.error.empty(); });
}

}  // namespace lockstep::sim::hrana
