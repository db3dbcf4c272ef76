#include "sim/features/lifecycle/preference_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "sim/clients/answer.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/drills/drill_stream.h"
#include "sim/clients/requests.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/world.h"
#include "wire/frames.h"
#include "wire/staged_file.h"

namespace lockstep::sim {
namespace {

// The limits of the manual.
constexpr Duration kPreferredAfter = seconds(10);
constexpr Duration kPreferredWithin = seconds(15);
constexpr Duration kPreferenceFirstPause = seconds(30);
// Work that lasts this long is still under way when a transfer would otherwise be made.
constexpr Duration kPreferenceLongWork = seconds(14);
constexpr Duration kPreferenceResponseBound = seconds(30);
constexpr Duration kPreferenceThinkTime = milliseconds(400);
constexpr int kPreferenceScenes = 3;

// The least that a node's clock makes of `span`; it may run 5 % fast.
Duration on_fast_clock(Duration span) {
  return span * 9 / 10;
}

class PreferenceDrill : public Drill, public std::enable_shared_from_this<PreferenceDrill> {
 public:
  explicit PreferenceDrill(World& world) : Drill(world, "preference drill") {}

  void run() {
    if (!settle() || !has_three_voters() ||
        !execute("CREATE TABLE IF NOT EXISTS preference_drill(v)"))
      return;
    const Subscription watching =
        world_.on_frame.subscribe([this](std::string_view bytes) { watch(bytes); });
    for (int scene = 0; scene < kPreferenceScenes; ++scene)
      if (!play_scene() || !settle()) break;
    if (converge()) keep_better_leader();
    ++traffic_;
    world_.network().heal(true);
    restore();
  }

 private:
  struct Stream {
    DrillStream link;
    std::string error = {};  // The first one, after which nothing is sent.
  };

  bool play_scene() {
    if (!prefer({})) return false;
    // A node that never notices the empty list stays healthy, and could be chosen at once.
    world_.run_for(seconds(1));
    if (!converge()) return false;
    target_ = draw_voter_except(leader(), leader());
    switch (rng_.below(10)) {
      case 0:
        return recover_from_fault();
      case 1:
        return fall_back_to_second();
      case 2:
        return outlast_write();
      case 3:
        return outlast_upload();
      case 4:
        return move_transaction();
      case 5:
        return pause_twice();
      case 6:
        return wait_for_link();
      case 7:
        return move_stalled_transaction();
      default:
        return outlast_transaction();
    }
  }

  [[nodiscard]] const raft::Membership& members() const {
    return world_.machine(leader()).node().core().membership();
  }

  [[nodiscard]] bool has_three_voters() const {
    return members().voter_count() >= 3 &&
           world_.machine(leader()).node().cluster_version() >= wire::kLatencyVersion;
  }

  std::size_t draw_voter_except(std::size_t one, std::size_t other) {
    std::vector<std::size_t> voters;
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (i != one && i != other && members().is_voter(NodeId{name_of(i)})) voters.push_back(i);
    return voters.at(rng_.below(voters.size()));
  }

  void watch(std::string_view bytes) {
    const auto frame = wire::decode_frame(bytes);
    const auto* message = frame ? std::get_if<raft::Message>(&frame->body) : nullptr;
    if (message != nullptr && std::holds_alternative<raft::TimeoutNow>(message->body) &&
        message->to.value == name_of(target_))
      ++transfers_;
  }

  bool post(std::size_t via, const std::string& path, const std::string& body) {
    const auto response =
        world_.ask(via, http_request("POST", path, body), kPreferenceResponseBound);
    return expect("healthy request failed", response && response->status == 200,
                  fmt::format("POST {} {}: {}", path, body, response ? response->body : "timeout"));
  }

  bool prefer(const std::vector<std::size_t>& machines) {
    std::string ids;
    for (const std::size_t each : machines)
      ids += fmt::format(R"({}"{}")", ids.empty() ? "" : ",", name_of(each));
    return converge() &&
           post(rng_.below(world_.size()), "/settings", R"({"preferred_leaders":[)" + ids + "]}");
  }

  // Keeps one write under way at `via` until `traffic_` changes.
  void keep_writing(std::size_t via) {
    world_.clients().send(
        via, http_request("POST", "/db/execute", R"j(["INSERT INTO preference_drill VALUES(0)"])j"),
        kPreferenceResponseBound,
        [self = shared_from_this(), via, traffic = traffic_](const Exchange& exchange) {
          if (self->traffic_ != traffic || !self->expect_written(exchange)) return;
          self->world_.queue().after(kPreferenceThinkTime / 2, [self, via, traffic] {
            if (self->traffic_ == traffic) self->keep_writing(via);
          });
        });
  }

