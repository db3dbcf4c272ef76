#include "sim/apptest/app/app_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "base/duration.h"
#include "base/hash.h"
#include "sim/apptest/app/advice.h"
#include "sim/apptest/app/clients/race.h"
#include "sim/apptest/app/clients/race_report.h"
#include "sim/apptest/app/clients/unretried.h"
#include "sim/check/history/printable.h"
#include "sim/cli/report.h"
#include "sim/report/client_errors.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kAppReportColumns = 110;
constexpr std::size_t kFaultLinesMax = 5;
constexpr std::size_t kRequestLinesMax = 8;
// The timeline opens at this many requests if the advice names none.
constexpr std::ptrdiff_t kLastRequestsMarked = 3;
constexpr std::size_t kOutputLinesMax = 6;
constexpr std::size_t kAppErrorLinesMax = 3;
constexpr std::size_t kLabelledLinesMax = 8;
constexpr std::size_t kOutputLineBytesMax = 200;

// The named requests, then those with faults or late responses, then those that failed, then the
// newest, as far as there is room.
std::vector<std::string> relevant_requests(const Journal& journal, std::set<std::uint64_t> ids) {
  const auto add = [&](std::size_t limit, const auto& is_wanted) {
    for (const RequestRecord& request : journal | std::views::reverse)
      if (ids.size() < limit && is_wanted(request)) ids.insert(request.id);
  };
  add(kRequestLinesMax - 2,
      [](const RequestRecord& request) { return request.fault || request.late_turn > 0; });
  add(kRequestLinesMax - 2, [](const RequestRecord& request) {
    return request.place && (request.is_conflict ||
                             request.outcome.value_or(check::Outcome::ok) != check::Outcome::ok);
  });
  add(ids.empty() ? kRequestLinesMax : std::min(ids.size() + 2, kRequestLinesMax),
      [](const RequestRecord& request) { return !is_routine(request); });
  std::vector<std::string> lines;
  const bool has_clients =
      std::ranges::any_of(journal, [](const RequestRecord& request) { return request.client > 1; });
  for (const RequestRecord& request : journal)
    if (ids.contains(request.id)) lines.push_back(request_line(request, has_clients));
  return lines;
}

// Appends `text`, wrapped at spaces, with `label` in the margin of its first line.
void add_labelled(std::string_view label, std::string_view text, std::vector<std::string>& lines) {
  for (std::size_t count = 0; !text.empty() && count < kLabelledLinesMax; ++count) {
    std::size_t end = std::min(text.find('\n'), text.size());
    if (end > kAppReportColumns) end = std::min(end, text.rfind(' ', kAppReportColumns));
    lines.push_back(fmt::format("{:8}{}", count == 0 ? label : "", text.substr(0, end)));
    text.remove_prefix(std::min(text.size(), end + 1));
  }
}

// Drops the terminal's sequences for colours and styles (SGR). Any other is left to be escaped.
std::string without_colours(std::string_view text) {
  constexpr std::string_view kStart = "\x1b[";
  std::string plain;
  for (std::size_t at = 0; (at = text.find(kStart)) != std::string_view::npos;) {
    const std::size_t end =
        std::min(text.size(), text.find_first_not_of("0123456789;:", at + kStart.size()));
    const bool is_colour = text.substr(end).starts_with('m');
    plain += text.substr(0, is_colour ? at : end);
    text.remove_prefix(is_colour ? end + 1 : end);
  }
  return plain.append(text);
}

void add_output(std::string_view output, std::vector<std::string>& lines) {
  std::vector<std::string> newest;
  while (!output.empty() && newest.size() < kOutputLinesMax) {
    const std::size_t newline = output.find_last_of("\r\n");
    const std::string_view line = output.substr(newline + 1);
    if (!line.empty())
      newest.push_back("  " + check::printable(abbreviate(line, kOutputLineBytesMax)));
    output = output.substr(0, newline == std::string_view::npos ? 0 : newline);
  }
  if (!newest.empty()) lines.emplace_back("end of the command's output:");
  lines.insert(lines.end(), newest.rbegin(), newest.rend());
}

std::string switches_text(std::size_t switches) {
  return fmt::format("{} switch{}", switches, switches == 1 ? "" : "es");
}

// In the order of their injection.
std::vector<std::string> fault_lines(const Session& session) {
  std::vector<std::string> lines;
  auto demanded = session.demanded().begin();
  const auto add_demanded_before = [&](std::uint64_t request) {
    for (; demanded != session.demanded().end() && demanded->after_request < request; ++demanded)
      lines.push_back(fmt::format("  {} on demand at {} s: {}", demanded->name,
                                  seconds_text(demanded->when), demanded->effect));
  };
  for (const RequestRecord& request : session.journal()) {
    add_demanded_before(request.id);
    if (request.fault)
      lines.push_back(fmt::format("  {}{} at {}: {}", name_of(request.fault->kind),
                                  request.is_fault_on_demand ? " on demand" : "",
                                  request_name(request), request.fault_effect));
  }
  add_demanded_before(session.requests() + 1);
  return lines;
}

