"""Follows a connection's TEMP tables, views and triggers, so that their loss stays visible.

The stream reports a loss once, and a program may ignore that error. Its later writes would then run
without a TEMP trigger, or reach a main table that a TEMP table used to hide. Such statements are
refused until the program creates the object again, or drops it. The rules are those of
src/client/stream/temp_objects.cc.
"""
from __future__ import annotations

import itertools
from collections.abc import Callable
from typing import NamedTuple

from ._errors import OperationalError
from ._sql import Kind, Sql, bare_name, token_matches

# This many words reach the table of a trigger that lists all 2,000 columns after UPDATE OF.
_HEAD_WORDS_MAX = 4100
_FOLLOWED_WORDS = frozenset({"create", "drop", "alter", "savepoint", "release", "rollback",
                             "attach"})


class _Object(NamedTuple):
    kind: str  # "table", "view" or "trigger"
    name: str  # Names are in lower case.
    generation: int
    table: str = ""  # These two describe a trigger.
    is_on_temp_table: bool = False


class _Target(NamedTuple):
    """The object that a statement is about. Without one, `kind` is empty."""

    kind: str = ""
    schema: str = ""
    name: str = ""
    end: int = 0  # The index of the next word.


def _words_of(sql: Sql) -> list[str]:
    tokens = (match[1] for match in token_matches(sql.text) if match[1] != ";")
    return [bare_name(token) for token in itertools.islice(tokens, _HEAD_WORDS_MAX)]


def _target_at(words: list[str], at: int, kind: str) -> _Target:
    """Reads `[SCHEMA.]NAME`."""
    if at + 2 < len(words) and words[at + 1] == ".":
        return _Target(kind, words[at], words[at + 2], at + 3)
    return _Target(kind, "", words[at], at + 1) if at < len(words) else _Target()


def _table_after(words: list[str], keyword: str, start: int = 0) -> _Target:
    if keyword not in words[start:]:
        return _Target()
    return _target_at(words, words.index(keyword, start) + 1, "table")


def _target_of(words: list[str]) -> _Target:
    if len(words) < 3 or words[0] not in ("create", "drop", "alter"):
        return _Target()
    is_temp = words[1] in ("temp", "temporary")
    at = 2 if is_temp or words[1] == "virtual" else 1
    if (kind := words[at]) not in ("table", "view", "trigger"):
        return _Target()
    if at + 3 < len(words) and words[at + 1] == "if":
        at += 3 if words[at + 2] == "not" else 2
    target = _target_at(words, at + 1, kind)
    return target._replace(schema="temp") if is_temp else target


def _has_unqualified_name(sql: Sql, name: str) -> bool:
    previous = ""
    for match in token_matches(sql.text):
        # Where SQLite expects a table, it takes a string for a name.
        is_name = match[1][0] != "'" or previous in ("from", "into", "join", "update")
        if is_name and previous != "." and bare_name(match[1]) == name:
            return True
        previous = match[1].lower()
    return False


def _refusal(lost: _Object, danger: str) -> OperationalError:
    return OperationalError(
        f"the statement did not run, because the connection has lost its TEMP {lost.kind} "
        f"{lost.name!r}, {danger}. Create the {lost.kind} again, drop it, or open a new connection")


