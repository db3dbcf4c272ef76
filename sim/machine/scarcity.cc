#include "sim/machine/scarcity.h"

#include <utility>

#include "base/check.h"
#include "sim/machine/fiber.h"

namespace lockstep::sim {
namespace {

// More than the clients of a seed ever hold together.
constexpr std::uint64_t kBudgetBytes = 1u << 30;
constexpr std::uint64_t kSlowPiecesMax = 30;
constexpr unsigned kSpareLanes = 2;

}  // namespace

Scarcity::Scarcity(EventQueue& queue, Trace& trace, Rng rng, Options options)
    : queue_(queue),
      trace_(trace),
      rng_(rng),
      budget_(options ? std::make_shared<sql::MemoryBudget>(kBudgetBytes, *options) : nullptr) {}

void Scarcity::govern(SimLanes::Options& lanes) const {
  if (budget_) lanes.read_lanes += 1 + kSpareLanes;
}

void Scarcity::govern(node::NodeOptions& node) {
  if (!budget_) return;
  node.reads_at_once = 1;
  node.spare_read_lanes = kSpareLanes;
  node.database.memory = budget_;
  node.database.wait_a_moment = [] { (void)Fiber::pause(milliseconds(10)); };
}

void Scarcity::govern(api::HandlerOptions& handler) {
  if (!budget_) return;
  handler.counted_from = budget_->grain().step_bytes;
  handler.take_memory = [this](std::uint64_t bytes, api::MemoryFor what) -> std::shared_ptr<void> {
    if (is_full_ && what == api::MemoryFor::request) return nullptr;
    budget_->connections_hold(connections_ += bytes);
    return {static_cast<void*>(this),
            [this, bytes](void*) { budget_->connections_hold(connections_ -= bytes); }};
  };
}

std::size_t Scarcity::request_arrives() {
  if (!budget_ || !is_allowed_) return 0;
  if (rng_.chance(1, 20)) fill(Duration::zero(), milliseconds(rng_.between(1, 600)));
  if (is_full_) trace_.count(Sign::scarce_memory);
  if (rng_.chance(1, 2)) return 0;
  // By then its read may be parked.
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
  CHECK(!budget_ || budget_->is_unused());
}

void Scarcity::set_full(bool is_full) {
  if (std::exchange(is_full_, is_full) == is_full) return;
  is_full ? budget_->overdraw(kBudgetBytes) : budget_->end_read(kBudgetBytes);
}

}  // namespace lockstep::sim
