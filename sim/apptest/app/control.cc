#include "sim/apptest/app/control.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <initializer_list>
#include <string>
#include <string_view>

#include "api/http/url.h"
#include "base/duration.h"
#include "sim/apptest/app/advice.h"
#include "sim/check/history/printable.h"
#include "sim/machine/trace_event.h"
#include "sim/plan/fault_names.h"

namespace lockstep::sim {
namespace {

constexpr Duration kDefaultFaultLength = seconds(5);
// Longer than idempotency keys are kept. No client is served meanwhile.
constexpr Duration kAdvanceMax = std::chrono::hours(25);
// Of a test's name, and of its error.
constexpr std::size_t kTestTextBytesMax = 500;
constexpr std::string_view kControlRoutes =
    "GET /status, and POST /kill_leader, /kill_follower, /kill, /partition, /stale_read, "
    "/lose_response, /lose_request, /kill_in_request, /heal, /advance, /pause-faults, "
    "/resume-faults, /test, /begin-suite and /end-suite";

api::Response control_response(unsigned status, const boost::json::object& body) {
  return {.status = status,
          .headers = {{"Content-Type", "application/json"}},
          .body = boost::json::serialize(body) + "\n"};
}

Status expect_only(const api::QueryValues& query, std::initializer_list<std::string_view> names) {
  for (const auto& [name, value] : query.pairs())
    if (std::ranges::count(names, name) == 0)
      return fail(Errc::invalid, fmt::format("this route has no parameter \"{}\"", name));
  return {};
}

Result<Duration> duration_parameter(const api::QueryValues& query, std::string_view name,
                                    Duration max) {
  const std::string* const text = query.find(name);
  if (text == nullptr) return kDefaultFaultLength;
  const auto span = parse_duration(*text);
  if (span && *span <= max) return *span;
  return fail(Errc::invalid, fmt::format("{}={}: expected a duration such as 500ms, of at most {}",
                                         name, *text, to_string(max)));
}

// One bit for each name in a list such as "n1,n3".
Result<std::uint64_t> named_nodes(const World& world, std::string_view list) {
  std::uint64_t nodes = 0;
  for (std::size_t from = 0; from <= list.size();) {
    const std::string_view name = list.substr(from, list.find(',', from) - from);
    std::size_t node = 0;
    while (node < world.size() && world.machine(node).name() != name) ++node;
    if (node == world.size())
      return fail(Errc::invalid,
                  fmt::format("node={}: the nodes are n1 to n{}", list, world.size()));
    nodes |= std::uint64_t{1} << node;
    from += name.size() + 1;
  }
  return nodes;
}

Result<std::string> fault_on_nodes(Session& session, std::string_view command,
                                   std::string_view list, Duration length) {
  TRY_ASSIGN(const std::uint64_t nodes, named_nodes(session.world(), list));
  const auto count = static_cast<std::size_t>(std::popcount(nodes));
  const auto first = static_cast<std::size_t>(std::countr_zero(nodes));
  if (command == "partition" && count == session.world().size())
    return fail(Errc::invalid, "a partition needs a node on each side");
  if (command == "partition") return session.node_faults().partition(nodes, length);
  if (count != 1) return fail(Errc::invalid, fmt::format("/{} takes one node", command));
  if (!session.world().machine(first).running())
    return fail(Errc::refused, fmt::format("{} is not running", list));
  return command == "kill" ? session.node_faults().kill(first, length)
                           : session.make_stale(first, length);
}

Result<std::string> inject_on_demand(Session& session, std::string_view command,
                                     const api::QueryValues& query) {
  using enum AppFaultKind;
  const auto kind = app_fault_kind(command);
  if (kind && !has_length(*kind)) TRY(expect_only(query, {}));
  if (kind && kind != partition && kind != stale_read) TRY(expect_only(query, {"for"}));
  TRY(expect_only(query, {"for", "node"}));
  TRY_ASSIGN(const Duration length, duration_parameter(query, "for", kAppFaultLengthMax));
  if (kind == lose_request || kind == lose_response || kind == kill_in_request) {
    if (session.armed())
      return fail(Errc::refused,
                  fmt::format("{} is still pending; send the request that it waits for, or cancel "
                              "it with /heal",
                              name_of(session.armed()->kind)));
    session.arm(AppFault{.kind = *kind, .length = length});
    return kind == lose_request    ? "the next request with SQL will be lost"
           : kind == lose_response ? "the next write will commit and lose its response"
                                   : "the leader will be killed while it commits the next write";
  }
  const std::string* const list = query.find("node");
  if (list == nullptr && !kind) return fail(Errc::invalid, "/kill needs a node, such as ?node=n2");
  auto done = list != nullptr ? fault_on_nodes(session, command, *list, length)
                              : session.inject(*kind, length);
  if (done) session.keep_fault(command, *done);
  return done;
}

Status report_test(Session& session, const api::QueryValues& query) {
  TRY(expect_only(query, {"name", "phase", "error"}));
  const std::string* const name = query.find("name");
  const std::string* const phase = query.find("phase");
  const std::string* const error = query.find("error");
  if (name == nullptr || name->empty() || phase == nullptr)
    return fail(Errc::invalid,
                "/test needs a name and a phase, such as ?name=test_order&phase=run");
  return session.tests().report(abbreviate(*name, kTestTextBytesMax), *phase,
                                error != nullptr ? abbreviate(*error, kTestTextBytesMax) : "",
                                session.requests() + 1);
}

Result<std::string> follow_tests(Session& session, std::string_view command,
                                 const api::QueryValues& query) {
  TestProgress& tests = session.tests();
  const bool was_paused = tests.pauses_faults();
  TRY(command == "test" ? report_test(session, query) : expect_only(query, {}));
  if (command == "begin-suite") tests.begin_suite();
  if (command == "end-suite") tests.end_suite();
  if (!tests.pauses_faults()) return "the tests do not pause the seed's faults";
  if (!was_paused) {
    session.arm(std::nullopt);
    session.heal();
  }
  return "the seed's faults are paused until a test runs";
}

Result<std::string> run_control_command(Session& session, std::string_view command,
                                        const api::QueryValues& query) {
  const auto kind = app_fault_kind(command);
  if (command == "kill" || (kind && !is_opt_in(*kind) && kind != AppFaultKind::stall_retry))
    return inject_on_demand(session, current_fault_name(command), query);
  if (command == "test" || command == "begin-suite" || command == "end-suite")
    return follow_tests(session, command, query);
  if (command == "advance") {
    TRY(expect_only(query, {"by"}));
    if (!query.contains("by")) return fail(Errc::invalid, "/advance needs a time, such as ?by=2s");
    TRY_ASSIGN(const Duration span, duration_parameter(query, "by", kAdvanceMax));
    session.advance(span);
    return to_string(span) + " have passed";
  }
  if (command != "heal" && command != "pause-faults" && command != "resume-faults")
    return fail(Errc::not_found, fmt::format("no such route; the routes are {}", kControlRoutes));
  TRY(expect_only(query, {}));
  if (command != "heal") session.allow_faults(command == "resume-faults");
  if (command == "resume-faults") return "the seed injects faults again";
  session.arm(std::nullopt);
  session.heal();
  return command == "heal" ? "all faults have ended"
                           : "all faults have ended, and the seed injects no more";
}

boost::json::object session_status(Session& session) {
  World& world = session.world();
  boost::json::array nodes;
  for (std::size_t i = 0; i < world.size(); ++i)
    nodes.push_back(
        boost::json::object{{"id", world.machine(i).name()},
                            {"url", "http://" + session.options().addresses[i]},
                            {"running", world.machine(i).running()},
                            {"partitioned", (session.node_faults().partitioned() >> i & 1U) != 0},
                            {"stale", session.node_faults().delayed() == i}});
  boost::json::object status{{"seed", session.options().seed},
                             {"time_us", world.now().time_since_epoch() / microseconds(1)},
                             {"requests", session.requests()},
                             {"faults", session.fault_count()},
                             {"commit_index", session.commits().committed().value},
                             {"leader", nullptr},
                             {"nodes", std::move(nodes)},
                             {"violation", nullptr}};
  if (const auto leader = world.leader()) status["leader"] = world.machine(*leader).name();
  if (const auto violation = session.violation())
    status["violation"] = check::printable_lines(violation->text);
  const std::vector<std::string>& skipped = session.commits().skipped();
  status["skipped_invariants"] = boost::json::array(skipped.begin(), skipped.end());
  const std::vector<std::string> advice = advise(session.journal(), Symptom::none).sentences;
  status["advice"] = boost::json::array(advice.begin(), advice.end());
  return status;
}

}  // namespace

api::Response handle_control(Session& session, const api::Request& request) {
  const auto refuse = [](unsigned status, std::string_view text) {
    return control_response(status, {{"error", check::printable(text)}});
  };
  const auto target = api::parse_target(request.target);
  if (!target) return refuse(400, target.error().text);
  const auto query = api::parse_query(target->raw_query);
  if (!query) return refuse(400, query.error().text);
  const bool is_status = target->path == "/" || target->path == "/status";
  if (request.method != (is_status ? "GET" : "POST")) {
    api::Response response = refuse(405, fmt::format("the routes are {}", kControlRoutes));
    response.headers.emplace_back("Allow", is_status ? "GET" : "POST");
    return response;
  }
  if (is_status) return control_response(200, session_status(session));
  if (!request.body.empty())
    return refuse(400, "put the parameters into the URL, such as /kill_leader?for=2s");
  std::string_view command = target->path;
  if (command.starts_with('/')) command.remove_prefix(1);
  const auto done = run_control_command(session, command, *query);
  if (done) return control_response(200, {{"done", *done}});
  const Errc code = done.error().code;
  return refuse(code == Errc::not_found ? 404
                : code == Errc::refused ? 409
                                        : 400,
                done.error().text);
}

}  // namespace lockstep::sim
