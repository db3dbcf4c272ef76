// The table of streams: it opens and destroys them, passes each event to the streams that it
// concerns, and checks the invariants afterwards.
#include "node/stream/streams.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "node/common/settings.h"
#include "node/consensus/consensus.h"
#include "node/read/reader.h"
#include "node/stream/owner/leader_wait.h"
#include "node/stream/owner/owned_stream.h"
#include "node/stream/step_link.h"
#include "node/stream/step_server.h"
#include "node/write/forwarder.h"

namespace lockstep::node {
namespace {

constexpr Duration kStreamSweepInterval = milliseconds(50);
// Adding up what all streams use takes linear time, which is too much for each event in production.
#ifdef LOCKSTEP_SIMULATION
constexpr bool kAlwaysChecksTotals = true;
#else
constexpr bool kAlwaysChecksTotals = false;
#endif

}  // namespace

Streams::Streams(env::Env env, StreamOptions options, RequestSeeds seeds, Parts parts)
    : parts_(std::move(parts)),
      services_(std::make_unique<StreamServices>(
          env, std::move(options), std::move(seeds), parts_,
          StreamServices::Table{.start_ticks = [this] { sweeper_.start(); },
                                .hand_over = [this] { hand_over(); },
                                .end_event = [this](OwnedStream& s) { end_event(s); }})),
      last_id_(parts_.run >> 1U),
      sweeper_(env, kStreamSweepInterval, [this] { sweep(); }) {}

Streams::~Streams() = default;

OwnedStream& Streams::stream(StreamId id) const {
  const auto found = streams_.find(id);
  CHECK(found != streams_.end());
  return *found->second;
}

const OwnedStream* Streams::longest_idle(bool with_connection) const {
  const OwnedStream* oldest = nullptr;
  for (const auto& [id, s] : streams_) {
    if (!s->unused_since() || (with_connection && !s->state().has_connection)) continue;
    if (oldest == nullptr || s->unused_since() < oldest->unused_since()) oldest = s.get();
  }
  return oldest;
}

// Follows each call that changes a stream, and may destroy it.
void Streams::settle(OwnedStream& s) {
  if (!s.is_finished()) return s.check_invariants();
  streams_.extract(s.id()).mapped()->retire();
}

// Ends an event that concerned only this stream.
void Streams::end_event(OwnedStream& s) {
  settle(s);
  check_totals();
}

// The services have handed out exactly what the streams have.
void Streams::check_totals() const {
  if (!kAlwaysChecksTotals && streams_.size() > 1) return;
  OwnedStream::Usage used;
  for (const auto& [id, s] : streams_) s->add_to(used);
  CHECK(used.snapshots == services_->snapshots.taken());
  CHECK(used.waiters == services_->snapshots.waiting());
  CHECK(used.steps == services_->sender.size());
  CHECK(used.listed == services_->listing.size());
  CHECK(used.recorded_bytes == services_->record_memory.bytes());
  CHECK(sweeper_.running() || (streams_.empty() && !services_->listing.has_reports_due()));
}

bool Streams::can_own() const {
  return parts_.consensus.core().role() == raft::Role::leader ||
         (!is_stopping_ && may_wait_for_leader(parts_) && !parts_.is_lagging());
}

Result<StreamId> Streams::open(Owner owner, sql::StreamState state,
                               std::optional<StreamError> lost) {
  CHECK(!state.has_connection);
  if (auto error = parts_.out_of_service()) return std::unexpected(std::move(*error));
  if (!can_reach_writer(parts_) ||
      (LOCKSTEP_BUG(forwarding_node_refuses_streams) && parts_.forwarder.pending() > 1))
    return fail(Errc::not_leader, "not leader");
  if (streams_.size() >= services_->options.streams_max ||
      (LOCKSTEP_BUG(stream_evicted_below_limit) && streams_.size() > 1 &&
       longest_idle(false) != nullptr)) {
    const std::string limit = std::to_string(services_->options.streams_max);
    const OwnedStream* const idle = longest_idle(false);
    if (idle == nullptr)
      return fail(Errc::busy, "all " + limit + " streams are in use; try again later");
    close(idle->id(),
          "the limit of " + limit + " streams was reached, and it was idle the longest");
  }
  // The leader applies this setting too, because this node's log may lag. A leader that runs 0.4.0
  // does not, and relies on the stream's state.
  const auto settings = settings_of(parts_.consensus.core().membership());
  if (!state.foreign_keys && settings && settings->stream_foreign_keys) state.foreign_keys = true;
  const StreamId id = ++last_id_;
  const auto added =
      streams_.emplace_hint(streams_.end(), id,
                            std::make_unique<OwnedStream>(*services_, id, std::move(owner),
                                                          std::move(state), std::move(lost)));
  sweeper_.start();
  end_event(*added->second);
  return id;
}

void Streams::close(StreamId id, std::string reason) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  found->second->close({StreamError::Kind::closed, std::move(reason)});
  end_event(*found->second);
}

