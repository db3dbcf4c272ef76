// In the SQL of this file, the alias `e` is a row of the earlier database, `c` one of the current
// database, `r` one of the result, and `p` a parent row.
#include "restore/rows/returning_rows.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/bugs.h"
#include "sql/util/schema_text.h"

namespace lockstep::restore {
namespace {

// A table in the three databases.
struct Versions {
  const TableShape& earlier;
  const TableShape* current;  // Null if it was dropped.
  const TableShape& result;
  std::string picks;  // A scratch table with the addresses of the earlier rows that come back.

  [[nodiscard]] std::string label() const { return sql::name_in_quotes(earlier.name); }
  [[nodiscard]] std::string is_picked(const std::string& alias) const {
    return fmt::format("EXISTS(SELECT 1 FROM {} WHERE ({})=({}))", picks, pick_columns(),
                       column_list('+' + alias, earlier.address()));
  }
  [[nodiscard]] std::string pick_columns() const {
    ColumnNames names;
    for (std::size_t i = 0; i < earlier.address().size(); ++i)
      names.push_back(fmt::format("k{}", i));
    return column_list("", names);
  }
  // Whether the row `e` still exists, and satisfies `condition`.
  [[nodiscard]] std::string survives(const std::string& condition = "1") const {
    if (current == nullptr) return "0";
    return fmt::format("EXISTS(SELECT 1 FROM {} c WHERE {} AND {})", current->path,
                       same_row(*current, earlier, "c", "e"), condition);
  }
};

// What ON DELETE SET NULL or SET DEFAULT assigns to the columns of `key`.
std::string cleared_values(const TableShape& table, const ForeignKey& key) {
  ColumnNames values;
  for (const std::string& column : key.from) {
    const auto found = table.defaults.find(column);
    const bool is_null = key.on_delete == "SET NULL" || found == table.defaults.end();
    values.push_back(is_null ? "NULL" : '(' + found->second + "\n)");
  }
  return column_list("", values);
}

class RowReturn {
 public:
  RowReturn(LocalFiles& files, const RestoreShapes& shapes, const TableRestore& request,
            std::vector<std::string>& notes)
      : files_(files), shapes_(shapes), request_(request), notes_(notes) {}

  Result<std::set<std::string>> run(const std::set<std::string>& chosen) {
    TRY(files_.attach("", "scratch"));
    for (const std::string& name : chosen) TRY(start_chosen(name));
    TRY(follow_cascades());
    // References are set before rows are inserted, because those may take other rows' rowids.
    for (const Link& link : links_) TRY(link.key->clears() ? relink(link) : note_taken_keys(link));
    for (const auto& [name, table] : tables_) TRY(insert_picks(table));
    if (request_.foreign_keys) TRY(leave_out_orphans());
    std::set<std::string> touched;
    for (const auto& [name, table] : tables_) touched.insert(name);
    return touched;
  }

 private:
  // A foreign key whose ON DELETE action is undone.
  struct Link {
    const Versions* child;
    const ForeignKey* key;
  };

  Result<const Versions*> open_table(const std::string& name) {
    const auto [found, is_new] =
        tables_.try_emplace(name, Versions{.earlier = *shapes_.earlier.table(name),
                                           .current = shapes_.current.table(name),
                                           .result = *shapes_.result.table(name),
                                           .picks = fmt::format("scratch.t{}", tables_.size())});
    const Versions& table = found->second;
    if (is_new)
      TRY(files_.run(fmt::format("CREATE TABLE {0}({1},PRIMARY KEY({1})) WITHOUT ROWID",
                                 table.picks, table.pick_columns())));
    return &table;
  }

  Result<std::uint64_t> pick(const Versions& table, const std::string& condition) {
    files_.begin_step("finding the missing rows of " + table.label());
    return files_.run(fmt::format("INSERT OR IGNORE INTO {} SELECT {} FROM {} e WHERE {}",
                                  table.picks, column_list("e", table.earlier.address()),
                                  table.earlier.path, condition));
  }

