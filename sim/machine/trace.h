// Trace: what happened in a simulated run, in order, as a running hash, and as typed events for
// a replay of one seed. The hash covers every event, message, disk operation and answer: two runs
// of one seed must agree in it, whatever compiler or sanitizer built them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/time.h"
#include "sim/machine/moment.h"
#include "sim/machine/signs.h"
#include "sim/machine/trace_event.h"

namespace lockstep::sim {

class CauseLedger;

class Trace {
 public:
  using Sink = std::function<void(const TraceEvent& event)>;
  using MomentHook =
      std::function<void(Moment moment, std::size_t node, std::optional<std::size_t> peer)>;
  // In place of a machine's number, for an event of the whole cluster.
  static constexpr std::size_t kCluster = SIZE_MAX;

  Trace();
  ~Trace();
  Trace(const Trace&) = delete;
  Trace& operator=(const Trace&) = delete;

  // Events go to `sink` from now on; null turns them off. Events are never hashed, and neither a
  // sink nor the code that emits them may change the run.
  void set_sink(Sink sink) { sink_ = std::move(sink); }
  [[nodiscard]] bool enabled() const { return static_cast<bool>(sink_); }
  // `hook` is called between two steps, with the time of the next one. It must not change the run.
  void before_each_step(std::function<void(TimePoint next)> hook) { hook_ = std::move(hook); }
  void name_node(std::size_t number, std::string name);
  [[nodiscard]] std::string node_name(std::size_t number) const;

  // The virtual time that the next records belong to.
  void set_time(TimePoint now);
  // Records a fact of the run: a literal name and two numbers.
  void add(std::string_view what, std::uint64_t a = 0, std::uint64_t b = 0);
  // Records bytes: a frame, a page written, an answer.
  void add_bytes(std::string_view what, std::uint64_t number, std::string_view bytes);
  // Does nothing unless enabled(). On a hot path, test that first to avoid building the fields.
  void emit(EventKind kind, std::string_view type, std::size_t node, TraceFields fields = {});
  // A fault that ends by itself at `end`. The trace emits its `heal` event, because scheduling one
  // in the event queue would change the run. It replaces an equal fault that has not ended yet.
  void emit_fault_until(TimePoint end, std::string_view type, std::size_t node,
                        TraceFields fields = {});
  // Ends all faults of this type from emit_fault_until() now.
  void end_faults(std::string_view type);

  // Reports a moment to the hook; not hashed. `peer` is the other node that takes part in it.
  void reach(Moment moment, std::size_t node, std::optional<std::size_t> peer = {}) {
    if (moment_hook_) moment_hook_(moment, node, peer);
  }
  void watch_moments(MomentHook hook) { moment_hook_ = std::move(hook); }

  // Counts a sign; not hashed.
  void count(Sign sign) { ++signs_[static_cast<std::size_t>(sign)]; }
  [[nodiscard]] const Signs& signs() const { return signs_; }
  // What the simulator has done to nodes and links. It is not hashed.
  [[nodiscard]] CauseLedger& causes() { return *causes_; }

  [[nodiscard]] std::uint64_t hash() const { return hash_.value() ^ numbers_; }
  [[nodiscard]] std::uint64_t records() const { return records_; }

 private:
  void mix(std::uint64_t number);

  RunningHash hash_;
  std::uint64_t numbers_ = 0;  // all so far, mixed
  std::uint64_t records_ = 0;
  Signs signs_{};
  TimePoint now_{};
  std::unique_ptr<CauseLedger> causes_;
  std::uint64_t step_ = 0;
  Sink sink_;
  std::function<void(TimePoint next)> hook_;
  MomentHook moment_hook_;
  std::vector<std::string> names_;
  std::vector<TraceEvent> heals_;  // Still to be emitted, in the order of their times.
};

// "12.345678": seconds of virtual time, for lines that people read.
std::string seconds_text(TimePoint time);

}  // namespace lockstep::sim
