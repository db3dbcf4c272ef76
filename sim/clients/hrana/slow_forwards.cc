#include "sim/clients/hrana/slow_forwards.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "sim/world/world.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

// After 250 ms the owner of a stream asks the leader to drop a step that has not arrived.
constexpr std::uint64_t kStepDelayMaxMs = 300;
constexpr std::uint64_t kBatchDelayMaxMs = 2'000;

std::optional<Duration> draw_hold_time(Rng& rng, const std::string& bytes) {
  // Decoding every frame would be expensive.
  if (!rng.chance(1, 5)) return std::nullopt;
  const Result<wire::Frame> frame = wire::decode_frame(bytes);
  const auto* const forward = frame ? std::get_if<wire::Forward>(&frame->body) : nullptr;
  if (forward == nullptr) return std::nullopt;
  if (forward->target == "/db/queue") return milliseconds(rng.below(kBatchDelayMaxMs));
  const bool is_of_stream =
      forward->kind == wire::ForwardKind::step || forward->kind == wire::ForwardKind::to_owner;
  if (!is_of_stream || !(forward->body.contains("COMMIT") || rng.chance(1, 4))) return std::nullopt;
  return milliseconds(rng.below(kStepDelayMaxMs));
}

}  // namespace

void start_slow_forwards(World& world, TimePoint until) {
  const auto deliver = std::make_shared<SimNetwork::Deliver>();
  *deliver = world.network().on_deliver(
      [&world, until, deliver, rng = world.rng().derive("slow forwards")](
          std::size_t from, std::size_t to, std::string frame, std::uint64_t number) mutable {
        const std::optional<Duration> delay =
            world.now() < until ? draw_hold_time(rng, frame) : std::nullopt;
        if (!delay) return (*deliver)(from, to, std::move(frame), number);
        world.queue().after(*delay, [&world, deliver, from, to, frame = std::move(frame), number] {
          if (!world.network().is_cut(from, to)) (*deliver)(from, to, frame, number);
        });
      });
}

}  // namespace lockstep::sim
