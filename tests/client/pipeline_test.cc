#include "client/stream/pipeline.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "client/stream/reply_reader.h"

namespace lockstep::client {
namespace THIS_FILE {

using Kind = Statement::Kind;
using Type = Value::Type;

std::string response(const std::string& result) {
  return R"({"baton":"b","results":[{"type":"ok","response":{"type":"execute","result":)" + result +
         R"(}},{"type":"ok","response":{"is_autocommit":true}}]})";
}

Result<Reply> read_bytewise(const std::string& body, std::size_t statements = 1) {
  ReplyReader reader(statements);
  for (const char& byte : body) TRY(reader.put({&byte, 1}));
  return reader.finish();
}

std::vector<Row> all_of(Spool& spool) {
  std::vector<Row> rows;
  for (Row row; spool.next(row).value();) rows.push_back(row);
  return rows;
}

TEST(Statement, is_classified_whatever_its_spelling) {
  EXPECT_EQ(Statement("\xEF\xBB\xBF; /* x */ end TRANSACTION;").kind, Kind::commit);
  EXPECT_EQ(Statement("WITH c AS (SELECT 1) SELECT replace(1, 2, 3)").kind, Kind::read);
  EXPECT_EQ(Statement("WITH c AS (SELECT 1) DELETE FROM t").kind, Kind::write);
  EXPECT_EQ(Statement("ROLLBACK TRANSACTION TO s").kind, Kind::rollback_to);
  EXPECT_EQ(Statement("BEGIN nonsense").kind, Kind::begin);
  EXPECT_EQ(Statement("PRAGMA main.user_version = 1").kind, Kind::write);
  EXPECT_TRUE(Statement("PRAGMA [Query_Only](+0x1)").turns_on);
  EXPECT_TRUE(Statement("CREATE VIRTUAL TABLE IF NOT EXISTS \"Temp\".t USING x").creates_objects);
  EXPECT_FALSE(Statement("CREATE TABLE temp(a)").creates_objects);
  EXPECT_TRUE(Statement("CREATE TABLE t AS SELECT Changes ()").counters.any());
  EXPECT_TRUE(Statement("SELECT 'changes()'").counters.none());
  EXPECT_TRUE(Statement("INSERT INTO changes(a) VALUES (1)").counters.none());
}

TEST(Pipeline, arguments_keep_their_types_and_bytes) {
  const Row values{{},
                   {Type::integer, "-1"},
                   {Type::real, "1e999"},
                   {Type::text, "\xff"},
                   {Type::text, std::string("\"\0", 2)},
                   {Type::blob, "a"}};
  EXPECT_EQ(Statement("SELECT ?", values).arguments,
            R"({"type":"null"},{"type":"integer","value":"-1"},{"type":"float","value":1e999},)"
            R"({"type":"text","base64":"/w=="},{"type":"text","value":"\"\u0000"},)"
            R"({"type":"blob","base64":"YQ=="})");
}

TEST(ReplyReader, puts_the_parts_before_the_remaining_rows) {
  auto reply = read_bytewise(
      "[[{\"type\":\"integer\",\"value\":\"1\"}],[{\"type\":\"null\"}]]\n" +
      response(R"({"cols":[{"name":"a"}],"rows":[[{"type":"text","value":"?","base64":"/A"}]]})"));
  ASSERT_TRUE(reply) << reply.error().text;
  EXPECT_EQ(
      all_of(reply->results.at(0).rows),
      (std::vector<Row>{Row{Value{Type::integer, "1"}}, Row(1), Row{Value{Type::text, "\xfc"}}}));
}

TEST(ReplyReader, refuses_a_response_that_does_not_fit_its_request) {
  const std::string empty = response(R"({"cols":[],"rows":[]})");
  EXPECT_TRUE(read_bytewise(empty));
  EXPECT_FALSE(read_bytewise(empty, 2));
  EXPECT_FALSE(read_bytewise(empty.substr(0, empty.size() - 1)));
  EXPECT_FALSE(read_bytewise(response(R"({"cols":[],"rows":[[{"type":"null"}]]})")));
  EXPECT_FALSE(
      read_bytewise(response(R"({"cols":[{}],"rows":[[{"type":"integer","value":"x"}]]})")));
  EXPECT_FALSE(read_bytewise(R"({"results":[]})", 0));
}

TEST(ReplyReader, refuses_every_truncated_response) {
  const std::string body =
      "[[{\"type\":\"null\"}]]\n" + response(R"({"cols":[{"name":"a"}],"rows":[]})");
  EXPECT_TRUE(read_bytewise(body + " \r\n"));
  EXPECT_FALSE(read_bytewise(body + "{}"));
  for (std::size_t size = 0; size < body.size(); ++size)
    EXPECT_FALSE(read_bytewise(body.substr(0, size))) << size;
}

