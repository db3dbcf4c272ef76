#include "shell/session/dump.h"

#include <algorithm>
#include <map>
#include <optional>

#include "shell/session/session.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr int kAttempts = 5;
// Of one INSERT: a node reads a few long statements much faster than many short ones.
constexpr std::size_t kRowsMax = 100;
constexpr std::size_t kRowsBytesMax = 1u << 20;

// type, name, tbl_name, sql, and for tables whether they are shadow or virtual.
constexpr char kSchema[] =
    "SELECT type, name, tbl_name, sql, coalesce((SELECT l.type FROM pragma_table_list AS l WHERE "
    "l.schema = 'main' AND l.name = m.name), '') FROM sqlite_master AS m ORDER BY m.rowid";
// Without generated and hidden columns, which cannot be written.
constexpr char kColumns[] =
    "SELECT m.name, c.name FROM sqlite_master AS m, pragma_table_info(m.name) AS c "
    "WHERE m.type = 'table' ORDER BY m.rowid, c.cid";

struct Object {
  std::string type, name, table, sql, kind;
  [[nodiscard]] bool is_internal() const { return name.starts_with("sqlite_"); }
};

struct DumpedSchema {
  std::vector<Json> objects_rows, columns_rows;  // as they came, to be compared
  std::vector<Object> objects;
  std::map<std::string, std::vector<std::string>> columns;
};

Result<DumpedSchema> read_schema(Session& session) {
  DumpedSchema schema;
  TRY_ASSIGN(schema.objects_rows, session.rows_of(kSchema));
  TRY_ASSIGN(schema.columns_rows, session.rows_of(kColumns));
  for (const Json& row : schema.objects_rows)
    schema.objects.push_back({row.items[0].text, row.items[1].text, row.items[2].text,
                              row.items[3].text, row.items[4].text});
  for (const Json& row : schema.columns_rows)
    schema.columns[row.items[0].text].push_back(row.items[1].text);
  return schema;
}

bool same_rows(const std::vector<Json>& one, const std::vector<Json>& other) {
  return std::ranges::equal(one, other, {}, to_text, to_text);
}

// What a virtual table is made with, in lower case and without blanks: "fts5(a,b,content='')".
std::string module_of(const Object& table) {
  std::string text;
  for (const char c : table.sql)
    if (trimmed({&c, 1}).size() == 1) text += c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  const std::size_t at = text.find("using");
  return at == std::string::npos ? "" : text.substr(at + 5);
}

bool has_option(const std::string& module, const std::string& option) {
  return module.find(',' + option) != std::string::npos ||
         module.find('(' + option) != std::string::npos;
}

std::string insert_of(const std::string& table, const std::vector<std::string>& columns,
                      bool with_rowid) {
  std::string text = "INSERT INTO " + quoted_name(table);
  if (with_rowid) {
    text += "(rowid";
    for (const std::string& each : columns) text += ',' + quoted_name(each);
    text += ')';
  }
  return text + " VALUES";
}

// One table on its way into the text.
struct Part {
  const Object* table = nullptr;
  std::string head;    // before its rows
  std::string insert;  // the beginning of their INSERTs
  std::string query;   // of its rows; "": none are asked for
  std::string tail;    // behind them
};

Part part_of(const Object& table, const DumpedSchema& schema, bool exact) {
  Part part{&table, table.sql + ";\n", {}, {}, {}};
  const auto columns = schema.columns.find(table.name);
  if (columns == schema.columns.end()) return part;
  if (table.name == "sqlite_sequence") part.head = "DELETE FROM \"sqlite_sequence\";\n";
  const std::string module = table.kind == "virtual" ? module_of(table) : "";
  const bool full_text = module.starts_with("fts");
  if (full_text && has_option(module, "content=")) {
    const std::string name = quoted_name(table.name);
    // An index of another table's text is made anew from it; one without any text cannot be.
    const bool no_text = has_option(module, "content=''") || has_option(module, "content=\"\"");
    part.tail = no_text ? "-- " + name + " is contentless, so its index is not in this dump\n"
                        : "INSERT INTO " + name + '(' + name + ") VALUES('rebuild');\n";
    return part;
  }
  part.insert = insert_of(table.name, columns->second, full_text);
  part.query = select_values(table.name, columns->second, full_text, exact);
  return part;
}