  Status start_chosen(const std::string& name) {
    TRY_ASSIGN(const Versions* const table, open_table(name));
    TRY(pick(*table, "NOT " + table->survives()));
    if (table->current == nullptr) return {};
    TRY_ASSIGN(const TableDifference rows, compare_rows(files_, &table->earlier, table->current));
    if (rows.added > 0)
      notes_.push_back(
          fmt::format("{} keeps {} added since", table->label(), rows_text(rows.added)));
    if (rows.changed == 0) return {};
    if (request_.changed_rows == ChangedRows::revert) return revert(*table);
    if (request_.changed_rows == ChangedRows::refuse)
      return fail(Errc::refused,
                  fmt::format("{} has {} with other values than at that point, from an UPDATE or "
                              "because a new row took the key of a deleted one. Give "
                              "--changed-rows=revert to overwrite them, or --changed-rows=keep",
                              table->label(), rows_text(rows.changed)));
    notes_.push_back(
        fmt::format("{} keeps {} changed since", table->label(), rows_text(rows.changed)));
    return {};
  }

  // All rows are deleted first, because an UPDATE cannot swap unique values.
  Status revert(const Versions& table) {
    files_.begin_step("reverting the changed rows of " + table.label());
    const TableShape& current = *table.current;
    const std::string changed = fmt::format(
        "FROM {} e CROSS JOIN {} c WHERE {} AND NOT {}", table.earlier.path, current.path,
        same_row(current, table.earlier, "c", "e"), same_values(table.earlier.columns, "c", "e"));
    TRY(files_.run(fmt::format("DELETE FROM {} WHERE ({}) IN (SELECT {} {})", table.result.path,
                               column_list("", current.address()),
                               column_list("c", current.address()), changed)));
    ColumnNames values;
    for (const std::string& column : current.stored())
      values.push_back((std::ranges::count(table.earlier.columns, column) > 0 ? "e." : "c.") +
                       column);
    return insert(table, current.stored(), column_list("", values) + ' ' + changed);
  }

  // OR ABORT overrides a constraint's ON CONFLICT REPLACE, which would delete a newer row.
  Status insert(const Versions& table, const ColumnNames& columns, const std::string& query) {
    auto inserted = files_.run(fmt::format("INSERT OR ABORT INTO {}({}) SELECT {}",
                                           table.result.path, column_list("", columns), query));
    if (inserted) return {};
    if (inserted.error().text.contains("UNIQUE"))
      inserted.error().text += ". Change or delete the newer row that has the same value first";
    return std::unexpected(std::move(inserted).error());
  }

  // Whether the row `e` referred to a row that comes back.
  [[nodiscard]] std::string had_picked_parent(const ForeignKey& key) const {
    const Versions& parent = tables_.at(key.parent);
    return fmt::format("EXISTS(SELECT 1 FROM {} p WHERE {} AND {})", parent.earlier.path,
                       refers_to(key, "e", "p"), parent.is_picked("p"));
  }

  Status follow_cascades() {
    std::set<const ForeignKey*> decided;
    for (bool has_grown = true; std::exchange(has_grown, false);) {
      for (const auto& [name, child] : shapes_.earlier.tables) {
        for (const ForeignKey& key : child.foreign_keys) {
          if (!key.acts() || !tables_.contains(key.parent) || decided.contains(&key)) continue;
          TRY_ASSIGN(const bool is_decided, consider_link(name, key));
          if (is_decided) decided.insert(&key);
        }
      }
      for (const Link& link : links_) {
        if (link.key->clears()) continue;
        TRY_ASSIGN(const std::uint64_t picked, pick_cascaded(link));
        has_grown = has_grown || (picked > 0 && !LOCKSTEP_BUG(undo_skips_rows));
      }
    }
    return {};
  }

  // Returns false if no row of the child is affected so far.
  Result<bool> consider_link(const std::string& name, const ForeignKey& key) {
    const TableShape& child = *shapes_.earlier.table(name);
    const std::string label = sql::name_in_quotes(child.name);
    files_.begin_step("following the foreign keys of " + label);
    const std::string affected =
        fmt::format("SELECT 1 FROM {} e WHERE {}", child.path, had_picked_parent(key));
    TRY_ASSIGN(const std::uint64_t any, files_.count(affected + " LIMIT 1"));
    if (any == 0) return false;
    const TableShape* const now = shapes_.result.table(name);
    const std::string why = now == nullptr ? "it no longer exists" : misfit(child, *now);
    if (!why.empty()) {
      notes_.push_back(
          fmt::format("{} referred to rows that come back, but is left as it is: {}", label, why));
      return true;
    }
    TRY_ASSIGN(const Versions* const table, open_table(name));
    // Without enforcement, an action ran only if a request asked for it. An orphan shows that none
    // did.
    if (!request_.foreign_keys) {
      TRY_ASSIGN(const std::uint64_t orphans,
                 files_.count(fmt::format("{} AND {} LIMIT 1", affected,
                                          table->survives(same_values(key.from, "c", "e")))));
      if (orphans > 0) return true;
    }
    links_.push_back({.child = table, .key = &key});
    return true;
  }

