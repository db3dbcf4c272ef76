"""Takes back what a failed attempt's transaction gave to model instances.

A key that was rolled back is given to the next new row. An instance that kept it would overwrite
that row when it is saved again, and an instance that copied it would refer to that row.
"""
from __future__ import annotations

import functools
import weakref
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, NamedTuple

from django.db.models import Model


class _Save(NamedTuple):
    """An instance as it was before a statement stored it."""

    instance: weakref.ref[Any]
    values: dict[str, Any]
    state: tuple[bool, str | None] | None  # `adding` and `db`, if the statement is an INSERT.
    # Django 3.2 forgets a related instance when it copies that instance's key.
    related: list[tuple[Any, weakref.ref[Any]]]


class SavedInstances:
    """The instances that one transaction on the database `alias` stores."""

    def __init__(self, alias: str) -> None:
        self.alias = alias
        self.saves: list[_Save] = []

    @contextmanager
    def recording(self) -> Iterator[None]:
        _watch_saves()
        token = _recorders.set((*_recorders.get(), self))
        try:
            yield
        finally:
            _recorders.reset(token)

    def restore(self) -> None:
        """May be called only after a rollback."""
        saves = [(instance, save) for save in self.saves
                 if (instance := save.instance()) is not None]
        inserted = {id(instance) for instance, save in saves if save.state}
        saves = [(instance, save) for instance, save in saves
                 if id(instance) in inserted or instance._state.db == self.alias]
        # Assigning through __dict__ keeps the related instances, which Django would forget.
        for instance, save in reversed(saves):
            instance.__dict__.update(save.values)
            if save.state:
                instance._state.adding, instance._state.db = save.state
            for field, related in save.related:
                if id(related()) in inserted:
                    field.set_cached_value(instance, related())
        # A copied key can be a primary key, which further instances have copied.
        while sum(_clear_copied_keys(instance, inserted) for instance, _ in saves):
            pass


_recorders: ContextVar[tuple[SavedInstances, ...]] = ContextVar("recorders", default=())


def note_insert(alias: str, instances: Iterable[Any]) -> None:
    for recorder in _recorders.get():
        if recorder.alias == alias:
            recorder.saves += [
                _Save(weakref.ref(each), _keys(each) | _expressions(each),
                      (each._state.adding, each._state.db), []) for each in instances]


def _keys(instance: Any) -> dict[str, Any]:
    """Includes the links to the parents of an inherited model."""
    return {field.attname: instance.__dict__.get(field.attname)
            for field in instance._meta.concrete_fields
            if field.primary_key or (field.is_relation and field.remote_field.parent_link)}


def _expressions(instance: Any) -> dict[str, Any]:
    """Django replaces database defaults with their results, and from 6.0 on all expressions."""
    return {field.attname: value for field in instance._meta.concrete_fields
            if hasattr(value := instance.__dict__.get(field.attname), "resolve_expression")}


def _related(instance: Any) -> Iterator[tuple[Any, Any]]:
    """Yields the foreign keys that hold an instance, each with that instance."""
    for field in instance._meta.concrete_fields:
        if field.is_relation and (related := field.get_cached_value(instance, None)) is not None:
            yield field, related


def _clear_copied_keys(instance: Any, inserted: set[int]) -> int:
    """Returns how many it cleared. Django copies the new key into an empty field when it saves."""
    stale = [field.attname for field, related in _related(instance)
             if id(related) in inserted and instance.__dict__.get(field.attname)
             not in (None, getattr(related, field.target_field.attname))]
    instance.__dict__.update(dict.fromkeys(stale))
    return len(stale)


@functools.cache
def _watch_saves() -> None:
    """Wraps the method in which Django copies keys, because bulk_update() sends no signal."""
    prepare = Model._prepare_related_fields_for_save

    @functools.wraps(prepare)
    def noting(instance: Any, *args: Any, **kwargs: Any) -> Any:
        for recorder in _recorders.get():
            related = [(field, weakref.ref(each)) for field, each in _related(instance)]
            recorder.saves.append(
                _Save(weakref.ref(instance), _expressions(instance), None, related))
        return prepare(instance, *args, **kwargs)

    Model._prepare_related_fields_for_save = noting
