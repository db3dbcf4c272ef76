#include "sql/backup/dump.h"

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "sql/backup/dump_queries.h"
#include "sql/backup/module_table.h"
#include "sql/util/literals.h"
#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

constexpr Tunable<std::size_t> kDumpPieceBytes{"dump_chunk_bytes", 64u << 10};
constexpr std::size_t kColumnsMax = 2000;  // of a table, and of what a query answers

struct Object {
  std::string type, name, table, sql;
  ModuleTable made_with;    // if it is a virtual table
  bool goes_first = false;  // its name is refused once a certain virtual table is there
};

std::string literal(std::string_view text) {
  std::string out;
  append_literal(out, text);
  return out;
}

// What a full text table was told, of the table in which it keeps that. FTS5 refuses settings that
// it does not know, and a newer one than ours may have left some.
std::string settings_query(const std::string& kept, bool is_fts5) {
  const std::string from = " FROM main." + name_in_quotes(kept);
  if (!is_fts5) return "SELECT 'automerge=' || value" + from + " WHERE id = 2";
  return "SELECT k, v" + from +
         " WHERE lower(k) IN ('pgsz','hashsize','automerge','usermerge','crisismerge',"
         "'deletemerge','rank','secure-delete')";
}

constexpr std::array kRowIdNames = {"rowid", "_rowid_", "oid"};

bool names_row_id(std::string_view sql) {
  return std::ranges::any_of(kRowIdNames, [sql](const char* name) { return has_word(sql, name); });
}

// A name of the rows' ids that none of the columns has taken; "": they have none.
std::string row_id_beside(const std::vector<std::string>& columns) {
  for (const char* name : kRowIdNames)
    if (std::ranges::none_of(columns, [&](auto& each) { return to_lower(each) == name; }))
      return name;
  return "";
}

class Dump {
 public:
  Dump(const DumpSource& source, const std::vector<std::string>& tables, const PutPiece& put,
       bool keeps_rowids)
      : queries_(source), put_(put), keeps_rowids_(keeps_rowids) {
    for (const std::string& table : tables) wanted_.insert(to_lower(table));
  }

  BackupEnd run() {
    read_schema();
    if (queries_.go_on())
      for (const std::string& table : wanted_)
        if (!tables_.contains(table))
          return {.code = SQLITE_ERROR, .error = "no such table: " + table};
    write("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n");
    for (const std::string& table : wanted_)
      if (shadows_.contains(table) || (table.starts_with("sqlite_") && table != "sqlite_sequence"))
        write(
            comment_line(name_in_quotes(table) + " is not in this dump: it is an internal table"));
    write_tables();
    write_sequence();
    for (const Object& each : objects_)
      if (each.type != "table" && !each.sql.empty() && is_wanted(each.table) &&
          !LOCKSTEP_BUG(dump_omits_objects))
        write(with_end(each.sql));
    // These may be made of any table or view, when they are created or when they are filled.
    for (const Object& each : objects_)
      if (is_dumped(each) && each.made_with.is_index_only()) write_index(each);
    if (tables_.contains("sqlite_stat1") && wanted_.empty()) write("ANALYZE;\n");
    if (wanted_.empty()) write_versions();
    write("COMMIT;\n");
    flush();
    return queries_.end();
  }

 private:
  void read_schema() {
    constexpr char kSchema[] = "SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY rowid";
    queries_.each_row("the schema", kSchema, [this](sqlite3_stmt* row) {
      Object object{text_at(row, 0), text_at(row, 1), text_at(row, 2), text_at(row, 3), {}};
      if (object.type == "table") {
        tables_.insert(to_lower(object.name));
        object.made_with = ModuleTable(object.sql);
        has_virtual_ = has_virtual_ || object.made_with.is_virtual();
        for (const std::string_view shadow : object.made_with.shadows())
          shadows_.insert(to_lower(object.name) + '_' + std::string(shadow));
      }
      if ((object.type == "table" || object.type == "index") && names_row_id(object.sql))
        uses_ids_.insert(object.table);
      objects_.push_back(std::move(object));
    });
    for (Object& each : objects_)
      if (each.type == "table" && only_looks_like_a_shadow(to_lower(each.name), each.sql))
        each.goes_first = shadows_.erase(to_lower(each.name)) > 0;
    // By SQLite's convention, a module keeps the data of table T in tables named T_*.
    for (const Object& each : objects_)
      if (each.made_with.is_of_extension() && wanted_.contains(to_lower(each.name)))
        for (const std::string& table : tables_)
          if (table.starts_with(to_lower(each.name) + '_')) wanted_.insert(table);
  }

