// Bounded functions answer as SQLite's own do, on short arguments of all kinds and on long ones;
// what would take SQLite a day takes no time, or is an error; and what they do counts.
#include "sql/sandbox/bounded.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <sqlite3.h>

#include <string>
#include <vector>

#include "sql/exec/connection.h"
#include "sql/sandbox/bounded_text.h"
#include "sql/sandbox/text_match.h"
#include "tests/sql/support/deep_sql.h"
#include "tests/sql/support/same_answer.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// A connection that has SQLite's own functions under the names own_instr and so on.
class Stock {
 public:
  Stock() {
    initialise_sqlite();
    RC_ASSERT(sqlite3_open(":memory:", &db_) == SQLITE_OK);
    add("instr", 2);
    add("replace", 3);
    add("trim", 2, reinterpret_cast<void*>(3));
    add("ltrim", 2, reinterpret_cast<void*>(1));
    add("rtrim", 2, reinterpret_cast<void*>(2));
    add("unhex", 2);
    add("like", 2, kLike);
    add("like", 3, kLike);
    add("glob", 2, kGlob);
  }
  ~Stock() { sqlite3_close(db_); }
  Stock(const Stock&) = delete;
  Stock& operator=(const Stock&) = delete;

  struct Value {
    std::string bytes;
    bool blob = false;
  };
  // The type and bytes of a one-value query, or the error.
  std::string ask(const std::string& sql, const std::vector<Value>& values) {
    sqlite3_stmt* statement = nullptr;
    if (sqlite3_prepare_v2(db_, sql.c_str(), -1, &statement, nullptr) != SQLITE_OK)
      return sqlite3_errmsg(db_);
    int position = 0;
    for (const Value& value : values) {
      ++position;
      const auto size = static_cast<sqlite3_uint64>(value.bytes.size());
      if (value.blob)
        sqlite3_bind_blob64(statement, position, value.bytes.data(), size, SQLITE_STATIC);
      else
        sqlite3_bind_text64(statement, position, value.bytes.data(), size, SQLITE_STATIC,
                            SQLITE_UTF8);
    }
    std::string answer = sqlite3_step(statement) == SQLITE_ROW ? "" : sqlite3_errmsg(db_);
    if (answer.empty()) {
      answer = std::to_string(sqlite3_column_type(statement, 0)) + ":";
      const auto* const bytes = static_cast<const char*>(sqlite3_column_blob(statement, 0));
      const auto size = static_cast<std::size_t>(sqlite3_column_bytes(statement, 0));
      if (size > 0) answer.append(bytes, size);
    }
    sqlite3_finalize(statement);
    return answer;
  }

 private:
  inline static unsigned char kLike[] = {'%', '_', 0, 1};
  inline static unsigned char kGlob[] = {'*', '?', '[', 0};

  void add(const char* name, int arguments, void* data = nullptr) {
    const std::string own = std::string("own_") + name;
    const int code =
        sqlite3_create_function_v2(db_, own.c_str(), arguments, SQLITE_UTF8, data,
                                   own_text_function(name, arguments), nullptr, nullptr, nullptr);
    RC_ASSERT(code == SQLITE_OK);
  }

  sqlite3* db_ = nullptr;
};

// Texts in which much repeats, right UTF-8 or not.
rc::Gen<std::string> texts(const std::vector<std::string>& pieces) {
  return rc::gen::map(rc::gen::container<std::vector<std::string>>(rc::gen::elementOf(pieces)),
                      [](const std::vector<std::string>& parts) {
                        std::string whole;
                        for (const std::string& part : parts) whole += part;
                        return whole;
                      });
}
rc::Gen<std::string> words() {
  return texts({"a", "b", "ab", "A", "\xc3\xa9", "\xc3", "\xa9", "\xe2\x82\xac", "\xff\x80\x80",
                std::string(1, '\0'), "1", "0f"});
}
rc::Gen<std::string> patterns() {
  return texts({"a",
                "B",
                "%",
                "_",
                "*",
                "?",
                "[",
                "]",
                "^",
                "-",
                "[a-b]",
                "[^a]",
                "\\",
                "\xc3\xa9",
                "\xc3",
                "\x80",
                "\xed\xa0\x80",
                "\xfd\x81",
                "%a",
                "*[a]"});
}

