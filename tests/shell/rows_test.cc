#include "shell/output/rows.h"

#include "shell/output/outline.h"
#include "shell/output/table.h"
#include "shell/util/text.h"
#include "tests/shell/shell_world.h"

namespace lockstep::shell {
namespace THIS_FILE {

// Columns and rows as JSON, in a mode, as they go to a file.
std::string shown(Mode mode, const std::string& columns, const std::string& rows,
                  bool headers = true) {
  const Folder folder;
  Output output(false);
  EXPECT_TRUE(output.redirect(folder.file("out")));
  const Look look{.mode = mode, .headers = headers, .null = "NULL"};
  const auto printer = make_row_printer(look, output);
  printer->begin(*parse_json(columns));
  const Json all = *parse_json(rows);
  for (const Json& row : all.items) printer->row(row);
  printer->end();
  EXPECT_TRUE(output.flush());
  return Folder::read(folder.file("out"));
}

constexpr char kColumns[] = R"(["id","naïve"])";
constexpr char kRows[] = R"([[1,"漢字"],[-2.5e-7,null],[true,"a|b,\"c\""]])";

TEST(Rows, tables_are_aligned_whatever_the_script) {
  EXPECT_EQ(shown(Mode::box, kColumns, kRows),
            "┌─────────┬─────────┐\n"
            "│ id      │ naïve   │\n"
            "├─────────┼─────────┤\n"
            "│ 1       │ 漢字    │\n"
            "│ -2.5e-7 │ NULL    │\n"
            "│ true    │ a|b,\"c\" │\n"
            "└─────────┴─────────┘\n");
  EXPECT_EQ(shown(Mode::markdown, kColumns, kRows),
            "| id      | naïve    |\n"
            "|---------|----------|\n"
            "| 1       | 漢字     |\n"
            "| -2.5e-7 | NULL     |\n"
            "| true    | a\\|b,\"c\" |\n");
  EXPECT_EQ(shown(Mode::column, kColumns, "[]"),
            "+----+-------+\n| id | naïve |\n+----+-------+\n");
  EXPECT_EQ(shown(Mode::column, R"(["a"])", "[[1]]", false), "+---+\n| 1 |\n+---+\n");
}

TEST(Rows, cells_of_several_lines_make_several_lines) {
  EXPECT_EQ(shown(Mode::column, R"(["sql","n"])", R"j([["CREATE (\n\ta\n)",1]])j"),
            "+-----------+---+\n"
            "| sql       | n |\n"
            "+-----------+---+\n"
            "| CREATE (  | 1 |\n"
            "|         a |   |\n"
            "| )         |   |\n"
            "+-----------+---+\n");
  EXPECT_EQ(shown(Mode::markdown, R"(["a"])", R"([["x\ny"]])"),
            "| a      |\n|--------|\n| x<br>y |\n");
}

TEST(Rows, a_long_result_is_shown_as_several_tables) {
  const Folder folder;
  Output output(false);
  ASSERT_TRUE(output.redirect(folder.file("out")));
  const Look look;
  TablePrinter printer(look, output, 3 * sizeof(std::string));
  printer.begin(*parse_json(R"(["a"])"));
  for (const char* row : {"[1]", "[22]", "[333]", "[4]"}) printer.row(*parse_json(row));
  printer.end();
  ASSERT_TRUE(output.flush());
  EXPECT_EQ(Folder::read(folder.file("out")),
            "+----+\n| a  |\n+----+\n| 1  |\n| 22 |\n+----+\n"
            "+-----+\n| a   |\n+-----+\n| 333 |\n| 4   |\n+-----+\n");
}

