"""Generates transactions of nested blocks, and predicts what they see and keep at READ COMMITTED.

The prediction is a list that is cut back when a block fails. It knows nothing of the client.
"""
import random

WRITES = ("insert", "raw insert", "ddl")


class Failed(Exception):
    pass


def generate(choices, depth=0):
    """Returns a block: whether it ends with an exception, and its steps and inner blocks."""
    steps = [generate(choices, depth + 1) if depth < 3 and choices.random() < 0.45
             else choices.choice(("read", "read", "other writes", "other writes", "lock", *WRITES))
             for _ in range(choices.randint(0, 3))]
    return choices.random() < 0.4, steps


class Program:
    """`framework` has block(depth), execute(sql), execute_raw(sql), lock() and holds_writer().

    `other` is a second connection in autocommit mode. It writes only while the transaction has
    neither written nor locked.
    """

    def __init__(self, test, framework, other):
        self.test, self.framework, self.other = test, framework, other
        self.committed, self.own, self.has_writer, self.names = [], [], False, 0

    def check(self, seeds):
        self.other.execute("CREATE TABLE nested_rows(name)")
        try:
            for seed in range(seeds):
                self.block = generate(random.Random(seed))
                self.own, self.has_writer = [], False
                self.run(self.block, 0)
                self.committed += self.own
                self.expect(self.other.execute, self.committed)
        finally:
            self.other.executescript("DROP TABLE nested_rows;" + "".join(
                f"DROP VIEW IF EXISTS nested_{number + 1};" for number in range(self.names)))

    def expect(self, execute, names):
        rows = execute("SELECT name FROM nested_rows "
                       "UNION ALL SELECT name FROM sqlite_master WHERE name GLOB 'nested_[0-9]*'")
        self.test.assertCountEqual([name for name, in rows], names, self.block)

    def run(self, block, depth):
        (fails, steps), length = block, len(self.own)
        try:
            with self.framework.block(depth):
                for step in steps:
                    self.step(step) if isinstance(step, str) else self.run(step, depth + 1)
                if fails:
                    raise Failed
        except Failed:
            del self.own[length:]

    def step(self, step):
        self.names += 1
        name = f"nested_{self.names}"
        insert = f"INSERT INTO nested_rows VALUES ('{name}')"
        if step == "lock":
            self.framework.lock()
        elif step in WRITES:
            execute = self.framework.execute_raw if step == "raw insert" else self.framework.execute
            execute(f"CREATE VIEW {name} AS SELECT 1" if step == "ddl" else insert)
            self.own.append(name)
        elif step == "other writes" and not self.has_writer:
            self.other.execute(insert)
            self.committed.append(name)
        self.has_writer |= step in ("lock", *WRITES)
        self.expect(self.framework.execute, self.committed + self.own)
        self.test.assertEqual(self.framework.holds_writer(), self.has_writer, self.block)