TEST(Bounded, searches_find_what_sqlite_finds) {
  Stock stock;
  const bool held = rc::check([&] {
    const auto haystack = *words();
    const auto needle = *words();
    RC_PRE(!needle.empty());
    const bool blobs = *rc::gen::arbitrary<bool>();
    RC_ASSERT(stock.ask("SELECT own_instr(?1,?2)", {{haystack, blobs}, {needle, blobs}}) ==
              "1:" + std::to_string(place_of(haystack, needle, !blobs)));
  });
  EXPECT_TRUE(held);
}

TEST(Bounded, replacements_are_those_of_sqlite) {
  Stock stock;
  const bool held = rc::check([&] {
    const auto text = *words();
    const auto from = *words();
    const auto to = *words();
    RC_PRE(!from.empty() && from[0] != '\0');
    RC_ASSERT(stock.ask("SELECT own_replace(?1,?2,?3)", {{text}, {from}, {to}}) ==
              "3:" + *replaced(text, from, to, 1 << 20));
  });
  EXPECT_TRUE(held);
  EXPECT_EQ(replaced("aaaa", "a", "bbb", 11), std::nullopt);
  EXPECT_EQ(replaced("aaaa", "a", "bbb", 12), "bbbbbbbbbbbb");
}

TEST(Bounded, patterns_match_what_sqlite_matches) {
  Stock stock;
  int matched = 0;
  const auto answer = [&](const std::string& pattern, const std::string& text,
                          const Wildcards& wildcards) {
    Work work(1 << 20);
    const auto found = matches(pattern.c_str(), text.c_str(), wildcards, work);
    RC_ASSERT(found.has_value());
    matched += *found ? 1 : 0;
    return *found ? "1:1" : "1:0";
  };
  const auto one_case = [&] {
    const auto text = *rc::gen::oneOf(words(), patterns(), texts({"a", "b"}));
    auto pattern = *patterns();
    if (*rc::gen::arbitrary<bool>()) {
      // The text itself, with wildcards in it.
      pattern.clear();
      for (const char c : text)
        pattern += *rc::gen::elementOf(std::vector<std::string>{
            std::string(1, c), std::string(1, c), "%", "_", "*", "?", "[a-c]", ""});
    }
    RC_ASSERT(stock.ask("SELECT own_like(?1,?2)", {{pattern}, {text}}) ==
              answer(pattern, text, {.all = '%', .one = '_', .fold = 1}));
    RC_ASSERT(stock.ask("SELECT own_glob(?1,?2)", {{pattern}, {text}}) ==
              answer(pattern, text, {.all = '*', .one = '?', .set = '['}));
    const std::string escape = *rc::gen::element<std::string>("\\", "a", "%", "_", "\xc3\xa9");
    Wildcards wildcards{
        .all = '%', .one = '_', .fold = 1, .escape = *single_character(escape.c_str())};
    if (escape == "%") wildcards.all = 0;
    if (escape == "_") wildcards.one = 0;
    RC_ASSERT(stock.ask("SELECT own_like(?1,?2,?3)", {{pattern}, {text}, {escape}}) ==
              answer(pattern, text, wildcards));
  };
  const auto property = [&] {
    for (int i = 0; i < 10; ++i) one_case();
  };
  EXPECT_TRUE(rc::check(property));

  EXPECT_GT(matched, 10);
}

