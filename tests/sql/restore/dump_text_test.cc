#include "sql/restore/dump_text.h"

#include <gtest/gtest.h>

#include "base/check.h"
#include "sim/machine/disk/disk.h"

namespace lockstep::sql {
namespace THIS_FILE {

using namespace std::string_view_literals;

struct TextFile {
  explicit TextFile(std::string_view bytes) { CHECK(file->write(0, bytes)); }
  sim::SimDisk disk{Rng(1)};
  std::unique_ptr<env::File> file = disk.open("text", env::OpenMode::create).value();
};

// The statements that would run, without what lies between them; or why none would.
std::string loadable_text(std::string_view bytes) {
  const TextFile text(bytes);
  const auto facts = check_dump(*text.file, [] { return true; });
  if (!facts) return facts.error().text;
  DumpReader reader(*text.file, *facts);
  std::string all;
  while (const auto statement = reader.next().value()) all += statement->text;
  return all;
}

TEST(DumpText, statistics_are_found_anew) {
  EXPECT_EQ(
      loadable_text("BEGIN;\nANALYZE \"sqlite_master\";;\n"
                    "INSERT INTO \"sqlite_stat1\" VALUES('t;','i','1 1');\n"
                    "INSERT INTO sqlite_stat4 VALUES(1);\nCREATE INDEX i ON t(a);\nCOMMIT;\n"),
      "BEGIN;ANALYZE \"sqlite_master\";CREATE INDEX i ON t(a);ANALYZE;COMMIT;");
  EXPECT_EQ(loadable_text("INSERT INTO sqlite_stat1 VALUES(1);SELECT 1"), "SELECT 1ANALYZE;");
}

TEST(DumpText, all_else_stays) {
  for (const char* text :
       {"PRAGMA foreign_keys=ON", "INSERT INTO t VALUES(';INSERT INTO sqlite_stat1 ');",
        "SELECT /* ; INSERT INTO sqlite_schema */ 'open", "SELECT 1;PRAGMA foreign_keys=0;SELECT 2",
        "BEGIN;ROLLBACK;SELECT 1", "BEGIN;SAVEPOINT s;ROLLBACK TO s;END",
        "DELETE FROM sqlite_sequence", "INSERT INTO t VALUES('unistr(''\\u000a'')')",
        "CREATE TRIGGER x INSERT ON t BEGIN SELECT 1; INSERT INTO sqlite_stat1 VALUES(1); END;"}) {
    EXPECT_EQ(loadable_text(text), text);
  }
}

TEST(DumpText, the_forms_of_newer_shells_are_rewritten) {
  EXPECT_EQ(loadable_text("PRAGMA writable_schema=ON;\nCREATE TABLE IF NOT EXISTS "
                          "sqlite_sequence(name,seq);\nINSERT INTO t VALUES("
                          R"(unistr('a\u0009\\n\u000a'),unistr('\u00e9'));)"),
            "INSERT INTO t VALUES(replace('a\t\\n(\\n0)','(\\n0)',char(10)),'é');");
  EXPECT_EQ(loadable_text("PRAGMA foreign_keys=OFF;DELETE FROM sqlite_sequence;SELECT 1"),
            "PRAGMA foreign_keys=OFF;SELECT 1");
}

TEST(DumpText, text_that_would_load_nothing_is_refused) {
  EXPECT_TRUE(loadable_text("").starts_with("nothing to load"));
  EXPECT_TRUE(loadable_text("\xef\xbb\xbf-- only this\n;").starts_with("nothing to load"));
  EXPECT_TRUE(loadable_text("BEGIN;\nDROP TABLE t;\nROLLBACK; -- due to errors\n")
                  .contains("ROLLBACK on line 3"));
  EXPECT_TRUE(
      loadable_text("\nBEGIN;\nINSERT INTO t VALUES('a;COMMIT;").contains("line 2 has no COMMIT"));
}

TEST(DumpText, bytes_that_are_not_text_are_refused_with_their_place) {
  EXPECT_TRUE(
      loadable_text("SELECT 1;\0DROP TABLE t"sv).contains("zero byte at line 1, column 10"));
  EXPECT_TRUE(
      loadable_text("SELECT 1;\nSELECT 'Zo\xeb'").contains("UTF-8 at line 2, column 11 (0xEB)"));
  EXPECT_TRUE(loadable_text("PK\3\4...").contains("zip archive"));
  EXPECT_TRUE(loadable_text("\xff\xfe;\0\0\xd8"sv).contains("UTF-16"));
}

TEST(DumpText, encodings_and_line_ends_are_undone) {
  EXPECT_EQ(loadable_text("\xff\xfe;\0\xeb\0\x3d\xd8\x00\xde"sv), "ë😀");
  EXPECT_EQ(loadable_text("\0;\0x"sv), "x");
  EXPECT_EQ(loadable_text("\xef\xbb\xbfPRAGMA foreign_keys=OFF;\r\n'a\r\nb\r\r\n'"),
            "PRAGMA foreign_keys=OFF;'a\nb\r\n'");
  EXPECT_EQ(loadable_text("PRAGMA foreign_keys=OFF;\n'a\r\nb'"),
            "PRAGMA foreign_keys=OFF;'a\r\nb'");
  EXPECT_EQ(loadable_text("SELECT 'a\r\nb';\r\n"), "SELECT 'a\r\nb';");
}

TEST(StatementReader, finds_the_same_statements_and_lines_with_chunks_of_any_size) {
  const TextFile text(
      "SELECT 'é;😀';\n-- ;\nCREATE TRIGGER x DELETE ON t BEGIN SELECT 1; END;/* ;\n*/ SELECT 2");
  for (std::size_t chunk_bytes = 1; chunk_bytes < 100; ++chunk_bytes) {
    StatementReader reader(*text.file, {.chunk_bytes = chunk_bytes});
    std::string all;
    while (const auto statement = reader.next().value())
      all += std::to_string(reader.line()) + ' ' + std::string(statement->text) + '|';
    EXPECT_EQ(all,
              "1 SELECT 'é;😀';|3 CREATE TRIGGER x DELETE ON t BEGIN SELECT 1; END;|4 SELECT 2|")
        << chunk_bytes;
  }
}

TEST(StatementReader, refuses_a_statement_beyond_the_limit) {
  const TextFile text("SELECT 1;\nSELECT '" + std::string(500, 'x') + "';");
  StatementReader reader(*text.file, {.chunk_bytes = 16, .statement_bytes_max = 100});
  EXPECT_TRUE(reader.next().value());
  const auto refused = reader.next();
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().text.contains("line 2")) << refused.error().text;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
