"""Prints a figure with its target, as `figure` of measure_lib.sh does."""


def report(text: str, target: str, is_met: bool) -> None:
    print(f"library   {text} | target: {target} | {'met' if is_met else 'missed'}", flush=True)


def report_ratio(name: str, ratio: float, least: float) -> None:
    report(f"{name}: ratio {ratio:.2f}", f">= {least:.2f}", ratio >= least)
