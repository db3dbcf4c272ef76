// Agreement: whether the members make the same of an entry. What the cluster has settled on is in
// its log (node/common/settings.h); here a node's own flags and program are compared with that, and
// with what the other members say of theirs. Who differs says so in its log and status.
//
// The leader of a cluster that has settled on nothing yet (it was founded by 0.1.0) settles on what
// it was told. When all members, and this leader, have come to run another program than the cluster
// settled on, it settles on theirs: that is how an upgrade ends.
//
// Turns only.
#pragma once

#include <set>
#include <string>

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
  Agreement(env::Env env, const NodeOptions& options, Consensus& consensus,
            const Directory& directory, MembershipDesk& desk);

  void start();
  // Leader only: foreign keys are enforced from the entry on that says so, or are not any more.
  // Failures as Node::change_membership().
  void enforce_foreign_keys(bool on, std::move_only_function<void(Status)> done);
  // All members make the same of an entry as this program, as far as the cluster knows: what only
  // newer ones understand may go into the log.
  [[nodiscard]] bool is_settled() const;
  // In what this node, or a member that it hears, is not like the cluster; one line, or empty.
  [[nodiscard]] std::string differs() const;

 private:
  [[nodiscard]] std::optional<ClusterSettings> in_force() const;
  void look();
  void settle(const ClusterSettings& settings);
  [[nodiscard]] bool all_have(std::uint64_t fingerprint) const;

  env::Env env_;
  const NodeOptions& options_;
  Consensus& consensus_;
  const Directory& directory_;
  MembershipDesk& desk_;
  bool settling_ = false;
  std::string said_;  // what the log says last
  Ticker ticker_;
  Lifeline life_;
};

}  // namespace lockstep::node
