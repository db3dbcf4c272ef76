"""Compares the DB-API module with the standard sqlite3 module, and checks what it adds."""
import collections
import datetime
import enum
import functools
import sqlite3
import threading

import lockstep
from support import HAS_FAULTS, ClusterTest

TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE, n NOT NULL DEFAULT 1 CHECK (n > 0))"
ALL = "SELECT v, n FROM t ORDER BY id"
FAMILY = ("CREATE TABLE parent(id INTEGER PRIMARY KEY);"
          "CREATE TABLE child(parent REFERENCES parent DEFERRABLE INITIALLY DEFERRED)")


class Level(enum.IntEnum):
    HIGH = 3


class Point:
    pass


class Conforming:
    def __conform__(self, protocol):
        return "conforms"


def observe(connection, step):
    """A step is SQL, (SQL, parameters), or [method, arguments...]."""
    method, *arguments = step if isinstance(step, list) else (
        ["execute", step] if isinstance(step, str) else ["execute", *step])
    try:
        cursor = getattr(connection, method)(*arguments)
        # A transaction that a fault has left behind reserves its rowids, which causes gaps.
        seen = cursor and (repr(cursor.fetchall()), cursor.description, cursor.rowcount,
                           not HAS_FAULTS and arguments[0][:6] == "INSERT" and cursor.lastrowid)
    except (lockstep.RetryableError, lockstep.OutcomeUnknownError):
        raise
    except Exception as error:
        seen = type(error).__name__
    return seen, connection.in_transaction


def note_begins(connection):
    """Returns a list to which each later BEGIN of the connection is added."""
    begins, execute = [], connection.execute

    def noting(sql):
        begins.extend([sql] * sql.startswith("BEGIN"))
        return execute(sql)
    connection.execute = noting
    return begins


