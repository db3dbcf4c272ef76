// PlanRecorder writes down the faults and client operations of a run as a plan, without changing
// the run. A replay of that plan does the same things at the same moments.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <tuple>
#include <vector>

#include "sim/clients/client.h"
#include "sim/plan/plan.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// A recorded step waits for its event from at most this long before it, in case the event comes
// earlier in a replay with other noise.
inline constexpr Duration kArmedBeforeMax = milliseconds(500);

// The event in a node that a fault followed. It has no trigger if the fault had a time of its own.
struct Cause {
  Trigger trigger = Trigger::none;
  std::size_t node = 0;
  TimePoint time{};
  // The event was the `nth` of its kind in this node since `since`.
  TimePoint since{};
  std::int64_t nth = 1;
  std::optional<std::size_t> leader = {};
};

// The leader, unless it is paused or cut off from a majority and so about to be replaced.
std::optional<std::size_t> working_leader(World& world);

Trigger trigger_of(Promise promise);
// Trigger::none for a sync of the Raft log.
Trigger trigger_of_sync(std::string_view file);

class PlanRecorder final : public ClientObserver {
 public:
  // Starts a recording with the header of `plan`. `world` is used until the last step is added.
  void begin(World& world, Plan plan);

  // Every event of a kind that faults may follow must be reported, so that they can be told apart.
  // `message` is the type of a Trigger::message, from message_types().
  Cause saw(Trigger trigger, std::size_t node, std::string_view message = {});
  // The step happens now.
  void add(PlanStep step, const Cause& cause = {});
  void set_checkpoint(std::size_t step, std::uint64_t hash);
  // Requests of workloads are those that the client link carries between these two calls, apart
  // from the operations'.
  void count_requests(bool counts);

  // ClientObserver.
  void invoked(const Task& task, bool unified) override;
  void retries(const Task& task, Duration pause) override;
  void reuses_key(const Task& task, std::size_t machine) override;
  void cancels(std::uint64_t choice) override;
  void sent_request() override { ++operation_requests_; }

  // The run up to `end`. If its faults were not healed by then, the plan heals them soon after.
  [[nodiscard]] Plan plan(TimePoint end) const;
  // For each step of the plan that is being replayed, as far as the run came.
  [[nodiscard]] const std::vector<std::uint16_t>& checkpoints() const { return checkpoints_; }

 private:
  struct Seen {
    TimePoint earlier{};  // The last time before `latest`.
    TimePoint latest{};
    std::int64_t count = 0;  // At `latest`.
  };
  PlanStep& step_of(const Task& task);
  [[nodiscard]] std::uint64_t other_requests() const;

  World* world_ = nullptr;
  Plan plan_;
  std::map<std::tuple<Trigger, std::size_t, std::string_view>, Seen> seen_;
  TimePoint settled_{};  // Of the `ready` marker or the last election.
  std::vector<std::uint16_t> checkpoints_;
  std::uint64_t operation_requests_ = 0;
  std::optional<std::uint64_t> counted_from_;
};

}  // namespace lockstep::sim
