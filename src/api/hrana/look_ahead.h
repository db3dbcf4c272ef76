// Predicts the statements that follow the current one in a pipeline, so that the stream can send
// them to the leader in one step. Not thread-safe.
//
// A prediction is wasted from the first statement that fails. To keep the work linear in the size
// of the pipeline, predictions are paid from a credit that only progress refills.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/hrana/pipeline.h"
#include "base/instruments.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

// The most that one prediction looks at, in bytes of commands and an overhead for each step.
inline constexpr Tunable<std::int64_t> kLookAheadBytesMax{"hrana_look_ahead_bytes", 256 << 10};

class Predictor {
 public:
  // Where the pipeline is while a statement runs.
  struct Position {
    std::size_t operation = 0;
    std::vector<StepOutcome>& outcomes;  // Of the batch's earlier steps. Changed and restored.
    std::string_view script = {};        // What follows the statement in its sequence.
  };

  // A stream knows its counters only after the last statement of a step. If `get_autocommit`
  // reports them, a prediction therefore ends before it.
  explicit Predictor(bool reports_counters = false) : reports_counters_(reports_counters) {}

  // The commands that follow if every statement succeeds and leaves the stream as `wanted` says.
  // They end before a `describe`. Precondition: the pipeline's stored SQL is resolved.
  std::vector<std::string> predict(const Pipeline& pipeline, const Position& at,
                                   const node::LookAhead& wanted);
  // Refills the credit for a step, or a statement of a sequence, that the pipeline has reached.
  void passed(const Step& step);
  void passed(std::size_t statement_bytes);

 private:
  // These return false if the prediction must end.
  bool add_steps(const std::vector<Step>& steps, std::vector<StepOutcome>& outcomes);
  bool add_script(std::string_view script);
  bool add(std::string command);
  bool pay(std::size_t bytes);

  bool reports_counters_;
  std::int64_t credit_ = kLookAheadBytesMax();
  node::LookAhead wanted_;  // What is left of it, in the current prediction.
  std::vector<std::string> commands_;
};

}  // namespace lockstep::api::hrana
