// The fixture for scenarios that need Hrana's own members and options. It sends pipelines to the
// handlers of StreamScenario's cluster, as a driver would.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/hrana/json_tree.h"
#include "tests/node/stream/stream_fixture.h"

namespace lockstep::sim {

class HranaScenario : public StreamScenario {
 protected:
  using Requests = std::vector<std::string>;  // Of a pipeline, as JSON.

  struct Response {
    // The first value of each result, "ok" if there is none, or the code of its error. They are
    // joined by " | ". If the whole request has failed, it is the status and the code.
    std::string results = "no response";
    std::string baton = {};
    std::string ticket = {};
    std::map<std::size_t, std::string> stamps = {};
    api::Response http = {};

    [[nodiscard]] std::string header(std::string_view name) const {
      for (const auto& [each, value] : http.headers)
        if (each == name) return value;
      return "";
    }
  };
  using Asked = std::shared_ptr<std::optional<Response>>;

  struct Connection {
    std::size_t machine = 0;
    std::string baton = {};
    std::string ticket = {};  // The latest one.
    std::string options = "claims";
    api::Headers headers = {};
  };
  struct Extras {
    std::string claim = {};
    std::string key = {};
  };

  // `a_` and `b_` are the followers.
  void begin_cluster(const node::StreamOptions& options = {},
                     const Swarm& swarm = with_small_entries()) {
    begin_streams(options, swarm);
    a_ = (leader_ + 1) % 3;
    b_ = (leader_ + 2) % 3;
    ASSERT_TRUE(converge(*world, seconds(10)));
  }
  void begin_cluster_of_version_3() {
    Swarm swarm = with_small_entries();
    swarm.node.versions = kPreviousRelease;
    begin_cluster({}, swarm);
  }

  // SQL must need no escaping.
  static std::string stmt(const std::string& sql, const std::string& stamp = "") {
    return R"("stmt":{"sql":")" + sql + (stamp.empty() ? "" : R"(","stamp":")" + stamp) + "\"}";
  }
  static std::string execute(const std::string& sql, const std::string& stamp = "") {
    return R"({"type":"execute",)" + stmt(sql, stamp) + "}";
  }

  // Does not wait for the response, and does not change the connection.
  Asked post(const Connection& connection, const Requests& requests, const Extras& extras) {
    api::Request http{.method = "POST",
                      .target = "/v3/pipeline",
                      .headers = connection.headers,
                      .body = R"({"baton":")" + connection.baton + "\",",
                      .demand = std::make_shared<sql::Demand>()};
    http.headers.emplace_back("x-lockstep-options", connection.options);
    if (!extras.key.empty()) http.headers.emplace_back("idempotency-key", extras.key);
    if (!extras.claim.empty()) http.body += R"("claim":")" + extras.claim + "\",";
    http.body += R"("requests":[)";
    for (const std::string& each : requests) http.body += each + ",";
    http.body.back() = ']';
    http.body += '}';
    Asked asked = std::make_shared<Asked::element_type>();
    EXPECT_TRUE(
        world->machine(connection.machine).handle(std::move(http), [asked](api::Response got) {
          *asked = response_of(std::move(got));
        }));
    return asked;
  }
  Response await(Connection& connection, const Asked& asked) {
    if (!until([&] { return asked->has_value(); }, seconds(30))) return {};
    if (!(*asked)->baton.empty()) connection.baton = (*asked)->baton;
    if (!(*asked)->ticket.empty()) connection.ticket = (*asked)->ticket;
    return **asked;
  }
  Response pipeline(Connection& connection, const Requests& requests, const Extras& extras) {
    return await(connection, post(connection, requests, extras));
  }
  Response pipeline(Connection& connection, const Requests& requests) {
    return pipeline(connection, requests, {});
  }
  std::string sql(Connection& connection, const std::string& text, const std::string& stamp = "") {
    return pipeline(connection, {execute(text, stamp)}).results;
  }
  std::string query(const std::string& text) {
    Connection connection{.machine = world->leader().value()};
    return sql(connection, text);
  }

  bool has_metric(std::size_t machine, const std::string& line) {
    return world->ask(machine, {.method = "GET", .target = "/metrics", .headers = {}, .body = ""})
        .value()
        .body.contains('\n' + line + '\n');
  }

  std::size_t a_ = 0;
  std::size_t b_ = 0;

 private:
  using Json = api::hrana::JsonTree::Value;

  static std::string text_in(Json object, std::string_view name) {
    const std::optional<Json> member = object.find(name);
    return member ? std::string(member->text()) : "";
  }
  static std::string text_of_result(Json result) {
    if (const auto error = result.find("error")) return text_in(*error, "code");
    const auto executed = result.find("response")->find("result");
    const auto rows = executed ? executed->find("rows") : std::nullopt;
    return rows && rows->begin() != rows->end() ? text_in(rows->begin().begin(), "value") : "ok";
  }
  static Response response_of(api::Response http) {
    constexpr std::size_t kStatementsMax = 16;
    const api::hrana::JsonTree tree = api::hrana::JsonTree::parse(http.body).value();
    const Json body = tree.root();
    Response response{.results = "",
                      .baton = text_in(body, "baton"),
                      .ticket = text_in(body, "ticket"),
                      .http = std::move(http)};
    if (const auto stamps = body.find("stamps"))
      for (std::size_t i = 0; i < kStatementsMax; ++i)
        if (stamps->find(std::to_string(i)))
          response.stamps[i] = text_in(*stamps, std::to_string(i));
    if (const auto results = body.find("results"))
      for (const Json result : *results)
        response.results += (response.results.empty() ? "" : " | ") + text_of_result(result);
    else
      response.results = std::to_string(response.http.status) + " " + text_in(body, "code");
    return response;
  }
};

}  // namespace lockstep::sim
