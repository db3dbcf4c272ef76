// Somebody else's SQLite, in the shape of its own VFS, opens the database file of a node: while the
// node runs it is told that the file is locked, and changes nothing. (Locks of ours conflict with
// its locks in one process as they do between two.)
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <filesystem>
#include <string>

#include "host/disk/posix_disk.h"
#include "sql/database.h"
#include "sql/local_writer.h"
#include "tests/host/support/world.h"
#include "wire/command.h"

namespace lockstep::host {
namespace THIS_FILE {

class ForeignConnection {
 public:
  explicit ForeignConnection(const std::string& path) {
    EXPECT_EQ(sqlite3_open_v2(path.c_str(), &db_, SQLITE_OPEN_READWRITE, "unix"), SQLITE_OK);
  }
  ~ForeignConnection() { sqlite3_close(db_); }
  ForeignConnection(const ForeignConnection&) = delete;
  ForeignConnection& operator=(const ForeignConnection&) = delete;
  int run(const char* sql) { return sqlite3_exec(db_, sql, nullptr, nullptr, nullptr); }

 private:
  sqlite3* db_ = nullptr;
};

class ForeignSqlite : public testing::Test {
 protected:
  void SetUp() override { disk_ = std::move(*open_data_folder(folder_.path())); }

  Status open() {
    TRY_ASSIGN(database_, sql::Database::open(*disk_, {.seed = ++seed_}));
    return {};
  }
  void execute(const std::string& text) {
    wire::CommandWriter writer(wire::CommandKind::execute, false, false, Duration{});
    writer.statement(text);
    const auto written = sql::LocalWriter(*database_).write(writer.take());
    ASSERT_TRUE(written) << written.error().text;
    ASSERT_FALSE(sql::failed(written->statements.at(0)));
  }
  void fill() {
    execute("CREATE TABLE t(x)");
    for (int i = 0; i < 10; ++i) execute("INSERT INTO t VALUES(1)");
  }
  std::string rows() {
    wire::CommandWriter writer(wire::CommandKind::query, false, false, Duration{});
    writer.statement("SELECT count(*) FROM t");
    auto reader = database_->new_reader();
    if (!reader) return reader.error().text;
    const auto result = (*reader)->query(writer.take());
    if (!result) return result.error().text;
    const auto* found = std::get_if<sql::Rows>(&result->statements.at(0).outcome);
    return found == nullptr ? "no rows"
                            : std::to_string(std::get<std::int64_t>(found->cells.at(0)));
  }
  [[nodiscard]] std::string path(const char* name) const { return folder_.path() + "/" + name; }
  [[nodiscard]] std::string bytes_of(const char* name) {
    auto file = disk_->open(name, env::OpenMode::existing);
    if (!file) return file.error().text;
    std::string bytes(*(*file)->size(), '\0');
    EXPECT_TRUE(env::read_exactly(**file, 0, bytes));
    return bytes;
  }
  // Whoever reads, writes, or copies the write-ahead file back is refused, and has left no trace.
  void expect_locked() {
    const std::string main = bytes_of("db.sqlite");
    const std::string wal = bytes_of("db.sqlite-wal");
    {
      ForeignConnection foreign(path("db.sqlite"));
      EXPECT_EQ(foreign.run("SELECT count(*) FROM t"), SQLITE_BUSY);
      EXPECT_EQ(foreign.run("INSERT INTO t VALUES(2)"), SQLITE_BUSY);
      EXPECT_EQ(foreign.run("PRAGMA wal_checkpoint(TRUNCATE)"), SQLITE_BUSY);
      EXPECT_EQ(foreign.run("PRAGMA journal_mode=DELETE"), SQLITE_BUSY);
    }
    EXPECT_TRUE(bytes_of("db.sqlite") == main);
    EXPECT_TRUE(bytes_of("db.sqlite-wal") == wal);
  }

  TemporaryFolder folder_;
  std::uint64_t seed_ = 0;
  std::unique_ptr<PosixDisk> disk_;
  std::unique_ptr<sql::Database> database_;
};

TEST_F(ForeignSqlite, finds_a_running_nodes_database_locked) {
  ASSERT_TRUE(open());
  expect_locked();
  fill();
  expect_locked();
  ASSERT_TRUE(database_->durable_point());
  expect_locked();
  execute("INSERT INTO t VALUES(1)");
  ASSERT_TRUE(database_->durable_point());
  database_.reset();
  expect_locked();  // between two lives of a node
  ASSERT_TRUE(open());
  EXPECT_EQ(rows(), "11");
  ASSERT_TRUE(database_->checkpoint(sql::Checkpoint::restart_wal));
  expect_locked();
}

// While a node is stopped nothing keeps others out.
TEST_F(ForeignSqlite, holds_up_a_start_as_long_as_it_has_the_database_open) {
  ASSERT_TRUE(open());
  fill();
  ASSERT_TRUE(database_->checkpoint(sql::Checkpoint::restart_wal));
  database_.reset();
  disk_.reset();
  disk_ = std::move(*open_data_folder(folder_.path()));
  {
    ForeignConnection foreign(path("db.sqlite"));
    EXPECT_EQ(foreign.run("SELECT count(*) FROM t"), SQLITE_OK);
    const Status opened = open();
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, Errc::busy);
    EXPECT_TRUE(opened.error().text.contains("db.sqlite is open in another process"))
        << opened.error().text;
  }
  // It has deleted the empty write-ahead file.
  EXPECT_FALSE(std::filesystem::exists(path("db.sqlite-wal")));
  const Status opened = open();
  ASSERT_TRUE(opened) << opened.error().text;
  EXPECT_EQ(rows(), "10");
  expect_locked();
}

TEST_F(ForeignSqlite, finds_an_image_locked_that_became_the_database) {
  ASSERT_TRUE(open());
  fill();
  const auto label = database_->pin_image();
  ASSERT_TRUE(label);
  for (const auto& [part, name, bytes] :
       {std::tuple(sql::ImagePart::main, sql::kStagedMain, label->main_bytes),
        std::tuple(sql::ImagePart::wal, sql::kStagedWal, label->wal_bytes)}) {
    const auto content = database_->read_image(part, 0, bytes);
    ASSERT_TRUE(content);
    ASSERT_TRUE((*disk_->open(name, env::OpenMode::create))->write(0, *content));
  }
  database_->unpin_image();
  ASSERT_TRUE(sql::install_image(*disk_, *label, {}));
  database_.reset();
  ASSERT_TRUE(open());
  EXPECT_FALSE(std::filesystem::exists(path(sql::kStagedMain)));
  EXPECT_EQ(rows(), "10");
  expect_locked();
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
