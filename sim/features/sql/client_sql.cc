#include "sim/features/sql/client_sql.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "sim/machine/util/draws.h"

namespace lockstep::sim::generated {
namespace {

using hrana::Role;

// No constraint of this table can fail, so the order in which a write visits its rows is invisible.
constexpr char kValuesTable[] =
    "CREATE TABLE gen_values(id INTEGER PRIMARY KEY, t VARCHAR(20), r REAL, bytes BLOB, u, "
    "flag BOOLEAN DEFAULT 1, at DATETIME DEFAULT CURRENT_TIMESTAMP)";
constexpr char kExtraTable[] = "CREATE TABLE IF NOT EXISTS gen_extra(id INTEGER PRIMARY KEY, a)";
constexpr char kSchemaQuery[] =
    "SELECT type, name, length(sql) FROM sqlite_schema WHERE name GLOB 'gen_*' ORDER BY name";

}  // namespace

bool has_leader_inputs(const hrana::Statement& statement) {
  return statement.sql.contains("INTO gen_values");
}

ClientSql::ClientSql(Rng rng, bool may_be_concurrent, Quoting quoting)
    : rng_(rng),
      tables_(rng.derive("tables"), !may_be_concurrent),
      has_full_text_(rng.derive("full text").chance(1, 8)),
      has_statistics_(rng.derive("statistics").chance(1, 3)),
      quoting_(quoting) {}

hrana::Statement ClientSql::draw(Role role, Patterns patterns) {
  hrana::Statement statement{.role = role};
  const std::string_view pattern = one_of(rng_, patterns);
  for (std::size_t i = 0; i < pattern.size(); ++i) {
    const char c = pattern[i];
    if (c == '#')
      statement.sql += std::to_string(rng_.between(1, 9));
    else if (c == '~')
      statement.sql += RandomSql::table_name(rng_.below(RandomSql::kTables));
    else
      statement.sql += c;
    if (c == '?') statement.arguments.push_back({"", value()});
    // A name has one letter. Named arguments are sent in reverse order.
    if (c == ':' || c == '@' || c == '$')
      statement.arguments.insert(statement.arguments.begin(),
                                 {std::string(1, pattern[i + 1]), value()});
  }
  return statement;
}

sql::Cell ClientSql::value() {
  using namespace std::string_literals;
  switch (rng_.below(8)) {
    case 0:
      return wire::Null{};
    case 1:
      return one_of<std::int64_t>(rng_, {-1, 9'007'199'254'740'993, INT64_MAX, INT64_MIN});
    case 2:
      return one_of(rng_, {2.5, -0.125, 1234567.890625});
    case 3:
    case 4:
      if (rng_.chance(1, 20)) return std::string(rng_.between(300, 5'000), 'w');
      return one_of(rng_, {""s, "it's"s, "7"s, "x'0'"s, "a\0b"s, "<\"\\\n\t>; --"s,
                           "\xc3\xa9\xe2\x80\xa8\xf0\x9f\x99\x82"s});
    case 5:
      return sql::Bytes{one_of(rng_, {""s, "b"s, "\0\xff"s, "abc"s, "\xff\x7f?>"s})};
    default:
      return static_cast<std::int64_t>(rng_.below(6));
  }
}

StatementList ClientSql::schema(bool foreign_keys) {
  StatementList texts(1);
  std::string script = "PRAGMA foreign_keys = OFF; BEGIN; ";
  for (const char* table : {"gen_values", "gen_extra", "gen_old"})
    script += fmt::format("DROP TABLE IF EXISTS {}; ", table);
  for (std::string& sql : tables_.schema()) {
    if (sql.starts_with("DROP TABLE") || sql.starts_with("CREATE TABLE"))
      script += sql + "; ";
    else
      texts.push_back({Role::write, std::move(sql)});
  }
  script += fmt::format("{}; {}; ", kValuesTable, kExtraTable);
  script += "CREATE VIEW IF NOT EXISTS gen_view AS SELECT * FROM gen_0; ";
  if (quoting_ == Quoting::also_in_schema)
    script += R"(CREATE VIEW IF NOT EXISTS gen_quoted AS SELECT "id", "word" AS w FROM gen_0; )";
  if (has_full_text_) script += "CREATE VIRTUAL TABLE IF NOT EXISTS gen_text USING fts5(x); ";
  texts.front() = {Role::write,
                   fmt::format("{}COMMIT; PRAGMA foreign_keys = {}", script, foreign_keys)};
  texts.push_back(draw(
      Role::write, {"INSERT INTO gen_values(t, r, bytes, u) VALUES(?, ?, ?, ?), (?, ?, ?, ?)"}));
  if (has_statistics_) texts.push_back({Role::write, "ANALYZE gen_values"});
  return texts;
}

hrana::Statement ClientSql::quoting_setting() {
  const bool is_on = rng_.chance(1, 5);
  return {Role::setting,
          fmt::format("PRAGMA lockstep_dqs_{} = {:d}", one_of(rng_, {"ddl", "dml", "dml"}), is_on)};
}

// The texts are few, so that they meet the statements that other clients have left in a cache.
hrana::Statement ClientSql::quoting_query() {
  return draw(Role::read, {R"(SELECT "id", "word" FROM gen_0 ORDER BY id)",
                           R"(SELECT count(*) FROM gen_values WHERE "tt" <> 'a')",
                           "SELECT * FROM gen_quoted ORDER BY id"});
}

hrana::Statement ClientSql::quoting_write() {
  if (quoting_ == Quoting::also_in_schema && rng_.chance(1, 3))
    return draw(Role::write, {R"(CREATE INDEX gen_quoted_index ON gen_extra(a) WHERE a <> "word")",
                              "DROP INDEX IF EXISTS gen_quoted_index"});
  return draw(Role::write, {R"(DELETE FROM gen_extra WHERE "aa" <> 'a' AND id = #)",
                            R"(REPLACE INTO gen_extra("id", a) VALUES(#, "word"))",
                            R"(UPDATE gen_values SET "t" = "word" WHERE id >= #)"});
}

// A function or a virtual table takes its arguments from the columns of another table.
hrana::Statement ClientSql::correlated_query() {
  if (has_full_text_ && rng_.chance(1, 2))
    return draw(Role::read,
                {"SELECT x.id, gen_text.rowid, highlight(gen_text, 0, '[', x.id) FROM ~ x, "
                 "gen_text('w' || x.id) ORDER BY 1, 2"});
  return draw(
      Role::read,
      {("SELECT x.id, j.key, j.value FROM ~ x, json_each(json_array(x.a, x.id + #)) j "
        "WHERE x.id < # ORDER BY 1, 2"),
       ("SELECT s.name, c.name, c.type FROM sqlite_schema s, pragma_table_info(s.name) c "
        "WHERE s.type = 'table' AND s.name GLOB 'gen_[0e]*' ORDER BY 1, c.cid"),
       ("SELECT x.id, instr(y.t, x.b), y.t LIKE '%' || x.a, length(trim(y.t, x.b)) FROM ~ x "
        "JOIN gen_values y ON y.id = x.id - # ORDER BY 1")});
}

hrana::Statement ClientSql::correct_query() {
  if (rng_.chance(1, 14)) return correlated_query();
  if (has_quoted_strings() && rng_.chance(1, 3)) return quoting_query();
  if (has_full_text_ && rng_.chance(1, 6))
    return draw(
        Role::read,
        {"SELECT rowid, highlight(gen_text, 0, '[', ']') FROM gen_text('w# OR w#') ORDER BY 1"});
  const std::uint64_t kind = rng_.below(10);
  if (kind < 5) return {.sql = tables_.query()};
  if (kind < 8)
    return draw(
        Role::read,
        {"SELECT * FROM gen_values ORDER BY id",
         "select * from gen_values order by id desc limit #",
         "SELECT id, u, ? AS u FROM gen_values WHERE t IS NOT ? ORDER BY id",
         ("SELECT CAST(x'636166e920ff' AS TEXT) AS not_utf8, "
          "replace(hex(zeroblob(#)), '0', char(34, 233, 8364, 128512, 120)) AS t"),
         "SELECT :a, typeof(@b), $c", "VALUES(?2, ?1)", "SELECT * FROM gen_view ORDER BY id",
         "SELECT * FROM gen_extra ORDER BY id", "SELECT * FROM gen_temp ORDER BY id",
         "-- A comment; with a semicolon.\nSELECT 'a' LIKE 'A', count(*) FROM ~",
         "SELECT id, abs(-9223372036854775807 - (id > #)) FROM ~ ORDER BY id",
         "WITH w(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM w LIMIT #00) SELECT sum(i) FROM w"});
  return draw(
      Role::read,
      {"PRAGMA table_info(~)", "PRAGMA main.table_xinfo(gen_extra)", "PRAGMA index_list(~)",
       "PRAGMA foreign_key_list(~)", "PRAGMA integrity_check(~)", "PRAGMA quick_check(~)",
       "SELECT count(*) FROM pragma_foreign_key_check('~')", "PRAGMA foreign_keys",
       "PRAGMA application_id", "PRAGMA automatic_index", "PRAGMA legacy_alter_table", kSchemaQuery,
       "EXPLAIN SELECT # + 1", "EXPLAIN QUERY PLAN SELECT * FROM gen_extra WHERE id = 1",
       "EXPLAIN QUERY PLAN UPDATE gen_extra SET a = 0 WHERE id = #"});
}

hrana::Statement ClientSql::correct_write() {
  if (has_quoted_strings() && rng_.chance(1, 4)) return quoting_write();
  if (has_full_text_ && rng_.chance(1, 5))
    return draw(Role::write, {"REPLACE INTO gen_text(rowid, x) VALUES(#, 'w# w# w#')",
                              "INSERT INTO gen_text(rowid, x) VALUES(#, 'w# w#')",
                              "UPDATE gen_extra SET a = (SELECT count(*) FROM gen_text('w' || id))",
                              "DELETE FROM gen_text WHERE gen_text MATCH 'w#'"});
  if (has_statistics_ && rng_.chance(1, 12))
    return draw(Role::write,
                {"ANALYZE gen_values", "DELETE FROM sqlite_stat1 WHERE tbl = 'gen_values'"});
  if (rng_.chance(2, 3)) return plain_write();
  return draw(
      Role::write,
      {"INSERT INTO gen_values(t, r, bytes, u) VALUES(?, ?, ?, ?)",
       "INSERT INTO gen_values(bytes, u, flag) VALUES(:a, @b, $c) RETURNING *",
       "INSERT INTO gen_values(u, at) VALUES(?2, 170000000#), (?1, 170000000#000) RETURNING id, at",
       "INSERT INTO gen_values(t, u) VALUES(hex(randomblob(#)), random()) RETURNING t, u",
       "INSERT INTO gen_values(t, u) VALUES(datetime('now', 'subsec'), unixepoch())",
       "UPDATE gen_values SET u = ?, flag = NOT flag WHERE id >= #",
       "UPDATE gen_values SET u = x.id FROM ~ x WHERE x.id = gen_values.id + #",
       "DELETE FROM gen_values WHERE id > 2 ORDER BY id LIMIT #",
       "REPLACE INTO gen_extra(id, a) VALUES(#, ?)",
       "INSERT INTO gen_extra(id, a) VALUES(#, :a) ON CONFLICT DO UPDATE SET a = :b RETURNING *",
       "WITH v AS (SELECT id FROM gen_view) DELETE FROM gen_extra WHERE id - # IN v",
       ("REPLACE INTO gen_extra(id, a) SELECT j.value, x.b FROM ~ x, "
        "json_each(json_array(x.id % 3, #)) j ORDER BY x.id, j.key"),
       "REPLACE INTO gen_extra(id, a) VALUES(#, #) RETURNING CAST(x'636166e920ff' AS TEXT) AS t",
       "UPDATE gen_view SET a = #"});
}

// The position of any occurrence of `part`, or npos.
std::size_t ClientSql::draw_position(std::string_view text, std::string_view part) {
  const std::size_t at = text.find(part, rng_.below(text.size()));
  return at == std::string_view::npos ? text.find(part) : at;
}

hrana::Statement ClientSql::with_rare_mistake(hrana::Statement statement) {
  if (!rng_.chance(1, 9)) return statement;
  if (!statement.arguments.empty() && rng_.chance(1, 2)) {
    if (rng_.chance(1, 2))
      statement.arguments.pop_back();
    else
      statement.arguments.push_back({statement.arguments.front().name.empty() ? "" : "z", value()});
    return statement;
  }
  using Typo = std::pair<std::string_view, std::string_view>;
  const auto [right, wrong] = one_of<Typo>(
      rng_, {{" gen_", " gen_missing_"}, {" gen_", " gen_no"}, {" id", " idd"}, {" ", " ) "}});
  if (const std::size_t at = draw_position(statement.sql, right); at != std::string::npos)
    statement.sql.replace(at, right.size(), wrong);
  return statement;
}

hrana::Statement ClientSql::query() {
  return with_rare_mistake(correct_query());
}

hrana::Statement ClientSql::write() {
  return with_rare_mistake(correct_write());
}

hrana::Statement ClientSql::statement() {
  if (rng_.chance(1, 4)) return query();
  return rng_.chance(1, 15) ? migration().change : write();
}

ClientSql::Migration ClientSql::migration() {
  switch (rng_.below(6)) {
    case 0:
      return {{Role::write, tables_.schema_change()},
              draw(Role::read, {kSchemaQuery, "SELECT * FROM ~ ORDER BY id"})};
    case 1:
      // No condition of RandomSql lets a plan use the partial index.
      return {draw(Role::write, {"CREATE INDEX gen_index ON gen_values(t, u)",
                                 "CREATE UNIQUE INDEX gen_index ON ~(b) WHERE id % 2 = 1",
                                 "DROP INDEX IF EXISTS gen_index"}),
              draw(Role::read, {kSchemaQuery, "PRAGMA index_info(gen_index)"})};
    case 2:
      return {draw(Role::write, {"DROP VIEW gen_view",
                                 "CREATE VIEW gen_view AS SELECT id, a, b + # AS n FROM ~"}),
              {.sql = "SELECT * FROM gen_view ORDER BY id"}};
    default:
      return {
          draw(Role::write,
               {kExtraTable, kExtraTable, "DROP TABLE gen_extra",
                "ALTER TABLE gen_extra ADD COLUMN b TEXT DEFAULT 'b#'",
                "ALTER TABLE gen_extra ADD COLUMN c# INT",
                "ALTER TABLE gen_extra RENAME COLUMN a TO b", "ALTER TABLE gen_extra DROP COLUMN b",
                "ALTER TABLE gen_extra RENAME TO gen_old"}),
          draw(Role::read, {"SELECT * FROM gen_extra ORDER BY id", "PRAGMA table_info(gen_extra)",
                            "SELECT b FROM gen_extra ORDER BY id"})};
  }
}

StatementList ClientSql::setting() {
  using Pair = std::pair<const char*, const char*>;
  const auto [pragma, query] =
      one_of<Pair>(rng_, {{"PRAGMA foreign_keys = ON", "PRAGMA foreign_keys"},
                          {"pragma foreign_keys(0)", "SELECT * FROM pragma_foreign_keys"},
                          {"PRAGMA case_sensitive_like = 1", "SELECT 'a' LIKE 'A'"},
                          {"PRAGMA automatic_index = off", "PRAGMA automatic_index"},
                          {"PRAGMA legacy_alter_table = true", "PRAGMA legacy_alter_table"},
                          {"PRAGMA short_column_names = 0", "SELECT x.a FROM gen_0 x ORDER BY id"},
                          {"PRAGMA cache_size = 500", "PRAGMA encoding"}});
  return {{Role::setting, pragma}, {Role::read, query}};
}

StatementList ClientSql::temporary_objects() {
  return {draw(Role::setting, {"CREATE TEMP TABLE gen_temp(id INTEGER PRIMARY KEY, a)",
                               "CREATE TABLE temp.gen_temp(id INTEGER PRIMARY KEY, a UNIQUE)",
                               "CREATE TEMP VIEW gen_temp AS SELECT # AS id, # AS a"}),
          draw(Role::setting, {"INSERT INTO gen_temp SELECT id, b FROM ~ ORDER BY id",
                               "INSERT INTO gen_temp VALUES(#, ?)",
                               "CREATE TEMP TRIGGER gen_hook AFTER UPDATE ON ~ BEGIN UPDATE "
                               "gen_values SET r = #; END"}),
          rng_.chance(1, 2)
              ? draw(Role::read, {"SELECT * FROM gen_temp ORDER BY id"})
              : draw(Role::write,
                     {"REPLACE INTO gen_extra(id, a) SELECT * FROM gen_temp ORDER BY id"})};
}

hrana::Statement ClientSql::counters() {
  if (!has_exact_change_counts() || rng_.chance(1, 2)) return {.sql = "SELECT last_insert_rowid()"};
  return {.sql = "SELECT last_insert_rowid(), changes(), total_changes()"};
}

hrana::Statement ClientSql::large_query() {
  return draw(Role::read, {"SELECT bytes FROM gen_values WHERE 0 UNION ALL SELECT zeroblob(5000#)",
                           "SELECT hex(zeroblob(#)) || format('%.17000c', char(8364)) AS euros"});
}

hrana::Statement ClientSql::request_write() {
  constexpr char kParentAndChild[] =
      "INSERT INTO gen_values(u) VALUES(?); "
      "INSERT INTO gen_values(t, r, u) VALUES(?, changes(), last_insert_rowid())";
  return draw(Role::write, {"PRAGMA application_id = #", kParentAndChild});
}

hrana::Statement ClientSql::script() {
  hrana::Statement all{.role = Role::write};
  for (std::uint64_t left = rng_.between(2, 6); left > 0;) {
    const hrana::Statement next = correct_write();
    if (next.arguments.empty() || !next.arguments.front().name.empty()) continue;
    all.sql += (all.sql.empty() ? "" : "; ") + next.sql;
    all.arguments.insert(all.arguments.end(), next.arguments.begin(), next.arguments.end());
    --left;
  }
  return all;
}

StatementList ClientSql::contents() const {
  StatementList all = {{.sql = RandomSql::dump()},
                       {.sql = kSchemaQuery},
                       {.sql = "SELECT * FROM gen_values ORDER BY id"},
                       {.sql = "SELECT * FROM gen_extra ORDER BY id"},
                       {.sql = "PRAGMA application_id"}};
  if (has_full_text_) all.push_back({.sql = "SELECT rowid, x FROM gen_text ORDER BY 1"});
  return all;
}

hrana::Statement ClientSql::integrity_check() {
  return {.sql =
              "SELECT 'ok' UNION SELECT c.* FROM sqlite_schema s, pragma_integrity_check(s.name) c "
              "WHERE s.type = 'table' AND s.name GLOB 'gen_*'"};
}

}  // namespace lockstep::sim::generated