// Writes the rows of the batch as they come, if the schema is still the one they were asked for.
class Writer final : public Results {
 public:
  Writer(const DumpedSchema& schema, const std::vector<Part>& parts, const DumpTarget& target)
      : schema_(schema), parts_(parts), target_(target) {}

  bool schema_changed = false;
  bool lost_bytes = false;  // a text had bytes that JSON cannot carry, or U+FFFD itself

  void begin_rows(const Json&) override { head(); }
  void row(const Json& cells) override {
    if (statement_ < 2) {
      rows_.push_back(cells);
      return;
    }
    const std::string& text = cells.items[0].text;
    lost_bytes = lost_bytes || text.find("\uFFFD") != std::string::npos;
    if (rows_in_insert_ == kRowsMax || bytes_in_insert_ > kRowsBytesMax) end_insert();
    const std::string before = rows_in_insert_ == 0 ? parts_[next_ - 1].insert + '\n' : ",\n";
    ++rows_in_insert_;
    bytes_in_insert_ += text.size();
    if (status_) status_ = target_.write(before + text);
  }
  Status statement(const Json& result) override {
    if (const auto error = result.text_of("error"); !error.empty())
      return fail(Errc::refused, std::string(error));
    if (statement_ < 2) {
      const auto& known = statement_ == 0 ? schema_.objects_rows : schema_.columns_rows;
      schema_changed = schema_changed || !same_rows(rows_, known);
      rows_.clear();
      if (schema_changed)
        return fail(Errc::busy, "the schema kept changing during the dump; try again");
    } else {
      head();
      end_insert();
      if (status_) status_ = target_.write(parts_[next_ - 1].tail);
    }
    ++statement_;
    begun_ = false;
    return status_;
  }
  // The parts behind the last one with rows.
  Status finish() {
    while (next_ < parts_.size()) write_alone(parts_[next_++]);
    return status_;
  }

 private:
  // Writes what stands before the rows of the present statement.
  void head() {
    if (statement_ < 2 || begun_) return;
    begun_ = true;
    while (parts_[next_].query.empty()) write_alone(parts_[next_++]);
    if (status_) status_ = target_.write(parts_[next_++].head);
  }
  void end_insert() {
    if (rows_in_insert_ > 0 && status_) status_ = target_.write(";\n");
    rows_in_insert_ = bytes_in_insert_ = 0;
  }
  void write_alone(const Part& part) {
    if (status_) status_ = target_.write(part.head + part.tail);
  }

  const DumpedSchema& schema_;
  const std::vector<Part>& parts_;
  const DumpTarget& target_;
  std::vector<Json> rows_;
  std::size_t statement_ = 0;
  std::size_t next_ = 0;  // the part that follows
  std::size_t rows_in_insert_ = 0;
  std::size_t bytes_in_insert_ = 0;
  bool begun_ = false;
  Status status_;
};

class Dump {
 public:
  Dump(Session& session, const std::vector<std::string>& tables, const DumpTarget& target)
      : session_(session), tables_(tables), target_(target) {}

  Status run() {
    bool exact = false;
    for (int attempt = 0;; ++attempt) {
      TRY_ASSIGN(const DumpedSchema schema, read_schema(session_));
      TRY(check_tables(schema));
      const std::vector<Part> parts = parts_of(schema, exact);
      Writer writer(schema, parts, target_);
      const Status sent = write(schema, parts, writer);
      const bool again = writer.schema_changed || (sent && writer.lost_bytes && !exact);
      if (!again || attempt == kAttempts) return sent;
      exact = exact || writer.lost_bytes;
      TRY(target_.clear());
    }
  }

