"""A program for release 0.5.0 at READ_COMMITTED, where a rollback brings a dropped table back."""
import asyncio
import contextlib
import sys

from alembic.migration import MigrationContext
from alembic.operations import Operations
from lockstep.sqlalchemy import aio, run_transaction
from sqlalchemy import create_engine, event, inspect, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.util import await_only

PLACE = f"{sys.argv[1]}/?isolation_level=READ_COMMITTED"
engine = create_engine(f"lockstep://{PLACE}", future=True)
DROP = text("DROP TABLE users")


class Cancelled(Exception):
    pass


@contextlib.contextmanager
def undone(form):
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE IF NOT EXISTS users(name)"))
    with contextlib.suppress(Cancelled):
        yield
    print(f"{form}: the table", "stays" if inspect(engine).has_table("users") else "is gone")


def drop(opened):
    opened.execute(DROP)
    raise Cancelled


def upgrade(_, context):
    context.connection.exec_driver_sql("DROP TABLE users")
    raise Cancelled


with undone("autobegin"), engine.connect() as connection:
    drop(connection)
with undone("engine.begin"), engine.begin() as connection:
    drop(connection)
with undone("connection.begin"), engine.connect() as connection, connection.begin():
    drop(connection)
with undone("sessionmaker.begin"), sessionmaker(engine).begin() as session:
    drop(session)
with undone("session.begin"), Session(engine) as session:
    session.begin()
    drop(session)
with undone("released savepoint"), Session(engine, future=True) as session:
    with session.begin_nested():
        session.execute(DROP)
    session.rollback()
with undone("run_transaction"):
    run_transaction(engine, drop)
with undone("Alembic's migration"), engine.connect() as connection:
    MigrationContext.configure(connection, opts={"fn": upgrade}).run_migrations()
with undone("Alembic's operation"), engine.connect() as connection:
    inspect(connection).get_table_names()
    Operations(MigrationContext.configure(connection)).drop_table("users")


async def drop_async(opened):
    await opened.execute(DROP)
    raise Cancelled


def use_driver(connection):
    driver = connection.connection.driver_connection
    cursor = await_only(driver.execute("INSERT INTO users VALUES ('grace') RETURNING name"))
    print("await_only in run_sync:", *await_only(cursor.fetchone()))
    await_only(driver.commit())


async def main():
    async_engine = create_async_engine(f"lockstep+aio://{PLACE}")
    event.listen(async_engine.sync_engine, "connect", lambda raw, _: raw.run_async(
        lambda driver: driver.execute("PRAGMA foreign_keys = ON")))
    with undone("async engine.begin"):
        async with async_engine.begin() as connection:
            await drop_async(connection)
    with undone("async session.begin"):
        async with AsyncSession(async_engine) as session, session.begin():
            await drop_async(session)
    with undone("async run_transaction"):
        await aio.run_transaction(async_engine, drop_async)
    async with async_engine.connect() as connection:
        driver = (await connection.get_raw_connection()).driver_connection
        await driver.execute("INSERT INTO users VALUES ('ada')")
        await driver.commit()
        async with driver.execute("PRAGMA foreign_keys") as cursor:
            print("foreign keys after run_async:", *await cursor.fetchone())
        await connection.run_sync(use_driver)
    await async_engine.dispose()

asyncio.run(main())
with engine.connect() as connection:
    print("users:", *connection.execute(text("SELECT name FROM users")).scalars())
