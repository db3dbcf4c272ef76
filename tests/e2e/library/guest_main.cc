// What a host program can do to the library from C: handlers that jump, threads, signals, fork, and
// the calls that a cluster must refuse. library_calls_test runs it with main.db on a cluster.
#include <gtest/gtest.h>
#include <pthread.h>
#include <sqlite3.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csetjmp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

namespace {

constexpr char kEndlessRead[] =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";

struct Db {
  explicit Db(const char* path = "main.db") {
    EXPECT_EQ(sqlite3_open(path, &handle), SQLITE_OK);
    sqlite3_extended_result_codes(handle, 1);
  }
  ~Db() {
    while (sqlite3_stmt* const left = sqlite3_next_stmt(handle, nullptr)) sqlite3_finalize(left);
    EXPECT_EQ(sqlite3_close(handle), SQLITE_OK);
  }
  operator sqlite3*() const { return handle; }

  int run(const std::string& sql) const {
    return sqlite3_exec(handle, sql.c_str(), nullptr, nullptr, nullptr);
  }
  sqlite3_stmt* prepare(const char* sql) const {
    sqlite3_stmt* statement = nullptr;
    EXPECT_EQ(sqlite3_prepare_v2(handle, sql, -1, &statement, nullptr), SQLITE_OK)
        << sqlite3_errmsg(handle);
    return statement;
  }
  int number(const char* sql = "SELECT total(n) FROM g") const {
    sqlite3_stmt* const query = prepare(sql);
    const int value = sqlite3_step(query) == SQLITE_ROW ? sqlite3_column_int(query, 0) : -1;
    sqlite3_finalize(query);
    return value;
  }
  bool says(const char* words) const { return std::string(sqlite3_errmsg(handle)).contains(words); }

  sqlite3* handle = nullptr;
};

struct Guest : testing::Test {
  void SetUp() override {
    ASSERT_EQ(db.run("DROP TABLE IF EXISTS g; CREATE TABLE g(n)"), SQLITE_OK);
  }

  // Steps `sql` while `other` has the writer, jumps out of the busy handler, and frees the writer.
  void abandon(const char* sql) {
    static std::jmp_buf target;
    ASSERT_EQ(other.run("BEGIN IMMEDIATE"), SQLITE_OK);
    sqlite3_stmt* const statement = db.prepare(sql);
    sqlite3_busy_handler(db, [](void*, int) -> int { std::longjmp(target, 1); }, nullptr);
    if (setjmp(target) == 0) {
      const int code = sqlite3_step(statement);
      FAIL() << "the step returned " << code;
    }
    sqlite3_busy_handler(db, nullptr, nullptr);
    ASSERT_EQ(other.run("ROLLBACK"), SQLITE_OK);
    sqlite3_sleep(100);  // Usually the abandoned request has then succeeded.
  }