 private:
  [[nodiscard]] bool is_wanted(const std::string& table) const {
    return tables_.empty() ||
           std::ranges::any_of(tables_, [&](auto& each) { return same_word(each, table); });
  }
  [[nodiscard]] Status check_tables(const DumpedSchema& schema) const {
    for (const std::string& table : tables_) {
      const bool known = std::ranges::any_of(schema.objects, [&](const Object& each) {
        return each.type == "table" && same_word(each.name, table);
      });
      if (!known) return fail(Errc::not_found, "no such table: " + table);
    }
    return {};
  }

  // Tables by name; sqlite_sequence last, as the rows of others change it.
  [[nodiscard]] std::vector<Part> parts_of(const DumpedSchema& schema, bool exact) const {
    std::vector<Part> parts;
    for (const Object& each : schema.objects) {
      const bool sequence = each.name == "sqlite_sequence" && tables_.empty();
      if (each.type == "table" && each.kind != "shadow" && is_wanted(each.name) &&
          (sequence || !each.is_internal()))
        parts.push_back(part_of(each, schema, exact));
    }
    std::ranges::sort(parts, {}, [](const Part& each) {
      return std::pair(each.table->name == "sqlite_sequence", each.table->name);
    });
    return parts;
  }

  Status write(const DumpedSchema& schema, const std::vector<Part>& parts, Writer& writer) {
    Session::Batch batch{.path = "/db/query?transaction&level=" + session_.settings.level,
                         .statements = {json_string(kSchema), json_string(kColumns)},
                         .repeat = client::Repeat::safely};
    for (const Part& part : parts)
      if (!part.query.empty()) batch.statements.push_back(json_string(part.query));
    TRY(target_.write("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n"));
    TRY(session_.send(batch, writer));
    TRY(writer.finish());
    bool analyzed = false;
    for (const Object& each : schema.objects) {
      analyzed = analyzed || each.name == "sqlite_stat1";
      if (each.type != "table" && !each.sql.empty() && is_wanted(each.table))
        TRY(target_.write(each.sql + ";\n"));
    }
    if (analyzed && tables_.empty()) TRY(target_.write("ANALYZE;\n"));
    return target_.write("COMMIT;\n");
  }

  Session& session_;
  const std::vector<std::string>& tables_;
  const DumpTarget& target_;
};

// The columns' values with commas between them. A balanced tree, as SQLite bounds how deep an
// expression may be.
std::string joined(const std::vector<std::string>& values, std::size_t first, std::size_t end) {
  if (end - first == 1) return values[first];
  const std::size_t middle = first + (end - first) / 2;
  return '(' + joined(values, first, middle) + "||','||" + joined(values, middle, end) + ')';
}

}  // namespace

std::string select_values(const std::string& table, const std::vector<std::string>& columns,
                          bool with_rowid, bool exact) {
  std::vector<std::string> values;
  if (with_rowid) values.emplace_back("quote(rowid)");
  for (const std::string& each : columns) {
    const std::string name = quoted_name(each);
    // quote() ends a text at its first NUL, and makes 0.0 of -0.0.
    std::string odd = "instr(CAST(" + name + " AS BLOB),x'00')";
    if (exact) odd += " OR " + name + " GLOB '*[^'||char(1)||'-'||char(127)||']*'";
    values.push_back("CASE WHEN typeof(" + name + ")='text' AND (" + odd +
                     ") THEN 'CAST(x'''||hex(" + name + ")||''' AS TEXT)' WHEN typeof(" + name +
                     ")='real' AND " + name + "=0 AND atan2(" + name +
                     ",-1)<0 THEN '-0.0' ELSE quote(" + name + ") END");
  }
  return "SELECT '('||" + joined(values, 0, values.size()) + "||')' FROM " + quoted_name(table);
}

Status dump(Session& session, const std::vector<std::string>& tables, const DumpTarget& target) {
  return Dump(session, tables, target).run();
}

}  // namespace lockstep::shell
