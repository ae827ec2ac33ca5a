"""Tests of other projects that are no Debian packages. They run where the environment says where they are, and are skipped otherwise.

    DFS_FSX        the program fsx of xfstests (ltp/fsx.c)
    DFS_PJDFSTEST  a folder with pjdfstest, built
"""

from __future__ import annotations

import concurrent.futures
import os
import pathlib
import random
import re
import stat
import tempfile
from collections.abc import Callable

from support import LONG_AGO_NS, Skipped, harness, needs

# Operations and options: without mappings, which hide other faults; with an fsync after each write, reopening and
# dropped caches; and small operations in a file of several blocks.
FSX_WAYS = ((400, "-R -W"), (200, "-y -f -c 10"), (200, "-c 5 -l 20000000 -o 16384"))

PJDFSTEST_EXPECTED = pathlib.Path(__file__).with_name("pjdfstest.expected")

# How many scripts of pjdfstest run at a time; they mostly sleep.
PJDFSTEST_JOBS = 6

# "ok 5", or "not ok 5 - what was tried". Marked as TO-DO are sub-tests that fail on most systems.
TAP_LINE = re.compile(r"(not )?ok (\d+)(.*)")
TAP_IGNORED = "# TO" + "DO"


def place(variable: str) -> pathlib.Path:
    """What a variable of the environment names."""
    value = os.environ.get(variable)
    if not value:
        raise Skipped(f"{variable} is not set")
    path = pathlib.Path(value).resolve()
    harness.expect(path.exists(), f"{variable}: {path} is not there")
    return path


def fsx(path: pathlib.Path, operations: int, options: str, times: int) -> None:
    seed = 1 if times == 1 else random.randrange(1, 1 << 31)
    with tempfile.TemporaryDirectory(prefix="dfs-mounted-") as notes:
        code, out, err = harness.run(place("DFS_FSX"), *options.split(), "-S", seed, "-N", operations * times,
                                     "-P", notes, path, timeout=10 * harness.COMMAND_S)
    output = (err + out).decode(errors="replace")
    harness.expect(code == 0, f"fsx {options} -S {seed}: exit {code}: {output[:2000]}\n...\n{output[-2000:]}")
    harness.expect("PUNCH_HOLE" not in output, f"fsx cannot punch holes: {output}")


def check_fsx(directory: pathlib.Path, times: int = 1) -> None:
    """Random reads, writes, mappings, truncations and holes in one file."""
    fsx(directory / "file", 4000, "", times)


def check_fsx_variants(directory: pathlib.Path, times: int = 1) -> None:
    for number, (operations, options) in enumerate(FSX_WAYS):
        fsx(directory / f"file-{number}", operations, options, times)


def try_device(path: pathlib.Path) -> None:
    os.mknod(path, stat.S_IFCHR | 0o600, os.makedev(1, 3))


def try_access_time(path: pathlib.Path) -> None:
    path.touch()
    os.utime(path, ns=(LONG_AGO_NS, LONG_AGO_NS + 1))
    if path.stat().st_atime_ns != LONG_AGO_NS:
        raise OSError("the time of access is not kept")


def try_long_path(path: pathlib.Path) -> None:
    path.joinpath(*["n" * 200] * 8).mkdir(parents=True)


def try_links_of_folders(path: pathlib.Path) -> None:
    (path / "inside").mkdir(parents=True)
    if path.stat().st_nlink != 3:
        raise OSError("the links of a folder do not count those inside")


# Sections of the expected failures -> what fails in a file system that does not offer it. Where it succeeds, these sub-tests must pass.
OFFERS: dict[str, Callable[[pathlib.Path], None]] = {
    "devices": try_device,
    "times of access": try_access_time,
    "long paths": try_long_path,
    "links of folders": try_links_of_folders,
}

# Script of pjdfstest, number of the sub-test.
SubTest = tuple[str, int]


def expected_failures(directory: pathlib.Path) -> set[SubTest]:
    """Those of the sections that name what this file system does not offer."""
    expected: set[SubTest] = set()
    applies = False
    for line in PJDFSTEST_EXPECTED.read_text(encoding="ascii").splitlines():
        words = line.split("#")[0].split()
        if line.startswith("["):
            section = line.strip("[]")
            try:
                OFFERS[section](directory / section.replace(" ", "-"))
                applies = False
            except OSError:
                applies = True
        elif words and applies:
            for numbers in words[1:]:
                first, _, last = numbers.partition("-")
                expected |= {(words[0], number) for number in range(int(first), int(last or first) + 1)}
    return expected


def failures(script: pathlib.Path, directory: pathlib.Path) -> dict[SubTest, str]:
    """Runs one script in a folder of its own: the sub-tests that failed, each with what was tried."""
    name = f"{script.parent.name}/{script.name}"
    folder = directory / name
    folder.mkdir(parents=True)
    code, out, err = harness.run("env", "-C", folder, "sh", script)
    lines = out.decode(errors="replace").splitlines()
    harness.expect(code == 0 or "Bail out!" in lines, f"{name}: exit {code}: {err.decode(errors='replace')}")
    plans = [int(line[3:]) for line in lines if re.fullmatch(r"1\.\.\d+", line)]
    harness.expect(len(plans) == 1, f"{name}: pjdfstest printed no plan: {lines[:5]}")
    found = {(name, int(done[2])): done for done in map(TAP_LINE.match, lines) if done}
    missing = {(name, number): "did not run" for number in range(1, plans[0] + 1) if (name, number) not in found}
    return missing | {test: done[3].strip(" -") for test, done in found.items() if done[1] and TAP_IGNORED not in done[3]}


def check_pjdfstest(directory: pathlib.Path) -> None:
    """Calls of POSIX and their errors, thousands of them. It takes two minutes. Fails with every sub-test that does other than expected."""
    tests = place("DFS_PJDFSTEST") / "tests"
    if os.geteuid() != 0:
        raise Skipped("pjdfstest runs as root only")
    needs("openssl")
    expected = expected_failures(directory)
    scripts = sorted(tests.glob("*/*.t"))
    harness.expect(scripts, f"DFS_PJDFSTEST: no scripts in {tests}")
    failed: dict[SubTest, str] = {}
    with concurrent.futures.ThreadPoolExecutor(PJDFSTEST_JOBS) as pool:
        for some in pool.map(lambda script: failures(script, directory), scripts):
            failed |= some
    wrong = [f"{name} {number}: {failed[name, number]}" for name, number in sorted(failed.keys() - expected)]
    wrong += [f"{name} {number}: passes, and is in {PJDFSTEST_EXPECTED.name}" for name, number in sorted(expected - failed.keys())]
    harness.expect(not wrong, f"{len(wrong)} sub-tests do other than expected:" + "".join(f"\n    {line}" for line in wrong))
