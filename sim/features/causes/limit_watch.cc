#include "sim/features/causes/limit_watch.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <variant>

#include "base/hash.h"
#include "sim/features/causes/lasting_causes.h"
#include "sim/features/causes/setting_causes.h"
#include "sim/world/world.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

using Limit = LimitWatch::Limit;

constexpr auto kLimitOfPhrase = std::to_array<std::pair<std::string_view, Limit>>({
    {"too many reads are waiting", Limit::waiting_reads},
    {"too many writes are waiting", Limit::waiting_bytes},
    {"too many forwarded requests", Limit::forwarded_requests},
    {"requests are queued", Limit::queued_requests},
    {"bytes are queued", Limit::queued_bytes},
    {"-db-wal-max-size", Limit::wal_bytes},
    {"the request was interrupted", Limit::wal_bytes},
    {"streams are in use", Limit::streams},
    {"streams was reached", Limit::streams},
    {"could not look up the Idempotency-Key", Limit::streams},
    {"could not look up the Idempotency-Key", Limit::forwarded_requests},
    {"open read transactions", Limit::read_transactions},
    {"streams had TEMP objects", Limit::temp_streams},
    {"stored by all streams", Limit::stored_sql_bytes},
    {"the Idempotency-Key may have expired", Limit::keys},
});
// The owner may have forgotten why it has closed a stream.
constexpr std::array kLimitsThatCloseStreams = {Limit::streams, Limit::temp_streams};

constexpr auto kHranaPaths = std::to_array<std::string_view>(
    {"/", "/v1/execute", "/v1/batch", "/v2/pipeline", "/v3/pipeline", "/v3/cursor"});
// A request with this header continues a stream that its receiver already has.
constexpr std::string_view kStreamOwnerHeader = "lockstep-for-owner";
// The manual's bound on the wait for readers, once the WAL has three quarters of its limit.
constexpr Duration kWalPauseMax = seconds(3);

constexpr Duration kExpiryInterval = milliseconds(100);
// A healthy cluster has finished or dropped the work of a failed request within this time.
constexpr Duration kFailedRequestLife = seconds(2);
// A command has a header and a stamp. Its numbers take up to twice the bytes that they do in JSON,
// in the simulator's requests.
constexpr std::int64_t kCommandHeaderBytes = 128;
constexpr std::int64_t kCommandGrowth = 2;
// A file may be compressed, or may come in parts, so its request may fill any queue.
constexpr std::int64_t kUploadBytes = 1 << 30;
constexpr std::int64_t kUploadRequests = 16;
constexpr std::int64_t kStoredTextBytes = 128;  // What a node counts besides the text.
// A node forwards one batch of its write queue at a time, and may ask to leave the cluster.
constexpr std::int64_t kOwnForwards = 2;
// The webhook and the backups each have one read or short write of their own at a time.
constexpr std::int64_t kOwnWriteBytes = 1'000;

std::int64_t varied_limit(const Swarm& swarm, std::string_view tunable) {
  return varied_value(swarm, tunable).value_or(std::numeric_limits<std::int64_t>::max());
}

std::int64_t stored_sql_bytes_in(std::string_view body) {
  constexpr std::string_view kType = R"("store_sql")";
  std::int64_t texts = 0;
  for (auto at = body.find(kType); at != std::string_view::npos; at = body.find(kType, at + 1))
    ++texts;
  return texts == 0 ? 0 : std::ssize(body) + (texts * kStoredTextBytes);
}

bool opens_stream(const wire::Forward& forward) {
  return is_hrana_request(forward.method, forward.target) &&
         std::ranges::none_of(forward.headers,
                              [](const auto& each) { return each.first == kStreamOwnerHeader; });
}

}  // namespace

bool is_hrana_request(std::string_view method, std::string_view target) {
  return method == "POST" &&
         std::ranges::count(kHranaPaths, target.substr(0, target.find('?'))) > 0;
}

