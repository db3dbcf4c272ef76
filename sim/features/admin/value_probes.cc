// Probes that send drawn values through a query and expect them back, in every form of request and
// response ("Statements" and "Values in results" in docs/reference/http-api.md).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "sim/features/admin/probe.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

struct DrawnValue {
  std::string parameter;  // JSON.
  std::string literal;    // SQL.
  std::string result;     // As JsonCheck::at() shows it.
};

struct ValueColumn {
  const char* name;
  const char* type;
};
constexpr std::array<ValueColumn, 5> kValueColumns{
    {{"b", "boolean"}, {"d", "datetime"}, {"t", "text"}, {"x", "blob"}, {"r", "real"}}};

std::string json_text_of(std::string_view text) {
  return boost::json::serialize(boost::json::string_view(text));
}

DrawnValue text_value(const std::string& text, std::string result) {
  std::string literal = "'";
  for (const char c : text) literal.append(c == '\'' ? 2 : 1, c);
  return {json_text_of(text), literal + "'", std::move(result)};
}

DrawnValue number_value(const std::string& digits, std::string result) {
  return {digits, digits, std::move(result)};
}

DrawnValue draw_boolean(Rng& rng) {
  return one_of<DrawnValue>(rng, {{"true", "1", "true"},
                                  {"false", "0", "false"},
                                  number_value("7", "true"),
                                  number_value("-1", "false"),
                                  {"null", "NULL", "null"}});
}

