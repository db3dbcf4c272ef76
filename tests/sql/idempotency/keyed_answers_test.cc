// A command with a key is carried out once, whatever happens between; its first answer is given
// again. What is remembered is part of the replica, and forgotten alike everywhere.
#include "sql/idempotency/keyed_answers.h"

#include <gtest/gtest.h>

#include <string>

#include "base/bugs.h"
#include "base/rng.h"
#include "sql/answer_codec.h"
#include "sql/idempotency/dated_key.h"
#include "tests/sql/support/hook_disk.h"
#include "tests/sql/support/support.h"
#include "wire/joined_command.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kAdd[] = "UPDATE n SET v = v + 1";

Options keyed(std::string key, Options options = {}) {
  options.key = std::move(key);
  return options;
}

Options numbered(std::uint64_t number, Options options = {}) {
  options.key = wire::numbered_key("sender", number);
  return options;
}

class KeyedAnswersTest : public testing::Test {
 protected:
  void SetUp() override {
    rig.run({"CREATE TABLE n(v)"});
    rig.run({"INSERT INTO n VALUES(0)"});
  }
  std::string value() { return rig.query({"SELECT v FROM n"}); }
  std::uint64_t next() { return rig.database->status().applied.value + 1; }
  CommandResult apply(const std::string& command) { return rig.writer->write(command).value(); }
  Rig rig;
};

TEST_F(KeyedAnswersTest, the_same_request_is_carried_out_once) {
  const std::string first = rig.run({kAdd}, keyed("a"));
  EXPECT_EQ(first, "(1,1)");
  rig.run({"INSERT INTO n VALUES(7)"});
  EXPECT_EQ(rig.run({kAdd}, keyed("a", {.stamp = 1'700'000'009'000, .seed = 9})), first);
  EXPECT_EQ(rig.run({kAdd}, keyed("b")), "(2,2)");
  EXPECT_EQ(rig.query({"SELECT v FROM n"}), "v [] 2 / 8");
}

TEST_F(KeyedAnswersTest, it_says_which_entry_did_it) {
  const std::uint64_t index = next();
  EXPECT_EQ(apply(command({kAdd}, keyed("a"))).first_done, LogIndex{});
  EXPECT_EQ(apply(command({kAdd}, keyed("a"))).first_done, LogIndex{index});
}

TEST_F(KeyedAnswersTest, another_request_under_the_key_is_refused) {
  rig.run({kAdd}, keyed("a"));
  const CommandResult other = apply(command({"DELETE FROM n"}, keyed("a")));
  EXPECT_TRUE(other.key_taken);
  EXPECT_NE(other.error.find("used for a different request"), std::string::npos);
  EXPECT_TRUE(apply(command({kAdd}, keyed("a", {.transaction = true}))).key_taken);
  EXPECT_EQ(value(), "v [] 1");
}

TEST_F(KeyedAnswersTest, failures_are_answers_too) {
  const std::vector<Text> texts = {kAdd, "INSERT INTO nowhere VALUES(1)"};
  const std::string first = rig.run(texts, keyed("a", {.transaction = true}));
  EXPECT_NE(first.find("no such table"), std::string::npos);
  rig.run({"CREATE TABLE nowhere(v)"});
  EXPECT_EQ(rig.run(texts, keyed("a", {.transaction = true})), first);
  EXPECT_EQ(value(), "v [] 0");
}

TEST_F(KeyedAnswersTest, rows_come_back_as_they_were) {
  const std::vector<Text> texts = {"UPDATE n SET v = 'x' RETURNING v, 1.5 AS r, x'00', NULL"};
  const std::string first = rig.run(texts, keyed("a"));
  EXPECT_NE(first.find("'x'"), std::string::npos);
  EXPECT_EQ(rig.run(texts, keyed("a")), first);
}

