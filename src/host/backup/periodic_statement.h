// Runs a maintenance statement as an ordinary replicated write, at each interval at which this node
// leads. It serves -auto-vacuum-int and -auto-optimize-int. Event loop only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/time.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::host {

class Loop;

class PeriodicStatement {
 public:
  struct Runs {
    std::uint64_t succeeded = 0;
    std::uint64_t failed = 0;
    Duration last_duration{};
    std::optional<WallTime> last;
    WallTime next;
  };

  // An interval of zero means never.
  PeriodicStatement(Loop& loop, LogSink& log, std::string sql, Duration interval)
      : loop_(loop), log_(log), sql_(std::move(sql)), interval_(interval) {}

  // `node` stays valid until detach().
  void attach(node::Node& node);
  void detach() { attached_.reset(); }

  [[nodiscard]] const Runs& runs() const { return runs_; }

 private:
  void schedule(node::Node& node);
  void run(node::Node& node);

  Loop& loop_;
  LogSink& log_;
  const std::string sql_;
  const Duration interval_;
  Runs runs_;
  std::optional<node::Lifeline> attached_;
};

}  // namespace lockstep::host
