// Upgrades: which binary each machine of a World runs, and the operator who replaces binaries and
// raises the cluster version. A binary is this release or an earlier one, which is played by this
// code limited to that release's cluster versions (wire/cluster_version.h). A run has one earlier
// release, which supports the versions up to 1, 2 or 3.
//
// The operator is careless: it also raises the version of a mixed cluster, and downgrades a node
// during or after a raise. Once a log holds a version that the earlier release lacks, it upgrades
// every node of that release within kCorrectionMax, because such a node cannot take part any more.
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "base/rng.h"
#include "sim/machine/machine.h"
#include "sim/oracles/version_oracle.h"
#include "wire/cluster_version.h"

namespace lockstep::sim {

class World;
struct Swarm;

inline constexpr wire::VersionRange kFirstRelease{.min = 1, .max = 1};
inline constexpr wire::VersionRange kReleaseOfVersion2{.min = 1, .max = 2};
inline constexpr wire::VersionRange kPreviousRelease{.min = 1, .max = 3};
inline constexpr wire::VersionRange kThisRelease = wire::kReleaseVersions;

// Decides which cluster versions a seed exercises, once the rest of its swarm is drawn. Most seeds
// run this release only, some an earlier one only, and some keep their upgrade faults.
void draw_versions(Rng rng, Swarm& swarm);

class Upgrades {
 public:
  // Draws the first binaries if the swarm has upgrade faults; otherwise all are Swarm::node's.
  // `world` owns this object, and has its swarm, random generator and violations by now.
  explicit Upgrades(World& world);

  // The binary of the machine's next process.
  [[nodiscard]] wire::VersionRange binary_of(std::size_t machine) const {
    return binaries_[machine];
  }
  // For scenario tests: sets that binary. The operator does not correct it.
  void install(std::size_t machine, wire::VersionRange binary) { binaries_[machine] = binary; }
  // Asks the machine's node to raise the version. Does nothing while it has such a request.
  void raise(std::size_t machine, wire::ClusterVersion version,
             std::function<void(const Status&)> done);

  // Faults. Restarts a random machine on the other binary.
  void swap_binary();
  // Asks the leader to raise the version, at once or after a rolling upgrade that stops at `until`.
  void attempt_raise(TimePoint until);

  // Machine::start(), with a check that a refusal because of the version changes no file.
  Status start(Machine& machine);
  // Whether the machine failed to start because its binary is too old for a version in some log.
  [[nodiscard]] bool explains(const Machine& machine, const Status& started) const;
  void after_step(const Machine& machine);
  // The highest cluster version that any log has held.
  [[nodiscard]] wire::ClusterVersion logged_version() const { return logged_; }
  // Whether the cluster has had at least this version from its start.
  [[nodiscard]] bool starts_at(wire::ClusterVersion version) const;
  [[nodiscard]] VersionOracle& oracle() { return oracle_; }

 private:
  void restart_on(std::size_t machine, wire::VersionRange binary);
  void correct_later(std::size_t machine);
  void upgrade_next(TimePoint until);
  void raise_at_leader();
  Duration draw_delay(Duration most);

  World& world_;
  Rng rng_;
  const bool operates_;               // the swarm has upgrade faults
  const wire::VersionRange earlier_;  // the release that those faults upgrade from
  VersionOracle oracle_;
  std::vector<wire::VersionRange> binaries_;
  std::vector<wire::VersionRange> started_;  // of each machine's last process; {0, 0}: none yet
  wire::ClusterVersion logged_ = wire::kFirstVersion;  // the highest that any log has held
};

}  // namespace lockstep::sim
