// Files of list-append transactions: Elle's verdicts on recorded ones, and the format.
#include "sim/check/txn/lists.h"

#include <gtest/gtest.h>

#include <array>
#include <fstream>
#include <set>
#include <sstream>
#include <string>

#include "sim/check/txn/isolation.h"
#include "tests/check/random_lists.h"

namespace lockstep::check {
namespace THIS_FILE {

std::string read(const std::string& name) {
  std::ifstream in(std::string(LOCKSTEP_TEST_DATA) + "/histories/list-append/" + name,
                   std::ios::binary);
  std::stringstream bytes;
  bytes << in.rdbuf();
  EXPECT_TRUE(in) << name;
  return bytes.str();
}

std::string names_of(const IsolationResult::Level& level) {
  std::set<std::string> names;
  for (const Finding& finding : level.findings) names.insert(anomaly_name(finding.anomaly));
  std::string out;
  for (const std::string& name : names) out += (out.empty() ? "" : " ") + name;
  return out.empty() ? verdict_name(level.verdict) : out;
}

TEST(Lists, recorded_histories_get_the_verdicts_of_elle) {
  constexpr std::array kLevels{Isolation::strict_serializable, Isolation::serializable,
                               Isolation::snapshot_isolation, Isolation::read_committed};
  std::stringstream lines(read("EXPECTED.tsv"));
  std::string line;
  std::getline(lines, line);
  int files = 0;
  while (std::getline(lines, line)) {
    std::stringstream columns(line);
    std::string file;
    std::getline(columns, file, '\t');
    const auto history = parse_lists(read(file));
    ASSERT_TRUE(history) << file << ": " << history.error().text;
    const IsolationResult result = check_isolation(*history);
    for (const Isolation isolation : kLevels) {
      std::string expected;
      std::getline(columns, expected, '\t');
      const IsolationResult::Level& level = result.at(isolation);
      EXPECT_EQ(level.verdict == Verdict::valid, expected == "valid") << file;
      // Elle does not always say which circle it is.
      if (expected.contains("cycle-exists")) continue;
      EXPECT_EQ(names_of(level), expected) << file << " " << isolation_name(isolation);
    }
    ++files;
  }
  EXPECT_EQ(files, 7);
}

TEST(Lists, events_become_transactions) {
  constexpr const char* kText = R"(; Jepsen prints its own records with a tag
    #jepsen.history.Op{:index 0, :process 3, :type :invoke, :f :txn, :value [[:append :x 1] [:r "y" nil]]}
    {:process :nemesis, :type :info, :f :kill, :value nil}
    {:process 4, :type :invoke, :f :txn, :value [[:r :x]]}
    {:process 3, :type :ok, :f :txn, :value [[:append :x 1] [:r "y" nil]]}
    {:process 5, :type :invoke, :f :txn, :value [[:append :x 2]]}
    {"process": 4, "type": "ok", "f": "txn", "value": [["r", "x", [1]]]}
    {:process 5, :type :info, :f :txn, :value nil, :error :timeout})";
  const auto history = parse_lists(kText);
  ASSERT_TRUE(history) << history.error().text;
  ASSERT_EQ(history->transactions.size(), 3u);
  const auto tell = [&](std::size_t i) { return describe(history->transactions[i], *history); };
  EXPECT_EQ(tell(0), "append x 1, read y = [], by process 3, event 0 to event 3");
  EXPECT_EQ(tell(1), "read x = [1], by process 4, event 2 to event 5");
  EXPECT_EQ(tell(2), "append x 2, by process 5, event 4 to never, info");
}

TEST(Lists, pairs_without_a_process_and_ends_without_a_beginning_are_taken) {
  const auto pairs = parse_lists(R"({:type :invoke :value [[:append 1 1]]}
    {:type :ok :value [[:append 1 1]]} {:type :invoke :value [[:r 1 nil]]}
    {:type :ok :value [[:r 1 []]]})");
  ASSERT_TRUE(pairs) << pairs.error().text;
  const IsolationResult result = check_isolation(*pairs);
  EXPECT_EQ(result.at(Isolation::strict_serializable).verdict, Verdict::invalid);
  EXPECT_EQ(result.at(Isolation::strong_session_serializable).verdict, Verdict::valid);
  const auto ends = parse_lists("{:process 1 :type :ok :value [[:append 1 1] [:r 1 [1]]]}");
  ASSERT_TRUE(ends) << ends.error().text;
  EXPECT_EQ(ends->transactions.size(), 1u);
}

TEST(Lists, bad_input_is_an_error_with_its_place) {
  const auto error = [](const char* text) {
    const auto history = parse_lists(text);
    return history ? std::string("no error") : history.error().text;
  };
  EXPECT_EQ(error("7"), "line 1: expected an EDN map or a JSON object, found 7");
  EXPECT_EQ(error("\n{:process 1}"),
            "line 2: the event has no :type; the list-append model needs Jepsen events");
  EXPECT_EQ(error("{:process 1 :type :swim :value []}"),
            "line 1: :type must be :invoke, :ok, :fail or :info, found :swim");
  EXPECT_EQ(error("{:process 1 :type :ok :f :read :value 3}"),
            "line 1: :f must be :txn for the list-append model, found :read");
  const std::string bad_value = ":value must be a list of [:append key element] and [:r key list]";
  EXPECT_EQ(error("{:process 1 :type :invoke :value [[:w 1 1]]}"), "line 1: " + bad_value);
  EXPECT_EQ(error("{:process 1 :type :invoke :value [[:r 1 [1] 2]]}"), "line 1: " + bad_value);
  EXPECT_EQ(error("{:process 1 :type :invoke :value [[:r 1 nil]]}\n"
                  "{:process 1 :type :ok :result [[:r 1 [9]]]}"),
            "line 2: " + bad_value);
  EXPECT_EQ(error("{:process c1 :type :invoke :value []}"),
            "line 1: :process must be a non-negative integer or :nemesis, found c1");
  EXPECT_EQ(error("{:process 1 :type :invoke :value []}{:process 1 :type :invoke :value []}"),
            "line 1: process 1 invokes a transaction before its previous one completed");
}

TEST(Lists, what_is_written_is_read_back) {
  Rng rng(5);
  for (int i = 0; i < 300; ++i) {
    const ListHistory history = random_lists(rng, {.store = Store::stale, .wrong_percent = 5});
    const std::string text = to_edn(history);
    const auto back = parse_lists(text);
    ASSERT_TRUE(back) << back.error().text << "\n" << text;
    ASSERT_EQ(back->transactions.size(), history.transactions.size());
    for (const Isolation isolation : {Isolation::strict_serializable, Isolation::serializable}) {
      ASSERT_EQ(names_of(check_isolation(*back).at(isolation)),
                names_of(check_isolation(history).at(isolation)))
          << text;
    }
  }
}

TEST(Lists, mangled_input_never_does_harm) {
  Rng rng(7);
  std::string whole = read("la-n100-c5-d.edn").substr(0, 6000);
  whole.resize(whole.rfind('\n'));
  int accepted = 0;
  for (int i = 0; i < 2000; ++i) {
    std::string text = whole;
    for (std::uint64_t n = rng.between(1, 4); n > 0; --n) {
      const std::size_t at = rng.below(text.size());
      constexpr std::string_view kBytes = "{}[]()\":#\\u;,n0-9\n";
      text[at] = kBytes[rng.below(kBytes.size())];
    }
    const auto history = parse_lists(text);
    if (!history) {
      ASSERT_FALSE(history.error().text.empty());
      continue;
    }
    ++accepted;
    ASSERT_FALSE(describe(check_isolation(*history), Isolation::strict_serializable).empty());
  }
  EXPECT_GT(accepted, 100);
}

}  // namespace THIS_FILE
}  // namespace lockstep::check
