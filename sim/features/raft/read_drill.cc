#include "sim/features/raft/read_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "sim/clients/drills/drill.h"
#include "sim/clients/requests.h"
#include "sim/machine/util/draws.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// The limits of docs/internals/architecture.md.
constexpr Duration kSilenceUnderLoad = milliseconds(10);
constexpr Duration kSpareVoterWait = milliseconds(1);  // It is added to two round trips.
constexpr Duration kDeadFollowerDelay = milliseconds(5);
// A read that follows another by this much never waits for its round to begin.
constexpr Duration kLoadPauseMin = microseconds(1'200);
constexpr Duration kLoadSpan = milliseconds(80);
constexpr const char* kReadDrillQuery = R"(["SELECT v FROM read_drill"])";
constexpr int kReadDrillRounds = 3;
constexpr Rule kReadFailed{"healthy request failed"};
constexpr Rule kStaleRead{"read served by a stale node"};

class ReadDrill : public Drill {
 public:
  explicit ReadDrill(World& world) : Drill(world, "read drill") {}

  void run() {
    if (!settle() || !execute("CREATE TABLE IF NOT EXISTS read_drill AS SELECT 0 AS v")) return;
    for (int round = 0; round < kReadDrillRounds; ++round)
      for (const auto scene : {&ReadDrill::keep_member_fresh, &ReadDrill::lose_followers,
                               &ReadDrill::outlast_freshness})
        if (!reconnect() || !(this->*scene)()) return;
    if (reconnect() && lose_majority()) restore();
  }

 private:
  struct Read {
    TimePoint sent;
    Duration latency{};
    std::optional<std::string> body = {};

    [[nodiscard]] bool has_rows() const { return body && body->contains(R"("values")"); }
    [[nodiscard]] std::string text() const { return body.value_or("no response"); }
  };
  using Reads = std::shared_ptr<const std::deque<Read>>;

  // A restarted node can apply its whole log before it has heard from the leader.
  bool reconnect() {
    if (!restore()) return false;
    world_.run_for(swarm_.node.raft.election_timeout);
    return converge();
  }

  api::Request query(std::string_view parameters) {
    const char* const path = rng_.chance(1, 2) ? "/db/query" : "/db/request";
    return http_request("POST", fmt::format("{}?{}", path, parameters), kReadDrillQuery);
  }

  // The requests bypass the clients' link, whose delays would blur the times.
  Reads schedule(std::size_t node, const api::Request& request, Duration from, Duration until,
                 Duration pause) {
    const auto reads = std::make_shared<std::deque<Read>>();
    for (Duration at = from; at <= until; at += pause)
      world_.queue().after(at, [&world = world_, reads, node, request] {
        Read& read = reads->emplace_back(world.now());
        world.machine(node).handle(request, [&world, reads, &read](api::Response response) {
          read.latency = world.now() - read.sent;
          read.body = std::move(response.body);
        });
      });
    return reads;
  }

  Reads start_load(Duration pause) {
    return schedule(leader(), http_request("POST", "/db/query?level=linearizable", kReadDrillQuery),
                    {}, kLoadSpan, pause);
  }

  bool expect_served(const Reads& reads, const std::string& what) {
    const auto is_answered = [](const Read& read) { return read.body.has_value(); };
    world_.run_until([&] { return std::ranges::all_of(*reads, is_answered); }, seconds(1));
    const auto failed = std::ranges::find_if_not(*reads, &Read::has_rows);
    return expect(kReadFailed, failed == reads->end(),
                  failed == reads->end() ? "" : what + " got " + failed->text());
  }

  // An upper bound for `span` on any clock, which also covers a late timer and one worker's job.
  [[nodiscard]] Duration with_margin(Duration span) const {
    return span + (span * swarm_.drift_ppm_max * 3 / 1'000'000) + microseconds(300) +
           swarm_.lanes.start_delay_max + swarm_.lanes.work_max;
  }

  std::size_t draw_member() {
    return swarm_.learner && rng_.chance(1, 2) ? swarm_.nodes : draw_follower();
  }

  // On a read replica, `auto` means `none`.
  std::string local_level(std::size_t member) {
    return member == swarm_.nodes && rng_.chance(2, 3) ? "level=auto" : "level=none";
  }

  bool keep_member_fresh() {
    const Duration pause = draw_between(rng_, kLoadPauseMin, milliseconds(one_of(rng_, {10, 20})));
    const Duration delay = swarm_.network.delay_max;
    const std::size_t member = draw_member();
    const std::string parameters =
        fmt::format("{}&freshness={}ns", local_level(member),
                    with_margin(std::max(pause, kSilenceUnderLoad) + delay).count());
    const Reads load = start_load(pause);
    const Reads probes =
        schedule(member, query(parameters), with_margin(delay), kLoadSpan, microseconds(1'700));
    if (rng_.chance(1, 3)) {
      world_.run_for(draw_between(rng_, {}, kLoadSpan / 2));
      if (!write()) return false;
    }
    world_.run_for(kLoadSpan);
    return expect_served(load, "a linearizable read") &&
           expect_served(probes, fmt::format("with a linearizable read every {} us, {} on {}",
                                             pause / microseconds(1), parameters, name_of(member)));
  }

  // Returns the bits of this many voters other than the leader.
  std::uint64_t draw_voters(std::size_t count) {
    std::uint64_t voters = 0;
    while (count > 0) {
      const std::uint64_t bit = std::uint64_t{1} << draw_voting_follower();
      if ((voters & bit) == 0) --count;
      voters |= bit;
    }
    return voters;
  }

  void fail_followers() {
    const std::uint64_t victims = draw_voters(rng_.between(1, (swarm_.nodes - 1) / 2));
    if (rng_.chance(1, 2)) return world_.network().split(victims);
    for (std::size_t i = 0; i < swarm_.nodes; ++i)
      if (((victims >> i) & 1U) != 0) world_.crash(i, {}, std::nullopt);
  }

  bool lose_followers() {
    const Duration pause = draw_between(rng_, kLoadPauseMin, milliseconds(4));
    const Reads load = start_load(pause);
    world_.run_for(draw_between(rng_, milliseconds(10), milliseconds(30)));
    const TimePoint failed_at = world_.now();
    fail_followers();
    world_.run_for(kLoadSpan);
    if (!expect_served(load, "with a majority, a linearizable read")) return false;
    world_.network().heal(false);

    const Duration round_trip = 2 * swarm_.network.delay_max;
    const Duration usual = with_margin(round_trip);
    const Duration delayed =
        usual + with_margin(std::min((2 * round_trip) + kSpareVoterWait, kDeadFollowerDelay));
    return std::ranges::all_of(*load, [&](const Read& read) {
      const Duration since = read.sent - failed_at;
      const bool meets_failure = since >= -usual && since <= round_trip + pause + delayed;
      const Duration bound = meets_failure ? delayed : usual;
      return expect("healthy request delayed", read.latency <= bound,
                    fmt::format("a linearizable read that began {} us after the failure of a "
                                "minority took {} us; expected at most {} us",
                                since / microseconds(1), read.latency / microseconds(1),
                                bound / microseconds(1)));
    });
  }

  // The leader keeps the read replica, and as many voters as are one short of a majority.
  bool lose_majority() {
    const Reads load = start_load(draw_between(rng_, kLoadPauseMin, milliseconds(4)));
    world_.run_for(milliseconds(20));
    const TimePoint cut_at = world_.now();
    world_.network().split(draw_voters((swarm_.nodes + 1) / 2));
    world_.run_for(kLoadSpan);
    const bool has_served = std::ranges::any_of(
        *load, [cut_at](const Read& read) { return read.sent > cut_at && read.has_rows(); });
    world_.network().heal(false);
    return expect("read without quorum confirmation", !has_served,
                  "a leader that is cut off from a majority served a linearizable read");
  }

  bool write() { return execute(fmt::format("UPDATE read_drill SET v = {}", ++value_)); }

  // An empty `value` stands for a refusal.
  bool expect_read(std::size_t node, const std::string& parameters, std::optional<int> value,
                   std::string_view situation) {
    const auto response = world_.ask(node, query(parameters));
    const std::string body = response ? response->body : "no response";
    const JsonCheck json(body);
    const bool holds = value ? json.at("/results/0/values/0/0") == std::to_string(*value)
                             : json.at("/error") == "stale read";
    return expect(body.contains(R"("values")") ? kStaleRead : kReadFailed, holds,
                  fmt::format("{} {}, and {} got {}; expected {}", name_of(node), situation,
                              parameters, body, value ? std::to_string(*value) : "a refusal"));
  }

  // A member misses a write, because it is cut off or applies nothing.
  bool outlast_freshness() {
    const std::size_t member = draw_member();
    const bool is_cut_off = rng_.chance(1, 2);
    const int old_value = value_;
    const TimePoint began = world_.now();
    if (is_cut_off)
      world_.network().split(std::uint64_t{1} << member);
    else
      world_.machine(member).hold_applier(true);
    if (!write()) return false;
    // By then a connected member knows that the write has committed.
    const Duration heartbeat =
        with_margin(swarm_.node.raft.heartbeat_interval + swarm_.network.delay_max);
    const Duration stale_for = 2 * heartbeat + milliseconds(rng_.below(300));
    world_.run_for(2 * heartbeat + with_margin(stale_for));

    const auto bounded = [&](Duration bound, bool is_strict) {
      return fmt::format("{}&freshness={}ns{}", local_level(member), bound.count(),
                         is_strict ? "&freshness_strict" : "");
    };
    const char* const situation = is_cut_off ? "is cut off" : "applies nothing";
    const Duration ample = with_margin(world_.now() - began + heartbeat + milliseconds(20));
    const bool is_right =
        expect_read(member, bounded(stale_for, true), std::nullopt, situation) &&
        expect_read(member, bounded(stale_for, false),
                    is_cut_off ? std::nullopt : std::optional(old_value), situation) &&
        expect_read(member, bounded(ample, rng_.chance(1, 2)), old_value, situation) &&
        expect_read(leader(), "level=none&freshness=1ns&freshness_strict", value_, "leads") &&
        (is_cut_off || member == swarm_.nodes ||
         expect_read(member, "level=auto&freshness=1ns&freshness_strict", value_, "is a voter"));
    world_.network().heal(false);
    world_.machine(member).hold_applier(false);
    return is_right;
  }

  int value_ = 0;  // Of the latest write.
};

}  // namespace

// The leader spares voters only if a round takes at most 2 ms.
void add_read_drill(Rng rng, Swarm& swarm) {
  swarm.drills.emplace("read_drill");
  swarm.learner = rng.chance(3, 4);
  if (rng.chance(3, 4)) swarm.network.delay_max = microseconds(rng.between(200, 1'200));
}

void run_read_drill(World& world) {
  ReadDrill(world).run();
}

}  // namespace lockstep::sim
