#include "sim/apptest/workload/workload_clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/check/history/printable.h"
#include "sim/clients/final/finale.h"
#include "sim/faults/recorder.h"
#include "sim/features/causes/error_judge.h"
#include "sim/machine/util/turn_watch.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kSetupBound = seconds(30);
constexpr Duration kSettleBound = seconds(90);
constexpr Duration kRetryDelay = milliseconds(200);
constexpr unsigned kAttemptsMax = 10;
constexpr std::size_t kErrorBytesShown = 200;

api::Request transaction_request(std::string body, const std::string& key) {
  api::Request request{.method = "POST",
                       .target = "/db/request?transaction&raft_index",
                       .headers = {{"content-type", "application/json"}},
                       .body = std::move(body)};
  if (!key.empty()) request.headers.emplace_back("idempotency-key", key);
  return request;
}

std::string first_error(const Answer& answer) {
  for (const StatementAnswer& result : answer.results)
    if (!result.error.empty()) return result.error;
  return answer.error;
}

void trace_result(Trace& trace, std::size_t machine, const Answer& answer, TraceFields fields) {
  if (!trace.enabled()) return;
  if (answer.raft_index) fields.emplace_back("index", *answer.raft_index);
  if (const std::string error = first_error(answer); !error.empty())
    fields.emplace_back("error", error);
  trace.emit(EventKind::client, check::outcome_name(answer.outcome), machine, std::move(fields));
}

}  // namespace

WorkloadClients::WorkloadClients(const WorkloadFile& file, World& world, PlanRecorder* recorder)
    : file_(file),
      world_(world),
      recorder_(recorder),
      log_(committed_entries(world.raft_oracle(), world.wire_oracle())),
      checker_(file.invariants) {
  // The user's SQL can cause errors that the ledger has no cause for, or quote their messages.
  world.part<ErrorJudge>().only_count();
  for (const UserTransaction& each : file.transactions) unsuccessful_[each.line] = "";
  world.on_step.listen([this](const Machine& /*machine*/) { check_commits(); });
}

void WorkloadClients::check_commits() {
  for (const raft::Entry* entry = nullptr; (entry = log_(checked_.next())) != nullptr;) {
    checked_ = entry->index;
    world_.violations().judged("SQL invariant violated");
    TurnWatch::unwatched([&] {
      const auto broken = checker_.apply(*entry);
      if (!broken || world_.violations().any()) return;
      world_.violations().report(
          world_.now(), "SQL invariant violated",
          fmt::format("{}\nadvice: {}", broken->text,
                      workload_advice(sent_, log_, world_.write_oracle(), checked_)));
    });
  }
}

bool WorkloadClients::set_up() {
  if (run_setup()) return !world_.violations().any();
  // The seed's network may be too bad for that; a healed one must not be.
  world_.heal();
  if (run_setup())
    world_.relapse();
  else
    world_.violations().report(
        world_.now(), "no progress",
        "the workload's setup kept failing after all faults were healed: " + setup_error_);
  return !world_.violations().any();
}

bool WorkloadClients::run_setup() {
  const TimePoint end = world_.now() + kSetupBound;
  world_.run_until([this] { return world_.converged(); }, kSetupBound / 2);
  if (file_.setup.empty()) return true;
  while (world_.now() < end && !world_.violations().any()) {
    const std::string key = fmt::format("setup {}", failed_setups_);
    auto response =
        world_.ask(world_.leader().value_or(0), transaction_request(setup_body(file_.setup), key));
    const Answer answer = read_answer({.fate = response ? Fate::answered : Fate::timed_out,
                                       .response = std::move(response).value_or(api::Response{})});
    setup_error_ = first_error(answer);
    if (answer.outcome == check::Outcome::ok && setup_error_.empty()) return true;
    // The cluster has stored this error under the key.
    if (answer.outcome == check::Outcome::ok) ++failed_setups_;
    world_.run_for(kRetryDelay);
  }
  return false;
}

void WorkloadClients::finish() {
  world_.run_until([this] { return is_idle() && world_.converged(); }, kSettleBound);
  if (!world_.violations().any()) converge(world_, Duration::zero());
  check_commits();
}

