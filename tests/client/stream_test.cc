#include "client/stream/stream.h"

#include <gtest/gtest.h>

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "tests/client/scripted_node.h"

namespace lockstep::client {
namespace THIS_FILE {

std::string error_of(const std::string& code) {
  return R"({"code":")" + code + R"(","message":"failed"})";
}

Answer refusal(unsigned status, const std::string& code) {
  return {.status = status, .headers = {}, .body = error_of(code)};
}

Answer response_with(const std::string& result, const std::string& changes) {
  return {.status = 200,
          .headers = {},
          .body = R"({"baton":"b","results":[)" + result +
                  R"(,{"response":{"is_autocommit":true,"last_insert_rowid":"0","changes":")" +
                  changes + R"(","total_changes":")" + changes + R"("}}]})"};
}

Answer failure(const std::string& code) {
  return response_with(R"({"error":)" + error_of(code) + "}", "0");
}

Answer success(const std::string& changes) {
  return response_with(
      R"({"response":{"result":{"cols":[],"affected_row_count":)" + changes + "}}}", changes);
}

class StreamTest : public testing::Test {
 protected:
  // Leaves a stream that has replaced one whose last statement changed 5 rows.
  void lose_stream_after_write() {
    node.responses = {success("5")};
    ASSERT_TRUE(stream.run(Statement("UPDATE t SET a = 1")));
    stream.close();
    ASSERT_EQ(stream.counters().changes, 5);
  }

  ScriptedNode node;
  Cluster cluster{{.hosts = {{"node", 4001}}}, node};
  Stream stream{cluster};
};

TEST_F(StreamTest, write_reports_its_own_error_after_the_response_to_its_fence_is_lost) {
  node.responses = {std::nullopt, failure("SQLITE_ERROR"), std::nullopt,
                    refusal(422, "IDEMPOTENCY_KEY_REUSED")};
  const Outcome outcome = stream.run(Statement("INSERT INTO missing VALUES(1)"));
  EXPECT_EQ(outcome.kind, Outcome::Kind::error);
  EXPECT_EQ(outcome.code.text(), "SQLITE_ERROR");
  EXPECT_TRUE(outcome.is_from_sqlite);
  EXPECT_TRUE(node.responses.empty());
}

TEST_F(StreamTest, unknown_outcome_says_why_the_fence_failed) {
  node.responses = {std::nullopt, failure("SQLITE_ERROR"),
                    Answer{.status = 403,
                           .headers = {},
                           .body = R"({"code":"FORBIDDEN","message":"no permission"})"}};
  const Outcome outcome = stream.run(Statement("INSERT INTO missing VALUES(1)"));
  EXPECT_EQ(outcome.kind, Outcome::Kind::unknown);
  EXPECT_TRUE(outcome.message.ends_with("settle the outcome failed with: no permission"))
      << outcome.message;
}

TEST_F(StreamTest, fence_counts_even_if_its_response_was_not_stored) {
  node.responses = {std::nullopt, failure("SQLITE_ERROR"), refusal(409, "ALREADY_COMMITTED")};
  const Outcome outcome = stream.run(Statement("INSERT INTO missing VALUES(1)"));
  EXPECT_EQ(outcome.kind, Outcome::Kind::error);
  EXPECT_EQ(outcome.code.text(), "SQLITE_ERROR");
}

TEST_F(StreamTest, repeat_whose_new_stream_expires_begins_with_the_same_baton_again) {
  Answer in_transaction = success("0");
  constexpr std::string_view kAutocommit = "true";
  in_transaction.body.replace(in_transaction.body.find(kAutocommit), kAutocommit.size(), "false");
  node.responses = {
      success("5"),   in_transaction, refusal(400, "BATON_REUSED"), failure("STREAM_EXPIRED"),
      in_transaction, in_transaction};
  for (const char* const sql : {"UPDATE t SET a = 1", "BEGIN IMMEDIATE", "SELECT changes()"})
    ASSERT_TRUE(stream.run(Statement(sql))) << sql;
  ASSERT_EQ(node.received.size(), 6U);
  EXPECT_EQ(node.received[4].request.body, node.received[1].request.body);
}

TEST_F(StreamTest, constraint_error_on_a_new_stream_sets_changes_to_zero) {
  lose_stream_after_write();
  node.responses = {failure("SQLITE_CONSTRAINT"), success("0")};
  EXPECT_EQ(stream.run(Statement("UPDATE t SET id = 1")).code.text(), "SQLITE_CONSTRAINT");
  EXPECT_EQ(stream.counters().changes, 0);
  EXPECT_TRUE(stream.run(Statement("SELECT changes()")));
}

TEST_F(StreamTest, compile_error_on_a_new_stream_keeps_changes) {
  lose_stream_after_write();
  node.responses = {failure("SQLITE_ERROR")};
  EXPECT_EQ(stream.run(Statement("UPDATE missing SET id = 1")).code.text(), "SQLITE_ERROR");
  EXPECT_EQ(stream.counters().changes, 5);
  EXPECT_TRUE(stream.run(Statement("SELECT changes()")).message.contains("was lost"));
}

TEST_F(StreamTest, first_read_fetches_an_index_only_if_its_key_is_refused) {
  Answer expired = refusal(500, "OUTCOME_UNKNOWN");
  expired.headers.emplace_back("x-lockstep-reason", "key-expired");
  node.responses = {expired, success("0")};
  EXPECT_TRUE(stream.run(Statement("SELECT total_changes()")));
  std::string keys;
  for (const ScriptedNode::Received& each : node.received)
    for (const auto& [name, value] : each.request.headers)
      if (name == "Idempotency-Key") keys += value.substr(0, value.rfind('.')) + ' ';
  EXPECT_EQ(keys, "lockstep-after.0 lockstep-after.1 ");
}

TEST(Record, arguments_count_by_their_bytes_and_descriptions_do_not_count) {
  // It counts as 16 + 8 + 600 + 400 bytes, and has far more in JSON.
  const Statement row(
      "VALUES (?, ?, ?)",
      std::array{Value{Value::Type::integer, "1"}, Value{Value::Type::text, std::string(600, '\n')},
                 Value{Value::Type::blob, std::string(400, 'b')}});
  const Statement description = Statement::describing(row.sql);
  Record record({});
  for (int i = 0; i < 1024; ++i) {
    ASSERT_TRUE(record.add(std::array{&description}, {}, 0, 0));
    ASSERT_TRUE(record.add(std::array{&row}, {}, 0, 0));
  }
  EXPECT_FALSE(record.add(std::array{&row}, {}, 0, 0));
  EXPECT_TRUE(record.is_too_large());
}

}  // namespace THIS_FILE
}  // namespace lockstep::client
