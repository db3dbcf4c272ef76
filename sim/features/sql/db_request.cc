#include "sim/features/sql/db_request.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>
#include <variant>

#include "base/text/json_string.h"
#include "sim/clients/requests.h"

namespace lockstep::sim::generated {
namespace {

struct ArgumentEncoder {
  bool has_other_form;

  std::string operator()(wire::Null) const { return "null"; }
  std::string operator()(std::int64_t value) const {
    if (has_other_form && (value == 0 || value == 1)) return value == 1 ? "true" : "false";
    return std::to_string(value);
  }
  std::string operator()(double value) const {
    return has_other_form ? fmt::format("{:.14e}", value) : fmt::format("{:#}", value);
  }
  std::string operator()(const std::string& value) const { return json_string(value); }
  std::string operator()(const sql::Bytes& blob) const {
    const std::vector<std::uint8_t> bytes(blob.value.begin(), blob.value.end());
    return has_other_form ? fmt::format("\"x'{:02x}'\"", fmt::join(bytes, ""))
                          : fmt::format("[{}]", fmt::join(bytes, ","));
  }
};

std::string json_of_text(const hrana::Statement& text, Rng& rng) {
  const std::string sql = json_string(text.sql);
  if (text.arguments.empty()) return rng.chance(1, 6) ? "[" + sql + "]" : sql;
  std::vector<std::string> values;
  for (const hrana::Argument& each : text.arguments) {
    const std::string value = std::visit(ArgumentEncoder{rng.chance(1, 2)}, each.value);
    values.push_back(each.name.empty() ? value : json_string(each.name) + ": " + value);
  }
  if (text.arguments.front().name.empty())
    return fmt::format("[{}, {}]", sql, fmt::join(values, ", "));
  return fmt::format("[{}, {{{}}}]", sql, fmt::join(values, ", "));
}

std::string form_encoded(const std::string& text) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == ' ' || std::isalnum(byte) != 0)
      encoded += c == ' ' ? '+' : c;
    else
      encoded += fmt::format("%{:02X}", byte);
  }
  return encoded;
}

api::Request without_options(const DbRequest& request, Rng& rng) {
  const hrana::Statement& first = request.texts.front();
  const bool is_query = request.route == DbRequest::Route::query;
  if (request.texts.size() == 1 && first.arguments.empty()) {
    if (is_query && rng.chance(1, 2))
      return http_request("GET", request.target() + "&q=" + form_encoded(first.sql));
    if ((is_query || request.route == DbRequest::Route::execute) && rng.chance(1, 3))
      return {.method = "POST",
              .target = request.target(),
              .headers = {{"content-type", "text/plain"}},
              .body = first.sql};
  }
  std::vector<std::string> texts;
  texts.reserve(request.texts.size());
  for (const hrana::Statement& each : request.texts) texts.push_back(json_of_text(each, rng));
  return http_request("POST", request.target(), fmt::format("[{}]", fmt::join(texts, ",\n")));
}

}  // namespace

std::string DbRequest::target() const {
  constexpr std::array kPaths = {"execute?", "execute?queue&", "request?", "query?"};
  std::string text =
      fmt::format("/db/{}raft_index&timeout=10s", kPaths.at(std::to_underlying(route)));
  const auto add = [&text](bool is_set, const std::string& parameter) {
    if (is_set) text += "&" + parameter;
  };
  add(transaction, "transaction");
  add(wait, "wait");
  add(noparse, "noparse");
  add(associative, "associative=true");
  add(blob_array, "blob_array");
  add(qualify_columns, "qualify_columns");
  add(timings, "timings");
  add(pretty, "pretty");
  add(!level.empty(), "level=" + level);
  add(min_index > 0, fmt::format("min_index={}", min_index));
  add(db_timeout_ns > 0, fmt::format("db_timeout={}ns", db_timeout_ns));
  return text;
}

bool DbRequest::has_write() const {
  return std::ranges::count(texts, hrana::Role::write, &hrana::Statement::role) > 0;
}

api::Request encode_request(const DbRequest& request, Rng& rng) {
  api::Request encoded = without_options(request, rng);
  if (!request.key.empty()) encoded.headers.emplace_back("idempotency-key", request.key);
  // The other options must not change a response of these endpoints.
  hrana::Options options = hrana::Options::draw(rng);
  options.stored_values = request.stored_values;
  options.own_commit = request.own_commit;
  options.add_to(encoded);
  return encoded;
}

}  // namespace lockstep::sim::generated
