#include "sim/clients/availability/pipeline.h"

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <cstdint>

#include "sim/clients/availability/service_oracle.h"

namespace lockstep::sim {

api::Request pipeline_of(const std::string& baton, std::initializer_list<std::string> sql,
                         bool closes) {
  std::string requests;
  for (const std::string& text : sql)
    requests += fmt::format(R"({{"type":"execute","stmt":{{"sql":"{}"}}}},)", text);
  if (closes) requests += R"({"type":"close"},)";
  if (!requests.empty()) requests.pop_back();
  return json_post("/v3/pipeline",
                   fmt::format(R"({{"baton":{},"requests":[{}]}})",
                               baton.empty() ? "null" : '"' + baton + '"', requests));
}

std::string text_of_member(std::string_view json, std::string_view name) {
  const std::string label = fmt::format(R"("{}":")", name);
  const std::size_t at = json.find(label);
  if (at == std::string_view::npos) return "";
  json.remove_prefix(at + label.size());
  return std::string(json.substr(0, json.find('"')));
}

const char* draw_begin(Rng& rng) {
  constexpr std::array kBegins = {"BEGIN ", "BEGIN ", "BEGIN IMMEDIATE ", "BEGIN IMMEDIATE ",
                                  "BEGIN EXCLUSIVE "};
  return kBegins.at(rng.below(kBegins.size()));
}

Duration draw_pause(Rng& rng, Duration most) {
  return Duration(rng.below(static_cast<std::uint64_t>(most.count())));
}

}  // namespace lockstep::sim
