#include "sim/report/failure_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>
#include <vector>

#include "sim/check/history/printable.h"
#include "sim/oracles/invariants.h"
#include "sim/report/focus.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kWrapColumn = 120;
constexpr std::size_t kEventColumnsMax = 170;
constexpr std::size_t kActualLinesMax = 8;
constexpr std::size_t kFindingLinesMax = 5;
constexpr std::size_t kCauseLinesMax = 3;
constexpr std::size_t kErrorLinesMax = 3;
constexpr std::size_t kDrillLogLinesMax = 15;
// It begins the last line of the violation of a workload file's invariant.
constexpr std::string_view kAdviceLine = "\nadvice: ";

using Lines = std::vector<std::string>;

// Splits at newlines, and at spaces to keep lines within kWrapColumn.
Lines wrapped(std::string_view text) {
  Lines lines;
  while (!text.empty()) {
    std::size_t end = std::min(text.find('\n'), text.size());
    const bool skipped = is_bystander_line(text);
    if (end > kWrapColumn && !skipped) {
      const std::size_t space = text.rfind(' ', kWrapColumn);
      end = space != std::string_view::npos && space > 0 ? space : std::min(end, text.find(' ', 1));
    }
    if (!skipped) lines.push_back(abbreviate(text.substr(0, end), kEventColumnsMax));
    text.remove_prefix(std::min(text.size(), end + 1));
  }
  return lines;
}

// A violation of liveness lists the term and indexes of each node, as the table below it does.
std::string without_node_indexes(std::string text) {
  for (std::size_t end = 0; (end = text.find(", members", end)) != std::string::npos; ++end) {
    const std::size_t begin = text.rfind(" in term ", end);
    if (begin == std::string::npos || text.find(';', begin) < end) continue;
    text.erase(begin, end - begin);
    end = begin;
  }
  return text;
}

void add_findings(const Findings& findings, Lines& out) {
  Lines lines = wrapped(check::printable(fmt::format("{}", fmt::join(findings.lines(), " "))));
  lines.resize(std::min(lines.size(), kFindingLinesMax));
  for (const std::string& line : lines)
    out.push_back((&line == lines.data() ? "observed: " : "          ") + line);
}

// The end stays, because that is where a crashed process prints its failed CHECK.
void add_actual(const std::string& text, Lines& out) {
  Lines lines = wrapped(check::printable_lines(text));
  if (lines.size() > kActualLinesMax) {
    const std::size_t omitted = lines.size() - kActualLinesMax + 1;
    const auto first = lines.begin() + kActualLinesMax / 2;
    *first = fmt::format("[{} lines omitted; --stats prints all]", omitted);
    lines.erase(first + 1, first + static_cast<std::ptrdiff_t>(omitted));
  }
  for (const std::string& line : lines)
    out.push_back((&line == lines.data() ? "actual:   " : "          ") + line);
}

void add_advice(const std::string& text, Lines& out) {
  const Lines lines = wrapped(check::printable(text));
  for (const std::string& line : lines)
    out.push_back((&line == lines.data() ? "advice:   " : "          ") + line);
}

void add_causes(const std::string& text, Lines& out) {
  Lines lines = wrapped(check::printable(text));
  lines.resize(std::min(lines.size(), kCauseLinesMax));
  for (const std::string& line : lines)
    out.push_back((&line == lines.data() ? "causes:   " : "          ") + line);
}

// The settings stay on one line, from which they can be copied into a plan.
void add_configuration(std::string_view description, Lines& out) {
  for (const auto part : std::views::split(description, '\n')) {
    const std::string_view line(part.begin(), part.end());
    if (line.data() == description.data() || line.starts_with("kind:") ||
        line.starts_with("varied:"))
      out.emplace_back(line);
  }
}

void add_events(std::string heading, std::vector<TraceEvent> events, Lines& out) {
  out.push_back(std::move(heading));
  for (TraceEvent& event : events) {
    std::erase_if(event.fields, [](const TraceField& field) { return field.name == "client"; });
    out.push_back("  " + abbreviate(event_line(event), kEventColumnsMax));
  }
}

// Leaves room for the two commands. After a long wait, the events before it come first.
void add_evidence(const Evidence& evidence, TimePoint violated_at, Lines& out) {
  const RelevantEvents& events = evidence.events;
  const auto wait = events.wait_began();
  Lines state{fmt::format("state at {} s:", seconds_text(wait ? violated_at : events.moment()))};
  std::ranges::copy(evidence.cluster().lines(), std::back_inserter(state));
  std::ranges::copy(evidence.errors.lines(events.moment(), kErrorLinesMax),
                    std::back_inserter(state));
  const std::size_t used = out.size() + state.size() + (wait ? 4 : 3);
  const std::size_t room = kReportLinesMax - std::min(kReportLinesMax, used);
  if (!wait) {
    std::ranges::copy(state, std::back_inserter(out));
    return add_events("relevant events (of similar ones, the latest):", events.select(room), out);
  }
  auto during = events.select_during_wait(room * 2 / 5);
  add_events(
      fmt::format("relevant events around the start of the wait, at {} s:", seconds_text(*wait)),
      events.select(room - during.size()), out);
  std::ranges::copy(state, std::back_inserter(out));
  if (!during.empty())
    add_events("during the wait (of similar events, the latest):", std::move(during), out);
}

std::string trace_command(std::string_view replay, TimePoint moment, Duration span) {
  const TimePoint from = std::max(TimePoint{}, moment - span);
  return fmt::format("trace:  {} --trace - --from {} --to {}", replay, seconds_text(from),
                     seconds_text(moment));
}

}  // namespace

std::string violation_headline(const SeedReport& report) {
  return fmt::format("{} violated an invariant at {} s: {}", run_name(report),
                     seconds_text(report.violation->when), report.violation->rule);
}

std::string failure_report(const SeedReport& report, const Evidence* evidence,
                           std::string_view replay) {
  const Violation& violation = *report.violation;
  Lines lines{violation_headline(report)};
  if (const Invariant* invariant = find_invariant(violation.rule))
    lines.push_back(fmt::format("expected: {}", invariant->expected));
  const bool repeats_table = evidence != nullptr && violation.rule == "no progress";
  const std::size_t advice_at = violation.text.rfind(kAdviceLine);
  const std::string actual = violation.text.substr(0, advice_at);
  add_actual(repeats_table ? without_node_indexes(actual) : actual, lines);
  if (advice_at != std::string::npos)
    add_advice(violation.text.substr(advice_at + kAdviceLine.size()), lines);
  // The text of a crash already names its place.
  if (!violation.place.empty() && violation.rule != kCrashed)
    lines.push_back("reported at " + violation.place);
  add_causes(report.causes, lines);
  if (evidence != nullptr) add_findings(evidence->findings, lines);
  add_configuration(report.swarm, lines);
  if (evidence != nullptr && violation.text.contains(kOtherClusterLine))
    add_events("log of the drill's clusters (of similar lines, the latest):",
               evidence->events.select(kDrillLogLinesMax), lines);
  else if (evidence != nullptr)
    add_evidence(*evidence, violation.when, lines);
  const Duration traced = seconds(evidence != nullptr && evidence->events.wait_began() ? 2 : 1);
  const std::string command = check::printable(replay);
  if (report.events > 0 || evidence != nullptr)
    lines.push_back(
        trace_command(command, evidence ? evidence->events.moment() : violation.when, traced));
  lines.push_back("replay: " + command);
  return fmt::format("{}\n", fmt::join(lines, "\n"));
}

}  // namespace lockstep::sim
