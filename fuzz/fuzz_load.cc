// A file to load, whatever its header and pages say, is refused and changes nothing, or is taken;
// and then no statement ends the node, and it opens again.
//
// Bytes by chance would never be a database, so the input damages a sound one: byte 0 says which,
// and each four that follow a page, a place in it that means something (two bytes), and its value.
// How many files were taken is said at the end.
#include <sqlite3.h>

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "base/check.h"
#include "fuzz/sql_replica.h"
#include "sql/exec/own_tables.h"
#include "wire/command.h"

namespace {

using namespace lockstep;

constexpr std::size_t kPageBytes = 4096;
constexpr std::size_t kChangesMax = 8;
constexpr int kCachePages = 100;

struct SoundFile {
  std::string bytes;
  std::vector<std::vector<std::size_t>>
      places;  // by page: its head, and what is no zero or near one that is not
};

SoundFile made_by(const std::string& sql) {
  sqlite3* db = nullptr;
  CHECK(sqlite3_open(":memory:", &db) == SQLITE_OK);
  CHECK(sqlite3_exec(db, sql.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK);
  sqlite3_int64 size = 0;
  unsigned char* const bytes = sqlite3_serialize(db, "main", &size, 0);
  SoundFile file{.bytes = std::string(bytes, bytes + size), .places = {}};
  sqlite3_free(bytes);
  sqlite3_close(db);
  file.places.resize((file.bytes.size() + kPageBytes - 1) / kPageBytes);
  for (std::size_t at = 0; at < file.bytes.size(); ++at) {
    const bool in_head = at < 112 || at % kPageBytes < 12;
    if (in_head || file.bytes.substr(at - 1, 4).find_first_not_of('\0') != std::string::npos)
      file.places[at / kPageBytes].push_back(at);
  }
  return file;
}

std::vector<SoundFile> sound_files() {
  const std::string rows =
      "CREATE TABLE t(a UNIQUE, b); INSERT INTO t VALUES(1,'x'),(2.5,NULL),('y',x'07'); ";
  const std::string unused =
      "INSERT INTO t VALUES(4,zeroblob(3000)),(5,zeroblob(7000)),(6,zeroblob(9000)); "
      "DELETE FROM t WHERE a IN (1,6)";
  return {
      made_by(rows),
      made_by(rows + unused),
      made_by("PRAGMA auto_vacuum=2; " + rows + unused),
      made_by(
          rows +
          "CREATE TABLE u(a PRIMARY KEY REFERENCES t(a), b AS (a+1)) WITHOUT ROWID; "
          "CREATE TABLE s(i INTEGER PRIMARY KEY AUTOINCREMENT); CREATE VIEW v AS SELECT a FROM t; "
          "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO s VALUES(NULL); END; "
          "INSERT INTO t VALUES(7,7); INSERT INTO u VALUES(1); ANALYZE"),
      made_by("CREATE VIRTUAL TABLE t USING fts5(a,b); INSERT INTO t VALUES('one two','three')"),
      made_by(rows + "PRAGMA writable_schema=1; " + sql::kCreateKeys + ';' + sql::kCreatePieces +
              "; INSERT INTO sqlite_lockstep_keys(hash,key,request,stamp,entry,answer) "
              "VALUES(5,x'6b',6,7,8,x'01')"
              "; INSERT INTO sqlite_lockstep_load(at,load,bytes,stamp,packed) "
              "VALUES(0,'l',9,2,x'03')"),
      made_by("PRAGMA page_size=512; " + rows + unused),
      made_by("PRAGMA page_size=8192; PRAGMA auto_vacuum=1; " + rows + unused)};
}

std::string load_of(std::string_view file) {
  wire::CommandWriter writer(wire::CommandKind::load, false, false, {});
  writer.statement("file");
  writer.parameter("", wire::BlobBytes{file});
  return writer.take();
}

void use(fuzz::Replica& replica) {
  for (const char* sql :
       {"INSERT INTO t VALUES(9,zeroblob(9000))", "UPDATE t SET a=a||'z'",
        "CREATE TABLE n AS SELECT * FROM t", "DELETE FROM t WHERE rowid<3", "DROP TABLE t"}) {
    wire::CommandWriter writer(wire::CommandKind::execute, false, false, {});
    writer.key(sql);
    writer.statement(sql);
    replica.execute({writer.take()});
  }
  replica.reopen();
}

std::uint64_t taken = 0;

}  // namespace

extern "C" int LLVMFuzzerInitialize(int*, char***) {
  std::atexit([] { std::fprintf(stderr, "stat::told_taken: %" PRIu64 "\n", taken); });
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 5) return 0;
  // Empty before each input, so that one alone shows what it has found.
  static auto& replica = *new std::optional<fuzz::Replica>(kCachePages);
  static const std::vector<SoundFile> files = sound_files();
  const SoundFile& sound = files[data[0] % files.size()];
  std::string file = sound.bytes;
  for (std::size_t i = 0; i < std::min((size - 1) / 4, kChangesMax); ++i) {
    const std::uint8_t* const change = data + 1 + 4 * i;
    const std::vector<std::size_t>& places = sound.places[change[0] % sound.places.size()];
    file[places[(change[1] + 256u * change[2]) % places.size()]] = static_cast<char>(change[3]);
  }
  const std::uint64_t before = replica->hash();
  const std::string answer = replica->execute({load_of(file)}).at(0);
  if (!answer.empty()) {
    CHECK(answer.starts_with("error: cannot load the file: ") && replica->hash() == before);
    return 0;
  }
  ++taken;
  use(*replica);
  replica.emplace(kCachePages);
  return 0;
}
