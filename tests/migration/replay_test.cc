// Entries of rqlite's log have the effect that they had there; where that is not certain, it is
// said.
#include "migration/replay.h"

#include <gtest/gtest.h>

#include "sql/fingerprint.h"
#include "tests/migration/support.h"

namespace lockstep::migration::test {
namespace THIS_FILE {

constexpr std::uint32_t kThen = 1'700'000'000;

class Replayed : public testing::Test {
 protected:
  // Carries out these entries, from an empty database on, and returns the doubts.
  std::string doubts(const std::vector<std::string>& data, std::optional<bool> foreign_keys = {}) {
    std::vector<Entry> entries;
    for (const std::string& each : data)
      entries.push_back({.index = entries.size() + 1, .data = each, .unix_seconds = kThen});
    MemorySource source;
    source.files["raft.db"] = bolt_file(entries);
    if (!live_database_.empty()) source.files["db.sqlite"] = live_database_;
    disk_ = std::make_unique<sim::SimDisk>(Rng(1));
    Options options;
    options.foreign_keys = foreign_keys;
    const auto report = converted(source, *disk_, options);
    if (!report) return "error: " + report.error().text;
    std::string text;
    for (const std::string& doubt : report->doubts.told) text += doubt + "\n";
    return text;
  }
  std::string rows(const std::string& sql) { return test::rows(*disk_, sql); }

  // The version in the header of its live database.
  void rqlite_had(std::uint32_t sqlite_version) {
    live_database_ = std::string("SQLite format 3") + std::string(81, '\0');
    for (const unsigned shift : {24U, 16U, 8U, 0U})
      live_database_ += static_cast<char>(sqlite_version >> shift);
  }