bool is_queued_write(std::string_view target) {
  return target.contains("?queue") || target.contains("&queue");
}

void LimitWatch::Use::add(const Use& other, std::int64_t factor) {
  for (const auto member : {&Use::requests, &Use::bytes, &Use::queued_requests, &Use::queued_bytes,
                            &Use::streams, &Use::transactions, &Use::stored_sql_bytes})
    this->*member += factor * other.*member;
}

LimitWatch::LimitWatch(World& world)
    : world_(world),
      lasting_(world.part<LastingCauses>()),
      forwarded_requests_max_(varied_limit(world.swarm(), "forwarded_requests_max")),
      stored_sql_bytes_max_(varied_limit(world.swarm(), "hrana_all_stored_bytes_max")) {
  world.on_sent.listen([this](const Machine& machine, const wire::Frame& frame, Promise) {
    const auto* const forward = std::get_if<wire::Forward>(&frame.body);
    if (forward == nullptr) return;
    if (forward->target == "/db/queue") send_batch(machine.number(), forward->body);
    // After a change of leader the node serves the request again, and the first stream stays open.
    if (opens_stream(*forward))
      hold(++last_id_, {.use = {.streams = 1, .transactions = 1}, .since = world_.now()});
  });
}

// A write queue sends its batch again after a timeout, and all copies can reach the leader at once.
void LimitWatch::send_batch(std::size_t node, std::string_view command) {
  const std::uint64_t hash = hash64(command);
  if (std::exchange(last_batches_[node], hash) != hash) return;
  hold(++last_id_, {.use = {.bytes = std::ssize(command)}, .since = world_.now()});
}

LimitWatch::RequestId LimitWatch::arrive(const api::Request& request, const Sent& sent) {
  const std::string_view target = request.target;
  const bool is_upload = target.starts_with("/db/load") || target.starts_with("/boot");
  const bool is_queued = is_queued_write(target);
  const std::int64_t bytes = kCommandHeaderBytes + (kCommandGrowth * std::ssize(request.body));
  Holding holding{.use = {.requests = is_upload ? kUploadRequests : 1,
                          .bytes = is_upload ? kUploadBytes : bytes},
                  .node = sent.node,
                  .process = world_.machine(sent.node).process_start(),
                  .since = world_.now(),
                  .is_in_progress = true,
                  .awaits_queue = is_queued && target.contains("&wait")};
  if (is_queued) holding.use = {.queued_requests = 1, .queued_bytes = bytes};
  if (sent.is_hrana) {
    // The lookup of a key has a stream of its own. The writes of streams are not counted by bytes.
    holding.use = {.requests = 1,
                   .streams = sent.has_key ? 2 : 1,
                   .transactions = 1,
                   .stored_sql_bytes = stored_sql_bytes_in(request.body)};
    if (!sent.baton.empty()) holding.baton = hash64(sent.baton);
    if (const auto stream = holding.baton ? release(*holding.baton) : std::nullopt)
      holding.use.stored_sql_bytes += stream->use.stored_sql_bytes;
  }
  if (sent.has_key || is_queued) ++keys_;
  hold(++last_id_, holding);
  return last_id_;
}

void LimitWatch::respond(RequestId id, const Received& received) {
  const std::optional<Holding> request = release(id);
  if (!request) return;  // ClientLink reports a second response.
  if (request->awaits_queue && received.is_success) {
    return release_if([&request](const Holding& each) {
      return each.use.queued_requests > 0 && !each.is_in_progress && each.node == request->node &&
             each.since < request->since;
    });
  }
  Holding rest = *request;
  rest.since = world_.now();
  rest.is_in_progress = false;
  // If the response has no baton, the request's own may still be valid.
  const bool keeps_baton = request->baton && !received.is_success && received.baton.empty();
  if (keeps_baton) return hold(*request->baton, rest);
  if (!received.is_refusal && (!received.is_success || rest.use.queued_requests > 0)) {
    hold(id, rest);
  } else if (const LogIndex committed{world_.raft_oracle().committed().size()};
             received.is_success && rest.use.bytes > 0 && !has_leader_applied(committed)) {
    // A follower can answer a write from its own log, while the leader still counts it.
    hold(id, {.use = {.bytes = rest.use.bytes}, .since = rest.since, .entry = committed});
  }
  if (received.baton.empty()) return;
  rest.use = {.streams = 1,
              .transactions = received.baton.starts_with('t') ? 1 : 0,
              .stored_sql_bytes = rest.use.stored_sql_bytes};
  hold(hash64(received.baton), rest);
}

