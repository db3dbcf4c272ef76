// Lets an oracle choose the rowids that plain SQLite generates. Without a choice SQLite runs
// unpatched, so its own keys share no code with the product.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "sql/generated_key.h"

struct lockstep_sqlite3_new_rowid;
struct sqlite3_stmt;

namespace lockstep::sim {

// A rowid that SQLite is about to generate. It is valid during one call of a KeyChoice.
class NewKey {
 public:
  explicit NewKey(lockstep_sqlite3_new_rowid& request) : request_(request) {}

  // The root page in plain SQLite, which is not the one on the nodes.
  [[nodiscard]] std::uint32_t table() const;
  [[nodiscard]] const char* table_name() const;
  [[nodiscard]] std::int64_t natural() const;
  [[nodiscard]] bool is_autoincrement() const;
  [[nodiscard]] bool is_free(std::int64_t rowid) const;

 private:
  lockstep_sqlite3_new_rowid& request_;
};

// Returns the natural rowid or a free one.
using KeyChoice = std::function<std::int64_t(const NewKey& key)>;

// Like sqlite3_step(). `choice` may be empty.
int step_with_keys(sqlite3_stmt* statement, const KeyChoice& choice);

// Skips the rowids up to the highest reserved one of each table.
KeyChoice keys_above(sql::GeneratedKeys reserved);

// Supplies the rowids that a leader has reported for one statement, and checks them.
class ReportedKeys {
 public:
  // `keys` outlives it.
  explicit ReportedKeys(std::span<const sql::GeneratedKey> keys) : rest_(keys) {}

  std::int64_t operator()(const NewKey& key);
  // What is wrong with the keys, or "". Call it after the statement.
  [[nodiscard]] std::string objection() const;

 private:
  std::span<const sql::GeneratedKey> rest_;
  std::string objection_;
};

}  // namespace lockstep::sim