TEST_F(KeyedAnswersTest, last_insert_id_and_changes_are_those_of_clients) {
  rig.run({"INSERT INTO n VALUES(1)"}, keyed("a"));
  rig.run({"INSERT INTO n VALUES(1)"}, keyed("b"));
  EXPECT_EQ(rig.request({"SELECT last_insert_rowid(), changes()"}).substr(0, 60),
            rig.request({"SELECT last_insert_rowid(), changes()"}).substr(0, 60));
  EXPECT_NE(rig.request({"SELECT last_insert_rowid() AS i, changes() AS c"}).find("3,1"),
            std::string::npos);
}

TEST_F(KeyedAnswersTest, what_runs_alone_is_remembered) {
  const std::vector<Text> texts = {"BEGIN", kAdd, "COMMIT"};
  const std::string first = rig.run(texts, keyed("a"));
  EXPECT_EQ(value(), "v [] 1");
  EXPECT_EQ(rig.run(texts, keyed("a")), first);
  EXPECT_EQ(rig.run({"VACUUM"}, keyed("v")), rig.run({"VACUUM"}, keyed("v")));
  EXPECT_EQ(rig.run(texts, keyed("a")), first);
  EXPECT_EQ(value(), "v [] 1");
}

TEST_F(KeyedAnswersTest, restarts_remember) {
  rig.run({kAdd}, keyed("a"));
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::beside_writer));
  rig.reopen();
  EXPECT_EQ(rig.run({kAdd}, keyed("a")), "(1,1)");
  EXPECT_EQ(value(), "v [] 1");
}

// Batches end anywhere, a table is made in the middle of one, and some entries take all back.
TEST_F(KeyedAnswersTest, answers_are_equal_however_requests_are_batched) {
  const std::vector<std::string> story = {
      command({kAdd}),
      command({"BEGIN", kAdd, "ROLLBACK", kAdd}, keyed("alone")),
      command({kAdd}, keyed("a")),
      command({"CREATE TABLE u(i UNIQUE ON CONFLICT ROLLBACK)"}, keyed("u")),
      command({"INSERT INTO u VALUES(1)"}, keyed("u1")),
      command({"INSERT INTO u VALUES(1)"}, keyed("u2")),
      command({kAdd}, keyed("a")),
      command({"CREATE VIRTUAL TABLE f USING fts5(t)", "INSERT INTO f VALUES('x')"}, keyed("f")),
      command({"INSERT INTO f VALUES('y')"}, keyed("f2")),
      command({"INSERT INTO u VALUES(1)"}, keyed("u2")),
      command({kAdd}, numbered(1)),
      command({"BEGIN", kAdd, "COMMIT"}, numbered(2)),
      command({kAdd}, numbered(2)),
      command({"INSERT INTO f VALUES('z')"}, numbered(3)),
  };
  const auto live = [&](std::size_t at_once) {
    Rig replica;
    replica.run({"CREATE TABLE n(v)"});
    replica.run({"INSERT INTO n VALUES(0)"});
    std::string answers;
    for (std::size_t i = 0; i < story.size(); i += at_once) {
      const auto end = std::min(i + at_once, story.size());
      for (const auto& answer : replica.batch({story.begin() + static_cast<std::ptrdiff_t>(i),
                                               story.begin() + static_cast<std::ptrdiff_t>(end)}))
        answers += answer + "\n";
    }
    return answers +
           replica.query({"SELECT * FROM n", "SELECT * FROM u", "SELECT * FROM f",
                          "SELECT id,hash,key,request,stamp,answer FROM sqlite_lockstep_keys"});
  };
  const std::string one_by_one = live(1);
  EXPECT_EQ(live(3), one_by_one);
  EXPECT_EQ(live(4), one_by_one);
  EXPECT_EQ(live(story.size()), one_by_one);
}

