#include "sim/features/admin/marked_writes.h"

#include <fmt/format.h>

#include <charconv>
#include <string_view>

#include "sim/clients/answer.h"
#include "sim/features/admin/permission_table.h"
#include "sim/features/admin/users.h"

namespace lockstep::sim {
namespace {

constexpr std::string_view kWriteMark = "/* marked write ";
constexpr std::string_view kSlowCount =
    "(WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 1500) "
    "SELECT max(i) FROM c)";

}  // namespace

std::string MarkedWrites::next_mark() const {
  return fmt::format("{}{} */", kWriteMark, writes_.size());
}

Probe MarkedWrites::add(Write write) {
  const std::size_t number = writes_.size();
  Probe probe{.request = write.request};
  // A load and a stream report a lost leader by their status.
  if (write.route == Route::load || write.route == Route::hrana) probe.statuses = {200, 500, 502};
  if (write.route != Route::hrana)
    probe.check = [this, number](const ProbeOutcome& seen) {
      const Answer answer = read_answer({.fate = Fate::answered, .response = seen.response});
      writes_[number].was_refused = answer.outcome == check::Outcome::fail;
      return std::string();
    };
  writes_.push_back(std::move(write));
  return probe;
}

Probe MarkedWrites::draw(Rng& rng, std::size_t machine, const std::optional<Login>& login) {
  Write write{.route = static_cast<Route>(rng.below(5)), .machine = machine, .login = login};
  const std::string insert = fmt::format("INSERT INTO probes(n) {} VALUES(1)", next_mark());
  const std::string both = fmt::format(R"(["{}", "{}"])", kCreateProbes, insert);
  switch (write.route) {
    case Route::execute:
      write.request = http_request("POST", "/db/execute?transaction&timeout=2s", both);
      break;
    case Route::request:
      write.request = http_request("POST", "/db/request?transaction&timeout=2s", both);
      break;
    case Route::queue:
      // A failing statement would take the other requests of a batch with it.
      write.request = http_request("POST", "/db/execute?queue&timeout=2s",
                                   fmt::format(R"(["DELETE FROM bank {} WHERE 0"])", next_mark()));
      break;
    case Route::load:
      write.request =
          http_request("POST", "/db/load?timeout=2s",
                       fmt::format("BEGIN;\n{};\n{};\nCOMMIT;\n", kCreateProbes, insert));
      break;
    case Route::hrana:
      write.request =
          http_request("POST", one_of(rng, {"/v2/pipeline?timeout=2s", "/v3/pipeline?timeout=2s"}),
                       fmt::format(R"({{"baton": null, "requests": [{{"type": "execute", "stmt": )"
                                   R"({{"sql": "{}"}}}}, {{"type": "close"}}]}})",
                                   insert));
  }
  return add(std::move(write));
}

std::pair<Probe, std::string> MarkedWrites::draw_slow(Rng& rng, std::size_t machine,
                                                      const std::optional<Login>& login) {
  std::string mark = next_mark();
  const api::Request request =
      rng.chance(1, 2) ? http_request("POST", "/db/query?level=none",
                                      fmt::format(R"(["SELECT {} {}"])", mark, kSlowCount))
                       : http_request("POST", "/db/execute?timeout=2s",
                                      fmt::format(R"(["INSERT INTO probes(n) {} SELECT {}"])", mark,
                                                  kSlowCount));
  return {add({.machine = machine, .login = login, .request = request}), std::move(mark)};
}

std::string MarkedWrites::objection(const Write& write, World& world, std::size_t leader) {
  const SimUsers& users = *users_of(world);
  if (!is_permitted(write.request, users.grants(write.machine, write.login)))
    return "the node that received it does not allow it";
  // Only the receiving node authorizes a queued write.
  if (write.route == Route::queue) return "";
  const SimUsers::Grants grants = users.grants(leader, write.login);
  const bool may_write = write.route != Route::hrana || grants.contains("execute");
  return is_permitted(write.request, grants) && may_write ? "" : "that leader does not allow it";
}

void MarkedWrites::judge(World& world) const {
  const auto& committed = world.raft_oracle().committed();
  for (std::size_t i = 0; i < committed.size(); ++i) {
    const Term term = committed[i].term;
    for (const ExecutedWrite& executed : world.write_oracle().writes(LogIndex{i + 1}, term)) {
      const std::string_view command = executed.command;
      // A batch of queued writes may hold several.
      for (std::size_t at = 0; (at = command.find(kWriteMark, at)) != std::string_view::npos;) {
        at += kWriteMark.size();
        std::size_t number = 0;
        std::from_chars(command.data() + at, command.data() + command.size(), number);
        const Write& write = writes_.at(number);
        const std::size_t leader = world.raft_oracle().leaders().at(term);
        const auto report = [&](Rule rule, const std::string& why) {
          world.violations().report(
              world.now(), rule,
              fmt::format("POST {} to {} as {} was committed at index {} by {}, but {}",
                          write.request.target, world.machine(write.machine).name(),
                          write.login ? write.login->user : "no user", i + 1,
                          world.machine(leader).name(), why));
        };
        if (write.was_refused && executed.result.error.empty())
          report("rejected write took effect", "its client was told that it had failed");
        if (users_of(world) == nullptr) continue;
        world.violations().judged("permission check is wrong");
        if (const std::string why = objection(write, world, leader); !why.empty())
          report("permission check is wrong", why);
      }
    }
  }
}

}  // namespace lockstep::sim
