#include "sim/features/sql/generated_programs.h"

#include <algorithm>
#include <deque>

#include "sim/features/sql/program_sender.h"
#include "sim/features/sql/unit_oracle.h"
#include "sim/world/life/transaction_settings.h"

namespace lockstep::sim {
namespace generated {
namespace {

constexpr std::uint64_t kSenders = 4;
constexpr std::size_t kUnitsMax = 300;
// By then most rows are deleted, or fail every statement in the same way.
constexpr std::size_t kUnitsPerSchema = 40;
constexpr Duration kFinalReadBound = seconds(90);

class Workload {
 public:
  // In concurrent mode, generated keys are not those of a serial order.
  Workload(World& world, TimePoint until)
      : world_(world),
        until_(until),
        rng_(world.rng().derive("generated programs")),
        sql_(rng_.derive("sql"),
             !world.swarm().concurrent_transactions && !world.swarm().switches_transaction_mode) {
    for (std::uint64_t i = 0; i < kSenders; ++i)
      senders_.emplace_back(world, sql_, units_, rng_.derive("sender", i));
    world.final_checks.emplace_back([this] { judge(); });
    run_burst();
  }

  void judge() {
    if (std::ranges::count(units_, Unit::Claim::committed, &Unit::claim) >= kManyCommits)
      world_.trace().count(Sign::generated_commits);
    const auto are_idle = [this] { return std::ranges::all_of(senders_, &ProgramSender::is_idle); };
    const TimePoint end = world_.now() + kFinalReadBound;
    while (world_.now() < end && world_.run_until(are_idle, kFinalReadBound)) {
      senders_.front().read_all_rows();
      if (world_.run_until(are_idle, kFinalReadBound) && units_.back().steps.front().seen)
        return judge_units(world_, units_);
      world_.run_for(milliseconds(100));
    }
    world_.violations().report(world_.now(), "no progress",
                               "the generated tables cannot be read after all faults were healed");
  }

 private:
  // The clients start together, so that their programs collide and share batches.
  void run_burst() {
    if (world_.now() >= until_ || units_.size() >= kUnitsMax) return;
    has_schema_ =
        has_schema_ || std::ranges::count(units_, Unit::Claim::committed, &Unit::claim) > 0;
    for (ProgramSender& sender : senders_) {
      if (!sender.is_idle()) continue;
      if (has_schema_ && units_.size() < schema_due_) {
        sender.run_programs(rng_.between(1, 4), until_);
        continue;
      }
      schema_due_ = units_.size() + kUnitsPerSchema;
      sender.replace_schema();
      if (!has_schema_) break;
    }
    if (world_.swarm().switches_transaction_mode && rng_.chance(1, 4))
      switch_transaction_mode_soon(world_, rng_);
    world_.queue().after(milliseconds(rng_.between(20, 1'200)), [this] { run_burst(); });
  }

  World& world_;
  const TimePoint until_;
  Rng rng_;
  RandomSql sql_;
  Units units_;
  std::deque<ProgramSender> senders_;
  bool has_schema_ = false;
  std::size_t schema_due_ = 0;  // The number of units at which the schema is replaced.
};

}  // namespace
}  // namespace generated

void start_generated_programs(World& world, TimePoint until) {
  world.part<generated::Workload>(until);
}

}  // namespace lockstep::sim
