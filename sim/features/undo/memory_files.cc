#include "sim/features/undo/memory_files.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include "base/check.h"
#include "sim/oracles/sqlite_file.h"

namespace lockstep::sim {

MemoryFiles::MemoryFiles() : usual_(sqlite3_vfs_find(nullptr)) {
  CHECK(sqlite3_vfs_register(sqlite3_vfs_find("memdb"), 1) == SQLITE_OK);
}

MemoryFiles::~MemoryFiles() {
  for (sqlite3* const db : open_) sqlite3_close(db);
  sqlite3_vfs_register(usual_, 1);
}

std::string MemoryFiles::add(const std::string& bytes) {
  std::string path = fmt::format("/undo-{}", open_.size());
  sqlite3*& db = open_.emplace_back();
  CHECK(sqlite3_open(path.c_str(), &db) == SQLITE_OK);
  SqliteFile source(bytes);
  sqlite3_backup* const copy = sqlite3_backup_init(db, "main", source.handle(), "main");
  CHECK(copy != nullptr && sqlite3_backup_step(copy, -1) == SQLITE_DONE);
  sqlite3_backup_finish(copy);
  const std::string version =
      "PRAGMA schema_version=" + source.rows("PRAGMA schema_version").at(0).at(0);
  CHECK(sqlite3_exec(db, version.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK);
  return path;
}

std::string MemoryFiles::read(const std::string& path) {
  sqlite3* db = nullptr;
  CHECK(sqlite3_open(path.c_str(), &db) == SQLITE_OK);
  sqlite3_int64 size = 0;
  void* const content = sqlite3_serialize(db, "main", &size, 0);
  CHECK(content != nullptr);
  std::string bytes(static_cast<const char*>(content), static_cast<std::size_t>(size));
  sqlite3_free(content);
  sqlite3_close(db);
  return bytes;
}

}  // namespace lockstep::sim
