// The added SQL functions where Django cannot be their reference: errors, limits, extensions and
// repeated transactions. tests/e2e/clients/sql_functions_test compares their results with Django's.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <string>
#include <string_view>

#include "sql/extensions.h"
#include "tests/sql/stream/stream_rig.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// The value of an expression, or "!" and its error.
std::string value(Rig& rig, const std::string& expression) {
  const std::string shown = rig.query({"SELECT " + expression + " AS v"});
  return shown.substr(shown.starts_with("?!") ? 1 : shown.find("] ") + 2);
}

class FunctionLibrary : public testing::Test {
 protected:
  ~FunctionLibrary() override {
    rig_.close();
    EXPECT_TRUE(register_extensions({}, ""));
  }
  std::string of(const std::string& expression) { return value(rig_, expression); }
  void expect_error(const std::string& expression, std::string_view text) {
    const std::string shown = of(expression);
    EXPECT_TRUE(shown.starts_with('!') && shown.contains(text)) << expression << ": " << shown;
  }

  Rig rig_;
};

TEST_F(FunctionLibrary, a_bad_argument_is_named_in_the_error) {
  EXPECT_EQ(of("md5('a','b')"), "!wrong number of arguments to function md5(): it takes 1, not 2");
  expect_error("rand(1)", "it takes 0, not 1");
  expect_error("var_pop()", "it takes 1, not 0");
  EXPECT_EQ(of("lpad('a',1.5,'b')"), "!lpad(): argument 2 must be an integer, but is '1.5'");
  expect_error("stddev_pop('x'||char(27))", "must be a number, but is 'x?'");
  expect_error("uuidv7(1)", "it takes 0, not 1");
  expect_error("bit_or(1,2)", "it takes 1, not 2");
  EXPECT_EQ(of("bit_and(1.0)"), "!bit_and(): argument 1 must have the type INTEGER, but is '1.0'");
  expect_error("cot(0)", "undefined");
  expect_error("django_date_extract('era','2024-01-01')", "'era', but must be one of year,");
  expect_error("django_timestamp_diff('2024-01-01','soon')", "argument 2 must have the form");
  expect_error("django_format_dtdelta('+','9999-12-31',86400000000)", "outside the years");
  expect_error("django_format_dtdelta('*',1<<62,2)", "does not fit in 64 bits");
  expect_error("django_format_dtdelta('/',1,0)", "division by zero");
  expect_error("'a' REGEXP '(a'", "invalid pattern '(a': missing closing parenthesis");
  expect_error("CAST(x'ff' AS TEXT) REGEXP 'a'", "UTF-8 error");
}

TEST_F(FunctionLibrary, a_zone_is_an_offset_or_its_rules) {
  const auto time_in = [](const std::string& zone, const std::string& day = "2024-07-01") {
    return "django_datetime_cast_time('" + day + " 12:00:00','" + zone + "','UTC')";
  };
  EXPECT_EQ(of(time_in("UTC+05:30")), "'17:30:00'");
  EXPECT_EQ(of(time_in("-0830")), "'03:30:00'");
  EXPECT_EQ(of(time_in("Paris;;;CET-1CEST,M3.5.0,M10.5.0/3")), "'14:00:00'");
  EXPECT_EQ(of(time_in("Always summer;;;EST5EDT,0/0,J365/25", "2024-12-31")), "'08:00:00'");
  EXPECT_EQ(of(time_in("x;;;A0B,J60,J61", "2024-03-01")), "'13:00:00'");
  EXPECT_EQ(of(time_in("x;;;A0B,59,60", "2024-02-29")), "'13:00:00'");
  EXPECT_EQ(of(time_in("x;60,-3600;1B;")), "'11:00:00'");
  EXPECT_EQ(of("django_datetime_cast_time('2024-07-01 12:00:00','Asia/Tokyo','Asia/Tokyo')"),
            "'12:00:00'");
  expect_error(time_in("Europe/Paris"), "unknown time zone 'Europe/Paris'");
  for (const char* rules : {"x;0;", "x;;;", "x;86400;;", "x;0,;;", "x;0;1B;", "x;0;1;", "x;0;A;",
                            "x;0;zzzzzzzzzA;", "x;0;;CET", "x;0;;A1B,M13.1.0,M1.1.0"})
    expect_error(time_in(rules), "are malformed");
  EXPECT_EQ(of(time_in("x;0;'||repeat('1A',1000)||';")), "'12:00:00'");
  expect_error(time_in("x;0;'||repeat('1A',1001)||';"), "at most 1000");
}

TEST_F(FunctionLibrary, each_row_can_have_its_own_zone_and_pattern) {
  EXPECT_EQ(of("(SELECT group_concat(django_datetime_extract('hour','2024-01-01 00:00:00',column1,"
               "'UTC')||('b' REGEXP column2)) FROM (VALUES('x;3600;;','a'),('y;7200;;','b')))"),
            "'10,21'");
}

