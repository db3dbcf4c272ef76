#include "node/stream/owner/stream_record.h"

#include <utility>

#include "base/check.h"

namespace lockstep::node {

void RecordMemory::resize(std::size_t before, std::size_t after) {
  CHECK(before <= bytes_);
  bytes_ = bytes_ - before + after;
}

void StreamRecord::add_read(sql::RecordedStatement read, std::size_t bytes_max) {
  CHECK(!has_written());
  const std::size_t bytes = recorded_bytes(read.command);
  size_of_reads_ += counted_size(read.command);
  if (!is_complete_ || size_of_reads_ > bytes_max ||
      memory_.bytes() + bytes > RecordMemory::kBytesMax())
    return give_up();
  transaction_.statements.push_back(std::move(read));
  grow(bytes);
}

// The leader enforces the limits here, because it must know whether it can repeat the transaction.
void StreamRecord::add_step(const Step& step, const StepReply& reply, Term term, bool begins,
                            TimePoint now) {
  CHECK(step.continues == last_step_ && step.number > last_step_ && term >= term_);
  if (!has_written()) {
    first_write_ = now;
    transaction_.start = step.state;
    transaction_.begins = begins;
  }
  last_step_ = step.number;
  seen_ = reply.seen;
  holds_writer_ = reply.holds_writer;
  term_ = term;
  reserved_in_ = reply.keys_are_reserved ? term : Term{};
  if (!is_complete_ || !reply.is_recorded) return give_up();
  grow(add_to_record(transaction_, step, reply, recorded_bytes));
}

void StreamRecord::describe_in(Step& step, TimePoint now) const {
  step.continues = last_step_;
  step.seen = seen_;
  step.is_recorded = is_complete_;
  if (!has_written()) return;
  step.age_ms = static_cast<std::uint64_t>((now - first_write_) / milliseconds(1));
  step.reserved_in = reserved_in_.value;
  step.holds_writer = holds_writer_;
}

void StreamRecord::grow(std::size_t bytes) {
  memory_.resize(bytes_, bytes_ + bytes);
  bytes_ += bytes;
}

void StreamRecord::give_up() {
  is_complete_ = false;
  transaction_.statements = {};
  memory_.resize(std::exchange(bytes_, 0), 0);
}

}  // namespace lockstep::node