  [[nodiscard]] bool is_wanted(const std::string& table) const {
    return wanted_.empty() || wanted_.contains(to_lower(table));
  }
  // What modules keep in tables of their own they make anew.
  [[nodiscard]] bool is_dumped(const Object& each) const {
    return each.type == "table" && !each.name.starts_with("sqlite_") && is_wanted(each.name) &&
           !shadows_.contains(to_lower(each.name));
  }
  // By name.
  [[nodiscard]] std::vector<const Object*> tables() const {
    std::vector<const Object*> found;
    for (const Object& each : objects_)
      if (is_dumped(each) && !each.made_with.is_index_only()) found.push_back(&each);
    std::ranges::sort(found, {}, [](const Object* each) {
      return std::pair(!each->goes_first, std::string_view(each->name));
    });
    return found;
  }

  // A stored row can violate a CHECK: it was written with PRAGMA ignore_check_constraints, or the
  // expression depends on a PRAGMA or on a function whose result has changed.
  void write_tables() {
    const std::vector<const Object*> all = tables();
    const bool has_check =
        std::ranges::any_of(all, [](const Object* each) { return has_word(each->sql, "check"); });
    if (has_check) write("PRAGMA ignore_check_constraints=ON;\n");
    for (const Object* table : all) write_table(*table);
    if (has_check) write("PRAGMA ignore_check_constraints=OFF;\n");
  }

  void write_table(const Object& table) {
    const ModuleTable& made_with = table.made_with;
    if (made_with.is_of_extension()) return write_schema_row(table);
    if (made_with.is_virtual() && !write_virtual(table)) return;
    if (!made_with.is_virtual()) {
      write(with_end(table.sql));
      has_sequence_ = has_sequence_ || has_word(table.sql, "autoincrement");
    }
    if (!made_with.has_rows()) return;
    // Without generated columns, which cannot be written, and of hidden ones only what is data.
    std::vector<std::string> columns;
    std::vector<std::string> names;  // of all
    std::string hidden;
    bool has_key = false;
    queries_.each_row(name_in_quotes(table.name),
                      "PRAGMA main.table_xinfo(" + literal(table.name) + ")",
                      [&](sqlite3_stmt* row) {
                        const int kind = sqlite3_column_int(row, 6);
                        names.push_back(text_at(row, 1));
                        has_key = has_key || sqlite3_column_int(row, 5) > 0;
                        if (kind == 0) columns.push_back(text_at(row, 1));
                        if (kind == 1) hidden = text_at(row, 1);
                      });
    if (made_with.has_language()) columns.push_back(hidden);
    std::string id = row_id_beside(names);
    if (id.empty() && made_with.is_full_text() && made_with.module() != "fts5") id = "docid";
    const bool with_ids = made_with.is_virtual()
                              ? made_with.has_row_ids()
                              : columns.size() < kColumnsMax && keeps_ids(table, id, has_key);
    write_rows(table.name, columns, with_ids, with_ids ? id : "");
  }

  // Rows of virtual tables keep their ids, and are commonly joined to others' by them.
  bool keeps_ids(const Object& table, const std::string& id, bool has_key) {
    const bool needs_ids = has_virtual_ || keeps_rowids_ || uses_ids_.contains(table.name);
    if (!needs_ids || id.empty()) return false;
    const std::string name = name_in_quotes(table.name);
    // A primary key without an index is the id, and is written anyway.
    bool is_key = has_key;
    queries_.each_row(name, "PRAGMA main.index_list(" + literal(table.name) + ")",
                      [&](sqlite3_stmt* row) { is_key = is_key && text_at(row, 3) != "pk"; });
    return !is_key &&
           queries_.fault_of(name, "SELECT " + id + " FROM main." + name + " LIMIT 0").empty();
  }

  // `list`: the name of the ids, if they have one and are written.
  void write_rows(const std::string& table, const std::vector<std::string>& columns, bool with_ids,
                  std::string list) {
    for (const std::string& each : columns)
      list += (list.empty() ? "" : ",") + name_in_quotes(each);
    if (list.empty()) return;
    const std::string name = name_in_quotes(table);
    const std::string insert =
        "INSERT INTO " + name + (with_ids ? '(' + list + ')' : "") + " VALUES(";
    queries_.each_row(name, "SELECT " + list + " FROM main." + name,
                      [&](sqlite3_stmt* row) { write_row(insert, row); });
  }

  void write_row(const std::string& insert, sqlite3_stmt* row) {
    text_ += insert;
    for (int i = 0; i < sqlite3_column_count(row); ++i) {
      if (i > 0) text_ += ',';
      append_literal(text_, row, i);
    }
    write(");\n");
  }

