// What the client sends when a request of its transaction gets no response, and when it asks for an
// empty commit (docs/reference/claims.md).
#include <gtest/gtest.h>

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "tests/client/scripted_node.h"

namespace lockstep::client {
namespace THIS_FILE {

constexpr char kNoRows[] = R"({"response":{"result":{"cols":[]}}})";

std::string row_with(const std::string& value) {
  return R"({"response":{"result":{"cols":[{}],"rows":[[{"type":"integer","value":")" + value +
         R"("}]]}}})";
}

std::string error_with(const std::string& code) {
  return R"({"error":{"code":")" + code + R"(","message":"failed"}})";
}

// A baton that begins with `t` leaves a transaction open. `members` follow it.
Answer answer(const std::string& baton, const std::string& result = kNoRows,
              const std::string& members = "", const std::string& changes = "0") {
  return {.status = 200,
          .headers = {},
          .body = R"({"baton":")" + baton + "\"," + members + R"("results":[)" + result +
                  R"(,{"response":{"is_autocommit":)" + (baton[0] == 't' ? "false" : "true") +
                  R"(,"used_writer":true,"last_insert_rowid":"0","changes":")" + changes +
                  R"(","total_changes":")" + changes + R"("}}]})"};
}

class ClaimTest : public testing::Test {
 protected:
  // Sends requests 0 and 1. Only the first response has a ticket, and only the second a stamp.
  void begin() {
    node.responses = {answer("t1", kNoRows, R"("ticket":"T1",)"),
                      answer("t2", row_with("7"), R"("stamps":{"0":"S1"},)")};
    ASSERT_TRUE(stream.run(Statement("BEGIN IMMEDIATE")));
    ASSERT_TRUE(stream.run(Statement("SELECT random()")));
  }
  Outcome run(const std::string& sql, std::deque<std::optional<Answer>> responses) {
    node.responses = std::move(responses);
    const Outcome outcome = stream.run(Statement(sql));
    EXPECT_TRUE(node.responses.empty()) << sql;
    return outcome;
  }

  [[nodiscard]] bool has(std::size_t request, const std::string& member,
                         const std::string& value) const {
    return node.received.at(request).request.body.contains('"' + member + R"(":")" + value + '"');
  }
  [[nodiscard]] std::string header(std::size_t request, std::string_view name) const {
    for (const auto& [each, value] : node.received.at(request).request.headers)
      if (each == name) return value;
    return "";
  }
  [[nodiscard]] bool asks_for_empty_commit(std::size_t request) const {
    return header(request, kOptionsHeader).contains("empty-commit");
  }
  [[nodiscard]] std::string host(std::size_t request) const {
    return node.received.at(request).address.host;
  }

  ScriptedNode node;
  Cluster cluster{{.hosts = {{"n1", 4001}, {"n2", 4001}, {"n3", 4001}}}, node};
  Stream stream{cluster};
};

TEST_F(ClaimTest, goes_to_the_next_address_with_the_last_ticket_and_the_stamps) {
  begin();
  ASSERT_TRUE(run("DELETE FROM t",
                  {std::nullopt, answer("t3"), answer("t4", row_with("7")), answer("t5")}));
  EXPECT_EQ(host(2) + host(3) + host(4) + host(5), "n1n2n2n2");
  EXPECT_TRUE(has(3, "claim", "T1") && has(3, "sql", "BEGIN IMMEDIATE"));
  EXPECT_EQ(header(3, "Idempotency-Key"), "");
  EXPECT_TRUE(has(4, "baton", "t3") && has(4, "stamp", "S1") && !has(4, "claim", "T1"));
  EXPECT_TRUE(has(5, "baton", "t4") && has(5, "sql", "DELETE FROM t"));
}

TEST_F(ClaimTest, a_later_claim_has_only_the_ticket_and_the_stamps_of_the_repeat) {
  begin();
  ASSERT_TRUE(run("DELETE FROM t", {std::nullopt, answer("t3", kNoRows, R"("ticket":"T2",)"),
                                    answer("t4", row_with("7")), answer("t5")}));
  ASSERT_TRUE(run("DELETE FROM u", {std::nullopt, answer("t6"), answer("t7", row_with("7")),
                                    answer("t8"), answer("t9")}));
  EXPECT_TRUE(has(7, "claim", "T2"));
  EXPECT_FALSE(has(8, "stamp", "S1"));
}

TEST_F(ClaimTest, takes_the_writer_at_once_for_a_deferred_begin) {
  const std::string both = R"({"response":{"result":{"step_results":[{"cols":[]},{"cols":[]}]}}})";
  ASSERT_TRUE(run("BEGIN", {}));
  ASSERT_TRUE(run("DELETE FROM t", {answer("t1", both, R"("ticket":"T1",)")}));
  ASSERT_TRUE(run("DELETE FROM u", {std::nullopt, answer("t2", both), answer("t3")}));
  EXPECT_TRUE(has(0, "sql", "BEGIN") && has(2, "sql", "BEGIN IMMEDIATE"));
}

