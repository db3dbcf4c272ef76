// The limits that the owner of a stream enforces, and its status. The leader enforces those of the
// writer (step_server.h).
#include "base/duration.h"
#include "node/stream/step_server.h"
#include "node/stream/stream_state.h"
#include "node/write/forwarder.h"

namespace lockstep::node {
namespace {

// A client that only closes its half of the connection still gets the result of a short statement.
constexpr Duration kDisconnectGrace = milliseconds(100);

bool has_passed(TimePoint since, Duration limit, TimePoint now) {
  return limit > Duration::zero() && now - since >= limit;
}

}  // namespace

void Streams::end_snapshots(Duration age) {
  for (const auto& [id, s] : streams_)
    if (s->snapshot && s->snapshot->is_in_use() && env_.clock.now() - s->snapshot->since >= age)
      abort(*s, {StreamError::Kind::aborted,
                 "the read transaction was ended because it blocked a WAL checkpoint for too long "
                 "(-db-wal-max-size); run it again"});
}

void Streams::sweep() {
  const TimePoint now = env_.clock.now();
  if (version_of(parts_.consensus.core().membership()) < wire::kAttemptsVersion) reports_due_ = 0;
  if ((reports_due_ > 0 || !listed_.empty()) && now >= next_report_) report();
  if (streams_.empty() && reports_due_ == 0) return sweeper_.stop();
  resume_held();
  std::size_t connections = 0;
  for (auto next = streams_.begin(); next != streams_.end();) {
    Stream& s = *(next++)->second;
    if (s.closed) continue;
    if (s.state.has_connection) ++connections;
    check_limits(s, now);
  }
  for (; connections > options_.connections_max; --connections) {
    const Stream* const idle = longest_idle(true);
    if (idle == nullptr) break;
    close(idle->id, "more than " + std::to_string(options_.connections_max) +
                        " streams had TEMP objects, and it was idle the longest");
  }
}

void Streams::check_limits(Stream& s, TimePoint now) {
  const auto time_out = [&](Duration limit) {
    abort(s, {StreamError::Kind::timed_out,
              "the transaction was rolled back because it was idle for " + to_string(limit)});
    erase_if_done(s);
  };
  if (s.statement && s.request->given.client != nullptr && s.request->given.client->has_ended() &&
      now - s.statement->started >= kDisconnectGrace)
    return close(s, {StreamError::Kind::closed, "its client disconnected during a request"});
  if (s.request) return;
  if (s.has_written()) {
    // The leader has suspended it after the first of these.
    const Duration limit = options_.idle_timeout + options_.read_idle_timeout;
    if (options_.idle_timeout > Duration::zero() && has_passed(s.idle_since, limit, now))
      time_out(limit);
  } else if (s.snapshot && has_passed(s.idle_since, options_.read_idle_timeout, now)) {
    time_out(options_.read_idle_timeout);
  } else if (has_passed(s.idle_since, options_.stream_idle_timeout, now)) {
    close(s, {StreamError::Kind::closed,
              "it was idle for " + to_string(options_.stream_idle_timeout)});
  }
}

StreamsStatus Streams::status() const {
  StreamsStatus status{.open = streams_.size(), .read_transactions = snapshots_, .ended = ended_};
  const TimePoint now = env_.clock.now();
  for (const auto& [id, s] : streams_) {
    if (s->in_live_transaction()) ++status.in_transaction;
    if (!s->in_live_transaction() && !s->request) continue;
    status.active.push_back(
        {.age = now - (s->in_live_transaction() ? s->began : s->request->started),
         .idle = s->request ? Duration::zero() : now - s->idle_since});
  }
  status.forwarded = parts_.forwarder.pending();
  parts_.server.add_to(status);
  return status;
}

}  // namespace lockstep::node
