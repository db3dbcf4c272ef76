#include "sim/features/admin/marked_writes.h"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <set>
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
// A transaction that its client abandons must end before the run does.
constexpr Duration kAbandonedTimeMax = seconds(5);

// The paths of the Hrana endpoints, and bodies that run the statement {0}.
constexpr auto kStreamForms = std::to_array<std::pair<const char*, const char*>>({
    {"/v2/pipeline",
     R"({{"requests":[{{"type":"execute","stmt":{{"sql":"{0}"}}}},{{"type":"close"}}]}})"},
    {"/v3/pipeline", R"({{"requests":[{{"type":"execute","stmt":{{"sql":"{0}"}}}}]}})"},
    {"/v3/pipeline",
     R"({{"requests":[{{"type":"sequence","sql":"SELECT 1; {0}"}},{{"type":"close"}}]}})"},
    {"/v3/cursor", R"({{"batch":{{"steps":[{{"stmt":{{"sql":"{0}"}}}}]}}}})"},
    {"/v1/execute", R"({{"stmt":{{"sql":"{0}"}}}})"},
    {"/v1/batch", R"({{"batch":{{"steps":[{{"stmt":{{"sql":"{0}"}}}}]}}}})"},
    {"/", R"({{"statements":["BEGIN","SELECT 1","{0}","COMMIT"]}})"},
});

api::Request pipeline_request(const std::string& baton, const std::string& script) {
  return http_request(
      "POST", "/v3/pipeline?timeout=2s",
      fmt::format(R"({{"baton":"{}","requests":[{{"type":"sequence","sql":"{}"}}{}]}})", baton,
                  script, baton.empty() ? "" : R"(,{"type":"close"})"));
}

// Each error of Hrana has a code.
bool has_hrana_succeeded(const api::Response& response) {
  return response.status == 200 && !response.body.contains(R"("code":)");
}

}  // namespace

std::string MarkedWrites::next_mark() const {
  return fmt::format("{}{} */", kWriteMark, writes_.size());
}

std::string MarkedWrites::next_insert() const {
  return fmt::format("INSERT INTO probes(n) {} VALUES(1)", next_mark());
}

Probe MarkedWrites::add(Write write) {
  Probe probe{.request = write.request, .is_hrana = write.route == Route::hrana};
  // A load and a stream report a lost leader by their status.
  if (write.route == Route::load) probe.statuses = {200, 500, 502};
  if (probe.is_hrana) probe.statuses = {200, 400, 409, 500, 502};
  if (write.request.target.ends_with("&redirect"))
    probe.statuses.insert(probe.statuses.end(), {301, 500});
  probe.rule = "permission check is wrong";
  probe.check = [this, number = writes_.size()](const ProbeOutcome& seen) {
    return note_response(writes_[number], seen.response);
  };
  writes_.push_back(std::move(write));
  return probe;
}

std::string MarkedWrites::note_response(Write& write, const api::Response& response) const {
  if (response.status == 301) write.refusal = "its client was redirected";
  if (write.route == Route::hrana) {
    write.was_acknowledged = has_hrana_succeeded(response);
    const bool is_denied = response.body.contains("SQLITE_AUTH");
    return is_denied && may_write_everywhere(write.sender.login) ? "every node allows it" : "";
  }
  const Answer answer = read_answer({.fate = Fate::answered, .response = response});
  if (answer.outcome == check::Outcome::fail)
    write.refusal = "its client was told that it had failed";
  write.was_acknowledged = answer.outcome == check::Outcome::ok && !answer.results.empty() &&
                           answer.results.back().error.empty() &&
                           !write.request.target.starts_with("/db/query");
  return "";
}

