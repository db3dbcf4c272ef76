#include "sim/features/transactions/slow_forwards.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "node/stream/step_codec.h"
#include "sim/machine/cause_ledger.h"
#include "sim/world/world.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

// After 250 ms the owner of a stream asks the leader to drop a step that has not arrived.
constexpr std::uint64_t kStepDelayMaxMs = 300;
constexpr std::uint64_t kKeyedStepDelayMinMs = 70;
// In production, a batch is sent again after 5 s.
constexpr Duration kBatchDelayMax = seconds(9);
constexpr std::uint64_t kOvertakenBatchDelayMaxMs = 100;
constexpr char kQueueTarget[] = "/db/queue";

// A step of a request with a key can arrive after that key was looked up.
bool is_keyed_step(const wire::Forward& forward) {
  const Result<node::Step> step = node::decode_step(forward.body);
  return step && step->key && !step->is_lookup();
}

class SlowForwards : public std::enable_shared_from_this<SlowForwards> {
 public:
  struct Message {
    std::size_t from = 0;
    std::size_t to = 0;
    std::string frame;
    std::uint64_t number = 0;
  };

  SlowForwards(World& world, TimePoint until)
      : world_(world), until_(until), rng_(world.rng().derive("slow forwards")) {}

  void intercept() {
    deliver_ = world_.network().on_deliver(
        [self = shared_from_this()](std::size_t from, std::size_t to, std::string frame,
                                    std::uint64_t number) {
          Message message{from, to, std::move(frame), number};
          if (self->world_.now() >= self->until_ || !self->hold(message))
            self->deliver_(from, to, std::move(message.frame), number);
        });
  }

 private:
  struct HeldBatch {
    std::shared_ptr<Message> message;
    unsigned overtakers = 0;
  };

  // Returns false if the message is to be delivered now.
  bool hold(const Message& message) {
    // Decoding every frame would be expensive. The clients' keys begin with these words.
    const std::string& bytes = message.frame;
    const bool is_chosen = rng_.chance(1, steps_time_out_ ? 2 : 8);
    if (!is_chosen && !bytes.contains(kQueueTarget) && !bytes.contains("hrana ") &&
        !bytes.contains("task ") && !bytes.contains("generated "))
      return false;
    const Result<wire::Frame> frame = wire::decode_frame(bytes);
    const auto* const forward = frame ? std::get_if<wire::Forward>(&frame->body) : nullptr;
    if (forward == nullptr) return false;
    if (forward->target == kQueueTarget) return hold_batch(message);
    if (outlasts_terms_ && forward->attempt() && rng_.chance(1, 2) && is_chosen) {
      release_in_later_term(forward->term, std::make_shared<Message>(message));
      return true;
    }
    const bool is_step = forward->kind == wire::ForwardKind::step;
    const bool is_keyed = is_step && is_keyed_step(*forward) && rng_.chance(1, 2);
    const bool is_for_owner = forward->kind == wire::ForwardKind::to_owner && rng_.chance(1, 4);
    if (!is_keyed && !(is_chosen && (is_step || is_for_owner))) return false;
    release_after(milliseconds(rng_.between(is_keyed ? kKeyedStepDelayMinMs : 0, kStepDelayMaxMs)),
                  std::make_shared<Message>(message));
    return true;
  }

  // A batch waits for its own retry, and usually also for the batch after it.
  bool hold_batch(const Message& message) {
    HeldBatch& held = batches_[{message.from, message.to}];
    if (held.message != nullptr && !held.message->frame.empty()) {
      if (++held.overtakers > 1 || rng_.chance(1, 4))
        release_after(milliseconds(rng_.below(kOvertakenBatchDelayMaxMs)),
                      std::exchange(held.message, nullptr));
      return false;
    }
    if (!rng_.chance(1, batches_time_out_ ? 3 : 8)) return false;
    held = {.message = std::make_shared<Message>(message)};
    release_after(kBatchDelayMax, held.message);
    return true;
  }

  // The request arrives when its receiver leads again, after its sender has taken it for lost.
  void release_in_later_term(Term term, const std::shared_ptr<Message>& message) {
    note_held(*message);
    if (world_.now() >= until_) return;
    if (world_.leader() == message->to && world_.machine(message->to).node().core().term() > term)
      return release_after(milliseconds(rng_.below(kStepDelayMaxMs)), message);
    world_.queue().after(milliseconds(100), [self = shared_from_this(), term, message] {
      self->release_in_later_term(term, message);
    });
  }

  void note_held(const Message& message, Duration length = {}) {
    world_.trace().causes().note(CauseKind::late_message, {message.from, message.to}, length);
  }

  // Only the earliest release of a message has an effect.
  void release_after(Duration delay, std::shared_ptr<Message> message) {
    note_held(*message, std::min(delay, until_ - world_.now()));
    world_.queue().at(std::min(world_.now() + delay, until_), [self = shared_from_this(),
                                                               message = std::move(message)] {
      std::string frame = std::exchange(message->frame, {});
      if (!frame.empty() && !self->world_.network().is_cut(message->from, message->to))
        self->deliver_(message->from, message->to, std::move(frame), message->number);
    });
  }

  World& world_;
  const TimePoint until_;
  // In these runs a sender gives up soon, so that more retries overtake a message.
  const bool steps_time_out_ = world_.swarm().tunables.contains("step_timeout");
  const bool batches_time_out_ = world_.swarm().tunables.contains("forward_report_interval");
  const bool outlasts_terms_ = world_.rng().derive("forwards outlast terms").chance(1, 4);
  Rng rng_;
  SimNetwork::Deliver deliver_;
  std::map<std::pair<std::size_t, std::size_t>, HeldBatch> batches_;  // By sender and receiver.
};

}  // namespace

void start_slow_forwards(World& world, TimePoint until) {
  std::make_shared<SlowForwards>(world, until)->intercept();
}

}  // namespace lockstep::sim