bool Streams::is_open(StreamId id) const {
  const auto found = streams_.find(id);
  return found != streams_.end() && found->second->is_open();
}

bool Streams::is_autocommit(StreamId id) const {
  const auto found = streams_.find(id);
  return found == streams_.end() || found->second->is_autocommit();
}

const sql::StreamState& Streams::state(StreamId id) const {
  return stream(id).state();
}

bool Streams::has_stored_outcomes(StreamId id) const {
  return stream(id).has_stored_outcomes();
}

bool Streams::has_unsealed_commit(StreamId id) const {
  return stream(id).has_unsealed_commit();
}

bool Streams::has_run_ahead(StreamId id) const {
  return stream(id).has_run_ahead();
}

bool Streams::has_used_writer(StreamId id) const {
  return stream(id).has_used_writer();
}

std::optional<wire::Stamp> Streams::last_stamp(StreamId id) const {
  return stream(id).last_stamp();
}

std::optional<Ticket> Streams::ticket(StreamId id) const {
  return stream(id).ticket();
}

std::optional<sql::SchemaVersion> Streams::schema_version(StreamId id) const {
  return stream(id).schema_version();
}

bool Streams::has_fixed_time(StreamId id) const {
  return stream(id).has_fixed_time();
}

std::shared_ptr<ReadSession> Streams::new_read_session(bool wants_session_reads,
                                                       std::optional<LogIndex> from_client) const {
  return std::make_shared<ReadSession>(wants_session_reads, from_client, parts_.gate.visible());
}

void Streams::begin_request(StreamId id, StreamRequest request) {
  OwnedStream& s = stream(id);
  s.begin_request(std::move(request));
  end_event(s);
}

void Streams::execute(StreamId id, std::string command, StatementFn done, LookAheadFn look_ahead,
                      std::shared_ptr<sql::ResultStream> parts) {
  OwnedStream& s = stream(id);
  s.submit(Step::Kind::statements, std::move(command), std::move(done), std::move(look_ahead),
           std::move(parts));
  end_event(s);
}

void Streams::describe(StreamId id, std::string command, StatementFn done) {
  OwnedStream& s = stream(id);
  s.submit(Step::Kind::describe, std::move(command), std::move(done), nullptr, nullptr);
  end_event(s);
}

void Streams::end_request(StreamId id, std::string response, RequestEndFn done) {
  OwnedStream& s = stream(id);
  s.end_request(std::move(response), std::move(done));
  end_event(s);
}

std::optional<RequestEnd> Streams::try_end_request(StreamId id) {
  OwnedStream& s = stream(id);
  std::optional<RequestEnd> end = s.try_end_request();
  end_event(s);
  return end;
}

void Streams::find_key(StreamRequest request, std::optional<StreamId> fenced, RequestEndFn done) {
  using Kind = StreamError::Kind;
  CHECK(request.key);
  const Result<StreamId> id = open({});
  if (!id) {
    return services_->env.turns.post(
        life_.guard([done = std::move(done), error = id.error()]() mutable {
          done(std::unexpected(StreamError{Kind::busy, std::move(error.text)}));
        }));
  }
  OwnedStream& s = stream(*id);
  s.begin_request(std::move(request));
  s.find_key(fenced.value_or(0), [this, id = *id, done = std::move(done)](RequestEnd end) mutable {
    close(id, "the key was looked up");
    // Whatever has interrupted the lookup says nothing about the first request.
    if (!end && end.error().kind != Kind::key_taken && end.error().kind != Kind::sql &&
        end.error().kind != Kind::repeated && end.error().reason != Reason::key_expired)
      end = std::unexpected(StreamError{
          Kind::busy, "the leader could not look up the Idempotency-Key; send the request again"});
    done(std::move(end));
  });
  end_event(s);
}

