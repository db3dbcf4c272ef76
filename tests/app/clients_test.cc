// Tests what the simulator infers from an application's requests: tables, races and retries.
#include <gtest/gtest.h>

#include <string>

#include "sim/app/clients/race.h"
#include "sim/app/clients/retry_budget.h"
#include "sim/app/clients/streams.h"

namespace lockstep::sim {
namespace THIS_FILE {

SqlAccess access_of(std::string_view sql) {
  SqlAccess access;
  access.add(sql);
  return access;
}

TEST(SqlAccess, finds_tables_behind_quotes_schemas_and_comments) {
  const SqlAccess access = access_of(
      "UPDATE OR IGNORE main.\"A b\" SET x = 'from y' -- from z\n WHERE k IN (SELECT k FROM [c] "
      "JOIN `d`); DELETE FROM e; INSERT INTO f VALUES (1) ON CONFLICT DO UPDATE SET x = 1");
  EXPECT_EQ(access.writes, (TableNames{"a b", "e", "f"}));
  EXPECT_EQ(access.reads, (TableNames{"c", "d"}));
  for (const char* unfinished : {"'", "\"", "[", "/*", "--", "SELECT * FROM", "UPDATE OR"})
    EXPECT_TRUE(access_of(unfinished).reads.empty()) << unfinished;
}

TEST(SqlAccess, follows_transactions_and_ignores_values) {
  EXPECT_EQ(access_of("begin immediate").leaves_transaction, true);
  EXPECT_EQ(access_of("BEGIN; SELECT 1; COMMIT").leaves_transaction, false);
  EXPECT_EQ(access_of("ROLLBACK TO s").leaves_transaction, std::nullopt);
  EXPECT_EQ(access_of("SELECT 1, 'a'").shape, access_of("select -2.5, 'b'").shape);
  EXPECT_NE(access_of("SELECT a").shape, access_of("SELECT b").shape);
}

// Requests of Hrana streams, one for each client, in which every write changes a row.
class History {
 public:
  RequestRecord& add(ClientId client, const std::string& sql) {
    const std::string baton = std::to_string(client);
    RequestRecord& request = journal.emplace_back(describe_request(
        {.method = "POST",
         .target = "/v2/pipeline",
         .headers = {},
         .body = R"({"baton": ")" + baton + R"(", "requests": [{"sql": ")" + sql + "\"}]}"}));
    request.id = request.turn = journal.size();
    request.client = client;
    request.next_baton = baton;
    request.outcome = check::Outcome::ok;
    request.changes_rows = !request.access.writes.empty();
    streams_.begin(request);
    streams_.finish(request);
    request.is_proposed = !request.published.empty();
    request.committed_at = request.is_proposed ? request.id : 0;
    return request;
  }

  Journal journal;

 private:
  Streams streams_;
};

TEST(Race, is_a_commit_between_a_read_and_a_write) {
  History history;
  history.add(2, "BEGIN");
  history.add(2, "UPDATE t SET n = 1");
  history.add(1, "SELECT n\\nFROM\\tt");
  history.add(2, "COMMIT");
  EXPECT_FALSE(find_race(history.journal));
  history.add(1, "UPDATE t SET n = 1");
  const auto race = find_race(history.journal);
  ASSERT_TRUE(race);
  EXPECT_EQ(race->read->id, 3U);
  EXPECT_EQ(race->change->id, 4U);
  history.journal.back().changes_rows = false;
  EXPECT_FALSE(find_race(history.journal));
}

TEST(Race, is_not_a_read_in_the_writes_transaction_or_one_that_was_repeated) {
  for (const bool in_transaction : {true, false}) {
    History history;
    if (in_transaction) history.add(1, "BEGIN");
    history.add(1, "SELECT n FROM t");
    history.add(2, "UPDATE t SET n = 1");
    if (!in_transaction) history.add(1, "SELECT n FROM t");
    history.add(1, "UPDATE t SET n = 2");
    EXPECT_FALSE(find_race(history.journal));
  }
}

TEST(RetryBudget, is_not_renewed_by_another_clients_success) {
  History history;
  RetryBudget budget;
  for (unsigned i = 0; i < kFailuresMax; ++i) {
    EXPECT_FALSE(budget.is_spent());
    RequestRecord& failed = history.add(1, "UPDATE t SET n = 1");
    failed.outcome = check::Outcome::info;
    budget.count(failed);
    budget.count(history.add(2, "UPDATE t SET n = 1"));
    budget.count(history.add(1, "SELECT 1"));
  }
  EXPECT_TRUE(budget.is_spent());
  budget.count(history.add(1, "UPDATE t SET n = 1"));
  EXPECT_FALSE(budget.is_spent());
}

TEST(JournalOfHrana, shows_the_statement_after_begin_without_its_column_list) {
  api::Request request;
  request.method = "POST";
  request.target = "/v3/pipeline";
  request.body = R"({"requests":[{"stmt":{"sql":"BEGIN"}},{"stmt":{"sql":
      "SELECT \"shop_item\".\"id\", \"shop_item\".\"name\", \"shop_item\".\"price\", \"shop_item\".\"description\" FROM \"shop_item\" ORDER BY \"shop_item\".\"id\" LIMIT 5 OFFSET 10"}}]})";
  EXPECT_EQ(describe_request(request).sql,
            "SELECT ... FROM shop_item ORDER BY id LIMIT 5 OFFSET 10");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
