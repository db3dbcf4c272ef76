// Story: what happens to a cluster of three nodes, step by step, in words that two worlds
// understand: the simulator (story_world.h) and real clusters (`lockstep-chaos replay`). It names
// no node and no moment of one run, which the other world would not have, but who leads at the
// time. Everything is healed when it is over.
//
//   {"story": 1, "steps": [
//     {"after_ms": 250, "do": "isolate", "who": "leader"},
//     {"when": "new leader", "after_ms": 100, "do": "mend"}]}
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/rng.h"
#include "base/time.h"

namespace lockstep::sim {

enum class Deed : std::uint8_t {
  kill,     // the process ends
  power,    // the machine loses power, and what was not synced
  isolate,  // cut off from the other nodes, not from clients
  deaf,     // heard by the others, and hears nothing
  mute,     // hears the others, and is not heard
  freeze,   // the process stands still
  // To what a node sends: to one message, which the step waits for, or to a share of all.
  drop,
  repeat,  // it comes again a little later
  hold,    // it waits, and others pass
  pass,    // nothing: the next step follows upon this message
  // These are done to whoever needs them.
  start,    // all that are down
  mend,     // all links
  thaw,     // all that stand still
  release,  // messages that are held arrive, and none is dropped or repeated any more
  count_
};
const char* deed_name(Deed deed);
inline bool is_cure(Deed deed) {
  return deed >= Deed::start;
}
inline bool is_of_messages(Deed deed) {
  return deed >= Deed::drop && deed <= Deed::pass;
}
// Precondition: it is no cure.
Deed cure_of(Deed deed);

// The named points (chaos/shim/bend.h) at which the simulator can end a process, too.
enum class Point : std::uint8_t { log_written, log_synced, vote_synced, count_ };
const char* point_name(Point point);

enum class Who : std::uint8_t {
  leader,    // who leads; the step waits until somebody does
  former,    // who was struck last as the leader
  follower,  // the first that is neither
  other,     // the last that is neither
  all,
  count_
};
const char* who_name(Who who);

struct StoryStep {
  bool awaits_leader = false;  // first waits until somebody leads who is not the former one
  Duration after{};            // then so long; since the step before, if nothing is awaited
  Deed deed = Deed::kill;
  Who who = Who::all;
  std::optional<Point> at = {};  // kill, power: the step waits until the node comes there
  std::string message = {};      // a type of message_pick.h
  std::uint64_t nth = 1;         // of that type, from now on
  std::uint64_t one_in = 0;      // drop, repeat: in place of one message

  friend bool operator==(const StoryStep&, const StoryStep&) = default;
};

struct Story {
  std::vector<StoryStep> steps;
  // For people: the promise that it broke in the simulator, and what else happened in the run that
  // it was taken from, which no step can say.
  std::string breaks = {};
  std::vector<std::string> untold = {};

  friend bool operator==(const Story&, const Story&) = default;
};

inline constexpr std::size_t kStoryNodes = 3;
inline constexpr std::size_t kStoryStepsMax = 100;
// A leader, a message or a point is awaited for so long; then the step has missed its moment.
inline constexpr Duration kStoryPatience = seconds(5);

// Errc::invalid: what is wrong, in one line.
Result<Story> parse_story(std::string_view json);
std::string to_json(const Story& story);
// One to three misfortunes, which may overlap.
Story draw_story(Rng rng);

// Who is meant in one telling.
class Cast {
 public:
  explicit Cast(std::size_t nodes) : nodes_(nodes) {}
  // `leader`: who leads now, if anybody does. Empty: nobody fits.
  std::vector<std::size_t> find(Who who, std::optional<std::size_t> leader);
  [[nodiscard]] bool is_new(std::optional<std::size_t> leader) const {
    return leader && leader != former_;
  }

 private:
  const std::size_t nodes_;
  std::optional<std::size_t> former_;
};

}  // namespace lockstep::sim
