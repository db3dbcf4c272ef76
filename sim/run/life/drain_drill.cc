#include "sim/run/life/drain_drill.h"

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

#include "sim/clients/admin/probe.h"
#include "sim/clients/answer.h"
#include "sim/machine/util/excluded.h"
#include "sim/run/life/drill.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

// The limits of the manual.
constexpr Duration kDrainTransactionsLimit = seconds(10);
constexpr Duration kDrainIdleLimit = seconds(2);
// The steps that wait for no transaction take less than this in a healthy cluster.
constexpr Duration kDrainOtherSteps = milliseconds(2'500);
constexpr Duration kDrainThinkTime = milliseconds(600);
constexpr Duration kDrainResponseBound = seconds(30);
constexpr Duration kDrainQueueInterval = milliseconds(20);
constexpr int kDrainQueuedWrites = 10;

class DrainDrill : public Drill {
 public:
  explicit DrainDrill(World& world) : Drill(world, "drain drill") {}

  void run() {
    // A stopped node may be away for longer than a reap timeout.
    if (reaps() || !settle() || !execute("CREATE TABLE IF NOT EXISTS drain_drill(v)")) return;
    const node::StreamOptions& streams = swarm_.node.streams;
    const bool allows_pauses = streams.idle_timeout == node::StreamOptions().idle_timeout;
    if (allows_pauses && !(converge() && stop_in_transaction())) return;
    if (!converge() || !stop_in_slow_read() || !stop_in_slow_write()) return;
    if (swarm_.nodes >= 3) stop_in_snapshot_install();
  }

  void clean_up() {
    world_.network().heal(true);
    restore();
  }

 private:
  enum class Client : std::uint8_t { commits, falls_silent, never_ends };

  // Returns how many rows have this value, or nothing if the drill must end.
  std::optional<std::int64_t> count_rows(std::int64_t value) {
    const std::string sql = fmt::format("SELECT count(*) FROM drain_drill WHERE v = {}", value);
    auto response =
        world_.ask(leader(), http_request("POST", "/db/query?level=strong", "[\"" + sql + "\"]"));
    if (!response) return std::nullopt;
    const Answer answer = read_answer({Fate::answered, std::move(*response)});
    if (answer.results.empty() || answer.results.front().rows.empty()) return std::nullopt;
    return to_integer(answer.results.front().rows.front().at(0));
  }

  bool expect_rows(Rule rule, std::int64_t value, std::int64_t acknowledged) {
    const auto found = count_rows(value);
    if (!found && excluded("drills whose last read fails")) return false;
    return expect(rule, *found == acknowledged,
                  fmt::format("{} rows were acknowledged during a stop, but {} are stored",
                              acknowledged, *found));
  }

  // A node that has closed its port already refuses the connection.
  bool signal(std::size_t target) {
    if (!begin_stop(target, false)) return false;
    const auto response = world_.ask(target, http_request("GET", "/readyz"), seconds(1));
    return expect("node readiness is wrong", !response || response->status == 503,
                  name_of(target) + " is ready after SIGTERM");
  }

  // Returns the error, or "". Like a load balancer, it avoids a node that has closed its port.
  std::string send_on_stream(std::size_t owner, const std::string& request) {
    const std::size_t via = world_.machine(owner).listening() ? owner : (owner + 1) % world_.size();
    const std::string body = fmt::format(R"({{"baton":{},"requests":[{}]}})", baton_, request);
    const auto response =
        world_.ask(via, http_request("POST", "/v2/pipeline", body), kDrainResponseBound);
    if (!response) return "no response";
    const JsonCheck json(response->body);
    if (response->status != 200 || json.at("/results/0/type") != "ok") return response->body;
    baton_ = '"' + json.at("/baton") + '"';
    return "";
  }

  std::string execute_on_stream(std::size_t owner, std::string_view sql) {
    return send_on_stream(owner, fmt::format(R"({{"type":"execute","stmt":{{"sql":"{}"}}}})", sql));
  }

  bool stop_in_transaction() {
    const std::size_t owner = rng_.below(world_.size());
    const std::size_t target = rng_.chance(1, 2) ? owner : leader();
    const auto client = rng_.chance(1, 2) ? Client::commits : Client(rng_.between(1, 2));
    const std::string insert = fmt::format("INSERT INTO drain_drill VALUES({})", ++value_);
    baton_ = "null";
    // A transaction with a TEMP table cannot be repeated on another leader.
    std::string error = execute_on_stream(owner, "BEGIN");
    if (error.empty() && rng_.chance(1, 2))
      error = execute_on_stream(owner, "CREATE TEMP TABLE scratch(v)");
    if (error.empty()) error = execute_on_stream(owner, insert);
    if (!expect("healthy request failed", error.empty(), "a transaction cannot begin: " + error))
      return false;

    const TimePoint began = world_.now();
    const Duration span = client == Client::commits        ? milliseconds(rng_.below(7'000))
                          : client == Client::falls_silent ? Duration::zero()
                                                           : 2 * kDrainTransactionsLimit;
    if (!signal(target)) return false;
    const Machine& machine = world_.machine(target);
    std::int64_t rows = 1;
    for (; error.empty() && world_.now() < began + span; ++rows) {
      if (client == Client::never_ends && !machine.alive()) break;
      error = execute_on_stream(owner, insert);
      world_.run_for(std::min<Duration>(kDrainThinkTime, span));
    }
    if (client == Client::commits) {
      if (error.empty()) error = execute_on_stream(owner, "COMMIT");
      if (!expect("planned stop failed a request", error.empty(),
                  fmt::format("a transaction of {} failed {} ms after the SIGTERM of {}: {}",
                              name_of(owner), (world_.now() - began) / milliseconds(1),
                              name_of(target), error)))
        return false;
    }
    const Duration needed = client == Client::commits        ? world_.now() - began
                            : client == Client::falls_silent ? kDrainIdleLimit
                                                             : kDrainTransactionsLimit;
    if (!await_exit_within(target, began, needed)) return false;
    send_on_stream(owner, R"({"type":"close"})");
    return restore() &&
           expect_rows("commit not applied exactly once", value_,
                       client == Client::commits ? rows : 0) &&
           settle();
  }

  bool await_exit_within(std::size_t target, TimePoint began, Duration needed) {
    const Machine& machine = world_.machine(target);
    // A clock may run 5 % slow.
    const Duration limit = (swarm_.life.shutdown_delay + needed) * 21 / 20 + kDrainOtherSteps;
    world_.run_until([&machine] { return !machine.alive(); },
                     std::max(began + limit - world_.now(), Duration::zero()));
    return expect("graceful stop too slow", !machine.alive(),
                  fmt::format("{} still runs {} ms after SIGTERM, although its transaction "
                              "justifies a wait of only {} ms",
                              machine.name(), (world_.now() - began) / milliseconds(1),
                              needed / milliseconds(1))) &&
           await_exit(target);
  }

  // Sends a request, stops `target` once that has arrived, and returns whether `via` responded.
  std::optional<bool> stop_in_request(std::size_t via, std::size_t target, api::Request request) {
    const auto has_responded = std::make_shared<bool>(false);
    const auto is_over = std::make_shared<bool>(false);
    world_.clients().send(
        via, std::move(request), kDrainResponseBound,
        [is_over](const Exchange&) { *is_over = true; },
        [has_responded](const api::Response&) { *has_responded = true; });
    world_.run_for(milliseconds(5) + 2 * swarm_.network.delay_max);
    if (!signal(target) || !await_exit(target)) return std::nullopt;
    world_.run_until([&] { return *is_over; }, kDrainResponseBound);
    return *has_responded;
  }

  // The leader has 1 s for the requests of clients and of peers. A peer may repeat a read on the
  // next leader, so the drill looks for the reply on the network.
  bool stop_in_slow_read() {
    const std::size_t target = leader();
    const std::size_t via = rng_.below(world_.size());
    std::optional<std::uint64_t> unanswered;
    bool is_forwarded = false;
    const auto watch = [&](std::string_view bytes) {
      const auto frame = wire::decode_frame(bytes);
      if (!frame) return;
      const auto* request = std::get_if<wire::Forward>(&frame->body);
      if (request != nullptr && frame->to.value == name_of(target) &&
          !std::exchange(is_forwarded, true))
        unanswered = request->id;
      const auto* reply = std::get_if<wire::ForwardReply>(&frame->body);
      if (reply != nullptr && frame->from.value == name_of(target) && reply->id == unanswered &&
          reply->status != wire::kStillRunning)
        unanswered.reset();
    };
    auto before = std::exchange(world_.on_frame, watch);
    world_.machine(target).stall(env::LaneKind::read, milliseconds(rng_.between(300, 800)));
    const auto has_responded = stop_in_request(
        via, target,
        http_request("POST", "/db/query?level=weak", R"(["SELECT count(*) FROM drain_drill"])"));
    world_.on_frame = std::move(before);
    return has_responded &&
           expect("graceful stop cut a request", *has_responded && !unanswered,
                  fmt::format("{} exited without responding to a read of less than 1 s that was "
                              "sent to {}",
                              name_of(target), name_of(via))) &&
           restore() && settle();
  }

  // A write that waits for the leader gets up to 10 s, and with a delay every request does.
  bool stop_in_slow_write() {
    const std::size_t target = rng_.below(world_.size());
    const bool may_be_long = target != leader() || swarm_.life.shutdown_delay > Duration::zero();
    const Duration span = milliseconds(rng_.between(100, may_be_long ? 4'000 : 700));
    world_.machine(leader()).stall(env::LaneKind::apply, span);
    const auto has_responded = stop_in_request(
        target, target,
        http_request("POST", "/db/execute", R"j(["INSERT INTO drain_drill VALUES(0)"])j"));
    return has_responded &&
           expect("graceful stop cut a request", *has_responded,
                  fmt::format("{} exited without responding to a write that took {} ms",
                              name_of(target), span / milliseconds(1))) &&
           restore();
  }

  // The node closes its database with writes in its queue, and must reopen it for them.
  bool stop_in_snapshot_install() {
    const std::size_t target = draw_follower();
    if (!leave_behind(target)) return false;
    const api::Request request =
        http_request("POST", "/db/execute?queue&noleader",
                     fmt::format(R"j(["INSERT INTO drain_drill VALUES({})"])j", ++value_));
    std::int64_t accepted = 0;
    for (int i = 0; i < kDrainQueuedWrites; ++i) {
      const auto response = world_.ask(target, request);
      if (!response) return false;
      if (response->status != 200) break;  // The queue is full.
      ++accepted;
      world_.run_for(kDrainQueueInterval);
    }
    world_.network().heal(true);
    // The leader commits nothing for a while, so the writes stay in the queue.
    if (const auto led_by = world_.leader())
      world_.machine(*led_by).stall(env::LaneKind::log, milliseconds(rng_.between(100, 1'500)));
    const Machine& machine = world_.machine(target);
    world_.run_until([&machine] { return !machine.running(); }, milliseconds(rng_.below(300)));
    return signal(target) && await_exit(target) && restore() &&
           expect_rows("queued write lost", value_, accepted);
  }

  std::string baton_;  // As JSON.
  std::int64_t value_ = 0;
};

}  // namespace

void run_drain_drill(World& world) {
  const Swarm& swarm = world.swarm();
  // Workers that are preempted for long leave no step with a bound.
  const bool is_prompt = swarm.lanes.pauses_per_1k == 0 || swarm.lanes.pause_max <= milliseconds(1);
  if (!admits_drills(world) || !swarm.tunables.empty() || !is_prompt) return;
  DrainDrill drill(world);
  drill.run();
  drill.clean_up();
}

}  // namespace lockstep::sim
