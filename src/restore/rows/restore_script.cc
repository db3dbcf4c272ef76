#include "restore/rows/restore_script.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <utility>

#include "base/instruments.h"
#include "restore/rows/table_restore.h"
#include "sql/util/literals.h"
#include "sql/util/schema_text.h"

namespace lockstep::restore {
namespace {

constexpr Tunable<std::size_t> kScriptPieceBytes{"undo_script_chunk_bytes", 256U << 10U};

// Finds `row`, which has the stored() columns of `table`, by its address and only if it is
// unchanged.
std::string row_condition(const TableShape& table, sqlite3_stmt* row) {
  const ColumnNames columns = table.stored();
  const ColumnNames address = table.address();
  std::string condition;
  std::string values;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    std::string value;
    sql::append_literal(value, row, static_cast<int>(i));
    if (std::ranges::count(address, columns[i]) > 0)
      condition += fmt::format("{}={} AND ", columns[i], value);
    values += fmt::format("{}({}) COLLATE BINARY", i > 0 ? "," : "", value);
  }
  return fmt::format("{}({}) IS ({})", condition,
                     column_list('+' + sql::name_in_quotes(table.name), columns), values);
}

}  // namespace

RestoreScript::RestoreScript(LocalFiles& files, const Put& put)
    : files_(files),
      put_(put),
      text_(fmt::format("PRAGMA foreign_keys=OFF;\nBEGIN;\n"
                        "CREATE TEMP TABLE lockstep_restore(ok CONSTRAINT \"{}\" CHECK(ok));\n",
                        kChangedSincePreview)) {}

void RestoreScript::add(std::string_view statement) {
  text_ += sql::with_end(statement);
}

void RestoreScript::require(const std::string& condition) {
  add("INSERT INTO temp.lockstep_restore SELECT 0 WHERE NOT (" + condition + ')');
}

// A changed row is deleted and inserted again, because an UPDATE cannot swap unique values.
Status RestoreScript::add_rows(const TableShape* current, const TableShape& result) {
  files_.begin_step("writing the changes to " + sql::name_in_quotes(result.name));
  const ColumnNames columns = result.stored();
  const auto only_in = [&](const TableShape& one, const TableShape* other) {
    const std::string all = fmt::format("SELECT {} FROM {} b", column_list("b", columns), one.path);
    if (other == nullptr) return all;
    return fmt::format("{} WHERE NOT EXISTS(SELECT 1 FROM {} a WHERE {} AND {})", all, other->path,
                       same_address(result, "a", "b"), same_values(columns, "a", "b"));
  };
  const std::string list = column_list("", columns);
  if (current != nullptr) {
    TRY(files_.each_row(only_in(*current, &result), [&](sqlite3_stmt* row) {
      text_ += fmt::format("DELETE FROM {} WHERE {};\n", result.path, row_condition(result, row));
      require("changes()=1");
      return flush_if_long();
    }));
  }
  const std::string insert = fmt::format("INSERT OR ABORT INTO {}({}) VALUES(", result.path, list);
  return files_.each_row(only_in(result, current), [&](sqlite3_stmt* row) {
    text_ += insert;
    for (int i = 0; i < sqlite3_column_count(row); ++i) {
      if (i > 0) text_ += ',';
      sql::append_literal(text_, row, i);
    }
    text_ += ");\n";
    return flush_if_long();
  });
}

void RestoreScript::drop_triggers(const std::vector<const SchemaObject*>& triggers) {
  for (const SchemaObject* trigger : triggers)
    add("DROP TRIGGER main." + sql::name_in_quotes(trigger->name));
}

void RestoreScript::create_triggers(const std::vector<const SchemaObject*>& triggers) {
  for (const SchemaObject* trigger : triggers) add(trigger->sql);
}

void RestoreScript::rebuild_index(const TableShape& index) {
  add(fmt::format("INSERT INTO main.{0}({0}) VALUES('rebuild')", sql::name_in_quotes(index.name)));
}

Status RestoreScript::flush_if_long() {
  return text_.size() < kScriptPieceBytes() ? Status() : put_(std::exchange(text_, {}));
}

Status RestoreScript::finish() {
  add("COMMIT");
  return put_(std::exchange(text_, {}));
}

}  // namespace lockstep::restore
