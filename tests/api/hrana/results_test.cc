#include "api/hrana/results.h"

#include <gtest/gtest.h>

#include <limits>

#include "api/hrana/part_renderer.h"
#include "api/hrana/response_body.h"

namespace lockstep::api::hrana {
namespace THIS_FILE {

sql::StatementOutcome one_column(std::vector<sql::Cell> cells) {
  sql::Rows rows{.columns = {{.name = "v", .type = "int", .declared = "Int"}},
                 .cells = std::move(cells)};
  return {.result = {.outcome = std::move(rows)},
          .counters = {.last_insert_id = INT64_MAX, .rows_affected = 2}};
}

TEST(HranaResults, every_value_has_a_json_form) {
  const auto outcome = one_column({wire::Null{}, INT64_MIN, 0.1, std::string("\"\xff"),
                                   -std::numeric_limits<double>::infinity(), sql::Bytes{"\xff"}});
  EXPECT_EQ(render_result(outcome, {}),
            R"({"cols":[{"name":"v","decltype":"Int"}],"rows":[[{"type":"null"}],)"
            R"([{"type":"integer","value":"-9223372036854775808"}],[{"type":"float","value":0.1}],)"
            R"([{"type":"text","value":"\"\ufffd"}],[{"type":"float","value":-1e999}],)"
            R"([{"type":"blob","base64":"/w"}]],"affected_row_count":2,)"
            R"("last_insert_rowid":"9223372036854775807"})");
  EXPECT_EQ(render_result({}, {}),
            R"({"cols":[],"rows":[],"affected_row_count":0,"last_insert_rowid":null})");
}

TEST(HranaResults, unwanted_rows_do_not_count_towards_the_limit) {
  const auto outcome = one_column({std::string(1'000, 'x')});
  const std::size_t size = render_result(outcome, {}).value().size();
  EXPECT_TRUE(render_result(outcome, {.bytes_max = size}));
  EXPECT_FALSE(render_result(outcome, {.bytes_max = size - 1}));
  EXPECT_EQ(render_result(outcome, {.wants_rows = false, .bytes_max = 200}),
            render_result(one_column({}), {}));
}

// Checks that the pieces of a part have the text of the same rows in a whole result.
void expect_part_like_result(const sql::Rows& rows, bool has_exact_text) {
  std::string part;
  for (PartRenderer renderer(rows, has_exact_text); !renderer.at_end();) {
    const std::string piece = renderer.next_piece();
    EXPECT_FALSE(piece.empty());
    EXPECT_LT(piece.size(), 800'000U);
    part += piece;
  }
  const std::string whole =
      render_result({.result = {.outcome = rows}}, {.has_exact_text = has_exact_text}).value();
  const std::size_t begin = whole.find(R"("rows":)") + 7;
  EXPECT_TRUE(part == whole.substr(begin, whole.rfind(R"(,"affected)") - begin) + '\n');
}

TEST(HranaResults, a_part_has_the_rows_of_a_whole_result_in_small_pieces) {
  sql::Rows rows{.columns = {{.name = "a"}, {.name = "b"}}};
  expect_part_like_result(rows, false);
  for (std::int64_t i = 0; i < 40'000; ++i) rows.cells.emplace_back(i);
  expect_part_like_result(rows, false);
  // The prefixes move the cuts through a character and through a group of base64.
  for (const std::string_view unit : {"\xf0\x9f\x98\x80", "=", "\x01\"", "\xe2\x80\xa8\x80"}) {
    for (std::size_t prefix = 0; prefix < 4; ++prefix) {
      std::string bytes(prefix, 'x');
      while (bytes.size() < 900'000 + prefix) bytes += unit;
      rows.cells = {bytes, sql::Bytes{bytes}, wire::Null{}, bytes};
      expect_part_like_result(rows, prefix != 0);
    }
  }
}

TEST(HranaResults, a_description_has_null_for_what_has_no_name_or_type) {
  const sql::StatementDescription description{
      .parameters = {std::nullopt, ":a"}, .columns = {{.name = "c"}}, .is_read_only = true};
  EXPECT_EQ(render_result({.description = description}, {}),
            R"({"params":[{"name":null},{"name":":a"}],"cols":[{"name":"c","decltype":null}],)"
            R"("is_explain":false,"is_readonly":true})");
}

std::string batch_in(Endpoint endpoint, std::string result) {
  ResponseBody body(endpoint);
  body.begin_batch();
  body.add_step(std::move(result));
  body.add_step(std::nullopt);
  body.add_step(std::unexpected(failure_of({.text = "no", .sqlite_code = 2067})));
  body.end_batch();
  if (endpoint == Endpoint::pipeline) body.add(Operation::Kind::close, "");
  return body.take(response_head(endpoint, "b"));
}

TEST(HranaResults, a_batch_has_a_result_and_an_error_for_each_step) {
  EXPECT_EQ(batch_in(Endpoint::pipeline, "{}"),
            R"({"baton":"b","base_url":null,"results":[{"type":"ok","response":{"type":"batch",)"
            R"("result":{"step_results":[{},null,null],"step_errors":[null,null,)"
            R"({"message":"no","code":"SQLITE_CONSTRAINT"}]}}},)"
            R"({"type":"ok","response":{"type":"close"}}]})");
}

TEST(HranaResults, a_cursor_has_a_line_for_each_entry) {
  const std::string step = render_result(one_column({wire::Null{}}), {.cursor_step = 0}).value();
  EXPECT_EQ(batch_in(Endpoint::cursor, step), R"({"baton":"b","base_url":null}
{"type":"step_begin","step":0,"cols":[{"name":"v","decltype":"Int"}]}
{"type":"row","row":[{"type":"null"}]}
{"type":"step_end","affected_row_count":2,"last_insert_rowid":"9223372036854775807"}
{"type":"step_error","step":2,"error":{"message":"no","code":"SQLITE_CONSTRAINT"}}
)");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api::hrana
