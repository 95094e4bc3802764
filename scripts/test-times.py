#!/usr/bin/env python3
"""Shows how long the last `make test` and `make test-deep` took, by step, by package and by test."""

import json
from collections import defaultdict
from pathlib import Path

EVENTS = Path(__file__).parent.parent / ".build/test/events"
STEPS = {"build": "compiling", "link": "linking"}


def show(title: str, seconds: dict[str, float]) -> None:
    print(f"\n{title}: {sum(seconds.values()):.0f} s")
    for name in sorted(seconds, key=lambda name: -seconds[name])[:20]:
        print(f"{seconds[name]:7.1f}  {name.removeprefix('github.com/arionkv/arion/')}")


def times(actions: Path) -> dict[str, dict[str, float]]:
    seconds: dict[str, dict[str, float]] = defaultdict(lambda: defaultdict(float))
    for action in json.loads(actions.read_text()):
        if action["Mode"] in STEPS:
            used = action.get("CmdUser", 0) + action.get("CmdSys", 0)
            seconds["CPU time for " + STEPS[action["Mode"]]][action["Package"]] += used / 1e9
    for line in actions.with_suffix("").read_text().splitlines():
        event = json.loads(line)
        test = event.get("Test", "")
        if "Elapsed" in event and "/" not in test:
            seconds["running tests" if test else "running packages"][f"{event['Package']} {test}"] = event["Elapsed"]
    return seconds


for path in sorted(EVENTS.glob("*.actions")):
    for step, spent in times(path).items():
        show(f"{path.stem}, {step}", spent)
