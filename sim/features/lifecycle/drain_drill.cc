#include "sim/features/lifecycle/drain_drill.h"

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

#include "sim/clients/answer.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/requests.h"
#include "sim/world/world.h"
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
constexpr Duration kDrainSignalSkew = milliseconds(40);
constexpr std::uint64_t kDrainQueuedWrites = 5;
constexpr std::uint64_t kDrainQueuedBytesMax = 1'000;  // What one of them takes in the queue.

class DrainDrill : public Drill {
 public:
  explicit DrainDrill(World& world) : Drill(world, "drain drill") {}

  void run() {
    if (!settle() || !execute("CREATE TABLE IF NOT EXISTS drain_drill(v)")) return;
    if (!converge() || !stop_in_transaction() || !settle() || !begin_transaction_in_stop() ||
        !settle())
      return;
    if (!converge() || !stop_in_slow_read() || !stop_in_slow_write() || swarm_.nodes < 3) return;
    if (stop_in_snapshot_install()) stop_all_but_one_first();
  }

  void clean_up() {
    world_.network().heal(true);
    restore();
  }

 private:
  // A Hrana stream. It sends nothing after its first error.
  struct Stream {
    std::size_t entry = 0;       // The node through which it began.
    std::string baton = "null";  // As JSON.
    std::string error = {};
    std::int64_t rows = 0;
  };

  // Returns how many rows have this value, or nothing if the read fails.
  std::optional<std::int64_t> count_rows(std::int64_t value) {
    const std::string sql = fmt::format("SELECT count(*) FROM drain_drill WHERE v = {}", value);
    auto response =
        world_.ask(leader(), http_request("POST", "/db/query?level=strong", "[\"" + sql + "\"]"));
    if (!response) return std::nullopt;
    const Answer answer = read_answer({Fate::answered, std::move(*response)});
    if (answer.results.empty() || answer.results.front().rows.empty()) return std::nullopt;
    return to_integer(answer.results.front().rows.front().at(0));
  }

  bool expect_rows(PlacedRule rule, std::int64_t value, std::int64_t acknowledged) {
    const auto found = count_rows(value);
    if (!found) return expect("healthy request failed", false, "the rows cannot be counted");
    return expect(rule, *found == acknowledged,
                  fmt::format("{} rows were acknowledged during a stop, but {} are stored",
                              acknowledged, *found));
  }

  // A node that has closed its port already refuses the connection.
  bool signal(std::size_t target) {
    stopping_ = target;
    exited_at_.reset();
    if (!begin_stop(target, false)) return false;
    const auto response = world_.ask(target, http_request("GET", "/readyz"), seconds(1));
    return expect("node readiness is wrong", !response || response->status == 503,
                  name_of(target) + " is ready after SIGTERM");
  }

  // A request for a stream of a node that has exited takes seconds to fail, and that time is not
  // part of the stop. So this notes the exit while it waits for the response.
  std::optional<api::Response> ask_and_note_exit(std::size_t via, api::Request request) {
    const auto exchange = std::make_shared<std::optional<Exchange>>();
    world_.clients().send(via, std::move(request), kDrainResponseBound,
                          [exchange](Exchange got) { *exchange = std::move(got); });
    world_.run_until(
        [&] {
          if (stopping_ && !exited_at_ && !world_.machine(*stopping_).alive())
            exited_at_ = world_.now();
          return exchange->has_value();
        },
        kDrainResponseBound + milliseconds(1));
    Exchange result = exchange->value_or(Exchange{});
    if (!exchange->has_value() || result.fate != Fate::answered) return std::nullopt;
    return std::move(result.response);
  }

  // Like a load balancer, it avoids a node that has closed its port.
  void send(Stream& stream, const std::string& request) {
    if (!stream.error.empty()) return;
    const std::size_t via = world_.machine(stream.entry).listening()
                                ? stream.entry
                                : (stream.entry + 1) % world_.size();
    const std::string body =
        fmt::format(R"({{"baton":{},"requests":[{}]}})", stream.baton, request);
    const auto response = ask_and_note_exit(via, http_request("POST", "/v2/pipeline", body));
    if (!response) {
      stream.error = "no response";
      return;
    }
    const JsonCheck json(response->body);
    if (response->status != 200 || json.at("/results/0/type") != "ok")
      stream.error = fmt::format("{} {}", response->status, response->body);
    stream.baton = '"' + json.at("/baton") + '"';
  }

