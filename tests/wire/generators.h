// Random wire values for property tests. Everything generated is legal for encode_frame().
#pragma once

#include <rapidcheck.h>

#include <algorithm>

#include "wire/frames.h"

namespace lockstep::wire {

inline std::string any_bytes() {
  return *rc::gen::container<std::string>(rc::gen::arbitrary<char>());
}

inline NodeId any_node() {
  std::string name = std::to_string(*rc::gen::inRange(0, 100));
  return {std::move(name)};
}

inline raft::Position any_position() {
  const auto index = *rc::gen::arbitrary<std::uint64_t>();
  const auto term = *rc::gen::arbitrary<std::uint64_t>();
  return {.index = {index >> 8}, .term = {term}};
}

inline raft::Append any_append() {
  raft::Append m;
  m.prev = any_position();
  m.commit = {*rc::gen::arbitrary<std::uint64_t>()};
  m.round = *rc::gen::arbitrary<std::uint64_t>();
  m.count = *rc::gen::inRange<std::uint64_t>(0, 5);
  for (std::uint64_t i = 0; i < m.count; ++i) {
    const auto term = *rc::gen::arbitrary<std::uint64_t>();
    const auto kind = static_cast<raft::EntryKind>(*rc::gen::inRange(0, 4));
    m.entries.push_back({.term = {term},
                         .index = m.prev.index + (i + 1),
                         .kind = kind,
                         .payload = Blob(any_bytes())});
  }
  return m;
}

inline raft::Message any_message(const NodeId& from, const NodeId& to) {
  raft::Message m{
      .from = from, .to = to, .term = {*rc::gen::arbitrary<std::uint64_t>()}, .body = {}};
  switch (*rc::gen::inRange(0, 6)) {
    case 0: {
      const bool pre_vote = *rc::gen::arbitrary<bool>();
      const bool transfer = *rc::gen::arbitrary<bool>();
      m.body = raft::VoteAsk{.pre_vote = pre_vote, .transfer = transfer, .last = any_position()};
      break;
    }
    case 1: {
      const bool pre_vote = *rc::gen::arbitrary<bool>();
      m.body = raft::VoteReply{.pre_vote = pre_vote, .granted = *rc::gen::arbitrary<bool>()};
      break;
    }
    case 2:
      m.body = any_append();
      break;
    case 3: {
      raft::AppendReply r;
      r.success = *rc::gen::arbitrary<bool>();
      r.match = {*rc::gen::arbitrary<std::uint64_t>()};
      r.rejected = {*rc::gen::arbitrary<std::uint64_t>()};
      r.hint = any_position();
      r.round = *rc::gen::arbitrary<std::uint64_t>();
      m.body = r;
      break;
    }
    case 4: {
      const raft::Position at = any_position();
      m.body = raft::ImageOffer{.at = at, .round = *rc::gen::arbitrary<std::uint64_t>()};
      break;
    }
    default:
      m.body = raft::TimeoutNow{};
  }
  return m;
}

inline std::vector<std::pair<std::string, std::string>> any_headers() {
  std::vector<std::pair<std::string, std::string>> headers;
  const int count = *rc::gen::inRange(0, 9);
  for (int i = 0; i < count; ++i) {
    std::string name = any_bytes();
    headers.emplace_back(std::move(name), any_bytes());
  }
  return headers;
}

inline std::uint64_t any_u64() {
  return *rc::gen::arbitrary<std::uint64_t>();
}

inline ImageHead any_head() {
  ImageHead head;
  head.at = any_position();
  head.page_bytes = *rc::gen::arbitrary<std::uint32_t>();
  head.wal_salt1 = *rc::gen::arbitrary<std::uint32_t>();
  head.wal_salt2 = *rc::gen::arbitrary<std::uint32_t>();
  head.wal_frames = any_u64();
  head.last_insert_id = *rc::gen::arbitrary<std::int64_t>();
  head.rows_affected = *rc::gen::arbitrary<std::int64_t>();
  head.main_bytes = any_u64();
  head.wal_bytes = any_u64();
  head.membership = any_bytes();
  return head;
}

inline raft::Membership any_membership() {
  raft::Membership membership;
  const int count = *rc::gen::inRange(0, 4);
  for (int i = 0; i < count; ++i) {
    NodeId id = any_node();
    std::string address = any_bytes();
    membership.put(
        {.id = std::move(id), .address = std::move(address), .voter = *rc::gen::arbitrary<bool>()});
  }
  return membership;
}

// What nodes pull from each other.
inline FrameBody any_bulk(std::uint64_t id) {
  switch (*rc::gen::inRange(0, 6)) {
    case 0:
      return ReadAsk{.id = id, .term = {any_u64()}};
    case 1: {
      const bool granted = *rc::gen::arbitrary<bool>();
      return ReadReply{.id = id, .granted = granted, .index = {any_u64()}};
    }
    case 2: {
      ImageAsk m;
      m.id = id;
      m.session = any_u64();
      m.least = {any_u64()};
      m.part = static_cast<std::uint8_t>(*rc::gen::inRange(0, 2));
      m.offset = any_u64();
      m.bytes = *rc::gen::arbitrary<std::uint32_t>();
      m.have = any_u64();
      return m;
    }
    case 3: {
      ImageReply m;
      m.id = id;
      m.session = any_u64();
      m.kind = static_cast<ImageReply::Kind>(*rc::gen::inRange(0, 4));
      m.text = any_bytes();
      m.head = any_head();
      m.hash = any_u64();
      m.data = any_bytes();
      return m;
    }
    case 4: {
      LogAsk m{.id = id, .first = {1 + (any_u64() >> 8)}, .count = 0};
      m.count = any_u64();
      return m;
    }
    default: {
      LogReply m;
      m.id = id;
      m.first = {1 + (any_u64() >> 8)};
      m.entries = any_append().entries;
      for (std::uint64_t i = 0; i < m.entries.size(); ++i) m.entries[i].index = m.first + i;
      return m;
    }
  }
}

inline std::vector<HashPoint> any_points() {
  std::vector<HashPoint> points;
  for (int i = 0, count = *rc::gen::inRange(0, 4); i < count; ++i) {
    const std::uint64_t index = any_u64();
    points.push_back({.index = {index}, .hash = any_u64()});
  }
  return points;
}

inline VersionRange any_versions() {
  return {*rc::gen::arbitrary<ClusterVersion>(), *rc::gen::arbitrary<ClusterVersion>()};
}

inline OpenStreams any_open_streams() {
  OpenStreams m;
  m.term = {any_u64()};
  m.owner = any_u64();
  m.last_step = any_u64();
  m.streams = *rc::gen::arbitrary<std::vector<std::uint64_t>>();
  std::ranges::sort(m.streams);
  return m;
}

inline FrameBody any_body(const NodeId& from, const NodeId& to, ClusterVersion version) {
  const auto id = *rc::gen::arbitrary<std::uint64_t>();
  const bool has_attempts = version >= kAttemptsVersion;
  const int kinds = (has_attempts ? 21 : 18) + (version >= kLatencyVersion ? 1 : 0);
  switch (*rc::gen::resize(rc::kNominalSize, rc::gen::inRange(0, kinds))) {
    case 0: {
      Forward m;
      m.id = id;
      m.term = {*rc::gen::arbitrary<std::uint64_t>()};
      m.method = any_bytes();
      m.target = any_bytes();
      if (has_attempts) m.kind = static_cast<ForwardKind>(*rc::gen::inRange(0, 4));
      m.headers = any_headers();
      m.body = any_bytes();
      return m;
    }
    case 1: {
      ForwardReply m;
      m.id = id;
      m.not_leader = *rc::gen::arbitrary<bool>();
      m.status = *rc::gen::arbitrary<unsigned>();
      m.headers = any_headers();
      m.body = any_bytes();
      return m;
    }
    case 2: {
      const bool voter = *rc::gen::arbitrary<bool>();
      JoinAsk m{.id = id, .member = {any_node(), any_bytes(), voter}};
      m.member.since = any_position();
      m.fresh = *rc::gen::arbitrary<bool>();
      m.versions = any_versions();
      m.echo = id / 3;
      return m;
    }
    case 3: {
      JoinReply m;
      m.id = id;
      m.answer = static_cast<JoinReply::Answer>(*rc::gen::inRange(0, 4));
      m.leader_address = any_bytes();
      m.reason = any_bytes();
      m.fence = any_position();
      m.since = any_position();
      m.echo = id / 3;
      return m;
    }
    case 4:
      return ProbeAsk{.id = id};
    case 5: {
      ProbeReply m{.id = id, .api_addr = any_bytes(), .version = {}};
      m.version = any_bytes();
      m.versions = any_versions();
      return m;
    }
    case 6:
    case 7:
    case 8:
      return any_bulk(id);
    case 9:
      return FoundAsk{.id = id};
    case 10: {
      FoundReply m;
      m.id = id;
      m.stage = static_cast<FoundReply::Stage>(*rc::gen::inRange(0, 4));
      m.founders = any_membership();
      m.versions = any_versions();
      return m;
    }
    case 11: {
      HashAsk m;
      m.round = id;
      m.points = any_points();
      m.judged = {any_u64()};
      for (int i = 0, count = *rc::gen::inRange(0, 4); i < count; ++i) {
        NodeId node = any_node();
        m.votes.emplace_back(std::move(node), any_u64());
      }
      return m;
    }
    case 12:
      return HashReply{.round = id, .points = any_points()};
    case 13: {
      Piece m;
      m.haul = id;
      m.track = static_cast<Track>(*rc::gen::inRange(0, 2));
      m.term = {any_u64()};
      m.offset = any_u64();
      m.rest = any_u64();
      m.bytes = "x" + any_bytes();
      return m;
    }
    case 14: {
      PieceReply m;
      m.haul = id;
      m.track = static_cast<Track>(*rc::gen::inRange(0, 2));
      m.term = {any_u64()};
      m.arrived = any_u64();
      return m;
    }
    case 15:
      return ForwardDrop{.id = id};
    case 18:
      return SettleRequest{.id = id, .term = {any_u64()}};
    case 19:
      return SettleReply{.id = id, .last = {any_u64()}};
    case 20:
      return any_open_streams();
    case 21:
      return CommitAsk{.index = {any_u64()}};
    default:
      return any_message(from, to);
  }
}

inline Frame any_frame() {
  Frame frame{.from = any_node(), .to = any_node(), .body = {}};
  frame.since = any_position();
  frame.to_since = any_position();
  frame.version = *rc::gen::inRange(kFirstVersion, kReleaseVersions.max + 1);
  frame.body = any_body(frame.from, frame.to, frame.version);
  if (reports_commit(frame.body, frame.version)) frame.commit = any_position();
  return frame;
}

}  // namespace lockstep::wire
