// What both ends of an image transfer agree on: how long pieces are, and labels as they travel.
#pragma once

#include <cstdint>

#include "base/instruments.h"
#include "base/result.h"
#include "base/time.h"
#include "raft/membership.h"
#include "sql/image.h"
#include "wire/bulk.h"

namespace lockstep::node {

// A receiver asks for pieces of this size; a sender serves no larger ones. A multiple of a page.
inline constexpr std::uint32_t kImagePieceBytes = 256u << 10;
// A sender releases its snapshot after this time without a request.
inline constexpr Tunable<Duration> kSnapshotIdleMax{"snapshot_idle_timeout", seconds(5)};

wire::ImageHead head_of(const sql::ImageLabel& label, const raft::Membership& membership);
// Errc::corrupt: the head says impossible things.
Result<sql::ImageLabel> label_of(const wire::ImageHead& head);

}  // namespace lockstep::node
