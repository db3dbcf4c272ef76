#include "storage/meta/vote_file.h"

#include <optional>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/codec.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/slots.h"

namespace lockstep::storage {
namespace {

// Payload (version 7): string node id, u64 term, u64 index and u64 term of the fence, bool voted,
// string candidate if voted, u64 and u64 of the cluster, u64 and u64 of the one it was recovered
// from, u64 and u64 of the one that claims this node, bool founded alone, u64 and u64 of the
// recovery, bool recovering, u64 index and u64 term since when it is a member, u64 sequence, u64
// salt and u64 length of the newest segment, bool forgot, u64 and u64 of the cluster in which
// it did if so. Version 6 ends before forgot, version 5 before its length, version 4 before it,
// version 3 before since, version 2 before founded alone, version 1 before the cluster.
constexpr Slots::Kind kVoteKind{.magic = "LockVote", .version = 7};

struct Kept {
  NodeId self;
  raft::HardState hard = {};
  raft::Position fence = {};
  VoteFile::Cluster cluster = {};
  raft::Position since = {};
  SegmentMark newest = {};
  std::optional<ClusterId> forgot_in = {};
};

void encode(Encoder& out, ClusterId id) {
  out.u64(id.high);
  out.u64(id.low);
}

ClusterId decode_cluster(Decoder& in) {
  ClusterId id;
  id.high = in.u64();
  id.low = in.u64();
  return id;
}

std::string encode(const Kept& kept) {
  Encoder out;
  out.string(kept.self.value);
  out.u64(kept.hard.term.value);
  raft::encode(out, kept.fence);
  out.boolean(kept.hard.vote.has_value());
  if (kept.hard.vote) out.string(kept.hard.vote->value);
  encode(out, kept.cluster.id);
  encode(out, kept.cluster.recovered_from);
  encode(out, kept.cluster.claimed_by);
  out.boolean(kept.cluster.founded_alone);
  encode(out, kept.cluster.recovery);
  out.boolean(kept.cluster.recovering);
  raft::encode(out, kept.since);
  out.u64(kept.newest.sequence);
  out.u64(kept.newest.salt);
  out.u64(kept.newest.file_bytes);
  out.boolean(kept.forgot_in.has_value());
  if (kept.forgot_in) encode(out, *kept.forgot_in);
  return out.take();
}

Result<Kept> decode_vote(std::string_view payload, std::uint32_t version) {
  Decoder in(payload);
  Kept kept;
  kept.self.value = in.string();
  kept.hard.term.value = in.u64();
  kept.fence = raft::decode_position(in);
  if (in.boolean()) kept.hard.vote = NodeId{std::string(in.string())};
  if (version > 1) {
    kept.cluster.id = decode_cluster(in);
    kept.cluster.recovered_from = decode_cluster(in);
    kept.cluster.claimed_by = decode_cluster(in);
  }
  if (version > 2) {
    kept.cluster.founded_alone = in.boolean();
    kept.cluster.recovery = decode_cluster(in);
    kept.cluster.recovering = in.boolean();
  }
  if (version > 3) kept.since = raft::decode_position(in);
  if (version > 4) {
    kept.newest.sequence = in.u64();
    kept.newest.salt = in.u64();
  }
  if (version > 5) kept.newest.file_bytes = in.u64();
  if (version > 6 && in.boolean()) kept.forgot_in = decode_cluster(in);
  if (!in.complete()) return fail(Errc::corrupt, "vote: malformed state");
  return kept;
}

}  // namespace

struct VoteFile::State {
  // What is to be kept from now on, made durable.
  Status keep(Kept next) {
    TRY(slots.store(encode(next)));
    kept = std::move(next);
    return {};
  }

  Slots slots;
  Kept kept;
};

VoteFile::VoteFile(std::unique_ptr<State> state) : state_(std::move(state)) {}
VoteFile::~VoteFile() = default;

Result<std::unique_ptr<VoteFile>> VoteFile::open(env::Disk& disk, const NodeId& self) {
  CHECK(!self.value.empty());
  TRY_ASSIGN(Slots slots,
             Slots::open(disk, std::string(kName), kVoteKind, encode(Kept{.self = self})));
  TRY_ASSIGN(Kept kept, decode_vote(slots.payload(), slots.version()));
  TRY(check_owner(kept.self, self));
  if (slots.version() < kVoteKind.version) TRY(slots.store(encode(kept)));
  TRY(slots.settle(disk));
  return std::unique_ptr<VoteFile>(
      new VoteFile(std::make_unique<State>(State{std::move(slots), std::move(kept)})));
}

Status check_owner(const NodeId& owner, const NodeId& self) {
  if (owner == self) return {};
  return fail(Errc::refused, "this data directory belongs to node '" + owner.value + "', not to '" +
                                 self.value + "': check -node-id and the directory");
}

Result<VoteAtRest> look_at_vote(env::Disk& disk) {
  TRY_ASSIGN(const Slots slots, Slots::look(disk, std::string(VoteFile::kName), kVoteKind));
  TRY_ASSIGN(const Kept kept, decode_vote(slots.payload(), slots.version()));
  return VoteAtRest{
      .owner = kept.self,
      .term = kept.hard.term,
      .newest = kept.newest,
      .fence = kept.fence,
      .since = kept.since,
      .cluster = kept.cluster,
      .forgot_in = kept.forgot_in,
      .untouched = encode(kept) == encode(Kept{.self = kept.self, .newest = kept.newest})};
}

const raft::HardState& VoteFile::state() const {
  return state_->kept.hard;
}

raft::Position VoteFile::fence() const {
  return state_->kept.fence;
}

raft::Position VoteFile::since() const {
  return state_->kept.since;
}

const VoteFile::Cluster& VoteFile::cluster() const {
  return state_->kept.cluster;
}

Status VoteFile::store_admission(const Admission& admission, ClusterId cluster) {
  Kept next = state_->kept;
  next.fence = admission.fence;
  next.since = admission.since;
  next.cluster.id = cluster;
  return state_->keep(std::move(next));
}

Status VoteFile::store_cluster(const Cluster& cluster) {
  Kept next = state_->kept;
  next.cluster = cluster;
  return state_->keep(std::move(next));
}

Status VoteFile::store_newest(SegmentMark segment) {
  if (segment == state_->kept.newest) return {};
  Kept next = state_->kept;
  next.newest = segment;
  return state_->keep(std::move(next));
}

Status VoteFile::store_forgot_in(ClusterId cluster) {
  Kept next = state_->kept;
  next.forgot_in = cluster;
  return state_->keep(std::move(next));
}

Result<bool> VoteFile::mend() {
  return state_->slots.mend();
}

Status VoteFile::correct(const raft::HardState& state) {
  Kept next = state_->kept;
  next.hard = state;
  return state_->keep(std::move(next));
}

Status VoteFile::store(const raft::HardState& state) {
  CHECK(state.term >= state_->kept.hard.term);
  Kept next = state_->kept;
  next.hard = state;
  if (!LOCKSTEP_BUG(vote_not_persisted)) return state_->keep(std::move(next));
  state_->kept = std::move(next);
  return {};
}

}  // namespace lockstep::storage
