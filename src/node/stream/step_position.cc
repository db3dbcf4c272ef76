#include "node/stream/step_position.h"

#include <charconv>
#include <string>
#include <string_view>
#include <utility>

#include "base/bugs.h"

namespace lockstep::node {
namespace {

constexpr std::string_view kCurrentPositionHeader = "current";
constexpr std::string_view kPastPositionHeader = "position";

}  // namespace

// An entry that this node has appended after the step arrived was not committed before that.
StepFn with_position(const Consensus& consensus, StepFn done) {
  if (consensus.cluster_version() < wire::kLatencyVersion) return done;
  const raft::Core& core = consensus.core();
  return [&core, term = core.term(), last = core.last_index(),
          done = std::move(done)](StepReply reply) mutable {
    if (reply.is_confirmed) {
      reply.position = Position{.index = core.commit(), .is_current = true};
    } else if (core.role() == raft::Role::leader && core.term() == term &&
               core.commit() == core.last_index()) {
      reply.position = Position{.index = core.commit(), .is_current = core.commit() > last};
    }
    done(std::move(reply));
  };
}

void put_position(const std::optional<Position>& position, wire::ForwardReply& reply) {
  if (!position) return;
  reply.headers.emplace_back(position->is_current ? kCurrentPositionHeader : kPastPositionHeader,
                             std::to_string(position->index.value));
}

std::optional<Position> position_in(const wire::ForwardReply& reply) {
  for (const auto& [name, value] : reply.headers) {
    if (name != kCurrentPositionHeader && name != kPastPositionHeader) continue;
    Position position{.index = {}, .is_current = name == kCurrentPositionHeader};
    const char* const end = value.data() + value.size();
    const auto parsed = std::from_chars(value.data(), end, position.index.value);
    if (parsed.ptr == end && position.index > LogIndex{}) return position;
  }
  return std::nullopt;
}

void observe_step(ReadSession& session, const StepReply& reply) {
  if (reply.ends_with_error() && LOCKSTEP_BUG(position_omits_errors)) return;
  if (!reply.ends_with_error() && LOCKSTEP_BUG(position_omits_writes)) return;
  if (reply.status == StepReply::Status::known && LOCKSTEP_BUG(position_omits_replays)) return;
  if (!reply.position || reply.status == StepReply::Status::undecided) return session.forget();
  session.observe(*reply.position);
}

}  // namespace lockstep::node
