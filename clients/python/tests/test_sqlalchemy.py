"""The SQLAlchemy dialect and Alembic. The tests work with SQLAlchemy 1.4 and 2.0."""
import contextlib
import datetime
import sqlite3
import threading
import unittest
from unittest import mock

import sqlalchemy as sa
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy import orm

import lockstep
from lockstep._hrana import Reply
from lockstep._stream import Stream
from lockstep.sqlalchemy import run_transaction
from nested_blocks import Failed, Program
from support import HAS_FAULTS, OPTIONS, URLS, USER_TABLES, ClusterTest

Base = orm.declarative_base()


class Account(Base):
    __tablename__ = "account"
    id = sa.Column(sa.Integer, primary_key=True)
    name = sa.Column(sa.String, unique=True)
    balance = sa.Column(sa.BigInteger, default=0)
    opened = sa.Column(sa.Date)
    photo = sa.Column(sa.LargeBinary)


Shop = orm.declarative_base()
tagging = sa.Table("tagging", Shop.metadata, sa.Column("item", sa.ForeignKey("item.id")),
                   sa.Column("tag", sa.ForeignKey("tag.id")))


class Tag(Shop):
    __tablename__ = "tag"
    id = sa.Column(sa.Integer, primary_key=True)
    name = sa.Column(sa.String)


class Item(Shop):
    __tablename__ = "item"
    id = sa.Column(sa.Integer, primary_key=True)
    name = sa.Column(sa.String)
    whole_id = sa.Column(sa.ForeignKey("item.id"))
    parts = orm.relationship("Item", backref=orm.backref("whole", remote_side=id))
    tags = orm.relationship(Tag, secondary=tagging)
    kind = sa.Column(sa.String)
    __mapper_args__ = {"polymorphic_on": kind, "polymorphic_identity": "item"}


class Book(Item):
    __tablename__ = "book"
    id = sa.Column(sa.ForeignKey("item.id"), primary_key=True)
    __mapper_args__ = {"polymorphic_identity": "book"}


FAMILY = """
    CREATE TABLE "the parent"(id INTEGER PRIMARY KEY, extra,
                              up INTEGER REFERENCES "the parent"(id) ON DELETE CASCADE);
    CREATE TABLE cascades(p REFERENCES "The Parent"(id) ON DELETE CASCADE);
    CREATE TABLE nulls(p REFERENCES "the parent"(id) ON DELETE SET NULL);
    CREATE TABLE restricts(p REFERENCES "the parent"(id) ON DELETE RESTRICT);
    CREATE TABLE defers(p REFERENCES "the parent"(id) DEFERRABLE INITIALLY DEFERRED);
    CREATE TABLE log(p);
    CREATE TRIGGER logs BEFORE DELETE ON cascades BEGIN INSERT INTO log VALUES (old.p); END;
    INSERT INTO "the parent" VALUES (1, 0, NULL), (2, 0, 1);
    INSERT INTO cascades VALUES (2); INSERT INTO nulls VALUES (2);
    INSERT INTO restricts VALUES (1); INSERT INTO defers VALUES (1)"""
FAMILY_ROWS = """SELECT (SELECT count(*) FROM "the parent"), (SELECT count(*) FROM log), *
                 FROM cascades, nulls, restricts, defers"""


class EngineTest(ClusterTest):
    def engine(self, foreign_keys=False, query="", connect_args={}, **options):
        hosts = "&".join(f"host={url}" for url in URLS.split(","))
        engine = sa.create_engine(f"lockstep:///?{hosts}&{query}",
                                  connect_args=OPTIONS | connect_args,
                                  **{"future": True} | options)
        if foreign_keys:
            sa.event.listen(engine, "connect", lambda c, _: c.execute("PRAGMA foreign_keys=ON"))
        self.closers.append(engine.dispose)
        return engine

    def rows(self, sql):
        return self.connect().execute(sql).fetchall()


