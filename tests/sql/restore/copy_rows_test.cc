// A file in another format is converted without losing a rowid, and old entries keep their effect.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <string>
#include <vector>

#include "base/hash.h"
#include "sql/exec/connection.h"
#include "sql/restore/foreign_file.h"
#include "sql/restore/loader.h"
#include "tests/sql/support/support.h"
#include "wire/staged_file.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kEverything[] = R"(
    CREATE TABLE notes(body TEXT);
    INSERT INTO notes VALUES('old draft'), ('buy apples'), ('call Zoë'), ('pay rent');
    DELETE FROM notes WHERE body = 'old draft';
    CREATE VIRTUAL TABLE search USING fts5(body, content='notes');
    INSERT INTO search(search) VALUES('rebuild');
    CREATE VIRTUAL TABLE boxes USING rtree(id, low, high); INSERT INTO boxes VALUES(5, 1, 2);
    CREATE TABLE named("rowid" TEXT PRIMARY KEY, twice AS (length("rowid") * 2) STORED);
    INSERT INTO named(oid, "rowid") VALUES(40, 'abc');
    CREATE TABLE keyed(k PRIMARY KEY, v) WITHOUT ROWID; INSERT INTO keyed VALUES('k', x'00ff');
    CREATE TABLE counted(id INTEGER PRIMARY KEY AUTOINCREMENT, v REAL);
    INSERT INTO counted VALUES(3, 1), (90, 2); DELETE FROM counted WHERE id = 90;
    CREATE INDEX by_v ON counted(-v);
    CREATE VIEW bodies AS SELECT body FROM notes;
    CREATE TRIGGER noted AFTER INSERT ON counted BEGIN INSERT INTO notes VALUES('fired'); END;
    ANALYZE; PRAGMA user_version=7; PRAGMA application_id=-8;)";

constexpr char kSummary[] =
    "SELECT (SELECT group_concat(rowid) FROM notes) || ' ' || (SELECT body FROM search('zoe')) || "
    "' ' || (SELECT id FROM boxes WHERE low < 2) || ' ' || (SELECT oid || twice FROM named) || ' ' "
    "|| (SELECT hex(v) FROM keyed) || ' ' || (SELECT seq FROM sqlite_sequence) || ' ' || (SELECT "
    "count(*) FROM bodies) || ' ' || (SELECT stat FROM sqlite_stat1 WHERE idx='by_v') || ' ' || "
    "user_version || application_id || ' ' || integrity_check AS s FROM pragma_user_version, "
    "pragma_application_id, pragma_integrity_check";
constexpr char kExpected[] = "s [] '2,3,4 call Zoë 5 406 00FF 90 3 1 1 7-8 ok'";

std::string with_reserved_bytes() {
  initialise_sqlite();
  sqlite3* db = nullptr;
  EXPECT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
  int reserved = 32;
  sqlite3_file_control(db, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved);
  EXPECT_EQ(sqlite3_exec(db, kEverything, nullptr, nullptr, nullptr), SQLITE_OK);
  sqlite3_int64 size = 0;
  unsigned char* const bytes = sqlite3_serialize(db, "main", &size, 0);
  std::string file(reinterpret_cast<char*>(bytes), static_cast<std::size_t>(size));
  sqlite3_free(bytes);
  sqlite3_close(db);
  EXPECT_EQ(file.at(20), 32);
  return file;
}

std::vector<std::string> files_of_every_format() {
  std::vector<std::string> files = {with_reserved_bytes()};
  for (const std::string pragma : {"page_size=4096", "page_size=512", "page_size=65536",
                                   "auto_vacuum=1", "encoding='UTF-16le'", "encoding='UTF-16be'"})
    files.push_back(made_by_sqlite("PRAGMA " + pragma + ';' + kEverything));
  return files;
}

std::string load(Rig& rig, const std::string& file) {
  return rig.run({Text("file", {{"", wire::BlobBytes{file}}})}, {.kind = wire::CommandKind::load});
}

std::string load_staged(Rig& rig, const std::string& name, const std::string& file) {
  const auto bytes = static_cast<std::uint32_t>(file.size());
  rig.batch({wire::encode_staged(wire::StagedPiece{.load = name, .bytes = bytes, .packed = file})});
  const wire::StagedFile whole{.load = name, .bytes = bytes, .hash = hash64(file, 0)};
  return rig.batch({wire::encode_staged(whole)}).at(0);
}

TEST(CopyRows, a_loaded_file_keeps_its_rowids_whatever_its_format) {
  for (const std::string& file : files_of_every_format())
    for (const bool staged : {false, true}) {
      Rig rig;
      Rig replica({.seed = 5, .cache_pages = 10}, 2);
      for (Rig* each : {&rig, &replica})
        ASSERT_EQ(staged ? load_staged(*each, "a", file) : load(*each, file), "");
      EXPECT_EQ(rig.query({kSummary}), kExpected);
      EXPECT_EQ(rig.database->status().hash, replica.database->status().hash);
      EXPECT_EQ(rig.database->counted_hash().value(), rig.database->status().hash);
      EXPECT_EQ(rig.run({"INSERT INTO counted(v) VALUES(1)"}), "(91,1)");
      ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
      rig.reopen();
      EXPECT_EQ(rig.query({"SELECT rowid AS r FROM notes WHERE body='fired'"}), "r [integer] 5");
    }
}

TEST(CopyRows, an_imported_file_keeps_its_rowids_whatever_its_format) {
  for (const std::string& file : files_of_every_format()) {
    sim::SimDisk disk{Rng(1)};
    disk.put(kMainName, file);
    const Status adopted = adopt_file(disk, {});
    ASSERT_TRUE(adopted) << adopted.error().text;
    const auto database = Database::open(disk, {});
    EXPECT_EQ(disk.contents(kMainName).value_or("").at(20), 0) << "reserved bytes";
    const auto reader = database.value()->new_reader();
    EXPECT_EQ(show(*reader.value()->query(command({kSummary}, {.kind = wire::CommandKind::query}))),
              kExpected);
  }
}

TEST(CopyRows, a_file_without_tables_is_converted) {
  Rig rig;
  ASSERT_EQ(load(rig, made_by_sqlite("PRAGMA page_size=512; CREATE VIEW v AS SELECT 1 n")), "");
  rig.run({"CREATE TABLE t AS SELECT * FROM v"});
  EXPECT_EQ(rig.query({"SELECT n FROM t"}), "n [] 1");
}

TEST(CopyRows, a_truncated_file_is_refused) {
  Rig rig;
  const std::string file = made_by_sqlite(kEverything);
  const std::string stored = load(rig, file.substr(0, file.size() - 1));
  EXPECT_TRUE(stored.contains("it is truncated")) << stored;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
