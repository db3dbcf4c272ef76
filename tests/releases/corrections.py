"""Applies the corrections.toml of a folder, which marks the recorded results that were wrong."""
import tomllib

from support import Failure

CORRECTIONS = "corrections.toml"
KEYS = {"file", "was", "now", "reason"}


def read_corrections(folder):
    path = folder / CORRECTIONS
    try:
        table = tomllib.loads(path.read_text()) if path.exists() else {}
    except tomllib.TOMLDecodeError as error:
        raise Failure(f"{path}: {error}") from None
    if unknown := table.keys() - {"correction"}:
        raise Failure(f"{path} has the unknown keys {sorted(unknown)}. Use [[correction]].")
    for mark in table.get("correction", []):
        if mark.keys() != KEYS or not mark["reason"].strip() or not (
                (folder / mark["file"]).is_file()):
            raise Failure(f"{path}: each correction needs the keys {sorted(KEYS)}, with a reason "
                          f"and the name of a file in that folder, but one is {mark}")
        yield mark


def corrected(file):
    """Returns the text of `file` with its wrong expectations replaced."""
    text = file.read_text()
    for mark in read_corrections(file.parent):
        if mark["file"] == file.name:
            if (count := text.count(mark["was"])) != 1:
                raise Failure(f"{file.with_name(CORRECTIONS)}: {mark['was']!r} must occur once in "
                              f"{file.name}, but occurs {count} times")
            text = text.replace(mark["was"], mark["now"])
    return text