class Dialect(EngineTest):
    def test_urls(self):
        def arguments(url):
            engine = sa.create_engine(url)
            return engine.dialect.create_connect_args(engine.url)[1]
        for url, hosts in [("lockstep://a,b/", ["a", "b"]), ("lockstep://a,b:5", ["a:5", "b:5"]),
                           ("lockstep://[a:1,b:2]/", ["a:1", "b:2"]),
                           ("sqlite+lockstep://[::1]:5/?host=b:2", ["[::1]:5", "b:2"])]:
            self.assertEqual(arguments(url)["hosts"], hosts)
        found = arguments("lockstep://app:p%40ss@a/?tls=false&timeout=2.5")
        self.assertEqual([found[name] for name in ("user", "password", "tls", "timeout")],
                         ["app", "p@ss", False, 2.5])
        for url in ("lockstep://", "lockstep://a/db", "lockstep://a/?x=1", "lockstep://a/?tls=x",
                    "lockstep://a/?isolation_level=x", "lockstep://a/?foreign_keys=x"):
            self.assertRaises(sa.exc.ArgumentError, arguments, url)

    def test_orm_with_savepoints_and_rollback(self):
        engine, values = self.engine(), (2**62 + 1, datetime.date(2020, 2, 29), b"\0\xff")
        Base.metadata.create_all(engine)
        with orm.Session(engine) as session:
            with session.begin_nested():
                session.add(Account(name="rolled back"))
            session.rollback()
            session.add(Account(name="ada", balance=values[0], opened=values[1], photo=values[2]))
            with self.assertRaises(sa.exc.IntegrityError), session.begin_nested():
                session.add(Account(name="ada"))
            session.commit()
            account = session.query(Account).one()
            self.assertEqual((account.balance, account.opened, account.photo), values)

    def test_ddl_rolls_back_unless_autocommit_is_chosen(self):
        for future in {True, sa.__version__ >= "2"}:
            for level, tables in [("SERIALIZABLE", []), ("AUTOCOMMIT", [("t",)])]:
                with self.engine(future=future, isolation_level=level).connect() as connection:
                    transaction = connection.begin()
                    connection.exec_driver_sql("CREATE TABLE t(a)")
                    transaction.rollback()
                self.assertEqual(self.rows(USER_TABLES), tables)
            self.clean_up()

    def test_reflection_and_drop_all_leave_out_system_tables(self):
        engine, reflected = self.engine(), sa.MetaData()
        Base.metadata.create_all(engine)
        self.assertTrue(self.rows("SELECT 1 FROM sqlite_master WHERE name GLOB '*_lockstep_*'"))
        reflected.reflect(engine)
        self.assertEqual(list(reflected.tables), ["account"])
        reflected.drop_all(engine)
        self.assertEqual(self.rows(USER_TABLES), [])

    def test_run_transaction_repeats_a_conflict(self):
        engine, other = self.engine(), self.connect(isolation_level=None)
        Base.metadata.create_all(engine)
        other.execute("INSERT INTO account(id) VALUES (1)")
        maker = orm.sessionmaker(engine)
        with maker() as session, engine.connect() as connection:
            for target in (maker, session, orm.scoped_session(maker), engine, connection):
                other.execute("UPDATE account SET balance = 0")
                seen = []

                def increment(opened):
                    seen.append(opened.scalar(sa.select(Account.balance)))
                    if len(seen) == 1:
                        other.execute("UPDATE account SET balance = 10")
                    opened.execute(sa.update(Account).values(balance=seen[-1] + 1))
                    return seen[-1]
                self.assertEqual(run_transaction(target, increment), 10)
                self.assertEqual(self.rows("SELECT balance FROM account"), [(11,)])

    def test_foreign_keys_pragma_is_never_silently_ignored(self):
        with self.engine().connect() as connection:
            run = connection.exec_driver_sql
            run("SELECT 1")
            run("PRAGMA foreign_keys = ON")
            run("VACUUM")
            run("CREATE TABLE t(a)")
            with self.assertRaises(sa.exc.OperationalError) as caught:
                run("PRAGMA foreign_keys = OFF")
            if lockstep.is_retryable(caught.exception):
                raise caught.exception
            self.assertIn("after a write", str(caught.exception))
            connection.rollback()
            run("PRAGMA foreign_keys = OFF")
            run("CREATE TABLE t(a)")
            run("PRAGMA foreign_keys = ON")
            connection.commit()
            self.assertEqual(run("PRAGMA foreign_keys").scalar(), 1)

    def rebuild(self, connection):
        operations = Operations(MigrationContext.configure(connection))
        with operations.batch_alter_table("the parent") as batch:
            batch.drop_column("extra")

    def test_batch_migration_keeps_referring_rows(self):
        for level in ("SERIALIZABLE", "AUTOCOMMIT"):
            self.connect().executescript(FAMILY)
            with self.engine(foreign_keys=True, isolation_level=level).begin() as connection:
                self.rebuild(connection)
                self.assertEqual(connection.exec_driver_sql(FAMILY_ROWS).all(),
                                 [(2, 0, 2, 2, 1, 1)])
                connection.exec_driver_sql('DELETE FROM "the parent" WHERE id = 2')
            self.assertEqual(self.rows('SELECT * FROM "the parent", nulls, log'),
                             [(1, None, None, 2)])
            self.assertEqual(self.rows("SELECT name FROM sqlite_master WHERE type = 'trigger'"),
                             [("logs",)])
            self.clean_up()

    def test_batch_migration_that_leaves_a_broken_reference_is_rolled_back(self):
        self.connect().executescript(FAMILY)
        with self.assertRaises(sa.exc.DBAPIError) as caught:
            with self.engine(foreign_keys=True).begin() as connection:
                connection.exec_driver_sql("INSERT INTO defers VALUES (9)")
                self.rebuild(connection)
        if lockstep.is_retryable(caught.exception):
            raise caught.exception
        self.assertRegex(str(caught.exception), "IntegrityError.*row [0-9]+ of table 'defers'")
        self.assertEqual(self.rows('SELECT count(extra) FROM "the parent", defers'), [(2,)])