  bool expect_written(const Exchange& exchange) {
    const Answer answer = read_answer(exchange);
    const std::string& error = answer.results.empty() ? answer.error : answer.results.front().error;
    return expect("preferred leader cost a request",
                  answer.outcome == check::Outcome::ok && error.empty(),
                  "a write failed: " + error);
  }

  // The target has been healthy for 10 s after `wait` at the latest.
  bool expect_lead(Duration wait) {
    keep_writing(target_);
    if (world_.leader()) keep_writing(leader());
    const Duration bound = wait + kPreferredWithin;
    const bool leads = world_.run_until([this] { return world_.leader() == target_; }, bound);
    if (leads) world_.run_for(seconds(1));
    ++traffic_;
    return expect("preferred leader does not lead", leads,
                  fmt::format("{} is the best healthy voter, but does not lead after {} s",
                              name_of(target_), bound / seconds(1)));
  }

  // The target may still win an election of its own.
  bool expect_no_transfer(PlacedRule rule, Duration span, std::string_view why) {
    const TimePoint began = world_.now();
    const bool is_sent =
        world_.run_until([this, before = transfers_] { return transfers_ > before; }, span);
    return expect(rule, !is_sent,
                  fmt::format("leadership was offered to {} after {} ms, although {}",
                              name_of(target_), (world_.now() - began) / milliseconds(1), why));
  }

  bool await_ready(std::size_t number) {
    const Machine& machine = world_.machine(number);
    const auto is_ready = [&machine] { return machine.running() && machine.node().is_ready(); };
    return expect("no progress", world_.run_until(is_ready, seconds(90)),
                  machine.name() + " does not become ready");
  }

