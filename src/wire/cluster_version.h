// The cluster version says which message and file formats the members may use. It is stored in the
// Raft log (node/common/settings.h) and only an operator raises it. A node sends and writes a
// format only after the version that introduces it is committed, so that every member can read it
// and the previous binary can be put back until then.
//
// | version | introduces                                                                   |
// |---------|------------------------------------------------------------------------------|
// | 1       | page replication, frame format 8                                             |
// | 2       | frame format 9, receipts in page entries, streams on every node              |
// | 3       | frame format 10, session reads, batched stream writes, preferred leaders,    |
// |         | the record of the last backup                                                |
// | 4       | frame format 11, a stream's settings for double-quoted strings,              |
// |         | the setting check_vectors, claims, empty commits                             |
//
// To change a format: add a version, raise kReleaseVersions.max, keep the old encoder and decoder,
// and choose the encoder by Consensus::cluster_version().
#pragma once

#include <cstdint>
#include <string>

namespace lockstep::wire {

using ClusterVersion = std::uint32_t;

// Also the version of a cluster whose log was written before versions existed.
inline constexpr ClusterVersion kFirstVersion = 1;
// From this version on, forwarded requests and transactions survive a change of leader.
inline constexpr ClusterVersion kAttemptsVersion = 2;
// From this version on, reads and writes take fewer round trips, and leaders can be preferred.
inline constexpr ClusterVersion kLatencyVersion = 3;
// From this version on, a stream can turn double-quoted strings off. An earlier binary would refuse
// the baton of such a stream, and as the leader would run its statements without the setting.
inline constexpr ClusterVersion kQuotingVersion = 4;
// From this version on, the setting check_vectors exists. An earlier binary would ignore it as the
// leader, and drop it at the next change of the settings.
inline constexpr ClusterVersion kVectorCheckVersion = 4;
// From this version on, leaders issue tickets. An earlier binary would ignore a claim, and queue it
// behind the transaction that it claims.
inline constexpr ClusterVersion kClaimsVersion = 4;
// From this version on, a COMMIT that has changed nothing can do without an entry.
inline constexpr ClusterVersion kEmptyCommitVersion = 4;
// From this version on, the digest of a failed statement covers its counters. Leaders must agree on
// that, because one compares the digests of another.
inline constexpr ClusterVersion kFailureDigestVersion = 4;

// The cluster versions at which a binary can be a member, both ends included.
struct VersionRange {
  ClusterVersion min = kFirstVersion;
  ClusterVersion max = kFirstVersion;

  [[nodiscard]] constexpr bool contains(ClusterVersion version) const {
    return min <= version && version <= max;
  }
  friend bool operator==(const VersionRange&, const VersionRange&) = default;
};

inline constexpr VersionRange kReleaseVersions{.min = 1, .max = 4};

// "version 1" or "versions 1 to 2", for messages.
inline std::string describe(VersionRange range) {
  if (range.min == range.max) return "version " + std::to_string(range.min);
  return "versions " + std::to_string(range.min) + " to " + std::to_string(range.max);
}

}  // namespace lockstep::wire