TEST(ReplyReader, takes_the_members_of_a_response_in_any_order_and_skips_unknown_ones) {
  const auto reply = read_bytewise(
      R"({"new":{"baton":"x","cols":[],"rows":[1],"results":[]},"results":[)"
      R"({"response":{"total_changes":"3","changes":"2","last_insert_rowid":"1",)"
      R"("is_autocommit":false,"used_writer":true}},)"
      R"({"response":{"result":{"last_insert_rowid":"7","rows":[[{"type":"null"}]],)"
      R"("affected_row_count":12,"cols":[{"decltype":"INT","new":{"name":"x"},"n\u0061me":"a",)"
      R"("name":"b"}]},"type":"execute"},"new":[{"error":{}}]},)"
      R"({"response":{"is_autocommit":true}}],)"
      R"("stamps":{"0":"s","x":"y"},"ticket":"t","fixed_time":true,"schema_version":"5","baton":"b"})");
  ASSERT_TRUE(reply) << reply.error().text;
  EXPECT_TRUE(reply->is_ok() && reply->has_run && reply->in_transaction && reply->has_fixed_time);
  EXPECT_EQ(reply->used_writer, true);
  EXPECT_EQ(reply->baton, "b");
  EXPECT_EQ(reply->ticket, "t");
  EXPECT_EQ(reply->stamps, (std::map<std::size_t, std::string>{{0, "s"}}));
  EXPECT_EQ(reply->schema_version, 5);
  const Counters counters = reply->counters.value_or(Counters{});
  EXPECT_EQ(std::tuple(counters.last_insert_rowid, counters.changes, counters.total_changes),
            std::tuple(1, 2, 3));
  const StatementResult& result = reply->results.at(0);
  EXPECT_EQ(result.changes, 12);
  EXPECT_EQ(result.last_insert_rowid, 7);
  ASSERT_EQ(result.columns.size(), 1U);
  EXPECT_EQ(result.columns[0].name, "a");
  EXPECT_EQ(result.columns[0].declared_type, "INT");
}

TEST(ReplyReader, leaves_out_what_an_old_server_does_not_tell) {
  const auto reply =
      read_bytewise(R"({"baton":null,"results":[{"response":{"is_autocommit":true}}]})", 0);
  ASSERT_TRUE(reply) << reply.error().text;
  EXPECT_TRUE(reply->has_run);
  EXPECT_FALSE(reply->baton || reply->used_writer || reply->counters || reply->schema_version);
}

TEST(ReplyReader, reads_a_description) {
  const auto reply = read_bytewise(response(
      R"({"params":[{"name":null},{"name":":a"}],"is_explain":false,"is_readonly":true,"cols":[)"
      R"({"name":"c","decltype":null,"database":"main","table":"t","origin":"o"},{"name":"1"}]})"));
  ASSERT_TRUE(reply) << reply.error().text;
  const StatementResult& result = reply->results.at(0);
  EXPECT_EQ(result.parameters, (std::vector<std::string>{"", ":a"}));
  EXPECT_TRUE(result.is_read_only && !result.is_explain);
  std::string columns;
  for (const Column& each : result.columns)
    for (const auto& text : {each.name, each.declared_type, each.database, each.table, each.origin})
      columns += text + ',';
  EXPECT_EQ(columns, "c,,main,t,o,1,,,,,");
}

TEST(ReplyReader, keeps_the_first_error_and_the_results_before_it) {
  const auto reply = read_bytewise(
      R"({"results":[{"response":{"result":{"step_errors":[null,)"
      R"({"message":"m","code":"SQLITE_CONSTRAINT","extended_code":2067},null],)"
      R"("last_insert_rowid":"9","step_results":[{"cols":[],"affected_row_count":1},null,null]}}},)"
      R"({"response":{"result":{"cols":[]},"type":"describe"}},)"
      R"({"error":{"message":"later","code":"SQLITE_ERROR"}},)"
      R"({"response":{"is_autocommit":true}}]})",
      4);
  ASSERT_TRUE(reply) << reply.error().text;
  EXPECT_TRUE(reply->has_run && reply->code == Code::sqlite_constraint);
  EXPECT_EQ(reply->message, "m");
  EXPECT_EQ(reply->extended_code, 2067);
  ASSERT_EQ(reply->results.size(), 1U);
  EXPECT_EQ(reply->results[0].changes, 1);
  EXPECT_FALSE(reply->results[0].last_insert_rowid);
}

TEST(ReplyReader, tells_a_refused_request_from_a_foreign_body) {
  const auto reply = read_bytewise(R"({"message":"","code":"STREAM_EXPIRED"})");
  ASSERT_TRUE(reply) << reply.error().text;
  EXPECT_TRUE(reply->code == Code::stream_expired && !reply->has_run);
  for (const char* const body :
       {"null", "\"a\"", "{}", " []", "[]\n", R"({"message":"m"})", R"({"code":"STREAM_EXPIRED"})",
        R"({"results":[{"error":null},{"response":{"is_autocommit":true}}]})"})
    EXPECT_FALSE(read_bytewise(body)) << body;
}

