#include "sim/features/loads/last_load.h"

#include <fmt/format.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "sim/clients/answer.h"
#include "sim/clients/final/finale.h"
#include "sim/clients/final/healed_requests.h"
#include "sim/clients/workload.h"
#include "sim/features/changes/change_client.h"
#include "sim/features/changes/changes.h"
#include "sim/features/loads/loader.h"
#include "sim/oracles/integrity.h"
#include "sql/backup/origin.h"
#include "sql/executor.h"
#include "sql/load_errors.h"
#include "sql/restore/uploads.h"
#include "wire/command.h"
#include "wire/frames.h"
#include "wire/staged_file.h"

namespace lockstep::sim {
namespace {

constexpr Duration kLastLoadBound = seconds(90);
constexpr Duration kLoadBound = seconds(120);
constexpr Duration kFullDiskSpan = seconds(2);
constexpr Rule kRule{"restore outcome contradicts response"};

enum class Told : std::uint8_t { loaded, refused, nothing };

Told told_by(const Exchange& exchange) {
  if (exchange.fate != Fate::answered) return Told::nothing;
  // 200 with an error says that it may happen yet.
  if (exchange.response.status == 200)
    return exchange.response.body.find("error") == std::string::npos ? Told::loaded : Told::nothing;
  return exchange.response.body.find("abandoned") == std::string::npos ? Told::refused
                                                                       : Told::nothing;
}

// Whether the table is there that was made behind the copy; nothing: no answer.
std::optional<bool> has_newer_table(World& world, std::size_t machine) {
  constexpr char kSql[] = "SELECT count(*) FROM sqlite_schema WHERE name='behind_the_copy'";
  auto response = world.ask(machine, dump_request(kSql, check::Level::none));
  if (!response || response->status != 200) return std::nullopt;
  const Answer answer = read_answer({.fate = Fate::answered, .response = std::move(*response)});
  return answer.results.at(0).rows.at(0).at(0) == "1";
}

bool make_newer_table(World& world) {
  const api::Request request{.method = "POST",
                             .target = "/db/execute",
                             .headers = {{"content-type", "application/json"}},
                             .body = R"j(["CREATE TABLE IF NOT EXISTS behind_the_copy(v)"])j"};
  return insist_at_leader(world, request).has_value();
}

// The tags of the rows that are inserted with an idempotency key.
constexpr int kInTheCopy = -1;
constexpr int kBehindTheCopy = -2;
constexpr int kBeforeForeignLoad = -3;

api::Request keyed_write(int tag) {
  return {.method = "POST",
          .target = "/db/execute?timeout=2s",
          .headers = {{"content-type", "application/json"},
                      {"idempotency-key", fmt::format("across the load {}", tag)}},
          .body = fmt::format(R"j(["INSERT INTO noise(tag) VALUES({})"])j", tag)};
}

// The result of a request with one statement, if it has succeeded.
std::optional<Answer> done_by_leader(World& world, const api::Request& request) {
  auto response = insist_at_leader(world, request);
  if (!response) return std::nullopt;
  return read_answer({.fate = Fate::answered, .response = std::move(*response)});
}

// Sends a write again, twice. Returns the number of its rows if it was acknowledged.
std::optional<int> rows_after_replay(World& world, int tag) {
  for (int i = 0; i < 2; ++i)
    if (!done_by_leader(world, keyed_write(tag))) return std::nullopt;
  const std::string sql = fmt::format("SELECT count(*) FROM noise WHERE tag = {}", tag);
  const auto count = done_by_leader(world, dump_request(sql, check::Level::linearizable));
  if (!count) return std::nullopt;
  return std::stoi(count->results.front().rows.at(0).at(0).value_or("0"));
}

// Whether or not the rewind has undone the write, a replay leaves exactly one row.
void judge_replay(World& world, int tag) {
  constexpr Rule kTwice{"idempotent request executed twice"};
  constexpr Rule kLost{"acknowledged row lost"};
  const auto rows = rows_after_replay(world, tag);
  if (!rows) return;
  world.violations().judged(kTwice);
  world.violations().judged(kLost);
  if (*rows == 1) return;
  world.violations().report(
      world.now(), *rows == 0 ? kLost : kTwice,
      fmt::format("an INSERT from {} the backup was sent again with its idempotency key after a "
                  "load of that backup, and acknowledged, but the table has {} such rows",
                  tag == kInTheCopy ? "before" : "after", *rows));
}

// A load of another cluster's file keeps the keys. `file` passes for one, because it gets another
// stamp and a rewind has undone its newest keyed write.
void judge_foreign_load(World& world, std::string file) {
  sql::write_origin(file, {.cluster = {.high = 1, .low = 1}});
  if (!done_by_leader(world, keyed_write(kBeforeForeignLoad)) || !world.leader()) return;
  std::optional<Exchange> answer;
  world.clients().send(*world.leader(), load_request(std::move(file)), kLoadBound,
                       [&answer](Exchange exchange) { answer = std::move(exchange); });
  world.run_until([&answer] { return answer.has_value(); }, kLoadBound + seconds(1));
  if (!answer || !converge(world, kLastLoadBound) || told_by(*answer) != Told::loaded) return;
  const auto rows = rows_after_replay(world, kBeforeForeignLoad);
  if (!rows) return;
  world.violations().judged("idempotent request executed twice");
  if (*rows != 0)
    world.violations().report(world.now(), "idempotent request executed twice",
                              "a write was executed again when it was retried with its idempotency "
                              "key after a load of another cluster's file");
}

// The feed continues across a load, and reports it.
void judge_load_event(World& world) {
  drain_changes(world);
  if (changes_of(world) == nullptr || changes_of(world)->oracle().has_reported_load()) return;
  world.violations().report(world.now(), "change feed out of order or incomplete",
                            "the database was replaced, but the feed has no LOAD event");
}

void judge(World& world, const Exchange& exchange) {
  const Told told = told_by(exchange);
  std::optional<bool> first;
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (world.is_lost(i)) continue;
    const auto newer = has_newer_table(world, i);
    if (!newer) continue;
    world.violations().judged(kRule);
    const bool is_wrong = (told == Told::loaded && *newer) || (told == Told::refused && !*newer) ||
                          (first && *first != *newer);
    if (is_wrong)
      return world.violations().report(
          world.now(), kRule,
          fmt::format("{} has the {} database, which contradicts another node or the response to "
                      "POST /db/load (HTTP {}: {})",
                      world.machine(i).name(), *newer ? "old" : "restored",
                      exchange.response.status, exchange.response.body));
    first = newer;
  }
}

// Fills a disk and kills leaders during the load.
void disturb_load(World& world, Rng& rng, const std::optional<Exchange>& answer) {
  if (world.swarm().draws(Fault::full_disk)) {
    const std::size_t machine = rng.below(world.size());
    const Duration start = milliseconds(rng.below(300));
    world.queue().after(start, [&world, machine] { world.set_full(machine, true); });
    world.queue().after(start + (kFullDiskSpan - start) * static_cast<int>(rng.below(8)) / 8,
                        [&world, machine] { world.set_full(machine, false); });
  }
  const std::uint64_t deaths = rng.below(3);
  for (std::uint64_t i = 0; i < deaths && !answer; ++i) {
    world.run_for(milliseconds(rng.below(400)));
    if (const auto leader = world.leader())
      world.crash(*leader, {.power = true, .loss = Loss::all}, milliseconds(rng.below(500)));
  }
}

// Returns whether a node has sent such a frame before the load was answered.
bool await_frame(World& world, const std::optional<Exchange>& answer,
                 const std::function<bool(std::string_view)>& matches) {
  bool is_sent = false;
  const Subscription watching = world.on_frame.subscribe(
      [&](std::string_view frame) { is_sent = is_sent || matches(frame); });
  world.run_until([&] { return answer || is_sent; }, seconds(5));
  return is_sent;
}

// The leader's replies to `via`, which forwards the load, are lost for a while. The chunks are sent
// again, and the upload survives unless the leader changes.
void lose_chunk_replies(World& world, Rng& rng, std::size_t via,
                        const std::optional<Exchange>& answer) {
  constexpr std::size_t kLongFrameBytes = 1'000;
  const std::size_t leader = *world.leader();
  const Term term = world.machine(leader).node().core().term();
  const std::uint64_t starts = world.starts();
  const TimePoint began = world.now();
  const std::uint64_t cut_after = rng.between(2, 6);
  std::uint64_t long_frames = 0;
  const auto is_due = [&](std::string_view frame) {
    return frame.size() >= kLongFrameBytes && ++long_frames >= cut_after;
  };
  if (!await_frame(world, answer, is_due)) return;
  world.network().set_cut(leader, via, true);
  world.run_for(3 * world.swarm().node.raft.election_timeout);
  world.network().set_cut(leader, via, false);
  world.run_until([&answer] { return answer.has_value(); }, kLoadBound);
  if (!answer || world.starts() != starts || world.leader() != leader ||
      world.machine(leader).node().core().term() != term)
    return;
  // The leader drops an upload of which it has heard nothing for this long.
  if (world.now() - began >= (sql::Uploads::kAgeMax - 1) * sql::Executor::kUploadAgeInterval())
    return;
  if (answer->response.body.contains(sql::kUploadLost))
    world.violations().report(world.now(), kRule,
                              "POST /db/load lost its upload, although the leader never changed: " +
                                  answer->response.body);
}

bool forwards_load(std::string_view bytes) {
  const auto frame = wire::decode_frame(bytes);
  const auto* forward = frame ? std::get_if<wire::Forward>(&frame->body) : nullptr;
  if (forward == nullptr || forward->target != "/db/queue") return false;
  const auto command = wire::decode_command(forward->body);
  return command && wire::load_form(*command).has_value();
}

// `via` receives nothing from the moment when it forwards the last step of the upload until it
// gives up. It cannot know the outcome, so it must not report a failure.
void lose_load_outcome(World& world, std::size_t via, const std::optional<Exchange>& answer) {
  if (!await_frame(world, answer, forwards_load)) return;
  for (std::size_t i = 0; i < world.size(); ++i)
    if (i != via) world.network().set_cut(i, via, true);
}

// Returns whether it has cut links of `via`, in place of the faults of disturb_load().
bool cut_forwarder(World& world, std::size_t via, const std::optional<Exchange>& answer) {
  const Swarm& swarm = world.swarm();
  // A node that is cut off could be reaped.
  const bool reaps = swarm.life.reap.voters + swarm.life.reap.read_replicas > Duration::zero();
  if (swarm.nodes < 3 || reaps || world.leader().value_or(via) == via) return false;
  Rng rng = world.rng().derive("links of the last load");
  const std::uint64_t choice = rng.below(8);
  if (choice > 2) return false;
  if (choice == 0)
    lose_load_outcome(world, via, answer);
  else
    lose_chunk_replies(world, rng, via, answer);
  return true;
}

}  // namespace

