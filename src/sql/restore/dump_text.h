// SQL text for /db/load, as the sqlite3 and rqlite shells write it. It is read twice: once to
// refuse it before anything runs, and once to get statements that a request may execute.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "base/text/internal_tables.h"
#include "sql/restore/deferred_keys.h"
#include "sql/restore/statement_reader.h"

namespace lockstep::sql {

struct DumpFacts {
  bool is_dump = false;  // It starts with kDumpFirstLine.
  bool was_converted_to_crlf = false;
  // It creates virtual tables by inserting into the schema table, which no request may do.
  bool edits_schema = false;
  // It inserts into the shadow tables of these virtual tables, which no request may do either.
  InternalTables::Names filled_virtual_tables = {};
  DeferredKeys deferred_keys = {};
};

// Errc::invalid, naming the cause: StatementReader refuses the file, it has no statement, one is
// nested too deeply, or it ends with ROLLBACK or inside a transaction. Errc::cancelled:
// `keep_going`, which is called for each statement, returned false.
Result<DumpFacts> check_dump(env::File& file, const std::function<bool()>& keep_going);

// Returns the statements of a checked file, with these changes:
// - Statements for the statistics tables are left out, and their rows give way to one ANALYZE.
// - `PRAGMA writable_schema` is left out.
// - Statements for other internal tables are replaced as InternalTables decides.
// - unistr('...'), which sqlite3 3.50 and later writes, becomes a plain literal.
// - A dump that was converted to CRLF gets its line ends back.
class DumpReader {
 public:
  // `file` outlives it.
  DumpReader(env::File& file, const DumpFacts& facts)
      : reader_(file), facts_(facts), internal_tables_(facts.filled_virtual_tables) {}
  DumpReader(const DumpReader&) = delete;
  DumpReader& operator=(const DumpReader&) = delete;

  // The statement is valid until the next call. Nullopt: the end.
  Result<std::optional<ScriptStatement>> next();
  // What next() returned last, and its place as place_of() formats it.
  [[nodiscard]] const std::optional<ScriptStatement>& current() const { return current_; }
  [[nodiscard]] std::string place() const;
  [[nodiscard]] std::uint64_t line() const { return reader_.line(); }
  [[nodiscard]] bool fills_shadow_tables() const { return !facts_.filled_virtual_tables.empty(); }

 private:
  Status advance();
  bool is_skipped(const ScriptStatement& statement);
  void rewrite(std::string text);

  StatementReader reader_;
  const DumpFacts facts_;
  std::optional<ScriptStatement> current_;
  std::optional<ScriptStatement> held_back_;  // The COMMIT that ANALYZE was put before.
  std::string rewritten_;
  std::deque<std::string> replacements_;  // What remains to run in place of one statement.
  InternalTables internal_tables_;
  bool owes_analyze_ = false;
  bool has_autoincrement_ = false;
};

}  // namespace lockstep::sql