  // A fault shortly before the transfer is due starts the 10 s again.
  bool recover_from_fault() {
    if (!prefer({target_})) return false;
    world_.run_for(milliseconds(rng_.below(8'000)));
    const std::uint64_t fault = rng_.below(4);
    if (fault == 0) world_.crash(target_, {.power = rng_.chance(1, 2)}, std::nullopt);
    if (fault == 1 && !(begin_stop(target_, false) && await_exit(target_))) return false;
    if (fault == 2) world_.network().split(std::uint64_t{1} << target_);
    if (fault == 3) world_.pause(target_, seconds(6));
    world_.run_for(fault >= 2 ? seconds(6) : milliseconds(rng_.below(2'000)));
    world_.network().heal(true);
    world_.start_machine(target_);
    return expect_no_transfer("preferred leader chosen too early", on_fast_clock(kPreferredAfter),
                              "it has not been ready for 10 s") &&
           await_ready(target_) && expect_lead(kPreferredAfter);
  }

  bool wait_for_link() {
    const std::size_t third = draw_voter_except(leader(), target_);
    if (!prefer({target_})) return false;
    world_.network().set_cut(target_, third, true);
    if (rng_.chance(1, 2)) world_.network().set_cut(third, target_, true);
    if (!expect_no_transfer("preferred leader cost a request", kPreferenceLongWork,
                            "it does not reach " + name_of(third)))
      return false;
    world_.network().heal(true);
    return expect_lead({});
  }

  bool fall_back_to_second() {
    const std::size_t first = draw_voter_except(leader(), target_);
    if (!prefer({first, target_})) return false;
    world_.crash(first, {.power = rng_.chance(1, 2)}, std::nullopt);
    if (!expect_lead(kPreferredAfter)) return false;
    target_ = first;
    world_.start_machine(first);
    return await_ready(first) && expect_lead(kPreferredAfter);
  }

  void keep_better_leader() {
    target_ = draw_voter_except(leader(), leader());
    if (prefer({leader(), target_}))
      expect_no_transfer("preferred leader chosen too early", kPreferenceLongWork,
                         "the leader ranks above it");
  }

  bool outlast_write() {
    const Duration span = kPreferenceLongWork - kPreferredAfter + seconds(2);
    if (!prefer({target_})) return false;
    world_.run_for(kPreferredAfter - seconds(2));
    world_.machine(leader()).stall(env::LaneKind::execute, span);
    keep_writing(leader());
    return expect_no_transfer("preferred leader cost a request", span - milliseconds(100),
                              "a write is running") &&
           expect_lead({});
  }

  Stream open_stream() { return {.link = DrillStream(world_, rng_.below(world_.size()))}; }

  static void run_sql(Stream& stream, std::string_view sql) {
    if (stream.error.empty()) stream.error = stream.link.run(sql);
  }

  static void commit(Stream& stream) {
    run_sql(stream, "COMMIT");
    if (stream.error.empty()) stream.error = stream.link.close();
  }

  // Runs a transaction until `span` has passed or the target leads, and commits it.
  bool transact(Stream& stream, Duration span, bool exceeds_record = false) {
    run_sql(stream, "BEGIN IMMEDIATE");
    if (exceeds_record)
      run_sql(stream, "DELETE FROM preference_drill WHERE v = '" +
                          std::string(swarm_.node.streams.recorded_bytes_max, 'x') + "'");
    for (const TimePoint end = world_.now() + span; world_.now() < end && stream.error.empty() &&
                                                    world_.leader() != target_ &&
                                                    !world_.violations().any();) {
      run_sql(stream, "INSERT INTO preference_drill VALUES(1)");
      world_.run_for(kPreferenceThinkTime);
    }
    const bool has_moved = world_.leader() == target_;
    commit(stream);
    expect("preferred leader cost a request", stream.error.empty(),
           "a transaction failed: " + stream.error);
    return has_moved;
  }

  // No other leader can continue a stream with a TEMP table, or a transaction without a record.
  bool outlast_transaction() {
    if (!prefer({target_})) return false;
    Stream stream = open_stream();
    if (rng_.chance(1, 3)) {
      transact(stream, kPreferenceLongWork, true);
      return expect_lead({});
    }
    run_sql(stream, "CREATE TEMP TABLE scratch(v)");
    // In half of the scenes, the transfer is due while the stream has no transaction.
    const Duration idle = rng_.chance(1, 2) ? kPreferenceLongWork - seconds(1) : Duration::zero();
    world_.run_for(idle);
    run_sql(stream, "INSERT INTO scratch VALUES(1)");
    transact(stream, kPreferenceLongWork - idle);
    return expect_lead({});
  }

  // A transaction that the next leader can repeat does not delay the transfer.
  bool move_transaction() {
    if (!prefer({target_})) return false;
    Stream stream = open_stream();
    const bool has_moved = transact(stream, kPreferredAfter + kPreferredWithin);
    return expect("preferred leader does not lead", has_moved,
                  name_of(target_) + " waits for a transaction that it could continue");
  }

  // A transaction that another write has passed must not commit with the time from before its
  // stall.
  bool move_stalled_transaction() {
    constexpr std::string_view kStamp = "UPDATE stalled SET {} = 1000 * unixepoch('subsec')";
    if (!execute("CREATE TABLE IF NOT EXISTS stalled AS SELECT 0 AS slow, 0 AS fast")) return false;
    Stream stream = open_stream();
    run_sql(stream, "BEGIN");
    run_sql(stream, fmt::format(kStamp, "slow"));
    world_.run_for(swarm_.node.streams.idle_timeout + seconds(1));
    const SimClock& clock_of_leader = world_.machine(leader()).clock();
    const WallTime sent = clock_of_leader.wall();
    if (!execute(fmt::format(kStamp, "fast"))) return false;
    const WallTime done = clock_of_leader.wall();
    run_sql(stream, "SELECT 1");
    const WallTime clock_of_target = world_.machine(target_).clock().wall();
    if (!post(leader(), "/leader?wait", fmt::format(R"({{"id":"{}"}})", name_of(target_))))
      return false;
    commit(stream);
    if (!expect("preferred leader cost a request", stream.error.empty(),
                "a transaction failed: " + stream.error))
      return false;
    const auto response = world_.ask(
        target_,
        http_request(
            "POST", "/db/query?level=linearizable",
            fmt::format(
                R"j(["SELECT iif(slow + 1 >= min(fast, {}), 'new', 'old'), * FROM stalled"])j",
                clock_of_target.unix_ms)));
    if (response) {
      // Two clocks can show the same time in two scenes. The second write then changes nothing.
      const std::uint64_t fast = JsonCheck(response->body).number("/results/0/values/0/2");
      const bool is_current =
          std::cmp_less_equal(sent.unix_ms, fast) && std::cmp_less_equal(fast, done.unix_ms);
      if (std::exchange(last_fast_, fast) == fast && is_current &&
          excluded("equal times in two scenes of the preference drill"))
        return true;
    }
    return expect("transaction differs from plain SQLite",
                  response && JsonCheck(response->body).at("/results/0/values/0/0") == "new",
                  "after a transfer, the later commit has the earlier time: " +
                      (response ? response->body : "timeout"));
  }

  // Gives the leader a step of an upload, as the node of its client does. Returns the error.
  std::string stage(const wire::StagedStep& step) {
    const auto error = std::make_shared<std::optional<std::string>>();
    if (!world_.leader()) return "there is no leader";
    world_.machine(leader()).as_step(
        [error, command = wire::encode_staged(step)](node::Node& node) {
          node.write(command, [error](const Result<node::Answer>& answer) {
            *error = answer ? answer->result.error : answer.error().text;
          });
        });
    world_.run_until([&error] { return error->has_value(); }, kPreferenceResponseBound);
    return error->value_or("no response");
  }

  bool outlast_upload() {
    constexpr std::string_view kName = "0123456789abcdef0123456789abcdef";
    constexpr std::string_view kChunk = "SELECT 1;";
    if (!prefer({target_})) return false;
    std::string error =
        stage(wire::StagedPiece{.load = kName, .bytes = kChunk.size(), .packed = kChunk});
    world_.run_for(kPreferenceLongWork);
    error += stage(wire::StagedPiece{
        .load = kName, .offset = kChunk.size(), .bytes = kChunk.size(), .packed = kChunk});
    error += stage(wire::StagedDrop{kName});
    return expect("preferred leader cost a request", error.empty(), "an upload failed: " + error) &&
           expect_lead({});
  }

  // Each of these three pauses the preference, and returns with the target as a follower.
  bool request_transfer() {
    const std::size_t other = draw_voter_except(target_, leader());
    return post(leader(), "/leader?wait", fmt::format(R"({{"id":"{}"}})", name_of(other)));
  }

  bool cut_off_leader() {
    world_.network().split(std::uint64_t{1} << target_);
    const Machine& machine = world_.machine(target_);
    world_.run_until(
        [&] { return !machine.running() || machine.node().core().role() != raft::Role::leader; },
        seconds(10));
    paused_at_ = world_.now();
    world_.run_until([this] { return world_.leader().has_value(); }, seconds(10));
    world_.network().heal(true);
    return !world_.violations().any();
  }

  bool fail_transfer() {
    if (!expect("preferred leader does not lead",
                world_.run_until([this, before = transfers_] { return transfers_ > before; },
                                 kPreferredAfter + kPreferredWithin),
                name_of(target_) + " is never offered leadership"))
      return false;
    paused_at_ = world_.now();
    world_.crash(target_, {.power = false}, std::nullopt);
    world_.run_for(3 * swarm_.node.raft.election_timeout);
    world_.start_machine(target_);
    return true;
  }

  bool pause_twice() {
    if (!prefer({target_})) return false;
    paused_at_ = world_.now();
    const std::uint64_t cause = rng_.below(3);
    const bool is_paused = cause == 0   ? request_transfer()
                           : cause == 1 ? fail_transfer()
                                        : expect_lead(kPreferredAfter) && cut_off_leader();
    if (!is_paused || !sit_out(kPreferenceFirstPause)) return false;
    paused_at_ = world_.now();
    return request_transfer() && sit_out(2 * kPreferenceFirstPause);
  }

  // In half of the pauses the leader crashes.
  bool sit_out(Duration pause) {
    const auto quiet_for = [&](Duration span) {
      return expect_no_transfer("preferred leader chosen too early",
                                std::max(paused_at_ + span - world_.now(), Duration::zero()),
                                fmt::format("a pause of {} s has begun", pause / seconds(1)));
    };
    if (!quiet_for(pause / 4) || !converge()) return false;
    if (rng_.chance(1, 2) && leader() != target_)
      world_.crash(leader(), {.power = rng_.chance(1, 2)}, seconds(1));
    return quiet_for(on_fast_clock(pause)) && converge() && expect_lead(pause / 5);
  }

  std::size_t target_ = 0;       // The machine that should lead next.
  std::uint64_t transfers_ = 0;  // The TimeoutNow messages to the target.
  std::uint64_t traffic_ = 0;    // Raising it ends the steady writes.
  TimePoint paused_at_{};        // The pause has not begun earlier.
  std::uint64_t last_fast_ = 0;  // The column `fast` after the previous stalled transaction.
};

}  // namespace

void run_preference_drill(World& world) {
  std::make_shared<PreferenceDrill>(world)->run();
}

}  // namespace lockstep::sim