void Streams::serve_step(wire::Forward request, bool may_write, std::shared_ptr<sql::Demand> demand,
                         std::move_only_function<void(wire::ForwardReply)> done) {
  parts_.link.serve(std::move(request), may_write, std::move(demand), std::move(done));
}

StreamsStatus Streams::status() const {
  StreamsStatus status{.open = streams_.size(),
                       .read_transactions = services_->snapshots.taken(),
                       .ended = services_->ended,
                       .session_reads = services_->reader.session_reads()};
  for (const auto& [id, s] : streams_) s->add_to(status);
  status.forwarded = parts_.forwarder.pending();
  parts_.server.add_to(status);
  return status;
}

void Streams::status_changed() {
  const raft::Core& core = parts_.consensus.core();
  if (!can_reach_writer(parts_)) {
    for (auto next = streams_.begin(); next != streams_.end();) {
      OwnedStream& s = *(next++)->second;
      s.close({StreamError::Kind::closed, "the leader has changed"});
      settle(s);
    }
  }
  if (core.leader() && std::exchange(services_->leader_term, core.term()) != core.term()) {
    for (const StreamId id : services_->listing.streams()) {
      OwnedStream& s = stream(id);
      s.on_new_leader();
      settle(s);
    }
    hand_over();
    if (version_of(core.membership()) >= wire::kAttemptsVersion) {
      services_->listing.repeat_reports();
      services_->listing.report();
    }
  }
  check_totals();
}

// Gives a new leader the transactions whose clients are thinking. The others send steps anyway.
void Streams::hand_over() {
  for (const StreamId id : services_->listing.streams()) {
    OwnedStream& s = stream(id);
    s.hand_over();
    s.check_invariants();
  }
}

void Streams::on_aborted(StreamId id, const StreamError& why) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  found->second->on_aborted(why);
  end_event(*found->second);
}

bool Streams::on_aborted_list(const wire::OpenStreams& list) {
  if (list.owner != parts_.run) return false;
  for (const StreamId id : list.streams) {
    if (!services_->listing.contains(id)) continue;
    OwnedStream& s = stream(id);
    s.ask_why_aborted(list.last_step);
    settle(s);
  }
  check_totals();
  return true;
}

void Streams::end_snapshots(Duration age) {
  for (auto next = streams_.begin(); next != streams_.end();) {
    OwnedStream& s = *(next++)->second;
    if (const auto own_age = s.snapshot_age(); !own_age || *own_age < age) continue;
    s.abort({StreamError::Kind::aborted,
             "the read transaction was ended because it blocked a WAL checkpoint for too long "
             "(-db-wal-max-size); run it again"});
    settle(s);
  }
  check_totals();
}

void Streams::hold_snapshots(bool is_held) {
  services_->snapshots.set_held(is_held);
  if (!is_held && services_->snapshots.waiting() > 0) sweeper_.poke();
}

std::optional<Duration> Streams::oldest_snapshot() const {
  std::optional<Duration> oldest;
  if (services_->snapshots.taken() == 0) return oldest;
  for (const auto& [id, s] : streams_) oldest = std::max(oldest, s->snapshot_age());
  return oldest;
}

void Streams::sweep() {
  services_->listing.tick();
  const bool has_surplus = services_->snapshots.close_unused(services_->now());
  if (streams_.empty() && !has_surplus && !services_->listing.has_reports_due())
    return sweeper_.stop();
  services_->snapshots.resume_waiters(services_->now());
  std::size_t connections = 0;
  for (auto next = streams_.begin(); next != streams_.end();) {
    OwnedStream& s = *(next++)->second;
    if (!s.is_open()) continue;
    if (s.state().has_connection) ++connections;
    if (s.check_limits()) settle(s);
  }
  const std::size_t connections_max = services_->options.connections_max;
  for (; connections > connections_max; --connections) {
    const OwnedStream* const idle = longest_idle(true);
    if (idle == nullptr) break;
    close(idle->id(), "more than " + std::to_string(connections_max) +
                          " streams had TEMP objects, and it was idle the longest");
  }
  check_totals();
}

}  // namespace lockstep::node
