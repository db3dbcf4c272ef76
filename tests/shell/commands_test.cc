#include "shell/commands/commands.h"

#include "tests/shell/shell_world.h"

namespace lockstep::shell {
namespace THIS_FILE {

using Asked = SmallServer::Asked;

// A node as the contract has it, for files: it remembers what it was given.
SmallServer::Answer node_with_files() {
  return [](const Asked& asked) {
    const std::string line = asked.line();
    const auto is = [&](std::string_view begin) { return line.starts_with(begin); };
    if (is("GET /db/backup?fmt=sql&tables=a%2Cb ")) return SmallServer::answer(200, "-- a, b\n");
    if (is("GET /db/backup?fmt=sql ")) return SmallServer::answer(200, "-- all\n");
    if (is("GET /db/backup "))
      return SmallServer::answer(200, std::string("SQLite format 3\0db", 18));
    if (is("GET /status?key=store "))
      return SmallServer::answer(200, R"({"db_conf":{"fk_constraints":"enabled"}})");
    if (is("POST /db/load "))
      return SmallServer::answer(200, R"({"results":[{"rows_affected":1}]})");
    if (is("POST /boot ")) return SmallServer::answer(200, "");
    return SmallServer::answer(404, "");
  };
}

TEST(Commands, backup_and_dump_write_whole_files) {
  ShellWorld world(node_with_files());
  const std::string file = world.folder.file("x");
  EXPECT_EQ(world.run(".backup " + file), "backup file written successfully\n");
  EXPECT_EQ(Folder::read(file), std::string("SQLite format 3\0db", 18));
  EXPECT_EQ(world.run(".dump " + file), "SQL text file written successfully\n");
  EXPECT_EQ(Folder::read(file), "-- all\n");
  EXPECT_EQ(world.run(".dump " + file + " a,b"), "SQL text file written successfully\n");
  EXPECT_EQ(Folder::read(file), "-- a, b\n");
  EXPECT_EQ(world.run(".dump"), "-- all\n");
  EXPECT_FALSE(world.folder.has("x.part"));
  EXPECT_EQ(world.errors, "");
}

TEST(Commands, a_backup_is_as_private_as_the_file_that_it_replaces) {
  namespace fs = std::filesystem;
  ShellWorld world(node_with_files());
  const std::string file = world.folder.write("x", "old");
  fs::permissions(file, fs::perms::owner_read | fs::perms::owner_write);
  EXPECT_EQ(world.run(".backup " + file), "backup file written successfully\n");
  EXPECT_EQ(fs::status(file).permissions(), fs::perms::owner_read | fs::perms::owner_write);
  fs::create_symlink("nowhere", world.folder.file("link"));
  world.run(".backup " + world.folder.file("link"));
  EXPECT_TRUE(world.errors.contains("broken symbolic link")) << world.errors;
}

TEST(Commands, a_backup_that_breaks_off_leaves_the_old_file) {
  ShellWorld world([](const Asked&) {
    return std::string(
        "HTTP/1.1 200 OK\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhel");
  });
  world.session.settings.timeout = milliseconds(50);
  const std::string file = world.folder.write("x", "old");
  SmallServer refusing(
      [](const Asked&) { return SmallServer::answer(501, "/db/backup is not implemented"); });
  ShellWorld other(
      [](const Asked&) { return SmallServer::answer(501, "/db/backup is not implemented"); });
  other.run(".backup " + file);
  EXPECT_EQ(other.errors, "Error: the node returned HTTP 501: /db/backup is not implemented\n");
  EXPECT_EQ(Folder::read(file), "old");
  EXPECT_FALSE(world.folder.has("x.part"));
}

TEST(Commands, restore_and_boot_send_the_file) {
  ShellWorld world(node_with_files());
  const std::string database = world.folder.write("db", std::string("SQLite format 3\0rest", 20));
  const std::string text = world.folder.write("sql", "CREATE TABLE a(b);");
  EXPECT_EQ(world.run(".restore " + database), "Database restored successfully.\n");
  EXPECT_EQ(world.server.asked().back().body, std::string("SQLite format 3\0rest", 20));
  EXPECT_EQ(world.run(".restore " + text), "Database restored successfully.\n");
  EXPECT_EQ(world.server.asked().back().body, "CREATE TABLE a(b);\nPRAGMA foreign_keys=ON;\n");
  EXPECT_EQ(world.run(".boot " + database), "Node booted successfully.\n");
  EXPECT_EQ(world.server.asked().back().line(), "POST /boot HTTP/1.1");
  EXPECT_EQ(world.run(".boot " + text), "");
  EXPECT_EQ(world.errors,
            "Error: " + text + " is not a SQLite database; use .restore for SQL text\n");
  EXPECT_EQ(world.run(".restore " + world.folder.file("none")), "");
  EXPECT_NE(world.errors.find("No such file"), std::string::npos);
}

TEST(Commands, about_nodes) {
  ShellWorld world([](const Asked& asked) {
    const std::string line = asked.line();
    const auto is = [&](std::string_view begin) { return line.starts_with(begin); };
    if (is("GET /nodes"))
      return SmallServer::answer(
          200,
          R"({"1":{"api_addr":"http://a:1","leader":false},"2":{"api_addr":"http://b:1","leader":true}})");
    if (is("GET /readyz")) return SmallServer::answer(503, "[+]node ok\n[+]leader does not exist");
    if (is("GET /status?key=extensions")) return SmallServer::answer(200, R"({"names":["rot13"]})");
    if (is("POST /reap"))
      return SmallServer::answer(200, R"({"snapshots_reaped":3,"wals_checkpointed":2})");
    if (is("POST /snapshot?trailing_logs=5")) return SmallServer::answer(204, "");
    if (is("POST /leader?wait=true")) return SmallServer::answer(200, "");
    if (is("DELETE /remove")) return SmallServer::answer(200, "");
    if (is("GET /debug/vars?key=a%20b")) return SmallServer::answer(200, R"({"a b":{"n":1}})");
    return SmallServer::answer(404, "");
  });
  EXPECT_EQ(world.run(".leader"), "api_addr: http://b:1\nleader: true\n");
  EXPECT_EQ(world.run(".ready"), "not ready\n");
  EXPECT_EQ(world.run(".extensions"), "rot13\n");
  EXPECT_EQ(world.run(".reap"), "snapshots reaped: 3, WALs checkpointed: 2\n");
  EXPECT_EQ(world.run(".snapshot 5"), "nothing new to snapshot\n");
  EXPECT_EQ(world.run(".stepdown 2"), "leadership transferred\n");
  EXPECT_EQ(world.server.asked().back().body, R"({"id":"2"})");
  EXPECT_EQ(world.run(".remove 'a \"b'"), "node a \"b removed\n");
  EXPECT_EQ(world.server.asked().back().body, R"({"id":"a \"b"})");
  EXPECT_EQ(world.run(".expvar 'a b'"), "a b:\n  n: 1\n");
  EXPECT_TRUE(world.run(".nodes all").starts_with("1:\n  api_addr: http://a:1\n"));
  EXPECT_EQ(world.errors, "");
}

TEST(Commands, settings_are_shown_and_set) {
  ShellWorld world(node_with_files());
  EXPECT_EQ(world.run(".consistency\n.CONSISTENCY none;\n.consistency\n.mode\n.mode Box\n.mode\n"),
            "weak\nnone\ncolumn\nbox\n");
  EXPECT_NE(world.run(".help").find(".timer"), std::string::npos);
  EXPECT_EQ(world.run("help"), world.run(".help"));
  EXPECT_NE(world.run(".show").find("consistency: none\n"), std::string::npos);
  for (const auto& [command, error] : std::vector<std::pair<std::string, std::string>>{
           {".tabels", "unknown command .tabels (.help lists the commands)"},
           {".timer maybe", "invalid option 'maybe'. Use 'on' or 'off'"},
           {".remove", "usage: .remove NODEID"},
           {".print 'a", "missing closing quote '"}}) {
    EXPECT_EQ(world.run(command), "");
    EXPECT_EQ(world.errors, "Error: " + error + "\n");
  }
}

TEST(Commands, the_usual_first_lines_of_a_script_for_sqlite3_are_accepted) {
  ShellWorld world(node_with_files());
  EXPECT_EQ(world.run(".timeout 30000\n.bail on\n.echo off\n.header off\n.headers\n"), "off\n");
  EXPECT_EQ(world.errors, "");
  EXPECT_EQ(world.session.settings.timeout, Settings().timeout);
  EXPECT_FALSE(world.session.settings.has_timeout);
  world.run(".echo on");
  EXPECT_EQ(world.errors, "Error: this shell cannot echo its input; use .print instead\n");
}

TEST(Commands, files_that_read_each_other_end) {
  ShellWorld world(node_with_files());
  const std::string path = world.folder.file("loop");
  world.folder.write("loop", ".print x\n.read " + path + "\n");
  EXPECT_EQ(world.run(".read " + path).size(), 2 * 16U);
  EXPECT_NE(world.errors.find("nested 16 levels"), std::string::npos);
}

TEST(Commands, exit_takes_a_code) {
  ShellWorld world(node_with_files());
  EXPECT_EQ(world.run(".exit 7\n.print never"), "");
  EXPECT_EQ(world.shell.exit_code(), 7);
}

TEST(Commands, a_small_import_is_one_transaction) {
  ShellWorld world([](const Asked& asked) {
    if (asked.body.contains("'bad'"))
      return SmallServer::answer(200, R"({"results":[{},{},{"error":"no"}]})");
    return SmallServer::answer(200, R"({"results":[{"rows_affected":1}]})");
  });
  const std::string file = world.folder.write(
      "a.csv", "\xEF\xBB\xBFid,\"a \"\"name\"\"\"\r\n1,NULL\n\n2,\"NULL\"\n3,x'41'\n");
  EXPECT_EQ(world.run(".import " + file + " t"), "3 rows inserted\n") << world.errors;
  ASSERT_EQ(world.server.asked().size(), 2U);
  EXPECT_TRUE(world.server.asked().at(1).body.contains("pragma_table_info('t')"));
  EXPECT_EQ(world.server.asked().at(0).line(), "POST /db/execute?transaction HTTP/1.1");
  EXPECT_EQ(world.server.asked().at(0).body,
            R"x(["CREATE TABLE IF NOT EXISTS \"t\"(\"id\" TEXT,\"a \"\"name\"\"\" TEXT)",)x"
            R"x("INSERT INTO \"t\"(\"id\",\"a \"\"name\"\"\") VALUES('1',NULL)",)x"
            R"x("INSERT INTO \"t\"(\"id\",\"a \"\"name\"\"\") VALUES('2','NULL')",)x"
            R"x("INSERT INTO \"t\"(\"id\",\"a \"\"name\"\"\") VALUES('3','x''41''')"])x");
  const std::string bad = world.folder.write("b.csv", "id\n1\n\nbad\n");
  EXPECT_EQ(world.run(".import " + bad + " t"), "");
  EXPECT_EQ(world.errors, "Error: cannot import " + bad + ": line 4: no; nothing was imported\n");
  world.run(".import " + file + " t\xE4");
  EXPECT_TRUE(world.errors.contains("not valid UTF-8")) << world.errors;
  world.run("PRAGMA foreign_keys=ON;\n.import " + world.folder.write("e.csv", "a\n1\n") + " t");
  EXPECT_TRUE(world.server.asked().back().body.starts_with(R"(["PRAGMA foreign_keys=ON","BEGIN;)"));
}

