"""Lets the scenarios use lockstep.aio. adapters.py describes the protocol."""
# mypy: disable-error-code="import"
import asyncio
import json
import signal
import sys
from typing import Any

import lockstep.aio
from python_adapter import autocommit_value, connect_options, describe


class Commands:
    db: Any

    async def connect(self, options: dict[str, Any]) -> None:
        self.db = await lockstep.aio.connect(**connect_options(options))

    async def close(self, _: str) -> None:
        await self.db.close()

    async def autocommit(self, attribute: str) -> None:
        setattr(self.db, attribute, autocommit_value(attribute))

    async def sql(self, sql: str) -> object:
        return await (await self.db.execute(sql)).fetchall()

    async def key(self, sql: str) -> object:
        return (await self.db.execute(sql)).lastrowid

    async def script(self, script: str) -> None:
        await self.db.executescript(script)

    async def begin(self, _: str) -> None:
        await self.db.execute("BEGIN")

    async def commit(self, _: str) -> None:
        await self.db.commit()

    async def rollback(self, _: str) -> None:
        await self.db.rollback()

    async def transaction(self, statements: list[str]) -> None:
        async def attempt(_: object) -> None:
            for sql in statements:
                await self.sql(sql)
        await lockstep.aio.run_transaction(self.db, attempt)

    batch = transaction


async def main() -> None:
    commands = Commands()
    while line := await asyncio.to_thread(sys.stdin.readline):
        name, argument = json.loads(line)
        call = asyncio.create_task(getattr(commands, name)(argument))
        asyncio.get_running_loop().add_signal_handler(signal.SIGINT, call.cancel)
        try:
            reply = {"value": await call}
        except (lockstep.Error, asyncio.CancelledError) as error:
            reply = describe(error)
        print(json.dumps(reply), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
