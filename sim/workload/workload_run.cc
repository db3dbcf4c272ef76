#include "sim/workload/workload_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "sim/check/history/printable.h"
#include "sim/clients/answer.h"
#include "sim/judges/committed_log.h"
#include "sim/run/seed/finale.h"
#include "sim/run/seed/nemesis.h"
#include "sim/workload/invariant_checker.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kSetupBound = seconds(30);
constexpr Duration kSettleBound = seconds(90);
constexpr Duration kRetryDelay = milliseconds(200);
constexpr unsigned kAttemptsMax = 10;
constexpr std::size_t kErrorBytesShown = 200;

// The limits that a seed draws for the built-in workloads would reject the user's statements.
Swarm workload_swarm(const WorkloadFile& workload, std::uint64_t seed, unsigned scale) {
  Swarm swarm = draw_swarm(Rng(seed).derive("swarm"));
  const node::NodeOptions usual = calm_swarm().node;
  swarm.safety *= scale;
  swarm.acts = {};
  swarm.changes = {};
  swarm.loads = swarm.expires_keys = swarm.has_calm = swarm.faults_from_start = false;
  swarm.archives = swarm.backups = false;
  swarm.ballast_bytes = swarm.long_write_bytes = 0;
  swarm.node.write_timeout = usual.write_timeout;
  swarm.node.database.keys = usual.database.keys;
  swarm.node.database.limits = usual.database.limits;
  swarm.node.database.step_limit = usual.database.step_limit;
  swarm.node.database.foreign_keys = workload.foreign_keys;
  return swarm;
}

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

class WorkloadRun {
 public:
  WorkloadRun(const WorkloadFile& workload, World& world)
      : workload_(workload),
        world_(world),
        rng_(world.rng().derive("user workload")),
        log_(committed_entries(world.raft_oracle(), world.wire_oracle())),
        checker_(workload.invariants) {
    for (const UserTransaction& each : workload.transactions) {
      total_weight_ += each.weight;
      unsuccessful_[&each] = "";
    }
  }

  void run(Nemesis& nemesis) {
    world_.start();
    if (!set_up_schema()) {
      // The seed's network may be too bad for that; a healed one must not be.
      world_.heal();
      if (!set_up_schema())
        return world_.violations().report(
            world_.now(), "no progress",
            "the workload's setup kept failing after all faults were healed: " + setup_error_);
      world_.relapse();
    }
    end_ = world_.now() + world_.swarm().safety;
    nemesis.start(end_);
    for (; busy_ < world_.swarm().clients; ++busy_) think(busy_);
    run_until([] { return false; }, world_.swarm().safety);
    if (world_.violations().any()) return;
    nemesis.stop();
    world_.heal();
    run_until([this] { return busy_ == 0 && world_.converged(); }, kSettleBound);
    if (!world_.violations().any()) converge(world_, Duration::zero());
  }

  [[nodiscard]] const Record::Count& count() const { return count_; }

  // The transactions that have not succeeded, by their lines.
  [[nodiscard]] Warnings warnings() const {
    Warnings warnings;
    for (const auto& [transaction, cause] : unsuccessful_)
      warnings[transaction->line] =
          check::printable(fmt::format("line {} ({}): {}", transaction->line, transaction->name,
                                       cause.empty() ? "it got no result" : cause));
    return warnings;
  }

 private:
  struct Call {
    std::size_t client = 0;
    const UserTransaction* transaction = nullptr;
    api::Request request;
    unsigned attempt = 1;
  };

  void run_until(const std::function<bool()>& enough, Duration bound) {
    world_.run_until(
        [&] {
          check_commits();
          return enough();
        },
        bound);
  }

  void check_commits() {
    for (const raft::Entry* entry = nullptr; (entry = log_(checked_.next())) != nullptr;) {
      checked_ = entry->index;
      world_.violations().judged("SQL invariant violated");
      if (const auto broken = checker_.apply(*entry))
        world_.violations().report(world_.now(), "SQL invariant violated", broken->text);
    }
  }

  bool set_up_schema() {
    const TimePoint end = world_.now() + kSetupBound;
    world_.run_until([this] { return world_.converged(); }, kSetupBound / 2);
    if (workload_.setup.empty()) return true;
    while (world_.now() < end && !world_.violations().any()) {
      const std::string key = fmt::format("setup {}", failed_setups_);
      auto response = world_.ask(world_.leader().value_or(0),
                                 transaction_request(setup_body(workload_.setup), key));
      const Answer answer =
          read_answer({.fate = response ? Fate::answered : Fate::timed_out,
                       .response = std::move(response).value_or(api::Response{})});
      setup_error_ = first_error(answer);
      if (answer.outcome == check::Outcome::ok && setup_error_.empty()) return true;
      // The cluster has stored this error under the key.
      if (answer.outcome == check::Outcome::ok) ++failed_setups_;
      world_.run_for(kRetryDelay);
    }
    return false;
  }

