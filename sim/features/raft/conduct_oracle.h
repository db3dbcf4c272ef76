// ConductOracle: whatever a node grants, acknowledges or believes must have its ground in what was
// really said and written. Most such mistakes cost data only when two or three faults follow at the
// right moments; here they count when they are made. For worlds in which nobody forges frames.
#pragma once

#include <fmt/format.h>

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "sim/machine/machine.h"
#include "sim/oracles/violation.h"
#include "wire/bulk.h"

namespace lockstep::sim {

class ConductOracle {
 public:
  // `violations` outlives it.
  ConductOracle(Violations& violations, std::size_t machines, Duration election_timeout)
      : violations_(violations), election_timeout_(election_timeout), seen_(machines) {}

  // Precondition of all that take a machine: a node runs on it.
  void recovered(TimePoint now, const Machine& machine);
  // Its disk is lost, or an older one.
  void forget(std::size_t number) { seen_[number] = {}; }
  void sent(TimePoint now, const Machine& machine, const raft::Message& message);
  // It tells a node that it is let in.
  void admits(TimePoint now, const Machine& machine, const NodeId& whom);
  // These entries are written to the machine's log.
  void stored(std::size_t number, const std::vector<raft::Position>& entries);
  // It writes these bytes to a file of its log, or sends the head of an image. Either may name
  // members, which nobody looks at before a log begins there.
  void writes(TimePoint now, const Machine& machine, std::string_view bytes);
  void offers(TimePoint now, const Machine& machine, const wire::ImageHead& head);
  void after_step(TimePoint now, const Machine& machine);

 private:
  struct Seen {
    raft::Position durable;
    LogIndex applied;
    raft::Position commit;
    raft::Position last;
    Term leads;                        // 0: it does not
    std::map<LogIndex, Term> written;  // or found at the start
    Term term;
    Term term_before;
    std::optional<TimePoint> heard;  // its leader, last, by its own clock
    Term leader_of;                  // the newest term whose leader it was asked for
  };
  // What happened in one term.
  struct Reign {
    std::map<NodeId, raft::Position> candidates;  // where their logs ended
    NodeId leader;                                // empty: none so far
    LogIndex base;                                // of the leader's log when it was elected
    std::vector<Term> log;                        // from there on
    std::map<NodeId, LogIndex> acknowledged;
    raft::Membership members;
    LogIndex members_index;
  };
  void on_ask(TimePoint now, const Machine& machine, Term term, const raft::VoteAsk& ask);
  void on_pre_vote(TimePoint now, const Machine& machine);
  void on_vote(TimePoint now, const Machine& machine, const raft::Message& message);
  void on_ack(TimePoint now, const Machine& machine, Term term, LogIndex match);
  void check_leader(TimePoint now, const Machine& machine);
  void check_promotions(TimePoint now, const Machine& machine, Reign& reign);
  void check_order(TimePoint now, const Machine& machine);
  void check_members(TimePoint now, const Machine& machine, LogIndex at, std::string_view named);
  void check_durable(TimePoint now, const Machine& machine);
  // Reports `rule` unless `holds`. The message is formatted only then.
  template <class... Values>
  void demand(bool holds, TimePoint now, PlacedRule rule, const Machine& machine,
              fmt::format_string<const Values&...> otherwise, const Values&... values);

  Violations& violations_;
  Duration election_timeout_;
  std::vector<Seen> seen_;
  std::uint64_t steps_ = 0;  // of leaders
  std::map<Term, Reign> reigns_;
  std::map<NodeId, Term> called_;  // the newest term whose leader told it to campaign
};

}  // namespace lockstep::sim
