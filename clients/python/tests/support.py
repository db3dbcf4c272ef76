"""The base class of tests that need an empty cluster, whose addresses are in LOCKSTEP_URLS.

The tests also pass under `lockstep-sim test`. A fault may fail an open transaction there, and the
test then starts again. LOCKSTEP_TEST_OPTIONS can hold further arguments of connect(), as JSON.
"""
import json
import os
import unittest

import lockstep

URLS = os.environ["LOCKSTEP_URLS"]
OPTIONS = {"timeout": 90, "node_timeout": 30} | json.loads(
    os.environ.get("LOCKSTEP_TEST_OPTIONS", "{}"))
HAS_FAULTS = "LOCKSTEP_SIM_SEED" in os.environ
USER_TABLES = "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'"


class ClusterTest(unittest.TestCase):
    def __init_subclass__(cls):
        def repeating(test):
            def attempt(self):
                try:
                    test(self)
                finally:
                    self.clean_up()
            if not HAS_FAULTS:
                return attempt
            return lambda self: lockstep.retry(lambda: attempt(self), timeout=90)
        for name, test in list(vars(cls).items()):
            if name.startswith("test_"):
                setattr(cls, name, repeating(test))

    def setUp(self):
        self.closers = []
        tables = self.connect().execute(USER_TABLES).fetchall()
        self.assertEqual(tables, [], "these tests drop all tables, so they need an empty cluster")

    def connect(self, **options):
        connection = lockstep.connect(URLS, **OPTIONS | options)
        self.closers.append(connection.close)
        return connection

    def clean_up(self):
        while self.closers:
            self.closers.pop()()
        connection = self.connect()
        connection.execute("PRAGMA foreign_keys = OFF")
        connection.executescript("".join(
            f'DROP TABLE "{name}";' for name, in connection.execute(USER_TABLES)))