  // As the sqlite3 shell does it: the module does not run, and the tables in which it keeps its
  // data are dumped like any other.
  void write_schema_row(const Object& table) {
    const std::string name = literal(table.name);
    write(
        "PRAGMA writable_schema=ON;\nINSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)"
        "VALUES('table'," +
        name + ',' + name + ",0," + literal(table.sql) + ");\nPRAGMA writable_schema=OFF;\n");
  }

  // What makes the table, and its settings; or why it cannot be made. False: it is not made.
  bool write_virtual(const Object& table) {
    const std::string name = name_in_quotes(table.name);
    // It may be there and yet not be read: its module's functions were another program's.
    const char* const rows = table.made_with.has_rows() ? " LIMIT 1" : " LIMIT 0";
    const std::string fault = table.made_with.is_unknown()
                                  ? "no such module: " + table.made_with.module()
                                  : queries_.fault_of(name, "SELECT * FROM main." + name + rows);
    if (!fault.empty())
      write(comment_line(name + " is not in this dump: " + fault));
    else
      write(with_end(table.sql));
    if (fault.empty() && table.made_with.is_full_text()) write_settings(table);
    return fault.empty();
  }

  // A full text table is told its settings by inserting them.
  void write_settings(const Object& table) {
    const std::string name = name_in_quotes(table.name);
    const bool is_fts5 = table.made_with.module() == "fts5";
    const std::string kept = table.name + (is_fts5 ? "_config" : "_stat");
    if (!tables_.contains(to_lower(kept)) || !shadows_.contains(to_lower(kept))) return;
    const std::string insert =
        "INSERT INTO " + name + '(' + name + (is_fts5 ? ",rank) VALUES(" : ") VALUES(");
    queries_.each_row(name, settings_query(kept, is_fts5),
                      [&](sqlite3_stmt* row) { write_row(insert, row); });
  }

  void write_index(const Object& table) {
    const std::string name = name_in_quotes(table.name);
    if (!write_virtual(table)) return;
    if (table.made_with.keeps_no_text())
      return write(comment_line(name + " is contentless, so its index is not in this dump"));
    const std::string fault = queries_.fault_of(name, "SELECT * FROM main." + name);
    write(fault.empty()
              ? "INSERT INTO " + name + '(' + name + ") VALUES('rebuild');\n"
              : comment_line(name + " is empty here, as its text cannot be read: " + fault));
  }

  // The counters of AUTOINCREMENT, which are there only if a table has one: last, as the rows of
  // others change them.
  void write_sequence() {
    if (!has_sequence_) return;
    const std::string name = name_in_quotes("sqlite_sequence");
    if (wanted_.empty()) write("DELETE FROM " + name + ";\n");
    queries_.each_row(name, "SELECT name, seq FROM main." + name, [&](sqlite3_stmt* row) {
      const std::string table = text_at(row, 0);
      if (!is_wanted(table)) return;
      if (!wanted_.empty()) write("DELETE FROM " + name + " WHERE name=" + literal(table) + ";\n");
      write_row("INSERT INTO " + name + " VALUES(", row);
    });
  }

  // By which programs tell what they have before them.
  void write_versions() {
    for (const std::string name : {"user_version", "application_id"})
      queries_.each_row(name, "PRAGMA main." + name, [&](sqlite3_stmt* row) {
        const int value = sqlite3_column_int(row, 0);
        if (value != 0) write("PRAGMA " + name + '=' + std::to_string(value) + ";\n");
      });
  }

  void write(std::string_view text) {
    text_ += text;
    if (text_.size() >= kDumpPieceBytes()) flush();
  }
  void flush() {
    if (queries_.go_on() && !put_(std::exchange(text_, {}))) queries_.stop();
    text_.clear();
  }

  DumpQueries queries_;
  const PutPiece& put_;
  const bool keeps_rowids_;
  // Names in lower case.
  std::set<std::string> wanted_;
  std::set<std::string> tables_;
  std::set<std::string> shadows_;
  std::vector<Object> objects_;
  // The tables with a CHECK or a partial index that may reject rows with other ids.
  std::set<std::string> uses_ids_;
  bool has_sequence_ = false;
  bool has_virtual_ = false;
  std::string text_;
};

}  // namespace

BackupEnd write_dump(const DumpSource& source, const std::vector<std::string>& tables,
                     const PutPiece& put, bool keeps_rowids) {
  return Dump(source, tables, put, keeps_rowids).run();
}

}  // namespace lockstep::sql