class TempObjects:
    def __init__(self) -> None:
        # While this is set, roll_back() keeps the objects from both before and after the commit.
        self.is_commit_in_doubt = False
        self._objects: tuple[_Object, ...] = ()  # With the changes of the open transaction.
        self._committed: tuple[_Object, ...] = ()
        self._savepoints: list[tuple[str, tuple[_Object, ...]]] = []
        self._generation = 0
        self._has_attached = False

    @property
    def names(self) -> set[tuple[str, str]]:
        """The kinds and names of all objects, whether or not they are lost."""
        return {(each.kind, each.name) for each in self._objects}

    @property
    def has_lost(self) -> bool:
        return bool(self._objects) and any(map(self._is_lost, self._objects))

    @property
    def may_exist(self) -> bool:
        """The stream may have a TEMP object or an attached database."""
        return self._has_attached or not all(map(self._is_lost, self._objects))

    def _is_lost(self, found: _Object) -> bool:
        return found.generation < self._generation

    def _find(self, target: _Target) -> _Object | None:
        """Tables and views share their names, and triggers have their own."""
        if not target.kind or target.schema not in ("", "temp"):
            return None
        return next((each for each in self._objects if each.name == target.name
                     and (each.kind == "trigger") == (target.kind == "trigger")), None)

    def guard(self, sql: Sql, is_in_main: Callable[[str], bool]) -> Sql:
        """Returns what to send for the statement, or raises its refusal."""
        if sql.kind is not Kind.READ and sql.kind is not Kind.WRITE:
            return sql
        words = _words_of(sql)
        target = _target_of(words)
        named = self._find(target)
        if named and self._is_lost(named) and sql.word == "drop" and named.kind == target.kind:
            quoted = named.name.replace('"', '""')
            return Sql(f'DROP {named.kind} IF EXISTS temp."{quoted}"')
        for each in filter(self._is_lost, self._objects):
            if each.kind == "trigger":
                if self._may_fire(each, sql, words):
                    raise _refusal(each, "which it could have fired")
            elif (each is not named or sql.word != "create") and (
                    _has_unqualified_name(sql, each.name) and is_in_main(each.name)):
                raise _refusal(each, "and the main database has a table of that name")
        return sql

    def _may_fire(self, trigger: _Object, sql: Sql, words: list[str]) -> bool:
        """A change can reach any main table through triggers and foreign keys, as can DROP TABLE.

        But a program may fill a new TEMP table before it creates its triggers again.
        """
        if not sql.writes_rows:
            target = _target_of(words)
            return (sql.word == "drop" and target.kind == "table" and not self._find(target)
                    and not trigger.is_on_temp_table)
        if trigger.is_on_temp_table:
            return trigger.table in words
        filled = self._find(_table_after(words, "into"))
        return not filled or self._is_lost(filled) or any(
            each.table == filled.name and not self._is_lost(each) for each in self._objects)

    def note_loss(self) -> None:
        self._generation += 1
        self._has_attached = False

    def note_success(self, sql: Sql) -> None:
        if sql.word not in _FOLLOWED_WORDS:
            return
        if sql.kind in (Kind.SAVEPOINT, Kind.RELEASE, Kind.ROLLBACK_TO):
            self._note_savepoint(sql.kind, _words_of(sql)[-1])
        elif sql.word == "attach":
            self._has_attached = True
        elif self._objects or sql.creates_objects:
            words = _words_of(sql)
            if (target := _target_of(words)).kind:
                (self._note_creation if sql.word == "create" else self._note_change)(target, words)

    def _note_savepoint(self, kind: Kind, name: str) -> None:
        if kind is Kind.SAVEPOINT:
            self._savepoints.append((name, self._objects))
            return
        for level in reversed(range(len(self._savepoints))):
            if self._savepoints[level][0] == name:
                if kind is Kind.ROLLBACK_TO:
                    self._objects = self._savepoints[level][1]
                del self._savepoints[level + (kind is Kind.ROLLBACK_TO):]
                return

    def _note_creation(self, target: _Target, words: list[str]) -> None:
        table = _table_after(words, "on", target.end) if target.kind == "trigger" else _Target()
        made = _Object(target.kind, target.name, self._generation, table.name,
                       self._find(table) is not None)
        earlier = self._find(target)
        # A trigger on a TEMP table is temporary even without that word.
        if (target.schema == "temp" or made.is_on_temp_table) and (
                not earlier or self._is_lost(earlier)):
            self._objects = (*(each for each in self._objects if each is not earlier), made)

    def _note_change(self, target: _Target, words: list[str]) -> None:
        named = self._find(target)

        def is_its_trigger(each: _Object) -> bool:
            return target.kind != "trigger" and each.table == target.name and (
                each.is_on_temp_table == (named is not None))
        if words[0] == "drop":
            self._objects = tuple(each for each in self._objects if not is_its_trigger(each)
                                  and not (each is named and each.kind == target.kind))
        elif words[target.end:-1] == ["rename", "to"]:
            self._objects = tuple(each._replace(name=words[-1]) if each is named
                                  else each._replace(table=words[-1]) if is_its_trigger(each)
                                  else each for each in self._objects)

    def commit(self) -> None:
        self._committed = self._objects
        self.is_commit_in_doubt = False
        self._savepoints.clear()

    def roll_back(self) -> None:
        """What has been lost since the transaction began stays lost."""
        if not self.is_commit_in_doubt:
            self._objects = ()
        self._objects += tuple(each for each in self._committed
                               if not self._find(_Target(each.kind, "temp", each.name)))
        self.commit()
