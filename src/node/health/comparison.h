// Comparison: whether this replica is what the others are, while they run. Every replica knows the
// hash of its database (sql/checksum/page_hash.h) at the end of each batch that it applied, and
// ends one at every so-manieth index, so that there are indexes at which all know it. Every two
// seconds the leader asks all members for theirs, and tells everybody what the last round said.
// That alone condemns nobody: who hears that replicas differ asks all members himself, and counts
// their answers.
//
// The leader is a replica like any other, so nobody is measured by it: everybody counts the votes
// of the voters by itself. Where a majority has one hash,
//   - who has it goes on, and who has another one is damaged: it says so, serves nothing more, and
//     takes an image of another node's database (State::condemn()). A leader resigns first;
//   - a replica that does not know its own hash there concludes nothing.
// Where voters differ and none of the hashes is a majority's, nobody can tell who is right. After
// two such rounds all stop serving, until a later round has a majority (a voter that was away is
// back), or an operator has decided. Consensus goes on meanwhile: logs are not in doubt, and a
// voter that is away has to catch up. Members that do not vote are judged, and do not count.
//
// A replica that cannot apply an entry has no hash to compare. It takes itself for damaged only
// once a majority of voters has applied that entry, so that one bad entry does not condemn all
// replicas.
//
// Turns.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/env.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "wire/comparison.h"

namespace lockstep::node {

class Comparison {
 public:
  using Votes = std::vector<std::pair<NodeId, std::uint64_t>>;
  enum class Verdict : std::uint8_t {
    unknown,    // too few votes, or this node's own is not among what is known
    equal,      // a majority agrees, with this node
    damaged,    // a majority agrees, and this node has another hash
    undecided,  // voters differ, and no majority agrees
  };
  // What /status shows.
  struct Last {
    LogIndex index;  // {0}: nothing has been compared
    Verdict verdict = Verdict::unknown;
    std::uint64_t rounds = 0;  // with a majority
  };
  struct Listener {
    // Once: this node is damaged; why, for people.
    std::function<void(std::string)> damaged;
    // What in_doubt() says has changed.
    std::function<void()> doubt_changed;
  };

  // `mark`: a batch ends at each index that it divides.
  Comparison(const env::Env& env, NodeId self, std::uint32_t run, std::uint64_t mark,
             Consensus& consensus, Listener listener);
  void start();

  // The database has applied up to `index`, and has this hash. In order of indexes.
  void applied(LogIndex index, std::uint64_t hash);
  // The database cannot apply the entry at `index`, for this reason.
  void stuck_at(LogIndex index, std::string why);
  void on_ask(const NodeId& from, const wire::HashAsk& ask);
  void on_reply(const NodeId& from, const wire::HashReply& reply);

  // The hash at `index`, if that was the end of a batch lately or is one of the newest marks.
  [[nodiscard]] std::optional<std::uint64_t> at(LogIndex index) const;
  // The newest index, or mark, with a hash; index 0: none.
  [[nodiscard]] wire::HashPoint newest() const;
  [[nodiscard]] wire::HashPoint newest_mark() const;
  [[nodiscard]] const Last& last() const { return last_; }
  // Voters differ and nobody can tell who is right; why this node serves nothing. Empty: not so.
  [[nodiscard]] const std::string& in_doubt() const { return in_doubt_; }

  // What follows for `self`, whose own hash may be known, from these votes.
  static Verdict judge(const Votes& votes, const raft::Membership& members,
                       std::optional<std::uint64_t> own);

 private:
  using Points = std::map<LogIndex, std::uint64_t>;
  struct Round {
    std::uint64_t id = 0;
    std::map<LogIndex, std::map<NodeId, std::uint64_t>> votes;  // by index that was asked for
    bool was_looked_at = false;
  };
  struct Stuck {
    LogIndex index;
    std::string why;
    std::uint64_t round = 0;
    std::set<NodeId> passed = {};  // voters that have applied the entry
  };
  void look();
  void ask_how_far();
  void on_how_far(const NodeId& from, LogIndex applied);
  void believe(const std::vector<wire::HashPoint>& points);
  void begin_round(std::vector<wire::HashPoint> points);
  void hear(LogIndex index, const Votes& votes);
  void judge_round();
  void conclude(LogIndex index, const Votes& votes);
  void set_doubt(std::string text);
  [[nodiscard]] std::string votes_text(const Votes& votes) const;

  const NodeId self_;
  const std::uint64_t mark_;
  Consensus& consensus_;
  Listener listener_;
  Points recent_;  // ends of the newest batches; bounded
  Points marks_;   // the newest marks; bounded
  std::uint64_t last_round_;
  Round round_;  // of this node, as leader or because it heard that some differ; none: id 0
  // What the round before said of one index, to be told with the next ask.
  LogIndex judged_;
  Votes votes_;
  Last last_;
  std::pair<NodeId, std::uint64_t> last_heard_;  // the newest ask: from whom, of which round
  std::optional<Stuck> stuck_;
  bool damaged_ = false;
  unsigned undecided_ = 0;  // rounds in a row
  std::string in_doubt_;
  Ticker ticker_;
};

}  // namespace lockstep::node
