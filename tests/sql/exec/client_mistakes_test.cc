// What a client's statement or an extension does wrong is that client's error, and no allocation
// fails below a memory limit.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include "sql/extensions.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

struct Probe {
  int refusals = 0;
  std::function<void()> before_allocating;
};

Probe& probe() {
  static Probe state;
  return state;
}

void allocate(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  if (probe().before_allocating) probe().before_allocating();
  void* const memory = sqlite3_malloc(sqlite3_value_int(values[0]));
  if (memory == nullptr) ++probe().refusals;
  sqlite3_result_int(context, memory != nullptr ? 1 : 0);
  sqlite3_free(memory);
}

// Runs a statement, and does not say whether that has failed.
void run_quietly(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  if (probe().before_allocating) probe().before_allocating();
  const auto* const sql = static_cast<const char*>(sqlite3_value_blob(values[0]));
  const std::string text(sql, static_cast<std::size_t>(sqlite3_value_bytes(values[0])));
  sqlite3_exec(sqlite3_context_db_handle(context), text.c_str(), nullptr, nullptr, nullptr);
}

void fail_with(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  sqlite3_result_error_code(context, sqlite3_value_int(values[0]));
}

int add_functions(sqlite3* db, char** /*error*/, const sqlite3_api_routines* /*api*/) {
  for (const auto& [name, function] :
       {std::pair("allocate", &allocate), {"run_quietly", &run_quietly}, {"fail_with", &fail_with}})
    sqlite3_create_function(db, name, 1, SQLITE_UTF8, nullptr, function, nullptr, nullptr);
  return SQLITE_OK;
}

class WithExtension : public testing::Test {
 protected:
  void SetUp() override {
    probe() = {};
    ASSERT_TRUE(register_extensions({{.name = "probe", .init = &add_functions}}, ""));
    rig_ = std::make_unique<Rig>();
    rig_->run({"CREATE TABLE t(x)"});
  }
  void TearDown() override {
    rig_.reset();
    EXPECT_TRUE(register_extensions({}, ""));
  }
  std::optional<Errc> failure_of(const char* sql, const Asker& asker = {}) {
    const auto result =
        rig_->reader->query(command({sql}, {.kind = wire::CommandKind::query}), asker);
    return result ? std::nullopt : std::optional(result.error().code);
  }
  Rig& rig() { return *rig_; }

 private:
  std::unique_ptr<Rig> rig_;
};

TEST_F(WithExtension, a_read_that_outgrows_the_short_pool_gets_its_memory) {
  EXPECT_EQ(failure_of("SELECT allocate(3000000)", {.trial_steps = 3'000}), Errc::not_short);
  EXPECT_EQ(rig().query({"SELECT allocate(3000000) AS ok"}), "ok [] 1");
  EXPECT_EQ(probe().refusals, 0);
}

TEST_F(WithExtension, a_read_whose_time_is_up_does_not_start_again_in_the_long_pool) {
  const std::string query = command({"SELECT allocate(3000000)"},
                                    {.kind = wire::CommandKind::query, .timeout = seconds(2)});
  Duration passed = seconds(1);
  probe().before_allocating = [&] {
    rig().reader->tell_time(TimePoint{});
    rig().reader->tell_time(TimePoint{} + passed);
  };
  const auto in_time = rig().reader->query(query, {.trial_steps = 3'000});
  ASSERT_FALSE(in_time);
  EXPECT_EQ(in_time.error().code, Errc::not_short);
  passed = seconds(3);
  const auto late = rig().reader->query(query, {.trial_steps = 3'000});
  ASSERT_TRUE(late);
  EXPECT_EQ(show(*late), "?!query timeout");
}

TEST_F(WithExtension, a_preempted_read_gets_its_memory) {
  probe().before_allocating = [this] { rig().reader->put_off(); };
  EXPECT_EQ(failure_of("SELECT allocate(3000000)"), Errc::preempted);
  EXPECT_EQ(probe().refusals, 0);
}

TEST_F(WithExtension, a_read_returns_no_rows_after_an_interrupt_that_was_ignored) {
  probe().before_allocating = [this] { rig().reader->put_off(); };
  EXPECT_EQ(failure_of("SELECT run_quietly('WITH n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) "
                       "SELECT count(*) FROM n')"),
            Errc::preempted);
}

TEST_F(WithExtension, an_allocation_beyond_the_limit_fails) {
  EXPECT_EQ(rig().query({"SELECT allocate(900000000) AS ok"}), "ok [] 0");
  EXPECT_EQ(probe().refusals, 1);
}

TEST_F(WithExtension, no_error_code_of_a_function_ends_the_database) {
  for (int code = SQLITE_ERROR; code <= SQLITE_NOTADB; ++code) {
    if (code == SQLITE_SCHEMA) continue;  // SQLite prepares the statement again.
    const std::string call = "fail_with(" + std::to_string(code) + ")";
    EXPECT_TRUE(rig().run({"INSERT INTO t VALUES(" + call + ")"}).starts_with('!')) << code;
    EXPECT_TRUE(rig().query({"SELECT " + call}).starts_with("?!")) << code;
  }
  EXPECT_EQ(rig().run({"INSERT INTO t VALUES(1)"}), "(1,1)");
}

TEST(ClientMistakes, a_returned_row_that_gets_no_memory_undoes_its_statement) {
  Rig rig({.limits = {.memory_bytes_max = 8U << 20U}});
  rig.run({"CREATE TABLE t(x)"});
  for (const bool transaction : {false, true})
    EXPECT_EQ(rig.run({"INSERT INTO t VALUES(1) RETURNING zeroblob(20000000)"},
                      {.transaction = transaction}),
              "?!out of memory");
  EXPECT_EQ(rig.query({"SELECT count(*) AS n FROM t"}), "n [] 0");
}

TEST(ClientMistakes, an_explained_write_may_exceed_the_result_limit_at_any_row) {
  for (std::uint64_t bytes = 100; bytes < 4'000; bytes += 100) {
    Rig rig({.limits = {.result_bytes_max = bytes}});
    rig.run({"CREATE TABLE t(x)"});
    const std::string result = rig.run({"EXPLAIN INSERT INTO t VALUES(1)"});
    EXPECT_TRUE(result == "?!result too large" || result.starts_with("addr,")) << result;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
