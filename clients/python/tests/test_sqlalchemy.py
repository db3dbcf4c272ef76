"""The SQLAlchemy dialect and Alembic. The tests work with SQLAlchemy 1.4 and 2.0."""
import datetime

import sqlalchemy as sa
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy import orm

import lockstep
from lockstep.sqlalchemy import run_transaction
from support import OPTIONS, URLS, USER_TABLES, ClusterTest

Base = orm.declarative_base()


class Account(Base):
    __tablename__ = "account"
    id = sa.Column(sa.Integer, primary_key=True)
    name = sa.Column(sa.String, unique=True)
    balance = sa.Column(sa.BigInteger, default=0)
    opened = sa.Column(sa.Date)
    photo = sa.Column(sa.LargeBinary)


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


class Dialect(ClusterTest):
    def engine(self, foreign_keys=False, **options):
        hosts = "&".join(f"host={url}" for url in URLS.split(","))
        engine = sa.create_engine(f"lockstep:///?{hosts}", connect_args=OPTIONS,
                                  **{"future": True} | options)
        if foreign_keys:
            sa.event.listen(engine, "connect", lambda c, _: c.execute("PRAGMA foreign_keys=ON"))
        self.closers.append(engine.dispose)
        return engine

    def rows(self, sql):
        return self.connect().execute(sql).fetchall()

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
        for url in ("lockstep://", "lockstep://a/db", "lockstep://a/?x=1", "lockstep://a/?tls=x"):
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