  // Whether the row `e` still existed just before the mistake, as `c`, and satisfied `condition`.
  [[nodiscard]] std::string met_the_mistake(const TableShape& table,
                                            const std::string& condition) const {
    const TableShape* const then = shapes_.before_mistake.table(table.name);
    if (then == nullptr || !misfit(table, *then).empty()) return "1";
    return fmt::format("EXISTS(SELECT 1 FROM {} c WHERE {} AND {})", then->path,
                       same_row(*then, table, "c", "e"), condition);
  }

  Result<std::uint64_t> pick_cascaded(const Link& link) {
    const TableShape& child = link.child->earlier;
    std::string is_same_row = "1";
    // SQLite reuses rowids. Without a key, a row is the same only if some of its values are.
    if (child.key.empty()) {
      ColumnNames others = child.columns;
      for (const std::string& column : link.key->from) std::erase(others, column);
      is_same_row = fmt::format("({} OR {})", same_values(link.key->from, "c", "e"),
                                others.empty() ? "0" : same_values(others, "c", "e"));
    }
    return pick(*link.child, fmt::format("{} AND NOT {} AND {}", had_picked_parent(*link.key),
                                         link.child->survives(is_same_row),
                                         met_the_mistake(child, is_same_row)));
  }

  Status note_taken_keys(const Link& link) {
    const Versions& table = *link.child;
    TRY_ASSIGN(const std::uint64_t taken,
               files_.count(fmt::format(
                   "SELECT count(*) FROM {} e WHERE {} AND NOT {} AND {} AND {}",
                   table.earlier.path, had_picked_parent(*link.key), table.is_picked("e"),
                   table.survives("NOT " + same_values(link.key->from, "c", "e")),
                   met_the_mistake(table.earlier, same_values(link.key->from, "c", "e")))));
    if (taken == 0) return {};
    const std::string problem = fmt::format(
        "{} cannot get back {} that referred to returning rows, because rows with other references "
        "have their keys now",
        table.label(), rows_text(taken));
    if (request_.changed_rows == ChangedRows::refuse)
      return fail(Errc::refused,
                  problem +
                      ". Give --changed-rows=keep to go on without them, and copy them with new "
                      "keys from a restored file, or put the whole database back");
    notes_.push_back(problem + "; copy them with new keys from a restored file");
    return {};
  }

  Status relink(const Link& link) {
    const Versions& table = *link.child;
    const ForeignKey& key = *link.key;
    files_.begin_step("restoring the references of " + table.label());
    const std::string cleared = cleared_values(table.earlier, key);
    const std::string was_set =
        fmt::format("({}) IS NOT ({})", column_list("c", key.from), cleared);
    const std::string before = fmt::format("FROM {} e WHERE {}", table.earlier.path,
                                           same_row(table.earlier, table.result, "e", "r"));
    TRY(files_.run(
        fmt::format("UPDATE OR ABORT {0} AS r SET ({1})=(SELECT {2} {3}) WHERE ({4}) IS "
                    "({5}) AND EXISTS(SELECT 1 {3} AND {6})",
                    table.result.path, column_list("", key.from), column_list("e", key.from),
                    before, column_list("r", key.from), cleared,
                    had_picked_parent(key) + " AND " + met_the_mistake(table.earlier, was_set))));
    return {};
  }

