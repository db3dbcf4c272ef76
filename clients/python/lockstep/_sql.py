"""Reads as much of SQL as the client needs: kinds of statements, parameters, and boundaries."""
from __future__ import annotations

import enum
import functools
import itertools
import re
import string
from collections.abc import Iterator
from json.encoder import encode_basestring  # type: ignore[attr-defined]

from ._errors import ProgrammingError

# SQLite treats a byte order mark as white space where a token could start.
_TOKEN = re.compile(r"""
    [ \t\n\f\r\ufeff]+ | --[^\n]* | /\*.*?(?:\*/|\Z)
  | ( (?:'[^']*'?)+ | (?:"[^"]*"?)+ | (?:`[^`]*`?)+ | \[[^\]]*\]? | \?[0-9]*
    | [:@]?[0-9A-Za-z_$\x80-\U0010ffff]+ | . )""", re.VERBOSE | re.DOTALL)

COUNTERS = ("last_insert_rowid", "changes", "total_changes")

_CHANGES_ROWS = frozenset({"insert", "update", "delete", "replace"})
# These PRAGMAs belong to the connection, so a new stream must be given them again.
_SETTINGS = frozenset({
    "analysis_limit", "automatic_index", "case_sensitive_like", "count_changes", "foreign_keys",
    "full_column_names", "ignore_check_constraints", "legacy_alter_table", "lockstep_dqs_ddl",
    "lockstep_dqs_dml", "query_only", "recursive_triggers", "reverse_unordered_selects",
    "short_column_names", "trusted_schema"})
_SWITCHES = _SETTINGS - {"analysis_limit", "lockstep_dqs_ddl", "lockstep_dqs_dml", "query_only"}
_BOOLEANS = frozenset({"on", "off", "1", "0", "true", "false", "yes", "no"})
_NUMBER = re.compile("(0x[0-9a-f]{1,8})|[0-9]{1,10}")
_CACHED_LENGTH_MAX = 4096
_ASCII_LOWER = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)


class Kind(enum.Enum):
    READ = enum.auto()  # It changes nothing in the database, so it can be repeated.
    WRITE = enum.auto()
    SETTING = enum.auto()  # A PRAGMA that changes the connection.
    SWITCH = enum.auto()  # A setting that cannot fail and returns no row.
    BEGIN_DEFERRED = enum.auto()
    BEGIN = enum.auto()
    SAVEPOINT = enum.auto()
    RELEASE = enum.auto()
    ROLLBACK_TO = enum.auto()
    ROLLBACK = enum.auto()
    COMMIT = enum.auto()


def token_matches(sql: str) -> Iterator[re.Match[str]]:
    """Skips white space and comments. Group 1 of each match is the token."""
    return (match for match in _TOKEN.finditer(sql) if match[1])


def _tokens(sql: str) -> Iterator[str]:
    return (match[1] for match in _TOKEN.finditer(sql) if match[1])


def _words(sql: str) -> Iterator[str]:
    return itertools.dropwhile(";".__eq__, map(str.lower, _tokens(sql)))


def bare_name(token: str) -> str:
    """Removes the quotes, and folds only ASCII letters, as SQLite does."""
    if token[0] == "[":
        token = token[1:-1]
    elif token[0] in "\"'`":
        token = token[1:-1].replace(2 * token[0], token[0])
    return token.translate(_ASCII_LOWER)


def _value_of_setting(words: list[str]) -> int:
    word = next((each for each in words if each != "+"), "").strip("\"'`[]")
    if number := _NUMBER.fullmatch(word):
        return int(word, 16 if number[1] else 10)
    return int(word in ("on", "true", "yes"))