DrawnValue draw_datetime(Rng& rng) {
  const auto unix_seconds = static_cast<std::int64_t>(rng.between(1'000'000'001, 4'200'000'000));
  const std::chrono::year_month_day day(
      std::chrono::sys_days(std::chrono::days(unix_seconds / 86'400)));
  const std::string date =
      fmt::format("{}-{:02}-{:02}", static_cast<int>(day.year()),
                  static_cast<unsigned>(day.month()), static_cast<unsigned>(day.day()));
  const std::string minute =
      fmt::format("{:02}:{:02}", unix_seconds / 3'600 % 24, unix_seconds / 60 % 60);
  const std::string time = fmt::format("{}:{:02}", minute, unix_seconds % 60);
  const std::string stamp = date + 'T' + time;
  return one_of<DrawnValue>(
      rng,
      {number_value(std::to_string(unix_seconds), stamp + 'Z'),
       number_value(std::to_string(unix_seconds * 1'000 + 250), stamp + ".25Z"),
       text_value(date + ' ' + time, stamp + 'Z'), text_value(stamp + ".125Z", stamp + ".125Z"),
       text_value(date + ' ' + time + "-03:30", stamp + "-03:30"),
       text_value(date + ' ' + minute, date + 'T' + minute + ":00Z"),
       text_value(date, date + "T00:00:00Z"),
       text_value(one_of(rng, {"soon", "2023-02-29", "2024-01-01 25:00:00"}),
                  "0001-01-01T00:00:00Z")});
}

DrawnValue draw_text(Rng& rng, bool is_long) {
  if (!is_long && rng.chance(1, 4))
    return one_of<DrawnValue>(rng, {{R"("\u00e9\ud83d\ude00\/\b")", "'é😀/'||char(8)", "é😀/\b"},
                                    {"[104, 105]", "x'6869'", "hi"},
                                    {"[97, 255]", "x'61ff'", "a\uFFFD"}});
  std::string text;
  for (std::uint64_t i = rng.below(8); i > 0; --i)
    text += one_of(rng, {"tea", " ", "\"", "'", "\\", "\n\t", "\x01", "<&>", "é", "\u2028", "😀"});
  while (is_long && text.size() < 70'000) text += text + "€.";
  return text_value(text, text);
}

DrawnValue draw_blob(Rng& rng, bool is_long, bool as_array) {
  std::vector<unsigned> bytes(is_long ? 50'000 : rng.between(1, 9));
  const std::uint64_t step = rng.below(256);
  std::string raw;
  for (unsigned& byte : bytes) {
    byte = static_cast<unsigned>((raw.size() + 1) * step % 256);
    raw += static_cast<char>(byte);
  }
  const std::string array = fmt::format("[{}]", fmt::join(bytes, ","));
  const std::string literal = fmt::format("x'{:02x}'", fmt::join(bytes, ""));
  std::string base64;
  append_base64(base64, raw);
  return {rng.chance(1, 2) ? array : json_text_of(literal), literal, as_array ? array : base64};
}

DrawnValue draw_number(Rng& rng) {
  const std::string digits =
      one_of(rng, {"0.1", "-2.25", "1e+21", "1.5e-7", "1.7976931348623157e+308",
                   "9223372036854775807", "-9007199254740993", "0"});
  return number_value(digits, JsonCheck(digits).at(""));
}

std::string percent_encoded(std::string_view text) {
  std::string out;
  for (const char c : text)
    out += c == ' '               ? "+"
           : c >= 'a' && c <= 'z' ? std::string(1, c)
                                  : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  return out;
}

// A compound query has the declared types of its first part, and converts no value.
api::Request value_request(Rng& rng, const std::vector<DrawnValue>& values, std::string query) {
  enum class Form : std::uint8_t { positional, named, plain_text, get };
  const auto form = static_cast<Form>(rng.below(4));
  std::vector<std::string> places;
  std::vector<std::string> parameters;
  for (std::size_t i = 0; i < values.size(); ++i) {
    const std::string name = kValueColumns[i].name;
    const bool is_named = form == Form::named;
    places.push_back(is_named                   ? ":$@"[i % 3] + name
                     : form == Form::positional ? "?"
                                                : values[i].literal);
    parameters.push_back((is_named ? '"' + name + "\": " : "") + values[i].parameter);
  }
  const std::string sql = fmt::format(
      "SELECT b, d, t, x, r FROM probes WHERE 0 UNION ALL SELECT {}", fmt::join(places, ", "));
  if (form == Form::get)
    return http_request("GET", "/db/query" + query + "&q=" + percent_encoded(sql));
  if (form == Form::plain_text) {
    api::Request request = http_request("POST", "/db/query" + query, sql);
    request.headers = {{"content-type", "text/plain"}};
    return request;
  }
  std::string list = fmt::format("{}", fmt::join(parameters, ", "));
  if (form == Form::named) list = '{' + list + '}';
  return http_request("POST", one_of(rng, {"/db/query", "/db/request"}) + std::move(query),
                      fmt::format(" [ [{},\n{}] ]", json_text_of(sql), list));
}

struct OutputForm {
  bool associative = false;
  bool qualified = false;
  bool timings = false;
};

std::string check_values(const ProbeOutcome& seen, const std::vector<DrawnValue>& values,
                         OutputForm form) {
  if (seen.response.status != 200) return "";
  JsonCheck body(seen.response.body);
  if (is_failed_read(body)) return "";
  // The table is created by the first of the client's writes that commits.
  if (body.at("/results/0/error") == "no such table: probes" &&
      excluded("value probes before their table exists"))
    return "";
  body.expect("/results/0/error", "absent");
  if (!form.timings) body.expect("/time", "absent");
  body.require(body.size(form.associative ? "/results/0/rows" : "/results/0/values") == 1,
               "the result does not have one row");
  for (std::size_t i = 0; i < values.size(); ++i) {
    const std::string name = (form.qualified ? "probes." : "") + std::string(kValueColumns[i].name);
    const std::string key = form.associative ? name : std::to_string(i);
    if (!form.associative) body.expect("/results/0/columns/" + key, name);
    body.expect("/results/0/types/" + key, kValueColumns[i].type);
    body.expect((form.associative ? "/results/0/rows/0/" : "/results/0/values/0/") + key,
                values[i].result);
  }
  return body.problem();
}

}  // namespace

Probe draw_value_probe(Rng& rng) {
  // Long values take other paths through the parser and the writer. They stay on their node, so
  // that they do not clog a slow link.
  const std::uint64_t long_one = rng.below(60);
  std::string query =
      fmt::format("?timeout=2s&level={}",
                  long_one < 2 ? "none" : one_of(rng, {"none", "weak", "auto", "LINEARIZABLE"}));
  const auto draw_flag = [&](const char* name) {
    const bool is_on = rng.chance(1, 3);
    if (is_on) query.append("&").append(name);
    return is_on;
  };
  const OutputForm form{.associative = draw_flag("associative"),
                        .qualified = draw_flag("qualify_columns"),
                        .timings = draw_flag("timings")};
  const bool blob_array = draw_flag("blob_array");
  draw_flag("pretty");
  std::vector<DrawnValue> values;
  values.push_back(draw_boolean(rng));
  values.push_back(draw_datetime(rng));
  values.push_back(draw_text(rng, long_one == 0));
  values.push_back(draw_blob(rng, long_one == 1, blob_array));
  values.push_back(draw_number(rng));
  Probe probe{.request = value_request(rng, values, std::move(query))};
  probe.check = [values = std::move(values), form](const ProbeOutcome& seen) {
    return check_values(seen, values, form);
  };
  return probe;
}

}  // namespace lockstep::sim
