"""Runs a release's table of scenarios with today's SQLite library.

The table, the code that reads it and judges the replies, and the program that calls the library
are the release's own. Only the nodes and their faults come from tests/e2e/clients/scenarios.
"""
import runpy
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from corrections import corrected
from harness import ROOT, TIMEOUT, Failure
from verdicts import WrongData

sys.path.append(str(ROOT / "tests/e2e/clients/scenarios"))
from adapters import Adapter  # noqa: E402
from nodes import Nodes  # noqa: E402
from runner import Runner  # noqa: E402

CLIENT, TABLE = "library", "clients/scenarios.toml"


def problem_of(scenario, runner):
    place = "the start"
    try:
        for step in scenario.steps_of(CLIENT):
            place = step.line
            if not step.accepts(reply := runner.run(step.action)):
                raise WrongData(f"got {reply}")
        place = "the end"
        runner.check_end()
    except Exception as error:
        return f"{scenario.name}: at {place!r}: {error}"
    return None


def cluster_of(scenario):
    """Returns the size, flags and version that it needs. Release 0.6.0 has only the size."""
    return scenario.nodes, getattr(scenario, "flags", ""), getattr(scenario, "cluster_version", 0)


def problems_of(scenarios, schema, command, folder):
    """All of `scenarios` need the same cluster."""
    folder.mkdir()
    size, flags, version = cluster_of(scenarios[0])
    adapter, problems = Adapter([*command, folder / "app.db"], TIMEOUT), [None]
    with closing(Nodes(folder, size, schema, TIMEOUT, flags)) as nodes:
        try:
            for scenario in scenarios:
                nodes.reset(after_failure=bool(problems[-1]))
                nodes.await_version(version)
                with closing(Runner(adapter, nodes, scenario.verbs_of(CLIENT), TIMEOUT)) as runner:
                    problems.append(problem_of(scenario, runner))
                if problems[-1]:
                    adapter.kill()
        finally:
            adapter.kill()
    return list(filter(None, problems))


def check_table(table, binaries):
    """`binaries` must be the harness's BIN, from which the nodes start."""
    own = table.parents[1] / "library"
    # Other builds of Python than the system's may have SQLite linked in.
    command = ["/usr/bin/python3", "-SB", own / "library_adapter.py", binaries / "lockstep"]
    with tempfile.TemporaryDirectory(prefix="lockstep-programs.") as name:
        scratch = Path(name)
        (scratch / table.name).write_text(corrected(table))
        schema, scenarios, _ = runpy.run_path(own / "table.py")["read_table"](scratch / table.name)
        scenarios = [each for each in scenarios if CLIENT not in each.skips]
        groups = {}
        for each in scenarios:
            groups.setdefault(cluster_of(each), []).append(each)
        with ThreadPoolExecutor() as pool:
            jobs = [pool.submit(problems_of, group, schema, command, scratch / f"nodes{number}")
                    for number, group in enumerate(groups.values())]
    if problems := [problem for job in jobs for problem in job.result()]:
        raise Failure("\n    ".join([f"{len(problems)} of {len(scenarios)} scenarios differ",
                                     *problems]))
    return f"{len(scenarios)} scenarios pass with the library"
