"""Finds the commands of the operations manual, for tests that follow its procedures."""
import re

from harness import ROOT


def code_block(page: str, marker: str) -> str:
    """Returns the only code block of docs/operations/PAGE that contains `marker`."""
    blocks = re.findall(r"^```\w*\n(.*?)^```$", (ROOT / "docs/operations" / page).read_text(),
                        re.M | re.S)
    [found] = [text for text in blocks if marker in text]
    return str(found)
