// History files as people save them, and input that must never be called valid.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "sim/check/evidence.h"
#include "sim/check/history/encoding.h"
#include "sim/check/history/history_text.h"
#include "sim/check/history/printable.h"
#include "sim/check/history_parse.h"
#include "sim/check/levels/levels.h"
#include "sim/check/linear/linear.h"
#include "sim/check/txn/isolation.h"

namespace lockstep::check {
namespace THIS_FILE {

constexpr std::string_view kWrite =
    R"({"kind":"write","key":"x","value":"1","call":1,"return":2,"outcome":"ok"})";
constexpr std::string_view kRead =
    R"({"kind":"read","key":"x","value":"2","call":3,"return":4,"outcome":"ok"})";
constexpr std::string_view kEvents =
    "; a comment\n"
    "{:process 1, :type :invoke, :f :read, :value nil}\n"
    "{:process 1, :type :ok, :f :read, :value 1}\n";
constexpr std::string_view kLog =
    "INFO  jepsen.util - 0\t:invoke\t:read\tnil\n"
    "INFO  jepsen.util - 0\t:ok\t:read\t1\n";

std::string two_lines() {
  return std::string(kWrite) + "\n" + std::string(kRead) + "\n";
}

std::string replaced(std::string_view original, std::string_view from, std::string_view to) {
  std::string text(original);
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
  return text;
}

std::string as_utf16(std::string_view ascii, bool big_endian) {
  std::string out;
  for (const char c : ascii) out += big_endian ? std::string{'\0', c} : std::string{c, '\0'};
  return out;
}

Result<History> load(std::string_view bytes) {
  TRY_ASSIGN(const std::string text, decode_history_file(bytes));
  return parse_history(text, guess_format(text), {});
}

History loaded(std::string_view bytes) {
  const auto history = load(bytes);
  EXPECT_TRUE(history) << history.error().text << "\n" << printable(bytes);
  return history.value_or(History{});
}

std::string error_of(std::string_view bytes) {
  const auto history = load(bytes);
  return history ? "no error" : history.error().text;
}

TEST(Input, encodings_and_line_endings_give_the_same_history) {
  for (const std::string& text : {two_lines(), std::string(kEvents), std::string(kLog)}) {
    const History clean = loaded(text);
    ASSERT_FALSE(clean.operations.empty());
    for (const std::string& variant :
         {std::string(kByteOrderMark) + text, replaced(text, "\n", "\r\n"),
          replaced(text, "\n", "\r"), "\n  " + text, "\xff\xfe" + as_utf16(text, false),
          "\xfe\xff" + as_utf16(text, true), as_utf16(text, false), as_utf16(text, true)}) {
      EXPECT_EQ(loaded(variant), clean) << printable(variant);
    }
  }
}

TEST(Input, characters_beyond_ascii_survive_utf16_and_escapes) {
  const std::string_view utf8 = "\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80";
  const std::string_view utf16("\xff\xfe\xe9\x00\xac\x20\x3d\xd8\x00\xde", 10);
  EXPECT_EQ(decode_history_file(utf16).value_or(""), utf8);
  EXPECT_EQ(DatumReader(R"("\u00e9\u20ac\ud83d\ude00")").next().value_or(Datum{}).text, utf8);
}

TEST(Input, json_may_be_one_array_or_indented_or_annotated) {
  const History clean = loaded(two_lines());
  const std::string array = "[\n" + std::string(kWrite) + ",\n" + std::string(kRead) + "\n]";
  EXPECT_EQ(loaded(array), clean);
  EXPECT_EQ(loaded(replaced(replaced(array, "{", "{\n  "), ":", ": ")), clean);
  EXPECT_EQ(loaded(replaced(two_lines(), "}", R"(,"note":"hello"})")), clean);
  EXPECT_EQ(loaded(replaced(two_lines(), "\n", "\n\xef\xbb\xbf")), clean);
}

TEST(Input, a_quoted_process_number_is_a_client) {
  EXPECT_EQ(loaded(replaced(kEvents, ":process 1", ":process \"1\"")), loaded(kEvents));
}

TEST(Input, a_line_that_is_not_understood_is_an_error) {
  const auto with = [](std::string_view from, std::string_view to) {
    return error_of(std::string(kWrite) + "\n" + replaced(kRead, from, to));
  };
  EXPECT_EQ(with("outcome", "Outcome"),
            R"(line 2: unknown key "Outcome"; did you mean "outcome"?)");
  EXPECT_EQ(with("value", "vaule"), R"(line 2: unknown key "vaule"; did you mean "value"?)");
  EXPECT_EQ(
      with("value", "result"),
      R"(line 2: "value" is missing and "result" is unknown; rename "result" or add "value")");
  EXPECT_EQ(with(R"(,"outcome":"ok")", ""),
            R"(line 2: the operation has "return" but no "outcome"; add "ok", "fail" or "info")");
  EXPECT_EQ(with("}", R"(,"value":"1"})"), R"(line 2: the key "value" occurs twice)");
  EXPECT_EQ(with(R"("2")", "[2]"),
            R"(line 2: "value" must be a string, a number or null, found a list)");
  EXPECT_EQ(with("}", R"(,"known":0})"), R"(line 2: "known" must be true or false, found 0)");
  EXPECT_EQ(with("read", "txn"), R"(line 2: "accesses" is missing)");
}

TEST(Input, an_event_that_is_not_understood_is_an_error) {
  EXPECT_EQ(error_of(replaced(kEvents, ":process 1", ":process :c1")),
            "line 2: :process must be a non-negative integer or :nemesis, found :c1");
  EXPECT_EQ(error_of(replaced(kEvents, ":value 1", ":result 1")),
            "line 3: the event has no :value");
  EXPECT_EQ(error_of("{:process 1, :type :invoke, :f :cas, :value [[1] [2]]}"),
            "line 1: the value of :cas must be [old new]");
  for (const std::string& log :
       {replaced(kLog, "\t1\n", "\t1 extra\n"), replaced(kLog, "- 0\t:ok", "- c\t:ok"),
        replaced(kLog, "\nINFO", "\n12:00:01 INFO")}) {
    EXPECT_TRUE(error_of(log).starts_with("line 2: expected INFO")) << log;
  }
}

TEST(Input, binary_files_are_named) {
  EXPECT_TRUE(error_of("\x1f\x8b\x08").contains("gzip"));
  EXPECT_TRUE(error_of("\xff\xfe{").contains("UTF-16"));
  EXPECT_TRUE(error_of(two_lines() + '\0').starts_with("line 3: found a zero byte"));
}

TEST(Input, a_history_without_evidence_has_no_verdict) {
  EXPECT_TRUE(lacks_evidence(loaded(""), false));
  EXPECT_TRUE(lacks_evidence(loaded("[]"), true));
  EXPECT_TRUE(lacks_evidence(loaded(replaced(two_lines(), "ok", "info")), false));
  EXPECT_TRUE(lacks_evidence(loaded(replaced(kRead, "}", R"(,"known":false})")), false));
  const History weak = loaded(replaced(kRead, "}", R"(,"level":"weak"})"));
  EXPECT_TRUE(lacks_evidence(weak, false));
  EXPECT_TRUE(unchecked_reads(weak));
  EXPECT_FALSE(lacks_evidence(weak, true));
  EXPECT_FALSE(lacks_evidence(loaded(two_lines()), false));
  EXPECT_TRUE(lacks_evidence(ListHistory{}));
}

TEST(Input, writes_are_not_called_lost_without_the_log) {
  EXPECT_TRUE(lacks_evidence(loaded(two_lines()), true));
  const std::string commit = R"({"kind":"commit","index":1,"key":"x","value":"1"})";
  EXPECT_FALSE(lacks_evidence(loaded(two_lines() + commit), true));
}

TEST(Input, text_of_a_history_is_escaped_in_every_explanation) {
  constexpr std::string_view kEscaped = R"(\u001b[2J\u009b\u202e\u000a)";
  const auto expect_escaped = [&](const std::string& words) {
    EXPECT_TRUE(words.contains(kEscaped)) << printable(words);
    EXPECT_EQ(words, printable_lines(words));
  };
  const std::string hostile = '"' + std::string(kEscaped) + '"';
  const History history =
      loaded(replaced(replaced(two_lines(), "\"x\"", hostile), "\"2\"", hostile));
  const auto linear = check_linear(history, Model::cas_register, std::nullopt);
  ASSERT_TRUE(linear && linear->failure);
  expect_escaped(linear->failure.value_or(Counterexample{}).words);
  const auto levels = check_levels(history, std::nullopt);
  ASSERT_TRUE(levels);
  expect_escaped(describe(*levels));
  const auto lists = parse_lists(replaced("{:type :ok :value [[:r X [X]]]}", "X", hostile));
  ASSERT_TRUE(lists);
  expect_escaped(describe(check_isolation(*lists), Isolation::strict_serializable));
  expect_escaped(error_of(replaced(kRead, "\"ok\"", hostile)));
  EXPECT_EQ(json_string(history.operations[0].key), R"("\u001b[2J\u009b\u202e\n")");
  EXPECT_EQ(printable("\xc3\xa9\x9b"), "\xc3\xa9\\x9b");
}

}  // namespace THIS_FILE
}  // namespace lockstep::check
