"""Generates programs for test_differential.py. A step is a Python expression.

A step sees the module as `m`, its connection as `db`, a lasting cursor as `cur`, and the functions
and classes of HELPERS. It reads each result to its end, because an unfinished query of sqlite3
keeps its snapshot.
"""
import collections
import datetime
import sqlite3
import sys

SCHEMA = """
    CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE, n NOT NULL DEFAULT 1 CHECK (n > 0));
    CREATE TABLE child(id INTEGER PRIMARY KEY AUTOINCREMENT, parent REFERENCES t ON DELETE CASCADE);
    CREATE TABLE pair(k PRIMARY KEY, v) WITHOUT ROWID;
    CREATE TABLE dated(id INTEGER PRIMARY KEY, day date, moment timestamp);
    CREATE TRIGGER raise AFTER UPDATE OF n ON t WHEN new.n < 4 BEGIN
        UPDATE t SET n = n + 1 WHERE id = new.id;
    END"""


class Conforming:
    def __conform__(self, protocol):
        return "conforms"


class Text(str):
    def __str__(self):
        return "not the value"


def run(target, sql, parameters=()):
    cursor = target.execute(sql, parameters)
    rows = cursor.fetchall()
    # After other statements, sqlite3 leaves a stale lastrowid.
    has_key = sql.startswith(("INSERT INTO t", "REPLACE INTO t", "INSERT INTO child"))
    return rows, cursor.description, cursor.rowcount, has_key and cursor.lastrowid


def block(db, *statements):
    with db as entered:
        return entered is db, [run(db, sql) for sql in statements]


def skip_bad_rows(target, sql, rows, error):
    rest = iter(rows)
    for failures in range(len(rows) + 1):
        try:
            return failures, target.executemany(sql, rest).rowcount
        except error:
            pass


def with_factory(target, name, factory, action):
    old = getattr(target, name)
    setattr(target, name, factory)
    try:
        return action()
    finally:
        setattr(target, name, old)


def read_old_text(db, sql, error):
    """Takes the bytes of each row that cannot be decoded."""
    cursor, rows = db.execute(sql), []
    while True:
        try:
            rows.append(next(cursor))
        except StopIteration:
            return rows
        except error as failure:
            rows.append((str(failure), with_factory(db, "text_factory", bytes, cursor.fetchone)))


HELPERS = {"collections": collections, "datetime": datetime} | {each.__name__: each for each in (
    Conforming, Text, run, block, skip_bad_rows, with_factory, read_old_text)}

ODD_VALUES = r"""None True 0 -1 2**63-1 -2**63 2**63 1.0 -0.0 0.1 5e-324 1e308 2.0**63 float('inf')
    float('-inf') float('nan') '' '1' 'a\0b' '\ud800' '\ufffd' 'é\u2028😀"\\\n' "';--" 'x'*5000
    b'' b'\0' b'\xff\xfe' bytearray(b'ab') m.Binary(b'abc')[1:] Text('text') Conforming() object()
    [1] 1j m.Date(2020,1,2) m.Timestamp(2020,1,2,3,4,5,60) m.Time(1,2)""".split()

# In a template, {k} is a small number, {v} is often an odd value, and {c} is `db` or `cur`.
FIELDS = {
    "k": [str(number) for number in range(1, 9)],
    "v": ODD_VALUES + [str(number) for number in range(1, 30)],
    "c": ["db", "cur"],
    "text": [f"CAST(x'{each}' AS TEXT)" for each in (
        "4dfc6c6c6572", "ff", "c3", "eda080", "c080", "f4908080", "6100e9", "efbfbd", "c3a9")],
    "factory": ["str", "bytes", "bytearray", "lambda text: text.decode('latin-1')",
                "lambda text: text.decode()"],
    "on": ["ON", "OFF", "1", "0", "2", "yes", "'true'", "no"],
    "switch": ["foreign_keys", "main.foreign_keys", "recursive_triggers", "case_sensitive_like",
               "ignore_check_constraints", "reverse_unordered_selects"],
    "conflict": ["IGNORE", "REPLACE", "FAIL", "ABORT", "ROLLBACK"],
    "level": ["None", "''", "'DEFERRED'", "'immediate'", "'EXCLUSIVE'", "'serializable'"],
    "mode": ["True", "False", "m.LEGACY_TRANSACTION_CONTROL", "1"],
    "begin": ["BEGIN", "begin deferred transaction;", "BEGIN IMMEDIATE", "BEGIN EXCLUSIVE",
              "/* c */ BEGIN TRANSACTION name", "BEGIN nonsense", "BEGIN; SELECT 1"],
    "end": ["COMMIT", "END", "commit transaction; -- c", "ROLLBACK", "ROLLBACK TRANSACTION",
            "COMMIT now", "ROLLBACK; SELECT 1"],
    "point": ["a", "b"],
}

