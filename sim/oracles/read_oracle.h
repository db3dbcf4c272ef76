// ReadOracle: a linearizable read must have been earned, not be right by luck. A history shows a
// read that skipped its round only if another leader wrote that very key just then; the frames show
// it every time. After the read began, a majority of voters must have answered a leader, and word
// of that must have come to the node that reads; which must have applied all that was committed
// when the read began. (Section 6.4 of Ongaro's dissertation.) A voter's request for a read index
// counts as its answer, but only in the leader's reply to that very request.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "sim/oracles/violation.h"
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
  using AskKey =
      std::pair<NodeId, std::uint64_t>;  // The sender and the ID of a read index request.
  struct Ask {
    AskKey key;
    TimePoint sent{};
    Term term;  // 0 if the sender may have forgotten a vote.
  };
  struct Grant {
    std::uint64_t frame = 0;
    std::optional<AskKey> answers;
  };
  struct Knowledge {
    std::vector<TimePoint> answered;  // when each machine sent the newest answer that came here
    std::vector<std::size_t> voters;  // while it leads
    LogIndex voters_of;
    std::vector<std::uint64_t> asking;  // frames of this step that ask for a read index
    std::map<AskKey, Ask> asked;        // the newest copy of each request that came here
    std::vector<Grant> granted;         // frames of this step that give a read its index
    TimePoint confirmed{};              // reads that began until then may be answered
  };
  void count(TimePoint now, std::size_t number);
  // When the asker and the leader `number` were a quorum in its term; the epoch if they were not.
  [[nodiscard]] TimePoint confirmed_by(const AskKey& key, std::size_t number,
                                       const raft::Core& core) const;

  Violations& violations_;
  std::vector<std::string> names_;
  std::vector<Knowledge> known_;
  std::vector<Word> words_;            // by the numbers of frames
  std::map<std::uint64_t, Ask> asks_;  // likewise
};

}  // namespace lockstep::sim
