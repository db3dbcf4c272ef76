// Dramas of whole databases that come and go over HTTP: a file that was backed up is loaded while
// machines die. There is the old state or the new one, on all machines, and never a third.
#include <sqlite3.h>

#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Level = check::Level;

class LoadDrama : public MemberDrama {
 protected:
  std::optional<api::Response> send(std::size_t machine, std::string method, std::string target,
                                    std::string body = {}, api::Headers headers = {}) {
    return world->ask(machine,
                      {.method = std::move(method),
                       .target = std::move(target),
                       .headers = std::move(headers),
                       .body = std::move(body)},
                      seconds(10));
  }
  std::string back_up(std::size_t machine) {
    const auto copy = send(machine, "GET", "/db/backup?fmt=delete");
    return copy && copy->status == 200 ? copy->body : "";
  }
};

TEST_F(LoadDrama, a_backup_is_loaded_by_any_node_on_all) {
  begin(3);
  const std::size_t follower = (*world->leader() + 1) % 3;
  ASSERT_TRUE(write(0, 1, 5));
  const std::string copy = back_up(follower);
  ASSERT_GT(copy.size(), 4096U);
  ASSERT_TRUE(write(0, 1, 6));
  ASSERT_TRUE(write(0, 2, 7));
  const auto loaded = send(follower, "POST", "/db/load", copy);
  ASSERT_TRUE(loaded);
  EXPECT_EQ(loaded->body, R"({"results":[]})");
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(read(i, 1, Level::none), "5");
    EXPECT_EQ(read(i, 2, Level::none), "nil");
  }
  ASSERT_TRUE(write(1, 2, 8));
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  EXPECT_EQ(read(2, 2, Level::none), "8");
}

TEST_F(LoadDrama, who_dies_in_the_middle_has_the_old_state_or_the_new_one) {
  begin(3);
  ASSERT_TRUE(write(0, 1, 5));
  const std::string copy = back_up(0);
  for (std::uint64_t operations = 1; operations <= 40; operations += 3) {
    const std::size_t leader = *world->leader();
    ASSERT_TRUE(write(leader, 1, 6));
    const std::size_t victim = operations % 2 == 0 ? leader : (leader + 1) % 3;
    world->crash_in_job(victim, operations, {.power = true, .loss = Loss::torn_512},
                        milliseconds(50));
    const auto loaded = send(leader, "POST", "/db/load", copy);
    const bool done = loaded && loaded->body == R"({"results":[]})";
    world->heal();
    ASSERT_TRUE(converge(*world, seconds(30))) << operations << ' ' << violation();
    const std::string value = read(*world->leader(), 1, Level::linearizable);
    EXPECT_TRUE(value == "5" || (value == "6" && !done)) << operations << ": " << value;
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(read(i, 1, Level::none), value) << operations;
    EXPECT_EQ(violation(), "");
  }
}

std::string utf16_file_from(const std::string& dump) {
  sqlite3* db = nullptr;
  EXPECT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
  const std::string sql = "PRAGMA page_size=1024; PRAGMA encoding='UTF-16';" + dump;
  EXPECT_EQ(sqlite3_exec(db, sql.c_str(), nullptr, nullptr, nullptr), SQLITE_OK);
  sqlite3_int64 size = 0;
  unsigned char* const bytes = sqlite3_serialize(db, "main", &size, 0);
  std::string file(reinterpret_cast<char*>(bytes), static_cast<std::size_t>(size));
  sqlite3_free(bytes);
  sqlite3_close(db);
  return file;
}

TEST_F(LoadDrama, a_converted_load_is_atomic_when_a_node_loses_power) {
  begin(3);
  ASSERT_TRUE(write(0, 1, 5));
  const std::string dump = send(0, "GET", "/db/backup?fmt=sql").value().body;
  const std::string bodies[] = {utf16_file_from(dump), dump,
                                send(0, "GET", "/db/backup?compress").value().body};
  int completed = 0;
  for (std::uint64_t operations = 1; operations <= 48; operations += 4) {
    const std::size_t leader = *world->leader();
    ASSERT_TRUE(write(leader, 1, 6));
    const std::size_t victim = operations % 8 == 1 ? leader : (leader + 1) % 3;
    world->crash_in_job(victim, operations, {.power = true, .loss = Loss::torn_512},
                        milliseconds(50));
    const auto loaded = send(leader, "POST", "/db/load?replace", bodies[operations % 3]);
    const bool done = loaded && loaded->body == R"({"results":[]})";
    completed += done ? 1 : 0;
    world->heal();
    ASSERT_TRUE(converge(*world, seconds(30))) << operations << ' ' << violation();
    const std::string value = read(*world->leader(), 1, Level::linearizable);
    EXPECT_TRUE(value == "5" || (value == "6" && !done)) << operations << ": " << value;
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(read(i, 1, Level::none), value) << operations;
    EXPECT_EQ(violation(), "");
  }
  EXPECT_GE(completed, 6);
}

TEST_F(LoadDrama, a_write_that_a_rewind_has_undone_is_executed_once_more) {
  begin(3);
  const std::string copy = back_up(0);
  const api::Headers key = {{"idempotency-key", "once"}};
  const std::string add = R"(["UPDATE counter SET n = n + 1 WHERE id = 1"])";
  const auto first = send(0, "POST", "/db/execute?raft_index", add, key);
  ASSERT_TRUE(first && first->status == 200);
  ASSERT_TRUE(send(1, "POST", "/db/load", copy));
  const auto again = send(2, "POST", "/db/execute?raft_index", add, key);
  ASSERT_TRUE(again);
  EXPECT_NE(again->body, first->body);
  const auto retry = send(0, "POST", "/db/execute?raft_index", add, key);
  ASSERT_TRUE(retry);
  EXPECT_EQ(retry->body, again->body);
  const auto count = send(1, "POST", "/db/query", R"(["SELECT n FROM counter WHERE id = 1"])");
  ASSERT_TRUE(count);
  EXPECT_NE(count->body.find("[[1]]"), std::string::npos) << count->body;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