  void run_sql(Stream& stream, std::string_view sql) {
    send(stream, fmt::format(R"({{"type":"execute","stmt":{{"sql":"{}"}}}})", sql));
  }
  void read(Stream& stream) { run_sql(stream, "SELECT count(*) FROM drain_drill"); }
  void insert(Stream& stream) {
    run_sql(stream, fmt::format("INSERT INTO drain_drill VALUES({})", value_));
    ++stream.rows;
  }
  void close(Stream& stream) { send(stream, R"({"type":"close"})"); }

  bool has_begun(const Stream& stream) {
    return expect("healthy request failed", stream.error.empty(),
                  "a transaction cannot begin: " + stream.error);
  }

  bool commit(Stream& stream, std::size_t target, TimePoint signalled) {
    run_sql(stream, "COMMIT");
    return expect("planned stop failed a request", stream.error.empty(),
                  fmt::format("a transaction of {} failed within {} ms of the SIGTERM of {}: {}",
                              name_of(stream.entry), (world_.now() - signalled) / milliseconds(1),
                              name_of(target), stream.error));
  }

  Stream begin_reader(std::size_t entry) {
    Stream reader{.entry = entry};
    run_sql(reader, "BEGIN");
    read(reader);
    return reader;
  }

  // A stream with a TEMP table cannot be continued by another leader.
  Stream begin_writer(std::size_t entry, bool has_temp_table) {
    ++value_;
    Stream writer{.entry = entry};
    if (has_temp_table) run_sql(writer, "CREATE TEMP TABLE scratch(v)");
    run_sql(writer, "BEGIN");
    insert(writer);
    return writer;
  }

  bool stop_in_transaction() {
    const std::size_t entry = rng_.below(world_.size());
    const std::size_t target = rng_.chance(1, 2) ? entry : leader();
    Stream writer = begin_writer(entry, rng_.chance(1, 2));
    if (!has_begun(writer)) return false;
    const std::uint64_t client = rng_.below(4);
    const bool commits = client >= 2;
    const bool is_done = commits       ? commit_in_stop(writer, target)
                         : client == 0 ? fall_silent_in_stop(target)
                                       : outlast_stop(writer, target);
    close(writer);
    return is_done && restore() &&
           expect_rows("commit not applied exactly once", value_, commits ? writer.rows : 0);
  }

