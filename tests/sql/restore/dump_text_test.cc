#include "api/db/dump_text.h"

#include <gtest/gtest.h>

#include "api/db/text_encoding.h"

namespace lockstep::api {
namespace THIS_FILE {

using namespace std::string_view_literals;

std::string refusal(std::string_view bytes) {
  auto text = decode_sql_text(bytes);
  if (text) text = loadable_text(*text);
  return text ? "" : text.error().text;
}

TEST(DumpText, statistics_are_found_anew) {
  EXPECT_EQ(
      loadable_text("BEGIN;\nANALYZE \"sqlite_master\";;\n"
                    "INSERT INTO \"sqlite_stat1\" VALUES('t;','i','1 1');\n"
                    "INSERT INTO sqlite_stat4 VALUES(1);\nCREATE INDEX i ON t(a);\nCOMMIT;\n"),
      "BEGIN;\nANALYZE \"sqlite_master\";;\n\n\nCREATE INDEX i ON t(a);\nANALYZE;COMMIT;");
  EXPECT_EQ(loadable_text("INSERT INTO sqlite_stat1 VALUES(1);SELECT 1"), "SELECT 1;ANALYZE;");
}

TEST(DumpText, a_pragma_that_nothing_follows_is_left_out) {
  EXPECT_EQ(loadable_text("PRAGMA foreign_keys=OFF;BEGIN;COMMIT;\nPRAGMA foreign_keys=ON;\n"),
            "PRAGMA foreign_keys=OFF;BEGIN;COMMIT;\n");
}

TEST(DumpText, all_else_stays) {
  for (const char* text :
       {"PRAGMA foreign_keys=ON", "INSERT INTO t VALUES(';INSERT INTO sqlite_stat1 ');",
        "/* ; INSERT INTO sqlite_schema */ SELECT 'open", "SELECT 1;PRAGMA foreign_keys=0;SELECT 2",
        "BEGIN;ROLLBACK;SELECT 1", "BEGIN;SAVEPOINT s;ROLLBACK TO s;END",
        "DELETE FROM sqlite_sequence", "INSERT INTO t VALUES('unistr(''\\u000a'')')",
        "CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT 1; INSERT INTO sqlite_stat1 VALUES(1); "
        "END;"}) {
    EXPECT_EQ(loadable_text(text), text);
    EXPECT_FALSE(edits_schema(text));
  }
}

TEST(DumpText, the_forms_of_newer_shells_are_rewritten) {
  EXPECT_EQ(loadable_text("PRAGMA writable_schema=ON;\nCREATE TABLE IF NOT EXISTS "
                          "sqlite_sequence(name,seq);\nINSERT INTO t VALUES("
                          R"(unistr('a\u0009\\n\u000a'),unistr('\u00e9'));)"),
            "\n\nINSERT INTO t VALUES(replace('a\t\\n(\\n0)','(\\n0)',char(10)),'é');");
  EXPECT_EQ(loadable_text("PRAGMA foreign_keys=OFF;DELETE FROM sqlite_sequence;SELECT 1"),
            "PRAGMA foreign_keys=OFF;SELECT 1");
}

TEST(DumpText, text_that_would_load_nothing_is_refused) {
  EXPECT_TRUE(refusal("").starts_with("nothing to load"));
  EXPECT_TRUE(refusal("\xef\xbb\xbf-- only this\n;").starts_with("nothing to load"));
  EXPECT_TRUE(refusal("BEGIN;\nDROP TABLE t;\nROLLBACK; -- due to errors\n")
                  .contains("ROLLBACK on line 3"));
  EXPECT_TRUE(
      refusal("\nBEGIN;\nINSERT INTO t VALUES('a;COMMIT;").contains("line 2 has no COMMIT"));
}

TEST(DumpText, bytes_that_are_not_text_are_refused_with_their_place) {
  EXPECT_TRUE(refusal("SELECT 1;\0DROP TABLE t"sv).contains("zero byte at line 1, column 10"));
  EXPECT_TRUE(refusal("SELECT 1;\nSELECT 'Zo\xeb'").contains("UTF-8 at line 2, column 11 (0xEB)"));
  EXPECT_TRUE(refusal("PK\3\4...").contains("zip archive"));
  EXPECT_TRUE(refusal("\xff\xfe;\0\0\xd8"sv).contains("UTF-16"));
}

TEST(DumpText, encodings_and_line_ends_are_undone) {
  EXPECT_EQ(decode_sql_text("\xff\xfe;\0\xeb\0\x3d\xd8\x00\xde"sv), ";ë😀");
  EXPECT_EQ(decode_sql_text("\0;\0x"sv), ";x");
  EXPECT_EQ(decode_sql_text("\xef\xbb\xbfPRAGMA foreign_keys=OFF;\r\n'a\r\nb\r\r\n'"),
            "PRAGMA foreign_keys=OFF;\n'a\nb\r\n'");
  for (const char* text : {"PRAGMA foreign_keys=OFF;\n'a\r\nb'", "SELECT 'a\r\nb';\r\n"})
    EXPECT_EQ(decode_sql_text(text), text);
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
