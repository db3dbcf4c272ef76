"""Decides from a failed test's output whether the test may run once more."""
import re

# Each kind of failure that is never repeated, with the lines that show it.
FINAL_FAILURES = {
    "a sanitizer's report": [r"\w+Sanitizer: ", r": runtime error: "],
    "a crash": [
        r"^CRASH: ", r"the node crashed with SIG", r"CHECK failed: ", r"terminate called ",
        r"Segmentation fault", r"\(core dumped\)", r"\bSIG(ABRT|BUS|FPE|ILL|SEGV)\b",
        r"\b(exited|ended) with (code |status )?(-(4|6|7|8|11)|13[24569])\b",
        r"^panic: (?!test timed out)",
    ],
    "a seed": [r"replay: .*lockstep-sim "],
    "wrong data": [
        r"WRONG DATA: ",
        r'^(AssertionError|\w+_test): .*"values":\[\[',
        # These are the verdicts of lockstep-chaos.
        r": BUG\b", r"^REPRODUCED",
        # The output does not say what a comparison was about, so each one counts as one of data.
        # These are the messages of unittest, pytest, Node.js, GoogleTest and Go.
        r"AssertionError: .* [!=]= ", r"AssertionError: (Lists|Tuples|Sequences) differ",
        r"AssertionError: (Element counts were not equal|Items in the (first|second) set)",
        r"AssertionError: [^'\"b].* found in ", r"AssertionError: \[.* is not (None|false)",
        r"^ +self\.assertTrue\(.* == ", r"AssertionError: .* not raised",
        r"^E +(AssertionError: )?assert .* == ", r"ERR_ASSERTION", r"Expected equality of",
        r"^\s*--- FAIL: ",
    ],
}


def final_failure(output: str) -> str | None:
    """Returns the kind of the failure and the line that shows it, or None if there is none."""
    for kind, patterns in FINAL_FAILURES.items():
        if found := re.search("|".join(patterns), output, re.MULTILINE):
            start = output.rfind("\n", 0, found.end()) + 1
            return f"{kind}: {output[start:].splitlines()[0].strip()[:200]}"
    return None
