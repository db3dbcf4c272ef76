#include "sim/features/service/pipeline.h"

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <cstdint>

#include "sim/clients/hrana/codec.h"

namespace lockstep::sim {

api::Request pipeline_of(const std::string& baton, std::initializer_list<std::string> sql,
                         bool closes) {
  hrana::Call call{.baton = baton};
  for (const std::string& text : sql)
    call.operations.push_back({.steps = {{.statement = {.sql = text}}}});
  if (closes) call.operations.push_back({.kind = hrana::Operation::Kind::close});
  api::Request request = hrana::encode_call(call);
  request.target.erase(request.target.find('?'));
  return request;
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
