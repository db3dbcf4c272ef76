// Term and vote, in two alternating checksummed slots of one file ("vote"), each in a 4 KiB block
// of its own: a crash can spoil only the slot being written, and the other still holds the state
// before, which nobody was told about. A finished store stands in both, so that damage to one of
// them cannot bring back an older vote. Also holds who this node is: its id, so that a data folder
// of another node is refused, the cluster that let it in, and the newest segment of its log.
// Format: docs/reference/formats.md. Log lane only.
#pragma once

#include <memory>
#include <string_view>

#include "base/result.h"
#include "env/disk.h"
#include "raft/core.h"
#include "storage/meta/segment_mark.h"

namespace lockstep::storage {

class VoteFile {
 public:
  static constexpr std::string_view kName = "vote";
  // Creates the file for `self` or reads it. Errc::refused: it belongs to another node id.
  // Errc::corrupt: both slots are bad.
  static Result<std::unique_ptr<VoteFile>> open(env::Disk& disk, const NodeId& self);
  ~VoteFile();
  [[nodiscard]] const raft::HardState& state() const;
  // See raft::Recovered::fence.
  [[nodiscard]] raft::Position fence() const;
  // See raft::Member::since: of the admission that this node was told of last.
  [[nodiscard]] raft::Position since() const;
  // Which cluster this folder belongs to, as far as it was told apart from the log: nil if the log
  // alone says so. `recovered_from`: the one that it went on from after its quorum was lost.
  struct Cluster {
    ClusterId id;
    ClusterId recovered_from = {};
    // Another cluster has its place for this node, which founded this one by mistake and serves
    // nothing.
    ClusterId claimed_by = {};
    // This node founded it by itself, and may yet turn out to have its place elsewhere.
    bool founded_alone = false;
    // What the members of a recovery call their cluster among themselves until its log has a name;
    // nil if there was none. The last one.
    ClusterId recovery = {};
    // That recovery is not known to be over.
    bool recovering = false;
    friend bool operator==(const Cluster&, const Cluster&) = default;
  };
  [[nodiscard]] const Cluster& cluster() const;
  // Success: durable. Errc::no_space: perhaps, try again. Any other failure ends the process.
  Status store(const raft::HardState& state);
  // Whatever is kept of term and vote, this is so from now on. Before the first turn; as store().
  Status correct(const raft::HardState& state);
  // See Slots::mend().
  Result<bool> mend();
  // This node was let into `cluster`, and must hold the fence before it may vote.
  struct Admission {
    raft::Position fence;
    raft::Position since;
  };
  Status store_admission(const Admission& admission, ClusterId cluster);
  Status store_cluster(const Cluster& cluster);
  // Once that segment is durable, and before anything in it is acknowledged. Writes nothing if it
  // is known.
  Status store_newest(SegmentMark segment);
  // This node has lost what it promised in that cluster, and is no member of it any more. Before
  // anything else is stored by which that could be told.
  Status store_forgot_in(ClusterId cluster);

 private:
  struct State;
  explicit VoteFile(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::storage
