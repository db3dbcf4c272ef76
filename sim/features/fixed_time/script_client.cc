#include "sim/features/fixed_time/script_client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <vector>

#include "sim/machine/util/draws.h"

namespace lockstep::sim::fixed_time {
namespace {

constexpr Duration kScriptNodeTimeout = seconds(1);

}  // namespace

ScriptClient::ScriptClient(World& world, Scripts& scripts, Rng rng, TimePoint until)
    : world_(world),
      scripts_(scripts),
      rng_(rng),
      until_(until),
      network_(world, rng.derive("network"), kScriptNodeTimeout / 4, kScriptNodeTimeout / 4, until),
      platform_(world, network_, rng.derive("platform")),
      watch_(world),
      cluster_({.hosts = network_.draw_addresses(), .node_timeout = kScriptNodeTimeout}, platform_),
      thread_(world.queue()) {
  platform_.add_thread(thread_, watch_);
}

void ScriptClient::start() {
  thread_.start([this] {
    while (world_.now() < until_) {
      thread_.sleep(draw_between(rng_, {}, milliseconds(200)));
      run(scripts_.emplace_back(draw_script(rng_, scripts_.size())));
    }
  });
}

void ScriptClient::run(Script& script) {
  using Kind = client::Outcome::Kind;
  const client::CallOptions options{.wants_fixed_time = script.wants_fixed_time};
  script.began = world_.now();
  script.term = world_.raft_oracle().committed().back().term;
  client::Outcome outcome;
  if (script.has_temp_table)
    outcome = call(std::array{client::Statement("CREATE TEMP TABLE ft_temp(v)")}, {}, {});
  if (outcome) outcome = run_steps(script, options);
  if (outcome) {
    pause();
    script.commit_called = world_.now();
    outcome = call(std::array{client::Statement(script.statements().back())}, {}, options);
    if (outcome) script.end = Script::End::committed;
    if (outcome.kind == Kind::unknown) script.end = Script::End::unknown;
  }
  script.ended = world_.now();
  world_.violations().judged("unexpected response");
  if (outcome.kind == Kind::error && !outcome.has_lost_objects)
    world_.violations().report(world_.now(), "unexpected response",
                               fmt::format("the real client ran {}, which is valid. It reported {}",
                                           script.statements(), outcome.message));
  // Neither the option nor the time must last into the next transaction of the same stream.
  if (script.has_temp_table || rng_.chance(1, 4)) return stream_.close();
  stream_.rollback();
}

client::Outcome ScriptClient::call(std::span<const client::Statement> statements,
                                   const client::Stream::Receiver& receiver,
                                   const client::CallOptions& options) {
  watch_.begin_call(stream_);
  client::Outcome outcome = stream_.run(statements, receiver, options);
  watch_.repeats().end_call(outcome, options.timeout);
  return outcome;
}

// The BEGIN travels with the first step, as that of the shell does.
client::Outcome ScriptClient::run_steps(Script& script, const client::CallOptions& options) {
  std::vector<client::Statement> statements;
  for (const std::string& sql : script.statements()) statements.emplace_back(sql);
  stream_.begin_later(statements.front());
  for (std::size_t done = 0; done < script.steps.size();) {
    if (done > 0) pause();
    const std::size_t count = std::min<std::size_t>(script.steps.size() - done, rng_.between(1, 3));
    for (Script::Step& step : std::span(script.steps).subspan(done, count))
      step.called = world_.now();
    const auto receive = [&](client::StatementResult&& result) {
      client::Row row;
      if (result.rows.next(row).value()) script.steps[done].seen = std::stoll(row.at(0).bytes);
      ++done;
    };
    client::Outcome outcome =
        call(std::span(statements).subspan(1 + done, count), receive, options);
    if (!outcome) return outcome;
    judge_confirmation(script, done);
  }
  return {};
}

// The clock moves on in every pause, and the longest ones let the leader suspend the transaction.
void ScriptClient::pause() {
  const Duration idle = world_.swarm().node.streams.idle_timeout;
  thread_.sleep(draw_between(rng_, milliseconds(2), rng_.chance(1, 4) ? 3 * idle : idle / 4));
}

void ScriptClient::judge_confirmation(const Script& script, std::size_t steps) {
  constexpr Rule kRule{"fixed time wrongly confirmed or refused"};
  world_.violations().judged(kRule);
  if (stream_.has_fixed_time() != script.has_one_time(steps))
    world_.violations().report(
        world_.now(), kRule,
        fmt::format("after {} steps of {}, the confirmation is {}", steps, script.statements(),
                    stream_.has_fixed_time() ? "given" : "missing"));
}

}  // namespace lockstep::sim::fixed_time