# These need no writer, so one connection can run them while the other is writing.
READS = [
    'run({c}, "SELECT * FROM t ORDER BY id")',
    'run({c}, "SELECT id, typeof(v) FROM t WHERE v = ? ORDER BY id", [{v}])',
    'run({c}, "SELECT count(*), (SELECT count(*) FROM child), \'a\' LIKE \'A\' FROM t")',
    'run({c}, "SELECT * FROM dated ORDER BY id")',
    'run({c}, "SELECT id FROM t NOT INDEXED")',
    'run({c}, "BEGIN")', "db.commit()", "db.rollback()",
]
QUERIES = [
    'run({c}, "SELECT ?, ?", ({v}, {k}))',
    'run({c}, "SELECT ?2, ?1, ?", [{k}, {v}, {k}])',
    # From Python 3.14 on, sqlite3 refuses a sequence for named placeholders. Ours still takes one.
    *(['run({c}, "SELECT $2, $1", [{k}, {v}])'] if sys.version_info < (3, 14) else []),
    'run({c}, "SELECT $2, ?2, $1", collections.defaultdict(int, [("1", {v}), ("2", {k})]))',
    'run({c}, "SELECT :b, @a, $b, \':c\' /* :d */", dict(a={v}, b={k}, unused=object()))',
    'run({c}, "SELECT :a, :missing", dict(a=1))', 'run({c}, "SELECT ?", dict(a=1))',
    'run({c}, "SELECT ?, ?", range({k}))', 'run({c}, "SELECT ?", {k})',
    'run({c}, "SELECT 1; SELECT 2")', 'run({c}, "SELECT 1") + run({c}, " -- nothing")',
    'run({c}, "SELECT missing")',
    'run({c}, "SELECT \'2020-01-02\' AS \\"a [x[date]\\", \'b\' AS \\"b [date\\"")',
    'run({c}, "SELECT last_insert_rowid(), changes()")', "db.total_changes",
    '(cur.execute("SELECT id FROM t ORDER BY id") is cur, cur.fetchone(), cur.fetchmany(),'
    ' cur.fetchmany({k}), next(cur, 0), list(cur), cur.fetchall(), cur.fetchone())',
    'setattr(cur, "arraysize", {k})', "(cur.setinputsizes([1]), cur.setoutputsize(1, 0))",
    "(cur.connection is db, db.isolation_level, db.getlimit(m.SQLITE_LIMIT_COLUMN))",
    '[(c.close(), c.fetchall()) for c in [db.cursor()]]', "db.cursor(lambda db: 1)",
    'with_factory({c}, "row_factory", lambda c, row: (c.description, row),'
    ' lambda: run({c}, "SELECT {k}"))',
    'with_factory(db, "row_factory", m.Row, lambda: [(r.keys(), r["ID"], r["é"], r[-1], r[1:],'
    ' len(r), dict(r), r == r) for r in db.execute("SELECT {k} AS id, 0 AS É, ? AS é", [{v}])])',
    'with_factory(db, "text_factory", bytes, lambda: run({c}, "SELECT ?, \'é\'", [{v}]))',
    'with_factory(db, "text_factory", len, db.execute("SELECT ?", [{v}]).fetchall)',
    'with_factory(db, "text_factory", {factory}, lambda: run({c}, "SELECT {text}, x\'ff\', 1.5"))',
    'with_factory(db, "text_factory", {factory}, lambda: run({c}, "SELECT v FROM t ORDER BY id"))',
    'run({c}, "SELECT {text} AS \\"a [raw]\\", {text}")',
    'read_old_text(db, "VALUES (1), ({text}), ({text}), (4)", m.OperationalError)',
    'run({c}, "PRAGMA {switch} = {on}")', 'run({c}, "PRAGMA {switch}({on})")',
    'run({c}, "PRAGMA {switch}")', 'run({c}, "PRAGMA missing.foreign_keys = ON")',
    'run({c}, "PRAGMA automatic_index = ON", [1])', 'run({c}, "PRAGMA table_info(t)")',
    'run({c}, "PRAGMA busy_timeout = 5000")', 'run({c}, "PRAGMA analysis_limit = {k}")',
    'run({c}, "PRAGMA query_only")', 'run({c}, "PRAGMA user_version")',
    'run({c}, "PRAGMA foreign_key_check")',
]
WRITES = [
    'run({c}, "INSERT INTO t(v) VALUES (?)", [{v}])',
    'run({c}, "INSERT INTO t(v, n) VALUES (:v, :n - 1) RETURNING *", dict(v={v}, n={k}))',
    'run({c}, "INSERT INTO t(id, v) VALUES (?, ?)", ({k}, {v}))',
    'run({c}, "INSERT INTO t(v) VALUES (?)")', 'run({c}, "INSERT INTO missing VALUES (1)")',
    'run({c}, "INSERT INTO t(v) VALUES (abs(?))", [-2**63])',
    'run({c}, "DELETE FROM t; DELETE FROM pair")',
    'run({c}, "-- c\\ninsert OR {conflict} INTO t(v) VALUES (?), ({k})", [{v}])',
    'run({c}, "REPLACE INTO t(v) VALUES ({k})")', 'run({c}, "REPLACE INTO t(v) VALUES ({text})")',
    'run({c}, "WITH x AS (SELECT ?) INSERT INTO t(v) SELECT * FROM x", [{v}])',
    'run({c}, "INSERT INTO child(parent) VALUES ({k})")',
    'run({c}, "INSERT INTO pair VALUES ({k}, ?1) ON CONFLICT DO UPDATE SET v = ?1", [{v}])',
    'run({c}, "INSERT INTO dated VALUES (NULL, ?, ?)",'
    ' [m.Date(2020, 1, {k}), m.Timestamp(2020, 1, 2, 3, 4, 5, {k} // 2)])',
    'run({c}, "UPDATE t SET n = {k} - 1 WHERE id <= {k}")',
    'run({c}, "DELETE FROM t WHERE id = {k} RETURNING v")',
    'run({c}, "CREATE TABLE extra(a)")', 'run({c}, "DROP TABLE extra")',
    'run({c}, "PRAGMA user_version = {k}")',
    '(run({c}, "PRAGMA query_only = {on}"), run({c}, "PRAGMA query_only"),'
    ' skip_bad_rows({c}, "WITH x AS (SELECT ?) DELETE FROM pair WHERE k IN x", [[{k}]],'
    ' m.OperationalError), run({c}, "PRAGMA query_only = 0"))',
    '{c}.executemany("INSERT INTO t(v) VALUES (?)", [[{v}], [{v}], [{v}]]).rowcount',
    '{c}.executemany("UPDATE t SET v = :v WHERE id = {k}", [dict(v={v}), dict(v={v})]).rowcount',
    '{c}.executemany("DELETE FROM t WHERE id = ?", []).rowcount',
    '{c}.executemany("INSERT INTO missing VALUES (?)", [[1], [2]])',
    '{c}.executemany("SELECT ?", [[1]])',
    'db.executemany("INSERT INTO t(v) VALUES (?)",'
    ' (db.execute("SELECT max(id) * 100 FROM t").fetchall()[0] for _ in range(3))).rowcount',
    'db.executemany("REPLACE INTO pair VALUES (?, 0)",'
    ' ([k] for k in range(4) if k != 2 or not db.commit())).rowcount',
    'cur.executemany("REPLACE INTO pair VALUES (?, 1)", db.execute("VALUES (1), ({k})")).rowcount',
    'skip_bad_rows({c}, "INSERT INTO t(v) VALUES (?)", [[{k}], [{k}], [{k}], [{k}]],'
    ' m.IntegrityError)',
    '{c}.executescript("INSERT INTO t(v) VALUES ({k}); PRAGMA {switch} = {on}; DELETE FROM pair")'
    ' and None',
    '{c}.executescript("{begin}; REPLACE INTO pair VALUES ({k}, \';\');; {end}") and None',
    'block(db, "UPDATE t SET n = n + 4", "INSERT INTO t(v) VALUES ({k})")',
]
CONTROL = [
    'run({c}, "{begin}")', 'run({c}, "{end}")', 'run({c}, "{end}")', "db.commit()", "db.rollback()",
    'run({c}, "SAVEPOINT {point}")', 'run({c}, "RELEASE {point}")',
    'run({c}, "ROLLBACK TO {point}")', 'setattr(db, "isolation_level", {level})',
]
# With TEMP objects, even a read takes the writer, so these suit only a program with one connection.
TEMP = ['run({c}, "CREATE TEMP TABLE extra AS SELECT v FROM t")', 'run({c}, "SELECT * FROM extra")']
# The attribute came with Python 3.12.
AUTOCOMMIT = ['(setattr(db, "autocommit", {mode}), db.autocommit)'] * hasattr(
    sqlite3.Connection, "autocommit")
CLOSING = ["db.close()", "db.close()", "db.commit()", "db.cursor()", 'run(cur, "SELECT 1")']


def fill(template, chance):
    class Choices(dict):
        def __missing__(self, name):
            return chance.choice(FIELDS[name])
    return template.format_map(Choices())
