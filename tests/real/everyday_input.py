"""The files of everyday_work.py, and how copies of them are compared."""

from __future__ import annotations

import dataclasses
import hashlib
import os
import random
import shutil
import stat
from collections.abc import Iterator

from harness import Skipped, expect

# Installed software has the depths, names, sizes and links of a real tree.
REAL_TREES = os.environ.get("DFS_REAL_TREE", "/usr/share:/usr/include:/usr/lib").split(":")
REAL_FILE_BYTES_MAX = 256 * 1024  # a few large files would make the two sizes incomparable
LONG_NAME_BYTES = 240
PIECE_BYTES = 1 << 20

Manifest = dict[str, tuple[object, ...]]


@dataclasses.dataclass(frozen=True)
class Size:
    tree_names: int
    flat_names: int
    wide_directories: int
    wide_names: int  # in each directory
    big_bytes: int
    tree_stride: int = 1  # only each so-manyth directory of the real tree contributes its files


def real_files(stride: int) -> Iterator[str]:
    number = 0
    for top in REAL_TREES:
        for directory, subdirectories, names in os.walk(top):
            subdirectories.sort()
            number += 1
            for path in (os.path.join(directory, name) for name in sorted(names) if number % stride == 0):
                facts = os.lstat(path)
                is_small = stat.S_ISREG(facts.st_mode) and facts.st_size <= REAL_FILE_BYTES_MAX
                if path.isprintable() and (stat.S_ISLNK(facts.st_mode) or (is_small and os.access(path, os.R_OK))):
                    yield path


def copy_real_tree(target: str, size: Size) -> None:
    names: set[str] = set()
    for path in real_files(size.tree_stride):
        name = path.lstrip("/")
        os.makedirs(os.path.join(target, os.path.dirname(name)), exist_ok=True)
        shutil.copy2(path, os.path.join(target, name), follow_symlinks=False)
        while name and name not in names:
            names.add(name)
            name = os.path.dirname(name)
        if len(names) >= size.tree_names:
            return
    raise Skipped(f"{':'.join(REAL_TREES)} have too few files for {size.tree_names} names; set DFS_REAL_TREE")


def write_big(path: str, count: int) -> None:
    """No two pieces are equal, so bytes at a wrong offset are noticed."""
    noise = random.Random(1).randbytes(PIECE_BYTES)
    with open(path, "wb") as file:
        for offset in range(0, count, PIECE_BYTES):
            file.write((b"%16d" % offset + noise)[:min(PIECE_BYTES, count - offset)])


def write_names(directory: str, count: int, name_bytes: int) -> None:
    """Names are the point here, so only every tenth file has content."""
    os.makedirs(directory)
    for number in range(count):
        with open(os.path.join(directory, f"{number:0{name_bytes}}"), "w", encoding="ascii") as file:
            file.write(f"{os.path.basename(directory)} {number}\n" if number % 10 == 0 else "")


def create(top: str, size: Size) -> None:
    """Creates tree/, flat/, wide/N/ and big."""
    copy_real_tree(os.path.join(top, "tree"), size)
    write_names(os.path.join(top, "flat"), size.flat_names, 20)
    for number in range(size.wide_directories):
        write_names(os.path.join(top, "wide", str(number)), size.wide_names, LONG_NAME_BYTES)
    write_big(os.path.join(top, "big"), size.big_bytes)


def digest_of(*paths: str) -> str:
    """Of the files, one after another."""
    digest = hashlib.sha256()
    for path in paths:
        with open(path, "rb", buffering=0) as file:
            while piece := file.read(PIECE_BYTES):
                digest.update(piece)
    return digest.hexdigest()


def manifest_of(top: str, below: str = "") -> Manifest:
    """What a copy must keep of each name."""
    found: Manifest = {}
    with os.scandir(os.path.join(top, below)) as listing:
        entries = list(listing)
    for entry in entries:
        name, facts = os.path.join(below, entry.name), entry.stat(follow_symlinks=False)
        if entry.is_symlink():
            found[name] = ("link", os.readlink(entry.path))
        elif entry.is_dir():
            found[name] = ("directory", facts.st_mode)
            found.update(manifest_of(top, name))
        else:
            found[name] = ("file", facts.st_mode, facts.st_mtime_ns, facts.st_size, digest_of(entry.path))
    expect(len({entry.name for entry in entries}) == len(entries), f"{top}/{below} lists a name twice")
    return found


def part_of(manifest: Manifest, directory: str) -> Manifest:
    return {name.removeprefix(f"{directory}/"): facts for name, facts in manifest.items()
            if name.startswith(f"{directory}/")}


def expect_equal(top: str, wanted: Manifest) -> None:
    found = manifest_of(top)
    wrong = sorted(name for name in found.keys() | wanted.keys() if found.get(name) != wanted.get(name))
    expect(not wrong, f"{len(wrong)} names differ in {top}: " +
           "; ".join(f"{name[-80:]} is {found.get(name)}, not {wanted.get(name)}" for name in wrong[:3]))