Probe MarkedWrites::draw(Rng& rng, const ProbeSender& sender) {
  if (rng.chance(2, 5)) return draw_on_stream(rng, sender);
  Write write{.route = static_cast<Route>(rng.below(4)), .sender = sender};
  const std::string both = fmt::format(R"(["{}", "{}"])", kCreateProbes, next_insert());
  if (write.route == Route::queue) {
    // A failing statement would take the other requests of a batch with it.
    write.request = http_request("POST", "/db/execute?queue&timeout=2s",
                                 fmt::format(R"(["DELETE FROM bank {} WHERE 0"])", next_mark()));
  } else if (write.route == Route::load) {
    write.request =
        http_request("POST", "/db/load?timeout=2s",
                     fmt::format("BEGIN;\n{};\n{};\nCOMMIT;\n", kCreateProbes, next_insert()));
  } else {
    const std::string path = write.route == Route::execute ? "/db/execute" : "/db/request";
    write.request = http_request("POST", path + "?transaction&timeout=2s", both);
    if (rng.chance(1, 6)) write.request.target += "&redirect";
  }
  return add(std::move(write));
}

Probe MarkedWrites::draw_on_stream(Rng& rng, const ProbeSender& sender) {
  if (rng.chance(1, 3)) return open_stream(sender);
  const auto& [path, body] = kStreamForms.at(rng.below(kStreamForms.size()));
  api::Request request = http_request("POST", fmt::format("{}?timeout=2s", path),
                                      fmt::format(fmt::runtime(body), next_insert()));
  if (rng.chance(1, 6)) request.target += "&redirect";
  // The oracle of key expiry must count every stored key, and is not told those of streams.
  const bool has_key = rng.chance(1, 2) && !(world_.swarm().expires_keys &&
                                             excluded("short key retention with retries"));
  if (has_key)
    request.headers.emplace_back("idempotency-key", fmt::format("marked-{}", writes_.size()));
  Probe probe = add({.route = Route::hrana, .sender = sender, .request = request});
  if (has_key)
    probe.follow_up = [this, request, sender](const api::Response& response,
                                              const ProbeSender& next) -> std::optional<Probe> {
      if (!has_hrana_succeeded(response)) return std::nullopt;
      return repeat_key(request, sender, next);
    };
  return probe;
}

// A key belongs to its user. Whatever the response, judge() demands that nothing runs twice.
Probe MarkedWrites::repeat_key(api::Request request, const ProbeSender& first,
                               const ProbeSender& second) const {
  return {.request = std::move(request),
          .statuses = {200, 301, 400, 409, 422, 500, 502},
          .is_hrana = true,
          .rule = "permission check is wrong",
          .check = [differs = are_different_users(first, second)](const ProbeOutcome& seen) {
            const bool is_stored = !header_of(seen.response, "X-Lockstep-Replayed").empty();
            return std::string(differs && is_stored ? "it got another user's stored response" : "");
          }};
}

// The write comes in a second request, with any login and at any node. A baton belongs to its user.
Probe MarkedWrites::open_stream(const ProbeSender& sender) {
  const bool begins = world_.swarm().node.streams.read_idle_timeout <= kAbandonedTimeMax;
  Probe probe{.request = pipeline_request("", begins ? "BEGIN; SELECT 1" : "SELECT 1"),
              .statuses = {200, 400, 409, 500, 502},
              .is_hrana = true};
  probe.follow_up = [this, sender, begins](const api::Response& response,
                                           const ProbeSender& next) -> std::optional<Probe> {
    if (!has_hrana_succeeded(response)) return std::nullopt;
    const std::string script = next_insert() + (begins ? "; COMMIT" : "");
    return add({.route = Route::hrana,
                .sender = next,
                .request = pipeline_request(JsonCheck(response.body).at("/baton"), script),
                .refusal = are_different_users(sender, next) ? "it had another user's baton" : ""});
  };
  return probe;
}

std::pair<Probe, std::string> MarkedWrites::draw_slow(Rng& rng, const ProbeSender& sender) {
  std::string mark = next_mark();
  const api::Request request =
      rng.chance(1, 2) ? http_request("POST", "/db/query?level=none",
                                      fmt::format(R"(["SELECT {} {}"])", mark, kSlowCount))
                       : http_request("POST", "/db/execute?timeout=2s",
                                      fmt::format(R"(["INSERT INTO probes(n) {} SELECT {}"])", mark,
                                                  kSlowCount));
  return {add({.sender = sender, .request = request}), std::move(mark)};
}

