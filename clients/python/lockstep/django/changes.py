"""The change feed of a database in Django's settings."""
from __future__ import annotations

from collections.abc import Generator
from typing import Any

from django.db import DEFAULT_DB_ALIAS, connections

import lockstep

from .options import connect_arguments


def follow_changes(since: lockstep.Position | int | None = None, *, using: str = DEFAULT_DB_ALIAS,
                   **options: Any) -> Generator[lockstep.Commit, None, None]:
    """Calls lockstep.follow_changes() with the addresses and credentials of the alias `using`."""
    if connections[using].Database is not lockstep:
        raise ValueError(f'The database {using!r} does not have the ENGINE "lockstep.django".')
    connection = lockstep.connect(**connect_arguments(connections[using].settings_dict))
    return lockstep.follow_changes(connection, since, **options)