@unittest.skipIf(HAS_FAULTS, "faults add nothing to these tests")
class Connecting(EngineTest):
    def has_foreign_keys(self, engine):
        with engine.connect() as connection:
            return connection.exec_driver_sql("PRAGMA foreign_keys").scalar()

    def test_the_url_turns_foreign_keys_on_and_off(self):
        for arguments in {}, {"autocommit": False}, {"autocommit": True}:
            for value, expected in ("on", 1), ("off", 0):
                engine = self.engine(query=f"foreign_keys={value}", connect_args=arguments)
                self.assertEqual(self.has_foreign_keys(engine), expected)

    def test_a_listener_that_tests_for_sqlite3_runs(self):
        def listener(connection, _):
            if isinstance(connection, sqlite3.Connection):
                connection.create_function("twice", 1, lambda number: 2 * number)
                mode, connection.autocommit = connection.autocommit, True
                connection.cursor().execute("PRAGMA foreign_keys=ON")
                connection.autocommit = mode
        for arguments in {}, {"autocommit": False}:
            engine = self.engine(connect_args=arguments)
            sa.event.listen(engine, "connect", listener)
            with self.assertWarnsRegex(RuntimeWarning, "has no effect"):
                self.assertEqual(self.has_foreign_keys(engine), 1)

    def test_a_listener_that_adds_a_function_to_every_connection_fails(self):
        engine = self.engine()
        sa.event.listen(engine, "connect", lambda c, _: c.create_function("one", 0, lambda: 1))
        self.assertRaises(sa.exc.NotSupportedError, engine.connect)

    def test_writes_commit_with_each_kind_of_transaction_control(self):
        self.connect().execute("CREATE TABLE t(a)")
        engines = [self.engine(connect_args={"autocommit": mode}) for mode in (True, False)]
        engines.append(recipe := self.engine())
        sa.event.listen(recipe, "connect", lambda c, _: setattr(c, "isolation_level", None))
        sa.event.listen(recipe, "begin", lambda c: c.exec_driver_sql("BEGIN"))
        for engine in engines:
            run_transaction(engine, lambda c: c.exec_driver_sql("INSERT INTO t VALUES (1)"))
        self.assertEqual(self.rows("SELECT count(*) FROM t"), [(3,)])


class Framework:
    """Runs the programs of nested_blocks on a connection."""

    def __init__(self, connection):
        self.connection, self.raw = connection, connection.connection.dbapi_connection
        self.execute, self.execute_raw = connection.exec_driver_sql, self.raw.execute

    def block(self, depth):
        return self.connection.begin_nested() if depth else self.connection.begin()

    def lock(self):
        self.connection.execute(sa.select(Account).with_for_update())

    def holds_writer(self):
        return self.raw._stream.holds_writer


