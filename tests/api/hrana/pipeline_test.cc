#include "api/hrana/pipeline.h"

#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <limits>
#include <tuple>

#include "api/hrana/commit_analysis.h"
#include "api/json/json_weight.h"
#include "api/text/go_format.h"
#include "base/rng.h"
#include "wire/command.h"

namespace lockstep::api::hrana {
namespace THIS_FILE {

std::string body_of(const std::string& requests) {
  return R"({"baton":null,"requests":[)" + requests + "]}";
}
std::string execute(const std::string& sql, const std::string& more = "") {
  return R"({"type":"execute","stmt":{"sql":")" + sql + '"' + more + "}}";
}
std::string batch_guarded_by(const std::string& condition) {
  return R"({"type":"batch","batch":{"steps":[{"stmt":{"sql":"A"}},{"stmt":{"sql":"B"}},)"
         R"({"stmt":{"sql":"C"},"condition":)" +
         condition + "}]}}";
}
Pipeline parsed(const std::string& requests) {
  auto pipeline = parse_pipeline(body_of(requests), Endpoint::pipeline);
  EXPECT_TRUE(pipeline) << pipeline.error().message;
  return std::move(pipeline).value();
}
std::string complaint_about(const std::string& body) {
  const auto pipeline = parse_pipeline(body, Endpoint::pipeline);
  return pipeline ? "accepted" : pipeline.error().message;
}
std::string command_with(const std::string& argument) {
  return parsed(execute("S", R"(,"args":[)" + argument + "]")).operations[0].steps[0].command;
}
wire::Value first_argument(const std::string& command) {
  return wire::decode_command(command).value().statements.at(0).parameters.at(0).value;
}
double real_from(const std::string& number) {
  return std::get<double>(
      first_argument(command_with(R"({"type":"float","value":)" + number + "}")));
}

TEST(HranaPipeline, arguments_keep_their_exact_values) {
  using wire::Value;
  const std::pair<const char*, Value> cases[] = {
      {R"({"type":"null"})", wire::Null{}},
      {R"({"value":"-9223372036854775808","type":"integer"})", INT64_MIN},
      {R"({"type":"integer","value":9007199254740993})", std::int64_t{9007199254740993}},
      {R"({"type":"float","value":3})", 3.0},
      {R"({"type":"float","value":-1e999})", -std::numeric_limits<double>::infinity()},
      {R"({"type":"text","value":"a\u0000\ud83d"})", std::string_view("a\0\xef\xbf\xbd", 5)},
      {R"({"type":"blob","base64":"/w=="})", wire::BlobBytes{"\xff"}},
      {R"({"type":"blob","base64":"/w"})", wire::BlobBytes{"\xff"}},
      {R"({"type":"blob","base64":""})", wire::BlobBytes{""}}};
  for (const auto& [json, value] : cases)
    EXPECT_TRUE(first_argument(command_with(json)) == value) << json;
  EXPECT_TRUE(std::signbit(real_from("-0")));
}

TEST(HranaPipeline, every_float_survives_its_shortest_spelling) {
  Rng rng(1);
  for (int i = 0; i < 2'000; ++i) {
    const auto value = std::bit_cast<double>(rng.next());
    if (!std::isfinite(value)) continue;
    std::string number;
    append_json_number(number, value);
    ASSERT_EQ(real_from(number), value) << number;
  }
}

TEST(HranaPipeline, a_complaint_names_the_member) {
  const auto argument = [](const std::string& json) {
    return body_of(execute("A") + "," + execute("B", R"(,"args":[)" + json + "]"));
  };
  const std::pair<std::string, const char*> cases[] = {
      {"", "invalid JSON: the text is empty"},
      {R"({"requests":[],})", "trailing comma"},
      {R"({"requests":[]} {})", "invalid JSON: line 1, column 17"},
      {"{\"requests\":[],\"x\":\"\xe9\"}", "UTF-8"},
      {std::string(200, '['), "nested too deeply"},
      {"[]", "the body: must be an object"},
      {"{}", "requests: is missing"},
      {R"({"baton":1,"requests":[]})", "baton: must be a string"},
      {body_of("1"), "requests[0]: must be an object"},
      {body_of(R"({"type":"open"})"), "requests[0].type: must be one of close, execute"},
      {body_of(R"({"type":"close"},{"type":"close"})"),
       "requests[1]: follows a request that closes"},
      {body_of(R"({"type":"describe"})"), "requests[0]: must have exactly one of sql and sql_id"},
      {body_of(execute("A", R"(,"sql_id":1)")), "requests[0].stmt: must have exactly one"},
      {body_of(execute(R"(DELETE FROM t\u0000 WHERE x)")), "stmt.sql: contains a zero byte"},
      {body_of(execute("SELECT " + std::string(20'000, '('))), "stmt.sql: is nested too deeply"},
      {body_of(R"({"type":"close_sql","sql_id":2147483648})"), "sql_id: must be a 32-bit integer"},
      {body_of(execute("A", R"(,"named_args":[{"name":"","value":{}}])")), "named_args[0].name"},
      {argument(R"({"type":"integer","value":"9223372036854775808"})"),
       "requests[1].stmt.args[0].value: must be a 64-bit integer"},
      {argument(R"({"type":"float","value":null})"), "args[0].value: is missing"},
      {argument(R"({"type":"blob","base64":"A"})"), "args[0].base64: is not valid base64"},
      {body_of(batch_guarded_by(R"({"type":"not","cond":{"type":"ok","step":2}})")),
       "batch.steps[2].condition.cond.step: must be the index of an earlier step"}};
  for (const auto& [body, part] : cases) {
    const std::string complaint = complaint_about(body);
    EXPECT_TRUE(complaint.contains(part) && complaint.ends_with("(INVALID_REQUEST)")) << complaint;
  }
}

TEST(HranaPipeline, limits_admit_their_last_value) {
  const auto nested = [](std::size_t depth) {
    std::string condition = R"({"type":"is_autocommit"})";
    while (--depth > 0) condition = R"({"type":"and","conds":[)" + condition + "]}";
    return body_of(batch_guarded_by(condition));
  };
  EXPECT_EQ(complaint_about(nested(kConditionDepthMax())), "accepted");
  EXPECT_TRUE(complaint_about(nested(kConditionDepthMax() + 1)).ends_with("(REQUEST_TOO_LARGE)"));
  std::string requests;
  for (std::size_t i = 1; i < kStepsMax(); ++i) requests += R"({"type":"get_autocommit"},)";
  EXPECT_EQ(complaint_about(body_of(requests + execute("A"))), "accepted");
  EXPECT_TRUE(complaint_about(body_of(requests + batch_guarded_by("null")))
                  .ends_with("(REQUEST_TOO_LARGE)"));
}

TEST(HranaPipeline, a_skipped_step_is_neither_ok_nor_an_error) {
  const auto holds = [](const std::string& json, StepOutcome second, bool is_autocommit = true) {
    return parsed(batch_guarded_by(json))
        .operations[0]
        .steps[2]
        .condition.holds({StepOutcome::ok, second}, is_autocommit);
  };
  const std::string ok = R"({"type":"ok","step":1})";
  const std::string error = R"({"type":"error","step":1})";
  const std::string either = R"({"type":"or","conds":[)" + ok + "," + error + "]}";
  EXPECT_TRUE(holds(ok, StepOutcome::ok));
  EXPECT_FALSE(holds(ok, StepOutcome::error));
  EXPECT_TRUE(holds(either, StepOutcome::error));
  EXPECT_FALSE(holds(either, StepOutcome::skipped));
  EXPECT_FALSE(holds(R"({"type":"and","conds":[)" + ok + "," + error + "]}", StepOutcome::ok));
  EXPECT_TRUE(holds(R"({"type":"not","cond":{"type":"is_autocommit"}})", StepOutcome::ok, false));
  EXPECT_TRUE(holds("null", StepOutcome::error));
}

TEST(HranaPipeline, the_digest_ignores_the_baton_and_the_spelling) {
  const std::uint64_t digest = parsed(execute("A")).digest;
  const auto respelled = parse_pipeline(
      "\xef\xbb\xbf"
      R"({"requests": [{"stmt": {"args": [], "sql": "A", "new": 1}, "type": "execute"}], "baton": "b"})"
      "\r\n",
      Endpoint::pipeline);
  EXPECT_EQ(respelled.value().baton, "b");
  EXPECT_EQ(respelled->digest, digest);
  for (const std::string& other :
       {execute("B"), execute("A", R"(,"args":[{"type":"null"}])"),
        execute("A", R"(,"want_rows":false)"), execute("A") + "," + execute("A")})
    EXPECT_NE(parsed(other).digest, digest) << other;
  EXPECT_NE(parsed(batch_guarded_by(R"({"type":"ok","step":0})")).digest,
            parsed(batch_guarded_by(R"({"type":"ok","step":1})")).digest);
}

TEST(HranaPipeline, a_stored_text_gets_the_arguments_of_its_step) {
  const std::string arguments = R"(,"named_args":[{"name":":a","value":{"type":"null"}}])";
  const Pipeline stored = parsed(R"({"type":"execute","stmt":{"sql_id":-1)" + arguments + "}}");
  EXPECT_EQ(with_sql(stored.operations[0].steps[0].command, "A"),
            parsed(execute("A", arguments)).operations[0].steps[0].command);
}

TEST(HranaPipeline, only_a_request_that_cannot_commit_is_called_harmless) {
  const std::string insert = execute("INSERT OR ROLLBACK INTO t VALUES(1)");
  EXPECT_FALSE(may_commit(parsed(insert), true));
  EXPECT_FALSE(may_commit(parsed(execute("BEGIN") + "," + execute("SELECT 1")), false));
  EXPECT_FALSE(may_commit(parsed(insert + "," + execute("ROLLBACK")), true));
  const std::string reads = execute("BEGIN") + "," + execute("SELECT 1") + ",";
  EXPECT_FALSE(may_commit(parsed(reads + execute("COMMIT")), false));
  EXPECT_TRUE(may_commit(parsed(reads + execute("COMMIT")), true));
  EXPECT_TRUE(may_commit(parsed(reads + insert + "," + execute("COMMIT")), false));
  EXPECT_TRUE(may_commit(parsed(reads + execute("COMMIT") + "," + insert), false));
  EXPECT_TRUE(may_commit(parsed(insert), false));
  for (const std::string& requests :
       {insert + "," + insert, execute("ROLLBACK") + "," + insert, execute("/**/ ;Commit"),
        execute("END"), execute("RELEASE s"), std::string(R"({"type":"sequence","sql":"A"})"),
        std::string(R"({"type":"execute","stmt":{"sql_id":1}})")})
    EXPECT_TRUE(may_commit(parsed(requests), true)) << requests;
}

TEST(HranaPipeline, the_tree_of_a_body_counts_towards_the_memory_budget) {
  EXPECT_EQ(JsonWeight().of(R"({"a,:":[1,2]})"), 3 * JsonWeight::kNodeBytes);
}

std::string claim_body(const std::string& claim, const std::string& stamp) {
  return R"({"claim":)" + claim + R"(,"requests":[)" + execute("S", R"(,"stamp":)" + stamp) + "]}";
}

TEST(HranaPipeline, a_claim_and_its_stamps_are_read_with_the_option) {
  const Pipeline pipeline =
      parse_pipeline(claim_body(R"("1.a.b.3.10")", R"("1.3e8.7.0")"), Endpoint::pipeline, true)
          .value();
  EXPECT_EQ(pipeline.claim,
            (node::Ticket{.stream = 10, .owner = 11, .term = Term{3}, .index = LogIndex{16}}));
  const std::string& command = pipeline.operations.at(0).steps.at(0).command;
  for (const std::string& each : {command, with_sql(command, "stored SQL")}) {
    const wire::Stamp stamp = wire::stamp_of(each).value();
    EXPECT_EQ(std::tuple(stamp.now.unix_ms, stamp.seed.low, stamp.seed.high),
              std::tuple(1000, 7U, 0U));
  }
}

TEST(HranaPipeline, a_cursor_has_no_claim_and_no_stamps) {
  const Pipeline cursor = parse_pipeline(R"({"claim":"1.a.b.3.10","batch":{"steps":[)"
                                         R"({"stmt":{"sql":"S","stamp":"1.3e8.7.0"}}]}})",
                                         Endpoint::cursor, true)
                              .value();
  EXPECT_FALSE(cursor.claim);
  EXPECT_FALSE(wire::stamp_of(cursor.operations.at(0).steps.at(0).command));
}

TEST(HranaPipeline, a_malformed_claim_or_stamp_is_named_but_not_quoted) {
  const auto complaint = [](const std::string& claim, const std::string& stamp) {
    const auto pipeline = parse_pipeline(claim_body(claim, stamp), Endpoint::pipeline, true);
    return pipeline ? "accepted" : pipeline.error().message;
  };
  EXPECT_EQ(complaint("null", "null"), "accepted");
  EXPECT_TRUE(complaint(R"("1.a.b.3")", "null").contains("claim"));
  EXPECT_TRUE(complaint("7", "null").contains("claim"));
  const std::string of_stamp = complaint("null", R"("1.3e8.5eed")");
  EXPECT_TRUE(of_stamp.contains("requests[0].stmt.stamp")) << of_stamp;
  EXPECT_FALSE(of_stamp.contains("5eed")) << of_stamp;
}

// A key that was used without them must still match.
TEST(HranaPipeline, a_claim_and_its_stamps_do_not_change_the_digest) {
  EXPECT_EQ(
      parse_pipeline(claim_body(R"("1.a.b.3.10")", R"("1.3e8.7.0")"), Endpoint::pipeline, true)
          .value()
          .digest,
      parsed(execute("S")).digest);
}

// A chain that has stored its outcomes must be a chain for every later release.
TEST(HranaPipeline, a_chain_has_at_most_1024_statements) {
  const auto length_of = [](int statements) {
    std::string steps = R"({"stmt":{"sql":"S"}})";
    for (int i = 1; i < statements; ++i)
      steps +=
          R"(,{"stmt":{"sql":"S"},"condition":{"type":"ok","step":)" + std::to_string(i - 1) + "}}";
    return chain_length(parsed(R"({"type":"batch","batch":{"steps":[)" + steps + "]}}"));
  };
  EXPECT_EQ(length_of(1024), 1024U);
  EXPECT_EQ(length_of(1025), 0U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::api::hrana
