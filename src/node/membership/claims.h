// Claims: whether this node has its place in another cluster. One that was started on an empty disk
// and told to join nobody founds a cluster of its own, as a first node should; but the disk may be
// a lost one, and then there is a cluster that knows the node as a member and calls it by its name.
// What it takes would never be in that cluster, and its clients could not know that they speak to
// another one. So whoever founded alone stays unsure of its place for a while, over restarts too,
// and serves nothing once it is called.
//
// It is sure of its place once it has had other members, or has been there for a day without a
// break: a forgotten node, or another cluster that was given the same names, must not stop a
// cluster that people rely on. Who is unsure and starts again listens before it leads.
//
// Turns only.
#pragma once

#include <functional>
#include <optional>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/options.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "node/transport/doorkeeper.h"

namespace lockstep::node {

// A node that founds a cluster of its own listens so long for one that calls it: members try to
// reach each other more often than that.
inline constexpr Duration kListenFor = seconds(1);
// One that was called in that time, perhaps by what was on its way to one before it, waits for a
// second call so long.
inline constexpr Duration kListenAgainFor = milliseconds(2500);

class Claims {
 public:
  // `kept`: what the vote file says. `nonce` pairs questions of this life with their answers.
  // `claimed` is called once, inside on_reply().
  Claims(env::Env env, const NodeOptions& options, const storage::VoteFile::Cluster& kept,
         std::uint64_t nonce, Consensus& consensus, std::function<void()> claimed);

  void start();
  // This node is about to found a cluster of its own. Call before the founding entry is given to
  // the log, so that what says it is durable no later.
  void founded_alone();
  // A message of consensus came from a node of another cluster, which takes this one for a member.
  // It is asked whether that is so: anybody can send a frame, and a node that is claimed serves
  // nothing any more. `listens`: this node holds nothing, and is about to found a cluster of its
  // own.
  void heed(const Doorkeeper::Claim& claim, bool listens);
  // From a node of `cluster`. False: it answers no question of heed().
  bool on_reply(ClusterId cluster, const wire::FoundReply& reply);
  // The cluster that has a place for this node, which serves nothing; nullopt: it is in its place.
  [[nodiscard]] const std::optional<ClusterId>& by() const { return by_; }
  // It was called in the first moments of this life. What was on its way to the life before says
  // little: only another call will count.
  [[nodiscard]] bool is_called() const { return called_early_; }
  // It holds a cluster of its own, and waits to be called by another one before it leads.
  [[nodiscard]] bool is_listening() const { return hold_.has_value(); }

 private:
  [[nodiscard]] bool is_alone() const;
  void look();
  void stop_listening();
  void keep();

  env::Env env_;
  const NodeOptions& options_;
  const ClusterId recovered_from_;
  const std::uint64_t nonce_;
  bool founded_alone_;  // and is not sure of its place
  Consensus& consensus_;
  std::function<void()> claimed_;
  std::optional<ClusterId> by_;
  const TimePoint began_;
  bool called_early_ = false;
  bool listened_ = false;  // when it was called last
  TimePoint since_;        // when this node founded, or this life began
  std::optional<ElectionHold> hold_;
  Ticker ticker_;  // while it is unsure
  Lifeline life_;
};

}  // namespace lockstep::node
