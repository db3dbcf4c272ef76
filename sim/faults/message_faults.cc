#include "sim/faults/message_faults.h"

#include <algorithm>
#include <utility>

#include "sim/machine/cause_ledger.h"
#include "sim/machine/trace_raft.h"
#include "sim/plan/message_pick.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kDuplicateDelayMaxUs = 60'000;  // As in the proxy of lockstep-chaos.

void trace_message_fault(Trace& trace, EventKind kind, const PlanStep& step) {
  TraceFields fields{{"message", step.message_type()}};
  if (step.get(Param::one_in) > 0) fields = {{"one_in", step.get(Param::one_in)}};
  trace.emit(kind, verb_info(step.verb).name, step.node(), std::move(fields));
}

}  // namespace

void MessageFaults::intercept() {
  if (deliver_) return;
  deliver_ = world_.network().on_deliver(
      [this](std::size_t from, std::size_t to, std::string frame, std::uint64_t number) {
        carry({from, to, std::move(frame), number});
      });
}

void MessageFaults::watch(Watch watch) {
  intercept();
  watch_ = std::move(watch);
  is_watching_ = true;
}

void MessageFaults::inject(const PlanStep& step) {
  intercept();
  if (step.trigger() == Trigger::message) return picked_.push_back(step);
  begin({step});
}

void MessageFaults::begin(Active fault) {
  trace_message_fault(world_.trace(), EventKind::fault, fault.step);
  const std::uint64_t id = ++last_id_;
  world_.queue().after(fault.step.duration(Param::length), [this, id] { end(id); });
  active_.emplace(id, std::move(fault));
}

void MessageFaults::end(std::uint64_t id) {
  auto fault = active_.extract(id);
  if (fault.empty()) return;
  trace_message_fault(world_.trace(), EventKind::heal, fault.mapped().step);
  if (fault.mapped().held) deliver(std::move(*fault.mapped().held));
}

void MessageFaults::end_all() {
  while (!active_.empty()) end(active_.begin()->first);
}

void MessageFaults::deliver(Message message) const {
  deliver_(message.from, message.to, std::move(message.frame), message.number);
}

void MessageFaults::carry(Message message) {
  Trace& trace = world_.trace();
  if (const auto type = is_watching_ ? message_type(message.frame) : ""; !type.empty())
    watch_(message.from, message.to, type);
  const std::vector<PlanStep> picked = std::exchange(picked_, {});
  std::vector<Verb> faults;
  for (const PlanStep& step : picked) {
    faults.push_back(step.verb);
    if (step.verb != Verb::hold_messages) trace_message_fault(trace, EventKind::fault, step);
  }
  for (const auto& [id, fault] : active_) {
    const auto one_in = static_cast<std::uint64_t>(fault.step.get(Param::one_in));
    if (one_in > 0 && fault.step.node() == message.from && rng_.chance(1, one_in))
      faults.push_back(fault.step.verb);
  }
  if (std::ranges::count(faults, Verb::drop_messages) > 0) {
    if (trace.enabled())
      trace_drop(trace, message.to, {message.frame, message.number}, "drop_messages");
    trace.causes().note(CauseKind::lost_message, {message.from, message.to});
    return trace.count(Sign::lost_frame);
  }
  if (std::ranges::count(faults, Verb::duplicate_messages) > 0) {
    trace.count(Sign::doubled_frame);
    world_.queue().after(microseconds(rng_.between(0, kDuplicateDelayMaxUs)),
                         [this, message] { deliver(message); });
  }
  const auto hold = std::ranges::find(picked, Verb::hold_messages, &PlanStep::verb);
  if (hold == picked.end()) return deliver(std::move(message));
  trace.count(Sign::clogged_frame);
  trace.causes().note(CauseKind::late_message, {message.from, message.to},
                      hold->duration(Param::length));
  begin({*hold, std::move(message)});
}

}  // namespace lockstep::sim