TEST_F(KeyedAnswersTest, clients_read_the_table_and_never_change_it) {
  rig.run({kAdd}, keyed("a"));
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM sqlite_lockstep_keys"}), "c [] 1");
  for (const char* sql :
       {"DELETE FROM sqlite_lockstep_keys", "UPDATE sqlite_lockstep_keys SET hash = 1",
        "INSERT INTO Sqlite_Lockstep_keys(hash) VALUES(1)", "DROP TABLE sqlite_lockstep_keys",
        "ALTER TABLE sqlite_lockstep_keys RENAME TO mine",
        "CREATE INDEX i ON sqlite_lockstep_keys(key)",
        "CREATE TRIGGER t AFTER INSERT ON sqlite_lockstep_keys BEGIN SELECT 1; END",
        "CREATE TRIGGER t AFTER INSERT ON n BEGIN DELETE FROM sqlite_lockstep_keys; END;"
        "INSERT INTO n VALUES(1)"})
    EXPECT_EQ(rig.run({sql}).front(), '!') << sql;
  EXPECT_EQ(rig.run({kAdd}, keyed("a")), "(1,1)");
}

TEST_F(KeyedAnswersTest, nobody_takes_its_name_before_it_is_there) {
  EXPECT_EQ(rig.run({"CREATE TABLE sqlite_lockstep_keys(id)"}).front(), '!');
}

TEST_F(KeyedAnswersTest, the_oldest_are_forgotten_by_the_time_of_the_log) {
  constexpr std::int64_t kDay = KeyRetention{}.age_ms;
  constexpr std::int64_t kBegin = 1'700'000'000'000;
  std::vector<std::string> many;
  for (std::int64_t i = 0; i < KeyRetention{}.count_min + 5; ++i)
    many.push_back(command({"SELECT 1"}, keyed(std::to_string(i), {.stamp = kBegin + i})));
  rig.batch(many);
  const auto count = [this] {
    return rig.query({"SELECT count(*) AS c FROM sqlite_lockstep_keys"});
  };
  EXPECT_EQ(count(), "c [] 10005");
  // Nothing is forgotten for its age alone.
  rig.run({kAdd}, keyed("late", {.stamp = kBegin + 9 * kDay}));
  EXPECT_EQ(count(), "c [] 10003");
  rig.run({kAdd}, keyed("later", {.stamp = kBegin + 9 * kDay}));
  rig.run({kAdd}, keyed("latest", {.stamp = kBegin + 9 * kDay}));
  rig.run({kAdd}, keyed("last", {.stamp = kBegin + 9 * kDay}));
  EXPECT_EQ(count(), "c [] 10000");
  EXPECT_EQ(rig.run({kAdd}, keyed("late", {.stamp = kBegin + 9 * kDay})), "(1,1)");
  EXPECT_EQ(value(), "v [] 4");
}

TEST_F(KeyedAnswersTest, of_a_sender_each_number_is_carried_out_once_and_in_order) {
  const std::uint64_t second = next() + 1;
  rig.run({kAdd}, numbered(1));
  rig.run({kAdd}, numbered(2));
  const CommandResult again = apply(command({kAdd}, numbered(2)));
  EXPECT_EQ(again.error, "");
  EXPECT_EQ(again.first_done, LogIndex{second});
  EXPECT_NE(apply(command({kAdd}, numbered(1))).error.find("late"), std::string::npos);
  EXPECT_TRUE(apply(command({"DELETE FROM n"}, numbered(2))).key_taken);
  EXPECT_EQ(value(), "v [] 2");
  rig.run({kAdd}, numbered(300));
  EXPECT_EQ(value(), "v [] 3");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM sqlite_lockstep_keys"}), "c [] 1");
}

TEST_F(KeyedAnswersTest, a_sender_is_told_again_what_failed) {
  const std::vector<Text> texts = {kAdd, "INSERT INTO nowhere VALUES(1)"};
  const auto first = apply(command(texts, numbered(1, {.transaction = true})));
  const auto again = apply(command(texts, numbered(1, {.transaction = true})));
  ASSERT_EQ(again.statements.size(), 2u);
  EXPECT_FALSE(failed(again.statements[0]));
  ASSERT_TRUE(failed(again.statements[1]));
  EXPECT_EQ(std::get<SqlError>(again.statements[1].outcome).text,
            std::get<SqlError>(first.statements[1].outcome).text);
}

