// Tests what the simulator infers from an application's requests: tables, races and retries.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "sim/apptest/app/advice.h"
#include "sim/apptest/app/clients/race.h"
#include "sim/apptest/app/clients/race_report.h"
#include "sim/apptest/app/clients/retry_budget.h"
#include "sim/apptest/app/clients/streams.h"
#include "sim/apptest/app/clients/unretried.h"
#include "sim/apptest/app/test_progress.h"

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
    const std::string baton = batons_[client];
    RequestRecord& request = journal.emplace_back(describe_request(
        {.method = "POST",
         .target = "/v2/pipeline",
         .headers = {},
         .body = R"({"baton": ")" + baton + R"(", "requests": [{"sql": ")" + sql + "\"}]}"}));
    request.id = request.turn = journal.size();
    request.client = client;
    request.next_baton = batons_[client] = std::to_string(request.id);
    request.outcome = check::Outcome::ok;
    request.changes_rows = !request.access.writes.empty();
    streams_.begin(request);
    streams_.finish(request);
    request.is_proposed = !request.published.empty();
    request.committed_at = request.is_proposed ? request.id : 0;
    return request;
  }

  // The client loses its stream with this request.
  void add_failure(ClientId client, const std::string& sql) {
    add(client, sql).outcome = check::Outcome::fail;
    batons_.erase(client);
  }

  // Every commit changes the rows of every read, except for that with the ID `unaffected`.
  [[nodiscard]] std::optional<Race> race(std::uint64_t unaffected = 0) const {
    const auto compare = [unaffected](std::span<const RequestRecord* const> reads, std::uint64_t) {
      std::vector<RowsChanged> answers;
      for (const RequestRecord* read : reads)
        answers.push_back(read->id == unaffected ? RowsChanged::no : RowsChanged::yes);
      return answers;
    };
    return find_races(journal, compare).stale_write;
  }

  [[nodiscard]] std::optional<Race> split_read() const {
    return find_split_read(journal, [](std::span<const RequestRecord* const> reads, std::uint64_t) {
      return std::vector(reads.size(), RowsChanged::yes);
    });
  }

  Journal journal;

 private:
  Streams streams_;
  std::map<ClientId, std::string> batons_;
};

TEST(Race, is_a_commit_between_a_read_and_a_write) {
  History history;
  history.add(2, "BEGIN");
  history.add(2, "UPDATE t SET n = 1");
  history.add(1, "SELECT n\\nFROM\\tt");
  history.add(2, "COMMIT");
  EXPECT_FALSE(history.race());
  history.add(1, "UPDATE t SET n = 1");
  const auto race = history.race();
  ASSERT_TRUE(race);
  EXPECT_EQ(race->first->id, 3U);
  EXPECT_EQ(race->other->id, 4U);
  history.journal.back().changes_rows = false;
  EXPECT_FALSE(history.race());
}

TEST(Race, is_not_a_read_in_the_writes_transaction_or_one_that_was_repeated) {
  for (const bool in_transaction : {true, false}) {
    History history;
    if (in_transaction) history.add(1, "BEGIN");
    history.add(1, "SELECT n FROM t");
    history.add(2, "UPDATE t SET n = 1");
    if (!in_transaction) history.add(1, "SELECT n FROM t");
    history.add(1, "UPDATE t SET n = 2");
    EXPECT_FALSE(history.race());
  }
}

TEST(Race, is_with_the_read_whose_rows_changed) {
  History history;
  history.add(1, "SELECT n FROM t WHERE id = 1");
  history.add(1, "SELECT n FROM t WHERE id = 2");
  history.add(2, "UPDATE t SET n = 1 WHERE id = 1");
  history.add(1, "UPDATE t SET n = 2 WHERE id = 1");
  EXPECT_EQ(history.race(2).value().first->id, 1U);
}

TEST(Race, prefers_the_write_to_its_table_only_within_the_transaction) {
  for (const bool commits_between : {false, true}) {
    History history;
    history.add(1, "SELECT n FROM t");
    history.add(2, "UPDATE t SET n = 1");
    const RequestRecord& first = history.add(1, "BEGIN; INSERT INTO u VALUES (1)");
    history.add(1, "INSERT INTO u VALUES (2)");
    if (commits_between) history.add(1, "COMMIT");
    const RequestRecord& update = history.add(1, "UPDATE t SET n = 2");
    EXPECT_EQ(history.race().value().write, commits_between ? &first : &update);
  }
}

TEST(Race, includes_a_write_that_waited_for_the_other_commit) {
  History history;
  history.add(1, "SELECT n FROM t");
  history.add(2, "BEGIN; UPDATE t SET n = 1");
  history.add(1, "BEGIN; UPDATE t SET n = 7");
  for (int i = 0; i < 6; ++i) history.add(2, "INSERT INTO u VALUES (1)");
  RequestRecord& other = history.add(2, "COMMIT");
  history.add(1, "COMMIT");
  const Race race = history.race().value();
  EXPECT_EQ(race_requests(race), (std::set<std::uint64_t>{1, 3, 10}));
  const auto lines = race_lines(history.journal, race);
  EXPECT_TRUE(lines.at(4).contains("SET n = 7"));
  EXPECT_TRUE(lines.back().contains("committed at index 10"));
  other.committed_at = 12;
  EXPECT_FALSE(history.race());
}