class LikeSqlite(ClusterTest):
    def compare(self, *steps, **options):
        ours, theirs = self.connect(**options), sqlite3.connect(":memory:", **options)
        self.closers.append(theirs.close)
        for step in steps:
            self.assertEqual(observe(ours, step), observe(theirs, step), repr(step)[:200])

    def test_values_keep_their_types(self):
        values = [None, 0, True, Level.HIGH, 2**63 - 1, -2**63, 2**63, 1.0, -0.0, 0.1, 5e-324,
                  1e308, 2.0**63, float("inf"), float("-inf"), float("nan"), "", "a\0b", "\ud800",
                  "é\u2028😀\"\\\n", b"", b"\0", b"ab", bytes(range(256)), bytearray(b"abc"),
                  memoryview(b"abcd")[1:], "x" * 300_000, Point(), Conforming()]
        self.compare(*(("SELECT ?1, typeof(?1)", (value,)) for value in values))

    def test_parameters(self):
        self.compare(("SELECT :a, @b, $c, :a, ':d' -- :e", {"a": 1, "b": 2, "c": 3, "unused": 4}),
                     ("SELECT :a", {}), ("SELECT :é", collections.defaultdict(int)),
                     ("SELECT ?", {"a": 1}), ("SELECT ?", ()), ("SELECT ?", (1, 2)),
                     ("SELECT ?, ?", range(2)), ("SELECT ?", 1), ("SELECT ?2, ?1", [1, 2]),
                     "SELECT 1; SELECT 2", "SELECT 1; -- end", "", "-- nothing", "SELECT '\0'",
                     "\ufeffSELECT 1\r\n", "SELEC 1", "SELECT * FROM missing")

    def test_implicit_transactions(self):
        self.compare(TABLE, "INSERT INTO t(v) VALUES (1)", ["rollback"], ALL, ["commit"],
                     "/* first */ insert INTO t(v) VALUES (2), (3) RETURNING v", ["commit"],
                     "UPDATE t SET n = 2", "DELETE FROM t WHERE 0", "DROP TABLE t", ["rollback"],
                     "WITH x(v) AS (VALUES (4)) INSERT INTO t(v) SELECT v FROM x", ALL,
                     "INSERT INTO t(v) VALUES (2)", "INSERT INTO t(n) VALUES (0)",
                     "INSERT INTO t(id) VALUES ('a')", "INSERT INTO t(v) VALUES (5)",
                     "INSERT OR ROLLBACK INTO t(v) VALUES (5)", ALL)

    def test_explicit_transactions(self):
        self.compare(TABLE, "COMMIT", "ROLLBACK", "BEGIN", "COMMIT", "BEGIN", "BEGIN", "END",
                     "BEGIN nonsense", "BEGIN IMMEDIATE", "INSERT INTO t(v) VALUES (1)",
                     "SAVEPOINT a", "DELETE FROM t", "ROLLBACK TO a", "RELEASE a", "COMMIT now",
                     "ROLLBACK now", "COMMIT", ALL, "SAVEPOINT a", "SAVEPOINT b",
                     "INSERT INTO t(v) VALUES (2)", "RELEASE b", "RELEASE a", "ROLLBACK", ALL,
                     "INSERT INTO t(v) VALUES (3)", isolation_level=None)

    def test_pragmas(self):
        self.compare(["executescript", FAMILY], "PRAGMA foreign_keys = ON", "BEGIN",
                     "PRAGMA foreign_keys = OFF", "INSERT INTO child VALUES (1)", "COMMIT",
                     "INSERT INTO parent VALUES (1)", "COMMIT", "PRAGMA foreign_keys",
                     "PRAGMA main.case_sensitive_like('yes')", "SELECT 'a' LIKE 'A'",
                     "PRAGMA user_version = 7", "PRAGMA user_version", isolation_level=None)

    def test_executemany(self):
        insert = "INSERT INTO t(v) VALUES (?)"
        for level in ("", None):
            self.compare(TABLE, ["executemany", insert, []],
                         ["executemany", insert, [(1,), (2,), (1,), (3,)]],
                         ["executemany", insert, [(4,), (Point(),), (5,)]],
                         ["executemany", "UPDATE t SET n = :n", [{"n": 2}, {"n": 3}]],
                         ["executemany", "SELECT ?", [(1,)]], ALL, ["rollback"], ALL,
                         "DROP TABLE t", isolation_level=level)

    def test_executemany_spans_requests(self):
        self.compare(TABLE, ["executemany", "INSERT INTO t(v) VALUES (?)",
                             [(number,) for number in range(2100)]],
                     "SELECT count(*), sum(v) FROM t", ["rollback"], ALL)

    def test_scripts(self):
        self.compare(TABLE, "INSERT INTO t(v) VALUES (0)", ["executescript", """\ufeff
            CREATE TABLE log("a;b", [c;]);;\r
            CREATE TRIGGER copy AFTER INSERT ON t BEGIN -- ; END;
              INSERT INTO log VALUES (CASE new.v WHEN 1 THEN ';' END, 'it''s; END;');
              SELECT CASE WHEN 1 THEN 2 END;
            END; /* ; */
            INSERT INTO t(v) VALUES (1); VACUUM; BEGIN; INSERT INTO t(v) VALUES (2)"""],
                     ["rollback"], "SELECT * FROM log",
                     ["executescript", "INSERT INTO t(v) VALUES (3); nonsense; DELETE FROM t"],
                     ["executescript", "SELECT 1;\0"], ALL)

    def test_adapters_and_converters(self):
        for module in (lockstep, sqlite3):
            module.register_adapter(complex, lambda value: f"{value.real};{value.imag}")
            module.register_converter("raw", lambda content: ("raw", content))
        self.compare("CREATE TABLE d(a date, b timestamp, c RAW(3), e raw blob)",
                     ("INSERT INTO d VALUES (?, ?, ?, ?)",
                      (datetime.date(2020, 1, 2), datetime.datetime(2020, 1, 2, 3, 4, 5, 60), 1j,
                       None)),
                     "SELECT * FROM d",
                     "SELECT 1 AS 'a [raw]', 2.0 AS 'b[raw]', 1e20 AS 'c [raw]', 3 AS 'd [none]', "
                     "x'00' AS 'e [raw]', '' AS 'f [raw]', 0 AS 'g [raw]'",
                     detect_types=lockstep.PARSE_DECLTYPES | lockstep.PARSE_COLNAMES)

    def test_text_that_is_not_utf8(self):
        query = "SELECT 1, CAST(x'4dfc6c6c6572' AS TEXT) AS 'name [raw]'"
        seen = []
        for module, connect in [(lockstep, self.connect),
                                (sqlite3, functools.partial(sqlite3.connect, ":memory:"))]:
            module.register_converter("raw", lambda content: ("raw", content))
            plain, converting = connect(), connect(detect_types=module.PARSE_COLNAMES)
            self.closers += [plain.close, converting.close]
            cursor = plain.execute(query)
            with self.assertRaisesRegex(module.OperationalError, "Could not decode") as caught:
                cursor.fetchall()
            plain.text_factory = bytes
            seen.append((str(caught.exception), cursor.fetchall(),
                         converting.execute(query).fetchall()))
        self.assertEqual(*seen)


