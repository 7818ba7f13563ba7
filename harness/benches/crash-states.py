#!/usr/bin/env python3
"""Compares two builds by their distinct SQLite crash states per CPU second.

Needs perf, a C compiler and SQLite's headers. The CPU time includes the setup, the recording and all processes.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2] / "ci/examples/crash-commands/sqlite.c"
DATABASE = "{{data}}/db"
FILL_TABLE = """import sqlite3, sys
with sqlite3.connect(sys.argv[1]) as db:
    db.execute("CREATE TABLE untouched (value)")
    db.executemany("INSERT INTO untouched VALUES (?)", [[b"x" * 2**20]] * 1024)
"""
WRITE = {"write": ["./sqlite", "insert", DATABASE, "1"]}
COMPARED: dict[str, dict[str, list[str]]] = {"check": {}, "check+write": WRITE}
LARGE = {
    "1 GiB beside": {"setup": ["sh", "-c", 'yes | head -c 1G >"$DATA/untouched"']},
    "1 GiB within": {"setup": [sys.executable, "-c", FILL_TABLE, DATABASE]},
}


@dataclass
class Measurement:
    states: int
    cpu_seconds: float
    peak_mb: float

    @property
    def rate(self) -> float:
        return self.states / self.cpu_seconds


def measure(schism: Path, work: Path, commits: int, steps: dict[str, list[str]]) -> Measurement:
    test = {
        "workload": ["./sqlite", "insert", DATABASE, str(commits)],
        "check": ["./sqlite", "check", DATABASE],
    }
    (work / "test.yaml").write_text(json.dumps(test | steps))
    with tempfile.TemporaryDirectory(dir=work) as runs, open(work / "log", "w") as log:
        options = ["--depth", "1000", "--jobs", "1", "--runs", runs]
        # Unlike wait4, perf also counts the processes that end with their PID namespace.
        perf = ["perf", "stat", "-x;", "-e", "task-clock", "-o", "cpu"]
        command = [*perf, str(schism), "crash-points", "test.yaml", *options]
        process = subprocess.Popen(command, cwd=work, stdout=log, stderr=log)
        _, status, usage = os.wait4(process.pid, 0)
        if status != 0:
            sys.exit((work / "log").read_text())
        report = json.loads(next(Path(runs).glob("*/crash-points.json")).read_text())
    cpu_seconds = int((work / "cpu").read_text().strip().splitlines()[-1].split(";")[3]) / 1e9
    return Measurement(report["distinct_states"], cpu_seconds, usage.ru_maxrss * 1024 / 1e6)


def show(name: str, runs: list[Measurement], baseline: list[Measurement]) -> None:
    ratios = [run.rate / other.rate for run, other in zip(runs, baseline)]
    print(
        f"{name:18} {runs[0].states:6} states {statistics.median(it.rate for it in runs):6.1f} per CPU s"
        f"  ratio {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
        f"  largest process {max(it.peak_mb for it in runs):.0f} MB",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("new", type=lambda it: Path(it).resolve(strict=True))
    parser.add_argument("old", type=lambda it: Path(it).resolve(strict=True))
    parser.add_argument("--commits", type=int, default=50)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--large", action="store_true", help="also run the new build with 1 GiB of untouched data")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        # A check of all tables would read the untouched data.
        source = SOURCE.read_text().replace(
            "FROM pragma_integrity_check",
            "FROM sqlite_schema, pragma_integrity_check(name) WHERE name = 'rows'",
        ).replace("if (!run(\"SELECT integrity_check =", "if (run(\"SELECT integrity_check !=")
        (work / "sqlite.c").write_text(source)
        subprocess.run(["cc", "-O2", "-o", "sqlite", "sqlite.c", "-lsqlite3"], cwd=work, check=True)
        new: list[Measurement] = []
        for name, steps in COMPARED.items():
            old = []
            new = []
            for _ in range(arguments.rounds):
                old.append(measure(arguments.old, work, arguments.commits, steps))
                new.append(measure(arguments.new, work, arguments.commits, steps))
            show(f"old {name}", old, old)
            show(f"new {name}", new, old)
        for name, setup in LARGE.items() if arguments.large else ():
            show(name, [measure(arguments.new, work, arguments.commits, WRITE | setup) for _ in new], new)


if __name__ == "__main__":
    main()
