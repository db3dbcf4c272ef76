"""Carries the position of session reads in a cookie, so that a browser may reach any process."""
from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

from asgiref import sync
from django.conf import settings
from django.utils.decorators import sync_and_async_middleware

from .._session import Floor, applying, read_position

COOKIE_NAME = "lockstep_position"


@sync_and_async_middleware
def read_position_middleware(get_response: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Belongs first in MIDDLEWARE, because other middleware reads and writes too.

    The cookie needs no signature. A forged one affects only the reads of its own request.
    """
    def handle(request: Any) -> Any:
        floor = Floor(request.COOKIES.get(COOKIE_NAME))
        with applying(floor):
            return _with_cookie(request, get_response(request), floor)

    async def handle_async(request: Any) -> Any:
        floor = Floor(request.COOKIES.get(COOKIE_NAME))
        with applying(floor):
            return _with_cookie(request, await get_response(request), floor)

    return handle_async if _is_async(get_response) else handle


def _is_async(function: Callable[[Any], Any]) -> bool:
    """Django marks its callable objects in a way that depends on the version of asgiref."""
    return bool(getattr(sync, "iscoroutinefunction", asyncio.iscoroutinefunction)(function))


def _with_cookie(request: Any, response: Any, floor: Floor) -> Any:
    if floor.has_sent_request and (position := read_position()) != request.COOKIES.get(COOKIE_NAME):
        response.set_cookie(
            COOKIE_NAME, position, httponly=True, path=settings.SESSION_COOKIE_PATH,
            domain=settings.SESSION_COOKIE_DOMAIN, secure=settings.SESSION_COOKIE_SECURE,
            samesite=settings.SESSION_COOKIE_SAMESITE or None,
            max_age=None if settings.SESSION_EXPIRE_AT_BROWSER_CLOSE
            else settings.SESSION_COOKIE_AGE)
    return response
