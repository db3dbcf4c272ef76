// Agreement: changes the cluster settings (node/common/settings.h) and reports a flag of this node
// that they override.
//
// The cluster version is raised only on request, and only if every member confirms after the
// request that its binary supports the new version. It is never lowered.
//
// A cluster that was bootstrapped before settings existed gets them from its first leader: the
// first cluster version and that leader's -fk, which is also what the leader enforces until then.
//
// Turns only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/options.h"
#include "node/common/settings.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "node/membership/directory.h"
#include "node/membership/membership.h"

namespace lockstep::node {

class Agreement {
 public:
  using Done = MembershipDesk::Done;

  Agreement(env::Env env, const NodeOptions& options, Consensus& consensus, Directory& directory,
            MembershipDesk& desk);

  void start();
  // The core's role or membership changed.
  void status_changed();
  // See Node::change_settings(), Node::record_restore() and Node::raise_version().
  void change_settings(SettingsChange change, Done done);
  void record_restore(bool failed, std::optional<bool> foreign_keys, Done done);
  void raise_version(wire::ClusterVersion version, Done done);
  // Which flag of this node the cluster's settings override, and which members lack an extension;
  // one line, or empty.
  [[nodiscard]] std::string differs() const;

 private:
  // The settings in the log, or those that this node initializes them to as the leader.
  [[nodiscard]] ClusterSettings in_force() const;
  void look();
  [[nodiscard]] Result<ClusterSettings> changed_by(const SettingsChange& change) const;
  // `probed`: the members when the request came. `support`: what they have answered since.
  [[nodiscard]] Result<ClusterSettings> raised_to(wire::ClusterVersion version,
                                                  const std::vector<raft::Member>& probed,
                                                  const Directory::Versions& support) const;

  env::Env env_;
  const NodeOptions& options_;
  Consensus& consensus_;
  Directory& directory_;
  MembershipDesk& desk_;
  bool initializing_ = false;
  std::string said_;                            // the last warning about flags
  wire::ClusterVersion announced_version_ = 0;  // the last version written to the node's log
  Ticker ticker_;
  Lifeline life_;
};

}  // namespace lockstep::node
