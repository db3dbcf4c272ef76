// The lineage of the clusters in an archive: which was restored from which, and which was running
// when another one archived to the same place. Times cannot show that for long, because an idle
// cluster uploads nothing and retention deletes the beginning of a busy one.
//
// Each fact is an object below the archive's prefix, and is stated entirely by its name, so it
// outlasts the encryption key. No retention deletes these objects, and release 0.3.0 ignores them.
//   lineage/restored-CLUSTER-from-SOURCE
//   lineage/noticed-OTHER-by-CLUSTER
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "env/object_store.h"

namespace lockstep::node {

// An object counts as absent from a listing only after this many listings without it.
inline constexpr int kListingAttempts = 4;

// The names of the token and the record of node/archive/clone_watch.h, below the archive's prefix.
std::string leader_mark(std::string_view cluster);
std::string cloned_mark(std::string_view cluster);

// All arguments and results that stand for a cluster are its ID, as 32 hexadecimal digits.
class Lineage {
 public:
  // These three block. A listing may lack objects, so read() takes the union of `listings`.
  static Result<Lineage> read(env::ObjectStore& store, const std::string& prefix, int listings);
  static Status record_restore(env::ObjectStore& store, const std::string& prefix,
                               std::string_view cluster, std::string_view source);
  // It writes nothing if the record is known.
  Status record_notice(env::ObjectStore& store, const std::string& prefix,
                       const std::string& cluster, const std::string& other);

  // The clusters that were restored from `cluster`, directly or through others.
  [[nodiscard]] std::set<std::string> descendants(const std::string& cluster) const;
  // Those of them that descend from no copy that ran beside `cluster`, and are none themselves.
  [[nodiscard]] std::set<std::string> successors(const std::string& cluster) const;
  // The clusters that `cluster` has noticed, or that have noticed it.
  [[nodiscard]] std::set<std::string> contemporaries(const std::string& cluster) const;
  // Says why the data that matters may be that of `other`, although the times select `chosen`. The
  // archive cannot tell a staging copy from a move to a new cluster, so the operator must choose.
  // `wants_latest` is false for a restore to a time or an index.
  [[nodiscard]] std::optional<std::string> objection(const std::string& chosen,
                                                     const std::string& other,
                                                     bool wants_latest) const;
  // The recorded facts about `cluster`, such as "restored from cluster A, noticed by cluster A", or
  // "". It leaves out notices that do not count.
  [[nodiscard]] std::string describe(const std::string& cluster) const;

 private:
  [[nodiscard]] std::set<std::string> ancestors(const std::string& cluster) const;
  // Whether `witness` has noticed `cluster`, and is not a copy that has merely outlived an ancestor
  // of `cluster`.
  [[nodiscard]] bool is_accused_by(const std::string& cluster, const std::string& witness) const;

  using Pairs = std::set<std::pair<std::string, std::string>>;

  Pairs restores_;  // The new cluster, and its source.
  Pairs notices_;   // The cluster that was noticed, and the one that noticed it.
};

}  // namespace lockstep::node
