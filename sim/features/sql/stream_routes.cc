#include "sim/features/sql/stream_routes.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "sim/clients/hrana/codec.h"
#include "sim/clients/hrana/root_codec.h"
#include "sim/clients/requests.h"
#include "sim/oracles/errors.h"

namespace lockstep::sim::generated {

RoutedCall::RoutedCall(hrana::Call call, Rng& rng) : call_(std::move(call)) {
  using Type = hrana::Operation::Kind;
  const Type first = call_.operations.front().kind;
  const bool fits_version_1 = call_.baton.empty() && call_.operations.size() == 2 &&
                              call_.closes() && (first == Type::execute || first == Type::batch);
  if (first == Type::batch && call_.operations.size() == 1 && rng.chance(2, 3)) {
    call_.endpoint = hrana::Call::Endpoint::cursor;
  } else if (fits_version_1 && rng.chance(1, 6)) {
    version_1_type_ = first == Type::batch ? "batch" : "execute";
  } else if (hrana::fits_root(call_) && rng.chance(1, 6)) {
    uses_root_ = true;
  } else {
    if (rng.chance(1, 3)) call_.endpoint = hrana::Call::Endpoint::v2;
    if (call_.closes() && rng.chance(1, 6)) store_sql();
  }
}

void RoutedCall::store_sql() {
  std::vector<hrana::Operation> stores;
  const auto store = [&stores](const std::string& sql) {
    const int id = static_cast<int>(stores.size());
    stores.push_back({.kind = hrana::Operation::Kind::store_sql, .sql_id = id, .sql = sql});
    return id;
  };
  hrana::Operation& operation = call_.operations.front();
  if (operation.kind == hrana::Operation::Kind::sequence) {
    operation.sql_id = store(operation.sql);
  } else {
    for (hrana::Step& step : operation.steps) step.sql_id = store(step.statement.sql);
  }
  stored_ = stores.size();
  call_.operations.insert(call_.operations.begin(), stores.begin(), stores.end());
}

api::Request RoutedCall::encode() const {
  if (uses_root_) return hrana::encode_root_call(call_);
  api::Request request = hrana::encode_call(call_);
  if (version_1_type_.empty()) return request;
  const std::string member = version_1_type_ == "batch" ? "batch" : "stmt";
  request.target.replace(0, request.target.find('?'), "/v1/" + version_1_type_);
  // The member ends where the operation `close` begins.
  request.body.erase(request.body.rfind(",{"));
  request.body.replace(0, request.body.find('"' + member + "\":"), "{");
  return request;
}

Result<hrana::Reply> RoutedCall::decode(const api::Response& response) const {
  if (uses_root_) return hrana::decode_root_reply(call_, response);
  if (!version_1_type_.empty()) return decode_version_1(response);
  Result<hrana::Reply> reply = hrana::decode_reply(call_, response);
  if (reply && reply->status == 200)
    reply->results.erase(reply->results.begin(),
                         reply->results.begin() + static_cast<std::ptrdiff_t>(stored_));
  return reply;
}

Result<hrana::Reply> RoutedCall::decode_version_1(const api::Response& response) const {
  if (response.status == 200 && response.body.starts_with('{')) {
    api::Response pipeline;
    pipeline.status = 200;
    pipeline.headers = response.headers;
    pipeline.body = fmt::format(
        R"({{"baton":null,"base_url":null,"results":[{{"type":"ok","response":{{"type":"{}",{}}},)"
        R"({{"type":"ok","response":{{"type":"close"}}}}]}})",
        version_1_type_, response.body.substr(1));
    return hrana::decode_reply(call_, pipeline);
  }
  const JsonCheck body(response.body);
  const hrana::Outcome error{.status = hrana::Outcome::Status::error,
                             .code = body.at("/code"),
                             .message = body.at("/message"),
                             .extended_code = call_.options.c_api ? body.at("/extended_code") : ""};
  if (find_hrana_error(error.code) != nullptr && response.status != 200)
    return hrana::Reply{.status = response.status, .error = error};
  if (version_1_type_ == "execute" && response.status == 400 && error.code.starts_with("SQLITE_"))
    return hrana::Reply{.results = {{error}}};
  return hrana::decode_reply(call_, response);
}

}  // namespace lockstep::sim::generated
