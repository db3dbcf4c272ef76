#include "bench/hrana.h"

#include <cstddef>

#include "base/text/json_string.h"
#include "bench/requests.h"

namespace lockstep::bench {

std::string hrana_statement(std::string_view sql, std::optional<std::uint64_t> argument) {
  const std::string arguments =
      argument ? R"({"type":"integer","value":")" + std::to_string(*argument) + R"("})" : "";
  return R"({"sql":)" + json_string(sql) + R"(,"args":[)" + arguments + "]}";
}

std::string HranaStream::request(const Options& options, const std::string& statement,
                                 const std::string& key) const {
  return post(
      options, "/v2/pipeline",
      R"({"baton":)" + baton_ + R"(,"requests":[{"type":"execute","stmt":)" + statement + "}]}",
      key);
}

void HranaStream::continue_from(const Reply& reply) {
  constexpr std::string_view kHead = R"({"baton":")";
  baton_ = "null";
  if (!reply.body.starts_with(kHead)) return;
  const std::string_view rest = reply.body.substr(kHead.size());
  baton_ = '"' + std::string(rest.substr(0, rest.find('"'))) + '"';
}

}  // namespace lockstep::bench
