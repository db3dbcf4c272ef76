#!/usr/bin/env python3
"""Checks that the sources still contain each message that the README and the manual quote.

These count as quoted messages:
- a code span with two or more ordinary words, unless it is a command or is listed in NOT_MESSAGES;
- every code span in a table column headed Message, Error or Code;
- every run of five or more ordinary words in a `text` block, except in the diagrams of
  docs/internals.

In a message, "...", a number and a single capital letter stand for values. The text between them
must occur in the string literals of one source file, which may be SQLite's. Comments do not count.
The script first checks itself on a small tree with known mistakes.
"""
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = """apt cmake ctest curl docker git go grep helm iconv journalctl kubectl lockstep
    lockstep-bench lockstep-chaos lockstep-check lockstep-sim lockstepd npm pip sqlite3 sudo
    systemctl gem rails php""".split()
# Code spans that read like messages but are syntax.
NOT_MESSAGES = {"async def", "async for", "async with connection:",
                "await run_transaction(connection, function, ...)",
                "component: imperative summary", "leader none", "set follow-fork-mode child",
                "UPDATE price SET cents = cents * 1.5",
                "text REGEXP pattern", "up --exit-code-from chaos"}
# Messages that a program puts together from several literals, each of which must exist.
ASSEMBLED = {"".join(parts): parts for parts in [
    ("the command ", "exited with status"),
    ("the replay diverges from the recorded run ", "after ", "line")]}

FENCE = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.M | re.S)
SPAN = re.compile(r"`([^`]+)`")
# The beginning of a flag, a path, JSON, a call, an assignment or SQL.
CODE = re.compile(r"[-./@{\[]|[\w-]*[/(=]|[A-Z]{2,} ([A-Z]{2}|[*/])|SELECT |PRAGMA ")
WORD = re.compile(r"[A-Za-z][a-z']*[a-z][,:;.]?|a")
VALUE = re.compile(r"\.\.\.?|\b[A-Z]\b|(?<![\w.-])\d+(?![\w.])|^fatal: ")
# Matches a comment, a character, a raw string or a string. Only the last two have groups.
TOKEN = re.compile(r"""//[^\n]*|/\*.*?\*/|(?<!\w)'(?:[^'\\\n]|\\.)'"""
                   r"""|R"(\w*)\((.*?)\)\1"|"((?:[^"\\\n]|\\.)*)\"""", re.S)


def literals_in(source: str) -> str:
    """Returns the string literals, one on each line. Adjacent literals are joined."""
    parts = []
    end = 0
    for token in TOKEN.finditer(source):
        if token[2] is None and token[3] is None:
            continue
        if source[end:token.start()].strip():
            parts.append("\n")
        parts.append(token[2] if token[3] is None else re.sub(r"\\([\\\"'])", r"\1", token[3]))
        end = token.end()
    return "".join(parts)


def is_prose(span: str) -> bool:
    words = span.split()
    return (words[0] not in PROGRAMS and not CODE.match(span) and span not in NOT_MESSAGES
            and sum(WORD.fullmatch(word) is not None for word in words) >= 2)


def message_cells(text: str) -> Iterator[str]:
    for table in re.findall(r"(?:^\|.*\n)+", text, re.M):
        header, *rows = (re.split(r"(?<!\\)\|", line) for line in table.splitlines())
        for column, title in enumerate(header):
            if title.strip() in ("Message", "Error", "Code"):
                yield from (row[column] for row in rows if column < len(row))


def quoted_messages(page: str, has_diagrams: bool) -> list[str]:
    text = FENCE.sub("", page)
    spans = [" ".join(span.split()) for span in SPAN.findall(text) if span.strip()]
    messages = [span for span in spans if is_prose(span)]
    messages += [span for cell in message_cells(text) for span in SPAN.findall(cell)]
    for language, block in FENCE.findall(page):
        if language == "text" and not has_diagrams:
            messages += re.findall(r"(?<!\S)(?:[a-z]+ ){4,}[a-z]+(?=[,:;.]?(?!\S))", block)
    return list(dict.fromkeys(messages))


def occurs(message: str, sources: list[str]) -> bool:
    parts = [part.strip() for part in VALUE.split(message)]
    return any(all(part in source for part in parts) for source in sources)


def check(root: Path, more_sources: list[Path]) -> tuple[int, list[tuple[str, str]]]:
    """Returns the number of quoted messages, and the page and text of each that no source has."""
    files = [file for top in ("src", "sim", "chaos", "clients/c")
             for file in (root / top).rglob("*") if file.suffix in (".c", ".cc", ".h", ".inc")]
    sources = [literals_in(file.read_text()) for file in files + more_sources]
    count = 0
    missing = []
    for page in [root / "README.md", *sorted((root / "docs").rglob("*.md"))]:
        for message in quoted_messages(page.read_text(), page.parent.name == "internals"):
            count += 1
            if not all(occurs(piece, sources) for piece in ASSEMBLED.get(message, [message])):
                missing.append((str(page.relative_to(root)), message))
    return count, missing


def passes_self_test() -> bool:
    page = str(Path("docs", "guide", "page.md"))
    files = {
        "src/a.cc": '// The old text was "it was carried out, but".\n'
                    'f(\'"\', "the request was "\n  "executed, but " + why, "GONE");\n'
                    'g("statement " + n + R"( of "it" failed)", "the disk of the node is full");',
        "README.md": "`the request was\nexecuted, but ...`, `it was carried out, but ...`",
        page: '`statement N of "it" failed`, `statement N of it broke`, `go get it`\n\n'
              "| Code | Use |\n|---|---|\n| `GONE`, `LOST` | `OTHER` |\n\n"
              "```text\nn1: the disk of the node is full\n"
              "n2: the disk of the node is empty\n```\n",
    }
    with tempfile.TemporaryDirectory() as directory:
        for name, text in files.items():
            Path(directory, name).parent.mkdir(parents=True, exist_ok=True)
            Path(directory, name).write_text(text)
        return check(Path(directory), []) == (8, [
            ("README.md", "it was carried out, but ..."),
            (page, "statement N of it broke"),
            (page, "LOST"),
            (page, "the disk of the node is empty")])


def main() -> int:
    if not passes_self_test():
        print("check_messages: the self-test did not find exactly its four wrong messages")
        return 1
    sqlite = subprocess.run([ROOT / "ci/sources", "--where"], stdout=subprocess.PIPE, text=True)
    if sqlite.returncode != 0:
        print("check_messages: the source of SQLite is missing; run ci/sources")
        return 1
    count, missing = check(ROOT, [Path(sqlite.stdout.strip(), "sqlite3.c")])
    for page, message in missing:
        print(f"{page}: no source file contains the message '{message}'")
    if missing:
        print("Correct the page. If the text is no message, add it to PROGRAMS or NOT_MESSAGES.")
    print(f"check_messages: found {count - len(missing)} of {count} messages")
    return 1 if missing or count == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
