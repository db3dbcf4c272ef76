#include "shell/session/restore.h"

#include <fcntl.h>

#include "tests/shell/shell_world.h"

namespace lockstep::shell {
namespace THIS_FILE {

using namespace std::string_literals;
namespace fs = std::filesystem;

std::string database_bytes() {
  return "SQLite format 3\0new"s;
}

std::string accept_all(const SmallServer::Asked& asked) {
  const bool is_backup = asked.line().contains("/db/backup");
  return SmallServer::answer(200, is_backup ? database_bytes() : R"({"settings":{},"results":[]})");
}

TEST(Restore, side_files_are_found_through_symbolic_links) {
  for (const std::string side : {"a.db-journal", "a.db-wal"}) {
    ShellWorld world(accept_all);
    world.folder.write("a.db", database_bytes());
    world.folder.write(side, "pages");
    fs::create_symlink("a.db", world.folder.file("first"));
    fs::create_symlink("first", world.folder.file("second"));
    for (const std::string command : {".restore ", ".boot "}) {
      world.run(command + world.folder.file("second"));
      EXPECT_TRUE(world.errors.contains(side + " is not empty")) << world.errors;
    }
    EXPECT_TRUE(world.server.asked().empty());
  }
}

TEST(Restore, finished_side_files_are_no_obstacle) {
  ShellWorld world(accept_all);
  world.folder.write("a.db-journal", std::string(512, '\0') + "old pages");
  world.folder.write("a.db-wal", "");
  world.folder.write("a.db-shm", "index");
  world.run(".restore " + world.folder.write("a.db", database_bytes()));
  EXPECT_EQ(world.errors, "");
  EXPECT_EQ(world.server.asked().at(0).body, database_bytes());
}

TEST(Restore, text_that_would_restore_nothing_or_garbage_is_not_sent) {
  ShellWorld world(accept_all);
  for (const auto& [text, cause] : std::vector<std::pair<std::string, std::string>>{
           {"", "is empty"},
           {"\xEF\xBB\xBF", "is empty"},
           {"-- nothing\nPRAGMA foreign_keys=OFF;\n", "no SQL statements"},
           {"BEGIN;\nCREATE TABLE t(a);\nROLLBACK; -- due to errors\n", "ends with ROLLBACK"},
           {"\nBEGIN;\nCREATE TABLE t(a);\n", "begins on line 2 has no COMMIT"},
           {"SELECT 1;\nSELECT 'Zo\xEB';", "line 2 is not valid UTF-8"},
           {"S\0E\0"s, "zero byte"},
           {"\x1F\x8B\x08", "gzip data is truncated"},
       }) {
    EXPECT_EQ(world.run(".restore " + world.folder.write("a.sql", text)), "");
    EXPECT_TRUE(world.errors.contains(cause)) << world.errors;
  }
  EXPECT_TRUE(world.server.asked().empty());
}

TEST(Restore, a_node_that_ignores_replace_is_reported) {
  ShellWorld world([](const auto&) { return SmallServer::answer(200, R"({"results":[{}]})"); });
  EXPECT_EQ(world.run(".restore --replace " + world.folder.write("a.sql", "CREATE TABLE t(a);")),
            "");
  EXPECT_EQ(world.server.asked().at(0).line(), "POST /db/load?replace HTTP/1.1");
  EXPECT_TRUE(world.errors.contains("does not support --replace")) << world.errors;
}

TEST(Read, a_dump_that_rolls_back_is_an_error) {
  ShellWorld world(accept_all);
  world.run("BEGIN TRANSACTION;\r\nCREATE TABLE t(a);\r\nROLLBACK; -- due to errors\r\n");
  EXPECT_TRUE(world.errors.contains("ends with ROLLBACK")) << world.errors;
  EXPECT_EQ(world.shell.exit_code(), 1);
}

TEST(Read, lines_may_end_with_a_carriage_return) {
  ShellWorld world(accept_all);
  world.run(".read " + world.folder.write("a.sql", "-- comment\rDELETE FROM a;\r"));
  EXPECT_EQ(world.server.asked().at(0).body, R"(["DELETE FROM a"])");
}

TEST(Read, a_statement_that_a_read_error_cuts_off_is_not_run) {
  ShellWorld world(accept_all);
  std::string bytes = "\xFF\xFE";
  for (const char c : "DELETE FROM a\n"s) bytes += {c, '\0'};
  world.run(".read " + world.folder.write("a.sql", bytes + 'W'));
  EXPECT_TRUE(world.errors.contains("ends inside a character")) << world.errors;
  EXPECT_TRUE(world.server.asked().empty());
}

TEST(Backup, every_writer_removes_the_side_files_of_a_database_that_it_replaces) {
  for (const std::string command : {".backup ", ".dump ", ".output "}) {
    ShellWorld world(accept_all);
    world.folder.write("a.db", "SQLite format 3\0old"s);
    fs::create_symlink("a.db", world.folder.file("link"));
    const auto sides = {"a.db-journal", "a.db-wal", "a.db-shm", "link-wal"};
    for (const char* side : sides) world.folder.write(side, "stale");
    world.run(command + world.folder.file("link"));
    EXPECT_EQ(world.errors, "");
    for (const char* side : sides) EXPECT_FALSE(world.folder.has(side)) << command << side;
  }
}

TEST(Backup, a_failure_keeps_the_side_files_and_text_output_keeps_similar_names) {
  ShellWorld world([](const auto&) { return SmallServer::answer(503, "no leader"); });
  world.folder.write("a.db-wal", "frames");
  world.run(".backup " + world.folder.write("a.db", database_bytes()));
  EXPECT_EQ(Folder::read(world.folder.file("a.db-wal")), "frames");
  world.folder.write("notes-journal", "diary");
  world.run(".output " + world.folder.write("notes", "text"));
  EXPECT_TRUE(world.folder.has("notes-journal"));
}

TEST(Backup, a_database_in_use_is_not_replaced) {
  ShellWorld world(accept_all);
  const std::string path = world.folder.write("a.db", "SQLite format 3\0old"s);
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  struct flock shared{};
  shared.l_type = F_RDLCK;
  shared.l_start = 0x40000002;
  shared.l_len = 510;
  ASSERT_EQ(::fcntl(descriptor, F_OFD_SETLK, &shared), 0);
  world.run(".backup " + path);
  ::close(descriptor);
  EXPECT_TRUE(world.errors.contains("has this database open")) << world.errors;
  EXPECT_TRUE(Folder::read(path).ends_with("old"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
