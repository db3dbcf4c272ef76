#include "chaos/report/report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

#include "chaos/report/call_figures.h"
#include "chaos/report/fault_spans.h"
#include "sim/machine/trace.h"
#include "sim/report/focus.h"
#include "sim/report/page/page.h"
#include "sim/report/trace_output.h"

namespace lockstep::chaos {
namespace {

TimePoint time_at(std::int64_t nanoseconds) {
  return TimePoint(Duration(nanoseconds));
}

// The positions in run.calls of the operations that the verdict names.
std::set<std::uint64_t> marked_calls(const RunRecord& run) {
  std::set<std::uint64_t> marked;
  if (!is_bug(run.verdict.cause)) return marked;
  // The transaction checker names operations only in its text.
  const std::set<std::string> named = sim::focus_of(run.verdict.words).invoked_at;
  for (std::size_t i = 0; i < run.calls.size(); ++i) {
    const Call& call = run.calls[i];
    if (call.invalid || named.contains(sim::seconds_text(time_at(call.called))) ||
        std::ranges::count(run.verdict.suspects, Suspect{call.client, call.called}) > 0)
      marked.insert(i);
  }
  return marked;
}

sim::TraceEvent call_event(const RunRecord& run, std::size_t position, const Points& points) {
  const Call& call = run.calls[position];
  const std::size_t lane = call.client % run.lanes;
  sim::TraceFields fields{
      {"op", position},
      {"client", lane + 1 < run.lanes ? fmt::format("client {}", lane) : "final checks"},
      {"label", call.label},
      {"lasts", Duration(call.returned - call.called)},
      {"error", call.error}};
  if (call.key != 0) fields.emplace_back("key", call.key);
  if (const auto point = points.find({call.client, call.called}); point != points.end())
    fields.emplace_back("point", Duration(point->second - call.called));
  return {0,
          time_at(call.called),
          sim::EventKind::client,
          check::outcome_name(call.outcome),
          run.places.at(call.node).name,
          std::move(fields)};
}

void add_calls(const RunRecord& run, const std::set<std::uint64_t>& marked,
               sim::PageContent& content) {
  std::size_t end = run.calls.size();
  if (!marked.empty())
    end = std::min(end, std::max(kDrawnCallsMax, *marked.rbegin() + kDrawnCallsMax / 10));
  const std::size_t begin = end - std::min(end, kDrawnCallsMax);
  std::vector<std::size_t> drawn;
  for (std::size_t i = 0; i < end; ++i)
    if (i >= begin || marked.contains(i)) drawn.push_back(i);
  std::ranges::sort(drawn, {}, [&run](std::size_t i) { return run.calls[i].called; });
  const Points points = linearization_points(run.history);
  for (const std::size_t i : drawn)
    content.events.push_back(sim::event_json(call_event(run, i, points)));
  content.note =
      "A tick in a fault marks when its effect was observed, and a tick in an operation its "
      "earliest linearization point. Roles were sampled every 100 ms.";
  if (drawn.size() < run.calls.size())
    content.note += fmt::format(" The lanes show {} of the {} operations, and the plots all.",
                                drawn.size(), run.calls.size());
}

void add_faults(const RunRecord& run, const std::vector<FaultSpan>& spans,
                sim::PageContent& content) {
  if (!spans.empty())
    content.table.push_back(
        {"time (s)", "fault", "node", "injection", "observed effect", "healing"});
  for (const FaultSpan& span : spans) {
    const auto& [asked, installed, effective, healed] = span.evidence;
    sim::TraceFields fields{
        {"lasts", span.end - span.begin}, {"injection", asked}, {"effect", effective}};
    if (span.effective) fields.emplace_back("point", *span.effective - span.begin);
    const std::string node = span.where == "all" ? "" : span.where;
    content.events.push_back(sim::event_json(
        {0, TimePoint(span.begin), sim::EventKind::fault, span.name, node, std::move(fields)}));
    content.table.push_back(
        {fmt::format("{:.2f}", std::chrono::duration<double>(span.begin).count()), span.name,
         span.where, installed.empty() ? asked : installed, effective, healed});
  }
  for (const sim::TraceEvent& change : run.roles) content.events.push_back(sim::event_json(change));
}

TimePoint end_of(const RunRecord& run) {
  TimePoint end(std::max(run.healed, run.noticed.value_or(Duration())));
  for (const Call& call : run.calls) end = std::max(end, time_at(call.returned));
  for (const sim::TraceEvent& change : run.roles) end = std::max(end, change.time);
  return end;
}

std::string text_of(const RunRecord& run, const std::vector<FaultSpan>& spans) {
  std::string text = run.verdict.words;
  if (!text.empty()) text += text.ends_with('\n') ? "\n" : "\n\n";
  const auto effective = std::ranges::count_if(
      spans, [](const FaultSpan& each) { return each.effective.has_value(); });
  return fmt::format("{}{}\nfaults: {} of {} had an observed effect\nto run it again: {}\n", text,
                     call_totals(run.calls), effective, spans.size(), run.command);
}

}  // namespace

std::string render_report(const RunRecord& run) {
  const std::vector<FaultSpan> spans = fault_spans(run.faults, run.healed);
  const std::string& words = run.verdict.words;
  sim::PageSummary summary{
      .headline = fmt::format("{}: {}{}{}", run.title, in_a_word(run.verdict.cause),
                              words.empty() ? "" : ", ", words.substr(0, words.find('\n'))),
      .text = text_of(run, spans),
      .marked_operations = marked_calls(run)};
  sim::PageContent content{.end = end_of(run)};
  if (!summary.marked_operations.empty())
    summary.violation = time_at(run.calls[*summary.marked_operations.rbegin()].returned);
  else if (is_bug(run.verdict.cause))
    summary.violation = run.noticed ? TimePoint(*run.noticed) : content.end;
  content.interval = plot_interval(content.end.time_since_epoch());
  content.load = load_over_time(run.calls, content.interval);
  add_faults(run, spans, content);
  add_calls(run, summary.marked_operations, content);
  return sim::timeline_page(summary, content);
}

}  // namespace lockstep::chaos