TEST_F(ClaimTest, after_a_refusal_the_old_baton_goes_on_and_the_call_claims_no_more) {
  begin();
  ASSERT_TRUE(run("DELETE FROM t", {std::nullopt, answer("a1", error_with("CLAIM_REFUSED")),
                                    std::nullopt, answer("t3")}));
  EXPECT_TRUE(has(4, "baton", "t2") && has(5, "baton", "t2"));
}

TEST_F(ClaimTest, after_a_different_result_the_new_stream_is_rolled_back) {
  begin();
  ASSERT_TRUE(run("DELETE FROM t", {std::nullopt, answer("t3"), answer("t4", row_with("8")),
                                    answer("a1"), answer("t5")}));
  EXPECT_TRUE(has(5, "baton", "t4") && has(5, "sql", "ROLLBACK"));
  EXPECT_TRUE(has(6, "baton", "t2") && has(6, "sql", "DELETE FROM t"));
}

TEST_F(ClaimTest, a_late_response_is_dropped_if_a_claim_succeeds_meanwhile) {
  begin();
  node.slow = 2;
  ASSERT_TRUE(run("DELETE FROM t",
                  {answer("t3"), answer("t4"), answer("t5", row_with("7")), answer("t6")}));
  EXPECT_TRUE(has(3, "claim", "T1"));
  EXPECT_TRUE(has(5, "baton", "t5") && has(5, "sql", "DELETE FROM t"));
}

TEST_F(ClaimTest, a_late_response_counts_if_the_claim_is_refused) {
  begin();
  node.slow = 2;
  ASSERT_TRUE(run("DELETE FROM t", {answer("t3"), answer("a1", error_with("CLAIM_REFUSED"))}));
  ASSERT_TRUE(run("DELETE FROM u", {answer("t4")}));
  EXPECT_TRUE(has(3, "claim", "T1") && has(4, "baton", "t3"));
  EXPECT_EQ(host(3) + host(4), "n2n1");
}

TEST_F(ClaimTest, no_response_is_late_on_a_virtual_clock) {
  node.has_virtual_clock = true;
  begin();
  node.slow = 2;
  ASSERT_TRUE(run("DELETE FROM t", {answer("t3")}));
  EXPECT_EQ(node.received.size(), 3U);
}

TEST_F(ClaimTest, a_transaction_without_a_ticket_is_not_claimed) {
  ASSERT_TRUE(run("BEGIN IMMEDIATE", {answer("t1")}));
  ASSERT_TRUE(run("DELETE FROM t", {std::nullopt, answer("t2")}));
  EXPECT_TRUE(has(2, "baton", "t1"));
}

TEST_F(ClaimTest, the_second_commit_has_the_first_ones_key_and_stores_it) {
  begin();
  ASSERT_TRUE(
      run("COMMIT", {std::nullopt, answer("t3"), answer("t4", row_with("7")), answer("a1")}));
  ASSERT_TRUE(has(2, "sql", "COMMIT") && has(5, "sql", "COMMIT") && has(5, "baton", "t4"));
  EXPECT_NE(header(2, "Idempotency-Key"), "");
  EXPECT_EQ(header(5, "Idempotency-Key"), header(2, "Idempotency-Key"));
  EXPECT_TRUE(asks_for_empty_commit(2));
  EXPECT_FALSE(asks_for_empty_commit(5));
}

TEST_F(ClaimTest, after_an_error_of_the_second_commit_the_key_decides) {
  begin();
  const Answer reused{.status = 422,
                      .headers = {},
                      .body = R"({"code":"IDEMPOTENCY_KEY_REUSED","message":"taken"})"};
  Answer stored = answer("a2");
  stored.headers.emplace_back("x-lockstep-replayed", "true");
  ASSERT_TRUE(
      run("COMMIT", {std::nullopt, answer("t3"), answer("t4", row_with("7")),
                     answer("t5", error_with("SQLITE_CONSTRAINT")), answer("a1"), reused, stored}));
  EXPECT_TRUE(has(6, "baton", "t5") && has(6, "sql", "ROLLBACK"));
  EXPECT_TRUE(has(7, "sql", "BEGIN IMMEDIATE") && has(7, "sql", "COMMIT"));
  for (const std::size_t request : {7U, 8U}) {
    EXPECT_EQ(header(request, "Idempotency-Key"), header(2, "Idempotency-Key"));
    EXPECT_FALSE(asks_for_empty_commit(request));
  }
}

TEST_F(ClaimTest, a_transaction_that_has_changed_a_row_asks_for_no_empty_commit) {
  begin();
  ASSERT_TRUE(run("DELETE FROM t", {answer("t3", kNoRows, "", "1")}));
  ASSERT_TRUE(run("COMMIT", {answer("a1", kNoRows, "", "1")}));
  EXPECT_FALSE(asks_for_empty_commit(3));
}

TEST_F(ClaimTest, a_transaction_that_would_not_be_repeated_asks_for_no_empty_commit) {
  ASSERT_TRUE(run("BEGIN IMMEDIATE", {answer("t1", kNoRows, R"("ticket":"T1",)")}));
  ASSERT_TRUE(run("COMMIT", {answer("a1")}));
  EXPECT_FALSE(asks_for_empty_commit(1));
}

}  // namespace THIS_FILE
}  // namespace lockstep::client