 private:
  std::string live_database_;
  std::unique_ptr<sim::SimDisk> disk_;
};

TEST_F(Replayed, errors_of_the_statements_alone_are_no_doubt) {
  EXPECT_EQ(doubts({execute({"CREATE TABLE t(v UNIQUE)"}), execute({"INSERT INTO t VALUES(1)"}),
                    execute({"INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(2)"}),
                    execute({"INSERT INTO u VALUES(1)", "SELCT 1", "CREATE TABLE t(x)"}),
                    execute({"INSERT INTO t VALUES(3)", "INSERT INTO t VALUES(3)"},
                            {.transaction = true})}),
            "");
  EXPECT_EQ(rows("SELECT v FROM t ORDER BY v"), "1 2");
}

TEST_F(Replayed, what_a_newer_sqlite_or_an_extension_would_have_done_is_a_doubt) {
  for (const char* sql : {"INSERT INTO t SELECT value FROM generate_series(1,3)",
                          "INSERT INTO t VALUES(vec_length('[1]'))"})
    EXPECT_TRUE(doubts({execute({"CREATE TABLE t(v)"}), execute({sql})})
                    .starts_with("entry 2 fails in Lockstep"))
        << sql;
  EXPECT_EQ(doubts({execute({"DELETE FROM u", "UPDATE \"U\" SET v=1", "DROP TABLE u",
                             "CREATE INDEX i ON u(v)"})}),
            "");
}

TEST_F(Replayed, a_function_that_sqlite_has_changed_is_a_doubt_under_another_version) {
  const std::vector log{execute({"CREATE TABLE t(v)"}),
                        execute({"INSERT INTO t VALUES(concat_ws(',','','a'))"})};
  rqlite_had(3'044'000);
  EXPECT_TRUE(doubts(log).starts_with("entry 2 calls concat_ws()"));
  rqlite_had(sql::sqlite_build().version_number);
  EXPECT_EQ(doubts(log), "");
}

TEST_F(Replayed, a_real_becomes_text_as_in_the_sqlite_of_rqlite) {
  const std::vector log{execute({"CREATE TABLE t(v TEXT)"}),
                        execute({"INSERT INTO t VALUES(1234567.123456789)"})};
  rqlite_had(3'046'000);
  EXPECT_EQ(doubts(log), "");
  EXPECT_TRUE(rows("SELECT v FROM t").contains("1234567.12345679"));
  if (sql::sqlite_build().version_number < 3'053'000) GTEST_SKIP() << "it has only 15 digits";
  rqlite_had(3'053'000);
  EXPECT_EQ(doubts(log), "");
  EXPECT_TRUE(rows("SELECT v FROM t").contains("1234567.123456789"));
}

TEST_F(Replayed, a_write_with_a_timeout_is_a_doubt) {
  EXPECT_EQ(doubts({execute({"CREATE TABLE t(v)"}, {.timeout_ns = 1'000'000})}),
            "entry 1 has a db_timeout, so rqlite may have rolled it back\n");
}

TEST_F(Replayed, the_time_is_when_the_leader_had_the_entry) {
  const std::string text = doubts({execute({"CREATE TABLE t(v, at DEFAULT CURRENT_TIMESTAMP)"}),
                                   execute({"INSERT INTO t VALUES(1, 'told')"}),
                                   execute({"INSERT INTO t(v) VALUES(2)"})});
  EXPECT_TRUE(text.starts_with("entry 3 uses the current time")) << text;
  EXPECT_EQ(rows("SELECT at FROM t ORDER BY v"), "told 2023-11-14 22:13:20");
  EXPECT_TRUE(doubts({execute({"CREATE TABLE t(v)"}), execute({"INSERT INTO t VALUES(random())"})})
                  .starts_with("entry 2 uses the current time or a random"));
}

TEST_F(Replayed, foreign_keys_have_to_be_told) {
  const std::vector<std::string> log = {
      execute({"CREATE TABLE p(id INTEGER PRIMARY KEY)"}),
      execute({"CREATE TABLE c(p REFERENCES p ON DELETE CASCADE)"}),
      execute({"INSERT INTO p VALUES(1)"}), execute({"INSERT INTO c VALUES(1)"}),
      execute({"DELETE FROM p"})};
  EXPECT_NE(doubts(log).find("-fk=true"), std::string::npos);
  EXPECT_EQ(doubts(log, true), "");
  EXPECT_EQ(rows("SELECT count(*) FROM c"), "0");
  EXPECT_EQ(doubts(log, false), "");
  EXPECT_EQ(rows("SELECT count(*) FROM c"), "1");
}

TEST_F(Replayed, what_nodes_kept_for_later_entries_is_a_doubt) {
  EXPECT_NE(doubts({execute({"CREATE TABLE t(v)"}), execute({"BEGIN"}),
                    execute({"INSERT INTO t VALUES(1)"}), execute({"ROLLBACK"})}),
            "");
  EXPECT_NE(doubts({execute({"ATTACH DATABASE 'other' AS o"})}), "");
  EXPECT_NE(doubts({execute({"CREATE TABLE t(v)", "INSERT INTO t VALUES(nonsense(1))"})}), "");
  EXPECT_NE(doubts({execute({"CREATE TABLE t(v)"}),
                    execute({"INSERT INTO t VALUES(1) RETURNING v; INSERT INTO t VALUES(2)"},
                            {.returns_rows = true})}),
            "");
  EXPECT_NE(doubts({execute({"CREATE TABLE t(v)", "INSERT INTO nowhere VALUES(1)"},
                            {.transaction = true, .request = true})}),
            "");
}

TEST_F(Replayed, a_loaded_file_takes_the_place_of_all_before) {
  const std::string file = sample("v10").files["wsnapshots/2-83-1795798634684/data.db"];
  EXPECT_EQ(doubts({execute({"CREATE TABLE mine(v DEFAULT CURRENT_TIMESTAMP)"}),
                    execute({"INSERT INTO mine DEFAULT VALUES"}), load(file),
                    execute({"INSERT INTO foo(name) VALUES('more')"}), load("no database")}),
            "");
  EXPECT_EQ(rows("SELECT count(*), max(id) FROM foo"), "81|81");
  EXPECT_EQ(rows("SELECT count(*) FROM mine"), "no such table: mine");
}

TEST_F(Replayed, what_is_malformed_ends_it) {
  EXPECT_TRUE(doubts({"\x08\x02\x12\xff"}).starts_with("error: "));
  EXPECT_TRUE(
      doubts({std::string("\x08\x63", 2)}).starts_with("entry 1 has an unknown command type"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::migration::test