// All requests, if there is no test or the journal has none of its requests.
Journal requests_of(const Journal& journal, const std::optional<NamedTest>& test) {
  Journal own;
  for (const RequestRecord& request : journal)
    if (test && request.id >= test->first_request && request.id < test->end_request)
      own.push_back(request);
  return own.empty() ? journal : own;
}

// Adds its advice at `place`, and its table if there is none yet.
void add_race(Session& session, const Journal& journal, Race& race, std::size_t place,
              Advice& advice, AppRun& run) {
  find_cause(journal, session.commits().history(), race);
  advice.sentences.insert(advice.sentences.begin() + static_cast<std::ptrdiff_t>(place),
                          race_advice(race));
  advice.requests.merge(race_requests(race));
  if (run.race_lines.empty()) run.race_lines = race_lines(journal, race);
}

void add_races(Session& session, const Journal& journal, RaceSearch search, Advice& advice,
               AppRun& run) {
  Races races = find_races(journal, session.commits().history().comparison(), search);
  if (auto& race = races.stale_write) {
    // A pause is the cause of the race that follows it.
    const bool has_pause =
        std::ranges::count(run.faults, AppFaultKind::pause_client, &AppFault::kind) > 0;
    add_race(session, journal, *race, has_pause ? advice.sentences.size() : 0, advice, run);
    run.race = RaceReport{
        race->table, {{"read", *race->first}, {"change", *race->other}, {"write", *race->write}}};
  }
  if (auto& race = races.late_response) {
    add_race(session, journal, *race, advice.sentences.size(), advice, run);
    run.late_response = RaceReport{race->table, {{"late", *race->first}, {"other", *race->other}}};
  }
}

void add_split_read(Session& session, const Journal& journal, Advice& advice, AppRun& run) {
  const CommitHistory& history = session.commits().history();
  auto race = find_split_read(journal, history.comparison());
  if (!race) race = find_split_read(journal, history.comparison(), RaceSearch::all_commits);
  if (!race) return;
  add_race(session, journal, *race, advice.sentences.size(), advice, run);
  run.split_read = RaceReport{
      race->table,
      {{"read", *race->first}, {"change", *race->other}, {"second_read", *race->second_read}}};
}

// Fills in the advice, the races and the requests to show.
void explain_requests(Session& session, const Journal& journal, AppRun& run) {
  Advice advice =
      advise(journal, session.violation() ? Symptom::invariant_violated : Symptom::command_failed);
  if (const auto& duplicate = session.features().duplicate()) {
    advice.sentences.push_back(duplicate->advice);
    advice.requests.insert(duplicate->request);
  }
  add_races(session, journal, RaceSearch::named_tables, advice, run);
  if (advice.sentences.empty()) {
    add_possible_causes(journal, advice);
    add_races(session, journal, RaceSearch::all_commits, advice, run);
    if (run.race_lines.empty()) add_split_read(session, journal, advice, run);
  }
  // Without other advice, the two columns say more than the list of requests.
  if (run.race_lines.empty() || advice.sentences.size() > 1)
    run.request_lines = relevant_requests(journal, advice.requests);
  if (session.is_broken())
    advice.sentences = {"This is one of Lockstep's own invariants. Please report it as a bug."};
  run.advice = std::move(advice.sentences);
  run.marked_requests = std::move(advice.requests);
  if (!run.marked_requests.empty()) return;
  for (const RequestRecord& request : journal | std::views::reverse)
    if (std::ssize(run.marked_requests) < kLastRequestsMarked && !is_routine(request))
      run.marked_requests.insert(request.id);
}

// Says where real time had a part in the run.
void add_timing(const ScheduleSummary& schedule, std::vector<std::string>& lines) {
  std::vector<std::string> pauses;
  pauses.reserve(schedule.real_pauses.size());
  for (const Duration length : schedule.real_pauses) pauses.push_back(to_string(length));
  if (!pauses.empty())
    add_labelled("timing:",
                 fmt::format("pause_client also held all requests for {} of real time. A replay "
                             "repeats that, but not the readings of the application's clock.",
                             fmt::join(pauses, " and ")),
                 lines);
  if (schedule.has_timed_out)
    add_labelled("timing:",
                 "A client closed its connection while the simulator held its request. If the "
                 "test cannot bear such a timeout, lower --sleep-limit and --pause-limit.",
                 lines);
}

std::string test_text(const NamedTest& test) {
  if (!test.has_failed) return test.name + " had not ended";
  return test.name + (test.error.empty() ? " failed" : " failed: " + without_colours(test.error));
}

}  // namespace

