// How replicas compare themselves (node/health/comparison.h): the leader names an index or two at
// which it knows its hash, whoever knows its own there answers, and with its next ask the leader
// tells everybody what all of them said of one index. Every frame may be lost, doubled or late.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/ids.h"
#include "raft/membership.h"

namespace lockstep::wire {

// The hash of a database that has applied everything up to `index` (sql/vfs/database_hash.h).
struct HashPoint {
  LogIndex index;
  std::uint64_t hash = 0;
  friend bool operator==(const HashPoint&, const HashPoint&) = default;
};

struct HashAsk {
  std::uint64_t round = 0;        // pairs the replies
  std::vector<HashPoint> points;  // the leader's
  // What nodes said in an earlier round of their hash at one index; index 0: nothing.
  LogIndex judged;
  std::vector<std::pair<NodeId, std::uint64_t>> votes;
};

struct HashReply {
  std::uint64_t round = 0;
  std::vector<HashPoint> points;  // the sender's at the indexes that were asked for and it knows
};

void encode(Encoder& out, const HashAsk& m);
void encode(Encoder& out, const HashReply& m);
// False unless a well-formed body was read; the caller checks for trailing bytes.
bool decode(Decoder& in, HashAsk& m);
bool decode(Decoder& in, HashReply& m);

}  // namespace lockstep::wire
