// Reversals of one commit. Plain SQLite makes the three states, and the scripts run through the
// real loader.
#include "restore/rows/commit_reversal.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "base/rng.h"
#include "restore/rows/table_restore.h"
#include "sql/backup/origin.h"
#include "tests/sql/support/plain_sqlite.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

class CommitReversalTest : public testing::Test {
 protected:
  void SetUp() override {
    folder = (std::filesystem::temp_directory_path() / "lockstep-undo.XXXXXX").string();
    ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  std::string make(const std::string& name, const std::string& sql) const {
    std::string path = folder + '/' + name;
    std::filesystem::remove(path);
    EXPECT_EQ(PlainSqlite(path).exec("PRAGMA synchronous=0; PRAGMA foreign_keys=1;" + sql), "")
        << sql;
    return path;
  }
  static std::string bytes_of_file(const std::string& path) {
    std::ifstream file(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  std::string load(const char* form, const std::string& content, std::string key = {}) {
    return rig.run({Text(form, {{"", wire::BlobBytes{content}}})},
                   {.kind = wire::CommandKind::load, .foreign_keys = true, .key = std::move(key)});
  }
  // Returns the error of the plan or of its script, or "". `racing` runs between the two.
  std::string undo(const std::string& setup, const std::string& mistake, const std::string& later,
                   const std::string& racing = "") {
    request.before = make("before", setup);
    request.after = make("after", setup + ';' + mistake);
    request.present = make("present", setup + ';' + mistake + ';' + later);
    EXPECT_EQ(load("file", bytes_of_file(request.present)), "");
    // The copy needs the schema version that the load has given to the cluster.
    const int own_tables =
        std::stoi(rows("SELECT count(*) FROM sqlite_schema WHERE name GLOB 'sqlite_l*'"));
    PlainSqlite(request.present)
        .exec(fmt::format("PRAGMA schema_version={}",
                          std::stoi(rows("PRAGMA schema_version")) - own_tables));
    skipped_rows.clear();
    request.on_skipped = [this](const restore::SkippedRow& row) {
      skipped_rows += fmt::format("{} {}: {}; ", row.table, row.key, row.reason);
      return Status();
    };
    std::string script;
    auto planned = restore::plan_commit_reversal(request, [&script](std::string_view piece) {
      script += piece;
      return Status();
    });
    if (!planned) return planned.error().text;
    plan = std::move(*planned);
    if (!plan.has_script) return "no script";
    if (!racing.empty()) rig.run({racing}, {.foreign_keys = true});
    const std::string result = load("script", script, fmt::format("undo {}", ++undos));
    return result.starts_with('(') || result == "{}" ? "" : result;
  }
  // The rows, without the names and types of the columns.
  std::string rows(const std::string& query) {
    const std::string shown = rig.query({query});
    const std::size_t types = shown.find("] ");
    return types != std::string::npos ? shown.substr(types + 2) : shown.ends_with(']') ? "" : shown;
  }
  [[nodiscard]] const std::string& skipped() const { return skipped_rows; }

  Rig rig;
  std::string folder;
  restore::CommitReversal request{.before = {}, .after = {}, .present = {}, .may_skip_rows = true};
  restore::ReversalPlan plan;
  int undos = 0;
  std::string skipped_rows;
};

constexpr char kCustomers[] = R"(
CREATE TABLE c(id INTEGER PRIMARY KEY AUTOINCREMENT, plan TEXT COLLATE NOCASE, seat UNIQUE ON
  CONFLICT REPLACE, spent DEFAULT 0, CHECK(spent < 1000 OR plan = 'free'));
CREATE TABLE o(id INTEGER PRIMARY KEY, c REFERENCES c ON DELETE CASCADE ON UPDATE CASCADE);
CREATE TABLE audit(what);
INSERT INTO c(plan, seat) VALUES('gold', 1), ('silver', 2), ('gold', 3);
INSERT INTO o VALUES(1, 1), (2, 2);
CREATE TRIGGER updates AFTER UPDATE OF plan ON c BEGIN INSERT INTO audit VALUES(new.id); END;
CREATE TRIGGER inserts AFTER INSERT ON c BEGIN INSERT INTO audit VALUES(new.id); END)";
constexpr char kAllFree[] = "UPDATE c SET plan = 'free'";

TEST_F(CommitReversalTest, other_columns_keep_later_writes_and_no_trigger_fires) {
  request.may_skip_rows = false;
  ASSERT_EQ(undo(kCustomers, kAllFree, "UPDATE c SET spent = 5 WHERE id = 1",
                 "UPDATE c SET spent = spent + 2"),
            "");
  EXPECT_EQ(rows("SELECT plan, spent FROM c"), "'gold',7 / 'silver',2 / 'gold',2");
  EXPECT_EQ(rows("SELECT count(*) FROM audit"), "0");
  EXPECT_EQ(rows("SELECT count(*) FROM sqlite_schema WHERE type = 'trigger'"), "2");
}

TEST_F(CommitReversalTest, a_row_is_skipped_whole_and_only_with_consent) {
  const char* const mistake = "UPDATE c SET plan = 'free', spent = 1";
  const char* const later = "UPDATE c SET plan = 'FREE' WHERE id = 1; DELETE FROM c WHERE id = 3";
  request.may_skip_rows = false;
  EXPECT_EQ(undo(kCustomers, mistake, later), "no script");
  EXPECT_EQ(skipped(), R"(c "id"=1: a later write has changed it; )"
                       R"(c "id"=3: a later write has deleted it; )");
  request.may_skip_rows = true;
  ASSERT_EQ(undo(kCustomers, mistake, later), "");
  EXPECT_EQ(rows("SELECT plan, spent FROM c"), "'FREE',1 / 'silver',0");
}

TEST_F(CommitReversalTest, a_refusal_suggests_the_columns_without_a_conflict) {
  const char* const mistake = "UPDATE c SET plan = 'free', spent = 1";
  const char* const later = "UPDATE c SET spent = 2 WHERE id < 3";
  request.may_skip_rows = false;
  ASSERT_EQ(undo(kCustomers, mistake, later), "no script");
  ASSERT_TRUE(plan.alternative);
  request.selection = plan.alternative->selection;
  EXPECT_EQ(request.selection.columns, std::vector<std::string>{"c.plan"});
  ASSERT_EQ(undo(kCustomers, mistake, later), "");
  EXPECT_EQ(rows("SELECT plan, spent FROM c"), "'gold',2 / 'silver',2 / 'gold',1");
}

TEST_F(CommitReversalTest, no_selection_is_suggested_that_skips_a_row_or_hides_a_refill) {
  request.may_skip_rows = false;
  for (const std::string later : {"DELETE FROM c WHERE id = 3", "INSERT INTO o VALUES(3, 3)"}) {
    ASSERT_EQ(undo(kCustomers, "UPDATE c SET plan = 'free', spent = 1",
                   later + "; UPDATE c SET spent = 2 WHERE id = 1"),
              "no script");
    EXPECT_FALSE(plan.alternative) << later;
  }
}

TEST_F(CommitReversalTest, a_total_that_a_trigger_maintains_is_never_suggested_for_leaving_out) {
  const char* const setup =
      "CREATE TABLE a(total); INSERT INTO a VALUES(3); CREATE TABLE p(cents);"
      "INSERT INTO p VALUES(1), (2); CREATE TRIGGER t AFTER DELETE ON p BEGIN "
      "UPDATE a SET total = total - old.cents; END";
  request.may_skip_rows = false;
  ASSERT_EQ(undo(setup, "DELETE FROM p", "UPDATE a SET total = total + 7"), "no script");
  EXPECT_FALSE(plan.alternative);
  EXPECT_EQ(plan.split_triggers, (decltype(plan.split_triggers){{"p", "a"}}));
}

TEST_F(CommitReversalTest, a_refilled_row_with_a_later_reference_needs_a_confirmation) {
  const char* const mistake = "UPDATE c SET plan = 'free', seat = seat + 10";
  const char* const order = "INSERT INTO o VALUES(3, 3)";
  request.may_skip_rows = false;
  EXPECT_EQ(undo(kCustomers, mistake, ""), "");
  EXPECT_EQ(undo(kCustomers, mistake, order), "no script");
  EXPECT_EQ(plan.skipped, 1U);
  EXPECT_TRUE(undo(kCustomers, mistake, "", order).contains(restore::kChangedSincePreview));
  request.selection.kinds = {restore::ChangeKind::updated};
  EXPECT_EQ(undo(kCustomers, mistake, order), "");
}

TEST_F(CommitReversalTest, the_cluster_checks_the_cells_again) {
  const char* const racing = "UPDATE c SET plan = 'vip' WHERE id = 2";
  ASSERT_EQ(undo(kCustomers, kAllFree, "", racing), "");
  EXPECT_EQ(rows("SELECT plan FROM c"), "'gold' / 'vip' / 'gold'");
  request.may_skip_rows = false;
  EXPECT_TRUE(undo(kCustomers, kAllFree, "", racing).contains(restore::kChangedSincePreview));
  EXPECT_EQ(rows("SELECT plan FROM c"), "'free' / 'vip' / 'free'");
  for (const char* const other : {"VACUUM", "ALTER TABLE c ADD x"})
    EXPECT_TRUE(undo(kCustomers, kAllFree, "", other).contains(restore::kChangedSincePreview))
        << other;
}

TEST_F(CommitReversalTest, an_inserted_row_stays_if_it_is_changed_or_referred_to) {
  const char* const mistake =
      "INSERT INTO c(id) VALUES(4), (5), (6), (7); INSERT INTO o VALUES(3, 4)";
  ASSERT_EQ(
      undo(kCustomers, mistake, "UPDATE c SET spent = 1 WHERE id = 5; INSERT INTO o VALUES(4, 6)"),
      "");
  EXPECT_EQ(skipped(), R"(c "id"=5: a later write has changed it; )"
                       R"(c "id"=6: another row refers to it; )");
  EXPECT_EQ(rows("SELECT id FROM c WHERE id > 3"), "5 / 6");
  EXPECT_EQ(rows("SELECT id FROM o"), "1 / 2 / 4");
  EXPECT_EQ(rows("SELECT seq FROM sqlite_sequence"), "7");
  EXPECT_TRUE(undo(kCustomers, mistake, "", "INSERT INTO o VALUES(4, 6)")
                  .contains(restore::kChangedSincePreview));
  EXPECT_EQ(rows("SELECT count(*) FROM c"), "7");
}

TEST_F(CommitReversalTest, a_deleted_row_needs_free_keys_and_its_own_parent) {
  ASSERT_EQ(undo(kCustomers, "DELETE FROM c", "INSERT INTO c(id, seat) VALUES(1, 9), (8, 3)"), "");
  EXPECT_EQ(skipped(), R"(c "id"=1: another row has its key; )"
                       R"(c "id"=3: it would violate a UNIQUE or CHECK constraint; )"
                       R"(o "id"=1: its parent row does not exist; )");
  EXPECT_EQ(rows("SELECT id, seat FROM c ORDER BY id"), "1,9 / 2,2 / 8,3");
  EXPECT_EQ(rows("SELECT * FROM o"), "2,2");
  EXPECT_TRUE(undo(kCustomers, "DELETE FROM o", "", "DELETE FROM c WHERE id = 1")
                  .contains(restore::kChangedSincePreview));
  EXPECT_TRUE(undo(kCustomers, "DELETE FROM c", "", "INSERT INTO c(id, seat) VALUES(8, 3)")
                  .contains("UNIQUE"));
  EXPECT_EQ(rows("SELECT id FROM c"), "8");
}

TEST_F(CommitReversalTest, unique_values_and_keys_swap_back_and_constraints_hold) {
  ASSERT_EQ(undo(kCustomers, "UPDATE c SET seat = -seat; UPDATE c SET seat = 4 + seat", "",
                 "UPDATE c SET spent = id"),
            "");
  EXPECT_EQ(rows("SELECT id, seat, spent FROM c ORDER BY id"), "1,1,1 / 2,2,2 / 3,3,3");
  ASSERT_EQ(undo(kCustomers, "UPDATE c SET id = id + 10", ""), "");
  EXPECT_EQ(rows("SELECT c.id, seat FROM o JOIN c ON c.id = o.c"), "1,1 / 2,2");
  ASSERT_EQ(undo(kCustomers, kAllFree, "UPDATE c SET spent = 5000 WHERE id = 2"), "");
  EXPECT_EQ(rows("SELECT plan FROM c"), "'gold' / 'free' / 'gold'");
  ASSERT_EQ(undo(kCustomers, "UPDATE o SET c = 3", "DELETE FROM c WHERE id = 1"), "");
  EXPECT_EQ(rows("SELECT * FROM o"), "1,3 / 2,2");
}

TEST_F(CommitReversalTest, options_select_among_the_changes) {
  const char* const mistake = "UPDATE c SET plan = 'free', spent = 1; DELETE FROM o WHERE id = 1";
  request.selection = {.columns = {"C.Plan"}};
  ASSERT_EQ(undo(kCustomers, mistake, "UPDATE c SET spent = 2"), "");
  EXPECT_EQ(rows("SELECT plan, spent FROM c WHERE id = 1"), "'gold',2");
  std::string preview;
  for (const restore::CommitChange& each : plan.changes)
    preview += fmt::format("{}{} {} {} {}; ", each.table, each.column, each.rows,
                           to_string(each.kind), each.is_selected);
  EXPECT_EQ(preview, R"(audit 3 inserted false; c"plan" 3 updated true; )"
                     R"(c"spent" 3 updated false; o 1 deleted false; )");
  request.selection = {.kinds = {restore::ChangeKind::deleted}};
  ASSERT_EQ(undo(kCustomers, mistake, ""), "");
  EXPECT_EQ(rows("SELECT count(*), (SELECT max(plan) FROM c) FROM o"), "2,'free'");
  request.selection = {.tables = {"c", "typo"}};
  EXPECT_TRUE(undo(kCustomers, mistake, "").contains("--table typo selects none"));
}

TEST_F(CommitReversalTest, only_the_schema_of_a_selected_table_matters) {
  EXPECT_TRUE(undo(kCustomers, kAllFree, "ALTER TABLE c ADD x").contains("has changed since"));
  EXPECT_TRUE(undo(kCustomers, "DROP TABLE o", "").contains("changed the schema"));
  EXPECT_TRUE(undo(kCustomers, "", "").contains("no row changed"));
  EXPECT_EQ(undo(kCustomers, kAllFree, "ALTER TABLE o ADD x; CREATE INDEX i ON c(plan)"), "");
  request.redefined = {"c"};
  EXPECT_TRUE(undo(kCustomers, kAllFree, "").contains("has changed since"));
}

TEST_F(CommitReversalTest, a_change_that_is_already_taken_back_is_no_conflict) {
  request.may_skip_rows = false;
  EXPECT_EQ(undo(kCustomers, "DELETE FROM o; INSERT INTO o VALUES(3, 3); UPDATE c SET spent = 1",
                 "DELETE FROM o; INSERT INTO o VALUES(1, 1), (2, 2); UPDATE c SET spent = 0"),
            "no script");
  EXPECT_EQ(skipped(), "");
  EXPECT_EQ(plan.already_back, 6U);
}

TEST_F(CommitReversalTest, full_text_indexes_stay_consistent) {
  const std::string docs = "CREATE TABLE d(id INTEGER PRIMARY KEY, body, seen);";
  const std::string fill = "INSERT INTO d VALUES(1, 'tea', 0), (2, 'tea', 0)";
  const auto mirrored = [&](const char* options, const char* id) {
    return fmt::format(
        "{0} CREATE VIRTUAL TABLE f USING fts5(body{1}); CREATE TRIGGER i AFTER INSERT ON d BEGIN "
        "INSERT INTO f(rowid, body) VALUES({2}, new.body); END; CREATE TRIGGER x AFTER DELETE ON d "
        "BEGIN "
        "DELETE FROM f WHERE rowid = old.id; END; {3}",
        docs, options, id, fill);
  };
  const std::string external =
      docs + fill +
      "; CREATE VIRTUAL TABLE f USING fts5(body, content=d); INSERT INTO f(f) VALUES('rebuild')";
  ASSERT_EQ(undo(external, "UPDATE d SET body = 'jam'; INSERT INTO f(f) VALUES('rebuild')", ""),
            "");
  EXPECT_EQ(rows("SELECT rowid FROM f('tea')"), "1 / 2");
  ASSERT_EQ(undo(external, "UPDATE d SET seen = 1", ""), "");
  EXPECT_TRUE(plan.notes.empty());

  const char* const mistake = "INSERT INTO d VALUES(3, 'jam', 0), (4, 'jam', 0)";
  const char* const later = "UPDATE d SET seen = 1 WHERE id = 4";
  request.selection = {.tables = {"d"}};
  ASSERT_EQ(undo(mirrored("", "new.id"), mistake, later), "");
  EXPECT_EQ(rows("SELECT rowid FROM f('jam')"), "4");
  EXPECT_TRUE(
      undo(mirrored("", "new.id"), mistake, "", later).contains(restore::kChangedSincePreview));
  ASSERT_EQ(undo(mirrored("", "new.id"), "DELETE FROM d", ""), "");
  EXPECT_EQ(rows("SELECT rowid FROM f('tea')"), "1 / 2");
  EXPECT_TRUE(undo(mirrored("", "new.id + 10"), mistake, later).contains("other rowids"));
  EXPECT_TRUE(undo(mirrored(", content=''", "new.id"), mistake, "").contains("contentless"));
}

// Plain SQLite shows what the table holds if the mistake never happens.
TEST_F(CommitReversalTest, a_random_commit_is_reversed_exactly_in_every_kind_of_table) {
  constexpr const char* kTables[] = {
      "t(k INTEGER PRIMARY KEY, a, b REAL, paid)", "t(k, a TEXT, b, paid)",
      "t(k TEXT PRIMARY KEY, a UNIQUE, b, paid, twice AS (k * 2))",
      "t(k, a, b INT, paid, rowid DEFAULT 1, PRIMARY KEY(k COLLATE NOCASE, rowid)) WITHOUT ROWID"};
  constexpr const char* kValues[] = {"NULL",  "1",          "1.0",   "'1'",
                                     "x'31'", "'it''s;\n'", "1e300", "'a' || char(0)"};
  constexpr char kAll[] =
      "SELECT group_concat(k || typeof(a) || hex(a) || typeof(b) || hex(b) || paid) FROM (SELECT * "
      "FROM t ORDER BY k)";
  Rng rng(63);
  request.may_skip_rows = false;
  for (unsigned round = 0; round < 40; ++round) {
    const auto value = [&] { return kValues[rng.below(std::size(kValues))]; };
    std::string setup = fmt::format("BEGIN; CREATE TABLE {};", kTables[round % std::size(kTables)]);
    for (int k = 1; k <= 8; ++k)
      setup += fmt::format("INSERT INTO t(k, a, b, paid) VALUES({0}, {0}, {1}, 0);", k, value());
    setup += "COMMIT;";
    std::string mistake = "INSERT INTO t(k, paid) VALUES(30, 0);";
    for (int i = 0; i < 6; ++i) {
      const std::uint64_t k = rng.between(1, 8);
      const char* const column = rng.chance(1, 2) ? "a" : "b";
      mistake +=
          k > 6 ? fmt::format("DELETE FROM t WHERE k = {};", k)
                : fmt::format("UPDATE OR IGNORE t SET {} = {} WHERE k <= {};", column, value(), k);
    }
    const std::string pay = "UPDATE t SET paid = paid + 1 WHERE k + 0 <= 6;";
    ASSERT_EQ(undo(setup, mistake, pay, pay), "") << setup << mistake;
    EXPECT_EQ(rows(kAll),
              '\'' + PlainSqlite(make("right", setup + pay + pay)).value_of(kAll) + '\'')
        << setup << mistake;
  }
}

TEST_F(CommitReversalTest, only_the_load_of_an_undo_keeps_the_autoincrement_counters) {
  constexpr char kTable[] = "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT)";
  for (const bool is_undo : {false, true}) {
    for (const char* const earlier : {kTable, "CREATE TABLE other(v)"}) {
      std::string file = bytes_of_file(make("earlier", earlier));
      write_origin(file, {.cluster = {}, .keeps_autoincrement = is_undo});
      ASSERT_EQ(load("file", bytes_of_file(make(
                                 "present", std::string(kTable) + "; INSERT INTO t VALUES(41)"))),
                "");
      ASSERT_EQ(load("file", file), "");
      rig.run({kTable, "INSERT INTO t DEFAULT VALUES"});
      EXPECT_EQ(rows("SELECT id FROM t"), is_undo ? "42" : "1") << earlier;
    }
  }
}

// Each row needs the seat that the next one has taken, and a later row has the last seat.
TEST_F(CommitReversalTest, a_chain_of_more_than_100_blocked_rows_is_refused) {
  const auto undo_shift = [this](int seats) {
    return undo(
        fmt::format("CREATE TABLE s(id INTEGER PRIMARY KEY, seat UNIQUE); WITH n(i) AS (SELECT 1 "
                    "UNION ALL SELECT i + 1 FROM n LIMIT {}) INSERT INTO s SELECT i, i FROM n",
                    seats),
        "UPDATE s SET seat = seat - 1", fmt::format("INSERT INTO s(seat) VALUES({})", seats));
  };
  EXPECT_EQ(undo_shift(90), "no script");
  const std::string error = undo_shift(110);
  EXPECT_TRUE(error.contains("a chain of more than 100")) << error;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
