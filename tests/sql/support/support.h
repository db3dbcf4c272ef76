// What the tests of sql/ share: commands in one line, results as one line of text, and a database
// on a simulated disk.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/machine/disk/disk.h"
#include "sql/database.h"
#include "sql/local_writer.h"
#include "wire/command.h"

namespace lockstep::sql {

struct Param {
  std::string name;
  wire::Value value;
};

struct Text {
  Text(const char* text) : sql(text) {}             // NOLINT: a statement is mostly its text
  Text(std::string text) : sql(std::move(text)) {}  // NOLINT
  Text(std::string text, std::vector<Param> values)
      : sql(std::move(text)), parameters(std::move(values)) {}
  std::string sql;
  std::vector<Param> parameters;
};

struct Options {
  wire::CommandKind kind = wire::CommandKind::execute;
  bool transaction = false;
  bool no_parse = false;
  Duration timeout{};
  std::int64_t stamp = 1'700'000'000'000;
  std::uint64_t seed = 7;
  std::optional<bool> foreign_keys = {};
  wire::Room room = {};
  std::string key = {};
};

std::string command(const std::vector<Text>& texts, const Options& options = {});

// One line: counters "(id,rows)", rows "a,b [integer,text] 1,'x' / 2,null", nothing "{}", an error
// "!text" ("?!text" where rows were wanted); statements joined by "; ". A request-level error:
// "error: text".
std::string show(const CommandResult& result);
std::uint64_t hash_of(const CommandResult& result);

// A database file that SQLite makes by itself.
std::string made_by_sqlite(const std::string& sql);

// A database on a disk of its own.
class Rig {
 public:
  explicit Rig(DatabaseOptions options = {}, std::uint64_t disk_seed = 1);
  // Executes and applies one command, and shows the result. A local failure is "failed: text".
  std::string run(const std::vector<Text>& texts, const Options& options = {});
  std::string request(const std::vector<Text>& texts, Options options = {});
  std::string query(const std::vector<Text>& texts, Options options = {});
  bool is_read_only(const std::vector<Text>& texts);
  // Executes and applies the commands in as few batches as the executor allows.
  std::vector<std::string> batch(const std::vector<std::string>& commands);
  // Applies entries that another database produced, and replaces `writer`.
  Status apply(std::span<const raft::Entry> entries);
  // Destroys the writer, the reader and the database, in that order.
  void close();
  // Closes and opens the database at its durable point.
  void reopen();
  std::uint64_t content();

  sim::SimDisk disk;
  DatabaseOptions options;
  std::unique_ptr<Database> database;
  std::unique_ptr<Reader> reader;
  std::unique_ptr<LocalWriter> writer;
  // If `keeps_log` is set, every entry that `writer` applies is appended to `log`.
  bool keeps_log = false;
  std::vector<raft::Entry> log;

 private:
  void new_writer();
};

// Applies all entries, in as many calls as Database::apply() needs.
Status apply_all(Database& database, std::span<const raft::Entry> entries);

// An entry of term 1: a page entry, or a no-op if the payload is empty.
raft::Entry entry(std::uint64_t index, std::string payload);

}  // namespace lockstep::sql
