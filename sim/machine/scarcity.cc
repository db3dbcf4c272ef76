#include "sim/machine/scarcity.h"

#include <utility>

#include "base/check.h"
#include "sim/machine/cause_ledger.h"

namespace lockstep::sim {
namespace {

// More than the clients of a seed ever hold together.
constexpr std::uint64_t kBudgetBytes = 1u << 30;
constexpr std::uint64_t kSlowPiecesMax = 30;

}  // namespace

Scarcity::Scarcity(EventQueue& queue, Trace& trace, Rng rng, Options options, std::size_t node)
    : queue_(queue),
      trace_(trace),
      rng_(rng),
      node_(node),
      budget_(options ? std::make_shared<sql::MemoryBudget>(kBudgetBytes, *options) : nullptr) {}

void Scarcity::govern(node::NodeOptions& node) {
  if (budget_) node.database.memory = budget_;
}

void Scarcity::govern(api::HandlerOptions& handler) {
  if (!budget_) return;
  handler.counted_from = budget_->grain().step_bytes;
  handler.take_memory = [this](std::uint64_t bytes, api::MemoryFor what) -> std::shared_ptr<void> {
    // The oracles expect the results of an executed write.
    if (!budget_->change(what, 0, bytes, what == api::MemoryFor::answer)) return nullptr;
    return {static_cast<void*>(this),
            [this, what, bytes](void*) { budget_->change(what, bytes, 0); }};
  };
}

std::size_t Scarcity::request_arrives() {
  if (!budget_ || !is_allowed_) return 0;
  if (rng_.chance(1, 20)) fill(Duration::zero(), milliseconds(rng_.between(1, 600)));
  if (is_full_) trace_.count(Sign::scarce_memory);
  if (rng_.chance(1, 2)) return 0;
  // By then its response may have begun.
  if (rng_.chance(1, 2)) fill(milliseconds(rng_.between(40, 200)), milliseconds(40));
  return rng_.between(1, kSlowPiecesMax);
}

void Scarcity::fill(Duration after, Duration span) {
  queue_.after(after, [this, span] {
    if (is_full_ || !is_allowed_) return;
    set_full(true);
    queue_.after(span, [this] { set_full(false); });
  });
}

void Scarcity::allow(bool is_allowed) {
  is_allowed_ = is_allowed;
  set_full(false);
}

void Scarcity::process_ended() {
  set_full(false);
  CHECK(!budget_ || budget_->used() == 0);
}

void Scarcity::set_full(bool is_full) {
  if (std::exchange(is_full_, is_full) == is_full) return;
  trace_.causes().set_active(CauseKind::memory_pressure, {node_}, is_full);
  budget_->change(sql::MemoryFor::read, is_full ? 0 : kBudgetBytes, is_full ? kBudgetBytes : 0,
                  /*is_forced=*/true);
}

}  // namespace lockstep::sim
