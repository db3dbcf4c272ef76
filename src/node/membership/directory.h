// Directory: what the members say of themselves (HTTP address, release, free space) and when they
// were last heard. Every node asks every other member now and then; HTTP addresses may change
// without a change of membership.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/options.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "node/consensus/consensus.h"
#include "node/membership/extension_check.h"
#include "wire/frames.h"

namespace lockstep::node {

class Directory {
 public:
  struct Entry {
    std::string api_addr;
    std::string version;
    wire::Room room = {};  // that it has on its disk; {0, 0}: it has not told
    TimePoint heard;
    wire::PreferenceReport preference = {};
    std::string unreached = {};  // The last reply to ask_reach(), and its time.
    std::optional<TimePoint> reach_heard = {};
  };

  using Versions = std::map<NodeId, wire::VersionRange>;

  struct Listener {
    std::function<wire::Room()> room;                             // Of this node's disk.
    std::function<wire::PreferenceReport()> report;               // This node's.
    std::function<void(const wire::PreferenceReport&)> reported;  // Another member's.
  };

  Directory(env::Env env, const NodeOptions& options, Listener listener, Consensus& consensus);
  void start();
  // Asks a member now, without waiting for the next round.
  void refresh(const NodeId& id);
  // Asks a member which of the others it does not reach.
  void ask_reach(const NodeId& id);
  struct Reach {
    std::optional<NodeId> missed;  // This node reaches that member, and the asked one does not.
    TimePoint heard;
  };
  // Nullopt until it has replied. A member of release 0.4.0 misses none.
  [[nodiscard]] std::optional<Reach> reach_of(const NodeId& id) const;
  // Sends every member what it would get in its next round.
  void announce();
  void on_ask(const NodeId& from, const wire::ProbeAsk& ask);
  void on_reply(const NodeId& from, wire::ProbeReply reply);
  // See Node::probe_members(). Who asks while others wait gets the same answer.
  void probe(std::move_only_function<void(const Answered&)> done);
  // Asks every member which cluster versions it supports. The result has this node and the members
  // that answered a probe sent after this call.
  void probe_versions(std::move_only_function<void(const Versions&)> done);
  // What is known of a member; nullptr if it was never heard.
  [[nodiscard]] const Entry* find(const NodeId& id) const;
  // Heard within the last few rounds.
  [[nodiscard]] bool reachable(const NodeId& id) const;
  [[nodiscard]] const ExtensionCheck& extensions() const { return extensions_; }

 private:
  using ProbeDone = std::move_only_function<void(const Answered&, const Versions&)>;
  struct Probe {
    std::uint64_t id;
    TimePoint began;
    std::set<NodeId> awaited;
    Answered answered = {};
    Versions versions = {};
    std::vector<ProbeDone> done = {};
  };
  static constexpr std::uint64_t kRounds = 1;  // ProbeAsk::id of what is asked now and then
  // The reply to this one has, in place of the release, a tag for each member that is not reached.
  static constexpr std::uint64_t kReach = 0;
  [[nodiscard]] std::string unreached_tags() const;

  void look();
  // Starts a probe unless one is running.
  void await_probe(ProbeDone done);
  void note_answer(const NodeId& from, std::uint64_t id, wire::VersionRange versions);
  void look_at_probe();

  env::Env env_;
  const NodeId self_;
  const std::string api_addr_;
  const std::string version_;
  const wire::VersionRange versions_;
  const Listener listener_;
  Consensus& consensus_;
  std::map<NodeId, Entry> entries_;  // members only
  ExtensionCheck extensions_;
  std::uint64_t rounds_ = 0;
  Ticker ticker_;
  std::optional<Probe> probe_;
  std::uint64_t
      last_probe_;  // starts at random, so that replies to an earlier process do not count
  Ticker probe_ticker_;
  Lifeline life_;
};

}  // namespace lockstep::node