void LimitWatch::note_wal(const Machine& machine, bool is_long, NodeSet& nodes) {
  // A node learns that a checkpoint has shortened the file only when that job is done.
  if (is_long) {
    nodes.set(machine.number());
  } else if (nodes.test(machine.number()) && !machine.waits_for_disk()) {
    compare();
    nodes.reset(machine.number());
  }
}

void LimitWatch::after_step(const Machine& machine) {
  const std::uint64_t wal_bytes = machine.disk().size_of("db.sqlite-wal");
  const std::uint64_t limit = world_.node_limits().wal_bytes_max;
  note_wal(machine, wal_bytes >= limit, long_wals_);
  note_wal(machine, wal_bytes >= limit - (limit / 4), nearly_full_wals_);
  if (world_.now() < next_expiry_) return;
  next_expiry_ = world_.now() + kExpiryInterval;
  expire();
}

void LimitWatch::hold(std::uint64_t id, Holding holding) {
  total_.add(holding.use, 1);
  // Several requests with one baton may fail.
  Holding& held = holdings_[id];
  holding.use.add(held.use, 1);
  held = holding;
}

std::optional<LimitWatch::Holding> LimitWatch::release(std::uint64_t id) {
  const auto entry = holdings_.extract(id);
  if (entry.empty()) return std::nullopt;
  compare();
  total_.add(entry.mapped().use, -1);
  return entry.mapped();
}

void LimitWatch::release_if(const std::function<bool(const Holding&)>& condition) {
  compare();
  std::erase_if(holdings_, [&](const auto& entry) {
    if (!condition(entry.second)) return false;
    total_.add(entry.second.use, -1);
    return true;
  });
}

// A deposed leader counts its copy of a write until it steps down, although a successor has
// committed another copy.
bool LimitWatch::has_leader_applied(LogIndex index) const {
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& machine = world_.machine(i);
    if (machine.running() && machine.node().core().role() == raft::Role::leader &&
        machine.node().applied() < index)
      return false;
  }
  return world_.leader().has_value();
}

// A clock can drift for the rest of a run, so an outage may never end. The failed requests that
// only wait for its end become one sum, or each expiry of a soak test would look at all of them
// again.
void LimitWatch::merge_overdue_requests() {
  std::erase_if(holdings_, [this](const auto& entry) {
    const Holding& each = entry.second;
    const bool is_overdue = !each.is_in_progress && !each.entry && each.use.streams == 0 &&
                            each.use.queued_requests == 0 &&
                            world_.now() - each.since > kFailedRequestLife;
    if (is_overdue) overdue_.add(each.use, 1);
    return is_overdue;
  });
}