TEST_F(FunctionLibrary, statistics_skip_null_and_stay_exact_in_a_window) {
  const auto over = [this](const std::string& call, const std::string& rows) {
    return of("(SELECT group_concat(ifnull(s,'null')) FROM (SELECT " + call + " AS s FROM (VALUES" +
              rows + ")))");
  };
  EXPECT_EQ(over("var_pop(column1)", "(1),(NULL),(5)"), "'4.0'");
  EXPECT_EQ(over("var_samp(column1)", "(1),(NULL)"), "'null'");
  EXPECT_EQ(over("var_pop(column1)", "(1),(9e999)"), "'null'");
  EXPECT_EQ(over("stddev_pop(column1) OVER (ROWS 1 PRECEDING)", "(-1e300),(9e999),(1),(2),(-2)"),
            "'0.0,null,null,0.5,2.0'");
}

TEST_F(FunctionLibrary, a_huge_result_is_refused) {
  for (const char* call : {"repeat('ab',9223372036854775807)", "repeat('a',(64<<20)+1)",
                           "lpad('a',9223372036854775807,'é')", "rpad('a',1<<40,'b')"})
    EXPECT_EQ(of(call), "!string or blob too big") << call;
  EXPECT_EQ(of("repeat('',9223372036854775807)"), "''");
  EXPECT_EQ(of("lpad('a',-9223372036854775808,'b')"), "''");
}

TEST_F(FunctionLibrary, a_costly_pattern_ends_with_an_error) {
  expect_error("repeat('a',60)||'!' REGEXP '^(a+)+$'", "backtracks too much");
  // No single position of the text takes long in these.
  expect_error("repeat(repeat('a',59999)||'b',20) REGEXP '[ac]{60000}'", "backtracks too much");
  expect_error("repeat('a',100000) REGEXP '[ab]*[cd]'", "backtracks too much");
  expect_error("repeat('ab',1000000) REGEXP '^(a|b)*$'", "more than 64 MiB");
  expect_error("'a' REGEXP repeat('a',50001)", "longer than 50000 bytes");
  expect_error("'a' REGEXP '(?i)'||repeat('[a-\\U0010ffff]',100)", "too many wide ranges");
  EXPECT_EQ(of("repeat('ab',1000000)||'c' REGEXP '^[ab]+c'"), "1");
  EXPECT_EQ(of("repeat('a',7000) REGEXP repeat('a',7000)"), "1");
}

