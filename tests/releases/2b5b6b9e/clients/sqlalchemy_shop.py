"""A program for release 0.4.0 at READ_COMMITTED, where DDL needs no commit."""
import asyncio
import sys

import lockstep.sqlalchemy  # noqa: F401
from sqlalchemy import create_engine, inspect, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

PLACE = f"{sys.argv[1]}/?isolation_level=READ_COMMITTED"
engine = create_engine(f"lockstep://{PLACE}", future=True)


def show(fact, sql):
    with engine.connect() as connection:
        print(f"{fact}:", *connection.execute(text(sql)).scalars())


with engine.connect() as connection:
    connection.execute(text("CREATE TABLE users(email)"))
with Session(engine, future=True) as session:
    session.execute(text("SELECT * FROM users"))
    session.execute(text("CREATE UNIQUE INDEX one_account ON users(email)"))
    session.execute(text("PRAGMA user_version = 3"))
with engine.begin() as connection:
    connection.execute(text("INSERT OR IGNORE INTO users VALUES ('ada'), ('ada')"))
show("users", "SELECT email FROM users")
show("user_version", "PRAGMA user_version")

with engine.connect() as connection:
    connection.execute(text("CREATE TABLE before_the_write(a)"))
    connection.execute(text("DELETE FROM users"))
    connection.execute(text("CREATE TABLE after_the_write(a)"))
    connection.rollback()
print("tables after a rollback:", *inspect(engine).get_table_names())


def use_driver(connection):
    driver = connection.connection.driver_connection
    driver.execute("INSERT INTO users VALUES ('grace')")
    driver.cursor().executemany("INSERT INTO users VALUES (?)", [("edsger",)])
    driver.commit()
    driver.execute("DELETE FROM users")
    driver.rollback()
    driver.executescript("INSERT INTO users VALUES ('barbara')")
    return driver.execute("SELECT count(*) FROM users").fetchone()[0]


async def main():
    async_engine = create_async_engine(f"lockstep+aio://{PLACE}")
    async with async_engine.connect() as connection:
        await connection.execute(text("CREATE VIEW by_connection AS SELECT 1"))
        print("users in run_sync:", await connection.run_sync(use_driver))
    async with AsyncSession(async_engine) as session:
        await session.execute(text("CREATE VIEW by_session AS SELECT 1"))
    await async_engine.dispose()

asyncio.run(main())
show("users", "SELECT email FROM users ORDER BY 1")
print("views:", *inspect(engine).get_view_names())