class Sql:
    """An SQL text with one statement, and what the client knows about it."""

    def __init__(self, text: str) -> None:
        if "\0" in text:
            raise ProgrammingError("the SQL contains a null character; pass it as a parameter")
        self.text = text
        self.json: bytes = b'{"sql":' + encode_basestring(text).encode()
        self.pragma = ""
        self.setting = ""  # The PRAGMA, if it changes the connection.
        self.value = 0  # That of the setting.
        self.turns_on = False
        self.is_exclusive = False
        self.creates_objects = False  # It may create a TEMP object or attach a database.
        words = _words(text)
        self.word = next(words, "")
        self.changes_rows = self.word in _CHANGES_ROWS
        self.kind = self._classify(words)
        self.writes_rows = self.changes_rows or (self.word == "with" and self.kind is Kind.WRITE)

    def _classify(self, words: Iterator[str]) -> Kind:
        word = self.word
        if word in ("select", "values", "explain", ""):
            return Kind.READ
        if word == "with":
            return Kind.READ if _CHANGES_ROWS.isdisjoint(words) else Kind.WRITE
        if word in ("attach", "create"):
            head = [each.strip("\"'`[]") for each in itertools.islice(words, 7)]
            self.creates_objects = word == "attach" or head[:1] in (["temp"], ["temporary"]) or (
                ("temp", ".") in zip(head, head[1:]))
        if word not in ("pragma", "begin", "commit", "end", "rollback", "savepoint", "release"):
            return Kind.WRITE
        rest = [each for each in words if each != ";"]
        if word == "pragma":
            schema, rest = (rest[0], rest[2:]) if rest[1:2] == ["."] else ("main", rest)
            return self._classify_pragma(schema, rest)
        if word == "begin":
            self.is_exclusive = rest[:1] == ["exclusive"]
            is_plain = rest in ([], ["transaction"], ["deferred"], ["deferred", "transaction"])
            return Kind.BEGIN_DEFERRED if is_plain else Kind.BEGIN
        if word in ("savepoint", "release"):
            return Kind.SAVEPOINT if word == "savepoint" else Kind.RELEASE
        if word == "rollback" and "to" in rest:
            return Kind.ROLLBACK_TO
        if rest and (rest[0] != "transaction" or len(rest) > 2):
            return Kind.WRITE  # The server reports the syntax error.
        return Kind.ROLLBACK if word == "rollback" else Kind.COMMIT

    def _classify_pragma(self, schema: str, words: list[str]) -> Kind:
        name = self.pragma = words[0].strip("\"'`[]") if words else ""
        if name in _SETTINGS and len(words) > 1:
            self.setting = name
            self.value = _value_of_setting(words[2:])
            self.turns_on = self.value != 0
            is_switch = name in _SWITCHES and len(words) == 3 and words[1] == "=" and (
                words[2] in _BOOLEANS) and schema == "main"
            return Kind.SWITCH if is_switch else Kind.SETTING
        writes = name in ("optimize", "incremental_vacuum") or (
            name in ("user_version", "application_id", "schema_version") and len(words) > 1)
        return Kind.WRITE if writes else Kind.READ

    @functools.cached_property
    def parameters(self) -> tuple[str, ...]:
        """The distinct placeholders, with their prefixes."""
        return tuple(dict.fromkeys(token for token in _tokens(self.text) if token[0] in "?:@$"))

    @functools.cached_property
    def counters(self) -> tuple[str, ...]:
        """The COUNTERS that running the statement calls."""
        text = self.text.lower()
        if not any(name in text for name in COUNTERS):
            return ()
        words = list(_words(text))
        # CREATE TABLE AS runs its query, unlike CREATE VIEW and CREATE TRIGGER.
        if self.word == "create" and not ("table" in words[:3] and "as" in itertools.takewhile(
                "(".__ne__, words)):
            return ()
        # The functions have no arguments, unlike the table in INSERT INTO changes(a).
        called = {bare_name(name) for name, opening, closing in zip(words, words[1:], words[2:])
                  if opening == "(" and closing in (")", "*")}
        return tuple(name for name in COUNTERS if name in called)


Statement = tuple[Sql, bytes]  # The bytes are its JSON, with the arguments.

_cached = functools.lru_cache(maxsize=512)(Sql)


def parse(text: str) -> Sql:
    if not isinstance(text, str):
        raise TypeError(f"the SQL must be a str, not {type(text).__name__}")
    return _cached(text) if len(text) <= _CACHED_LENGTH_MAX else Sql(text)


def split_script(script: str) -> Iterator[str]:
    """Yields the statements of a script. A trigger's body ends only at `; END ;`."""
    start = 0
    head: list[str] = []
    last_two = ("", "")
    for match in _TOKEN.finditer(script):
        if not match[1]:
            continue
        word = match[1].lower()
        if word == ";" and (last_two == (";", "end") or not _starts_trigger(head)):
            if head:
                yield script[start:match.end()]
            start, head = match.end(), []
        elif len(head) < 6:
            head.append(word)
        last_two = (last_two[1], word)
    if head:
        yield script[start:]


def _starts_trigger(head: list[str]) -> bool:
    words = [word for word in head if word not in ("explain", "query", "plan", "temp", "temporary")]
    return words[:2] == ["create", "trigger"]


def pageable_text(sql: Sql) -> str | None:
    """Returns the text of a SELECT to which LIMIT can be appended, or None if it has a LIMIT."""
    depth = end = 0
    for match in _TOKEN.finditer(sql.text):
        word = (match[1] or ";").lower()
        depth += (word == "(") - (word == ")")
        if word == "limit" and depth == 0:
            return None
        end = end if word == ";" else match.end()
    return sql.text[:end]
