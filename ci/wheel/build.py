"""Packs a built `schism`, its manual, the client adapter and the pytest fixture as a wheel, and prints its path."""

from __future__ import annotations

import argparse
import base64
import hashlib
import platform
import stat
import struct
import subprocess
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

ROOT = Path(__file__).resolve().parents[2]
# Another project has the name `schism` on PyPI.
PACKAGE = "schism_harness"
REPOSITORY = "https://github.com/OWNER/schism"
MODULES = {
    "adapter.py": "harness/targets/src/yaml/built-in/clients/adapter.py",
    "pytest_plugin.py": "harness/templates/init/conftest.py",
}
LICENSES = ["LICENSE-APACHE", "LICENSE-MIT"]
# These lie beside the program, as `cargo ci package` has packed them.
MANUAL = ["README.md", "CHANGELOG.md", "ARCHITECTURE.md", "docs/**/*", "ci/examples/**/*"]
PT_INTERP = 3


def is_static(program: bytes) -> bool:
    """Whether a 64-bit ELF program runs without a dynamic linker."""
    start, size, count = struct.unpack_from("=32xQ14xHH", program)
    headers = range(start, start + size * count, size)
    return all(struct.unpack_from("=I", program, offset)[0] != PT_INTERP for offset in headers)


def platform_tags(program: bytes) -> list[str]:
    """A dynamic program needs this machine's glibc, so it gets a tag that PyPI refuses."""
    systems = ["manylinux_2_17", "musllinux_1_1"] if is_static(program) else ["linux"]
    return [f"{system}_{platform.machine()}" for system in systems]


def lines(*texts: str) -> bytes:
    return "".join(f"{text}\n" for text in texts).encode()


def metadata(version: str) -> bytes:
    return lines(
        "Metadata-Version: 2.4",
        f"Name: {PACKAGE.replace('_', '-')}",
        f"Version: {version}",
        "Summary: A Jepsen-style test harness for distributed databases",
        *([] if "OWNER" in REPOSITORY else [f"Project-URL: Repository, {REPOSITORY}"]),
        "License-Expression: MIT OR Apache-2.0",
        *(f"License-File: {name}" for name in LICENSES),
        "Requires-Python: >=3.9",
        "Description-Content-Type: text/markdown",
        "",
        Path(__file__).with_name("README.md").read_text(encoding="utf-8"),
    )


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=")
    return f"{name},sha256={digest.decode()},{len(content)}"


def build(binary: Path, directory: Path) -> Path:
    # A hyphen, as in 1.0.0-rc1, would end the version in the wheel's name.
    version = subprocess.check_output([binary, "--version"], text=True).split()[1].replace("-", "")
    program = binary.read_bytes()
    tags = platform_tags(program)
    script = f"{PACKAGE}-{version}.data/scripts/schism"
    info = f"{PACKAGE}-{version}.dist-info"
    manual = sorted(it for pattern in MANUAL for it in binary.parent.glob(pattern) if it.is_file())
    shared = f"{PACKAGE}-{version}.data/data/share/doc/schism"
    files = {
        script: program,
        **{f"{shared}/{it.relative_to(binary.parent)}": it.read_bytes() for it in manual},
        f"{PACKAGE}/__init__.py": b"",
        f"{PACKAGE}/py.typed": b"",
        **{f"{PACKAGE}/{name}": (ROOT / path).read_bytes() for name, path in MODULES.items()},
        **{f"{info}/licenses/{name}": (ROOT / name).read_bytes() for name in LICENSES},
        f"{info}/entry_points.txt": lines("[pytest11]", f"schism = {PACKAGE}.pytest_plugin"),
        f"{info}/METADATA": metadata(version),
        f"{info}/WHEEL": lines(
            "Wheel-Version: 1.0",
            "Generator: schism",
            "Root-Is-Purelib: false",
            *(f"Tag: py3-none-{tag}" for tag in tags),
        ),
    }
    records = [record_line(name, content) for name, content in files.items()]
    files[f"{info}/RECORD"] = lines(*records, f"{info}/RECORD,,")
    wheel = directory / f"{PACKAGE}-{version}-py3-none-{'.'.join(tags)}.whl"
    # Leaves one wheel, so that `pip install DIRECTORY/*.whl` works.
    for earlier in directory.glob(f"{PACKAGE}-*.whl"):
        earlier.unlink()
    with ZipFile(wheel, "w") as archive:
        for name, content in files.items():
            entry = ZipInfo(name)
            entry.external_attr = (stat.S_IFREG | (0o755 if name == script or content.startswith(b"#!/") else 0o644)) << 16
            archive.writestr(entry, content, ZIP_DEFLATED)
    return wheel


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("directory", type=Path)
    arguments = parser.parse_args()
    print(build(arguments.binary.resolve(), arguments.directory))
