#include "sim/report/page/page.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <string_view>

#include "sim/check/history/printable.h"

namespace lockstep::sim {

// Defined in page_text.cc.in.
extern const std::string_view kPageMarkup;
extern const std::string_view kPageScript;

namespace {

// JSON has "<" only inside strings. Escaped, it cannot end the script element or open a comment.
std::string script_element(const char* id, const std::string& json) {
  std::string text = fmt::format(R"(<script type="application/json" id="{}">)", id);
  for (const char c : json) {
    if (c == '<')
      text += "\\u003c";
    else
      text += c;
  }
  return text + "</script>\n";
}

std::int64_t in_microseconds(Duration span) {
  return span / microseconds(1);
}

boost::json::array load_json(const std::vector<LoadInterval>& load) {
  boost::json::array intervals;
  for (const LoadInterval& each : load)
    intervals.push_back(boost::json::object{{"ok", each.ok},
                                            {"fail", each.failed},
                                            {"info", each.unknown},
                                            {"median_us", in_microseconds(each.median)},
                                            {"max_us", in_microseconds(each.max)}});
  return intervals;
}

boost::json::array table_json(const std::vector<std::vector<std::string>>& table) {
  boost::json::array rows;
  for (const auto& row : table) {
    boost::json::array& cells = rows.emplace_back(boost::json::array_kind).as_array();
    for (const std::string& cell : row) cells.emplace_back(check::printable(cell));
  }
  return rows;
}

boost::json::array events_json(const std::vector<std::string>& events) {
  boost::json::array list;
  for (const std::string& event : events) list.push_back(boost::json::parse(event));
  return list;
}

std::string run_json(const PageSummary& summary, const PageContent& content) {
  const auto us = [](TimePoint time) { return in_microseconds(time.time_since_epoch()); };
  boost::json::object run;
  run["headline"] = check::printable(summary.headline);
  run["text"] = check::printable_lines(summary.text);
  run["end_us"] = us(content.end);
  run["note"] = content.note;
  if (summary.violation) run["violation_us"] = us(*summary.violation);
  if (summary.relevant) run["relevant_us"] = us(*summary.relevant);
  if (summary.wait) run["wait_us"] = us(*summary.wait);
  run["marked"] =
      boost::json::array(summary.marked_operations.begin(), summary.marked_operations.end());
  run["explanation"] = check::printable_lines(summary.explanation);
  run["direct"] = events_json(summary.direct_events);
  run["relevant"] = events_json(summary.relevant_events);
  if (!summary.causality.empty()) run["causality"] = boost::json::parse(summary.causality);
  if (!content.load.empty()) {
    run["interval_us"] = in_microseconds(content.interval);
    run["load"] = load_json(content.load);
  }
  run["table"] = table_json(content.table);
  return boost::json::serialize(run);
}

}  // namespace

std::string timeline_page(const PageSummary& summary, const PageContent& content) {
  return fmt::format(
      "{}{}{}{}<script>\n{}</script>\n</html>\n", kPageMarkup,
      script_element("run", run_json(summary, content)),
      script_element("events", fmt::format("[{}]", fmt::join(content.events, ",\n"))),
      script_element("messages", fmt::format("[{}]", fmt::join(content.messages, ",\n"))),
      kPageScript);
}

}  // namespace lockstep::sim
