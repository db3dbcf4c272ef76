// The events that the executor stores for unusual writes, and the stamps of a reader's positions.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <string>

#include "base/bugs.h"
#include "sql/changes/capture_check.h"
#include "sql/changes/change_query.h"
#include "sql/exec/connection.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// poke(ROWID) writes two bytes of chunks.data in place, one at a time.
void poke(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  sqlite3_blob* blob = nullptr;
  int code = sqlite3_blob_open(sqlite3_context_db_handle(context), "main", "chunks", "data",
                               sqlite3_value_int64(values[0]), 1, &blob);
  for (const int offset : {0, 1})
    if (code == SQLITE_OK) code = sqlite3_blob_write(blob, "x", 1, offset);
  sqlite3_blob_close(blob);
  sqlite3_result_int(context, code);
}

int add_poke(sqlite3* db, char** /*error*/, const sqlite3_api_routines* /*api*/) {
  return sqlite3_create_function(db, "poke", 1, SQLITE_UTF8, nullptr, poke, nullptr, nullptr);
}

class ChangeCaptureTest : public testing::Test {
 protected:
  void SetUp() override {
    initialise_sqlite();
    sqlite3_auto_extension(reinterpret_cast<void (*)()>(&add_poke));
    DatabaseOptions options;
    options.capture = capture_;
    rig_ = std::make_unique<Rig>(options);
  }
  void TearDown() override {
    sqlite3_cancel_auto_extension(reinterpret_cast<void (*)()>(&add_poke));
    switch_bug_on(Bug::none);
  }

  ChangePage page_after(std::uint64_t since) {
    const ChangeCursor cursor{.since = since};
    return change_page(rig_->reader->query(change_query(cursor, 1U << 20U)).value(), cursor, 0)
        .value();
  }

  // Returns an outline of the events that the statements give. "!" marks an error.
  std::string events_of(const std::vector<Text>& texts, const Options& options = {}) {
    const std::string result = rig_->run(texts, options);
    EXPECT_FALSE(result.contains('!') || result.contains("failed")) << result;
    const ChangePage page = page_after(since_);
    since_ = page.next.since;
    std::string outline;
    for (const ChangePart& part : page.parts)
      EXPECT_TRUE(decode_changes(part.events, [&outline](const ChangeEvent& event) {
        outline += " IUDSLG"[static_cast<int>(event.op)];
        outline.append(" ").append(event.table);
        if (event.new_row_id != 0) outline += " " + std::to_string(event.new_row_id);
        if (!event.after.empty() && std::holds_alternative<std::int64_t>(event.after[0]))
          outline += "=" + std::to_string(std::get<std::int64_t>(event.after[0]));
        outline += event.error.empty() ? "; " : "!; ";
      }));
    return outline;
  }

  std::shared_ptr<CaptureOptions> capture_ = std::make_shared<CaptureOptions>();
  std::unique_ptr<Rig> rig_;
  std::uint64_t since_ = 0;
};

TEST_F(ChangeCaptureTest, a_blob_write_is_one_update_without_values) {
  events_of({"CREATE TABLE log(x)", "CREATE TABLE chunks(data)",
             "INSERT INTO chunks VALUES(zeroblob(9)), (zeroblob(9))"});
  EXPECT_EQ(events_of({"INSERT INTO log VALUES(poke(1) + poke(2))"}),
            "U chunks 1!; U chunks 2!; I log 1=0; ");
  EXPECT_EQ(events_of({"BEGIN", "SAVEPOINT s", "SELECT poke(1)", "ROLLBACK TO s", "SELECT poke(2)",
                       "COMMIT"}),
            "U chunks 2!; ");
  switch_bug_on(bug_named("blob_write_is_delete"));
  EXPECT_EQ(events_of({"SELECT poke(1)"}), "D chunks; D chunks; ");
}

// The first row of a table makes the capture read its columns, which takes over 200 steps.
TEST_F(ChangeCaptureTest, a_write_that_ends_within_its_timeout_has_all_its_values) {
  std::string columns = "first";
  for (int i = 0; i < 30; ++i) columns += ", c" + std::to_string(i);
  events_of({"CREATE TABLE wide(" + columns + ")"});
  EXPECT_EQ(events_of({"INSERT INTO wide(first) VALUES(7)"}, {.timeout = Duration(200)}),
            "I wide 1=7; ");
}

