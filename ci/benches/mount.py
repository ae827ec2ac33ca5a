#!/usr/bin/env python3
"""How long ordinary calls of programs take in a mounted cluster of four data servers, three copies of everything.

    ci/benches/mount.py [--bin DIR] [--dir DIR] [--size MIB] [--files N] [--runs 9] [--json FILE]

Goals: append 4 KB to a file of 1 GiB and close it, 20 ms; rename a folder of 100,000 files, 5 ms; `ls -l` of 50,000 files right after mounting, 1 s.
"""

import argparse
import concurrent.futures
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Callable

WORKERS = 8  # that make the small files


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=pathlib.Path, default=pathlib.Path(os.environ.get("BUILD_RELEASE", "build/release"), "bin"))
    parser.add_argument("--dir", help="where the cluster stores its files; default a temporary directory")
    parser.add_argument("--size", type=int, default=1024, metavar="MIB", help="of the file that grows")
    parser.add_argument("--files", type=int, default=100000, help="in the folder that moves; half of them are listed")
    parser.add_argument("--runs", type=int, default=9)
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="write the figures there too")
    return parser.parse_args()


class Mount:
    """A cluster of this machine, and its mount."""

    def __init__(self, programs: pathlib.Path, top: pathlib.Path) -> None:
        self.dfs = programs.resolve() / "dfs"
        self.cluster = top / "cluster"
        self.place = top / "mount"
        self.environment = {**os.environ, "DFS_PROFILE": str(self.cluster / "profile.json")}

    def run(self, *command: str | pathlib.Path) -> None:
        subprocess.run([self.dfs, *command], env=self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True)

    def __enter__(self) -> "Mount":
        self.place.mkdir()
        try:
            self.run("local", "up", "--data", "4", "--dir", self.cluster)
            self.run("mount", self.place)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        subprocess.run([self.dfs, "umount", "--lazy", self.place], check=False)
        self.run("local", "down", "--dir", self.cluster)

    def again(self) -> None:
        """Mounts anew, so that nothing is cached."""
        self.run("umount", self.place)
        self.run("mount", self.place)


def seconds(work: Callable[[], object]) -> float:
    started = time.monotonic()
    work()
    return time.monotonic() - started


def append(file: pathlib.Path) -> None:
    with open(file, "ab", buffering=0) as opened:
        opened.write(b"a" * 4096)


def make_files(folder: pathlib.Path, count: int) -> None:
    folder.mkdir()
    with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        list(pool.map(lambda number: (folder / f"file-{number:06}").touch(), range(count)))


def measure(mount: Mount, options: argparse.Namespace) -> dict[str, list[float]]:
    """Seconds of each run, by what was done."""
    figures: dict[str, list[float]] = {}
    large = mount.place / "large"
    with open(large, "wb") as file:
        for _ in range(options.size):
            file.write(os.urandom(1 << 20))
    figures[f"append 4 KB to {options.size} MiB and close"] = [seconds(lambda: append(large)) for _ in range(options.runs)]
    if large.stat().st_size != (options.size << 20) + 4096 * options.runs:
        sys.exit("mount: the file has not the length that was written")
    make_files(mount.place / "folder0", options.files)
    figures[f"rename a folder of {options.files} files"] = [
        seconds(lambda: os.rename(mount.place / f"folder{run}", mount.place / f"folder{run + 1}")) for run in range(options.runs)]
    make_files(mount.place / "half", options.files // 2)
    listings = []
    for _ in range(options.runs):
        mount.again()
        listings.append(seconds(lambda: subprocess.run(["ls", "-l", mount.place / "half"], stdout=subprocess.DEVNULL, check=True)))
    figures[f"ls -l of {options.files // 2} files, just mounted"] = listings
    return figures


def main() -> int:
    options = arguments()
    if not (options.bin / "mount.dfs").exists():
        print(f"mount: skipped, there is no {options.bin}/mount.dfs")
        return 0
    top = pathlib.Path(tempfile.mkdtemp(prefix="dfs-bench-mount-", dir=options.dir))
    try:
        with Mount(options.bin, top) as mount:
            figures = measure(mount, options)
    finally:
        shutil.rmtree(top, ignore_errors=True)
    for what, values in figures.items():
        print(f"{what}: {1000 * statistics.median(values):.1f} ms ({1000 * min(values):.1f} to {1000 * max(values):.1f})")
    if options.json:
        options.json.parent.mkdir(exist_ok=True)
        options.json.write_text(json.dumps(figures, indent=2) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
