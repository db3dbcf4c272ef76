// In the SQL of this file, the alias `u` is a row of the TEMP table, `t` one of the present table,
// `b` and `a` are rows before and after the commit, `p` is a parent, and `c` a child. A plus sign
// before an alias takes the affinity from its columns, so that the other side can use its index.
//
// The TEMP table has the table's key and rowid under their own names. Its other columns begin with
// a tilde. In an updated row, both values of a cell that the commit did not change are NULL.
#include "restore/rows/reversed_rows.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "base/bugs.h"
#include "sql/util/literals.h"

#include "base/instruments.h"

namespace lockstep::restore {
namespace {

using Verdict = ReversedRows::Verdict;
using Step = ReversedRows::Step;

constexpr Tunable<std::size_t> kRowsPerStatement{"undo_rows_per_statement", 100};
constexpr Tunable<std::size_t> kBytesPerStatement{"undo_bytes_per_statement", 64U << 10U};
constexpr std::size_t kShownValueBytes = 100;

// By Verdict, from `changed` on.
constexpr std::array kSkipReasons = {
    "a later write has changed it",
    "a later write has deleted it",
    "another row has its key",
    "it would violate a UNIQUE or CHECK constraint",
    "another row refers to it",
    "its parent row does not exist",
    "its counterpart in a table or index is skipped",
    "it may be a new row under an old key, and a later row refers to it"};

int code_of(auto value) {
  return static_cast<int>(value);
}

std::string is_due(Step step) {
  return fmt::format(R"(u."~verdict"=0 AND u."~step"={})", code_of(step));
}

bool has_column(const ColumnNames& columns, const std::string& column) {
  return std::ranges::count(columns, column) > 0;
}

// The key with the collations of its index, which may differ from those of the columns.
std::string collated_key(const TableShape& table) {
  ColumnNames key = table.key;
  for (std::size_t i = 0; i < table.key_collations.size(); ++i)
    key[i] += " COLLATE " + table.key_collations[i];
  return column_list("", key);
}

std::string shown_value(sqlite3_stmt* row, int column) {
  std::string value;
  sql::append_literal(value, row, column);
  return value.size() <= kShownValueBytes ? value : value.substr(0, kShownValueBytes) + "...";
}

}  // namespace

std::string identical(const std::string& a, const std::string& b) {
  return fmt::format("(+{0} IS +{1} COLLATE BINARY AND typeof({0})=typeof({1}))", a, b);
}

ReversedRows::ReversedRows(CommitTable table, std::size_t number)
    : table_(std::move(table)),
      name_(fmt::format("lockstep_undo_{}", number)),
      rows_("temp." + name_) {
  if (!table_.updated.empty() && LOCKSTEP_BUG(undo_reverts_whole_rows))
    table_.updated = table_.present->columns;
  columns_ = table_.has_inserts || table_.has_deletes ? table_.present->columns : table_.updated;
}

ColumnNames ReversedRows::identity() const {
  ColumnNames columns = table().key;
  if (!table().rowid.empty()) columns.push_back(table().rowid);
  return columns;
}

std::string ReversedRows::rowid() const {
  if (!table().rowid.empty()) return "u." + table().rowid;
  return table().key_collations.empty() ? "u." + table().key.front() : "NULL";
}

// `state` is "old" or "new".
std::string ReversedRows::cell(const char* state, const std::string& column) const {
  return fmt::format(R"("~{}{}")", state, std::ranges::find(columns_, column) - columns_.begin());
}

std::string ReversedRows::cells(const char* state, const ColumnNames& columns) const {
  ColumnNames names;
  for (const std::string& column : columns) names.push_back(cell(state, column));
  return column_list("", names);
}

std::string ReversedRows::is_untouched(const std::string& column) const {
  return identical("u." + cell("old", column), "u." + cell("new", column));
}

// Whether reverting the updated row `u` may change one of `columns`.
std::string ReversedRows::touches(const ColumnNames& columns) const {
  std::vector<std::string> untouched;
  for (const std::string& column : columns) {
    if (!has_column(table().columns, column)) untouched.emplace_back("0");  // It is generated.
    if (has_column(table_.updated, column)) untouched.push_back(is_untouched(column));
  }
  return fmt::format(R"((u."~step" IN ({},{}) AND NOT {}))", code_of(Step::update),
                     code_of(Step::move), conjunction(untouched));
}

// Whether `t` has the values that `u` had in `state`.
std::string ReversedRows::has_values(const char* state, bool only_updated) const {
  std::vector<std::string> terms;
  for (const std::string& column : only_updated ? table_.updated : columns_) {
    const std::string same = identical("t." + column, "u." + cell(state, column));
    terms.push_back(only_updated ? fmt::format("({} OR {})", is_untouched(column), same) : same);
  }
  return conjunction(terms);
}

std::string ReversedRows::reverted_value(const std::string& column) const {
  if (!has_column(table_.updated, column)) return "t." + column;
  if (LOCKSTEP_BUG(undo_reverts_whole_rows)) return "u." + cell("old", column);
  return fmt::format("iif({},t.{},u.{})", is_untouched(column), column, cell("old", column));
}

std::string ReversedRows::match() const {
  return same_row(table(), table(), "t", "+u");
}

std::string ReversedRows::joined(Step step) const {
  return fmt::format("FROM {} u CROSS JOIN {} t WHERE {} AND {}", rows_, table().path, is_due(step),
                     match());
}

ReversedRows::Statements ReversedRows::create() const {
  return {fmt::format(R"(CREATE TEMP TABLE {}("~id" INTEGER PRIMARY KEY,"~step",)"
                      R"("~verdict" DEFAULT 0,{},{},{}))",
                      name_, column_list("", identity()), cells("old", columns_),
                      cells("new", columns_)),
          fmt::format("CREATE INDEX {}_key ON {}({})", rows_, name_,
                      table().key.empty() ? table().rowid : collated_key(table())),
          fmt::format("CREATE TEMP TABLE {}_moved({})", name_, column_list("", table().stored()))};
}

ReversedRows::Statements ReversedRows::collect() const {
  const auto insert = [this](Step step, const std::string& targets, const std::string& query) {
    return fmt::format(R"(INSERT INTO {}("~step",{},{}) SELECT {},{})", rows_,
                       column_list("", identity()), targets, code_of(step), query);
  };
  const auto only_in = [this](const TableShape& one, const TableShape& other) {
    return fmt::format("{},{} FROM {} a WHERE NOT EXISTS(SELECT 1 FROM {} b WHERE {})",
                       column_list("a", identity()), column_list("a", columns_), one.path,
                       other.path, same_row(other, one, "b", "a"));
  };
  const TableShape& before = *table_.before;
  const TableShape& after = *table_.after;
  Statements statements;
  if (table_.has_inserts)
    statements.push_back(insert(Step::remove, cells("new", columns_), only_in(after, before)));
  if (table_.has_deletes)
    statements.push_back(insert(Step::insert, cells("old", columns_), only_in(before, after)));
  if (table_.updated.empty()) return statements;
  std::vector<std::string> same;
  ColumnNames targets;
  ColumnNames values;
  for (const std::string& column : table_.updated) {
    same.push_back(identical("b." + column, "a." + column));
    targets.push_back(cell("old", column) + ',' + cell("new", column));
    values.push_back(fmt::format("iif({0},NULL,b.{1}),iif({0},NULL,a.{1})",
                                 LOCKSTEP_BUG(undo_reverts_whole_rows) ? "0" : same.back(),
                                 column));
  }
  statements.push_back(
      insert(Step::update, column_list("", targets),
             fmt::format("{},{} FROM {} a CROSS JOIN {} b WHERE {} AND NOT {}",
                         column_list("a", identity()), column_list("", values), after.path,
                         before.path, same_row(before, after, "b", "a"), conjunction(same))));
  return statements;
}

std::string ReversedRows::verdict() const {
  return fmt::format(
      R"(coalesce((SELECT CASE WHEN u."~step"={remove} THEN iif({as_inserted},0,{changed}) )"
      R"(WHEN u."~step"={insert} THEN iif({as_deleted},{back},{taken}) )"
      "WHEN {as_before} THEN {back} WHEN {as_after} THEN 0 ELSE {changed} END "
      "FROM {table} t WHERE {match}),"
      R"(CASE u."~step" WHEN {remove} THEN {back} WHEN {insert} THEN 0 ELSE {gone} END))",
      fmt::arg("remove", code_of(Step::remove)), fmt::arg("insert", code_of(Step::insert)),
      fmt::arg("as_inserted", table_.has_inserts ? has_values("new", false) : "0"),
      fmt::arg("as_deleted", table_.has_deletes ? has_values("old", false) : "0"),
      fmt::arg("as_before", has_values("old", true)), fmt::arg("as_after", has_values("new", true)),
      fmt::arg("back", code_of(Verdict::already_back)),
      fmt::arg("changed", code_of(Verdict::changed)),
      fmt::arg("taken", code_of(Verdict::key_taken)), fmt::arg("gone", code_of(Verdict::gone)),
      fmt::arg("table", table().path), fmt::arg("match", match()));
}

std::string ReversedRows::judge() const {
  return fmt::format(R"(UPDATE {} AS u SET "~verdict"={})", rows_, verdict());
}

std::string ReversedRows::remove(Step step) const {
  return fmt::format("DELETE FROM {} WHERE ({}) IN (SELECT {} {})", table().path,
                     table().rowid.empty() ? collated_key(table()) : table().rowid,
                     column_list("t", table().address()), joined(step));
}

// Each step frees the keys and unique values that the later ones may need.
ReversedRows::Statements ReversedRows::apply(const char* on_conflict) const {
  Statements statements;
  if (table_.has_inserts) statements.push_back(remove(Step::remove));
  if (!table_.updated.empty()) {
    ColumnNames whole_row;
    for (const std::string& column : table().stored()) whole_row.push_back(reverted_value(column));
    ColumnNames assignments;
    for (const std::string& column : table_.updated)
      assignments.push_back(column + '=' + reverted_value(column));
    statements.push_back(fmt::format("INSERT INTO {}_moved SELECT {} {}", rows_,
                                     column_list("", whole_row), joined(Step::move)));
    statements.push_back(remove(Step::move));
    statements.push_back(fmt::format("UPDATE OR {} {} AS t SET {} FROM {} u WHERE {} AND {}",
                                     on_conflict, table().path, column_list("", assignments), rows_,
                                     is_due(Step::update), match()));
    statements.push_back(fmt::format("INSERT OR {0} INTO {1}({2}) SELECT {2} FROM {3}_moved",
                                     on_conflict, table().path, column_list("", table().stored()),
                                     rows_));
  }
  if (table_.has_deletes) add_inserts(on_conflict, statements);
  return statements;
}

// A row with a primary key gets a new rowid if another row has its old one.
void ReversedRows::add_inserts(const char* on_conflict, Statements& statements) const {
  const auto insert = [&](bool with_rowid, const std::string& unless) {
    statements.push_back(fmt::format(
        "INSERT OR {} INTO {}({}) SELECT {}{} FROM {} u WHERE {} AND NOT EXISTS(SELECT 1 FROM {} t "
        "WHERE {})",
        on_conflict, table().path, column_list("", with_rowid ? table().stored() : columns_),
        cells("old", columns_), with_rowid ? ',' + rowid() : "", rows_, is_due(Step::insert),
        table().path, unless));
  };
  if (!table().rowid.empty()) insert(true, same_address(table(), "t", "+u"));
  if (!table().key.empty()) insert(false, match());
}

std::string ReversedRows::rows_where(const std::string& condition) const {
  return fmt::format(R"(SELECT u."~id" FROM {} u WHERE {})", rows_, condition);
}

std::string ReversedRows::rows_from(Verdict first) const {
  return rows_where(fmt::format(R"(u."~verdict">={})", code_of(first)));
}

std::string ReversedRows::failed(Step step) const {
  return rows_where(
      fmt::format("{} AND {}<>{}", is_due(step), verdict(), code_of(Verdict::already_back)));
}

// A row that has taken the key of a deleted parent is not that parent.
std::string ReversedRows::orphans(const ForeignKey& key, const TableShape& parent,
                                  const ReversedRows* parent_rows) const {
  const std::string parents =
      fmt::format("SELECT 1 FROM {} p WHERE {}", parent.path, refers_to(key, "t", "p"));
  std::string is_orphan = fmt::format("NOT EXISTS({})", parents);
  if (parent_rows != nullptr && parent_rows->table_.has_deletes &&
      shared_columns(key.to, parent.columns) == key.to)
    is_orphan += fmt::format(
        R"( OR EXISTS({} AND ({}) IN (SELECT {} FROM {} WHERE "~step"={} AND "~verdict">={})))",
        parents, column_list("+p", key.to), parent_rows->cells("old", key.to), parent_rows->rows_,
        code_of(Step::insert), code_of(Verdict::changed));
  std::vector<std::string> is_set;
  for (const std::string& column : key.from) is_set.push_back("t." + column + " NOT NULL");
  return rows_where(fmt::format(R"(u."~verdict"=0 AND (u."~step"={} OR {}) AND )"
                                "EXISTS(SELECT 1 FROM {} t WHERE {} AND {} AND ({}))",
                                code_of(Step::insert), touches(key.from), table().path, match(),
                                conjunction(is_set), is_orphan));
}

bool ReversedRows::may_affect_references(const ForeignKey& key) const {
  const auto may_change = [this](const std::string& column) {
    return has_column(table_.updated, column) || !has_column(table().columns, column);
  };
  return table_.has_inserts || (!table_.updated.empty() && std::ranges::any_of(key.to, may_change));
}

// A child that is itself removed, or gets its earlier reference back, is no obstacle.
ReversedRows::ReferenceCheck ReversedRows::references(const TableShape& child,
                                                      const ForeignKey& key,
                                                      std::size_t number) const {
  const std::string name = fmt::format("{}_references_{}", name_, number);
  ColumnNames values;
  std::vector<std::string> is_unchanged;
  for (const std::string& column : key.from) {
    values.push_back(fmt::format(R"("~value{}")", values.size()));
    is_unchanged.push_back(identical("c." + column, "r." + values.back()));
  }
  return {
      .prepare = {fmt::format(R"(CREATE TEMP TABLE {}("~id",{},{}))", name,
                              column_list("", child.address()), column_list("", values)),
                  fmt::format(R"(INSERT INTO temp.{} SELECT u."~id",{},{} FROM {} c CROSS JOIN )"
                              R"({} t CROSS JOIN {} u WHERE {} AND {} AND u."~verdict"=0 AND )"
                              R"((u."~step"={} OR {}))",
                              name, column_list("c", child.address()), column_list("c", key.from),
                              child.path, table().path, rows_, refers_to(key, "c", "t"),
                              same_row(table(), table(), "u", "+t"), code_of(Step::remove),
                              touches(key.to))},
      .query = fmt::format(
          R"(SELECT u."~id" FROM temp.{} r CROSS JOIN {} c CROSS JOIN {} u WHERE {} AND {} AND )"
          R"(u."~id"=r."~id" AND NOT EXISTS(SELECT 1 FROM {} t WHERE {} AND {}))",
          name, child.path, rows_, same_address(child, "c", "+r"), conjunction(is_unchanged),
          table().path, match(), refers_to(key, "c", "t"))};
}

std::string ReversedRows::referred_updates(const TableShape& child, const ForeignKey& key,
                                           const TableShape* earlier) const {
  const std::string same = earlier == nullptr ? "" : same_row(*earlier, child, "a", "c");
  const std::string is_later =
      same.empty() || shared_columns(key.from, earlier->columns) != key.from
          ? "1"
          : fmt::format("NOT EXISTS(SELECT 1 FROM {} a WHERE {} AND {})", earlier->path, same,
                        same_values(key.from, "a", "c"));
  return fmt::format(R"(SELECT u."~id" FROM {} c CROSS JOIN {} t CROSS JOIN {} u WHERE {} AND {} )"
                     R"(AND u."~verdict"=0 AND u."~step" IN ({},{}) AND {})",
                     child.path, table().path, rows_, refers_to(key, "c", "t"),
                     same_row(table(), table(), "u", "+t"), code_of(Step::update),
                     code_of(Step::move), is_later);
}

std::string ReversedRows::conflicts_in(const std::string& column) const {
  return rows_where(fmt::format(R"(u."~verdict"={} AND u."~step"={} AND NOT {} AND )"
                                "EXISTS(SELECT 1 FROM {} t WHERE {} AND NOT {})",
                                code_of(Verdict::changed), code_of(Step::update),
                                is_untouched(column), table().path, match(),
                                identical("t." + column, "u." + cell("new", column))));
}

std::string ReversedRows::without_counterpart(const ReversedRows& other) const {
  return rows_where(
      fmt::format("({} IN (SELECT {} FROM {} u)) IS NOT 1", rowid(), other.rowid(), other.rows_));
}

std::string ReversedRows::with_skipped_counterpart(const ReversedRows& other) const {
  return rows_where(
      fmt::format(R"(u."~verdict"=0 AND {} IN (SELECT {} FROM {} u WHERE u."~verdict">={}))",
                  rowid(), other.rowid(), other.rows_, code_of(Verdict::changed)));
}

Status ReversedRows::update_rows(LocalFiles& files, const std::vector<std::int64_t>& ids,
                                 const std::string& assignment) const {
  for (std::span rest(ids); !rest.empty();) {
    const auto some = rest.first(std::min(kRowsPerStatement(), rest.size()));
    TRY(files.run(fmt::format(R"(UPDATE {} SET {} WHERE "~id" IN ({}))", rows_, assignment,
                              fmt::join(some, ","))));
    rest = rest.subspan(some.size());
  }
  return {};
}

Status ReversedRows::set_verdict(LocalFiles& files, const std::vector<std::int64_t>& ids,
                                 Verdict verdict) const {
  return update_rows(files, ids, fmt::format(R"("~verdict"={})", code_of(verdict)));
}

Status ReversedRows::set_moved(LocalFiles& files, const std::vector<std::int64_t>& ids) const {
  return update_rows(files, ids, fmt::format(R"("~step"={})", code_of(Step::move)));
}

Result<bool> ReversedRows::report(LocalFiles& files, const CommitReversal& request,
                                  ReversalPlan& plan) const {
  const ColumnNames key = table().key.empty() ? identity() : table().key;
  TableDifference reverted{.name = table().name};
  std::size_t number = 0;
  const auto add_row = [&](sqlite3_stmt* row) {
    ++number;
    const auto step = static_cast<Step>(sqlite3_column_int(row, 0));
    const int verdict = sqlite3_column_int(row, 1);
    if (verdict == code_of(Verdict::revert))
      ++(step == Step::remove   ? reverted.removed
         : step == Step::insert ? reverted.added
                                : reverted.changed);
    if (verdict == code_of(Verdict::already_back)) ++plan.already_back;
    if (verdict < code_of(Verdict::changed)) return Status();
    ++plan.skipped;
    plan.incomplete_tables.insert(table().name);
    if (verdict == code_of(Verdict::refilled)) plan.refilled_tables.insert(table().name);
    if (!request.on_skipped) return Status();
    ColumnNames values;
    for (const std::string& column : key)
      values.push_back(column + '=' + shown_value(row, static_cast<int>(values.size()) + 2));
    return request.on_skipped(
        {.table = table().name,
         .key = column_list("", values),
         .kind = step == Step::remove   ? ChangeKind::inserted
                 : step == Step::insert ? ChangeKind::deleted
                                        : ChangeKind::updated,
         .reason = kSkipReasons.at(static_cast<std::size_t>(verdict - code_of(Verdict::changed))),
         .number = number});
  };
  TRY(files.each_row(fmt::format(R"(SELECT "~step","~verdict",{} FROM {} ORDER BY "~id")",
                                 column_list("", key), rows_),
                     add_row));
  if (reverted.added + reverted.removed + reverted.changed == 0) return false;
  plan.difference.tables.push_back(std::move(reverted));
  return true;
}

Status ReversedRows::write(LocalFiles& files, RestoreScript& script) const {
  std::string values;
  std::size_t rows = 0;
  const auto flush = [&] {
    if (std::exchange(rows, 0) > 0)
      script.add(fmt::format("INSERT INTO {} VALUES{}", rows_, std::exchange(values, {})));
    return script.flush_if_long();
  };
  TRY(files.each_row(
      fmt::format(R"(SELECT * FROM {} WHERE "~verdict"=0)", rows_), [&](sqlite3_stmt* row) {
        values += rows++ == 0 ? "(" : ",(";
        for (int i = 0; i < sqlite3_column_count(row); ++i) {
          if (i > 0) values += ',';
          sql::append_literal(values, row, i);
        }
        values += ')';
        const bool is_full = rows == kRowsPerStatement() || values.size() >= kBytesPerStatement();
        return is_full ? flush() : Status();
      }));
  return flush();
}

}  // namespace lockstep::restore