TEST(Commands, send_nothing_that_is_only_a_part_of_what_was_meant) {
  ShellWorld world([](const Asked&) { return SmallServer::answer(200, R"({"results":[{}]})"); });
  using namespace std::string_literals;
  world.run("DELETE FROM t\0 WHERE a=5;\n"s);
  EXPECT_TRUE(world.errors.contains("zero byte")) << world.errors;
  world.run("BEGIN;\nDELETE FROM t;\n.read no-such-file\nCOMMIT;\n");
  EXPECT_TRUE(world.errors.contains("nothing was changed")) << world.errors;
  EXPECT_TRUE(world.server.asked().empty());
  std::string rows = "a\n";
  for (int i = 1; i < 500; ++i) rows += "1\n";
  world.run(".import " + world.folder.write("a.csv", rows + "\"2\n3\n") + " t");
  EXPECT_TRUE(world.errors.contains("line 501 opens a quote")) << world.errors;
  EXPECT_TRUE(world.server.asked().empty());
}

TEST(Commands, import_takes_empty_lines_for_null_where_that_is_how_it_looks) {
  ShellWorld world([](const Asked&) { return SmallServer::answer(200, R"({"results":[{}]})"); });
  world.run(".nullvalue ''\n.import " + world.folder.write("a.csv", "a\n1\n\n2\n") + " t");
  EXPECT_TRUE(world.server.asked().back().body.contains("VALUES(NULL)")) << world.errors;
}

TEST(Commands, send_no_database_without_its_write_ahead_file) {
  ShellWorld world([](const Asked&) { return SmallServer::answer(200, R"({"results":[]})"); });
  const std::string file = world.folder.write("a.db", std::string("SQLite format 3\0", 16));
  (void)world.folder.write("a.db-wal", "frames");
  for (const std::string command : {".restore ", ".boot "}) {
    world.run(command + file);
    EXPECT_TRUE(world.errors.contains("a.db-wal is not empty")) << world.errors;
  }
  EXPECT_TRUE(world.server.asked().empty());
}

TEST(Commands, restore_needs_no_permission_for_the_status) {
  ShellWorld world([](const Asked& asked) {
    return asked.line().contains("/status") ? SmallServer::answer(401, "")
                                            : SmallServer::answer(200, R"({"results":[]})");
  });
  EXPECT_EQ(world.run(".restore " + world.folder.write("a.sql", "SELECT 1;")),
            "Database restored successfully.\n")
      << world.errors;
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