TEST_F(KeyedAnswersTest, senders_are_told_apart) {
  rig.run({kAdd}, numbered(2));
  rig.run({kAdd}, keyed(wire::numbered_key("sender 2", 1)));
  rig.run({kAdd}, keyed(wire::numbered_key("sende", 1)));
  rig.run({kAdd}, keyed("sender"));
  EXPECT_EQ(value(), "v [] 4");
}

// Its row is among the newest as long as it is heard, and takes a place only when it moves.
TEST_F(KeyedAnswersTest, a_sender_that_goes_on_is_not_among_the_oldest) {
  rig.run({kAdd}, numbered(1));
  std::vector<std::string> many;
  const std::int64_t half = KeyRetention{}.count_min / 2;
  for (std::int64_t i = 1; i < half; ++i)
    many.push_back(command({"SELECT 1"}, keyed(std::to_string(i))));
  rig.batch(many);
  const auto ids = [this] {
    return rig.query(
        {"SELECT min(id) AS a, max(id) AS z, count(*) AS c FROM "
         "sqlite_lockstep_keys"});
  };
  rig.run({kAdd}, numbered(2));
  EXPECT_EQ(ids(), "a,z,c [,,] 1,5000,5000");
  rig.run({kAdd}, keyed("one more"));
  rig.run({kAdd}, numbered(3));
  EXPECT_EQ(ids(), "a,z,c [,,] 2,5002,5001");
  rig.run({kAdd}, numbered(3));
  EXPECT_EQ(value(), "v [] 4");
}

// The first batch has a row of its own, and the second overwrites that row after three other keys.
TEST(KeyedAnswers, a_queued_batch_runs_once_however_many_keys_follow_it) {
  Rig rig({.keys = {.count_min = 8, .count_max = 12}});
  rig.run({"CREATE TABLE n AS SELECT 0 AS v"});
  const auto next_batch = [&rig] {
    return command({kAdd}, keyed(wire::indexed_key("q", rig.database->status().applied.next())));
  };
  const auto error_of = [&rig](const std::string& batch) {
    return rig.writer->write(batch).value().error;
  };
  ASSERT_EQ(error_of(next_batch()), "");
  for (const char* key : {"a", "b", "c"}) rig.run({"SELECT 1"}, keyed(key));
  const std::string batch = next_batch();
  ASSERT_EQ(error_of(batch), "");
  for (int i = 0; i < 20; ++i) {
    rig.run({"SELECT 1"}, keyed(std::to_string(i)));
    EXPECT_EQ(error_of(batch), i < 8 ? "" : wire::kMayHaveRun) << i;
  }
  EXPECT_EQ(rig.query({"SELECT v FROM n"}), "v [] 2");
  EXPECT_EQ(error_of(next_batch()), "");
  EXPECT_EQ(rig.query({"SELECT v FROM n"}), "v [] 3");
}

TEST(KeyedAnswers, a_request_with_a_dated_key_runs_once_however_many_keys_follow_it) {
  for (int earlier = 0; earlier < 30; earlier += 7) {
    Rig rig({.keys = {.count_min = 8, .count_max = 12}});
    rig.run({"CREATE TABLE n AS SELECT 0 AS v"});
    for (int i = 0; i < earlier; ++i) rig.run({"SELECT 1"}, keyed("earlier " + std::to_string(i)));
    const auto next_request = [&rig] {
      return command({kAdd},
                     keyed("lockstep-after." + to_string(rig.database->status().applied) + ".a"));
    };
    const std::string request = next_request();
    const std::string unsent = command(
        {kAdd}, keyed("lockstep-after." + to_string(rig.database->status().applied) + ".b"));
    ASSERT_EQ(rig.writer->write(request).value().error, "");
    for (int later = 1; later < 20; ++later) {
      rig.run({"SELECT 1"}, keyed(std::to_string(later)));
      EXPECT_EQ(rig.writer->write(request).value().error, later < 12 ? "" : kKeyExpiredError)
          << earlier << " earlier and " << later << " later keys";
    }
    EXPECT_EQ(rig.writer->write(unsent).value().error, kKeyExpiredError);
    EXPECT_EQ(rig.writer->write(next_request()).value().error, "");
    EXPECT_EQ(rig.query({"SELECT v FROM n"}), "v [] 2");
  }
}

