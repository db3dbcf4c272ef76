#include "api/admin/transactions.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>

#include "api/json/json_object.h"

namespace lockstep::api {
namespace THIS_FILE {

node::StreamsStatus status_with_conflicts() {
  node::StreamsStatus status{.suspended = 2,
                             .suspensions = {.other_write = 30, .idle = 4, .silent_owner = 1},
                             .repeats = 33};
  for (std::uint64_t count = 9; count > 0; --count)
    status.conflicts.push_back({.sql = "SELECT \"secret\"\n",
                                .count = count,
                                .age = seconds(2),
                                .keeps_writer = count == 9});
  return status;
}

TEST(TransactionsStatus, counts_suspensions_by_cause) {
  const std::string json = transactions_json(status_with_conflicts(), /*shows_details=*/false);
  EXPECT_EQ(select_json(json, "suspended"), "2");
  EXPECT_EQ(select_json(json, "suspensions"), R"({"other_write":30,"idle":4,"silent_owner":1})");
  EXPECT_EQ(select_json(json, "repeats"), "33");
}

TEST(TransactionsStatus, the_text_of_a_conflicting_statement_is_a_detail) {
  const std::string first = R"("conflicts":[{"count":9,"age_ms":2000,"keeps_writer":true)";
  EXPECT_TRUE(transactions_json(status_with_conflicts(), /*shows_details=*/true)
                  .contains(first + R"(,"sql":"SELECT \"secret\"\n"})"));
  const std::string plain = transactions_json(status_with_conflicts(), /*shows_details=*/false);
  EXPECT_TRUE(plain.contains(first + "}"));
  EXPECT_FALSE(plain.contains("secret"));
}

TEST(TransactionsStatus, metrics_rank_five_statements_without_their_text) {
  MetricsText out;
  write_transactions(out, status_with_conflicts());
  const std::string text = out.take();
  for (const char* line : {"\nlockstep_transactions_suspended 2\n",
                           "\nlockstep_transaction_suspensions_total{cause=\"idle\"} 4\n",
                           "\nlockstep_transaction_repeats_total 33\n",
                           "\nlockstep_transaction_statement_conflicts{rank=\"1\"} 9\n",
                           "\nlockstep_transaction_statement_conflicts{rank=\"5\"} 5\n",
                           "\nlockstep_transaction_hot_statements 1\n"})
    EXPECT_TRUE(text.contains(line)) << line;
  EXPECT_FALSE(text.contains("rank=\"6\""));
  EXPECT_FALSE(text.contains("secret"));
}

TEST(TransactionsStatus, metrics_count_claims_by_result_and_empty_commits) {
  node::StreamsStatus status{.empty_commits = 200};
  using enum node::ClaimResult;
  std::uint64_t count = 0;
  for (const node::ClaimResult result : {accepted, stale, owner_alive, not_open})
    status.claims.at(std::to_underlying(result)) = ++count;
  MetricsText out;
  write_transactions(out, status);
  const std::string text = out.take();
  for (const char* line : {"\nlockstep_transaction_claims_total{result=\"accepted\"} 1\n",
                           "\nlockstep_transaction_claims_total{result=\"stale\"} 2\n",
                           "\nlockstep_transaction_claims_total{result=\"owner_alive\"} 3\n",
                           "\nlockstep_transaction_claims_total{result=\"not_open\"} 4\n",
                           "\nlockstep_transaction_empty_commits_total 200\n"})
    EXPECT_TRUE(text.contains(line)) << line;
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
