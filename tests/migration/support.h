// What the migration tests share: folders of rqlite in memory, from samples that rqlite wrote
// (tests/data/migration) or made by hand, and a look at the rows of what became of them.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "migration/convert.h"
#include "migration/source.h"
#include "sim/machine/disk/disk.h"
#include "sql/result.h"

namespace lockstep::migration::test {

class MemorySource final : public Source {
 public:
  Result<std::vector<std::string>> list(const std::string& folder) override;
  Result<std::unique_ptr<env::File>> open(const std::string& path) override;
  // Gives every file below one path the same place below another one.
  void move(const std::string& from, const std::string& to);

  std::map<std::string, std::string> files;  // by path
};

// A folder of tests/data/migration.
MemorySource sample(const std::string& name);
// A directory of $LOCKSTEP_EXTERNAL_DATA/rqlite-folders; without files if it is not available.
MemorySource external_sample(const std::string& name);

// An entry of rqlite's log.
struct Entry {
  std::uint64_t index = 0;
  std::string data;
  std::uint64_t type = 0;  // hashicorp/raft: 0 command, 1 noop, 5 configuration
  std::uint32_t unix_seconds = 0;
};
// raft.db with these.
std::string bolt_file(const std::vector<Entry>& entries);
// The data of an entry that executes these texts; a compressed one, or one of /db/request.
struct Form {
  bool transaction = false;
  bool request = false;
  bool returns_rows = false;
  std::uint64_t timeout_ns = 0;
};
std::string execute(const std::vector<std::string>& texts, Form form = {});
// That loads a file.
std::string load(std::string_view file);
// An entry with one chunk of a file, as rqlite 8 writes it. Chunks are numbered from 1.
std::string load_chunk(std::uint64_t sequence, std::string_view bytes, bool is_last);

std::string gzipped(std::string_view bytes);

// Everything but the last word of a conversion is the disk's.
Result<Report> converted(MemorySource& source, sim::SimDisk& disk, Options options = {});
// What a query gives in a folder that was made: values of a row apart by '|', rows by ' '.
std::string rows(sim::SimDisk& disk, const std::string& sql);

}  // namespace lockstep::migration::test
