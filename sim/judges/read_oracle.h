// ReadOracle: a linearizable read must have been earned, not be right by luck. A history shows a
// read that skipped its round only if another leader wrote that very key just then; the frames show
// it every time. After the read began, a majority of voters must have answered a leader, and word
// of that must have come to the node that reads; which must have applied all that was committed
// when the read began. (Section 6.4 of Ongaro's dissertation.)
#pragma once

#include <cstdint>
#include <vector>

#include "raft/core.h"
#include "sim/judges/violation.h"
#include "wire/frames.h"

namespace lockstep::sim {

class ReadOracle {
 public:
  // `violations` outlives it. `names`: of the machines, by their numbers.
  ReadOracle(Violations& violations, std::vector<std::string> names);

  // Frames have the numbers that the network gives them. Of one that was never told to be sent,
  // the arrival means nothing.
  void sent(TimePoint now, std::size_t from, std::uint64_t number, const wire::Frame& frame);
  void arrived(TimePoint now, std::size_t from, std::size_t to, std::uint64_t number);
  // An answer to a leader that left `from` at `sent` has come to `to`.
  void answer_arrived(TimePoint now, std::size_t from, std::size_t to, TimePoint sent);
  void after_step(TimePoint now, std::size_t number, const raft::Core& core);

  struct Began {
    TimePoint at{};
    LogIndex committed;  // as far as any node knew
  };
  // The node of that machine has answered a linearizable read from its own database, in which
  // `applied` is the last entry by now.
  void judge(TimePoint now, std::size_t number, const Began& began, LogIndex applied);

 private:
  struct Word {
    enum class Kind : std::uint8_t { nothing, follows, index } kind = Kind::nothing;
    TimePoint of{};  // the time that it vouches for
  };
  struct Knowledge {
    std::vector<TimePoint> answered;  // when each machine sent the newest answer that came here
    std::vector<std::size_t> voters;  // while it leads
    LogIndex voters_of;
    std::vector<std::uint64_t> granted;  // frames of this step that give a read its index
    TimePoint confirmed{};               // reads that began until then may be answered
  };
  void count(TimePoint now, std::size_t number);

  Violations& violations_;
  std::vector<std::string> names_;
  std::vector<Knowledge> known_;
  std::vector<Word> words_;  // by the numbers of frames
};

}  // namespace lockstep::sim
