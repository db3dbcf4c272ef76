// Finds the tables that SQL reads and writes, and whether it opens or ends a transaction. This is a
// scan of keywords, not a parser: it guides the scheduler and the advice, and never a verdict.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace lockstep::sim {

using TableNames = std::set<std::string>;  // In lower case, without quotes or schema.

struct SqlAccess {
  TableNames reads = {};
  TableNames writes = {};
  bool takes_writer = false;  // It writes, or begins an immediate or exclusive transaction.
  bool is_exclusive = false;  // It has BEGIN EXCLUSIVE.
  // Whether a transaction is open afterwards. Empty if the SQL leaves that as it was.
  std::optional<bool> leaves_transaction = {};
  bool rolls_back = false;  // It ends a transaction with ROLLBACK.
  std::uint64_t shape = 0;  // Equal for SQL that differs only in its numbers and strings.
  // Work is any statement but a PRAGMA or transaction control, which drivers add on their own.
  std::size_t work_count = 0;
  std::uint64_t work_shape = 0;  // Like `shape`, of the first such statement.

  // Adds the statements in `sql`, which follow those that were added before.
  void add(std::string_view sql);
};

// The first table that is in both sets.
std::optional<std::string> common_table(const TableNames& first, const TableNames& second);

}  // namespace lockstep::sim