void run_last_load(World& world) {
  Rng rng = world.rng().derive("last load");
  const bool copy_has_key = done_by_leader(world, keyed_write(kInTheCopy)).has_value();
  auto copy = insist_at_leader(world, copy_request());
  if (!copy || !make_newer_table(world)) return;
  const bool has_key = done_by_leader(world, keyed_write(kBehindTheCopy)).has_value();
  auto later_copy = insist_at_leader(world, copy_request());
  // Release 0.2.0 stamps no file, so the keys have to show whose it is.
  if (copy_has_key && world.rng().derive("unstamped").chance(1, 3)) sql::clear_origin(copy->body);
  std::optional<Exchange> answer;
  const std::size_t via = rng.below(world.size());
  world.clients().send(via, load_request(std::move(copy->body)), kLoadBound,
                       [&answer](Exchange exchange) { answer = std::move(exchange); });
  if (!cut_forwarder(world, via, answer)) disturb_load(world, rng, answer);
  world.run_until([&answer] { return answer.has_value(); }, kLoadBound + seconds(1));
  world.run_for(kFullDiskSpan);
  world.heal();
  if (world.violations().any() || !answer || !converge(world, kLastLoadBound)) return;
  judge(world, *answer);
  // Else the file may take the place of all between two looks.
  const bool is_loaded = told_by(*answer) == Told::loaded;
  if (!is_loaded) return;
  if (copy_has_key && !world.violations().any()) judge_replay(world, kInTheCopy);
  if (has_key && !world.violations().any()) judge_replay(world, kBehindTheCopy);
  if (has_key && later_copy && !world.violations().any())
    judge_foreign_load(world, std::move(later_copy->body));
  if (!world.violations().any()) judge_load_event(world);
  if (auto loaded = insist_at_leader(world, copy_request()))
    judge_integrity(world.violations(), world.now(), std::move(loaded->body),
                    "the database after a load");
}

}  // namespace lockstep::sim