AppRun summarize_session(Session& session, const std::optional<Violation>& of_command) {
  AppRun run{.seed = session.options().seed,
             .violation = session.violation() ? session.violation() : of_command,
             .faults = session.injected(),
             .client_faults = session.client_faults(),
             .has_all_faults = session.injected().size() < kSessionFaultsMax,
             .fault_count = session.fault_count(),
             .unused_faults = unused_faults(session),
             .has_abandoned_key = has_abandoned_key(session.journal()),
             .has_write_transaction = session.attempts().has_write_transaction(),
             .has_retry = session.attempts().has_retry(),
             .requests = session.requests(),
             .virtual_time = session.world().now().time_since_epoch(),
             .events = session.world().queue().events_run()};
  RunningHash hash;
  for (const RequestRecord& request : session.journal()) hash.add(request_line(request));
  run.hash = hash.value();
  if (!run.violation) return run;
  run.signature = run.violation->rule + ": " +
                  (session.violation() ? session.commits().violated_invariant() : of_command->text);
  // An invariant ends the run at once, so it belongs to the current test and not to an earlier one.
  run.test = session.violation() ? session.tests().current() : session.tests().culprit();
  if (run.test) run.signature += " in " + run.test->name;
  explain_requests(session, requests_of(session.journal(), run.test), run);
  run.fault_lines = fault_lines(session);
  ClientErrors errors;
  for (const RequestRecord& request : session.journal())
    errors.add(request.sent, session.world().machine(request.node).name(), request.result);
  run.error_lines = errors.lines(run.violation->when, kAppErrorLinesMax);
  return run;
}

Warnings unused_faults(const Session& session) {
  Warnings unused;
  const std::vector<AppFault>& listed = session.options().faults.listed;
  const bool knows_all = session.injected().size() < kSessionFaultsMax;
  for (std::size_t i = 0; knows_all && i < listed.size(); ++i) {
    if (std::ranges::count(session.injected(), listed[i]) > 0) continue;
    unused[i] = fmt::format(
        "{}: {}", faults_text({listed[i]}),
        listed[i].place >= session.next_place()
            ? "the run ended before request " + place_text(session.next_place())
        : listed[i].kind == AppFaultKind::abort_transaction
            ? "faults were paused, or that request continued no write transaction that may be "
              "aborted"
            : "there was no such attempt, faults were paused, or there was no node to act on");
  }
  if (session.armed())
    unused[listed.size()] = fmt::format("{} on demand: the run ended while it was pending",
                                        name_of(session.armed()->kind));
  return unused;
}

std::string app_headline(const AppRun& run) {
  if (!run.violation) return fmt::format("seed {} passed", run.seed);
  return fmt::format("seed {} failed at {} s: {}{}", run.seed, seconds_text(run.violation->when),
                     run.violation->rule,
                     run.test ? " in " + check::printable(run.test->name) : "");
}

std::string app_report(const AppRun& run, const ShrinkNotes& notes, std::string_view replay) {
  std::vector<std::string> lines{app_headline(run)};
  if (run.test) add_labelled("test:", check::printable(test_text(*run.test)), lines);
  add_labelled("actual:", check::printable_lines(run.violation->text), lines);
  for (const std::string& sentence : run.advice) add_labelled("advice:", sentence, lines);
  const std::size_t faults = run.fault_lines.size();
  const std::size_t shown = std::min(faults, kFaultLinesMax);
  lines.push_back(fmt::format("faults: {}{}{}{}", faults, notes.faults.empty() ? "" : ", ",
                              notes.faults,
                              shown < faults ? fmt::format("; the last {} are", shown) : ""));
  lines.insert(lines.end(), run.fault_lines.end() - static_cast<std::ptrdiff_t>(shown),
               run.fault_lines.end());
  const std::size_t holds = count_holds(run.schedule.order);
  if (run.schedule.clients > 1)
    lines.push_back(fmt::format("order:  {} with {}{}{}{}", counted(run.schedule.clients, "client"),
                                holds > 0 ? counted(holds, "late response") + " and " : "",
                                switches_text(count_switches(run.schedule.order)),
                                notes.order.empty() ? "" : ", ", notes.order));
  if (notes.has_reached_limit)
    add_labelled("limit:", "shrinking stopped at --shrink-limit, so a smaller failure may exist",
                 lines);
  add_timing(run.schedule, lines);
  if (!run.schedule.divergence.empty())
    lines.push_back(fmt::format("{}: {}", kDivergedHeading, run.schedule.divergence));
  lines.insert(lines.end(), run.race_lines.begin(), run.race_lines.end());
  if (run.requests == 0)
    lines.emplace_back("the command sent no request to the cluster");
  else if (!run.request_lines.empty())
    lines.push_back(fmt::format("requests ({} of {}):", run.request_lines.size(), run.requests));
  lines.insert(lines.end(), run.request_lines.begin(), run.request_lines.end());
  lines.insert(lines.end(), run.error_lines.begin(), run.error_lines.end());
  add_output(without_colours(run.output), lines);
  if (!replay.empty()) lines.push_back("replay: " + check::printable(replay));
  return fmt::format("{}\n", fmt::join(lines, "\n"));
}

}  // namespace lockstep::sim