// During an outage, a node may not get to drop the work of a request that has failed.
void LimitWatch::expire() {
  const TimePoint now = world_.now();
  const auto has_lost_process = [this](const Holding& holding) {
    const Machine& machine = world_.machine(holding.node);
    return !machine.alive() || machine.process_start() != holding.process;
  };
  for (auto& [id, holding] : holdings_) {
    if (!holding.is_in_progress || !has_lost_process(holding)) continue;
    holding.is_in_progress = false;
    holding.since = now;
  }
  release_if([this](const Holding& each) { return each.entry && has_leader_applied(*each.entry); });
  merge_overdue_requests();
  if (lasting_.was_disturbed(std::nullopt, now - kFailedRequestLife)) return;
  total_.add(std::exchange(overdue_, {}), -1);
  const node::StreamOptions& limits = world_.swarm().node.streams;
  const Duration stream_life =
      std::max(limits.stream_idle_timeout, limits.idle_timeout + limits.read_idle_timeout);
  release_if([&](const Holding& holding) {
    if (holding.is_in_progress) return false;
    if (holding.use.queued_requests > 0) return has_lost_process(holding);
    return now - holding.since >
           kFailedRequestLife + (holding.use.streams > 0 ? stream_life : Duration());
  });
}

// A count includes the request that finds no room, so it exceeds a limit that is reached. It falls
// only after a call of this function, so no peak is missed.
void LimitWatch::compare() {
  const Swarm& swarm = world_.swarm();
  const node::NodeOptions& limits = world_.node_limits();
  const std::int64_t services = (swarm.changes.enabled ? 1 : 0) + (swarm.backups ? 1 : 0);
  const auto check = [this](Limit limit, std::int64_t count, auto maximum) {
    if (std::cmp_greater(count, maximum))
      reached_at_.at(static_cast<std::size_t>(limit)) = world_.now();
  };
  check(Limit::waiting_reads, total_.requests + services, limits.pending_reads_max);
  check(Limit::waiting_bytes, total_.bytes + total_.queued_bytes + (services * kOwnWriteBytes),
        limits.pending_bytes_max);
  // A node hands its idle transactions over to a new leader.
  check(Limit::forwarded_requests, total_.requests + total_.transactions + kOwnForwards,
        forwarded_requests_max_);
  check(Limit::queued_requests, total_.queued_requests, swarm.write_queue.capacity);
  check(Limit::queued_bytes, total_.queued_requests > 1 ? total_.queued_bytes : 0,
        swarm.write_queue.bytes_max);
  check(Limit::wal_bytes, long_wals_.any() ? 1 : 0, 0);
  // The write itself is one of these, and a reader must be another.
  check(Limit::wal_pause_bytes, nearly_full_wals_.any() ? total_.requests + total_.transactions : 0,
        1);
  check(Limit::streams, total_.streams, limits.streams.streams_max);
  check(Limit::read_transactions, total_.transactions, limits.streams.snapshots_max);
  check(Limit::temp_streams, total_.streams, limits.streams.connections_max);
  check(Limit::stored_sql_bytes, total_.stored_sql_bytes, stored_sql_bytes_max_);
  check(Limit::keys, keys_, limits.database.keys.count_min);
}

bool LimitWatch::was_reached(Limit limit, TimePoint time) const {
  const std::optional<TimePoint>& reached_at = reached_at_.at(static_cast<std::size_t>(limit));
  return reached_at && *reached_at >= time;
}

bool LimitWatch::may_have_paused_write(std::string_view message, TimePoint time) {
  compare();
  return message.contains("could not start the write") &&
         world_.swarm().node.apply_timeout <= kWalPauseMax &&
         was_reached(Limit::wal_pause_bytes, time);
}

bool LimitWatch::explains(std::string_view message, TimePoint time) {
  compare();
  const Swarm& swarm = world_.swarm();
  // The nodes' own questions for a read index can fill these two queues, and no client sees those.
  if (message.contains("too many reads are waiting") &&
      (swarm.tunables.contains("read_index_queue") ||
       swarm.tunables.contains("read_index_remote_queue")))
    return true;
  if (may_hide_reason(swarm, message))
    return std::ranges::any_of(kLimitsThatCloseStreams,
                               [&](Limit limit) { return was_reached(limit, time); });
  return std::ranges::any_of(kLimitOfPhrase, [&](const auto& row) {
    return message.contains(row.first) && was_reached(row.second, time);
  });
}

}  // namespace lockstep::sim
