// What clients of libSQL's server expect besides pipelines: version 1 of the protocol, /dump,
// /health, /version, and its rule for last_insert_rowid.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "api/hrana/pipeline.h"
#include "api/hrana/response_body.h"
#include "api/hrana/results.h"
#include "tests/api/handler_fixture.h"

namespace lockstep::api::hrana {
namespace THIS_FILE {

Step step_of(const std::string& sql) {
  const std::string body = R"({"stmt":{"sql":")" + sql + "\"}}";
  return parse_pipeline(body, Endpoint::v1_execute).value().operations.at(0).steps.at(0);
}

Response v1_execute_response(Rendered result) {
  ResponseBody body(Endpoint::v1_execute);
  body.add(Operation::Kind::execute, std::move(result));
  body.add(Operation::Kind::close, "");
  return finished_response(body.take(response_head(Endpoint::v1_execute, std::nullopt)));
}

TEST(HranaVersion1, a_request_runs_on_a_new_stream_and_closes_it) {
  const Pipeline execute =
      parse_pipeline(R"({"baton":"a1","stmt":{"sql":"A"}})", endpoint_at("/v1/execute")).value();
  EXPECT_FALSE(execute.baton);
  ASSERT_EQ(execute.operations.size(), 2U);
  EXPECT_EQ(execute.operations[0].kind, Operation::Kind::execute);
  EXPECT_EQ(execute.operations[0].steps.at(0).command, command_of("A"));
  EXPECT_TRUE(execute.closes());

  const Pipeline batch =
      parse_pipeline(R"({"batch":{"steps":[{"stmt":{"sql":"A"}},{"stmt":{"sql":"B"}}]}})",
                     endpoint_at("/v1/batch"))
          .value();
  EXPECT_EQ(batch.operations.at(0).steps.size(), 2U);
  EXPECT_TRUE(batch.closes());
}

TEST(HranaVersion1, a_malformed_body_is_described) {
  EXPECT_EQ(parse_pipeline("{}", Endpoint::v1_execute).error().message,
            "stmt: is missing (INVALID_REQUEST)");
  EXPECT_EQ(parse_pipeline("[]", Endpoint::v1_batch).error().message,
            "the body: must be an object (INVALID_REQUEST)");
}

TEST(HranaVersion1, a_statement_has_a_result_or_an_error_status) {
  const Response succeeded = v1_execute_response("{}");
  EXPECT_EQ(succeeded.status, 200U);
  EXPECT_EQ(succeeded.body, R"({"result":{}})");
  const Response failed =
      v1_execute_response(std::unexpected(failure_of({.text = "no", .sqlite_code = 2067})));
  EXPECT_EQ(failed.status, 400U);
  EXPECT_EQ(failed.body, R"({"status":400,"message":"no","code":"SQLITE_CONSTRAINT"})");
  EXPECT_EQ(v1_execute_response(std::unexpected(failure(kBusy, "later"))).status, 503U);
}

TEST(HranaVersion1, a_batch_succeeds_even_if_a_step_fails) {
  ResponseBody body(Endpoint::v1_batch);
  body.begin_batch();
  body.add_step("{}");
  body.add_step(std::unexpected(failure_of({.text = "no", .sqlite_code = 1})));
  body.end_batch();
  body.add(Operation::Kind::close, "");
  const Response response =
      finished_response(body.take(response_head(Endpoint::v1_batch, std::nullopt)));
  EXPECT_EQ(response.status, 200U);
  EXPECT_EQ(response.body, R"({"result":{"step_results":[{},null],)"
                           R"("step_errors":[null,{"message":"no","code":"SQLITE_ERROR"}]}})");
}

TEST(HranaRowid, updates_and_deletes_are_told_from_inserts) {
  for (const char* sql : {"UPDATE t SET v = 'into'", "/* insert */ delete FROM t",
                          "WITH c AS (SELECT 1) UPDATE t SET v = replace(v, 'a', 'b')"})
    EXPECT_TRUE(step_of(sql).updates_or_deletes()) << sql;
  for (const char* sql :
       {"INSERT INTO t VALUES(0)", "REPLACE INTO t VALUES(0)", "WITH c AS (SELECT 1) SELECT 1",
        "WITH c AS (SELECT 1) INSERT INTO t VALUES(0) ON CONFLICT DO UPDATE SET v = 1"})
    EXPECT_FALSE(step_of(sql).updates_or_deletes()) << sql;
  const Step stored{.command = command_of(""),
                    .stored = {.id = 1, .text = std::make_shared<const std::string>("DELETE")}};
  EXPECT_TRUE(stored.updates_or_deletes());
}

TEST(HranaRowid, an_update_does_not_report_the_zero_of_a_new_stream) {
  const auto rowid_after = [](std::int64_t rowid, bool is_update) {
    const std::string json =
        render_result({.counters = {.last_insert_id = rowid, .rows_affected = 1}},
                      {.updates_or_deletes = is_update})
            .value();
    return json.substr(json.rfind(':') + 1);
  };
  EXPECT_EQ(rowid_after(0, true), "null}");
  EXPECT_EQ(rowid_after(41, true), R"("41"})");
  EXPECT_EQ(rowid_after(0, false), R"("0"})");
}

class LibsqlRoutes : public HandlerTest {};

TEST_F(LibsqlRoutes, health_and_version_need_no_leader) {
  start(Standing::leaderless);
  EXPECT_EQ(get("/health").status, 200U);
  EXPECT_EQ(get("/version").body, "lockstepd 9\n");
}

TEST_F(LibsqlRoutes, health_fails_while_the_node_stops) {
  start(Standing::leader);
  HandlerOptions options;
  options.is_stopping = [] { return true; };
  handler_ = std::make_unique<Handler>(*node_, clock_, options);
  EXPECT_EQ(get("/health").status, 503U);
}

TEST_F(LibsqlRoutes, a_dump_is_a_linearizable_sql_backup) {
  start(Standing::follower);
  for (const auto& [target, form] :
       {std::pair("/dump", "sql"), std::pair("/dump?fmt=binary&preserve_row_ids=false", "sql"),
        std::pair("/dump?preserve_row_ids=true", "rowids")}) {
    script_.answers.emplace_back(node::Answer{});
    EXPECT_EQ(header_of(get(target), "Content-Type"), "application/sql");
    EXPECT_EQ(script_.calls.back(), "read linearizable 30000");
    EXPECT_EQ(script_.commands.back().statements.at(0).sql, form);
  }
  EXPECT_EQ(get("/dump?preserve_row_ids=yes").status, 400U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::api::hrana