TEST(Bounded, what_is_trimmed_and_passed_over_is_as_in_sqlite) {
  Stock stock;
  const std::pair<const char*, Side> kinds[] = {
      {"trim", Side::both}, {"ltrim", Side::left}, {"rtrim", Side::right}};
  const bool held = rc::check([&] {
    const auto text = *words();
    const auto set = *words();
    for (const auto& [name, side] : kinds) {
      Work work(1 << 20);
      RC_ASSERT(stock.ask(std::string("SELECT own_") + name + "(?1,?2)", {{text}, {set}}) ==
                "3:" + std::string(*trimmed(text, set.c_str(), side, work)));
    }
    const auto hex = *texts({"0", "aF", "1b", "-", " ", "\xc3\xa9", "\xc3"});
    const auto passed = *texts({"-", " ", "\xc3\xa9", "\xc3", std::string(1, '\0')});
    const auto blob = unhexed(hex.c_str(), passed);
    RC_ASSERT(stock.ask("SELECT own_unhex(?1,?2)", {{hex}, {passed}}) ==
              (blob ? "4:" + *blob : "5:"));
  });
  EXPECT_TRUE(held);
}

// Long enough for ours to be called, and short enough for SQLite's own to end.
TEST(Bounded, functions_answer_as_sqlite_where_arguments_are_long) {
  Stock stock;
  const std::string a(4000, 'a');
  const std::string ab = a + "b";
  const std::string accents = [] {
    std::string text;
    for (int i = 0; i < 3000; ++i) text += "\xc3\xa9";
    return text;
  }();
  const auto same = [&](const std::string& call, const std::vector<Stock::Value>& values) {
    const std::string ours = stock.ask("SELECT " + call, values);
    EXPECT_EQ(ours, stock.ask("SELECT own_" + call, values)) << call;
    EXPECT_EQ(ours.find("no such"), std::string::npos);
  };
  for (const bool haystack_blob : {false, true})
    for (const bool needle_blob : {false, true}) {
      same("instr(?1,?2)", {{a + ab, haystack_blob}, {ab, needle_blob}});
      same("instr(?1,?2)", {{accents + ab, haystack_blob}, {accents.substr(2) + "a", needle_blob}});
      same("instr(?1,?2)", {{accents, haystack_blob}, {accents.substr(1, 3000), needle_blob}});
      same("replace(?1,?2,'x')", {{a + ab + ab, haystack_blob}, {ab, needle_blob}});
      same("like(?1,?2)", {{"%" + ab, needle_blob}, {a + ab, haystack_blob}});
      same("like(?1,?2,'b')", {{"%" + ab + "_", needle_blob}, {a + ab + "_", haystack_blob}});
      same("glob(?1,?2)", {{"*[a]" + ab, needle_blob}, {a + ab, haystack_blob}});
      same("trim(?1,?2)", {{a + "c" + ab, haystack_blob}, {ab, needle_blob}});
      same("unhex(?1,?2)", {{accents + "ab" + accents, haystack_blob}, {accents, needle_blob}});
    }
  for (const char* escape : {"''", "'ab'", "NULL", "'\\'"})
    same("like(?1,?2," + std::string(escape) + ")", {{"%" + ab}, {a + ab}});
  same("instr(NULL,?1)", {{ab}});
  same("like(?1,NULL)", {{ab}});
}

constexpr char kTooComplex[] = "?!LIKE or GLOB pattern too complex";