TEST(KeyedAnswers, only_a_key_of_the_exact_form_is_dated) {
  EXPECT_EQ(index_before_key("lockstep-after.41.a.b"), LogIndex{41});
  for (const char* key : {"41.a", "lockstep-after.41", "lockstep-after..a", "lockstep-after.4x.a",
                          "lockstep-after.-1.a", "lockstep-after.99999999999999999999.a"})
    EXPECT_EQ(index_before_key(key), std::nullopt) << key;
}

TEST_F(KeyedAnswersTest, a_long_answer_is_not_kept_but_what_it_did_is_not_done_again) {
  const std::vector<Text> texts = {"UPDATE n SET v = v + 1 RETURNING zeroblob(2000000)"};
  rig.run(texts, keyed("a"));
  EXPECT_NE(rig.run(texts, keyed("a")).find("was not stored"), std::string::npos);
  EXPECT_EQ(value(), "v [] 1");
}

TEST_F(KeyedAnswersTest, without_room_to_remember_nothing_is_done) {
  const wire::Room room{.pages_max = 100, .writes_max = 0};
  EXPECT_NE(rig.run({kAdd}, keyed("a", {.room = room})).find("full"), std::string::npos);
  EXPECT_EQ(value(), "v [] 0");
  EXPECT_EQ(rig.run({kAdd}, keyed("a")), "(1,1)");
}

TEST_F(KeyedAnswersTest, free_pages_are_room_to_remember) {
  rig.run({"CREATE TABLE big AS SELECT zeroblob(2000000)"});
  const wire::Room room{.pages_max = rig.database->status().pages, .writes_max = 0};
  EXPECT_NE(rig.run({kAdd}, keyed("a", {.room = room})).find("full"), std::string::npos);
  rig.run({"DELETE FROM big"}, {.room = room});
  EXPECT_EQ(rig.run({kAdd}, keyed("a", {.room = room})), "(1,1)");
  EXPECT_EQ(rig.database->status().pages, room.pages_max);
}

class KeysOnFullDisks : public KeyedAnswersTest {
 protected:
  void SetUp() override {
    rig.run(
        {"CREATE TABLE n AS WITH RECURSIVE c(v) AS (SELECT 1 UNION ALL SELECT v + 1 FROM c "
         "LIMIT 100) SELECT v FROM c"});
  }
  // As on a real disk, the quota follows the size of a database that has exceeded it.
  std::string run(const Text& sql, const std::string& key, std::uint32_t writes_max = 1'000) {
    const wire::Room room{.pages_max = rig.database->status().pages, .writes_max = writes_max};
    return rig.run({sql}, keyed(key, {.room = room}));
  }
  bool is_refused(const Text& sql, std::uint32_t writes_max = 1'000) {
    return run(sql, "refused", writes_max).contains("no room to remember");
  }
  std::string count() { return rig.query({"SELECT count(*) AS v FROM n"}); }

  static constexpr char kDeleteOne[] = "DELETE FROM n WHERE v = (SELECT min(v) FROM n)";
};

TEST_F(KeysOnFullDisks, a_small_delete_stores_its_key_beyond_the_quota_and_runs_once) {
  const std::uint32_t pages = rig.database->status().pages;
  for (int i = 0; i < 60; ++i) {
    const std::string key = std::string(200, 'k') + std::to_string(i);
    const std::string first = run(kDeleteOne, key);
    EXPECT_FALSE(first.contains("full")) << first;
    EXPECT_EQ(run(kDeleteOne, key), first);
  }
  EXPECT_EQ(count(), "v [] 40");
  EXPECT_GT(rig.database->status().pages, pages + 2);
}

