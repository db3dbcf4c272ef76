"""Returns the objects of a failed attempt to the state in which the attempt received them.

After a rollback, SQLAlchemy leaves a new object with its generated key, which the next new row
gets too. It also regards the object's relationships as stored, and discards the changes of an
object that was added while detached. The next attempt would store wrong references, or nothing.
"""
from __future__ import annotations

import contextlib
import weakref
from collections.abc import Iterable, Iterator
from typing import Any

from sqlalchemy import event, inspect
from sqlalchemy.orm import attributes, make_transient


class _Snapshot:
    def __init__(self, state: Any) -> None:
        self._is_new = state.key is None
        self._values = {key: value for key, value in state.dict.items() if key in state.manager}
        self._history = dict(state.committed_state)
        self._expired = set(state.expired_attributes)

    def restore(self, state: Any) -> None:
        instance = state.obj()
        if instance is None:
            return
        if self._is_new:
            make_transient(instance)
        elif state.session is not None:
            state.session.expunge(instance)
        for key in state.manager:
            state.dict.pop(key, None)
        state.dict.update(self._values)
        for value in self._values.values():
            if (adapter := getattr(value, "_sa_adapter", None)) is not None:
                adapter.invalidated = False
        state.committed_state.clear()
        state.committed_state.update(self._history)
        state.expired_attributes.intersection_update(self._expired)
        state.expired = False
        attributes.flag_dirty(instance)


class StoredObjects:
    """The objects whose unsaved state one transaction of a session consumes."""

    def __init__(self) -> None:
        self._snapshots: weakref.WeakKeyDictionary[Any, _Snapshot] = weakref.WeakKeyDictionary()

    @contextlib.contextmanager
    def recording(self, session: Any) -> Iterator[None]:
        save = session.bulk_save_objects

        def bulk_save_objects(objects: Iterable[Any], *args: Any, **kwargs: Any) -> Any:
            objects = list(objects)
            self._note(objects)
            return save(objects, *args, **kwargs)

        session.bulk_save_objects = bulk_save_objects  # This method has no event.
        try:
            with listening(session, "before_flush", lambda *_: self._note(session.new)):
                with listening(session, "detached_to_persistent", self._note_detached):
                    yield
        finally:
            del session.bulk_save_objects

    def _note_detached(self, session: Any, instance: Any) -> None:
        if inspect(instance).modified:
            self._note([instance])

    def _note(self, instances: Iterable[Any]) -> None:
        for state in map(attributes.instance_state, instances):
            if state not in self._snapshots:
                self._snapshots[state] = _Snapshot(state)

    def restore(self) -> None:
        """May be called only after a rollback."""
        for state, snapshot in list(self._snapshots.items()):
            snapshot.restore(state)


@contextlib.contextmanager
def listening(session: Any, name: str, listener: Any) -> Iterator[None]:
    event.listen(session, name, listener)
    try:
        yield
    finally:
        event.remove(session, name, listener)
