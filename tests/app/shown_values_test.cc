// Tests how a report shows the arguments and results of an application's requests.
#include "sim/apptest/app/clients/shown_values.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {
namespace THIS_FILE {

const std::string kOne = R"({"type":"integer","value":"1"})";
const std::string kTwo = R"({"type":"integer","value":"2"})";

std::string result_with(const std::string& rows) {
  return R"({"cols":[{"name":"value"}],"rows":[)" + rows + "]}";
}

std::string response_with(const std::string& result) {
  return R"({"type":"ok","response":{"type":"execute","result":)" + result + "}}";
}

RequestRecord exchanged(const std::string& target, const std::string& request,
                        const std::string& response) {
  RequestRecord record =
      describe_request({.method = "POST", .target = target, .headers = {}, .body = request});
  api::Response reply;
  reply.status = 200;
  reply.body = response;
  describe_effects(reply, record);
  return record;
}

TEST(ShownValues, are_sql_literals_in_arguments_and_results) {
  for (const auto& [json, literal] :
       {std::pair<std::string, std::string>{R"({"type":"null"})", "NULL"},
        {R"({"type":"integer","value":"-9223372036854775808"})", "-9223372036854775808"},
        {R"({"type":"float","value":5})", "5.0"},
        {R"({"type":"float","value":0.30000000000000004})", "0.30000000000000004"},
        {R"({"type":"float","value":1e+02})", "100.0"},
        {R"({"type":"float","value":1.25E1})", "12.5"},
        {R"({"type":"float","value":-1e999})", "-1e999"},
        {R"({"type":"text","value":"5"})", "'5'"},
        {R"({"type":"text","value":""})", "''"},
        {R"({"value": "it's  \"]}\u00e9\\", "type": "text"})", "'it''s  \"]}\u00e9\\'"},
        {R"({"type":"text","value":"?","base64":"/A"})", "CAST(x'fc' AS TEXT)"},
        {R"({"type":"blob","base64":""})", "x''"},
        {R"({"type":"blob","base64":"AAECAwQFBgcI"})", "x'0001020304050607...' (9 bytes)"}}) {
    const RequestRecord record =
        exchanged("/v1/execute", R"({"stmt":{"sql":"SELECT ?","args":[)" + json + "]}}",
                  R"({"result":)" + result_with("[" + json + "]") + "}");
    EXPECT_EQ(record.arguments, literal);
    EXPECT_EQ(record.returned, literal);
  }
}

TEST(ShownValues, are_the_rows_of_the_shown_statement) {
  const std::string pipeline =
      R"({"requests":[{"stmt":{"sql":"PRAGMA user_version"}},{"stmt":{"sql":"SELECT n FROM t"}}]})";
  const auto returned = [&pipeline](const std::string& second, const std::string& parts = "") {
    return exchanged("/v3/pipeline", pipeline,
                     parts + R"({"baton":null,"results":[)" +
                         response_with(result_with("[" + kOne + "]")) + "," + second + "]}")
        .returned;
  };
  const std::string rows = "[" + kTwo + "," + kOne + "],[" + kOne + "," + kTwo + "]";
  EXPECT_EQ(returned(response_with(result_with(rows))), "(2, 1), (1, 2)");
  EXPECT_EQ(returned(response_with(result_with(""))), "no rows");
  EXPECT_EQ(returned(response_with(result_with("")), "[" + rows + "]\n"), "(2, 1), (1, 2)");
  EXPECT_EQ(returned(R"({"type":"error","error":{"message":"no such table: t"}})"), "");
  std::string many = rows;
  for (int i = 0; i < 500; ++i) many += "," + rows;
  EXPECT_EQ(returned(response_with(result_with(many))),
            "(2, 1), (1, 2), (2, 1), (1, 2), (2, 1), ...");

  const std::string batch =
      R"({"batch":{"steps":[{"stmt":{"sql":"BEGIN"}},{"stmt":{"sql":"SELECT n FROM t"}}]}})";
  EXPECT_EQ(exchanged("/v1/batch", batch,
                      R"({"result":{"step_results":[{"cols":[]},)" + result_with(rows) + "]}}")
                .returned,
            "(2, 1), (1, 2)");
  EXPECT_EQ(exchanged("/v3/cursor", batch, R"({"baton":null}
{"type":"step_begin","step":0,"cols":[]}
{"type":"step_end"}
{"type":"step_begin","step":1,"cols":[{"name":"n"}]}
{"type":"row","row":[)" + kTwo + R"(]}
{"type":"step_end"})")
                .returned,
            "2");
}

TEST(ShownValues, are_the_json_of_the_http_api) {
  const auto returned = [](const std::string& result) {
    return exchanged("/db/query", R"(["SELECT 1"])", R"({"results":[)" + result + "]}").returned;
  };
  EXPECT_EQ(returned(R"({"types": ["text"], "values": [[ "a  ]}", null ]]})"),
            R"([["a  ]}",null]])");
  EXPECT_EQ(returned(R"({"types":{"values":"real"},"rows":[{"values":1.5}]})"),
            R"([{"values":1.5}])");
  EXPECT_EQ(returned(R"({"columns":["n"],"types":["text"]})"), "no rows");
  const RequestRecord write =
      exchanged("/db/request", R"(["SELECT 1", ["UPDATE t SET n = ?, m = ?", 2.0, "a  b"]])",
                R"({"results":[{"types":["integer"],"values":[[1]]},{"rows_affected":1}]})");
  EXPECT_EQ(write.sql, "UPDATE t SET n = ?, m = ? [2.0, 'a  b']");
  EXPECT_EQ(write.returned, "");
}

TEST(ShownValues, tolerate_a_body_that_is_cut_anywhere) {
  const std::string request = R"({"requests":[{"stmt":{"sql":"SELECT ?","args":[)" + kOne + "]}}]}";
  const std::string response =
      R"({"results":[)" + response_with(result_with(R"([{"type":"text","value":"a\"b"}])")) + "]}";
  for (std::size_t size = 0; size < response.size(); ++size) {
    EXPECT_LE(shown_hrana_statement(request.substr(0, size)).arguments.size(), 3U);
    EXPECT_LE(shown_hrana_rows(response.substr(0, size), {}).text.size(), 7U);
    EXPECT_FALSE(shown_db_rows(response.substr(0, size), {}).has_rows);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
