#include "sim/features/loads/foreign_database.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include <array>
#include <string_view>

#include "base/check.h"
#include "sim/clients/requests.h"
#include "sim/oracles/sqlite_file.h"

namespace lockstep::sim {
namespace {

// Statements that belong together, separated by "|". @ stands for the prefix of names, and # for a
// query of the integers i from 1 to a drawn number.
constexpr std::string_view kMixedTable =
    "CREATE TABLE @mixed(v, \"a \"\"b\"\"\" TEXT COLLATE NOCASE DEFAULT 'tea; é')|"
    "INSERT INTO @mixed(v) VALUES(NULL), (-9223372036854775808), (0.1), (1e300), (3.0), (x''), "
    "(x'00ff'), (''), ('it''s' || char(10) || '😀€'), (replace(hex(zeroblob(1200)), '0', 'é'))|"
    "INSERT INTO @mixed(v) SELECT i * 1.0 / 7 FROM #|"
    "DELETE FROM @mixed WHERE rowid > 10 AND rowid % 3 = 0";
constexpr auto kSchemaParts = std::to_array<std::string_view>({
    "CREATE TABLE @orders(id INTEGER PRIMARY KEY AUTOINCREMENT, item TEXT UNIQUE, "
    "size AS (length(item)) STORED, loud AS (upper(item)))|"
    "CREATE TABLE @log(id REFERENCES @orders DEFERRABLE INITIALLY DEFERRED)|"
    "CREATE TRIGGER @logs AFTER INSERT ON @orders BEGIN INSERT INTO @log VALUES(new.id); END|"
    "INSERT INTO @orders(item) SELECT 'tea ' || i FROM #|"
    "INSERT INTO @orders(item) VALUES('gone')|"
    "DELETE FROM @log WHERE id IN (SELECT id FROM @orders WHERE item = 'gone')|"
    "DELETE FROM @orders WHERE item = 'gone'",
    "CREATE TABLE @pairs(a TEXT, b INT, c ANY, PRIMARY KEY(a, b DESC)) WITHOUT ROWID, STRICT|"
    "INSERT INTO @pairs SELECT char(97 + i % 5 * 20000), i, zeroblob(i) FROM #",
    "CREATE INDEX @by_value ON @mixed(typeof(v), length(v)) WHERE v IS NOT NULL|"
    "CREATE VIEW @view AS SELECT v /* ; */ FROM @mixed",
    "CREATE TABLE @keyed(k TEXT PRIMARY KEY, rowid)|INSERT INTO @keyed SELECT -i, i FROM #|"
    "DELETE FROM @keyed WHERE rowid = 1",
    "CREATE VIRTUAL TABLE @text USING fts5(body)|"
    "INSERT INTO @text(@text, rank) VALUES('rank', 'bm25(2.0)')|"
    "INSERT INTO @text(rowid, body) SELECT 3 * i, iif(i % 2, 'green tea', 'café') FROM #|"
    "CREATE VIRTUAL TABLE @words USING fts5vocab(@text, row)",
    "CREATE TABLE @notes(id INTEGER PRIMARY KEY, body)|"
    "INSERT INTO @notes SELECT i, iif(i % 3, 'tea', 'cake') FROM #|"
    "CREATE VIRTUAL TABLE @found USING fts5(body, content=@notes, content_rowid=id)|"
    "INSERT INTO @found(@found) VALUES('rebuild')",
    "CREATE VIRTUAL TABLE @old USING fts4(body, languageid=\"lid\")|"
    "INSERT INTO @old(docid, body, lid) SELECT 2 * i, 'tea ' || i, i % 2 FROM #",
    "CREATE VIRTUAL TABLE @boxes USING rtree(id, x0, x1, +label)|"
    "INSERT INTO @boxes SELECT i, i, i + 0.5, 'box' FROM #",
    "CREATE TABLE @dropped AS SELECT zeroblob(9000)|DROP TABLE @dropped",
    "PRAGMA user_version=7|PRAGMA application_id=-5",
});

void add_statements(std::vector<std::string>& all, std::string_view part, const std::string& prefix,
                    std::uint64_t rows) {
  all.emplace_back();
  for (std::size_t i = 0; i < part.size(); ++i) {
    if (part.substr(i).starts_with("||"))
      all.back() += part.substr(i++, 2);
    else if (part[i] == '|')
      all.emplace_back();
    else if (part[i] == '@')
      all.back() += prefix;
    else if (part[i] == '#')
      all.back() += fmt::format(
          "(WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < {}) "
          "SELECT i FROM c)",
          rows);
    else
      all.back() += part[i];
  }
}

std::string script_of(const std::vector<std::string>& statements, std::string_view line_end) {
  const std::string end = ';' + std::string(line_end);
  return fmt::format("BEGIN{0}{1}{0}COMMIT{0}", end, fmt::join(statements, end));
}

// The shell writes virtual tables straight into the schema, and dumps their shadow tables.
std::string shell_dump_of(SqliteFile& database) {
  std::string text = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n";
  bool edits_schema = false;
  for (const auto& table :
       database.rows("SELECT name, sql, quote(sql) FROM sqlite_schema WHERE type = 'table' "
                     "ORDER BY name = 'sqlite_sequence', rowid")) {
    const std::string& name = table[0];
    if (table[1].starts_with("CREATE VIRTUAL")) {
      if (!edits_schema) text += "PRAGMA writable_schema=ON;\n";
      edits_schema = true;
      text += fmt::format(
          "INSERT INTO "
          "sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','{0}','{0}',0,{1});\n",
          name, table[2]);
      continue;
    }
    text += name == "sqlite_sequence" ? "DELETE FROM sqlite_sequence;\n" : table[1] + ";\n";
    const auto columns =
        database.rows(fmt::format("SELECT group_concat(format('quote(\"%w\")', name), ' || '','' "
                                  "|| ') FROM pragma_table_info('{}')",
                                  name));
    for (const auto& row : database.rows(fmt::format("SELECT {} FROM {}", columns[0][0], name)))
      text += fmt::format("INSERT INTO {} VALUES({});\n", name, row[0]);
  }
  for (const auto& object :
       database.rows("SELECT sql FROM sqlite_schema WHERE type <> 'table' AND sql NOT NULL"))
    text += object[0] + ";\n";
  return text + (edits_schema ? "PRAGMA writable_schema=OFF;\nCOMMIT;\n" : "COMMIT;\n");
}

std::string utf16_of(const std::string& utf8, bool big_endian) {
  std::string out;
  const auto add = [&](char32_t unit) {
    out += static_cast<char>(big_endian ? unit >> 8U : unit);
    out += static_cast<char>(big_endian ? unit : unit >> 8U);
  };
  add(0xfeff);
  for (std::size_t at = 0; at < utf8.size();) {
    const auto first = static_cast<unsigned char>(utf8[at++]);
    const unsigned more = first < 0x80 ? 0 : first < 0xe0 ? 1 : first < 0xf0 ? 2 : 3;
    char32_t point = more == 0 ? first : first & (0x3fU >> more);
    for (unsigned i = 0; i < more; ++i)
      point = point << 6U | (static_cast<unsigned char>(utf8[at++]) & 0x3fU);
    if (point > 0xffff) add(0xd7c0 + (point >> 10U));
    add(point > 0xffff ? 0xdc00 + (point & 0x3ffU) : point);
  }
  return out;
}

}  // namespace

std::vector<std::string> draw_foreign_schema(Rng& rng, const std::string& prefix) {
  std::vector<std::string> statements;
  add_statements(statements, kMixedTable, prefix, rng.between(1, 60));
  for (const std::string_view part : kSchemaParts)
    if (rng.chance(1, 4)) add_statements(statements, part, prefix, rng.between(1, 30));
  return statements;
}

std::string draw_foreign_file(Rng& rng, const std::vector<std::string>& statements) {
  SqliteFile database;
  // Freed space is zeroed, so that the bytes depend on nothing but the statements.
  std::string settings = "PRAGMA secure_delete=ON;";
  if (rng.chance(2, 3)) {
    settings += fmt::format("PRAGMA page_size={};", one_of(rng, {512, 1024, 4096, 8192}));
    settings +=
        fmt::format("PRAGMA encoding='{}';", one_of(rng, {"UTF-8", "UTF-16le", "UTF-16be"}));
    settings += fmt::format("PRAGMA auto_vacuum={};", one_of(rng, {0, 0, 1, 2}));
    int reserved = one_of(rng, {0, 0, 8});
    sqlite3_file_control(database.handle(), "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved);
  }
  CHECK(database.run(settings + script_of(statements, "\n")).has_value());
  if (rng.chance(1, 4)) CHECK(database.run("ANALYZE").has_value());
  std::string file = database.bytes();
  if (rng.chance(1, 2)) file.replace(18, 2, "\2\2");  // WAL mode.
  return file;
}

std::string draw_damaged_file(Rng& rng, const std::string& prefix) {
  std::vector<std::string> statements = draw_foreign_schema(rng, prefix);
  const std::uint64_t damage = rng.below(9);
  if (damage == 0) statements.push_back("CREATE VIRTUAL TABLE " + prefix + "pages USING dbstat");
  if (damage == 1)
    statements.push_back(fmt::format(
        "PRAGMA writable_schema=ON; UPDATE sqlite_schema SET {} WHERE name = '{}mixed'",
        one_of(rng, {"sql = lower(sql)", "tbl_name = upper(name)", "sql = sql || ' oops('"}),
        prefix));
  // The index is not made from the rows that the table has.
  if (damage == 2)
    statements.push_back(fmt::format(
        "CREATE TABLE {0}t(a, b); INSERT INTO {0}t VALUES(1, 2); CREATE INDEX {0}i ON {0}t(a); "
        "PRAGMA writable_schema=ON; "
        "UPDATE sqlite_schema SET sql = replace(sql, '(a)', '(b)') WHERE name = '{0}i'",
        prefix));
  std::string file = draw_foreign_file(rng, statements);
  const std::size_t page_bytes = static_cast<unsigned char>(file[16]) * std::size_t{256};
  if (damage == 3) file.resize(file.size() - page_bytes);
  if (damage == 4) file.resize(file.size() - rng.between(1, page_bytes - 1));
  if (damage == 5) file[17] = 1;   // The page size is no power of two.
  if (damage == 6) file[59] = 4;   // There is no such encoding.
  if (damage == 7) file[38] ^= 1;  // The freelist has another length.
  if (damage == 8) {
    const auto root =
        SqliteFile(file).rows("SELECT min(rootpage) FROM sqlite_schema WHERE rootpage");
    file[(std::stoul(root[0][0]) - 1) * page_bytes] = 0;  // There is no such type of page.
  }
  return file;
}

std::string draw_foreign_dump(Rng& rng, const std::vector<std::string>& statements) {
  if (rng.chance(1, 2))
    return "-- A comment; it's first.\n" + script_of(statements, one_of(rng, {"\n", "\r\n", " "}));
  SqliteFile database;
  CHECK(database.run(script_of(statements, "\n")).has_value());
  return shell_dump_of(database);
}

std::string draw_text_encoding(Rng& rng, const std::string& utf8) {
  const std::uint64_t choice = rng.below(6);
  if (choice < 2) return utf16_of(utf8, choice == 0);
  return choice == 2 ? "\xef\xbb\xbf" + utf8 : utf8;
}

}  // namespace lockstep::sim
