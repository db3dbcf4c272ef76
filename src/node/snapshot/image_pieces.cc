#include "node/snapshot/image_pieces.h"

namespace lockstep::node {

wire::ImageHead head_of(const sql::ImageLabel& label, const raft::Membership& membership) {
  const storage::DurableState& state = label.state;
  return {.at = {.index = state.index, .term = state.term},
          .page_bytes = state.page_bytes,
          .wal_salt1 = state.wal_salt1,
          .wal_salt2 = state.wal_salt2,
          .wal_frames = state.wal_frames,
          .last_insert_id = state.last_insert_id,
          .rows_affected = state.rows_affected,
          .page_sum = state.page_sum.value_or(0),
          .main_bytes = label.main_bytes,
          .wal_bytes = label.wal_bytes,
          .membership = raft::encode(membership)};
}

Result<sql::ImageLabel> label_of(const wire::ImageHead& head) {
  const bool possible = head.at.index > LogIndex{} && head.main_bytes > 0 &&
                        (head.wal_frames > 0) == (head.wal_bytes > 0) &&
                        head.membership.size() <= raft::kMembershipBytesMax &&
                        raft::decode_membership(head.membership).has_value();
  if (!possible) return fail(Errc::corrupt, "the snapshot metadata is malformed");
  sql::ImageLabel label;
  label.state.index = head.at.index;
  label.state.term = head.at.term;
  label.state.page_bytes = head.page_bytes;
  label.state.wal_salt1 = head.wal_salt1;
  label.state.wal_salt2 = head.wal_salt2;
  label.state.wal_frames = head.wal_frames;
  label.state.last_insert_id = head.last_insert_id;
  label.state.rows_affected = head.rows_affected;
  if (head.page_sum != 0) label.state.page_sum = head.page_sum;
  label.main_bytes = head.main_bytes;
  label.wal_bytes = head.wal_bytes;
  return label;
}

}  // namespace lockstep::node
