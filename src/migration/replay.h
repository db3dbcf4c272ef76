// Replay: carries out what an rqlite node's log says, by the code that executes our own writes
// (sql/local_writer.h), which follows rqlite's rules. Whatever may have had another effect there is
// a doubt, and is told.
//
// rqlite writes down what random() and the time gave, but not everywhere: CURRENT_TIMESTAMP is
// worked out by each of its nodes for itself. Here it is when the leader had the entry.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/rqlite_command.h"
#include "migration/rqlite_log.h"
#include "sql/database.h"
#include "sql/local_writer.h"

namespace lockstep::migration {

struct Doubts {
  static constexpr std::size_t kToldMax = 10;
  std::vector<std::string> told;  // the first of them
  std::uint64_t count = 0;
  void add(std::string doubt);
};

class Replay {
 public:
  // All outlive it. `asked_chance`: what the database was opened with
  // (DatabaseOptions::asked_chance). `same_sqlite`: rqlite ran the version that this build has.
  Replay(sql::Database& database, bool& asked_chance, bool foreign_keys, bool same_sqlite,
         Doubts& doubts)
      : database_(database),
        writer_(database),
        asked_chance_(asked_chance),
        foreign_keys_(foreign_keys),
        same_sqlite_(same_sqlite),
        doubts_(doubts) {}

  // Entries in their order. Errc::corrupt: it is malformed. Other failures are the database's.
  Status apply(const Record& record);

  // Of those that may have changed something.
  [[nodiscard]] std::uint64_t carried_out() const { return carried_out_; }
  // PRAGMA foreign_keys was among them: rqlite's nodes have kept it, and this has not.
  [[nodiscard]] bool foreign_keys_were_set() const { return foreign_keys_were_set_; }

 private:
  void judge(const Record& record, const RqliteCommand& command, const Translated& translated,
             std::string_view carried_out, const sql::CommandResult& result);

  sql::Database& database_;
  sql::LocalWriter writer_;
  bool& asked_chance_;
  const bool foreign_keys_;
  const bool same_sqlite_;
  Doubts& doubts_;
  std::uint64_t carried_out_ = 0;
  bool foreign_keys_were_set_ = false;
};

}  // namespace lockstep::migration