  const UserTransaction& draw_transaction() {
    std::uint64_t rest = rng_.below(total_weight_);
    auto each = workload_.transactions.begin();
    for (; rest >= each->weight; ++each) rest -= each->weight;
    return *each;
  }

  void think(std::size_t client) {
    const Duration pause(
        rng_.between(0, static_cast<std::uint64_t>(world_.swarm().think_max.count())));
    world_.queue().after(pause, [this, client] {
      if (world_.now() >= end_) {
        --busy_;
        return;
      }
      const UserTransaction& transaction = draw_transaction();
      const std::uint64_t serial = ++transactions_;
      const std::string key = transaction.retry == Retry::with_key ? std::to_string(serial) : "";
      send({.client = client,
            .transaction = &transaction,
            .request = transaction_request(transaction_body(transaction, rng_, serial), key)});
    });
  }

  void send(Call call) {
    const std::size_t machine = rng_.below(world_.size());
    TraceFields fields;
    if (world_.trace().enabled()) {
      fields = {{"name", call.transaction->name},
                {"op", world_.clients().requests_sent() + 1},
                {"client", call.client},
                {"attempt", call.attempt}};
      world_.trace().emit(EventKind::client, "invoke", machine, fields);
    }
    api::Request request = call.request;
    world_.clients().send(machine, std::move(request), world_.swarm().client_timeout,
                          [this, machine, call = std::move(call),
                           fields = std::move(fields)](const Exchange& exchange) mutable {
                            const Answer answer = read_answer(exchange);
                            trace_result(machine, answer, std::move(fields));
                            finish(std::move(call), answer);
                          });
  }

  void trace_result(std::size_t machine, const Answer& answer, TraceFields fields) {
    if (!world_.trace().enabled()) return;
    if (answer.raft_index) fields.emplace_back("index", *answer.raft_index);
    if (const std::string error = first_error(answer); !error.empty())
      fields.emplace_back("error", error);
    world_.trace().emit(EventKind::client, check::outcome_name(answer.outcome), machine,
                        std::move(fields));
  }

  void note_result(const UserTransaction& transaction, const Answer& answer) {
    const auto cause = unsuccessful_.find(&transaction);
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

  void finish(Call call, const Answer& answer) {
    note_result(*call.transaction, answer);
    if (answer.outcome == check::Outcome::info)
      ++count_.unknown;
    else
      ++(answer.outcome == check::Outcome::ok && first_error(answer).empty() ? count_.ok
                                                                             : count_.failed);
    if (answer.outcome == check::Outcome::ok || call.transaction->retry == Retry::never ||
        ++call.attempt > kAttemptsMax)
      return think(call.client);
    world_.queue().after(kRetryDelay,
                         [this, call = std::move(call)]() mutable { send(std::move(call)); });
  }

  const WorkloadFile& workload_;
  World& world_;
  Rng rng_;
  EntryAt log_;
  InvariantChecker checker_;
  LogIndex checked_;
  std::uint64_t total_weight_ = 0;
  std::uint64_t transactions_ = 0;
  std::uint64_t failed_setups_ = 0;
  std::string setup_error_;
  std::size_t busy_ = 0;  // Clients that have not stopped yet.
  TimePoint end_{};
  Record::Count count_;
  // Each transaction that has not succeeded yet, with its first SQL error, if any.
  std::map<const UserTransaction*, std::string> unsuccessful_;
};

}  // namespace

SeedReport run_workload_seed(const WorkloadFile& workload, std::uint64_t seed,
                             const RunOptions& options) {
  World world(seed, workload_swarm(workload, seed, options.scale), options.events);
  SeedReport report;
  report.seed = seed;
  report.swarm = describe(world.swarm());
  Nemesis nemesis(world);
  WorkloadRun run(workload, world);
  const LiveRunScope live(options.live, world, nullptr);
  if (options.watch) options.watch(world);
  run.run(nemesis);
  report.counts[static_cast<std::size_t>(Act::transaction)] = run.count();
  complete_report(world, nemesis, report);
  // A violation ends the run early.
  if (!report.violation) report.warnings = run.warnings();
  return report;
}

}  // namespace lockstep::sim
