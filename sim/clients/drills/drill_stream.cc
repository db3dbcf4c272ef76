#include "sim/clients/drills/drill_stream.h"

#include <fmt/format.h>

#include "sim/clients/requests.h"
#include "sim/world/world.h"

namespace lockstep::sim {

std::string DrillStream::run(std::string_view sql, std::string_view arguments) {
  return send(
      fmt::format(R"({{"type":"execute","stmt":{{"sql":"{}","args":[{}]}}}})", sql, arguments));
}

std::string DrillStream::send(std::string_view request) {
  const std::string body = fmt::format(R"({{"baton":{},"requests":[{}]}})", baton_, request);
  const auto response = world_.ask(node_, http_request("POST", "/v2/pipeline", body), seconds(30));
  if (!response) return "no response";
  const JsonCheck json(response->body);
  baton_ = '"' + json.at("/baton") + '"';
  return response->status == 200 && json.at("/results/0/type") == "ok"
             ? ""
             : fmt::format("{} {}", response->status, response->body);
}

}  // namespace lockstep::sim
