// Chooses the rowids that SQLite generates for one statement: the recorded ones if the statement is
// being repeated, and otherwise ones above those that suspended transactions have reserved.
#pragma once

#include <sqlite3_shim.h>

#include <cstdint>
#include <span>
#include <vector>

#include "sql/generated_key.h"

namespace lockstep::sql {

class OvertakenTables;

// What the spans and the pointer refer to must outlive the KeyChooser.
struct KeyRules {
  // The highest reserved rowid of each table, sorted by table.
  std::span<const GeneratedKey> reserved;
  // The Nth generated rowid is the Nth of these, if it is for the same table and is free. Once one
  // is taken, its table gets no more of them, so that the statement's rows stay in order. All other
  // writes must have skipped them, because AUTOINCREMENT promises never to reuse a rowid.
  std::span<const GeneratedKey> supplied;
  // These two receive every rowid that is chosen. They may be null.
  GeneratedKeys* chosen = nullptr;
  OvertakenTables* overtaken = nullptr;
};

class KeyChooser {
 public:
  explicit KeyChooser(const KeyRules& rules);
  ~KeyChooser() = default;
  KeyChooser(const KeyChooser&) = delete;
  KeyChooser& operator=(const KeyChooser&) = delete;

  // The hook for Statement::step(), or null if SQLite can be left to itself.
  [[nodiscard]] lockstep_sqlite3_rowid_hook* hook();
  // Whether a virtual table has generated a key, which can be neither reserved nor supplied.
  [[nodiscard]] bool virtual_table_chose() const { return hook_.virtual_table_chose != 0; }

 private:
  struct Table {
    std::uint32_t root = 0;
    std::uint32_t id = 0;
    bool takes_supplied = true;
  };

  static sqlite3_int64 on_new_rowid(void* self, lockstep_sqlite3_new_rowid* request);
  Table& table_of(const lockstep_sqlite3_new_rowid& request);
  std::int64_t choose(lockstep_sqlite3_new_rowid& request, Table& table);

  KeyRules rules_;  // `supplied` loses its first key with each choice.
  lockstep_sqlite3_rowid_hook hook_;
  std::vector<Table> tables_;  // Those for which the statement has generated a rowid.
};

}  // namespace lockstep::sql