  Db db;
  Db other;
};

TEST_F(Guest, a_busy_handler_that_gives_up_counts_from_0_and_the_write_keeps_waiting) {
  static std::string counts;
  ASSERT_EQ(other.run("BEGIN IMMEDIATE"), SQLITE_OK);
  sqlite3_busy_handler(
      db,
      [](void* holder, int count) {
        counts += std::to_string(count);
        if (counts.size() == 6) static_cast<Db*>(holder)->run("COMMIT");
        return count < 2 ? 1 : 0;
      },
      &other);
  const auto start = std::chrono::steady_clock::now();
  EXPECT_EQ(db.number("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 99999) "
                      "SELECT max(i) FROM n"),
            99999);
  // A machine that stalls for longer looks like an outage.
  if (std::chrono::steady_clock::now() - start >= std::chrono::milliseconds(500)) return;
  EXPECT_EQ(counts, "");
  EXPECT_EQ(db.run("INSERT INTO g VALUES (1)"), SQLITE_OK);
  EXPECT_EQ(counts.substr(0, 6), "012012");
}

// An attempt can fail if the machine stalls, because that looks like an outage.
TEST_F(Guest, a_slow_read_does_not_call_the_busy_handler) {
  int calls = 1;
  sqlite3_busy_handler(
      db, [](void* counter, int) { return ++*static_cast<int*>(counter); }, &calls);
  for (int attempt = 0; attempt < 20 && calls != 0; ++attempt) {
    EXPECT_EQ(db.number(), 0);
    calls = 0;
    const std::jthread interrupter([&](const std::stop_token& end) {
      do {
        sqlite3_sleep(800);
        sqlite3_interrupt(db);
      } while (!end.stop_requested());
    });
    EXPECT_EQ(db.run(kEndlessRead), SQLITE_INTERRUPT);
  }
  EXPECT_EQ(calls, 0);
}

TEST_F(Guest, an_abandoned_begin_swallows_no_later_write) {
  abandon("BEGIN IMMEDIATE");
  EXPECT_EQ(db.run("INSERT INTO g VALUES (1)"), SQLITE_OK);
  EXPECT_EQ(other.number(), 1);
  abandon("BEGIN IMMEDIATE");
  std::thread([&] { EXPECT_EQ(db.run("INSERT INTO g VALUES (1)"), SQLITE_OK); }).join();
  EXPECT_EQ(other.number(), 2);
}

TEST_F(Guest, an_abandoned_write_fails_its_transaction) {
  ASSERT_EQ(db.run("BEGIN"), SQLITE_OK);
  abandon("INSERT INTO g VALUES (1)");
  EXPECT_EQ(db.run("COMMIT"), SQLITE_ABORT_ROLLBACK);
  EXPECT_EQ(db.run("ROLLBACK"), SQLITE_OK);
  EXPECT_EQ(other.number(), 0);
}

TEST_F(Guest, a_thread_can_exit_inside_a_handler) {
  sqlite3_stmt* const statement = db.prepare(kEndlessRead);
  sqlite3_progress_handler(db, 1, [](void*) -> int { ::pthread_exit(nullptr); }, nullptr);
  std::thread(sqlite3_step, statement).join();
  sqlite3_progress_handler(db, 0, nullptr, nullptr);
  EXPECT_EQ(db.number(), 0);
}

TEST_F(Guest, a_progress_handler_interrupts_and_the_transaction_fails) {
  ASSERT_EQ(db.run("BEGIN; INSERT INTO g VALUES (1)"), SQLITE_OK);
  sqlite3_progress_handler(db, 1000, [](void*) { return 1; }, nullptr);
  EXPECT_EQ(db.run(kEndlessRead), SQLITE_INTERRUPT);
  sqlite3_progress_handler(db, 0, nullptr, nullptr);
  EXPECT_EQ(db.run("COMMIT"), SQLITE_ABORT_ROLLBACK);
  EXPECT_EQ(other.number(), 0);
}

TEST_F(Guest, a_signal_handler_interrupts_only_what_is_running) {
  static std::atomic<sqlite3*> target;
  target = db;
  std::signal(SIGALRM, [](int) { sqlite3_interrupt(target); });
  itimerval timer{{0, 20'000}, {0, 20'000}};
  ::setitimer(ITIMER_REAL, &timer, nullptr);
  EXPECT_EQ(db.run(kEndlessRead), SQLITE_INTERRUPT);
  timer = {};
  ::setitimer(ITIMER_REAL, &timer, nullptr);
  sqlite3_stmt* const cursor = db.prepare("VALUES (1), (2)");
  sqlite3_interrupt(db);
  EXPECT_EQ(sqlite3_step(cursor), SQLITE_ROW);
  sqlite3_interrupt(db);
  EXPECT_EQ(sqlite3_step(cursor), SQLITE_INTERRUPT);
}

TEST_F(Guest, a_write_that_reports_an_interrupt_has_not_committed) {
  int committed = 0;
  for (int delay = 0; delay < 3000; delay += 50) {
    const std::jthread interrupter([&] {
      ::usleep(delay);
      sqlite3_interrupt(db);
    });
    const int code = db.run("INSERT INTO g VALUES (1)");
    ASSERT_TRUE(code == SQLITE_OK || code == SQLITE_INTERRUPT) << sqlite3_errmsg(db);
    committed += code == SQLITE_OK ? 1 : 0;
  }
  EXPECT_EQ(other.number(), committed);
}

TEST_F(Guest, threads_share_a_connection_or_open_their_own) {
  sqlite3_busy_handler(db, [](void*, int) { return 1; }, nullptr);
  std::vector<std::jthread> threads;
  for (int i = 0; i < 6; ++i) {
    threads.emplace_back([&, shares = i % 2 == 0] {
      for (int round = 0; round < 20; ++round) {
        const Db own;
        const Db& used = shares ? db : own;
        EXPECT_EQ(used.run("BEGIN IMMEDIATE; INSERT INTO g VALUES (1); COMMIT"), SQLITE_OK);
        EXPECT_GT(used.number(), round);
      }
    });
  }
  threads.clear();
  EXPECT_EQ(other.number(), 120);
}

// With no request between them, the opens overlap often enough for the thread sanitizer.
TEST_F(Guest, threads_open_connections_at_the_same_time) {
  std::vector<std::jthread> threads(4);
  for (std::jthread& thread : threads) {
    thread = std::jthread([] {
      for (int round = 0; round < 300; ++round) EXPECT_EQ(sqlite3_errcode(Db()), SQLITE_OK);
    });
  }
}

TEST_F(Guest, a_transaction_stays_the_parents_after_fork) {
  ASSERT_EQ(db.run("BEGIN; INSERT INTO g VALUES (1)"), SQLITE_OK);
  const pid_t child = ::fork();
  if (child == 0) {
    const bool is_refused = db.run("COMMIT") != SQLITE_OK && db.run("COMMIT") != SQLITE_OK;
    ::_exit(is_refused && db.run("ROLLBACK") == SQLITE_OK && db.number() == 0 &&
                    sqlite3_close(db) == SQLITE_OK
                ? 0
                : 1);
  }
  int status = -1;
  ::waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(db.run("COMMIT"), SQLITE_OK);
  EXPECT_EQ(other.number(), 1);
}

TEST_F(Guest, preparing_a_statement_opens_no_snapshot) {
  ASSERT_EQ(db.run("BEGIN"), SQLITE_OK);
  sqlite3_stmt* const count = db.prepare("SELECT count(*) FROM g");
  ASSERT_EQ(other.run("INSERT INTO g VALUES (1)"), SQLITE_OK);
  ASSERT_EQ(sqlite3_step(count), SQLITE_ROW);
  EXPECT_EQ(sqlite3_column_int(count, 0), 1);
  sqlite3_finalize(count);
  ASSERT_EQ(db.run("CREATE TABLE own(n); INSERT INTO own VALUES (7)"), SQLITE_OK);
  EXPECT_EQ(db.number("SELECT n FROM own"), 7);
  ASSERT_EQ(db.run("ROLLBACK"), SQLITE_OK);
  EXPECT_EQ(db.run("SELECT n FROM own"), SQLITE_ERROR);
}

// No node listens at the address of down.db. The first read runs on this thread, and the second on
// one of the library.
TEST(Outage, a_read_calls_the_busy_handler_and_waits_even_if_that_gives_up) {
  const Db down("down.db");
  for (int read = 0; read < 2; ++read) {
    int calls = 0;
    sqlite3_busy_handler(
        down,
        [](void* counter, int) {
          ++*static_cast<int*>(counter);
          return 0;
        },
        &calls);
    EXPECT_EQ(down.run("SELECT 1"), SQLITE_BUSY);
    EXPECT_GT(calls, 1);
  }
}

// A jump out of a request leaks its memory, and a signal handler that calls SQLite upsets the
// thread sanitizer, so these cases run without sanitizers.
struct Jump : Guest {
  static inline sigjmp_buf target;
  static inline sqlite3* used = nullptr;

