"""An ASGI application for python_async_test, which stores each request's key in two tables.

No constraint refuses a second copy, so a commit that takes effect twice shows.
"""
# mypy: disable-error-code="import"
import asyncio
import os

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import PlainTextResponse
from starlette.routing import Route

import lockstep.aio
import lockstep.sqlalchemy.aio

HOSTS = os.environ["LOCKSTEP_URLS"]
INSERTS = [f"INSERT INTO {table} VALUES (:key)" for table in ("debit", "credit")]
COUNT = "UPDATE total SET n = :n + 1"
engine = create_async_engine(f"lockstep+aio://[{HOSTS}]/?timeout=90")


async def with_sqlalchemy(key: str) -> None:
    async def store(session: AsyncSession) -> None:
        count = await session.scalar(text("SELECT n FROM total"))
        for sql in (*INSERTS, COUNT):
            await session.execute(text(sql), {"key": key, "n": count})
    await lockstep.sqlalchemy.aio.run_transaction(lambda: AsyncSession(engine), store, timeout=90)


async def with_aio(key: str) -> None:
    async def store(db: lockstep.aio.Connection) -> None:
        count, = await (await db.execute("SELECT n FROM total")).fetchone()
        for sql in (*INSERTS, COUNT):
            await db.execute(sql, {"key": key, "n": count})
    db = await lockstep.aio.connect(HOSTS, timeout=90)
    try:
        await lockstep.aio.run_transaction(db, store)
    finally:
        await db.close()


async def transfer(request: Request) -> PlainTextResponse:
    store = with_aio if request.path_params["client"] == "aio" else with_sqlalchemy
    try:
        await asyncio.wait_for(store(request.path_params["key"]),
                               float(request.query_params["limit"]))
    except asyncio.TimeoutError:
        return PlainTextResponse("cancelled")
    return PlainTextResponse("committed")


app = Starlette(routes=[Route("/{client}/{key}", transfer, methods=["POST"])])
