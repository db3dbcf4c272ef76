#include "sim/clients/sql_grammar.h"

#include "sim/clients/sql_expressions.h"

namespace lockstep::sim {
namespace {

class Writer : public Expressions {
 public:
  using Expressions::Expressions;
  std::string text();

 private:
  std::string select(int depth);
  std::string rows_of(int depth);
  std::string insert();
  std::string update();
  std::string remove();
  std::string schema_change();
  std::string full_text();
  std::string housekeeping();
};

std::string Writer::select(int depth) {
  switch (c_.below(12)) {
    case 0:
      return joined({"SELECT ", expression(depth), ",", column(), " FROM t WHERE ",
                     condition(depth), " ORDER BY ",
                     pick({"id", "a,id", "b COLLATE NOCASE DESC,id", "c,id", "random(),id"}),
                     " LIMIT ", number()});
    case 1:
      return joined({"SELECT t.id,u.k,", expression(depth), " FROM t ",
                     pick({"JOIN", "LEFT JOIN", "FULL JOIN"}),
                     " u ON t.n=u.n ORDER BY 1,2,3 LIMIT ", number()});
    case 2:
      return joined(
          {"SELECT n,count(*),sum(c),group_concat(a) FROM (SELECT * FROM t ORDER BY id) GROUP BY "
           "n "
           "HAVING count(*)>",
           pick({"0", "1"}), " ORDER BY n"});
    case 3:
      return joined(
          {"SELECT id,",
           pick({"row_number()", "rank()", "lag(a)", "sum(n)", "group_concat(b)", "ntile(3)"}),
           " OVER (", pick({"", "PARTITION BY n "}), "ORDER BY id",
           pick({"", " ROWS BETWEEN 2 PRECEDING AND 1 FOLLOWING",
                 " RANGE BETWEEN 3 PRECEDING AND CURRENT ROW"}),
           ") FROM t ORDER BY id"});
    case 4:
      return joined({"WITH RECURSIVE w(i,s) AS (SELECT 1,'x' UNION ALL SELECT i+1,",
                     pick({"substr(s||i,-300)", "s", "i*i"}), " FROM w WHERE i<",
                     pick({"5", "30", "300", "100000000"}),
                     ") SELECT max(i),count(*),max(length(s)) FROM w"});
    case 5:
      return joined({"SELECT a,c FROM t ", pick({"UNION", "UNION ALL", "EXCEPT", "INTERSECT"}),
                     " SELECT k,n FROM u ORDER BY 1,2"});
    case 6:
      return joined(
          {"SELECT rowid,highlight(f5,0,'<','>'),snippet(f5,0,'<','>','..',4),bm25(f5) FROM "
           "f5('",
           pick({"alpha", "beta OR gamma", "al*", "\"alpha beta\"", "NEAR(alpha beta)"}),
           "') ORDER BY rowid"});
    case 7:
      return joined(
          {"SELECT docid,snippet(f4),offsets(f4),hex(matchinfo(f4)) FROM f4 WHERE f4 MATCH '",
           pick({"alpha", "beta OR gamma", "al*", "\"alpha beta\"", "alpha NEAR beta"}), "'"});
    case 8:
      return joined(
          {"SELECT id,x0,x1 FROM r WHERE x0>", number(), " AND x1<", number(), "0 ORDER BY id"});
    case 9:
      return joined({"SELECT ", pick({"*", "count(*)", "max(a)"}), " FROM v"});
    case 10:
      return joined({"SELECT DISTINCT ", expression(depth), " FROM t ORDER BY 1"});
    default:
      return joined(
          {"SELECT name,type FROM ",
           pick({"sqlite_schema WHERE name NOT LIKE '%lockstep%'", "pragma_table_xinfo('t')"}),
           " ORDER BY name"});
  }
}

// (a, b, c, n) for t.
std::string Writer::rows_of(int depth) {
  const auto row = [&] {
    return joined({"(", literal(), ",", literal(), ",", pick({"1.5", "0", "2", "-7.25"}), ",",
                   number(), ")"});
  };
  switch (c_.below(4)) {
    case 0:
      // A plan that scans an index and sorts would draw the random values in another order.
      return joined({"SELECT ", expression(depth), ",b,c,n FROM t NOT INDEXED ORDER BY id LIMIT ",
                     pick({"2", "5", "1"})});
    case 1:
      return joined({"SELECT k,v,n,n FROM u WHERE n<", number()});
    default: {
      std::string rows = "VALUES" + row();
      while (c_.one_in(3)) rows += "," + row();
      return rows;
    }
  }
}

std::string Writer::insert() {
  const std::string verb = pick({"INSERT", "INSERT", "INSERT OR REPLACE", "INSERT OR IGNORE",
                                 "INSERT OR FAIL", "INSERT OR ROLLBACK", "REPLACE"});
  switch (c_.below(8)) {
    case 0:
      return joined({"INSERT INTO t(id,a,b,n) VALUES(", id(), ",", literal(), ",", literal(), ",",
                     number(), ") ON CONFLICT(id) DO UPDATE SET a=excluded.a, n=t.n+1 WHERE t.n<",
                     number(), pick({"", " RETURNING id,a,g"})});
    case 1:
      return joined({verb, " INTO t(id,a,b,c,n) VALUES(", id(), ",", literal(), ",", literal(),
                     ",1.5,", number(), ")"});
    case 2:
      return joined(
          {verb, " INTO u(k,v,n) VALUES('k", number(), "',", literal(), ",", number(), ")"});
    case 3:
      return joined({verb, " INTO child(p) VALUES(", id(), ")"});
    case 4:
      return joined({"INSERT INTO r VALUES(", pick({"NULL", "1", "2", "7"}), ",", number(), ",40+",
                     number(), ")"});
    default:
      return joined({verb, " INTO t(a,b,c,n) ", rows_of(1), c_.one_in(4) ? " RETURNING id,g" : ""});
  }
}

std::string Writer::update() {
  switch (c_.below(6)) {
    case 0:
      return "UPDATE t SET a=u.v, n=t.n+u.n FROM u WHERE t.id=u.n";
    case 1:
      return joined(
          {"UPDATE u SET n=n+1, v=", literal(), " WHERE k<'k", number(), "' RETURNING k,n"});
    case 2:
      return joined({"UPDATE r SET x1=x1+1 WHERE id=", id()});
    case 3:
      return joined(
          {"UPDATE t SET b=", expression(1), " WHERE ", condition(1), " ORDER BY id LIMIT 3"});
    default:
      return joined({"UPDATE ", pick({"", "OR REPLACE ", "OR IGNORE "}), "t SET ",
                     pick({"a", "b", "n", "c"}), "=", expression(1), " WHERE ", condition(1),
                     pick({"", " RETURNING id"})});
  }
}

std::string Writer::remove() {
  switch (c_.below(5)) {
    case 0:
      return joined({"DELETE FROM t WHERE id=", id()});
    case 1:
      return joined({"DELETE FROM u WHERE ", pick({"n", "k"}), ">", number(), " RETURNING k"});
    case 2:
      return joined({"DELETE FROM r WHERE id=", id()});
    case 3:
      return joined({"DELETE FROM t WHERE ", condition(1), " ORDER BY id DESC LIMIT 2"});
    default:
      return joined({"DELETE FROM log WHERE rowid%3=", pick({"0", "1"})});
  }
}

std::string Writer::schema_change() {
  const std::string which = pick({"1", "2", "3"});
  switch (c_.below(16)) {
    case 0:
      return joined({"CREATE INDEX IF NOT EXISTS x", which, " ON t(",
                     pick({"n", "a,n", "lower(b)", "c DESC", "length(a)"}), ")",
                     pick({"", " WHERE n>5", " WHERE a IS NOT NULL"})});
    case 1:
    case 2:
      return joined({"DROP INDEX IF EXISTS x", which});
    case 3:
      return joined({"CREATE TABLE IF NOT EXISTS d", which, "(p",
                     pick({" PRIMARY KEY", " INTEGER PRIMARY KEY AUTOINCREMENT", " UNIQUE"}),
                     ", q DEFAULT (random()), CHECK(q IS NOT 3))"});
    case 4:
      return joined({"DROP TABLE IF EXISTS d", which});
    case 5:
      return joined({"INSERT INTO d", which, "(p) VALUES(", number(), ")"});
    case 6:
      return joined({"ALTER TABLE d", which, " ADD COLUMN z", number(), " DEFAULT ",
                     pick({"1", "'d'", "NULL"})});
    case 7:
      return joined({"ALTER TABLE d", which, " RENAME COLUMN q TO ", pick({"q2", "q"})});
    case 8:
      return joined({"CREATE TRIGGER IF NOT EXISTS g", which, " ", pick({"AFTER", "BEFORE"}), " ",
                     pick({"UPDATE", "DELETE"}), " ON t BEGIN INSERT INTO log(x) VALUES(old.id||",
                     pick({"old.a", "random()", "changes()"}), "); END"});
    case 9:
      return joined({"DROP TRIGGER IF EXISTS g", which});
    case 10:
    case 11:
      return joined({"ANALYZE", pick({"", " t", " u"})});
    case 12:
      return "REINDEX";
    case 13:
      return joined(
          {"CREATE TABLE IF NOT EXISTS s", which, " AS SELECT * FROM ", pick({"t", "u", "log"})});
    case 14:
      return joined({"DROP TABLE IF EXISTS s", which});
    default:
      return joined({"ALTER TABLE s", which, " RENAME TO d", which});
  }
}

std::string Writer::full_text() {
  const std::string table = pick({"f4", "f5"});
  const std::string words =
      joined({"'", pick({"alpha", "beta", "alpha beta", "gamma alpha beta alpha", "delta"}), " ",
              number(), "'"});
  switch (c_.below(9)) {
    case 0:
      return joined(
          {"INSERT INTO f5(f5) VALUES('", pick({"optimize", "rebuild", "integrity-check"}), "')"});
    case 1:
      return joined({"INSERT INTO f4(f4) VALUES('",
                     pick({"optimize", "rebuild", "integrity-check", "merge=4,2"}), "')"});
    case 2:
      return joined({"INSERT INTO f5(f5,rank) VALUES('",
                     pick({"merge", "automerge", "crisismerge", "pgsz"}), "',",
                     pick({"4", "2", "64", "-8"}), ")"});
    case 3:
      return joined({"DELETE FROM ", table, " WHERE rowid=", id()});
    case 4:
      return joined({"UPDATE ", table, " SET w=", words, " WHERE rowid=", id()});
    case 5:
      return pick({"DELETE FROM f5_data", "UPDATE f4_segdir SET root=zeroblob(9)",
                   "INSERT INTO r_node VALUES(9,x'00')", "SELECT count(*) FROM f5_data",
                   "SELECT quote(block) FROM f5_data ORDER BY id LIMIT 3"});
    case 6:
      return pick({"INSERT INTO fx(fx) VALUES('rebuild')",
                   "SELECT rowid FROM fx('lph') ORDER BY rowid",
                   "SELECT rowid FROM fx WHERE x LIKE '%alp%' ORDER BY rowid"});
    default:
      return joined({"INSERT INTO ", pick({"f4", "f5"}), "(w) VALUES(", words, "),(", words, ")"});
  }
}

std::string Writer::housekeeping() {
  switch (c_.below(14)) {
    case 0:
      return "VACUUM";
    case 1:
      return "PRAGMA optimize";
    case 2:
      return joined({"PRAGMA user_version=", number()});
    case 3:
      return joined({"BEGIN; ", insert(), "; ", pick({"COMMIT", "ROLLBACK"})});
    case 4:
      return joined(
          {"SAVEPOINT s; ", insert(), "; ", pick({"RELEASE s", "ROLLBACK TO s; RELEASE s"})});
    case 5:
      return joined({"PRAGMA foreign_keys=", pick({"0", "1"}), "; ", insert()});
    case 6:
      return "PRAGMA integrity_check";
    case 7:
      return joined({"EXPLAIN QUERY PLAN ", select(2)});
    case 8:
      return "PRAGMA incremental_vacuum";
    case 9:
      return "PRAGMA table_info('t')";
    case 10:
      return "SELECT rtreecheck('r')";
    default:
      return joined({insert(), "; ", update()});
  }
}

std::string Writer::text() {
  switch (c_.below(16)) {
    case 0:
    case 1:
    case 2:
    case 3:
      return insert();
    case 4:
    case 5:
      return update();
    case 6:
      return remove();
    case 7:
    case 8:
      return schema_change();
    case 9:
    case 10:
      return full_text();
    case 11:
      return housekeeping();
    case 12:
      return joined(
          {"INSERT INTO log(x) SELECT quote(", expression(0), ") FROM t ORDER BY id LIMIT 3"});
    default:
      return select(0);
  }
}

}  // namespace

std::vector<std::string> grammar_schema() {
  return {
      "CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, a, b TEXT COLLATE NOCASE, c REAL, n "
      "INT DEFAULT 0,"
      " g AS (coalesce(a,'')||n) STORED, h AS (length(b)))",
      "CREATE INDEX IF NOT EXISTS tb ON t(b)",
      "CREATE INDEX IF NOT EXISTS th ON t(h, n) WHERE n>2",
      "CREATE TABLE IF NOT EXISTS u(k TEXT PRIMARY KEY, v, n INT UNIQUE ON CONFLICT REPLACE) "
      "WITHOUT ROWID",
      "CREATE TABLE IF NOT EXISTS log(x, y DEFAULT (random()), z DEFAULT CURRENT_TIMESTAMP)",
      "CREATE TABLE IF NOT EXISTS child(p REFERENCES t(id) ON DELETE CASCADE)",
      "CREATE VIEW IF NOT EXISTS v AS SELECT t.a, u.v, t.g FROM t JOIN u ON t.n=u.n",
      "CREATE VIRTUAL TABLE IF NOT EXISTS f4 USING fts4(w)",
      "CREATE VIRTUAL TABLE IF NOT EXISTS f5 USING fts5(w, prefix='2')",
      "CREATE VIRTUAL TABLE IF NOT EXISTS fx USING fts5(x, content='log', tokenize='porter ascii')",
      "CREATE VIRTUAL TABLE IF NOT EXISTS r USING rtree(id, x0, x1)",
      "CREATE TRIGGER IF NOT EXISTS ti AFTER INSERT ON t BEGIN INSERT INTO log(x) "
      "VALUES(new.id||random());"
      " INSERT INTO f5(w) VALUES(new.b); END",
      "INSERT OR IGNORE INTO t(a,b,c,n) "
      "VALUES('alpha','beta',1.5,1),(2,'Alpha',2.5,2),(x'00','gamma',0,3)",
      "INSERT OR IGNORE INTO u VALUES('k1','alpha',1),('k2',7,2),('k3',NULL,9)",
      "INSERT OR IGNORE INTO f4 VALUES('alpha beta gamma'),('beta alpha')",
      "INSERT OR IGNORE INTO r VALUES(1,0,9),(2,5,30)"};
}

std::string grammar_statement(Choices& choices) {
  return Writer(choices).text();
}

}  // namespace lockstep::sim
