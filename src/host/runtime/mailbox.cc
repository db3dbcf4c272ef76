#include "host/runtime/mailbox.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "host/runtime/loop.h"

namespace lockstep::host {
namespace {

// After this time the receiver polls its sockets and timers, so that thousands of requests do not
// all come before the next heartbeat.
constexpr Duration kDeliveryTimeMax = milliseconds(1);

}  // namespace

void Mailbox::send(env::Task task) {
  if (is_stopped_) return;
  outbox_.push_back(std::move(task));
  if (outbox_.size() == 1)
    sender_.post_from_any_thread([self = shared_from_this()] { self->flush(); });
}

void Mailbox::flush() {
  if (is_stopped_) return;
  receiver_.post_from_any_thread([self = shared_from_this(), tasks = std::move(outbox_)]() mutable {
    if (self->is_stopped_) return;
    const bool is_delivering = !self->inbox_.empty();
    std::ranges::move(tasks, std::back_inserter(self->inbox_));
    if (!is_delivering) self->deliver();
  });
  outbox_.clear();
}

void Mailbox::deliver() {
  if (is_stopped_) return;
  receiver_.begin_turn();
  const TimePoint end = receiver_.now() + kDeliveryTimeMax;
  while (receiver_.now() < end) {
    env::Task next = std::move(inbox_.front());
    inbox_.pop_front();
    next();
    if (inbox_.empty()) return;
    receiver_.begin_turn();
  }
  receiver_.post_from_any_thread([self = shared_from_this()] { self->deliver(); });
}

void Mailbox::stop() {
  is_stopped_ = true;
  outbox_.clear();
  inbox_.clear();
}

}  // namespace lockstep::host
