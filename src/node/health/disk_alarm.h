// DiskAlarm tells the operator that the disk quota (node/health/room.h) refuses ordinary writes,
// and before that, that the database has become too large for a restore. It is only a signal, and
// no decision of the node depends on it. Event-loop thread only.
#pragma once

#include <cstdint>
#include <optional>

#include "env/env.h"
#include "node/common/types.h"

namespace lockstep::node {

class DiskAlarm {
 public:
  struct Sample {
    sql::DatabaseStatus database;
    std::uint64_t disk_bytes = 0;  // 0: unknown.
    std::uint64_t writable_bytes = 0;
    wire::Room own;
    wire::Room quorum;  // What the next write would get.
    bool leads = false;
  };

  explicit DiskAlarm(env::Env env) : env_(env) {}

  // Call this about once a second.
  void update(const Sample& sample);
  [[nodiscard]] const DiskStatus& status() const { return status_; }

 private:
  void update_refusals(const Sample& sample);
  void update_capacity(const Sample& sample);

  env::Env env_;
  DiskStatus status_;
  std::uint64_t refusals_ = 0;
  std::optional<TimePoint> refused_at_;
  std::optional<TimePoint> capacity_logged_at_;
};

}  // namespace lockstep::node
