#include "shell/util/csv_table.h"

#include "tests/shell/shell_world.h"

namespace lockstep::shell {
namespace THIS_FILE {

using namespace std::string_literals;

// Returns the header, the rows and the warnings on one line, or the error.
std::string read_table(const std::string& bytes, const CsvOptions& options = {}) {
  const Folder folder;
  auto file = InputFile::open(folder.write("a.csv", bytes));
  CsvTable table(*file, false);
  if (const Status read = table.read_header(options); !read) return read.error().text;
  std::string text;
  for (const std::string& name : table.columns()) text += '<' + name + '>';
  while (true) {
    const auto next = table.next_row();
    if (!next) return next.error().text;
    const auto& row = *next;
    if (!row) break;
    text += ' ';
    for (const CsvField& field : row->fields) text += '<' + field.text + '>';
  }
  for (const std::string& warning : table.warnings()) text += " ! " + warning;
  return text;
}

TEST(CsvTable, ordinary_forms_give_the_same_table) {
  for (const char* bytes : {
           "id,name\n1,\"a, b\"\n2,c\n",
           "id,name\r\n1,\"a, b\"\r\n2,c",
           "id,name\r1,\"a, b\"\r2,c\r",
           "\xEF\xBB\xBFid;name\n1;a, b\n2;c\n",
           "id\tname\n1\ta, b\n2\tc\n",
           "id|name\n1|a, b\n2|c\n",
           "sep=:\nid:name\n1:a, b\n2:c\n",
           "id, name\n1, \"a, b\"\n2, c\n",
           "id,name,\n1,\"a, b\",\n2,c,\n",
           "id,name\n1,\"a, b\",\n2,c,\n",
           "\n\"id\",\"name\"\n  \n1,\"a, b\" \n\n2,c\n\x1A",
       })
    EXPECT_EQ(read_table(bytes), "<id><name> <1><a, b> <2><c>") << bytes;
}

TEST(CsvTable, utf16_is_converted) {
  EXPECT_EQ(read_table("\xFF\xFE"
                       "a\0\n\0\xEB\0\x22\x6F\x3D\xD8\x00\xDE"s),
            "<a> <ë漢😀>");
  EXPECT_EQ(read_table("\xFE\xFF\0a\0\n\0\xEB"s), "<a> <ë>");
}

TEST(CsvTable, what_could_be_misread_is_refused_with_its_cause) {
  for (const auto& [bytes, cause] : std::vector<std::pair<std::string, std::string>>{
           {"a,b\n1,\"x\n2,y\n3,\"z\"\n",
            "line 4 has a stray quote inside a quoted field that begins on line 2"},
           {"a,b\n1,2\n3,\"x\n", "line 3 opens a quote"},
           {"a,b\n1,2\n3\n", "line 3 has 1 field, but the header has 2"},
           {"a,b\n1,2\n3,4,\n", "line 3 has 3 fields"},
           {"Prices\n\na;b\n1;2\n", "--skip 2"},
           {"Prices,,\na,b,c\n", "if line 1 is a title"},
           {"a,b,A\n", "the same name, \"A\", for columns 1 and 3"},
           {"a,b;c\n1,2;3\n", "--separator"},
           {"a\ncaf\xE9\n", "line 2 is not valid UTF-8"},
           {"a\0\n\0"s, "UTF-16 without a BOM"},
           {"\xFF\xFE"
            "a\0\x3D\xD8"s,
            "ends inside a character"},
           {"PK\x03\x04", "spreadsheet"},
           {"", "empty"},
       })
    EXPECT_TRUE(read_table(bytes).contains(cause)) << bytes << " -> " << read_table(bytes);
}

TEST(CsvTable, options_settle_what_is_ambiguous) {
  CsvOptions options;
  options.separator = ';';
  options.skip_lines = 1;
  options.quotes = false;
  EXPECT_EQ(read_table("\"Title\r\na,b;c\n\"1,2;3\n", options), "<a,b><c> <\"1,2><3>");
}

TEST(CsvTable, suspicious_rows_cause_warnings) {
  EXPECT_EQ(read_table("a,b\n,\na,b\nTotal,3\n"),
            "<a><b> <a><b> <Total><3> ! skipped 1 row without values"
            " ! line 3 repeats the header and was imported as a row"
            " ! line 4 looks like a total and was imported as a row");
  EXPECT_TRUE(read_table("1,Anna\n2,Bob\n").contains("check that it is not data"));
}

TEST(CsvTable, a_row_of_units_causes_a_warning) {
  for (const char* bytes : {"name,weight\n,kg\nAnna,61.5\nBob,\n",
                            "name,area\ntext,m2\nAnna,NA\nBob,3\n", "name;price\n-;$\nAnna;1,5\n"})
    EXPECT_TRUE(read_table(bytes).contains("! line 2 looks like units")) << bytes;
  for (const char* bytes : {"a,b\nx,kg\n", "a,b\nx,NA\ny,2\n", "a,b\nx,\ny,2\n", "id,b\n1,x\n2,3\n",
                            "a,b\nx,A1\ny,2\nz,B\n"})
    EXPECT_FALSE(read_table(bytes).contains('!')) << bytes;
}

TEST(CsvTable, a_number_that_sql_would_misread_causes_a_warning) {
  const auto read = [](const std::string& value) { return read_table("a\tb\n1\t" + value + "\n"); };
  for (const std::string value :
       {"1,200.50", "-61,5", "1.234,5", "1\u00A0234", "\u22123", "(3.75)", "3-", "$12.50", "$-3"})
    EXPECT_TRUE(read(value).contains("! line 2 has " + value + " in column \"b\"")) << value;
  for (const char* value :
       {"-1200.5", "1,2,3", "10.0.0.1", "2024-03-01", "-", "()", "1,", "1, 2", "1e3"})
    EXPECT_FALSE(read(value).contains('!')) << value;
}

TEST(CsvReader, records_do_not_depend_on_chunk_boundaries) {
  const std::string text = "a,\"b,\"\"\r\n\"\r\n\r,\n\"\"\nlast";
  for (std::size_t step = 1; step <= text.size(); ++step) {
    CsvReader reader;
    std::string seen;
    for (std::size_t at = 0; at <= text.size(); at += step) {
      reader.add(std::string_view(text).substr(at, step));
      while (const auto record = reader.next(at + step > text.size()).value()) {
        seen += std::to_string(record->line) + ':';
        for (const CsvField& field : record->fields) seen += '<' + field.text + '>';
      }
    }
    EXPECT_EQ(seen, "1:<a><b,\"\r\n>3:<>4:<><>5:<>6:<last>") << step;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
