"""Runs generated programs with the sqlite3 module and with ours, and compares every step.

The programs run through the blocking module and through lockstep.aio.
They need a cluster without faults. LOCKSTEP_TEST_SEEDS sets the number of programs of each kind.
"""
import os
import random
import re
import sqlite3
import tempfile

import awaited
import lockstep
import programs
from support import OPTIONS, URLS, USER_TABLES, ClusterTest

SEEDS = range(int(os.environ.get("LOCKSTEP_TEST_SEEDS", "10")))
STEPS = 80
UNSUPPORTED = """backup blobopen create_aggregate create_collation create_function
    create_window_function deserialize enable_load_extension getconfig interrupt iterdump
    load_extension serialize set_authorizer set_progress_handler set_trace_callback setconfig
    setlimit""".split()

for each in (sqlite3, lockstep):
    each.register_converter("raw", lambda content: ("raw", content))


class Session:
    """One connection of one module."""

    def __init__(self, module, connection):
        self.module, self.connection = module, connection
        self._names = programs.HELPERS | {"m": module, "db": connection, "cur": connection.cursor()}

    def observe(self, step):
        try:
            seen = repr(eval(step, self._names))
        except Exception as error:
            # sqlite3 can wrap an error in binding a parameter in the connection's previous error.
            is_wrapped = type(error).__module__ == "sqlite3" and isinstance(
                error.__context__, (sqlite3.ProgrammingError, OverflowError, UnicodeError))
            seen = self._describe(error.__context__ if is_wrapped else error)
        return seen, step not in programs.CLOSING and self.connection.in_transaction

    def _describe(self, error):
        """A duplicate primary key has another extended code. Other messages vary by version."""
        if isinstance(error, self.module.IntegrityError):
            return "IntegrityError", str(error), error.sqlite_errorcode % 256
        return type(error).__name__


class Differential(ClusterTest):
    def connect_with_aio(self, **options):
        connection = awaited.connect(URLS, **OPTIONS | options)
        self.closers.append(connection.close)
        return connection

    def run_program(self, seed, connections, is_async=False):
        connect = self.connect_with_aio if is_async else self.connect
        chance = random.Random(seed)
        with tempfile.TemporaryDirectory() as folder:
            def connect_both(**options):
                theirs = sqlite3.connect(f"{folder}/db", **options)
                self.closers.append(theirs.close)
                theirs.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF")
                return Session(sqlite3, theirs), Session(lockstep, connect(**options))

            def compare(pair, step):
                history.append(f"{pairs.index(pair)}: {step}")
                theirs, ours = (session.observe(step) for session in pair)
                self.assertEqual(ours, theirs, f"seed {seed}:\n" + "\n".join(history))
                return theirs[0]
            history = []
            pairs = [connect_both(isolation_level=chance.choice(["", "", None, "IMMEDIATE"]),
                                  detect_types=chance.randrange(4)) for _ in range(connections + 1)]
            compare(pairs[0], f"db.executescript({programs.SCHEMA + '; PRAGMA user_version = 0'!r})"
                              " and None")
            for pair, template in self.choose_steps(chance, pairs[1:]):
                if not (is_async and any(part in template for part in awaited.MISSING)):
                    compare(pair, programs.fill(template, chance))
            for pair in pairs[1:]:
                for step in ["db.commit()"] * chance.randrange(2) + programs.CLOSING:
                    compare(pair, step)
            compare(pairs[0], f"run(db, {USER_TABLES + ' ORDER BY name'!r})")
            for table, in pairs[0][0].connection.execute(USER_TABLES).fetchall():
                compare(pairs[0], f"run(db, 'SELECT * FROM {table}')")
            self.clean_up()

    def choose_steps(self, chance, pairs):
        """Only one connection writes at a time, because ours would wait where sqlite3 fails."""
        alone = programs.TEMP + programs.AUTOCOMMIT * 2 if len(pairs) == 1 else []
        groups = [programs.READS, programs.QUERIES, programs.WRITES, programs.WRITES,
                  programs.CONTROL + alone]
        writer = pairs[0]
        for _ in range(STEPS):
            if not any(theirs.connection.in_transaction for theirs, _ in pairs):
                writer = chance.choice(pairs)
            pair = chance.choice([writer, *pairs])
            yield pair, chance.choice(chance.choice(groups) if pair is writer else programs.READS)

    def test_programs_with_one_connection(self):
        for seed in SEEDS:
            self.run_program(seed, 1)

    def test_programs_with_two_connections(self):
        for seed in SEEDS:
            self.run_program(-1 - seed, 2)

    def test_programs_through_aio(self):
        for seed in SEEDS:
            self.run_program(seed, 1, is_async=True)
            self.run_program(-1 - seed, 2, is_async=True)

    def test_each_member_of_sqlite3_is_compared_or_refused(self):
        connection = self.connect()
        with open(programs.__file__, encoding="utf-8") as source:
            used = set(re.findall(r'[."](\w+)', source.read())) | {"in_transaction"}
        for kind in (sqlite3.Connection, sqlite3.Cursor, sqlite3.Row):
            for name in dir(kind):
                if name in UNSUPPORTED:
                    self.assertRaises(lockstep.NotSupportedError, getattr(connection, name))
                elif name[0].isupper():
                    self.assertIs(getattr(connection, name), getattr(lockstep, name))
                elif name[0] != "_":
                    self.assertIn(name, used)