bool MarkedWrites::may_write_everywhere(const std::optional<Login>& login) const {
  for (std::size_t i = 0; users_of(world_) != nullptr && i < world_.size(); ++i) {
    const SimUsers::Grants grants = users_of(world_)->grants(i, login);
    if (!grants.contains("query") || !grants.contains("execute")) return false;
  }
  return true;
}

// All clients that need no more than the permissions of `*` count as one user. The first has been
// served, so it is certainly known by its name if `*` may not read, or if only its login may write.
bool MarkedWrites::are_different_users(const ProbeSender& first, const ProbeSender& second) const {
  if (users_of(world_) == nullptr || !first.login) return false;
  const bool is_named = !users_of(world_)->grants(first.machine, std::nullopt).contains("query") ||
                        (may_write_everywhere(first.login) && !may_write_everywhere(std::nullopt));
  return is_named && (!second.login || second.login->user != first.login->user ||
                      second.login->password != first.login->password);
}

std::string MarkedWrites::objection(const Write& write, std::size_t leader) const {
  const SimUsers& users = *users_of(world_);
  if (!is_permitted(write.request, users.grants(write.sender.machine, write.sender.login)))
    return "the node that received it does not allow it";
  // Only the receiving node authorizes a queued write.
  if (write.route == Route::queue) return "";
  const SimUsers::Grants grants = users.grants(leader, write.sender.login);
  const bool may_write = write.route != Route::hrana || grants.contains("execute");
  return is_permitted(write.request, grants) && may_write ? "" : "that leader does not allow it";
}

void MarkedWrites::judge_commit(const Write& write, LogIndex index, Term term,
                                bool is_again) const {
  const std::size_t leader = world_.raft_oracle().leaders().at(term);
  const auto expect = [&](PlacedRule rule, const std::string& why) {
    world_.violations().judged(rule);
    if (why.empty()) return;
    world_.violations().report(
        world_.now(), rule,
        fmt::format("POST {} to {} as {} was committed at index {} by {}, but {}",
                    write.request.target, world_.machine(write.sender.machine).name(),
                    write.sender.login ? write.sender.login->user : "no user", index.value,
                    world_.machine(leader).name(), why));
  };
  expect("rejected write took effect", write.refusal);
  expect("commit not applied exactly once", is_again ? "it had been committed before" : "");
  if (users_of(world_) != nullptr) expect("permission check is wrong", objection(write, leader));
}

void MarkedWrites::judge() const {
  const auto& committed = world_.raft_oracle().committed();
  std::set<std::size_t> logged;
  for (LogIndex index{1}; index.value <= committed.size(); index = index.next()) {
    const Term term = committed[index.value - 1].term;
    for (const ExecutedWrite& executed : world_.write_oracle().writes(index, term)) {
      if (!executed.result.error.empty()) continue;
      const std::string_view command = executed.command;
      // A batch of queued writes may hold several, and the queue may send it again.
      for (std::size_t at = 0; (at = command.find(kWriteMark, at)) != std::string_view::npos;) {
        at += kWriteMark.size();
        std::size_t number = 0;
        std::from_chars(command.data() + at, command.data() + command.size(), number);
        const Write& write = writes_.at(number);
        judge_commit(write, index, term,
                     !logged.insert(number).second && write.route != Route::queue);
      }
    }
  }
  for (std::size_t number = 0; number < writes_.size(); ++number) {
    const Write& write = writes_[number];
    if (write.was_acknowledged && !logged.contains(number))
      world_.violations().report(
          world_.now(), "transaction outcome contradicts response",
          fmt::format("POST {} to {} was acknowledged, but no committed entry holds {}{} */",
                      write.request.target, world_.machine(write.sender.machine).name(), kWriteMark,
                      number));
  }
}

}  // namespace lockstep::sim
