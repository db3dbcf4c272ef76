// Strategy chooses which client's request goes next. Each seed draws one of three methods:
//
// - Uniform: any client.
// - Priorities, as in probabilistic concurrency testing (PCT): the client with the highest priority
//   runs, and at random points it drops to the lowest.
// - Conflicts: likewise, but a client that has read a table and is about to write also waits until
//   another client has changed that table.
//
// Half of the seeds also hold some responses. A held response waits until another client has got
// the response to a conflicting request: one that uses the same table, where either of the two
// writes.
//
// The seed also decides how to treat threads that sleep. Most seeds wait for them before each
// choice, as if sleeps took no time. One in five waits only before a write that follows a read,
// where periodic timers have not used up the time for waiting. One in five lets sleeps overlap with
// other clients' turns, so that two clients can be inside a critical section that sleeps.
//
// No method starves a client, so a correct program that polls or retries still ends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "base/rng.h"
#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {

// A request is passed over at most this many times, plus once for each other client.
inline constexpr unsigned kPassedOverMax = 64;

class Strategy {
 public:
  enum class Method : std::uint8_t { serial, uniform, priorities, conflicts };

  explicit Strategy(std::uint64_t seed);
  // `serial` runs each client until it has no request, and then the lowest.
  Strategy(std::uint64_t seed, Method method);

  // `held` is not empty, and has one request for each of some clients, in ascending order. A
  // request with an outcome stands for its held response.
  ClientId choose(std::span<const RequestRecord* const> held);
  // Whether sleeping threads should get to send their requests before this choice.
  [[nodiscard]] bool awaits_sleepers(std::span<const RequestRecord* const> held) const;
  // Other clients go on while the client that got the last response sleeps.
  [[nodiscard]] bool overlaps_sleeps() const { return sleeps_ == Sleeps::overlapped; }
  // Call these for every request, also if it was not chosen here.
  void note_start(const RequestRecord& request);
  void note_finish(const RequestRecord& request);
  // Draws whether to hold the response to the request that note_finish() has just seen.
  bool holds_response(const RequestRecord& request);
  // Call these for every response that is held, also if that was not chosen here.
  void note_hold(const RequestRecord& request);
  void note_delivery(ClientId client);
  // Time has passed while this client stood still. It goes after the others, and their polls may
  // now have a new result. The newest client that stood still in real time goes last.
  void demote(ClientId client, bool in_real_time);

 private:
  // Earlier values go first.
  enum class Urgency : std::uint8_t {
    starving,
    normal,
    preempted,
    demoted,
    demoted_in_real_time,
    polling
  };
  enum class Sleeps : std::uint8_t { awaited, awaited_before_writes, overlapped };
  struct HeldResponse {
    TableNames read;
    TableNames published;
  };
  struct Client {
    std::int64_t priority = 0;
    unsigned passed_over = 0;
    TableNames read = {};                   // Since its last write.
    std::optional<bool> is_preempted = {};  // Drawn once for each write after a read.
    bool is_overtaken = false;              // The change that it waited for has happened.
    bool lost_race = false;                 // Its next write is not preempted, so a retry succeeds.
    std::optional<Urgency> demotion = {};
    std::set<std::uint64_t> sent = {};  // The contents of its requests since a row last changed.
    std::optional<HeldResponse> held = {};  // Until a conflicting request has overtaken it.
  };
  static Sleeps sleeps_for(std::uint64_t seed);
  Client& state_of(ClientId client);
  Urgency urgency(const RequestRecord& request);
  // Ends the wait of the held responses that conflict with the request. Returns whether any did.
  bool overtake(const RequestRecord& request);

  Rng rng_;
  Rng hold_rng_;
  Method method_;
  Sleeps sleeps_;
  std::uint64_t change_interval_;      // One choice in this many lowers a priority.
  std::uint64_t preemption_interval_;  // One write after a read in this many waits.
  std::uint64_t hold_interval_;        // One response in this many is held; 0 for none.
  bool has_overtaken_ = false;  // The request that finished last has overtaken a held response.
  std::map<ClientId, Client> clients_;
  std::int64_t lowest_priority_ = 0;
  ClientId last_ = 0;
};

}  // namespace lockstep::sim
