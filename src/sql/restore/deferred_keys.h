// Some exports begin with `PRAGMA defer_foreign_keys=TRUE` and have no BEGIN, because their own
// importer supplies the transaction. DeferredKeys recognizes such a text, and supplies it here.
#pragma once

#include <string>
#include <vector>

#include "sql/util/script.h"

namespace lockstep::sql {

class DeferredKeys {
 public:
  // Call this for each statement in order.
  void add(const ScriptStatement& statement);

  // The SQL to run before and after the text if foreign keys are enforced. Both may be empty.
  [[nodiscard]] std::string prologue() const;
  [[nodiscard]] std::string epilogue() const;

 private:
  bool is_first_ = true;
  bool needs_transaction_ = false;
  // The text only creates tables and fills them. It may fill a child before it creates the parent,
  // which SQLite refuses even if the key is deferred, so the keys are off and checked at the end.
  bool is_export_ = true;
  std::vector<std::string> tables_;
};

}  // namespace lockstep::sql