TEST(Rows, markdown_shows_markup_as_text) {
  const std::string table =
      shown(Mode::markdown, R"(["a_b"])", R"j([["<b>&[x](y) *z* _w_ `\\|"]])j");
  EXPECT_TRUE(table.starts_with("| a_b ")) << table;
  EXPECT_TRUE(table.contains(R"(&lt;b&gt;&amp;\[x\](y) \*z\* \_w\_ \`\\\|)")) << table;
}

TEST(Rows, a_value_cannot_shift_or_hide_a_row) {
  EXPECT_EQ(shown(Mode::tabs, kColumns, R"([["a\tb","c\nd"]])", false), "\"a\tb\"\t\"c\nd\"\n");
  EXPECT_EQ(shown(Mode::csv, kColumns, R"([["",""]])", false), ",\"\"\n");
}

TEST(Rows, csv_can_be_read_back) {
  EXPECT_EQ(shown(Mode::csv, kColumns, kRows),
            "id,naïve\n1,漢字\n-2.5e-7,NULL\ntrue,\"a|b,\"\"c\"\"\"\n");
  EXPECT_EQ(shown(Mode::csv, R"(["a"])", R"([["NULL"],[""],[" x"],["a\nb"],["\u001b"]])", false),
            "\"NULL\"\n\"\"\n\" x\"\n\"a\nb\"\n\x1b\n");
}

TEST(Rows, the_other_modes) {
  EXPECT_EQ(shown(Mode::tabs, kColumns, "[[1,2]]"), "id\tnaïve\n1\t2\n");
  EXPECT_EQ(shown(Mode::list, kColumns, "[[1,2]]", false), "1|2\n");
  EXPECT_EQ(shown(Mode::line, kColumns, R"([[1,"x"],[2,null]])"),
            "   id = 1\nnaïve = x\n\n   id = 2\nnaïve = NULL\n");
  EXPECT_EQ(shown(Mode::json, kColumns, R"([[9223372036854775807,"a\u0007"],[[1,255],null]])"),
            "[\n  {\n    \"id\": 9223372036854775807,\n    \"naïve\": \"a\\u0007\"\n  },\n"
            "  {\n    \"id\": [1,255],\n    \"naïve\": null\n  }\n]\n");
  EXPECT_EQ(shown(Mode::json, kColumns, "[]"), "[]\n");
}

TEST(Text, what_a_terminal_would_obey_is_shown) {
  EXPECT_EQ(harmless("a\x1b[2J\x07\x7f\tb\n"), "a^[[2J^G^?\tb\n");
  EXPECT_EQ(harmless("\u009b31m \u202egnp.exe"), "\\u009b31m \\u202egnp.exe");
  EXPECT_EQ(harmless("\xff\xc3"), "\uFFFD\uFFFD");
  EXPECT_EQ(width_of("e\u0301"), 1U);  // a combining accent
  EXPECT_EQ(width_of("漢字"), 4U);
  EXPECT_EQ(width_of("😀"), 2U);
  EXPECT_EQ(lines_of_cell("a\tb\nc"), (std::vector<std::string>{"a       b", "c"}));
}

TEST(Outline, has_keys_in_order_and_no_nulls) {
  EXPECT_EQ(outline(*parse_json(
                R"({"b":1.0,"a":{"y":null,"x":"s","l":[1,"2"]},"n":[{"id":"1"}],"e":{}})")),
            "a:\n  l: [1,\"2\"]\n  x: s\nb: 1.0\ne:\nn:\n  0:\n    id: 1\n");
  EXPECT_EQ(outline(*parse_json("\"Leader\"")), "Leader\n");
}

TEST(Json, keeps_digits_in_any_pieces) {
  const std::string text =
      R"({"a":[-9223372036854775808,18446744073709551615,1.0e-07,0.10],"\u00e9":"\ud83d\ude00"})";
  for (std::size_t cut = 0; cut <= text.size(); ++cut) {
    JsonReader reader;
    ASSERT_TRUE(reader.put(text.substr(0, cut)));
    ASSERT_TRUE(reader.put(text.substr(cut)));
    const auto value = reader.finish();
    ASSERT_TRUE(value);
    EXPECT_EQ(to_text(*value),
              R"({"a":[-9223372036854775808,18446744073709551615,1.0e-07,0.10],"é":"😀"})");
  }
  for (const char* bad : {"", "{", "[1,]", "{} x", "nul", "\"a"})
    EXPECT_FALSE(parse_json(bad)) << bad;
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