// The queue waits for its fence, so a refusal would also hold up a queued DELETE.
TEST_F(KeysOnFullDisks, the_fence_of_a_write_queue_is_stored_and_stops_its_batch) {
  const wire::Room room{.pages_max = rig.database->status().pages, .writes_max = 1'000};
  const auto write = [&](const std::vector<Text>& texts) {
    return rig.writer->write(command(texts, numbered(1, {.room = room}))).value();
  };
  EXPECT_EQ(write({kAdd}).code, LoadErrc::no_room_for_key);
  EXPECT_EQ(write({}).error, "");
  EXPECT_TRUE(write({kAdd}).key_taken);
}

TEST_F(KeysOnFullDisks, other_writes_get_nothing_of_the_reserve) {
  EXPECT_TRUE(is_refused(kAdd));
  EXPECT_TRUE(is_refused("UPDATE n SET v = 'delete' /* DELETE */"));
  EXPECT_TRUE(is_refused("DELETE FROM n WHERE v = 1; REPLACE INTO n VALUES (1)"));
  const std::string grown = run("DELETE FROM n WHERE 0; UPDATE n SET v = zeroblob(9000)", "a");
  EXPECT_TRUE(grown.contains("larger than the nodes' disks allow")) << grown;
  EXPECT_EQ(rig.query({"SELECT sum(v) AS v FROM n"}), "v [] 5050");
}

TEST_F(KeysOnFullDisks, a_long_answer_or_an_exhausted_reserve_refuses_the_delete) {
  EXPECT_TRUE(is_refused("DELETE FROM n WHERE v = 1 RETURNING zeroblob(70000)"));
  EXPECT_TRUE(is_refused(kDeleteOne, 200));
  EXPECT_EQ(count(), "v [] 100");
  EXPECT_FALSE(is_refused("WITH old AS (SELECT 1) delete FROM n WHERE v IN old RETURNING 'into'"));
  EXPECT_EQ(count(), "v [] 99");
}

// A change of the schema needs a commit of its own, so it undoes the batch that it is not first in.
constexpr char kUndoesBatch[] = "CREATE TABLE large(v); DROP TABLE large";

// The undone batch stores "d" and "e", which expire "a" and "b". Then "d" runs again.
std::string keys_known_after_undone_batch() {
  Rig rig({.keys = {.count_min = 3, .count_max = 3}});
  rig.run({"CREATE TABLE n AS SELECT 0 AS v"});
  for (const char* key : {"a", "b", "c"}) rig.run({kAdd}, keyed(key));
  const std::vector<std::string> batch = {command({kAdd}, keyed("d")),
                                          command({kUndoesBatch}, keyed("e"))};
  EXPECT_EQ(rig.writer->write_batch(batch).value().size(), 1U);
  std::string known;
  for (const char* key : {"b", "c", "d", "e"})
    if (rig.writer->write(command({"SELECT 1"}, keyed(key))).value().key_taken) known += key;
  return known;
}

TEST(UndoneBatch, forgets_the_keys_that_it_stored_and_keeps_those_that_it_expired) {
  EXPECT_EQ(keys_known_after_undone_batch(), "bcd");
  switch_bug_on(bug_named("undone_expiry_stays"));
  EXPECT_NE(keys_known_after_undone_batch(), "bcd");
  switch_bug_on(Bug::none);
}

// The reference runs one request at a time, and so never undoes a batch. Keys expire by count and
// by age, the rows of senders are overwritten and moved, and a batch has several transactions.
TEST(UndoneBatch, leaves_no_trace_in_later_answers) {
  const DatabaseOptions options{.keys = {.count_min = 4, .count_max = 12, .age_ms = 10}};
  Rig rig(options), reference(options);
  for (Rig* each : {&rig, &reference}) each->run({"CREATE TABLE n AS SELECT 0 AS v"});
  const std::vector<Text> state = {"SELECT v FROM n",
                                   "SELECT id, key, stamp FROM sqlite_lockstep_keys"};
  Rng rng(1);
  Options next;
  std::uint64_t number = 0;
  const auto draw = [&](const std::vector<Text>& texts) {
    next.stamp += rng.chance(1, 12) ? 8 : 0;
    next.key = rng.chance(1, 4) ? wire::numbered_key(rng.chance(1, 2) ? "p" : "q", ++number)
                                : std::to_string(rng.below(30));
    return command(texts, next);
  };
  int undone = 0;
  for (int round = 0; round < 150; ++round) {
    std::vector<std::string> batch;
    for (std::uint64_t i = rng.between(1, 4); i > 0; --i)
      batch.push_back(rng.chance(1, 4) ? draw({"BEGIN", "SELECT 1", "COMMIT"}) : draw({kAdd}));
    batch.push_back(draw({kUndoesBatch}));
    const auto results = rig.writer->write_batch(batch).value();
    undone += results.size() < batch.size() ? 1 : 0;
    for (std::size_t i = 0; i < results.size(); ++i)
      ASSERT_EQ(show(results[i]), show(reference.writer->write(batch[i]).value())) << round;
    ASSERT_EQ(rig.query(state), reference.query(state)) << round;
  }
  EXPECT_GT(undone, 50);
}

TEST(UndoneBatch, does_not_read_the_stored_keys_again) {
  Rig rig;
  std::vector<std::string> commands = {command({"CREATE TABLE n AS SELECT 0 AS v"})};
  for (int i = 0; i < 4000; ++i)
    commands.push_back(command({kAdd}, keyed(std::string(200, 'k') + std::to_string(i))));
  rig.batch(commands);
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  rig.close();
  HookDisk disk(rig.disk);
  const auto database = Database::open(disk, rig.options).value();
  LocalWriter writer(*database);
  disk.bytes_read = 0;
  ASSERT_TRUE(writer.write(command({kAdd}, keyed("first"))));
  const std::uint64_t for_all_keys = std::exchange(disk.bytes_read, 0);
  EXPECT_GT(for_all_keys, 4000U * 200);
  commands = {command({kAdd}, keyed("small")), command({kUndoesBatch}, keyed("large"))};
  ASSERT_EQ(writer.write_batch(commands).value().size(), 1U);
  EXPECT_LT(disk.bytes_read, for_all_keys / 10);
}

TEST(AnswerCodec, refuses_what_is_no_answer) {
  CommandResult answer;
  answer.statements.push_back({.outcome = Counters{.last_insert_id = 3, .rows_affected = 1}});
  answer.statements.push_back(
      {.outcome = Rows{.columns = {{.name = "a", .type = "text", .table = "t"}},
                       .cells = {std::string("x"), Bytes{"y"}}}});
  answer.statements.push_back(error_result("no", true));
  const std::string bytes = encode_answer(answer);
  const auto again = decode_answer(bytes);
  ASSERT_TRUE(again);
  EXPECT_EQ(hash_of(*again), hash_of(answer));
  for (std::size_t n = 0; n < bytes.size(); ++n) EXPECT_FALSE(decode_answer(bytes.substr(0, n)));
  EXPECT_FALSE(decode_answer(bytes + '\0'));
}

TEST(KeyExpiry, is_not_blocked_by_a_foreign_key) {
  Rig rig({.foreign_keys = true, .keys = {.count_min = 1, .count_max = 1}});
  rig.run({"CREATE TABLE t(k REFERENCES sqlite_lockstep_keys(id))"}, {.key = "a"});
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(1)"}), "(1,1)");
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(NULL)"}, {.key = "b"}), "(2,1)");
  EXPECT_EQ(rig.query({"SELECT id FROM sqlite_lockstep_keys"}), "id [integer] 2");
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(9)"}), "!FOREIGN KEY constraint failed");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
