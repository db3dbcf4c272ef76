// Runs a maintenance statement as an ordinary replicated write, once in each interval. It serves
// -auto-vacuum-int and -auto-optimize-int. Event-loop thread only.
//
// The first run is due one interval after a node's first start. Later runs are due at multiples of
// the interval in wall time, so all nodes agree on them without any message. Each node keeps the
// due time in a file. A follower skips a run once it has seen a leader for a while, and a run that
// fell into a restart or an election is made up for. A wrong clock or a lost file only moves a run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "api/backup/service_env.h"
#include "env/disk.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::api {

class PeriodicStatement {
 public:
  struct Options {
    std::string sql;
    std::string file;     // In the data directory. It holds the due time in Unix milliseconds.
    Duration interval{};  // Zero means never.
  };
  struct Runs {
    std::uint64_t succeeded = 0;
    std::uint64_t failed = 0;
    Duration last_duration{};
    std::optional<WallTime> last;
    WallTime next;
  };

  static Options vacuum(Duration interval) { return {"VACUUM", "next-vacuum", interval}; }
  // The mask 0x10002 examines all tables, not only those that the writer's connection has queried.
  static Options optimize(Duration interval) {
    return {"PRAGMA optimize=0x10002", "next-optimize", interval};
  }

  PeriodicStatement(ServiceEnv env, Options options) : env_(env), options_(std::move(options)) {}

  // `node` stays valid until detach(), and `disk` is its data directory.
  void attach(node::Node& node, env::Disk& disk);
  void detach() { attached_.reset(); }

  [[nodiscard]] const Runs& runs() const { return runs_; }

 private:
  void resume(std::optional<WallTime> saved);
  void wait_until_due();
  void poll();
  void run();
  void advance();
  void save();
  [[nodiscard]] std::int64_t interval_ms() const { return options_.interval / milliseconds(1); }

  const ServiceEnv env_;
  const Options options_;
  node::Node* node_ = nullptr;
  env::Disk* disk_ = nullptr;
  // The term in which this node has followed a leader since the run became due, and since when.
  std::optional<std::pair<Term, TimePoint>> following_;
  Runs runs_;
  std::optional<node::Lifeline> attached_;
};

}  // namespace lockstep::api
