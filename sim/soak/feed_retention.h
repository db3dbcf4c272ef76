// FeedRetentionOracle plays the consumers of an aged cluster's changes, a reader of the feed and
// the webhook, and checks that the change log keeps 24 hours or 256 MiB, and no more.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "sim/soak/aged_cluster.h"

namespace lockstep::sim {

class FeedRetentionOracle {
 public:
  explicit FeedRetentionOracle(AgedCluster& cluster);

  // Precondition of these two: the cluster has settled.
  void before_burst();
  void after_burst(const std::vector<RowCommit>& commits);
  // Lets the reader skip all that has been committed, as after a fresh copy of the tables.
  void skip_to_end();

  // These three describe the change log as the last call found it.
  [[nodiscard]] std::uint64_t floor() const { return log_.floor; }
  [[nodiscard]] std::uint64_t bytes() const { return log_.end - log_.begin; }
  // Whether the next writes will delete expired changes.
  [[nodiscard]] bool has_expired_changes() const;

  bool is_reader_away = false;
  bool is_webhook_down = false;

 private:
  struct LogExtent {
    std::uint64_t floor = 0;  // The commits up to this index were deleted.
    std::uint64_t begin = 0;  // The positions count bytes.
    std::uint64_t end = 0;
    TimePoint oldest;
  };
  struct InsertEvent {
    std::uint64_t index = 0;
    std::int64_t id = 0;
    std::int64_t token = 0;
  };
  static std::vector<InsertEvent> inserts_in(std::string_view json);
  [[nodiscard]] bool is_in_ledger(const InsertEvent& event) const;
  bool receive(const std::string& body);
  bool read_extent();
  void check_deletion(const LogExtent& before, const std::vector<RowCommit>& commits);
  void check_webhook();
  void read_feed();

  AgedCluster& cluster_;
  Rng rng_;
  LogExtent log_;
  TimePoint burst_began_;
  std::uint64_t reader_index_ = 0;
  std::int64_t reader_id_ = 0;
  std::vector<InsertEvent> unchecked_deliveries_;
  std::int64_t delivered_id_ = 0;
};

}  // namespace lockstep::sim