void WorkloadClients::perform(const PlanStep& step, std::function<void()> done) {
  if (recorder_ != nullptr) recorder_->add(step);
  const UserTransaction& transaction =
      *std::ranges::find(file_.transactions, step.name, &UserTransaction::step_name);
  SentTransaction& sent = sent_.emplace_back(
      SentTransaction{.transaction = &transaction,
                      .serial = static_cast<std::uint64_t>(step.get(Param::op)),
                      .seed = static_cast<std::uint64_t>(step.get(Param::seed))});
  std::size_t client = 0;
  while (!busy_.insert(client).second) ++client;
  send({.sent = &sent,
        .client = client,
        .machine = step.node(),
        .rng = Rng(sent.seed).derive("retries"),
        .done = std::move(done)});
}

void WorkloadClients::send(Call call) {
  SentTransaction& sent = *call.sent;
  const std::size_t machine = call.machine;
  ++sent.attempts;
  TraceFields fields;
  if (world_.trace().enabled()) {
    fields = {{"name", sent.transaction->name},
              {"op", world_.clients().requests_sent() + 1},
              {"client", call.client},
              {"attempt", sent.attempts}};
    TraceFields with_values = fields;
    if (!sent.transaction->parameters.empty()) with_values.emplace_back("values", sent.values());
    world_.trace().emit(EventKind::client, "invoke", machine, std::move(with_values));
  }
  if (recorder_ != nullptr) recorder_->sent_request();
  const bool has_key = sent.transaction->retry == Retry::with_key;
  world_.clients().send(
      machine, transaction_request(sent.body(), has_key ? std::to_string(sent.serial) : ""),
      world_.swarm().client_timeout,
      [this, call = std::move(call), fields = std::move(fields)](const Exchange& exchange) mutable {
        const Answer answer = read_answer(exchange);
        trace_result(world_.trace(), call.machine, answer, std::move(fields));
        take_answer(std::move(call), answer);
      });
}

void WorkloadClients::note_result(const UserTransaction& transaction, const Answer& answer) {
  const auto cause = unsuccessful_.find(transaction.line);
  if (cause == unsuccessful_.end() || answer.outcome != check::Outcome::ok) return;
  for (std::size_t i = 0; i < answer.results.size(); ++i) {
    if (answer.results[i].error.empty()) continue;
    // The first error is the least likely to come from a fault.
    if (!cause->second.empty()) return;
    cause->second =
        fmt::format("{} fails: {}",
                    i < transaction.statements.size()
                        ? fmt::format("the statement on line {}", transaction.statements[i].line)
                        : "its commit",
                    abbreviate(answer.results[i].error, kErrorBytesShown));
    return;
  }
  unsuccessful_.erase(cause);
}

void WorkloadClients::take_answer(Call call, const Answer& answer) {
  SentTransaction& sent = *call.sent;
  note_result(*sent.transaction, answer);
  if (answer.outcome == check::Outcome::info)
    ++count_.unknown;
  else
    ++(answer.outcome == check::Outcome::ok && first_error(answer).empty() ? count_.ok
                                                                           : count_.failed);
  if (answer.outcome == check::Outcome::ok || sent.transaction->retry == Retry::never ||
      sent.attempts == kAttemptsMax) {
    busy_.erase(call.client);
    if (call.done) call.done();
    return;
  }
  call.machine = call.rng.below(world_.size());
  const bool is_unknown = answer.outcome == check::Outcome::info;
  world_.queue().after(kRetryDelay, [this, is_unknown, call = std::move(call)]() mutable {
    if (is_unknown) call.sent->repeats_unknown = true;
    send(std::move(call));
  });
}

Warnings WorkloadClients::warnings() const {
  Warnings warnings;
  for (const UserTransaction& transaction : file_.transactions)
    if (const auto cause = unsuccessful_.find(transaction.line); cause != unsuccessful_.end())
      warnings[transaction.line] =
          check::printable(fmt::format("line {} ({}): {}", transaction.line, transaction.name,
                                       cause->second.empty() ? "it got no result" : cause->second));
  return warnings;
}

}  // namespace lockstep::sim
