#!/usr/bin/env python3
"""Shows where the time of the last `make test` and `make test-deep` went: by target, step, package and test."""

import argparse
import json
from collections import defaultdict
from pathlib import Path

RECORDS = Path(__file__).parent.parent / ".build/test"
STEPS = {"build": "compiling", "link": "linking"}


def show(title: str, seconds: dict[str, float], rows: int) -> None:
    print(f"\n{title}: {sum(seconds.values()):.0f} s")
    for name in sorted(seconds, key=lambda name: -seconds[name])[:rows]:
        print(f"{seconds[name]:7.1f}  {name.removeprefix('github.com/arionkv/arion/')}")


def show_targets(path: Path) -> None:
    """Prints the records of timed-shell.sh. The times of a target include those of any make that it starts."""
    elapsed: dict[str, float] = defaultdict(float)
    processor: dict[str, float] = defaultdict(float)
    for line in path.read_text().replace(",", ".").splitlines():
        real, user, system, target = line.split()
        elapsed[target] += float(real)
        processor[target] += float(user) + float(system)
    print(f"\n{'target':18}{'elapsed':>10}{'processor':>12}")
    for target, seconds in elapsed.items():
        if seconds >= 1:
            print(f"{target:18}{seconds:8.0f} s{processor[target]:10.0f} s")


def times(actions: Path) -> dict[str, dict[str, float]]:
    seconds: dict[str, dict[str, float]] = defaultdict(lambda: defaultdict(float))
    for action in json.loads(actions.read_text()):
        if action["Mode"] in STEPS:
            used = action.get("CmdUser", 0) + action.get("CmdSys", 0)
            seconds["processor time of " + STEPS[action["Mode"]]][action["Package"]] += used / 1e9
    for line in actions.with_suffix("").read_text().splitlines():
        event = json.loads(line)
        test = event.get("Test", "")
        if "Elapsed" in event and "/" not in test:
            seconds["running tests" if test else "running packages"][f"{event['Package']} {test}"] = event["Elapsed"]
    return seconds


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--summary", action="store_true", help="list 5 entries per step instead of 20")
summary = parser.parse_args().summary
for path in sorted(RECORDS.glob("events/*.actions")):
    for step, spent in times(path).items():
        show(f"{path.stem}, {step}", spent, 5 if summary else 20)
if (RECORDS / "targets").exists():
    show_targets(RECORDS / "targets")
