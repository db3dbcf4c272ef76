// Results in parts, written in pieces, are the same bytes as all at once.
#include "api/json/json_results.h"

#include <gtest/gtest.h>

#include "api/json/json_indent.h"

namespace lockstep::api {
namespace THIS_FILE {

using sql::Cell;
using sql::Rows;
using std::string_literals::operator""s;

// Longer than what is written of a value at a time, with characters of each length in it.
std::string long_text() {
  std::string text;
  while (text.size() < 200'000) text += "a\u00e9\u20ac\U0001f600<\x80\xf0\x9f\"";
  return text;
}

sql::CommandResult all_kinds() {
  sql::CommandResult result;
  Rows rows{{{"id", "integer", "t"}, {"text", "text", "t"}, {"blob", "blob", "t"}}, {}};
  for (std::int64_t i = 0; i < 7; ++i) {
    rows.cells.insert(rows.cells.end(), {Cell(i), Cell(i == 3 ? long_text() : "x"s),
                                         Cell(sql::Bytes{i == 5 ? long_text() : "y"s})});
  }
  result.statements = {{.outcome = rows, .time = {}},
                       {.outcome = sql::Counters{1, 2}, .time = {}},
                       {.outcome = std::monostate{}, .time = {}},
                       {.outcome = sql::SqlError{"no", true}, .time = {}},
                       {.outcome = Rows{{{""}, {""}}, {Cell(1.5), Cell("b"s)}}, .time = {}}};
  return result;
}

// One row of a result at a time.
std::vector<std::pair<sql::CommandResult, bool>> parts_of(const sql::CommandResult& result) {
  std::vector<std::pair<sql::CommandResult, bool>> parts;
  for (const auto& statement : result.statements) {
    const auto* rows = std::get_if<Rows>(&statement.outcome);
    if (rows == nullptr) {
      parts.push_back({{.statements = {statement}, .error = {}}, false});
      continue;
    }
    const std::size_t width = rows->columns.size();
    for (std::size_t at = 0; at < rows->cells.size(); at += width) {
      Rows row{rows->columns};
      for (std::size_t i = 0; i < width; ++i) row.cells.push_back(rows->cells[at + i]);
      parts.push_back({{.statements = {{.outcome = row, .time = {}}}, .error = {}},
                       at + width < rows->cells.size()});
    }
  }
  return parts;
}

std::string whole(const sql::CommandResult& result, const RenderOptions& options) {
  std::string out;
  EXPECT_TRUE(ResultsWriter(out, options).append(result, {}, false));
  return out;
}

TEST(ResultsWriter, parts_and_pieces_are_the_same_bytes_as_the_whole) {
  const auto result = all_kinds();
  for (const RenderOptions& options :
       {RenderOptions{}, RenderOptions{.associative = true}, RenderOptions{.blob_array = true},
        RenderOptions{.associative = true, .blob_array = true, .qualify_columns = true}}) {
    for (const std::size_t piece_bytes : {0u, 10u, 1000u, 10'000'000u}) {
      std::string sent;
      std::string out;
      std::size_t longest = 0;
      ResultsWriter writer(out, options, piece_bytes, [&](std::string& written) -> Status {
        longest = std::max(longest, written.size());
        sent += std::exchange(written, {});
        return {};
      });
      for (const auto& [part, goes_on] : parts_of(result))
        ASSERT_TRUE(writer.append(part, {}, goes_on));
      EXPECT_EQ(sent + out, whole(result, options)) << piece_bytes;
      if (piece_bytes <= 1000) {
        EXPECT_LT(longest, 400'000u) << "a long value in one piece";
      }
    }
  }
}

TEST(ResultsWriter, an_error_takes_the_place_of_rows_that_nobody_has_seen) {
  const Rows rows{{sql::Column{"id", "integer"}}, {Cell(std::int64_t{1})}};
  const sql::CommandResult begin{.statements = {{.outcome = rows, .time = {}}}, .error = {}};
  const sql::CommandResult end{.statements = {{.outcome = sql::SqlError{"late", true}, .time = {}}},
                               .error = {}};
  std::string out;
  ResultsWriter kept(out, {});
  ASSERT_TRUE(kept.append(begin, {}, true));
  ASSERT_TRUE(kept.append(end, {}, false));
  EXPECT_EQ(out, R"({"error":"late"})");
  std::string rest;
  ResultsWriter sent(rest, {}, 0, [](std::string& written) -> Status {
    written.clear();
    return {};
  });
  ASSERT_TRUE(sent.append(begin, {}, true));
  const Status status = sent.append(end, {}, false);
  ASSERT_FALSE(status);
  EXPECT_EQ(status.error().code, Errc::unknown);
}

TEST(JsonIndenter, pieces_of_any_length_are_indented_as_the_whole) {
  const std::string compact = "{\"results\":[" + whole(all_kinds(), {.associative = true}) + "]}";
  const std::string expected = indent_json(compact);
  for (const std::size_t length : {1u, 7u, 4096u}) {
    std::string out;
    JsonIndenter indenter;
    for (std::size_t at = 0; at < compact.size(); at += length)
      indenter.append(out, std::string_view(compact).substr(at, length));
    EXPECT_EQ(out, expected);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
