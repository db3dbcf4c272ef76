// The rowids that open transactions have been told. While such a transaction is suspended, other
// writes generate higher ones, so that it can be repeated without a conflict. Safety does not
// depend on this.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "sql/generated_key.h"

namespace lockstep::node {

class KeyReservations {
 public:
  void add(const sql::GeneratedKeys& keys) {
    for (const sql::GeneratedKey& key : keys) by_table_[key.table].insert(key.rowid);
  }
  // Precondition: they were added.
  void remove(const sql::GeneratedKeys& keys) {
    for (const sql::GeneratedKey& key : keys) {
      std::multiset<std::int64_t>& rowids = by_table_.at(key.table);
      rowids.erase(rowids.find(key.rowid));
      if (rowids.empty()) by_table_.erase(key.table);
    }
  }
  // The highest rowid of each table, sorted by table.
  [[nodiscard]] sql::GeneratedKeys highest() const {
    sql::GeneratedKeys keys;
    keys.reserve(by_table_.size());
    for (const auto& [table, rowids] : by_table_)
      keys.push_back({.table = table, .rowid = *rowids.rbegin()});
    return keys;
  }

 private:
  std::map<std::uint32_t, std::multiset<std::int64_t>> by_table_;
};

}  // namespace lockstep::node