@unittest.skipIf(HAS_FAULTS, "these tests cause their own conflicts")
class Contention(EngineTest):
    READ_COMMITTED = "isolation_level=READ_COMMITTED"

    def accounts(self, **options):
        """Returns a sessionmaker for one account. `self.other` is a second connection."""
        engine, self.other = self.engine(**options), self.connect(isolation_level=None,
                                                                  check_same_thread=False)
        Base.metadata.create_all(engine)
        self.other.execute("REPLACE INTO account(id, balance) VALUES (1, 0)")
        return orm.sessionmaker(engine)

    def add_elsewhere(self):
        self.other.execute("UPDATE account SET balance = balance + 100")

    def test_a_long_lived_session_sees_new_rows_only_at_read_committed(self):
        for options, expected in ({}, 0), ({"query": self.READ_COMMITTED}, 100):
            with self.accounts(**options)() as session:
                session.scalar(sa.select(Account.balance))
                self.add_elsewhere()
                self.assertEqual(session.scalar(sa.select(Account.balance)), expected)

    def test_the_idle_timeout_names_read_committed_if_the_session_has_only_read(self):
        read = sa.select(Account.balance)
        for code in "TRANSACTION_TIMEOUT", "STREAM_EXPIRED":
            for first in read, read.with_for_update(), sa.update(Account).values(name="ada"):
                with self.accounts()() as session:
                    session.execute(first)
                    # The server sends these after one and ten minutes, which no flag shortens.
                    reply = Reply(code, "it was idle")
                    with mock.patch.object(Stream, "_run", return_value=reply):
                        with self.assertRaises(sa.exc.OperationalError) as raised:
                            session.execute(read)
                self.assertEqual(self.READ_COMMITTED in str(raised.exception), first is read)

    def test_read_committed_begins_at_the_first_write_and_the_conflict_names_it(self):
        def rename(maker):
            with maker.begin() as session:
                account = session.get(Account, 1)
                self.add_elsewhere()
                account.name = "ada"
            with maker() as session:
                session.get(Account, 1).name = "rolled back"
                session.flush()
        with self.assertRaisesRegex(sa.exc.OperationalError, self.READ_COMMITTED):
            rename(self.accounts())
        for options in {"query": self.READ_COMMITTED}, {"isolation_level": "READ COMMITTED"}, {
                "query": self.READ_COMMITTED, "isolation_level": "READ UNCOMMITTED"}:
            rename(self.accounts(**options))
            self.assertEqual(self.rows("SELECT name, balance FROM account"), [("ada", 100)])

    def test_generated_blocks_at_read_committed_see_commits_and_roll_back_whole(self):
        with self.accounts(query=self.READ_COMMITTED).kw["bind"].connect() as connection:
            Program(self, Framework(connection), self.other).check(seeds=40)

    def kept_after_rollback(self, engine, form, statements):
        """Returns the names and the user_version that the statements have left."""
        with engine.begin() as connection:
            for sql in ("DROP TABLE IF EXISTS new", "CREATE TABLE IF NOT EXISTS old(a)",
                        "PRAGMA user_version = 0"):
                connection.exec_driver_sql(sql)
        with contextlib.suppress(Failed), contextlib.ExitStack() as stack:
            opened = form(engine, stack.enter_context)
            for sql in statements:
                opened.execute(sa.text(sql))
            raise Failed
        with engine.connect() as connection:
            return (*connection.exec_driver_sql(USER_TABLES).scalars(),
                    connection.exec_driver_sql("PRAGMA user_version").scalar())

    def test_early_ddl_at_read_committed_commits_as_on_a_file_unless_begin_was_called(self):
        def after(step, start):
            def form(engine, enter):
                step(opened := start(engine, enter), enter)
                return opened
            return form

        def connect(engine, enter):
            return enter(engine.connect())

        def session(engine, enter):
            return enter(orm.Session(engine, future=True))

        def begin(opened, _):
            opened.begin()

        def migrate(engine, enter):
            operations = Operations(MigrationContext.configure(connect(engine, enter)))
            operations.get_bind().exec_driver_sql("SELECT 1")
            return operations
        implicit = [connect, session, lambda e, enter: session(connect(e, enter), enter)]
        explicit = [lambda e, enter: enter(e.begin()), migrate,
                    lambda e, enter: enter(orm.sessionmaker(e).begin()),
                    lambda e, enter: session(enter(e.begin()), enter),
                    after(begin, implicit[2])]
        for start in connect, session:
            implicit += [after(lambda opened, _: opened.begin().commit(), start),
                         after(lambda opened, _: opened.begin_nested().commit(), start)]
            explicit += [after(begin, start),
                         after(lambda opened, enter: enter(opened.begin()), start),
                         after(lambda opened, enter: enter(opened.begin_nested()), start)]
        ddl = ["SELECT * FROM old", "DROP TABLE old", "PRAGMA user_version = 7",
               "CREATE TABLE new(a)"]
        engine = self.engine(query=self.READ_COMMITTED)
        file = sa.create_engine("sqlite://", future=True)
        self.closers.append(file.dispose)
        for number, form in enumerate(implicit):
            for statements in ddl, [*ddl, "INSERT INTO new VALUES (1)", "DROP TABLE new"], [
                    "DELETE FROM old", *ddl]:
                self.assertEqual(self.kept_after_rollback(engine, form, statements),
                                 self.kept_after_rollback(file, form, statements), number)
        for number, form in enumerate(explicit):
            # This PRAGMA restarts the transaction, except inside a savepoint.
            self.assertEqual(self.kept_after_rollback(
                engine, form, ["PRAGMA foreign_keys = ON", *ddl]), ("old", 0), number)
        self.assertEqual(self.kept_after_rollback(
            engine, connect, ["WITH c AS (SELECT 1) DELETE FROM old", *ddl]), ("old", 0))

    def test_ddl_after_a_failed_write_at_read_committed_commits_as_on_a_file(self):
        def after_failure(*statements):
            def form(engine, enter):
                connection = enter(engine.connect())
                with self.assertRaises(sa.exc.DBAPIError):
                    for sql in statements:
                        connection.exec_driver_sql(sql)
                return connection
            return form
        engine = self.engine(query=self.READ_COMMITTED)
        file = sa.create_engine("sqlite://", future=True)
        self.closers.append(file.dispose)
        for statements in (["DELETE FROM new"], ["UPDATE old SET b = 1"],
                           ["INSERT INTO old(b) VALUES (1)"],
                           ["INSERT INTO old VALUES (json('{'))"],
                           ["DELETE FROM old", "DELETE FROM new"]):
            form, ddl = after_failure(*statements), ["CREATE TABLE new(a)"]
            self.assertEqual(self.kept_after_rollback(engine, form, ddl),
                             self.kept_after_rollback(file, form, ddl), statements)

    def test_a_wrapper_around_begin_does_not_change_which_ddl_commits(self):
        engine = self.engine(query=self.READ_COMMITTED)
        begin = sa.engine.Connection.begin
        forms = [(lambda e, enter: enter(e.connect()), (0,)),
                 (lambda e, enter: enter(orm.Session(e)), (0,)),
                 (lambda e, enter: enter(e.begin()), ("old", 0)),
                 (lambda e, enter: enter(orm.sessionmaker(e).begin()), ("old", 0))]
        with mock.patch.object(sa.engine.Connection, "begin", lambda self: begin(self)):
            for form, kept in forms:
                self.assertEqual(self.kept_after_rollback(engine, form, ["DROP TABLE old"]), kept)

    def test_begin_in_a_listener_of_another_transaction_includes_ddl(self):
        def drop_and_roll_back(*_):
            kept.append(self.kept_after_rollback(
                engine, lambda e, enter: enter(e.begin()), ["DROP TABLE old"]))
        engine, kept = self.engine(query=self.READ_COMMITTED), []
        with engine.connect() as connection, orm.Session(engine) as session:
            sa.event.listen(connection, "begin", drop_and_roll_back)
            sa.event.listen(session, "after_begin", drop_and_roll_back)
            for opened in connection, session:
                opened.execute(sa.text("SELECT 1"))
        self.assertEqual(kept, [("old", 0)] * 2)

    def test_the_level_of_the_url_returns_after_another_was_set(self):
        engine = self.engine(query=self.READ_COMMITTED)
        with engine.execution_options(isolation_level="SERIALIZABLE").connect() as connection:
            self.assertEqual(connection.get_isolation_level(), "SERIALIZABLE")
        with engine.connect() as connection:
            self.assertEqual(connection.get_isolation_level(), "READ COMMITTED")

    def test_run_transaction_is_serializable_and_locks_after_six_conflicts(self):
        def last_balance_seen(query, uses_engine):
            maker, seen = self.accounts(query=query), []
            other = threading.Thread(target=self.add_elsewhere)

            def increment(opened):
                seen.append(opened.scalar(sa.select(Account.balance)))
                if seen[-1] < 600:
                    self.add_elsewhere()
                elif other.ident is None:
                    other.start()
                    other.join(0.2)
                opened.execute(sa.update(Account).values(balance=seen[-1] + 1))
            run_transaction(maker.kw["bind"] if uses_engine else maker, increment, timeout=90)
            other.join()
            self.assertEqual(self.rows("SELECT balance FROM account"), [(701,)])
            return seen[-1]
        for case in ("", True), (self.READ_COMMITTED, False):
            # An attempt that stalls loses the writer, and so needs another chance.
            self.assertIn(600, (last_balance_seen(*case) for _ in range(3)))

    def test_another_writer_waits_for_with_for_update(self):
        def add(query, options):
            maker, other = self.accounts(query=query), threading.Thread(target=self.add_elsewhere)
            try:
                with maker.begin() as session:
                    account = session.query(Account).with_for_update(**options).one()
                    other.start()
                    other.join(0.2)
                    account.balance += 1
            finally:
                if other.ident is not None:
                    other.join()
        for case in ("", {}), (self.READ_COMMITTED, {"nowait": True, "of": Account}):
            # With the lock, only an attempt that stalls has a conflict.
            lockstep.retry(lambda: add(*case), timeout=30)
            self.assertEqual(self.rows("SELECT balance FROM account"), [(101,)])

    def test_a_transaction_can_be_exclusive_from_its_start(self):
        def has_locked(connection):
            return connection.connection.dbapi_connection._stream._began_with_lock
        engine = self.engine()
        self.assertFalse(run_transaction(engine, has_locked))
        self.assertTrue(run_transaction(engine, has_locked, exclusive=True))
        engine = self.engine(query="isolation_level=EXCLUSIVE")
        engine.execution_options(isolation_level="AUTOCOMMIT").connect().close()
        self.assertTrue(run_transaction(engine, has_locked))

    def test_with_for_update_outside_a_transaction_only_reads(self):
        with self.accounts(isolation_level="AUTOCOMMIT")() as session:
            session.query(Account).with_for_update(skip_locked=True).one()
            self.assertFalse(session.connection().connection.in_transaction)

    def run_twice(self, target, function):
        """Loses the first attempt after its flush. Another connection then takes the keys."""
        steps = []

        def attempt(session):
            if steps == ["lost"]:
                steps.append(self.connect().executescript(
                    "INSERT INTO item(name) VALUES ('theirs'), ('theirs'), ('theirs');"
                    "INSERT INTO tag(name) VALUES ('theirs')"))
            function(session)
            session.flush()
            if not steps:
                steps.append("lost")
                raise lockstep.RetryableError("the node failed")
        run_transaction(target, attempt)

    def shop(self):
        self.clean_up()
        engine = self.engine()
        Shop.metadata.create_all(engine)
        return orm.sessionmaker(engine, expire_on_commit=False)

    def test_new_objects_get_new_keys_and_keep_their_relationships(self):
        for is_reused in False, True:
            maker = self.shop()
            book = Book(name="book", parts=[Item(name="page")], tags=[Tag(name="new")])
            with maker() as session:
                self.run_twice(session if is_reused else maker, lambda s: s.add(book))
            self.assertEqual(self.rows(
                "SELECT i.id, i.name, part.name, tag.name FROM book JOIN item AS i USING (id) "
                "JOIN item AS part ON part.whole_id = i.id JOIN tagging ON item = i.id "
                "JOIN tag ON tag.id = tag"), [(book.id, "book", "page", "new")])
            self.assertEqual(self.rows("SELECT count(*) FROM item WHERE name = 'theirs'"), [(3,)])

    def test_an_object_that_a_failed_commit_flushed_gets_a_new_key(self):
        maker, tag, keys = self.shop(), Tag(name="ours"), []

        def fail_once(connection):
            if len(keys) == 1:
                raise lockstep.RetryableError("the node failed")
        sa.event.listen(maker.kw["bind"], "commit", fail_once)
        run_transaction(maker, lambda session: (keys.append(tag.id), session.add(tag)))
        self.assertEqual((keys[:2], self.rows("SELECT name FROM tag")), ([None, None], [("ours",)]))

    def test_objects_of_a_bulk_save_get_new_keys(self):
        tag = Tag(name="ours")
        self.run_twice(self.shop(), lambda s: s.bulk_save_objects([tag], return_defaults=True))
        self.assertEqual(self.rows("SELECT * FROM tag"), [(1, "theirs"), (2, "ours")])

    def test_a_detached_object_keeps_its_changes(self):
        for is_reused in False, True:
            maker, item = self.shop(), Item(name="old", tags=[])
            run_transaction(maker, lambda session: session.add(item))
            item.name = "changed"
            item.tags.append(Tag(name="new"))
            with maker() as session:
                self.run_twice(session if is_reused else maker, lambda s: s.add(item))
            self.assertEqual(self.rows(
                "SELECT item.name, tag.name FROM item JOIN tagging ON item = item.id "
                "JOIN tag ON tag.id = tag"), [("changed", "new")])