TEST(Race, names_a_conditional_write_whose_count_was_ignored) {
  History history;
  history.add(1, "SELECT n FROM t");
  history.add(2, "UPDATE t SET n = 1");
  RequestRecord& missed = history.add(1, "BEGIN; UPDATE t SET n = 1 WHERE n = 0");
  missed.changes_rows = false;
  missed.changes_no_row = true;
  EXPECT_FALSE(history.race());
  history.add(1, "INSERT INTO u VALUES (1)");
  const Race race = history.race().value();
  EXPECT_EQ(race.missed, &missed);
  EXPECT_TRUE(race_advice(race).contains("roll back and read again if the count is 0"));
}

TEST(Race, names_a_conditional_write_that_waited_for_the_other_commit_and_committed_nothing) {
  History history;
  history.add(1, "SELECT n FROM t");
  history.add(2, "BEGIN; UPDATE t SET n = 1");
  RequestRecord& missed = history.add(1, "BEGIN; UPDATE t SET n = 1 WHERE n = 0");
  missed.changes_rows = false;
  missed.changes_no_row = true;
  const RequestRecord& other = history.add(2, "COMMIT");
  RequestRecord& empty = history.add(1, "COMMIT");
  empty.may_commit_empty = true;
  empty.committed_at = 0;
  empty.sent_after = other.committed_at;
  history.add(1, "INSERT INTO u VALUES (1)");
  EXPECT_EQ(history.race().value().missed, &missed);
}

TEST(Race, shows_the_write_to_its_table_even_if_that_came_before_the_read) {
  History history;
  history.add(2, "BEGIN; INSERT INTO u VALUES (1)");
  history.add(2, "UPDATE t SET n = 1");
  history.add(1, "SELECT n FROM t");
  for (int i = 0; i < 6; ++i) history.add(2, "INSERT INTO u VALUES (1)");
  history.add(2, "COMMIT");
  history.add(1, "UPDATE t SET n = 7");
  Race race = history.race().value();
  find_cause(history.journal, CommitHistory(), race);
  const auto lines = race_lines(history.journal, race);
  EXPECT_TRUE(lines.at(2).contains("SET n = 1"));
  EXPECT_TRUE(lines.at(3).contains("changes what was read"));
}

TEST(SplitRead, is_two_different_reads_outside_a_transaction_around_a_commit) {
  const auto finds = [](const std::string& first, const std::vector<std::string>& later) {
    History history;
    history.add(1, first);
    history.add(2, "UPDATE t SET n = 1; UPDATE u SET n = 1");
    for (const std::string& sql : later) history.add(1, sql);
    return history.split_read().has_value();
  };
  EXPECT_TRUE(finds("SELECT n FROM t", {"SELECT n FROM u"}));
  EXPECT_TRUE(finds("SELECT n FROM t", {"SELECT n FROM other", "BEGIN; SELECT m FROM t"}));
  EXPECT_FALSE(finds("BEGIN; SELECT n FROM t", {"SELECT n FROM u"}));
  EXPECT_FALSE(finds("SELECT n FROM t", {"SELECT n FROM t", "SELECT n FROM u"}));
  EXPECT_FALSE(finds("SELECT n FROM t", {"DELETE FROM other", "SELECT n FROM u"}));
  EXPECT_FALSE(finds("SELECT n FROM t", {"SELECT n FROM other"}));
  EXPECT_FALSE(finds("SELECT n FROM other", {"SELECT n FROM u"}));
}

TEST(Unretried, is_not_hidden_by_another_worker_if_requests_are_ordered) {
  History history;
  history.add(1, "BEGIN; UPDATE t SET n = 1");
  history.add_failure(1, "COMMIT");
  RequestRecord& other = history.add(2, "BEGIN; UPDATE t SET n = 2");
  history.add(2, "COMMIT");
  EXPECT_EQ(find_unretried(history.journal).value().similar, &other);
  other.turn = 0;
  EXPECT_FALSE(find_unretried(history.journal));
}

TEST(Unretried, is_a_lost_transaction_until_one_like_it_commits) {
  History history;
  history.add(1, "BEGIN; UPDATE t SET n = 1");
  history.add_failure(1, "COMMIT");
  history.add(1, "BEGIN; UPDATE t SET n = 1");
  history.add(1, "ROLLBACK");
  history.add(1, "DROP TABLE other");
  const Unretried work = find_unretried(history.journal).value();
  EXPECT_TRUE(work.is_transaction);
  EXPECT_EQ(work.first->id, 1U);
  EXPECT_EQ(work.failed->id, 2U);
  history.add(1, "PRAGMA foreign_keys = ON; BEGIN; UPDATE t SET n = 2");
  history.add(1, "COMMIT");
  EXPECT_FALSE(find_unretried(history.journal));
}

