"""patterns.py PATTERN ARGUMENT...: ways to use files that no standard tool has. Each checks what it reads."""

import concurrent.futures
import itertools
import mmap
import os
import pathlib
import random
import subprocess
import sys
from typing import Callable, Iterable

KIB = 1024
PAGE = 4 * KIB
CREATE_EVERY_S = 0.02


def compare(path: str, original_path: str, offsets: Iterable[int], count: int,
            between: Callable[[], object] = lambda: None) -> None:
    with open(path, "rb", 0) as file, open(original_path, "rb", 0) as original:
        for offset in offsets:
            if os.pread(file.fileno(), count, offset) != os.pread(original.fileno(), count, offset):
                sys.exit(f"wrong bytes at {offset}")
            between()


def some_offsets(path: str, step: int, count: int) -> list[int]:
    return random.Random(7).sample(range(0, os.path.getsize(path), step), count)


def backward(path: str, original: str) -> None:
    compare(path, original, reversed(range(0, os.path.getsize(path), 64 * KIB)), 64 * KIB)


def runs(path: str, original: str, count: str) -> None:
    """Reads 128 KiB from each of `count` random places, in small pieces."""
    starts = some_offsets(path, 128 * KIB, int(count))
    compare(path, original, (start + at for start in starts for at in range(0, 128 * KIB, 16 * KIB)), 16 * KIB)


def mapped(path: str, original_path: str, count: str) -> None:
    with open(path, "rb") as file, open(original_path, "rb") as original:
        with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as pages:
            for offset in some_offsets(path, PAGE, int(count)):
                if pages[offset:offset + PAGE] != os.pread(original.fileno(), PAGE, offset):
                    sys.exit(f"wrong bytes at {offset}")


def scan(path: str, original: str) -> None:
    """Reads the file, and appends to it after each read."""
    with open(path, "ab", 0) as end:
        compare(path, original, range(0, os.path.getsize(path), 16 * KIB), 16 * KIB, lambda: end.write(b"x" * 100))


def sparse(path: str, extents: str) -> None:
    """Writes scattered pages, as a virtual machine does to its disk image."""
    with open(path, "wb", 0) as file:
        file.truncate(int(extents) * 16 * PAGE)
        for number, offset in enumerate(some_offsets(path, 2 * PAGE, int(extents)), 1):
            os.pwrite(file.fileno(), os.urandom(PAGE), offset)
            if number % 100 == 0:
                os.fsync(file.fileno())


def shared(original_path: str, record: str, records: str, reader: str, *writers: str) -> None:
    """Each of `writers`, the paths of one file in several mounts, writes every nth record. Then `reader` reads all."""
    size = int(record)
    offsets = range(0, int(records) * size, size)

    def write(number: int) -> None:
        with open(writers[number], "r+b", 0) as file, open(original_path, "rb", 0) as original:
            for offset in offsets[number::len(writers)]:
                os.pwrite(file.fileno(), os.pread(original.fileno(), size, offset), offset)
            os.fsync(file.fileno())

    with concurrent.futures.ThreadPoolExecutor(len(writers)) as pool:
        list(pool.map(write, range(len(writers))))
    compare(reader, original_path, offsets, size)


def busy(folder: str, other: str) -> None:
    """Prints how many old files `ls -l` shows, while files are created through the other mount."""
    names = (pathlib.Path(other, f"new{number}") for number in itertools.count())
    next(names).touch()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        listing = pool.submit(lambda: subprocess.check_output(["ls", "-l", folder]))
        while concurrent.futures.wait([listing], CREATE_EVERY_S).not_done:
            next(names).touch()
    print(listing.result().count(b" old"))


PATTERNS: tuple[Callable[..., None], ...] = (backward, runs, mapped, scan, sparse, shared, busy)

if __name__ == "__main__":
    {pattern.__name__: pattern for pattern in PATTERNS}[sys.argv[1]](*sys.argv[2:])