TEST_F(ChangeCaptureTest, only_a_modules_own_indexes_are_left_out) {
  EXPECT_EQ(events_of({"CREATE VIRTUAL TABLE Place USING rtree(id, x0, x1)",
                       "CREATE VIRTUAL TABLE my_doc USING FTS5(body)", "CREATE TABLE place_data(x)",
                       "CREATE TABLE my_doc_segments(x)"}),
            "S Place; S my_doc; S place_data; S my_doc_segments; ");
  EXPECT_EQ(
      events_of({"INSERT INTO place VALUES(1, 2, 3)", "INSERT INTO my_doc VALUES('text')",
                 "INSERT INTO place_data VALUES(7)", "INSERT INTO my_doc_segments VALUES(8)"}),
      "I my_doc_content 1=1; I place_data 1=7; I my_doc_segments 1=8; ");
  EXPECT_EQ(events_of({"BEGIN", "INSERT INTO my_doc VALUES('more')",
                       "ALTER TABLE my_doc RENAME TO doc", "COMMIT"}),
            "I my_doc_content 2=2; S my_doc; ");
}

TEST_F(ChangeCaptureTest, a_copied_table_has_its_true_rowids_whatever_its_columns_are_called) {
  const std::string rows = " AS SELECT 9 AS _rowid_, 9 AS rowid, 9 AS oid UNION ALL SELECT 8, 8, 8";
  EXPECT_EQ(events_of({"CREATE TABLE a" + rows}), "S a; I a 1=9; I a 2=8; ");
  EXPECT_EQ(events_of({"PRAGMA reverse_unordered_selects=1", "CREATE TABLE b" + rows}),
            "S b; I b 2=8; I b 1=9; ");
}

TEST_F(ChangeCaptureTest, rows_that_a_rename_brings_past_the_filter_give_a_gap) {
  capture_->table_filter = [](std::string_view table) { return table.starts_with('t'); };
  EXPECT_EQ(events_of({"CREATE TABLE staged AS SELECT 1", "ALTER TABLE staged RENAME TO t",
                       "INSERT INTO t VALUES(5)", "ALTER TABLE t RENAME TO t2"}),
            "S staged; G t!; I t 2=5; S t; ");
  switch_bug_on(bug_named("renamed_rows_hidden"));
  EXPECT_EQ(events_of({"CREATE TABLE staged AS SELECT 1", "ALTER TABLE staged RENAME TO t"}),
            "S staged; ");
}

TEST_F(ChangeCaptureTest, a_position_keeps_its_stamp_after_its_commit_has_expired) {
  capture_->retention_ms = 1'000;
  events_of({"CREATE TABLE t(v)"}, {.stamp = 5'000});
  const std::uint64_t first = since_;
  EXPECT_EQ(page_after(0).since_stamp, 0);
  EXPECT_EQ(page_after(first).since_stamp, 5'000);
  events_of({"INSERT INTO t VALUES(1)"}, {.stamp = 9'000});
  ASSERT_FALSE(page_after(0).is_retained);
  EXPECT_EQ(page_after(first).since_stamp, 5'000);
  EXPECT_EQ(page_after(first).next.stamp, 9'000);
  EXPECT_EQ(page_after(since_ + 3).since_stamp, 9'000);
}

// A leader normally starts the log before any write, but a full disk can prevent that.
TEST_F(ChangeCaptureTest, a_log_that_starts_with_the_first_table_holds_the_whole_history) {
  const raft::Entry noop = entry(1, {});
  ASSERT_TRUE(rig_->apply({&noop, 1}));
  rig_->run({"CREATE TABLE t(v)"});
  ASSERT_TRUE(page_after(0).is_retained);
  EXPECT_EQ(events_of({"INSERT INTO t VALUES(5)"}), "S t; I t 1=5; ");
}

TEST_F(ChangeCaptureTest, the_start_up_check_passes_exactly_if_the_values_are_right) {
  events_of({"CREATE TABLE t(v AS (n), n)"});
  EXPECT_EQ(check_capture({}).has_value(), events_of({"INSERT INTO t VALUES(4)"}) == "I t 1=4; ");
  EXPECT_TRUE(check_capture({.row_ids_only = true}));
}

TEST_F(ChangeCaptureTest, a_row_above_32_mib_is_an_event_without_values) {
  events_of({"CREATE TABLE t(n, body)"});
  EXPECT_EQ(events_of({"INSERT INTO t VALUES(7, zeroblob(32 << 20)), (8, '')"}),
            "I t 1!; I t 2=8; ");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