TEST(Unretried, is_not_a_failed_rollback_or_the_commit_after_reads) {
  History history;
  history.add(1, "BEGIN; UPDATE t SET n = 1");
  history.add_failure(1, "ROLLBACK");
  history.add(1, "BEGIN; SELECT n FROM t");
  history.add_failure(1, "COMMIT");
  EXPECT_FALSE(find_unretried(history.journal));
  history.add_failure(1, "DELETE FROM t");
  history.add(1, "DROP TABLE t");
  EXPECT_EQ(find_unretried(history.journal).value().failed->id, 5U);
}

TEST(TestProgress, pauses_faults_while_any_test_is_in_its_setup_and_keeps_the_first_failure) {
  TestProgress tests;
  const auto pauses_after = [&tests](const char* name, const char* phase, std::uint64_t request) {
    EXPECT_TRUE(tests.report(name, phase, "", request));
    return tests.pauses_faults();
  };
  EXPECT_TRUE(pauses_after("a", "setup", 3));
  EXPECT_TRUE(pauses_after("b", "run", 4));
  EXPECT_FALSE(pauses_after("a", "run", 5));
  EXPECT_EQ(tests.culprit().value().name, "b");
  EXPECT_FALSE(pauses_after("a", "failed", 7));
  EXPECT_FALSE(pauses_after("b", "failed", 9));
  const NamedTest first = tests.culprit().value();
  EXPECT_EQ(std::tuple(first.name, first.first_request, first.end_request),
            std::tuple("a", 3U, 7U));
  tests.begin_suite();
  EXPECT_TRUE(tests.pauses_faults());
  EXPECT_FALSE(tests.report("c", "soon", "", 9));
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

TEST(RetryBudget, is_renewed_by_an_empty_commit) {
  History history;
  RetryBudget budget;
  RequestRecord& failed = history.add(1, "BEGIN IMMEDIATE");
  failed.outcome = check::Outcome::info;
  for (unsigned i = 0; i < kFailuresMax; ++i) budget.count(failed);
  RequestRecord& commit = history.add(1, "COMMIT");
  budget.count(commit);
  EXPECT_TRUE(budget.is_spent());
  commit.may_commit_empty = true;
  budget.count(commit);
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

TEST(JournalOfHrana, decodes_white_space_in_either_escape) {
  History history;
  const RequestRecord& request = history.add(1, R"(SELECT\t'\\t'\u000aFROM\u0009t)");
  EXPECT_EQ(request.sql, R"(SELECT '\t' FROM t)");
  EXPECT_EQ(request.access.reads, TableNames{"t"});
}

TEST(Advice, shows_the_values_that_differed_after_a_conflict) {
  History history;
  history.add(1, "BEGIN; SELECT n FROM t");
  history.add(1, "INSERT INTO u VALUES (3)").is_conflict = true;
  history.add(1, "ROLLBACK");
  history.add(1, "BEGIN; SELECT n FROM t");
  history.add(1, "INSERT INTO u VALUES (4)");
  Advice advice;
  add_possible_causes(history.journal, advice);
  EXPECT_TRUE(advice.sentences.at(1).contains("VALUES (3), but"));
  EXPECT_TRUE(advice.sentences.at(1).contains("VALUES (4)"));
}

TEST(Advice, names_only_what_the_client_has) {
  for (const auto& [kind, retry] : {std::pair(ClientKind::libsql, "from its beginning. It"),
                                    std::pair(ClientKind::python_or_go, "run_transaction()"),
                                    std::pair(ClientKind::typescript, "cluster.transaction()"),
                                    std::pair(ClientKind::sqlite_library, "SQLITE_BUSY")}) {
    const auto advice_on = [kind](History& history) {
      for (RequestRecord& request : history.journal) request.client_kind = kind;
      return advise(history.journal, Symptom::command_failed).sentences.at(0);
    };
    History lost;
    lost.add(1, "BEGIN; UPDATE t SET n = 1");
    lost.add_failure(1, "COMMIT");
    EXPECT_TRUE(advice_on(lost).contains(retry)) << advice_on(lost);
    EXPECT_EQ(advice_on(lost).contains("retry_atomic"), kind == ClientKind::python_or_go);
    for (const check::Outcome outcome : {check::Outcome::fail, check::Outcome::info}) {
      History single;
      single.add(1, "UPDATE t SET n = 1").outcome = outcome;
      EXPECT_FALSE(advice_on(single).contains("Idempotency-Key")) << advice_on(single);
    }
  }
}

TEST(Advice, killed_application_is_told_to_use_a_transaction_only_if_it_has_none) {
  for (const bool has_transaction : {false, true}) {
    History history;
    if (has_transaction) history.add(1, "BEGIN");
    history.add(1, "UPDATE account SET balance = 1");
    if (has_transaction) history.add(1, "COMMIT");
    AppFault kill;
    kill.kind = AppFaultKind::kill_app_before;
    history.add(1, "SELECT * FROM jobs").fault = kill;
    const std::string advice = advise(history.journal, Symptom::command_failed).sentences.at(0);
    EXPECT_EQ(advice.contains("in one transaction"), !has_transaction) << advice;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