Result<Reply> read_cell(const std::string& cell) {
  return read_bytewise(response(R"({"cols":[{}],"rows":[[)" + cell + "]]}"));
}

TEST(ReplyReader, takes_the_members_of_a_value_in_any_order_and_skips_unknown_ones) {
  auto reply = read_bytewise(
      response(R"({"cols":[{},{}],"rows":[)"
               R"([{"value":"a\n","new":{"type":"x","value":[1]},"type":"text","value":"b"},)"
               R"({"value":-1.50e3,"type":"float"}],)"
               R"([{"base64":"","type":"blob"},{"t\u0079pe":"null","value":"x"}]]})"));
  ASSERT_TRUE(reply) << reply.error().text;
  EXPECT_EQ(all_of(reply->results.at(0).rows),
            (std::vector<Row>{Row{Value{Type::text, "a\n"}, Value{Type::real, "-1.50e3"}},
                              Row{Value{Type::blob, ""}, Value{}}}));
}

TEST(ReplyReader, keeps_zero_bytes_and_the_extreme_integers) {
  auto reply = read_bytewise(response(
      R"({"cols":[{},{}],"rows":[)"
      R"([{"type":"text","value":"a\u0000b"},{"type":"integer","value":"-9223372036854775808"}],)"
      R"([{"type":"text","value":""},{"type":"integer","value":"9223372036854775807"}]]})"));
  ASSERT_TRUE(reply) << reply.error().text;
  EXPECT_EQ(all_of(reply->results.at(0).rows),
            (std::vector<Row>{
                Row{{Type::text, std::string("a\0b", 3)}, {Type::integer, "-9223372036854775808"}},
                Row{{Type::text, ""}, {Type::integer, "9223372036854775807"}}}));
}

TEST(ReplyReader, refuses_a_malformed_value) {
  EXPECT_TRUE(read_cell(R"({"type":"null"})"));
  for (const char* const cell :
       {"", "1", "[]", "{}", R"({"type":"date"})", R"({"type":["null"]})", R"({"type":"text"})",
        R"({"type":"text","value":1})", R"({"type":"float","value":"1"})", R"({"type":"integer"})",
        R"({"type":"integer","value":"9223372036854775808"})", R"({"type":"blob","value":"a"})",
        R"({"type":"blob","base64":"Y"})", R"({"type":"blob","base64":1234})",
        "{\"type\":\"text\",\"value\":\"\xff\"}"})
    EXPECT_FALSE(read_cell(cell)) << cell;
  EXPECT_FALSE(read_bytewise(response(R"({"cols":[{}],"rows":[1]})")));
}

TEST(ReplyReader, decodes_a_large_blob_in_pieces) {
  for (const std::size_t size : {12'288U, 12'289U, 100'000U, 100'001U, 100'002U}) {
    Value blob{Type::blob};
    for (std::size_t i = 0; i < size; ++i) blob.bytes += static_cast<char>(i % 251);
    std::string cell;
    append_hrana(cell, blob);
    std::erase(cell, '=');
    auto reply = read_cell(cell);
    ASSERT_TRUE(reply) << reply.error().text;
    EXPECT_TRUE(all_of(reply->results.at(0).rows) == std::vector<Row>{Row{blob}}) << size;
  }
  // The padding falls on the end of the first piece.
  EXPECT_FALSE(read_cell(R"({"type":"blob","base64":")" + std::string(16'383, 'A') + "=AAAA\"}"));
}

TEST(Spool, keeps_large_rows_in_their_place_and_in_the_digest) {
  const auto rows_with = [](char last) {
    const std::string large(100'000, 'a');
    return std::vector<Row>{Row{Value{Type::text, large}}, Row{Value{Type::text, "b"}},
                            Row{Value{Type::text, large + last}}};
  };
  Spool added;
  Spool taken;
  Spool other;
  for (const Row& row : rows_with('c')) ASSERT_TRUE(added.add(row));
  for (Row& row : rows_with('c')) ASSERT_TRUE(taken.take(row));
  for (Row& row : rows_with('d')) ASSERT_TRUE(other.take(row));
  EXPECT_EQ(added.digest(), taken.digest());
  EXPECT_NE(other.digest(), taken.digest());
  EXPECT_TRUE(all_of(taken) == rows_with('c'));
}

TEST(Spool, returns_rows_that_went_through_its_file) {
  std::vector<Row> rows;
  Spool spool;
  for (char fill = 'a'; fill < 'k'; ++fill)
    ASSERT_TRUE(spool.add(rows.emplace_back(Row{{Type::blob, std::string(1U << 20U, fill)}, {}})));
  EXPECT_TRUE(all_of(spool) == rows);
}

}  // namespace THIS_FILE
}  // namespace lockstep::client
