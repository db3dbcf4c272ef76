#include "api/admin/top.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <functional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "api/admin/cluster.h"
#include "api/json/json_object.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"
#include "api/text/go_time.h"
#include "api/text/user_text.h"
#include "base/hash.h"
#include "sql/statistics/statistics.h"

namespace lockstep::api {
namespace {

using TopEntry = sql::StatementStatistics::Entry;

constexpr std::size_t kTopLimitDefault = 20;
constexpr std::size_t kTopLimitMax = 1000;
constexpr std::size_t kQuotedParameterMax = 64;

struct TopFigure {
  std::string_view name;  // For `sort`. The JSON key of a time has "_ms" after it.
  bool is_time;
  std::uint64_t (*of)(const sql::StatementFigures&);
};

template <auto kMember>
constexpr TopFigure count_figure(std::string_view name) {
  return {name, false, [](const sql::StatementFigures& all) { return std::invoke(kMember, all); }};
}

template <auto kMember>
constexpr TopFigure time_figure(std::string_view name) {
  return {name, true, [](const sql::StatementFigures& all) {
            return static_cast<std::uint64_t>((all.*kMember).count());
          }};
}

constexpr std::array kTopFigures = {
    count_figure<&sql::StatementFigures::calls>("calls"),
    time_figure<&sql::StatementFigures::time>("time"),
    time_figure<&sql::StatementFigures::writer_time>("writer"),
    time_figure<&sql::StatementFigures::idle_time>("idle"),
    count_figure<&sql::StatementFigures::rows>("rows"),
    count_figure<&sql::StatementFigures::full_scans>("full_scans"),
    count_figure<&sql::StatementFigures::scan_steps>("scan_steps"),
    count_figure<&sql::StatementFigures::pages>("pages"),
    count_figure<&sql::StatementFigures::conflicts>("conflicts"),
};

struct TopQuery {
  const TopFigure* sort = nullptr;
  std::size_t limit = kTopLimitDefault;
};

Result<TopQuery> parse_top_query(std::string_view target) {
  TRY_ASSIGN(const Target parts, parse_target(target));
  TRY_ASSIGN(const QueryValues values, parse_query(parts.raw_query));
  const auto shown = [](const std::string& value) {
    return escape_controls(value.substr(0, kQuotedParameterMax));
  };
  const std::string sort = values.contains("sort") ? *values.find("sort") : "writer";
  TopQuery query;
  std::string names;
  for (const TopFigure& figure : kTopFigures) {
    if (figure.name == sort) query.sort = &figure;
    names.append(names.empty() ? "" : ", ").append(figure.name);
  }
  if (query.sort == nullptr)
    return fail(Errc::invalid,
                fmt::format("cannot sort by \"{}\"; use one of {}", shown(sort), names));
  if (const std::string* const limit = values.find("limit")) {
    const char* const last = limit->data() + limit->size();
    const auto [end, error] = std::from_chars(limit->data(), last, query.limit);
    if (error != std::errc() || end != last || query.limit == 0 || query.limit > kTopLimitMax)
      return fail(Errc::invalid, fmt::format("the limit \"{}\" is not a number from 1 to {}",
                                             shown(*limit), kTopLimitMax));
  }
  return query;
}

JsonObject& add_figures(JsonObject& object, const sql::StatementFigures& figures) {
  for (const TopFigure& figure : kTopFigures) {
    const std::uint64_t value = figure.of(figures);
    if (figure.is_time)
      object.raw(std::string(figure.name) + "_ms",
                 fmt::format("{}.{:03}", value / 1'000'000, value / 1000 % 1000));
    else
      object.number(figure.name, value);
  }
  return object;
}

std::string top_json(const Context& context, const TopQuery& query) {
  const sql::StatementStatistics& statistics = context.node.statistics();
  std::vector<const TopEntry*> entries;
  sql::StatementFigures sum;
  for (const auto& [id, entry] : statistics.entries()) {
    entries.push_back(&entry);
    sum += entry.figures;
  }
  // The time decides among equals, so that reads are in a useful order after the writes.
  std::ranges::sort(entries, std::greater(), [&query](const TopEntry* entry) {
    return std::tuple(query.sort->of(entry->figures), entry->figures.time, entry->shape->id);
  });
  entries.resize(std::min(entries.size(), query.limit));
  std::vector<std::string> listed;
  for (const TopEntry* entry : entries) {
    JsonObject object;
    object.text("id", hex_of(entry->shape->id)).text("sql", entry->shape->text);
    listed.push_back(add_figures(object, entry->figures).print());
  }
  JsonObject total;
  const auto age = std::chrono::duration_cast<milliseconds>(statistics.age());
  return JsonObject()
      .text("node_id", context.self.value)
      .boolean("leader", context.leads())
      .boolean("enabled", statistics.is_enabled())
      .text("since", format_rfc3339(statistics.since().unix_ms / 1000, 0))
      .number("age_ms", static_cast<std::uint64_t>(age.count()))
      .number("tracked", statistics.entries().size())
      .number("evicted", statistics.evicted())
      .raw("total", add_figures(total, sum).print())
      .raw("statements", json_array(listed))
      .print();
}

}  // namespace

void serve_top(Context& context, ExchangePtr exchange) {
  const Result<TopQuery> query = parse_top_query(exchange->request.target);
  if (!query) return exchange->responder.answer(text_response(400, query.error().text));
  if (!context.leads() && !exchange->params.no_leader) return pass_on(context, std::move(exchange));
  if (exchange->request.method == "DELETE") context.node.statistics().reset();
  Response response = json_page(*exchange, top_json(context, *query));
  add_served_by(context, *exchange, response);
  exchange->responder.answer(std::move(response));
}

}  // namespace lockstep::api
