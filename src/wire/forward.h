// Requests of clients that one node passes on to another (node/write/forwarder.h). Every frame may
// be lost or late, and none is sent again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/ids.h"
#include "wire/attempt.h"

namespace lockstep::wire {

// Cluster version 1 has only the first kind.
enum class ForwardKind : std::uint8_t {
  once,      // For the leader.
  attempt,   // Likewise, and its sender settles it through the log (wire/attempt.h).
  step,      // An attempt whose body is a step of a stream (node/stream/step.h).
  to_owner,  // For the node that owns the request's stream, whether or not it leads.
};

// A client's HTTP request passed on to the leader. At most once: never sent again by anybody.
struct Forward {
  std::uint64_t id = 0;  // unique per sender and run; pairs the reply
  Term term;             // in which the sender believes the receiver to lead
  std::string method;
  std::string target;
  std::vector<std::pair<std::string, std::string>> headers;  // names in lower case
  std::string body;
  ForwardKind kind = ForwardKind::once;
  std::uint64_t sender = 0;  // AttemptId::sender. It is not sent: the receiver sets it.

  [[nodiscard]] std::optional<AttemptId> attempt() const {
    if (kind != ForwardKind::attempt && kind != ForwardKind::step) return std::nullopt;
    return AttemptId{.sender = sender, .request = id, .term = term};
  }
};

// The status of a ForwardReply that is not the final one: the leader is still serving the request.
inline constexpr std::uint16_t kStillRunning = 102;
// The status of a reply to an attempt whose outcome the receiver does not know.
inline constexpr std::uint16_t kUndecided = 103;

struct ForwardReply {
  std::uint64_t id = 0;
  // The receiver does not lead and did nothing: the sender may choose another node.
  bool not_leader = false;
  unsigned status = 0;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
};

// The client whose request was forwarded has gone: nobody wants the answer. (What is a write
// happens all the same.)
struct ForwardDrop {
  std::uint64_t id = 0;  // the Forward's
};

void encode(Encoder& out, const Forward& m);
void encode(Encoder& out, const ForwardReply& m);
void encode(Encoder& out, const ForwardDrop& m);
// False unless a well-formed body was read; the caller checks for trailing bytes.
bool decode(Decoder& in, Forward& m);
bool decode(Decoder& in, ForwardReply& m);
bool decode(Decoder& in, ForwardDrop& m);

}  // namespace lockstep::wire
