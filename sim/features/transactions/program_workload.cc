#include "sim/features/transactions/program_workload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/clients/answer.h"
#include "sim/clients/requests.h"
#include "sim/features/transactions/oracles/program_oracle.h"
#include "sim/features/transactions/oracles/workload_log.h"
#include "sim/features/transactions/program_client.h"
#include "sim/features/transactions/program_families.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// The runs that a request or a stream's transaction has committed. A request is one transaction.
std::set<std::size_t> runs_committed_by(const ExecutedWrite& write) {
  if (!write.result.error.empty() || std::ranges::any_of(write.result.statements, &sql::failed))
    return {};
  std::vector<std::string_view> commands;
  if (!write.is_of_stream) commands.emplace_back(write.command);
  for (const StreamStatement& each : write.statements) commands.emplace_back(each.command);
  std::set<std::size_t> runs;
  for (const std::string_view bytes : commands) {
    const wire::Command command = wire::decode_command(bytes).value();
    for (const wire::Statement& statement : command.statements)
      if (const auto run = hrana::run_of(hrana::statement_of(statement))) runs.insert(*run);
  }
  return runs;
}

std::vector<hrana::ProgramCommit> program_commits(const World& world) {
  std::vector<hrana::ProgramCommit> commits;
  const auto& committed = world.raft_oracle().committed();
  for (std::size_t i = 0; i < committed.size(); ++i) {
    const LogIndex index{i + 1};
    for (const ExecutedWrite& write : world.write_oracle().writes(index, committed[i].term))
      for (const std::size_t run : runs_committed_by(write))
        commits.push_back({.run = run, .index = index, .term = committed[i].term});
  }
  return commits;
}

}  // namespace

// Only the seeds that have interactive transactions also have time limits that fit into a run.
bool has_program_workload(std::uint64_t seed, const Swarm& swarm) {
  const bool is_fit = (swarm.hrana_clients || swarm.draws(Act::interactive_lists)) &&
                      !swarm.draws(Act::any) && swarm.node.versions.max > wire::kFirstVersion;
  return is_fit && Rng(seed).derive("programs").chance(swarm.concurrent_transactions ? 5 : 3, 8);
}

class ProgramWorkload::Run {
 public:
  Run(World& world, TimePoint until)
      : world_(world),
        rng_(world.rng().derive("program workload")),
        shared_(world),
        began_(world.now()) {
    shared_.until = until;
    history_.schema = hrana::program_schema(rng_.chance(1, 2));
    for (std::uint64_t left = kClients; left > 0; --left)
      clients_.emplace_back(shared_, history_, rng_.derive("client", left));
    create_tables();
  }

  void judge() {
    if (!shared_.has_schema) return;
    if (!read_back())
      return world_.violations().report(
          world_.now(), "no progress",
          "the tables of the programs could not be read after all faults were healed");
    if (std::ssize(history_.commits) >= kManyCommits) world_.trace().count(Sign::program_commits);
    hrana::judge_programs(history_, world_.violations(), world_.now());
  }

 private:
  static constexpr std::uint64_t kClients = 10;
  // A run may have the first number of commits at once, and the second more by its end.
  static constexpr std::int64_t kEarlyCommits = 60;
  static constexpr std::int64_t kLaterCommits = 160;
  static constexpr std::uint64_t kBurstPauseMaxMs = 250;
  static constexpr Duration kRetryPause = milliseconds(100);
  static constexpr Duration kReadBackBound = seconds(20);

  static api::Request request_of(const char* target, const std::vector<std::string>& statements) {
    return http_request("POST", target, fmt::format(R"(["{}"])", fmt::join(statements, R"(",")")));
  }

  void create_tables() {
    if (world_.now() >= shared_.until) return;
    world_.clients().send(world_.leader().value_or(0),
                          request_of("/db/execute?transaction&timeout=10s", history_.schema),
                          world_.swarm().client_timeout + seconds(1),
                          [this](const Exchange& exchange) {
                            shared_.has_schema = hrana::has_executed_all(read_answer(exchange));
                            if (shared_.has_schema) return schedule_burst();
                            world_.queue().after(kRetryPause, [this] { create_tables(); });
                          });
  }

  void schedule_burst() {
    const TimePoint next = world_.now() + milliseconds(rng_.between(30, kBurstPauseMaxMs));
    if (next >= shared_.until) return;
    world_.queue().at(next, [this] {
      if (world_.leader() && has_budget()) start_burst();
      schedule_burst();
    });
  }

  // Only commits count, so the clients make up for the time that faults have cost them.
  [[nodiscard]] bool has_budget() const {
    const auto commits = std::ranges::count(history_.runs, hrana::ProgramRun::End::committed,
                                            &hrana::ProgramRun::end);
    return commits <
           kEarlyCommits + kLaterCommits * (world_.now() - began_) / (shared_.until - began_);
  }

  const hrana::ProgramFamily& choose_family() {
    if (rng_.chance(1, 4)) return drawn_families_.emplace_back(hrana::draw_program_family(rng_));
    const auto& families = hrana::program_families();
    return families[rng_.below(families.size())];
  }

  // Conflicts make a row or a text hot, and its transactions then no longer overlap. So each burst
  // has another row, and half of the bursts have texts of their own.
  void start_burst() {
    const hrana::ProgramFamily& family = choose_family();
    ++bursts_;
    const hrana::ProgramInputs inputs{
        .row = bursts_ % hrana::kProgramRows + 1, .topic = bursts_, .is_inline = rng_.chance(1, 2)};
    std::uint64_t left = rng_.between(3, 5);
    for (hrana::ProgramClient& client : clients_) {
      if (!client.is_idle()) continue;
      client.start(family[rng_.below(family.size())], inputs);
      if (--left == 0) break;
    }
  }

  // A commit with an unknown outcome may still take effect, so none must fall into the read.
  bool read_back() {
    const TimePoint end = world_.now() + kReadBackBound;
    for (; world_.now() < end && !world_.violations().any(); world_.run_for(kRetryPause)) {
      history_.commits = program_commits(world_);
      const std::optional<api::Response> response =
          world_.ask(world_.leader().value_or(0),
                     request_of("/db/query?level=strong", {hrana::program_rows_query()}));
      if (!response) continue;
      const Answer answer = read_answer({.fate = Fate::answered, .response = *response});
      if (!hrana::has_executed_all(answer) ||
          program_commits(world_).size() != history_.commits.size())
        continue;
      for (const std::vector<check::Value>& row : answer.results.front().rows) {
        std::vector<std::string> cells;
        cells.reserve(row.size());
        for (const check::Value& cell : row) cells.push_back(cell.value_or("0"));
        history_.rows.push_back(hrana::program_row_of(cells));
      }
      return true;
    }
    return false;
  }

  World& world_;
  Rng rng_;
  hrana::Shared shared_;
  const TimePoint began_;
  std::deque<hrana::ProgramFamily> drawn_families_;  // The history points into them.
  hrana::ProgramHistory history_;
  std::deque<hrana::ProgramClient> clients_;
  std::int64_t bursts_ = 0;
};

ProgramWorkload::ProgramWorkload(World& world) : world_(world) {}

ProgramWorkload::~ProgramWorkload() = default;

void ProgramWorkload::start(TimePoint until) {
  run_ = std::make_unique<Run>(world_, until);
  world_.final_checks.emplace_back([this] { run_->judge(); });
}

}  // namespace lockstep::sim
