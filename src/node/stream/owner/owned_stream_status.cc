// What an OwnedStream reports about itself, and the check of its invariants. None of these
// functions changes the stream.
#include "base/check.h"
#include "base/instruments.h"
#include "node/stream/owner/owned_stream.h"

namespace lockstep::node {
namespace {

// A stream whose transaction has failed stays active for this long after its last request.
constexpr Tunable<Duration> kFailureAwaitsClient{"failed_stream_linger", seconds(2)};

}  // namespace

std::optional<TimePoint> OwnedStream::unused_since() const {
  if (request_ || closed_ || transaction_.is_live()) return std::nullopt;
  return idle_since_;
}

std::optional<Duration> OwnedStream::snapshot_age() const {
  if (!snapshot_ || snapshot_->phase == StreamSnapshot::Phase::reserved) return std::nullopt;
  return services_.now() - snapshot_->since;
}

void OwnedStream::add_to(StreamsStatus& status) const {
  const bool is_live = transaction_.is_live();
  if (is_live) ++status.in_transaction;
  const TimePoint now = services_.now();
  // Only this node can tell the client that its transaction has failed. Without the node, the
  // outcome of its COMMIT would be unknown.
  const bool awaits_client = !closed_ && transaction_.mode() == ClientTransaction::Mode::failed &&
                             now - idle_since_ < kFailureAwaitsClient();
  if (!is_live && !awaits_client && !request_) return;
  status.active.push_back(
      {.age = now - (is_live || !request_ ? transaction_.began() : request_->started),
       .idle = request_ ? Duration::zero() : now - idle_since_});
}

void OwnedStream::add_to(Usage& usage) const {
  if (snapshot_) ++usage.snapshots;
  if (work_ == Work::snapshot) ++usage.waiters;
  if (work_ == Work::step) ++usage.steps;
  if (needs_leader()) ++usage.listed;
  if (record_) usage.recorded_bytes += record_->bytes();
}

void OwnedStream::check_invariants() const {
  // Whatever the client waits for, some work is under way that will end the wait.
  if (statement_) CHECK(request_ && !request_->done && work_ != Work::none && ahead_.empty());
  if (request_ && request_->done) CHECK(work_ == Work::step);
  if (!ahead_.empty()) CHECK(request_ && !request_->done);

  const bool reads = work_ == Work::snapshot || work_ == Work::read;
  CHECK(reads == (read_demand_ != nullptr));
  if (reads) CHECK(statement_ && !has_written());
  if (reads && closed_) CHECK(read_demand_->has_ended());
  CHECK((work_ == Work::step) == services_.sender.is_sending(id_));
  CHECK(needs_leader() == services_.listing.contains(id_));

  // A transaction reads either from its snapshot or on the writer.
  if (snapshot_) CHECK(!has_written() && work_ != Work::snapshot);
  if (snapshot_ && !transaction_.is_reading()) CHECK(reads && read_demand_->has_ended());
  if (!record_) return;
  CHECK(has_written() || transaction_.is_reading());
  CHECK(!closed_ || work_ == Work::step);
  CHECK(record_->last_step() <= services_.sender.last_number());
}

}  // namespace lockstep::node
