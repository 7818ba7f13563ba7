#!/usr/bin/python3
"""Runs the crash tests of this directory on pinned releases, and expects the results of docs/findings.

    run.py DIRECTORY [PATTERN…]

Engines are installed into DIRECTORY once, and reports are kept in DIRECTORY/runs. Each PATTERN is a regular expression
that selects cases by their test or package. Needs Debian 12, pip, cargo, the tools of .ci/install, and `schism` on the
PATH or in SCHISM_TEST_BINARY. SCHISM_TEST_DEPTH sets the depth of the tests that must be valid.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

HERE = Path(__file__).resolve().parent


@dataclass
class Case:
    test: str
    # The installer and its packages.
    source: str = ""
    # The title of each cause that must be found, and a part of its symptom. Without any, the test must be valid.
    causes: dict[str, str] = field(default_factory=dict)
    # Without a depth, a search ends soon after its first cause.
    options: str = "--depth 2"

    def __str__(self) -> str:
        return f"{self.test} {self.source}"


CASES = [
    Case("berkeley", "apt python3-bsddb3", {"lost `write __db.*.*`": "DB_RUNRECOVERY"}),
    Case("duckdb", "pip duckdb==2.0.1", {
        "torn `write db`": "Corrupt database file",
        "hole in `write db.wal`": "Corrupt WAL file",
    }),
    Case("fjall", "cargo", {"torn `write *.jnl`": "JournalRecovery(ChecksumMismatch)"}),
    Case("kuzu", "pip kuzu==0.11.3", {
        "lost `write db`": "wrong data",
        "hole in `write db.wal`": "wrong data",
    }, "--depth 1"),
    Case("kuzu-index", "pip kuzu==0.11.3", {"crash after `write db`, with nothing lost": "duplicated primary key"},
         "--by kill"),
    Case("libmdbx", "pip libmdbx==0.3.2", {"lost `write mdbx.dat`": "MDBX_CORRUPTED"}),
    Case("rocksdb", "pip rocksdict==0.3.29", {"hole in `write MANIFEST-*`": "checksum mismatch"}, "--depth 1"),
    Case("sled", "cargo", {
        "lost `write db`": "lost commits",
        "lost `write conf`": "Read corrupted data",
        "crash after `create snap.*.generating`, with nothing lost": "Read corrupted data",
    }, "--depth 1"),
    Case("turso-normal", "pip pyturso==0.7.0", {"lost `write db-wal`": "Invalid page type"}),
    Case("unqlite", "pip unqlite==1.2.0", {"lost `write db_unqlite_journal`": "Page playback error"}),
    Case("zodb", "pip ZODB==6.4", {
        "crash after `rename Data.fs to Data.fs.old`, with nothing lost": "lost commits: found 0",
        "hole in `write Data.fs`": "wrong data",
    }, "--depth 1"),
    Case("leveldb", "pip plyvel==1.5.1"),
    Case("lmdb", "pip lmdb==3.1.0"),
    Case("postgres", options=""),
    Case("redb", "cargo"),
    Case("sqlite", "pip apsw==3.55.0.0"),
    Case("store"),
    Case("tdb", "apt python3-tdb libtdb1"),
    Case("turso", "pip pyturso==0.8.4"),
    Case("turso-normal", "pip pyturso==0.8.4"),
]


def install(source: str, prefix: Path) -> None:
    marker = prefix / ".installed"
    prefix.mkdir(parents=True, exist_ok=True)
    match source.split():
        case ["cargo"]:
            subprocess.check_call(["cargo", "build", "--quiet", "--locked", "--target-dir", prefix], cwd=HERE / "rust")
        case ["pip", package] if not marker.exists():
            subprocess.check_call([sys.executable, "-m", "pip", "install", "-q", "-U", "--target", prefix, package])
        case ["apt", *packages] if not marker.exists():
            subprocess.check_call(["apt-get", "download", "-qq", *packages], cwd=prefix)
            for archive in prefix.glob("*.deb"):
                subprocess.check_call(["dpkg", "-x", archive, prefix])
    marker.touch()


def environment(schism: Path, prefix: Path) -> dict[str, str]:
    """Returns the variables with which tests find schism, this Python, and whatever is installed in `prefix`."""
    return os.environ | {
        "PATH": f"{schism.parent}:{prefix}/debug:{Path(sys.executable).parent}:{os.environ['PATH']}",
        "PYTHONPATH": f"{prefix}:{prefix}/usr/lib/python3/dist-packages",
        "PYTHONDONTWRITEBYTECODE": "1",
        "LD_LIBRARY_PATH": f"{prefix}/usr/lib/{os.uname().machine}-linux-gnu",
    }


def missing_causes(case: Case, report: Path) -> list[str]:
    causes = json.loads(report.read_text())["causes"]
    found = [(cause["title"], text) for cause in causes for text in [cause["symptom"], *cause["other_symptoms"]]]
    shown = {title for title, text in found if title in case.causes and case.causes[title] in text}
    return [f"{title} ({symptom})" for title, symptom in case.causes.items() if title not in shown]


def run(case: Case, schism: Path, directory: Path) -> str:
    """Returns `ok`, or how the result differs from the expected one."""
    print(f"\n== {case}", flush=True)
    prefix = directory / "engines" / re.sub("[ =]+", "-", case.source)
    runs = directory / "runs" / prefix.name / case.test
    try:
        install(case.source, prefix)
    except subprocess.CalledProcessError:
        return "NOT RUN: failed to install the engine"
    depth = os.environ.get("SCHISM_TEST_DEPTH")
    # An explicit depth would lift the limit on the states of a default search.
    search = ["--depth", depth] if depth and case.options and not case.causes else case.options.split()
    # With several jobs, the titles of causes can vary.
    options = ["--jobs", "1", "--no-call-stacks", "--runs", str(runs), *search]
    command = [str(schism), "crash-points", f"{case.test}.yaml", *options]
    code = subprocess.call(command, cwd=HERE, env=environment(schism, prefix))
    if code != (1 if case.causes else 0):
        return f"FAILED: exit code {code}"
    missing = missing_causes(case, runs / "latest/crash-points.json")
    return f"FAILED: did not find {'; '.join(missing)}" if missing else "ok"


def main(directory: Path, patterns: list[str]) -> int:
    schism = shutil.which(os.environ.get("SCHISM_TEST_BINARY", "schism")) or sys.exit("error: schism is not installed")
    for pattern in patterns:
        if not any(re.search(pattern, str(case)) for case in CASES):
            sys.exit(f"error: no case matches '{pattern}'")
    cases = [case for case in CASES if re.search("|".join(patterns), str(case))]
    results = {str(case): run(case, Path(schism).resolve(), directory) for case in cases}
    print("", *(f"{name:34}{result}" for name, result in results.items()), sep="\n")
    return 0 if set(results.values()) == {"ok"} else 1


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve(), sys.argv[2:]) if sys.argv[1:] else __doc__)