  // Runs `sql`, and `handler` as that of a signal while the request waits. Returns -1 for a jump.
  int run_with_signal(const char* sql, void (*handler)(int)) {
    used = db;
    sqlite3_stmt* const statement = db.prepare(sql);
    std::signal(SIGALRM, handler);
    const itimerval timer{{}, {0, 200'000}};
    if (sigsetjmp(target, 1) != 0) return -1;
    ::setitimer(ITIMER_REAL, &timer, nullptr);
    return sqlite3_step(statement);
  }
  static void jump(int) { siglongjmp(target, 1); }
};

TEST_F(Jump, a_connection_goes_on_after_a_jump_out_of_a_signal_handler) {
  for (const bool has_busy_handler : {false, true}) {
    if (has_busy_handler) sqlite3_busy_handler(db, [](void*, int) { return 1; }, nullptr);
    EXPECT_EQ(run_with_signal(kEndlessRead, jump), -1);
    EXPECT_GE(db.number(), 0);
    ASSERT_EQ(other.run("BEGIN IMMEDIATE"), SQLITE_OK);
    EXPECT_EQ(run_with_signal("BEGIN IMMEDIATE", jump), -1);
    ASSERT_EQ(other.run("ROLLBACK"), SQLITE_OK);
    EXPECT_EQ(db.run("INSERT INTO g VALUES (1)"), SQLITE_OK);
    EXPECT_NE(sqlite3_get_autocommit(db), 0);
  }
  EXPECT_EQ(other.run("INSERT INTO g VALUES (1)"), SQLITE_OK);
  EXPECT_EQ(other.number(), 3);
}

TEST_F(Jump, a_jump_out_of_a_signal_handler_fails_the_transaction) {
  ASSERT_EQ(db.run("BEGIN; INSERT INTO g VALUES (1)"), SQLITE_OK);
  EXPECT_EQ(run_with_signal(kEndlessRead, jump), -1);
  EXPECT_EQ(db.run("INSERT INTO g VALUES (2)"), SQLITE_ABORT_ROLLBACK);
  EXPECT_EQ(db.run("COMMIT"), SQLITE_ABORT_ROLLBACK);
  EXPECT_EQ(db.run("ROLLBACK; INSERT INTO g VALUES (4)"), SQLITE_OK);
  EXPECT_EQ(other.number(), 4);
}

TEST_F(Jump, a_signal_handler_that_uses_the_connection_interrupts_its_statement) {
  const auto insert = [](int) {
    EXPECT_EQ(sqlite3_exec(used, "INSERT INTO g VALUES (1)", nullptr, nullptr, nullptr), SQLITE_OK);
  };
  EXPECT_EQ(run_with_signal(kEndlessRead, insert), SQLITE_INTERRUPT);
  EXPECT_EQ(db.number(), 1);
}

TEST_F(Jump, a_signal_handler_can_close_the_connection_or_exit) {
  const auto close = [](int) {
    sqlite3_finalize(sqlite3_next_stmt(used, nullptr));
    ::_exit(sqlite3_close(used));
  };
  const auto exit = [](int) { std::exit(0); };
  for (void (*const handler)(int) : {+close, +exit}) {
    std::fflush(nullptr);
    const pid_t child = ::fork();
    if (child == 0) {
      db.run("BEGIN; INSERT INTO g VALUES (100)");
      run_with_signal(kEndlessRead, handler);
      ::_exit(1);
    }
    int status = -1;
    ::waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
    EXPECT_EQ(other.run("INSERT INTO g VALUES (1)"), SQLITE_OK);
  }
  EXPECT_EQ(other.number(), 2);
}

// This case kills the node, so it is the last. The option `timeout` is longer than the test's.
TEST_F(Jump, no_call_waits_out_an_outage_after_a_jump_out_of_the_busy_handler) {
  ASSERT_EQ(other.run("BEGIN; INSERT INTO g VALUES (1)"), SQLITE_OK);
  sqlite3_stmt* const read = db.prepare("SELECT * FROM g");
  sqlite3_stmt* const commit = other.prepare("COMMIT");
  ::kill(std::stoi(std::getenv("NODE_PID")), SIGKILL);
  const auto leave_late = [](void*, int count) {
    if (count == 100) jump(0);
    return 1;
  };
  for (sqlite3_stmt* const statement : {read, read, commit, commit}) {
    sqlite3_busy_handler(sqlite3_db_handle(statement), leave_late, nullptr);
    if (sigsetjmp(target, 1) == 0) {
      const int code = sqlite3_step(statement);
      FAIL() << "the step returned " << code;
    }
    sqlite3_reset(statement);
  }
}

TEST_F(Guest, statements_fail_while_a_hook_or_a_local_setting_is_on) {
  const auto expect_refusal = [](const char* words, auto set) {
    const Db fresh;
    set(fresh.handle);
    EXPECT_EQ(fresh.run("INSERT INTO g VALUES (1)"), SQLITE_ERROR) << words;
    EXPECT_TRUE(fresh.says(words)) << sqlite3_errmsg(fresh);
  };
  expect_refusal("_update_hook",
                 [](sqlite3* to) { sqlite3_update_hook(to, [](auto...) {}, nullptr); });
  expect_refusal("preupdate_hook",
                 [](sqlite3* to) { sqlite3_preupdate_hook(to, [](auto...) {}, nullptr); });
  expect_refusal("triggers", [](sqlite3* to) {
    sqlite3_db_config(to, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
  });
  expect_refusal(
      "views", [](sqlite3* to) { sqlite3_db_config(to, SQLITE_DBCONFIG_ENABLE_VIEW, 0, nullptr); });
  expect_refusal("drop the tables", [](sqlite3* to) {
    sqlite3_db_config(to, SQLITE_DBCONFIG_RESET_DATABASE, 1, nullptr);
  });
  expect_refusal("RETURNING", [](sqlite3* to) { sqlite3_set_last_insert_rowid(to, 7); });
  ASSERT_EQ(db.run("BEGIN; INSERT INTO g VALUES (10)"), SQLITE_OK);
  sqlite3_commit_hook(db, [](void*) { return 1; }, nullptr);
  EXPECT_EQ(db.run("COMMIT"), SQLITE_ERROR);
  sqlite3_commit_hook(db, nullptr, nullptr);
  EXPECT_EQ(db.run("COMMIT"), SQLITE_OK);
  EXPECT_EQ(other.number(), 10);
}

TEST_F(Guest, calls_that_need_a_file_or_a_pointer_fail) {
  const Db local(":memory:");
  EXPECT_TRUE(sqlite3_backup_init(db, "main", local, "main") == nullptr && db.says(".restore"));
  sqlite3_int64 size = 0;
  EXPECT_TRUE(sqlite3_serialize(db, "main", &size, 0) == nullptr && size == -1);
  ASSERT_EQ(local.run("CREATE TABLE g(n PRIMARY KEY)"), SQLITE_OK);
  unsigned char* const image = sqlite3_serialize(local, "main", &size, 0);
  EXPECT_EQ(sqlite3_deserialize(db, "main", image, size, size, SQLITE_DESERIALIZE_FREEONCLOSE),
            SQLITE_ERROR);
  sqlite3_blob* blob = nullptr;
  EXPECT_TRUE(sqlite3_blob_open(db, "main", "g", "n", 1, 0, &blob) == SQLITE_ERROR &&
              db.says("substr"));
  EXPECT_TRUE(sqlite3_load_extension(db, "none", nullptr, nullptr) == SQLITE_ERROR &&
              db.says("-extensions-path"));
  unsigned version = 0;
  EXPECT_EQ(sqlite3_file_control(db, "main", SQLITE_FCNTL_DATA_VERSION, &version), SQLITE_NOTFOUND);
  sqlite3_stmt* const insert = db.prepare("INSERT INTO g VALUES (?)");
  sqlite3_bind_pointer(insert, 1, &size, "number", nullptr);
  EXPECT_TRUE(sqlite3_step(insert) == SQLITE_ERROR && db.says("pointer"));
  static const sqlite3_module module{};
  ASSERT_EQ(sqlite3_create_module(db, "fts5", &module, nullptr), SQLITE_OK);
  EXPECT_TRUE(db.run("CREATE VIRTUAL TABLE v USING fts5(a)") == SQLITE_ERROR &&
              db.says("module fts5"));
}

// SQLite skips a changeset's table if the database lacks it, as the in-memory one does.
TEST_F(Guest, a_changeset_is_refused_and_not_skipped) {
  const Db local(":memory:");
  sqlite3_session* session = nullptr;
  EXPECT_EQ(sqlite3session_create(db, "main", &session), SQLITE_ERROR);
  ASSERT_EQ(sqlite3session_create(local, "main", &session), SQLITE_OK);
  sqlite3session_attach(session, nullptr);
  ASSERT_EQ(local.run("CREATE TABLE g(n PRIMARY KEY); INSERT INTO g VALUES (1)"), SQLITE_OK);
  int size = 0;
  void* changes = nullptr;
  sqlite3session_changeset(session, &size, &changes);
  for (const int flags : {0, SQLITE_CHANGESETAPPLY_NOSAVEPOINT})
    EXPECT_EQ(sqlite3changeset_apply_v2(
                  db, size, changes, nullptr, [](auto...) { return 0; }, nullptr, nullptr, nullptr,
                  flags),
              SQLITE_AUTH);
  sqlite3_free(changes);
  sqlite3session_delete(session);
}

TEST_F(Guest, a_custom_vfs_or_an_automatic_extension_fails_the_open) {
  const auto expect_failure = [](const char* vfs) {
    sqlite3* failed = nullptr;
    EXPECT_EQ(sqlite3_open_v2("main.db", &failed, SQLITE_OPEN_READWRITE, vfs), SQLITE_CANTOPEN);
    EXPECT_EQ(sqlite3_exec(failed, "CREATE TABLE lost(a)", nullptr, nullptr, nullptr),
              SQLITE_MISUSE);
    EXPECT_EQ(sqlite3_close(failed), SQLITE_OK);
  };
  sqlite3_vfs custom = *sqlite3_vfs_find(nullptr);
  custom.zName = "custom";
  custom.xOpen = [](auto...) { return SQLITE_IOERR; };
  sqlite3_vfs_register(&custom, 0);
  expect_failure("custom");
  sqlite3_vfs_unregister(&custom);
  int (*const extension)(sqlite3*, char**, const sqlite3_api_routines*) = [](auto...) {
    return SQLITE_OK;
  };
  sqlite3_auto_extension(reinterpret_cast<void (*)()>(extension));
  expect_failure(nullptr);
  sqlite3_reset_auto_extension();
}

TEST_F(Guest, the_state_of_a_connection_is_that_of_a_file) {
  for (const std::string name : {"local.db", "main.db"}) {
    SCOPED_TRACE(name);
    const Db each(name.c_str());
    EXPECT_TRUE(std::string(sqlite3_db_filename(each, "main")).ends_with('/' + name));
    int is_on = 0;
    EXPECT_EQ(sqlite3_db_config(each, SQLITE_DBCONFIG_ENABLE_FKEY, 1, nullptr), SQLITE_OK);
    EXPECT_EQ(sqlite3_db_config(each, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &is_on), SQLITE_OK);
    EXPECT_EQ(is_on + each.number("PRAGMA foreign_keys"), 2);
    ASSERT_EQ(each.run("BEGIN; CREATE TABLE k(id INTEGER PRIMARY KEY AUTOINCREMENT)"), SQLITE_OK);
    EXPECT_EQ(sqlite3_txn_state(each, nullptr), SQLITE_TXN_WRITE);
    EXPECT_EQ(sqlite3_table_column_metadata(each, "main", "k", "id", nullptr, nullptr, nullptr,
                                            nullptr, &is_on),
              SQLITE_OK);
    EXPECT_EQ(is_on, 1);
    EXPECT_EQ(sqlite3_stmt_isexplain(each.prepare("EXPLAIN QUERY PLAN SELECT 1")), 2);
    sqlite3_stmt* legacy = nullptr;
    ASSERT_EQ(sqlite3_prepare(each, "INSERT INTO k VALUES (1), (1)", -1, &legacy, nullptr),
              SQLITE_OK);
    EXPECT_EQ(sqlite3_step(legacy), SQLITE_ERROR);
    EXPECT_EQ(sqlite3_reset(legacy), SQLITE_CONSTRAINT_PRIMARYKEY);
    EXPECT_EQ(sqlite3_close(each), SQLITE_BUSY);
  }
  sqlite3* wide = nullptr;
  ASSERT_EQ(sqlite3_open16(u"main.db", &wide), SQLITE_OK);
  EXPECT_EQ(sqlite3_exec(wide, "INSERT INTO g VALUES (1)", nullptr, nullptr, nullptr), SQLITE_OK);
  sqlite3_close(wide);
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