class Api(ClusterTest):
    def test_the_row_of_sqlite3_and_its_subclasses_are_row_factories(self):
        class Record(sqlite3.Row):
            def __getattr__(self, name):
                return self[name]
        local, remote = sqlite3.connect(":memory:"), self.connect()
        self.closers.append(local.close)
        for factory in sqlite3.Row, Record:
            local.row_factory = remote.row_factory = factory
            for sql in 'SELECT 1 AS One, 2 AS "é "" [x]", 3 AS one, 4 AS "", 5 + 5', "SELECT 1 one":
                row, expected = remote.execute(sql).fetchone(), local.execute(sql).fetchone()
                self.assertEqual((type(row), row, dict(row)), (factory, expected, dict(expected)))
        self.assertEqual(row.ONE, 1)

    def test_cursor_and_factories(self):
        connection = self.connect()
        cursor = connection.execute("VALUES (1), (2), (3), (4), (5)")
        self.assertEqual([cursor.fetchone(), cursor.fetchmany(), cursor.fetchmany(2), list(cursor),
                          cursor.fetchone()], [(1,), [(2,)], [(3,), (4,)], [(5,)], None])
        connection.row_factory, connection.text_factory = lockstep.Row, bytes
        row = connection.execute("SELECT 1 AS One, 'é' AS two").fetchone()
        self.assertEqual((row["one"], row[-1:], dict(row)["two"]), (1, (b"\xc3\xa9",), b"\xc3\xa9"))
        cursor.close()
        self.assertRaisesRegex(lockstep.ProgrammingError, "closed cursor", cursor.fetchall)
        self.assertRaisesRegex(lockstep.Error, "executescript", connection.execute, "END; END")
        self.assertRaises(lockstep.NotSupportedError, connection.create_function, "f", 0, int)
        connection.close()
        self.assertRaisesRegex(lockstep.ProgrammingError, "closed database", connection.cursor)

    def test_executemany_refuses_the_rows_of_its_own_cursor(self):
        cursor = self.connect().execute(TABLE)
        with self.assertRaisesRegex(lockstep.ProgrammingError, "another cursor"):
            cursor.executemany("INSERT INTO t(v) VALUES (?)", cursor.execute("VALUES (1), (2)"))

    def test_pragmas_of_files_return_the_value_in_effect(self):
        connection = self.connect()
        self.assertEqual([connection.execute(f"PRAGMA {each}").fetchall() for each in (
            "journal_mode = WAL", "main.journal_mode = DELETE", "locking_mode = EXCLUSIVE",
            "wal_checkpoint(TRUNCATE)")], [[("wal",)], [("wal",)], [("normal",)], [(0, -1, -1)]])

    def test_errors_name_the_constraint(self):
        connection = self.connect(isolation_level=None)
        connection.executescript(f"{TABLE}; {FAMILY}; PRAGMA foreign_keys = ON")
        connection.execute("CREATE TRIGGER odd BEFORE INSERT ON t WHEN new.n = 7 "
                           "BEGIN SELECT RAISE(ABORT, 'UNIQUE constraint failed'); END")
        for sql, kind in [("t(v) VALUES (1), (1)", "UNIQUE"), ("t(n) VALUES (NULL)", "NOTNULL"),
                          ("t(id) VALUES (1), (1)", "UNIQUE"), ("t(n) VALUES (7)", "TRIGGER"),
                          ("t(n) VALUES (0)", "CHECK"), ("child VALUES (1)", "FOREIGNKEY")]:
            with self.assertRaises(lockstep.IntegrityError) as caught:
                connection.execute(f"INSERT INTO {sql}")
            name = f"SQLITE_CONSTRAINT_{kind}"
            self.assertEqual((caught.exception.sqlite_errorname, caught.exception.sqlite_errorcode),
                             (name, getattr(sqlite3, name)))

    def test_failed_commit_frees_the_writer_and_commits_no_repair(self):
        connection = self.connect()
        connection.executescript(f"{FAMILY}; PRAGMA foreign_keys = ON")
        connection.execute("INSERT INTO child VALUES (1)")
        self.assertRaises(lockstep.IntegrityError, connection.commit)
        self.assertFalse(connection._stream._is_open)
        with self.assertRaisesRegex(lockstep.OperationalError, "until rollback"):
            connection.execute("INSERT INTO parent VALUES (1)")
        connection.rollback()
        self.assertEqual(connection.execute("SELECT * FROM child, parent").fetchall(), [])

    def test_run_transaction_repeats_a_conflict_but_no_other_error(self):
        connection, other = self.connect(), self.connect(isolation_level=None)
        other.executescript(f"{TABLE}; INSERT INTO t(v) VALUES (0)")
        seen = []

        def increment(connection):
            seen.append(connection.execute("SELECT v FROM t").fetchone()[0])
            if len(seen) == 1:
                other.execute("UPDATE t SET v = 10")
            return connection.execute("UPDATE t SET v = ? RETURNING v", [seen[-1] + 1]).fetchone()
        self.assertEqual(lockstep.run_transaction(connection, increment), (11,))
        self.assertEqual((seen[0], seen[-1]), (0, 10))
        with self.assertRaises(ZeroDivisionError):
            lockstep.run_transaction(connection, lambda c: (c.execute("DELETE FROM t"), 1 / 0))
        self.assertEqual(other.execute("SELECT v FROM t").fetchall(), [(11,)])

    def test_run_transaction_locks_after_six_conflicts(self):
        connection, other = self.connect(), self.connect(isolation_level=None)
        other.executescript(f"{TABLE}; INSERT INTO t(v) VALUES (0)")
        begins = note_begins(connection)

        def starve(connection):
            connection.execute("SELECT v FROM t")
            if begins[-1] == "BEGIN":
                other.execute("UPDATE t SET v = v + 1")
            connection.execute("UPDATE t SET n = n + 1")
        lockstep.run_transaction(connection, starve)
        self.assertEqual(begins[-1], "BEGIN EXCLUSIVE")
        self.assertEqual(other.execute("SELECT n FROM t").fetchall(), [(2,)])
        if not HAS_FAULTS:
            self.assertEqual(begins[:-1], ["BEGIN"] * 6)

    def test_retry_locks_after_six_conflicts(self):
        connection, other = self.connect(), self.connect(isolation_level=None)
        other.executescript(f"{TABLE}; INSERT INTO t(v) VALUES (0)")
        locked = []

        def starve():
            with connection:
                connection.execute("BEGIN")
                connection.execute("SELECT v FROM t")
                locked.append(connection._stream.holds_writer)
                if not locked[-1]:
                    other.execute("UPDATE t SET v = v + 1")
                connection.execute("UPDATE t SET n = n + 1")
        lockstep.retry(starve)
        self.assertEqual(other.execute("SELECT n FROM t").fetchall(), [(2,)])
        if not HAS_FAULTS:
            self.assertEqual(locked, [False] * 6 + [True])

    def test_run_transaction_takes_the_strongest_lock_that_is_asked_for(self):
        for level, options, begin in [("DEFERRED", {}, "BEGIN"),
                                      ("IMMEDIATE", {}, "BEGIN IMMEDIATE"),
                                      (None, {"immediate": True}, "BEGIN IMMEDIATE"),
                                      ("IMMEDIATE", {"exclusive": True}, "BEGIN EXCLUSIVE"),
                                      ("EXCLUSIVE", {"immediate": True}, "BEGIN EXCLUSIVE")]:
            connection = self.connect(isolation_level=level)
            begins = note_begins(connection)
            lockstep.run_transaction(connection, id, **options)
            self.assertEqual(begins[0], begin)

    def test_autocommit_attribute(self):
        connection, other = self.connect(), self.connect(isolation_level=None)
        other.execute(TABLE)

        def insert(value):
            connection.execute("INSERT INTO t(v) VALUES (?)", [value])

        def check(in_transaction, *values):
            self.assertEqual((connection.in_transaction, [v for v, _ in other.execute(ALL)]),
                             (in_transaction, [*values]))
        self.assertEqual(connection.autocommit, lockstep.LEGACY_TRANSACTION_CONTROL)
        insert(1)
        connection.autocommit = True
        insert(2)
        connection.rollback()
        lockstep.run_transaction(connection, lambda _: insert(3))
        check(False, 1, 2, 3)
        connection.execute("BEGIN")
        insert(4)
        connection.commit()
        check(True, 1, 2, 3)
        connection.autocommit = False
        connection.executescript("DROP TABLE t")
        self.assertRaises(lockstep.ProgrammingError, lockstep.run_transaction, connection, id)
        connection.rollback()
        lockstep.run_transaction(connection, lambda _: insert(5))
        check(True, 1, 2, 3, 5)
        with connection:
            insert(6)
        insert(7)
        check(True, 1, 2, 3, 5, 6)
        self.assertRaises(ValueError, setattr, connection, "autocommit", 1)
        self.assertTrue(self.connect(autocommit=False).in_transaction)

    def test_commit_that_failed_never_succeeds_when_it_is_repeated(self):
        connection = self.connect()
        connection.executescript(f"{FAMILY}; PRAGMA foreign_keys = ON")
        connection.execute("INSERT INTO child VALUES (1)")
        self.assertRaises(lockstep.IntegrityError, connection.commit)
        for _ in range(3):
            self.assertRaises(lockstep.OperationalError, connection.commit)
        connection.execute("INSERT INTO parent VALUES (1)")
        connection.commit()

    def test_getlimit_gives_the_limits_of_the_server(self):
        connection = self.connect()
        for name, query in {
                "VARIABLE_NUMBER": lambda n: f"EXPLAIN SELECT ?{n}",
                "COLUMN": lambda n: "SELECT 1" + ",1" * (n - 1),
                "EXPR_DEPTH": lambda n: "SELECT 1" + "+1" * (n - 1),
                "COMPOUND_SELECT": lambda n: " UNION ALL ".join(["SELECT 1"] * n),
                "FUNCTION_ARG": lambda n: f"SELECT char(1{',1' * (n - 1)})",
                "LIKE_PATTERN_LENGTH": lambda n: f"SELECT 'a' LIKE '{'b' * n}'",
                "LENGTH": lambda n: f"SELECT length(zeroblob({n}))"}.items():
            category = getattr(lockstep, f"SQLITE_LIMIT_{name}")
            self.assertEqual(category, getattr(sqlite3, f"SQLITE_LIMIT_{name}"))
            connection.execute(query(connection.getlimit(category)))
            with self.assertRaises(lockstep.DatabaseError, msg=name):
                connection.execute(query(connection.getlimit(category) + 1))
        self.assertRaises(lockstep.ProgrammingError, connection.getlimit, -1)
        self.assertRaises(lockstep.NotSupportedError, connection.setlimit, 0, 1)

    def test_each_write_takes_effect_once(self):
        connection = self.connect(isolation_level=None)
        connection.execute("CREATE TABLE log(id INTEGER PRIMARY KEY, number)")
        ids = []
        for number in range(0, 30, 2):
            insert = "INSERT INTO log(number) VALUES (?)"
            ids.append(connection.execute(insert, [number]).lastrowid)
            ids.append(lockstep.run_transaction(
                connection, lambda c: c.execute(insert, [number + 1]).lastrowid))
        self.assertEqual(connection.execute("SELECT * FROM log ORDER BY number").fetchall(),
                         list(zip(ids, range(30))))

    def test_other_threads_need_permission(self):
        strict, shared, seen = self.connect(), self.connect(check_same_thread=False), []
        thread = threading.Thread(target=lambda: seen.extend(
            observe(connection, "SELECT 1")[0] for connection in (strict, shared)))
        thread.start()
        thread.join()
        self.assertEqual((seen[0], seen[1][0]), ("ProgrammingError", "[(1,)]"))

    def test_invalid_options_are_refused_without_showing_a_password(self):
        for hosts, options in [
                ("", {}), (None, {}), ("127.0.0.1:port", {}), ("127.0.0.1:0", {}), ("a b", {}),
                ("ftp://127.0.0.1", {}), ("app.sqlite3/x", {}), ("http://u:se,cret@127.0.0.1", {}),
                ("http://127.0.0.1", {"tls": True}), ("127.0.0.1", {"tls": "false"}),
                ("127.0.0.1", {"ca_file": __file__}), ("127.0.0.1", {"ca_file": f"{__file__}.no"}),
                ("127.0.0.1", {"password": "secret"}), ("127.0.0.1", {"timeout": "5"}),
                ("127.0.0.1", {"user": "u:secret"}), ("127.0.0.1", {"node_timeout": 0}),
                ("127.0.0.1:4001,4003", {}), ("u:secret", {}), ("host=db password=secret", {})]:
            with self.assertRaises(lockstep.InterfaceError, msg=(hosts, options)) as caught:
                lockstep.connect(hosts, **options)
            self.assertNotRegex(str(caught.exception), "u:se|cret")
        self.assertEqual(repr(lockstep.connect("https://u:secret@[::1]:5, localhost")),
                         "<lockstep.Connection https://[::1]:5,https://localhost:4001>")