  bool commit_in_stop(Stream& writer, std::size_t target) {
    const TimePoint began = world_.now();
    const TimePoint end = began + milliseconds(rng_.below(7'000));
    if (!signal(target)) return false;
    while (writer.error.empty() && world_.now() < end) {
      world_.run_for(kDrainThinkTime);
      insert(writer);
    }
    return commit(writer, target, began) && await_exit_within(target, began, world_.now() - began);
  }

  bool fall_silent_in_stop(std::size_t target) {
    const TimePoint began = world_.now();
    return signal(target) && await_exit_within(target, began, kDrainIdleLimit);
  }

  // The waits before and after the transfer of leadership share one limit.
  bool outlast_stop(Stream& writer, std::size_t target) {
    Stream reader = begin_reader(target);
    const TimePoint began = world_.now();
    if (!has_begun(reader) || !signal(target)) return false;
    while (world_.machine(target).alive() && world_.now() < began + 2 * kDrainTransactionsLimit &&
           !world_.violations().any()) {
      insert(writer);
      read(reader);
      world_.run_for(kDrainThinkTime);
    }
    close(reader);
    return await_exit_within(target, began, kDrainTransactionsLimit + kDrainThinkTime);
  }

  // A transaction that begins during the wait for an older one does not delay the exit. A follower
  // leaves it to the leader, where it goes on.
  bool begin_transaction_in_stop() {
    const std::size_t target = rng_.below(world_.size());
    const Machine& machine = world_.machine(target);
    Stream reader = begin_reader(target);
    const TimePoint began = world_.now();
    if (!has_begun(reader) || !signal(target)) return false;
    while (world_.now() < began + swarm_.life.shutdown_delay + seconds(1)) {
      world_.run_for(kDrainThinkTime);
      read(reader);
    }
    const bool must_commit = machine.listening() && world_.leader().value_or(target) != target;
    Stream writer = begin_writer(target, false);
    close(reader);
    const TimePoint released = world_.now();
    while (machine.alive() && world_.now() < began + kDrainTransactionsLimit &&
           !world_.violations().any()) {
      world_.run_for(kDrainThinkTime);
      insert(writer);
    }
    if (!await_exit_within(target, began, released - began + kDrainThinkTime)) return false;
    if (must_commit && !commit(writer, target, began)) return false;
    close(writer);
    return restore() &&
           expect_rows("commit not applied exactly once", value_, must_commit ? writer.rows : 0);
  }

  bool await_exit_within(std::size_t target, TimePoint began, Duration needed) {
    const Machine& machine = world_.machine(target);
    // A clock may run 5 % slow.
    const Duration limit = (swarm_.life.shutdown_delay + needed) * 21 / 20 + kDrainOtherSteps;
    const bool is_late = exited_at_.value_or(world_.now()) > began + limit;
    world_.run_until([&machine] { return !machine.alive(); },
                     std::max(began + limit - world_.now(), Duration::zero()));
    return expect("graceful stop too slow", !is_late && !machine.alive(),
                  fmt::format("{} has taken {} ms to stop, although its transactions "
                              "justify a wait of only {} ms",
                              machine.name(),
                              (exited_at_.value_or(world_.now()) - began) / milliseconds(1),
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
    Subscription watching = world_.on_frame.subscribe(watch);
    world_.machine(target).stall(env::LaneKind::read, milliseconds(rng_.between(300, 800)));
    const auto has_responded = stop_in_request(
        via, target,
        http_request("POST", "/db/query?level=weak", R"(["SELECT count(*) FROM drain_drill"])"));
    watching.reset();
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

  // Returns how many writes the node has accepted. Its queue may be full.
  std::int64_t queue_writes(std::size_t number, std::uint64_t count) {
    const api::Request request =
        http_request("POST", "/db/execute?queue&noleader",
                     fmt::format(R"j(["INSERT INTO drain_drill VALUES({})"])j", ++value_));
    const auto room = std::min({count, swarm_.write_queue.capacity,
                                swarm_.write_queue.bytes_max / kDrainQueuedBytesMax + 1});
    std::int64_t accepted = 0;
    for (std::uint64_t i = 0; i < room; ++i) {
      const auto response = world_.ask(number, request, kDrainResponseBound);
      if (!response || response->status != 200) break;
      ++accepted;
    }
    return accepted;
  }

  // The node closes its database, and must reopen it for its queue and for the rest of its delay.
  bool stop_in_snapshot_install() {
    const std::size_t target = draw_follower();
    const Machine& machine = world_.machine(target);
    const Duration delay = swarm_.life.shutdown_delay;
    if (!leave_behind(target)) return false;
    const bool has_queue = delay == Duration::zero() || rng_.chance(1, 2);
    const std::int64_t accepted = queue_writes(target, has_queue ? kDrainQueuedWrites : 0);
    world_.network().heal(true);
    if (has_queue) {
      // The leader commits nothing for a while, so the writes stay in the queue.
      if (const auto led_by = world_.leader())
        world_.machine(*led_by).stall(env::LaneKind::log, milliseconds(rng_.between(100, 1'500)));
      world_.run_until([&machine] { return !machine.running(); }, milliseconds(rng_.below(300)));
    }
    if (!signal(target)) return false;
    world_.run_for(delay * 3 / 4);
    const bool serves = world_.run_until(
        [&machine] { return machine.running() || !machine.listening(); }, delay / 8);
    if (delay > Duration::zero() &&
        !expect("graceful stop cut a request", serves,
                machine.name() + " keeps its database closed during -shutdown-delay"))
      return false;
    return await_exit(target) && restore() && expect_rows("queued write lost", value_, accepted);
  }

  // The other nodes must keep a quorum for the queue of the node that gets its signal last.
  void stop_all_but_one_first() {
    if (swarm_.life.shutdown_delay > Duration::zero() ||
        longest_round(swarm_) + kDrainSignalSkew >= kDrillQuietPeriod || !settle())
      return;
    const std::size_t last = draw_follower();
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (i != last) world_.stop(i, false, std::nullopt);
    world_.run_for(kDrainSignalSkew - milliseconds(5));
    const std::int64_t accepted = queue_writes(last, 1);
    if (!begin_stop(last, false)) return;
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (!await_exit(i)) return;
    if (restore()) expect_rows("queued write lost", value_, accepted);
  }

  std::int64_t value_ = 0;
  std::optional<std::size_t> stopping_;  // The node that got the latest signal.
  std::optional<TimePoint> exited_at_;   // When a stream's request first saw that it had exited.
};

}  // namespace

void run_drain_drill(World& world) {
  DrainDrill drill(world);
  drill.run();
  drill.clean_up();
}

}  // namespace lockstep::sim
