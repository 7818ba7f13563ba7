"""Makes the same seeded random calls in two directories, and compares all results.

Usage: file_calls.py MOUNTED HOST SEEDS. The first start makes the calls and syncs everything. A later start, after a
power loss, compares the two trees again.
"""

import ctypes
import errno
import mmap
import os
import random
import stat
import sys
import zlib
from pathlib import Path

libc = ctypes.CDLL(None, use_errno=True)
AT_FDCWD = -100
NAMES = ["a", "b", "c", "d", "e", "d/a", "d/b", "d/e", "e/a", "d/e/a"]


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), "")


def describe(status):
    if stat.S_ISDIR(status.st_mode):
        return status.st_mode, status.st_nlink if COUNTS_SUBDIRECTORIES else None
    return status.st_mode, status.st_nlink, status.st_size


def draw_call(rng, root, files):
    """Returns a description of a random call below `root`, and the call."""
    names = [rng.choice(NAMES) if rng.random() < 0.98 else "n" * rng.choice([255, 256]) for _ in range(2)]
    path, other = (f"{root}/{name}" for name in names)
    slot, offset, length = rng.randrange(len(files)), rng.randrange(10_000), rng.randrange(1, 6000)
    file, data, variant = files[slot], rng.randbytes(length), rng.randrange(3)
    flags = rng.choice([0, 0, os.O_TRUNC, os.O_APPEND, os.O_EXCL]) | os.O_RDWR | os.O_CREAT
    # Plain, KEEP_SIZE, PUNCH_HOLE, and ZERO_RANGE without and with KEEP_SIZE.
    mode, attribute = rng.choice([0, 1, 3, 16, 17]), rng.choice(["user.a", "user.b"])

    def reopen(flags):
        files[slot] = os.open(path, flags, 0o644)
        os.close(file)

    def write_mapped():
        if stat.S_ISREG(os.fstat(file).st_mode) and os.fstat(file).st_size > offset:
            with mmap.mmap(file, 0) as mapped:
                mapped[offset] = data[0]

    def set_times():
        os.utime(path, ns=(offset * 10**9, length * 10**9))
        return os.stat(path).st_mtime_ns

    calls = {
        "create": lambda: reopen(flags),
        "creat": lambda: reopen(os.O_RDWR | os.O_CREAT),
        "open": lambda: reopen(os.O_RDONLY),
        "write": lambda: os.write(file, data),
        "pwrite": lambda: os.pwrite(file, data, offset),
        "pread": lambda: zlib.crc32(os.pread(file, length, offset)),
        "mmap": write_mapped,
        "ftruncate": lambda: os.ftruncate(file, offset),
        "truncate": lambda: os.truncate(path, offset),
        "fallocate": lambda: checked(libc.fallocate(file, mode, ctypes.c_long(offset), ctypes.c_long(length))),
        "fsync": lambda: variant or os.fsync(file),
        "fstat": lambda: describe(os.fstat(file)),
        "lstat": lambda: describe(os.lstat(path)),
        "chmod": lambda: os.chmod(path, 0o700 | offset & 0o77),
        "utime": set_times,
        "mkdir": lambda: os.mkdir(path),
        "rmdir": lambda: os.rmdir(path),
        "readdir": lambda: sorted(os.listdir(file)),
        "link": lambda: os.link(path, other, follow_symlinks=False),
        "symlink": lambda: variant or os.symlink(names[1], path),
        "unlink": lambda: os.unlink(path),
        "rename": lambda: os.rename(path, other),
        "renameat2": lambda: checked(libc.renameat2(AT_FDCWD, path.encode(), AT_FDCWD, other.encode(), variant)),
        "setxattr": lambda: os.setxattr(file, attribute, data[: length % 300], variant),
        "getxattr": lambda: os.getxattr(file, attribute),
        "listxattr": lambda: sorted(name for name in os.listxattr(file) if name.startswith("user.")),
        "removexattr": lambda: os.removexattr(file, attribute),
    }
    name = rng.choice(list(calls))
    return f"{name} {names} {slot=} {offset=} {length=} {mode=} {variant=}", calls[name]


def outcome(call):
    try:
        return call()
    except OSError as error:
        # POSIX allows both for a directory that is not empty.
        return errno.errorcode[errno.EEXIST if error.errno == errno.ENOTEMPTY else error.errno]


def compare_calls(seed):
    sides = []
    for root in (HOST / str(seed), MOUNTED / str(seed)):
        (root / "d").mkdir(parents=True)
        sides.append((random.Random(seed), root, [os.open(root, os.O_RDONLY) for _ in range(4)]))
    for step in range(400):
        (description, on_host), (_, on_mounted) = (draw_call(*side) for side in sides)
        expected = outcome(on_host)
        if expected != errno.errorcode[errno.EOPNOTSUPP]:
            actual = outcome(on_mounted)
            assert actual == expected, f"{seed=} {step=} {description}: {actual}, on the host {expected}"
    for _, _, files in sides:
        for file in files:
            os.close(file)


def compare_and_sync(mounted, host):
    assert describe(mounted.lstat()) == describe(host.lstat()), mounted
    if host.is_symlink():
        assert mounted.readlink() == host.readlink(), mounted
        return
    if host.is_dir():
        assert sorted(os.listdir(mounted)) == sorted(os.listdir(host)), mounted
        for child in host.iterdir():
            compare_and_sync(mounted / child.name, child)
    else:
        assert mounted.read_bytes() == host.read_bytes(), mounted
    file = os.open(mounted, os.O_RDONLY)
    os.fsync(file)
    os.close(file)


MOUNTED, HOST = map(Path, sys.argv[1:3])
# btrfs does not.
COUNTS_SUBDIRECTORIES = HOST.parent.stat().st_nlink > 2
is_first_start = not HOST.exists()
for seed in range(int(sys.argv[3]) if is_first_start else 0):
    compare_calls(seed)
compare_and_sync(MOUNTED, HOST)
print("equal", "after the calls" if is_first_start else "after the power loss")
