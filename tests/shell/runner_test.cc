#include "shell/sql/runner.h"

#include "tests/shell/shell_world.h"

namespace lockstep::shell {
namespace THIS_FILE {

constexpr char kRows[] =
    R"({"results":[{"columns":["id","name"],"types":["integer","text"],"values":[[9223372036854775807,"fiona"],[1.50,null]],"time":0.000236}],"time":0.001})";
constexpr char kWrite[] =
    R"({"results":[{"last_insert_id":3,"rows_affected":2,"time":0.000242}],"time":0.001})";

SmallServer::Answer says(const std::string& body, int status = 200) {
  return [=](const SmallServer::Asked&) { return SmallServer::answer(status, body); };
}

TEST(Runner, shows_rows_as_the_node_sent_them) {
  ShellWorld world(says(kRows));
  EXPECT_EQ(world.run("SELECT *\nFROM foo;"),
            "+---------------------+-------+\n"
            "| id                  | name  |\n"
            "+---------------------+-------+\n"
            "| 9223372036854775807 | fiona |\n"
            "| 1.50                | NULL  |\n"
            "+---------------------+-------+\n");
  EXPECT_EQ(world.server.asked().at(0).line(), "POST /db/request?level=weak HTTP/1.1");
  EXPECT_EQ(world.server.asked().at(0).body, R"(["SELECT *\nFROM foo"])");
  EXPECT_EQ(world.shell.exit_code(), 0);
}

TEST(Runner, writes_tell_what_they_changed) {
  ShellWorld world(says(kWrite));
  EXPECT_EQ(world.run("INSERT INTO foo VALUES(1)"), "2 rows affected\n");
  EXPECT_EQ(world.run(".timer on\n.changes on\nINSERT INTO foo VALUES(1);"),
            "2 rows affected (0.000242 sec)\nlast insert ID: 3\n");
  ShellWorld nothing(says(R"({"results":[{}]})"));
  EXPECT_EQ(nothing.run(".changes on\nDELETE FROM a;"), "0 rows affected\nlast insert ID: 0\n");
  nothing.session.settings.rqlite = true;
  EXPECT_EQ(nothing.run("CREATE TABLE a(b);"), "0 row affected\nlast insert ID: 0\n");
}

TEST(Runner, a_schema_change_does_not_repeat_the_previous_row_count) {
  ShellWorld world(says(kWrite));
  EXPECT_EQ(world.run("CREATE TABLE a(b); drop table a;"), "OK\nOK\n");
}

TEST(Runner, an_error_is_one_line_without_control_codes) {
  ShellWorld world(says(R"({"results":[{"error":"a\nError: b\u001b[2J"}]})"));
  world.run("DELETE FROM a;");
  EXPECT_EQ(world.errors, "Error: a^JError: b^[[2J\n");
}

TEST(Runner, a_read_needs_only_the_query_permission) {
  ShellWorld world([](const SmallServer::Asked& asked) {
    return asked.line().contains("/db/query") ? SmallServer::answer(200, kRows)
                                              : SmallServer::answer(401, "");
  });
  EXPECT_TRUE(world.run("SELECT 1;").contains("fiona")) << world.errors;
  world.run("DELETE FROM a;");
  EXPECT_EQ(world.errors, "Error: unauthorized: the node requires a login; use -u USER:PASSWORD\n");
}

TEST(Runner, settings_go_along) {
  ShellWorld world(says(kRows));
  world.run(".consistency STRONG\n.blobarray on\n.timer on\n.forcewrites on\nSELECT 1");
  EXPECT_EQ(world.server.asked().at(0).line(),
            "POST /db/execute?level=strong&timings&blob_array HTTP/1.1");
}

TEST(Runner, an_error_is_reported_with_its_place_and_the_rest_goes_on) {
  ShellWorld world([](const SmallServer::Asked& asked) {
    const bool bad = asked.body.find("bad") != std::string::npos;
    return SmallServer::answer(200,
                               bad ? R"({"results":[{"error":"no such table: bad"}]})" : kWrite);
  });
  const std::string script = world.folder.write(
      "s.sql", "INSERT INTO a VALUES(1);\nSELECT *\nFROM bad;\nDELETE FROM a;\n");
  EXPECT_EQ(world.run(".read " + script), "2 rows affected\n2 rows affected\n");
  EXPECT_EQ(world.errors, "Error: no such table: bad (line 2 of " + script + ")\n");
  EXPECT_EQ(world.shell.exit_code(), 1);
}

TEST(Runner, a_script_may_begin_with_a_mark_and_must_be_utf8) {
  ShellWorld world(says(kWrite));
  const std::string script = world.folder.write("s.sql",
                                                "\xEF\xBB\xBF.print hello\nDELETE FROM \"na\xEF"
                                                "ve\";\n");
  EXPECT_EQ(world.run(".read " + script), "hello\n");
  EXPECT_TRUE(world.errors.starts_with("Error: the statement is not valid UTF-8")) << world.errors;
  EXPECT_TRUE(world.errors.ends_with("(line 2 of " + script + ")\n")) << world.errors;
  EXPECT_TRUE(world.server.asked().empty());
}

TEST(Runner, a_strong_read_goes_where_it_ends_with_its_connection) {
  ShellWorld world(says(kRows));
  world.run(".consistency strong\nSELECT 1;\nDELETE FROM t;");
  ASSERT_EQ(world.server.asked().size(), 2U);
  EXPECT_EQ(world.server.asked().at(0).line(), "POST /db/query?level=strong HTTP/1.1");
  EXPECT_EQ(world.server.asked().at(1).line(), "POST /db/request?level=strong HTTP/1.1");
}

TEST(Runner, bail_stops_at_the_first_error) {
  Settings settings;
  settings.bail = true;
  ShellWorld world(says(R"({"results":[{"error":"oops"}]})"), settings);
  world.run("SELECT 1;SELECT 2;\nSELECT 3;");
  EXPECT_EQ(world.server.asked().size(), 1U);
  EXPECT_EQ(world.shell.exit_code(), 1);
}

TEST(Runner, a_transaction_typed_by_hand_is_one_request) {
  ShellWorld world(says(R"({"results":[{"rows_affected":1},{"columns":["1"],"types":["integer"],)"
                        R"("values":[[1]]},{"rows_affected":2}]})"));
  EXPECT_EQ(world.run("BEGIN;\nINSERT INTO a VALUES(1);\nSELECT 1;\nDELETE FROM b;\nCOMMIT;"),
            "+---+\n| 1 |\n+---+\n| 1 |\n+---+\n3 rows affected\n");
  ASSERT_EQ(world.server.asked().size(), 1U);
  EXPECT_EQ(world.server.asked().at(0).line(), "POST /db/request?level=weak&transaction HTTP/1.1");
  EXPECT_EQ(world.server.asked().at(0).body,
            R"j(["INSERT INTO a VALUES(1)","SELECT 1","DELETE FROM b"])j");
  world.run("BEGIN; DELETE FROM a; ROLLBACK; BEGIN; COMMIT;");
  EXPECT_EQ(world.server.asked().size(), 1U);
  EXPECT_EQ(world.errors, "");
}

TEST(Runner, foreign_keys_are_switched_before_the_transaction) {
  ShellWorld world(says(R"({"results":[{},{"rows_affected":1}]})"));
  EXPECT_EQ(world.run("PRAGMA foreign_keys=OFF;\nBEGIN;DELETE FROM a;DELETE FROM b -- b\n;COMMIT;\n"
                      "DELETE FROM c;"),
            "2 statements executed\n1 row affected\n");
  ASSERT_EQ(world.server.asked().size(), 2U);
  EXPECT_EQ(world.server.asked().at(0).body,
            R"(["PRAGMA foreign_keys=OFF","BEGIN;\nDELETE FROM a;\nDELETE FROM b -- b\n;COMMIT"])");
  EXPECT_EQ(world.server.asked().at(0).line(), "POST /db/execute HTTP/1.1");
  EXPECT_EQ(world.server.asked().at(1).body, R"(["PRAGMA foreign_keys=OFF","DELETE FROM c"])");
}

TEST(Runner, a_transaction_that_fails_says_that_nothing_was_changed) {
  ShellWorld world(
      says(R"({"results":[{"rows_affected":1},{"error":"UNIQUE constraint failed"}]})"));
  EXPECT_EQ(world.run("BEGIN; INSERT INTO a VALUES(1); INSERT INTO a VALUES(1); SELECT 1; COMMIT;"),
            "");
  EXPECT_EQ(
      world.errors,
      "Error: UNIQUE constraint failed\n"
      "Error: statement 2 of 3 failed: the transaction was rolled back, nothing was changed\n");
}

TEST(Runner, no_part_of_a_transaction_is_sent_without_the_rest) {
  ShellWorld world(says(kWrite));
  for (const char* script :
       {"BEGIN; DELETE FROM a; DELETE FROM b /* caf\xe9 */ WHERE 1; COMMIT;",
        "BEGIN /* caf\xe9 */ TRANSACTION t; DELETE FROM a; ROLLBACK TRANSACTION t; END;",
        "SAVEPOINT a; DELETE FROM a; ROLLBACK TO a;", "BEGIN TRANSACTION änderung; DELETE FROM a;",
        "BEGIN; DELETE FROM a;\n.import a.csv a\nCOMMIT;"}) {
    world.run(script);
    EXPECT_NE(world.errors, "") << script;
    EXPECT_TRUE(world.server.asked().empty()) << script;
  }
}

TEST(Runner, a_savepoint_that_begins_a_transaction_ends_it) {
  ShellWorld world(says(kWrite));
  world.run(
      "SAVEPOINT a; SAVEPOINT a; RELEASE a; SAVEPOINT b; RELEASE SAVEPOINT \"A\"; DELETE FROM c;");
  ASSERT_EQ(world.server.asked().size(), 2U);
  EXPECT_EQ(world.server.asked().at(0).body,
            R"(["SAVEPOINT a","SAVEPOINT a","RELEASE a","SAVEPOINT b","RELEASE SAVEPOINT \"A\""])");
  world.run("SAVEPOINT a; SAVEPOINT b; SAVEPOINT a; ROLLBACK TO b; RELEASE a;");
  EXPECT_EQ(world.server.asked().size(), 3U);
}

TEST(Runner, a_temp_table_outside_a_transaction_is_refused) {
  ShellWorld world(says(kWrite));
  world.run("create TEMP table w(k);");
  EXPECT_TRUE(world.errors.contains("between BEGIN and COMMIT")) << world.errors;
  EXPECT_TRUE(world.server.asked().empty());
}

TEST(Runner, a_check_whose_result_is_not_shown_gets_a_warning) {
  ShellWorld world(says(R"({"results":[{},{}]})"));
  world.run("PRAGMA foreign_keys=OFF; BEGIN; DROP TABLE a; PRAGMA foreign_key_check; COMMIT;");
  EXPECT_TRUE(world.errors.starts_with("Warning: after PRAGMA foreign_keys")) << world.errors;
}

TEST(Runner, what_makes_no_transaction_is_an_error) {
  ShellWorld world(says(kWrite));
  world.run("COMMIT;");
  EXPECT_EQ(world.errors, "Error: no transaction is active; start one with BEGIN\n");
  world.run("BEGIN; BEGIN;");
  EXPECT_EQ(world.errors,
            "Error: cannot start a transaction within a transaction\n"
            "Error: the input ended before COMMIT; nothing was changed by the open transaction\n");
  EXPECT_TRUE(world.server.asked().empty());
}

TEST(Runner, what_the_node_refuses_is_said) {
  ShellWorld plain(says("the body is longer than 256 MiB\n", 413));
  plain.run("SELECT 1");
  EXPECT_EQ(plain.errors, "Error: the node returned HTTP 413: the body is longer than 256 MiB\n");
  ShellWorld whole(says(R"({"results":[],"error":"disallowed pragma"})"));
  whole.run("PRAGMA journal_mode=DELETE");
  EXPECT_EQ(whole.errors, "Error: disallowed pragma\n");
  ShellWorld odd(says("<html>"));
  odd.run("SELECT 1");
  EXPECT_NE(odd.errors.find("Error: the response is not valid JSON"), std::string::npos);
  ShellWorld gone([](const SmallServer::Asked&) { return std::string(); });
  gone.run("DELETE FROM a");
  EXPECT_NE(gone.errors.find("it may or may not take effect"), std::string::npos);
  gone.run("SELECT 1");
  EXPECT_EQ(gone.errors.find("may or may not"), std::string::npos);
}

TEST(Runner, as_rqlite_a_line_is_a_statement_and_errors_are_among_the_results) {
  Settings settings;
  settings.rqlite = true;
  ShellWorld world(says(R"({"results":[{"error":"no such table: foo"}]})"), settings);
  EXPECT_EQ(world.run("SELECT * FROM foo\nSELECT (1,\n2)\n"),
            "Error: no such table: foo\nError: no such table: foo\n");
  EXPECT_EQ(world.server.asked().size(), 2U);
  EXPECT_EQ(world.server.asked().at(1).body, R"j(["SELECT (1,\n2)"])j");
  EXPECT_EQ(world.shell.exit_code(), 0);
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