// Each of these is one step of SQLite's machine, and took from minutes to days.
TEST(Bounded, nothing_takes_a_day) {
  Rig rig;
  const auto ask = [&](const std::string& sql) {
    const std::string shown = rig.query({"SELECT " + sql + " AS x"});
    return shown.starts_with("x [] ") ? shown.substr(5) : shown;
  };
  EXPECT_EQ(ask("instr(zeroblob(9000000), zeroblob(4500000)||x'01')"), "0");
  EXPECT_EQ(ask("instr(hex(zeroblob(4500000)), hex(zeroblob(2000000))||'1')"), "0");
  EXPECT_EQ(ask("length(replace(hex(zeroblob(4500000)),hex(zeroblob(2000000))||'1','x'))"),
            "9000000");
  EXPECT_EQ(ask("replace(hex(zeroblob(4500000)),'0','a') LIKE "
                "'%'||replace(hex(zeroblob(20000)),'0','a')||'b'"),
            kTooComplex);
  EXPECT_EQ(ask("hex(zeroblob(4500000)) GLOB '*[0-1]'||hex(zeroblob(20000))||'1'"), kTooComplex);
  // Once recursion as deep as there are wildcards.
  EXPECT_EQ(ask("hex(zeroblob(4500000)) LIKE replace(hex(zeroblob(12000)),'00','%0')"), "1");
  EXPECT_EQ(ask("trim(hex(zeroblob(4500000)), replace(hex(zeroblob(4500000)),'0','a')||'0')"),
            "?!too many characters to trim");
  EXPECT_EQ(ask("unhex(replace(hex(zeroblob(4500000)),'0',' '), "
                "replace(hex(zeroblob(4500000)),'0','-'))"),
            "null");
  EXPECT_EQ(ask("json_patch(o,o) FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM "
                "n WHERE i<200000) SELECT json_group_object('k'||i,i) AS o FROM n)"),
            "?!JSON patch too long for its target");
  EXPECT_EQ(ask("length(json_patch(o,'{\"k9\":null}')) AS x FROM (WITH RECURSIVE n(i) AS (SELECT 1 "
                "UNION ALL SELECT i+1 FROM n WHERE i<200000) SELECT json_group_object('k'||i,i) AS "
                "o FROM n)"),
            "3177784");
  EXPECT_EQ(ask("length(strftime(replace(hex(zeroblob(4500000)),'00','%J')))"),
            "?!string or blob too big");
  // Zeros that printf() writes and takes away again.
  EXPECT_EQ(ask("length(format(replace(hex(zeroblob(20000)),'00','%.60000000g'),1.5))"), "20002");
  EXPECT_EQ(ask("format('%.60000000g %!.60000000f %!.60000000e %.400g',1e-300,1e-300,-1.5,1e300)"),
            ask("format('%.400g %!.400f %!.400e %.400g',1e-300,1e-300,-1.5,1e300)"));
  EXPECT_EQ(ask("geopoly_overlap(p,p) FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 "
                "FROM n WHERE i<100000) SELECT '['||group_concat('['||i||','||(i%7)||']')||"
                "',[1,1]]' AS p FROM n)"),
            "?!polygon too complex");
}

// SQLite prepares some lists of VALUES recursively, with about 800 bytes of stack for each row.
TEST(Bounded, rows_of_values_do_not_use_up_the_stack) {
  std::string rows = "(1)";
  for (int i = 0; i < 20'000; ++i) rows += ",(1)";
  const std::vector<std::vector<Text>> setup{{"CREATE TABLE t(a)"}};
  const std::string insert = "WITH q AS (SELECT 1) INSERT INTO t VALUES ";
  EXPECT_EQ(same_answer({}, setup, {insert + rows}), "(20001,20001)");
  on_node_stack([&] {
    const std::string deep = insert + rows + sql::repeated(",(1)", 80'000) + ",(sum(1) OVER ())";
    EXPECT_EQ(same_answer({}, setup, {deep}), std::string("!") + kNestedTooDeeply);
  });
}

// A short read runs on trial, and must not hide long work in a few steps.
TEST(Bounded, work_of_functions_counts_as_steps) {
  Rig rig({.limits = {.steps_max = 10'000}});
  for (const std::string call : {"instr(x,'1'||i)", "x LIKE '%1'||i", "replace(x,i,'22')"}) {
    const auto count_of = [&](const std::string& rows) {
      return rig.query({"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT " +
                        rows + ") SELECT count(" + call +
                        ") AS c FROM n, (SELECT hex(zeroblob(50000)) AS x)"});
    };
    EXPECT_EQ(count_of("2"), "c [] 2") << call;
    EXPECT_EQ(count_of("999"), "?!query timeout") << call;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