TEST(FunctionLimits, long_calls_count_as_steps_and_as_memory) {
  Rig slow({.limits = {.steps_max = 10'000}});
  for (const char* call : {"length(repeat('a',9000000))", "md5(zeroblob(1000000))",
                           "repeat('a',60)||'!' REGEXP '^(a+)+$'"})
    EXPECT_EQ(value(slow, call), "!query timeout") << call;
  EXPECT_EQ(value(slow, "length(md5(repeat('a',9000)))"), "32");
  Rig small({.limits = {.memory_bytes_max = 1 << 20}});
  for (const char* call : {"length(repeat('a',9000000))", "repeat('ab',50000) REGEXP '^(a|b)*$'"})
    EXPECT_TRUE(value(small, call).contains("memory")) << call << ": " << value(small, call);
}

TEST_F(FunctionLibrary, a_schema_can_use_all_but_rand) {
  const std::string done = rig_.run({"CREATE TABLE t(a CHECK(a REGEXP '^2'), b AS (reverse(a)))",
                                     "CREATE INDEX i ON t(django_date_extract('year',a), md5(b))",
                                     "INSERT INTO t VALUES('2024-05-06')"});
  EXPECT_FALSE(done.contains('!')) << done;
  EXPECT_TRUE(rig_.run({"INSERT INTO t VALUES('1999-01-01')"}).contains("CHECK constraint failed"));
  EXPECT_TRUE(rig_.run({"CREATE INDEX j ON t(rand())"}).contains("non-deterministic"));
  ASSERT_TRUE(rig_.database->durable_point());
  rig_.reopen();
  EXPECT_EQ(of("(SELECT b FROM t WHERE django_date_extract('year',a)=2024)"), "'60-50-4202'");
  EXPECT_TRUE(rig_.query({"PRAGMA integrity_check"}).ends_with("'ok'"));
}

void say_theirs(sqlite3_context* context, int, sqlite3_value**) {
  sqlite3_result_text(context, "theirs", -1, SQLITE_STATIC);
}

// It defines its functions while a statement runs, as sqlean's define() does.
int add_namesakes(sqlite3* db, char** /*error*/, const sqlite3_api_routines* /*api*/) {
  const auto define_all = [](void* handle, int, char**, char**) {
    const auto define = [handle](const char* name, int arguments, int encoding) {
      return sqlite3_create_function(static_cast<sqlite3*>(handle), name, arguments, encoding,
                                     nullptr, &say_theirs, nullptr, nullptr);
    };
    return define("md5", 1, SQLITE_UTF8) | define("reverse", -1, SQLITE_UTF8) |
           define("regexp", 2, SQLITE_UTF16) | define("sha1", -1, SQLITE_UTF16LE) |
           define("var_pop", 1, SQLITE_ANY) | define("repeat", 3, SQLITE_UTF8) |
           define("bit_and", -1, SQLITE_UTF8) | define("bit_or", 2, SQLITE_UTF8) |
           define("any_value", 1, SQLITE_UTF8) | define("uuidv7", 0, SQLITE_UTF8);
  };
  const int code = sqlite3_create_function(db, "rand", -1, SQLITE_UTF16BE, nullptr, &say_theirs,
                                           nullptr, nullptr);
  return code | sqlite3_exec(db, "PRAGMA query_only", define_all, db, nullptr);
}

TEST_F(FunctionLibrary, a_function_of_an_extension_takes_precedence) {
  ASSERT_TRUE(register_extensions({{.name = "namesakes", .init = &add_namesakes}}, ""));
  Rig rig;
  for (const char* call :
       {"md5('a')", "reverse('a')", "'a' REGEXP 'a'", "sha1('a')", "var_pop(1)", "repeat(1,2,3)",
        "rand()", "bit_and(1)", "bit_or(1,2)", "any_value(1)", "uuidv7()"})
    EXPECT_EQ(value(rig, call), "'theirs'") << call;
  EXPECT_EQ(value(rig, "repeat('a',2)"), "'aa'");
  EXPECT_EQ(value(rig, "bit_xor(3)"), "3");
  EXPECT_EQ(value(rig, "bit_or(3)"),
            "!bit_or(): an extension defines this name with other arguments");
  EXPECT_TRUE(is_extension_function("rand"));
  EXPECT_TRUE(is_extension_function("uuidv7"));
}

TEST_F(FunctionLibrary, a_schema_with_a_scalar_namesake_of_an_aggregate_loads) {
  EXPECT_FALSE(rig_.run({"CREATE TABLE t(a CHECK(bit_and(a,1)))"}).contains('!'));
  ASSERT_TRUE(rig_.database->durable_point());
  rig_.reopen();
  EXPECT_EQ(of("(SELECT count(*) FROM t)"), "0");
}

TEST_F(FunctionLibrary, uuids_follow_the_seed_and_the_time_of_the_request) {
  for (const char* sql : {"SELECT uuidv4(), uuidv4()", "SELECT uuidv7(), uuidv7()"}) {
    EXPECT_EQ(rig_.query({sql}, {.seed = 1}), rig_.query({sql}, {.seed = 1}));
    EXPECT_NE(rig_.query({sql}, {.seed = 1}), rig_.query({sql}, {.seed = 2}));
  }
  // The time of the example in RFC 9562, appendix A.6.
  EXPECT_TRUE(
      rig_.query({"SELECT uuidv7()"}, {.stamp = 1'645'557'742'000}).contains("'017f22e279b07"));
  EXPECT_TRUE(rig_.query({"SELECT uuidv7()"}, {.stamp = -5}).contains("'0000000000007"));
  EXPECT_TRUE(rig_.run({"CREATE TABLE t(a AS (uuidv4()), b)"}).contains("non-deterministic"));
}

TEST_F(FunctionLibrary, rand_follows_the_seed_of_the_request) {
  const auto draw = [this](std::uint64_t seed) {
    return rig_.query({"SELECT rand(), rand()"}, {.seed = seed});
  };
  EXPECT_EQ(draw(1), draw(1));
  EXPECT_NE(draw(1), draw(2));
  EXPECT_EQ(of("(WITH n(i,r) AS (SELECT 0,rand() UNION ALL SELECT i+1,rand() FROM n LIMIT 1000) "
               "SELECT min(r) BETWEEN 0 AND 0.1 AND max(r) BETWEEN 0.9 AND 1 AND "
               "count(DISTINCT r)=1000 FROM n)"),
            "1");
}

TEST_F(FunctionLibrary, a_recorded_transaction_repeats_beside_an_extension) {
  const auto nothing = [](sqlite3*, char**, const sqlite3_api_routines*) { return SQLITE_OK; };
  ASSERT_TRUE(register_extensions({{.name = "nothing", .init = nothing}}, ""));
  EXPECT_FALSE(is_extension_function("rand"));
  StreamRig rig({"CREATE TABLE t(a)", "CREATE TABLE other(a)"});
  TransactionRecord record{.begins = true};
  const std::string seen = show(rig.extend(
      record,
      {"INSERT INTO t VALUES(sha1(rand())),(rand()),(uuidv4()),(uuidv7()),(uuidv7())",
       "INSERT INTO t SELECT stddev_pop(length(a)) FROM t WHERE a REGEXP '.'", "SELECT a FROM t"}));
  rig.write({"INSERT INTO other VALUES(rand())"});
  EXPECT_EQ(rig.commit(record).writer, StreamProgress::Writer::sealing);
  EXPECT_TRUE(seen.ends_with("] " + rig.rows("SELECT a FROM t"))) << seen;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
