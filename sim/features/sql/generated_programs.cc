#include "sim/features/sql/generated_programs.h"

#include <algorithm>
#include <deque>
#include <vector>

#include "sim/clients/requests.h"
#include "sim/features/sql/program_sender.h"
#include "sim/features/sql/unit_oracle.h"
#include "sim/world/life/transaction_settings.h"

namespace lockstep::sim {
namespace generated {
namespace {

constexpr std::uint64_t kSenders = 4;
// By then most rows are deleted, or fail every statement in the same way.
constexpr std::size_t kUnitsPerSchema = 60;
// A run with runners has this many more units, so that the senders keep most of theirs.
constexpr std::size_t kUnitsOfRunners = 90;
constexpr Duration kFinalReadBound = seconds(90);

// ALTER TABLE on a column rewrites the double-quoted strings of the whole schema, and the oracle
// does not follow that statement of the change feed's client.
ClientSql::Quoting draw_quoting(Rng rng, const Swarm& swarm) {
  if (!rng.chance(1, 8)) return ClientSql::Quoting::none;
  return swarm.changes.enabled ? ClientSql::Quoting::in_statements
                               : ClientSql::Quoting::also_in_schema;
}

class Workload {
 public:
  explicit Workload(World& world)
      : world_(world),
        rng_(world.rng().derive("generated programs")),
        units_max_(kUnitsPerSchema * one_of<std::size_t>(rng_, {1, 2, 3, 4})),
        pause_max_(milliseconds(one_of(rng_, {600, 1'200, 3'000}))),
        sql_(rng_.derive("sql"),
             world.swarm().concurrent_transactions || world.swarm().switches_transaction_mode,
             draw_quoting(rng_.derive("quoted strings"), world.swarm())) {
    for (std::uint64_t i = 0; i < kSenders; ++i)
      senders_.emplace_back(world, sql_, units_, rng_.derive("sender", i));
    world.final_checks.emplace_back([this] { judge(); });
  }

  void start(TimePoint until) {
    if (until_ != TimePoint{}) return;
    until_ = until;
    create_schema();
  }

  void add(Runner& runner) { runners_.push_back(&runner); }
  ClientSql& sql() { return sql_; }
  Units& units() { return units_; }

  void change_schema(std::size_t node) {
    ProgramSender& sender = idle_sender_at(node);
    if (!has_schema()) return replace_schema(sender);
    sender.send({.texts = {sql_.migration().change}});
  }

  void write(std::size_t node) {
    ProgramSender& sender = idle_sender_at(node);
    if (!has_schema()) return replace_schema(sender);
    sender.send_any_write();
  }

 private:
  // A plan can have any number of operations in flight.
  ProgramSender& idle_sender_at(std::size_t node) {
    const auto idle = std::ranges::find_if(senders_, &ProgramSender::is_idle);
    ProgramSender& sender =
        idle != senders_.end()
            ? *idle
            : senders_.emplace_back(world_, sql_, units_, rng_.derive("sender", senders_.size()));
    sender.use_node(node);
    return sender;
  }

  void judge() {
    if (std::ranges::count(units_, Unit::Claim::committed, &Unit::claim) >= kManyCommits)
      world_.trace().count(Sign::generated_commits);
    if (!read_contents())
      return world_.violations().report(
          world_.now(), "no progress",
          "the generated tables cannot be read after all faults were healed");
    judge_units(world_, units_, sql_.contents());
    // Plain SQLite is the same library, so it could agree on a damaged index.
    const JsonCheck last(units_.back().response);
    world_.violations().judged("rows differ from plain SQLite");
    if (last.at("/results/0/values") != R"([["ok"]])")
      world_.violations().report(
          world_.now(), "rows differ from plain SQLite",
          "PRAGMA integrity_check of the generated tables gave " + last.at("/results/0"));
  }

  // On success, the last unit has the response.
  bool read_contents() {
    DbRequest request{.route = DbRequest::Route::query,
                      .texts = sql_.contents(),
                      .level = "linearizable",
                      .stored_values = true};
    request.texts.insert(request.texts.begin(), ClientSql::integrity_check());
    const auto are_idle = [this] {
      return std::ranges::all_of(senders_, &ProgramSender::is_idle) &&
             std::ranges::all_of(runners_, &Runner::is_idle);
    };
    const TimePoint end = world_.now() + kFinalReadBound;
    while (world_.now() < end && world_.run_until(are_idle, kFinalReadBound)) {
      senders_.front().send(request);
      if (world_.run_until(are_idle, kFinalReadBound) && !units_.back().response.empty())
        return true;
      world_.run_for(milliseconds(100));
    }
    return false;
  }

  [[nodiscard]] bool is_over() const {
    return world_.now() >= until_ ||
           units_.size() >= units_max_ + (runners_.empty() ? 0 : kUnitsOfRunners);
  }

  void replace_schema(ProgramSender& sender) {
    schema_due_ = units_.size() + kUnitsPerSchema;
    sender.send({.texts = sql_.schema(world_.swarm().node.database.foreign_keys)});
  }

  // Nothing else is sent until the tables certainly exist.
  [[nodiscard]] bool has_schema() const {
    return std::ranges::any_of(units_, [](const Unit& unit) {
      return !unit.response.empty() && !unit.response.contains("disk is full");
    });
  }

  void create_schema() {
    if (is_over()) return;
    if (has_schema()) return run_burst();
    if (senders_.front().is_idle()) replace_schema(senders_.front());
    world_.queue().after(milliseconds(100 * units_.size()), [this] { create_schema(); });
  }

  // The clients start together, so that their programs collide and share batches.
  void run_burst() {
    if (is_over()) return;
    for (ProgramSender& sender : senders_) {
      if (!sender.is_idle()) continue;
      if (units_.size() < schema_due_)
        sender.run_programs(rng_.between(1, 4), until_);
      else
        replace_schema(sender);
    }
    for (Runner* const runner : runners_)
      if (runner->is_idle()) runner->run_programs(rng_.between(1, 4), until_);
    if (world_.swarm().switches_transaction_mode && rng_.chance(1, 4))
      switch_transaction_mode_soon(world_, rng_);
    world_.queue().after(draw_between(rng_, milliseconds(20), pause_max_), [this] { run_burst(); });
  }

  World& world_;
  TimePoint until_{};
  Rng rng_;
  const std::size_t units_max_;
  const Duration pause_max_;  // Between two bursts.
  ClientSql sql_;
  Units units_;
  std::deque<ProgramSender> senders_;
  std::vector<Runner*> runners_;
  std::size_t schema_due_ = 0;  // The number of units at which the schema is replaced.
};

}  // namespace

ClientSql& shared_sql(World& world) {
  return world.part<Workload>().sql();
}

Units& shared_units(World& world) {
  return world.part<Workload>().units();
}

void add_runner(World& world, Runner& runner) {
  world.part<Workload>().add(runner);
}

}  // namespace generated

void start_generated_programs(World& world, TimePoint until) {
  world.part<generated::Workload>().start(until);
}

void send_generated_schema_change(World& world, std::size_t node) {
  world.part<generated::Workload>().change_schema(node);
}

void send_generated_write(World& world, std::size_t node) {
  world.part<generated::Workload>().write(node);
}

}  // namespace lockstep::sim