  // A row keeps its rowid unless another row has it now.
  Status insert_picks(const Versions& table) {
    files_.begin_step("bringing back the rows of " + table.label());
    ColumnNames columns = table.earlier.columns;
    const auto query = [&](const ColumnNames& selected, const std::string& condition) {
      return fmt::format("{} FROM {} e WHERE {} AND {}", column_list("e", selected),
                         table.earlier.path, table.is_picked("e"), condition);
    };
    if (table.earlier.rowid.empty() || table.result.rowid.empty())
      return insert(table, columns, query(columns, "1"));
    const std::string is_taken =
        table.current == nullptr
            ? "0"
            : fmt::format("EXISTS(SELECT 1 FROM {} c WHERE c.{}=e.{})", table.current->path,
                          table.current->rowid, table.earlier.rowid);
    columns.push_back(table.result.rowid);
    TRY(insert(table, columns, query(table.earlier.stored(), "NOT " + is_taken)));
    columns.pop_back();
    return insert(table, columns, query(columns, is_taken));
  }

  Status leave_out_orphans() {
    std::map<std::pair<std::string, std::string>, std::uint64_t> left_out;
    for (bool has_changed = true; std::exchange(has_changed, false);) {
      for (const auto& [name, table] : tables_) {
        for (const ForeignKey& key : table.earlier.foreign_keys) {
          TRY_ASSIGN(const std::uint64_t rows, apply_parent_deletion(table, key));
          has_changed = has_changed || rows > 0;
          if (rows > 0 && !key.clears()) left_out[{table.label(), key.parent}] += rows;
        }
      }
    }
    for (const auto& [names, rows] : left_out)
      notes_.push_back(
          fmt::format("{} does not get back {} whose parents in {} stay deleted; "
                      "choose that table too to get them",
                      names.first, rows_text(rows), sql::name_in_quotes(names.second)));
    return {};
  }

  // Treats the restored rows as the deletion of their parent, which stays deleted, would have.
  Result<std::uint64_t> apply_parent_deletion(const Versions& table, const ForeignKey& key) {
    const auto is_kept = [&key](const ForeignKey& each) {
      return each.parent == key.parent && each.from == key.from && each.to == key.to;
    };
    if (!table.result.missing_parents.contains(key.parent) &&
        std::ranges::none_of(table.result.foreign_keys, is_kept))
      return 0;
    files_.begin_step("checking the foreign keys of " + table.label());
    const auto is_new = [&table](const std::string& unless) {
      if (table.current == nullptr) return std::string("1");
      return fmt::format("NOT EXISTS(SELECT 1 FROM {} c WHERE {} AND {})", table.current->path,
                         same_address(table.result, "c", "r"), unless);
    };
    const auto has_parent_in = [&key](const SchemaShape& schema) {
      const TableShape* const parent = schema.table(key.parent);
      if (parent == nullptr) return std::string("0");
      return fmt::format("EXISTS(SELECT 1 FROM {} p WHERE {})", parent->path,
                         refers_to(key, "r", "p"));
    };
    const std::string lost_parent =
        fmt::format("NOT {} AND {}", has_parent_in(shapes_.result), has_parent_in(shapes_.earlier));
    if (!key.clears())
      return files_.run(fmt::format("DELETE FROM {} AS r WHERE {} AND {}", table.result.path,
                                    lost_parent, is_new("1")));
    return files_.run(fmt::format(
        "UPDATE OR ABORT {0} AS r SET ({1})=({2}) WHERE ({1}) IS NOT ({2}) AND {3} AND {4}",
        table.result.path, column_list("", key.from), cleared_values(table.result, key),
        lost_parent, is_new(same_values(key.from, "c", "r"))));
  }

  LocalFiles& files_;
  const RestoreShapes& shapes_;
  const TableRestore& request_;
  std::vector<std::string>& notes_;
  std::map<std::string, Versions> tables_;  // By name in lower case.
  std::vector<Link> links_;
};

}  // namespace

std::string misfit(const TableShape& earlier, const TableShape& now) {
  if (!earlier.problem.empty()) return earlier.problem;
  if (!now.problem.empty()) return now.problem;
  for (const std::string& column : earlier.columns)
    if (std::ranges::count(now.columns, column) == 0)
      return "it no longer has the column " + column;
  return same_row(earlier, now, "a", "b").empty() ? "its primary key has changed" : "";
}

Result<std::set<std::string>> return_rows(LocalFiles& files, const RestoreShapes& shapes,
                                          const TableRestore& request,
                                          const std::set<std::string>& chosen,
                                          std::vector<std::string>& notes) {
  return RowReturn(files, shapes, request, notes).run(chosen);
}

}  // namespace lockstep::restore
