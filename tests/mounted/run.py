#!/usr/bin/env python3
"""Do ordinary programs work in a directory that is already a mount? One line a check; the exit code is 1 when one failed.

    tests/mounted/run.py DIRECTORY [--only NAME...] [--without NAME...] [--soak]

Each check works in a new folder of the directory, which goes afterwards. On a plain directory of a disk all must pass.
"""

from __future__ import annotations

import argparse
import inspect
import pathlib
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Iterable

import checks
import exerciser
import links
import others
from support import Skipped, harness

# How much longer a check with a parameter `times` works in a soak.
SOAK_TIMES = 50

Check = Callable[..., None]


def every_check() -> dict[str, Check]:
    """Name -> check, in the order of the files."""
    return {name[len("check_"):]: function for module in (checks, links, exerciser, others)
            for name, function in vars(module).items() if name.startswith("check_")}


def outcome(check: Check, directory: pathlib.Path, times: int) -> str:
    """Makes one check in a folder of its own: "ok", why it was skipped, or how it failed."""
    words = "ok"
    folder = pathlib.Path(tempfile.mkdtemp(prefix="check-", dir=directory))
    folder.chmod(0o755)
    try:
        if "times" in inspect.signature(check).parameters:
            check(folder, times=times)
        else:
            check(folder)
    except Skipped as reason:
        words = f"skipped: {reason}"
    except harness.Failed as error:
        words = f"FAILED: {error}"
    except Exception:  # pylint: disable=broad-except
        words = "FAILED: " + traceback.format_exc()
    if not words.startswith("FAILED"):
        code, _, err = harness.run("rm", "-r", folder)
        if code != 0:
            words = f"FAILED: its folder cannot be removed: {err.decode().strip()}"
    return words


def run(directory: pathlib.Path, only: Iterable[str] = (), soak: bool = False) -> int:
    """Prints a line for each check; how many failed. What a failed check left stays for a look."""
    failures = 0
    for name, check in every_check().items():
        if only and name not in only:
            continue
        started = time.monotonic()
        words = outcome(check, directory, SOAK_TIMES if soak else 1)
        failures += words.startswith("FAILED")
        print(f"{name:24} {time.monotonic() - started:6.1f} s  {words}", flush=True)
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description="Try ordinary programs in a mounted directory.")
    parser.add_argument("directory", type=pathlib.Path, help="a directory of the mount")
    parser.add_argument("--only", nargs="+", default=[], metavar="NAME", choices=list(every_check()), help="these checks")
    parser.add_argument("--without", nargs="+", default=[], metavar="NAME", choices=list(every_check()),
                        help="omit these checks")
    parser.add_argument("--soak", action="store_true", help=f"work {SOAK_TIMES} times as long where that finds more")
    chosen = parser.parse_args()
    if not chosen.directory.is_dir():
        parser.error(f"{chosen.directory} is no directory")
    names = [name for name in chosen.only or every_check() if name not in chosen.without]
    if not names:
        parser.error("--without leaves no check")
    harness.end_in_order()
    return 1 if run(chosen.directory.resolve(), names, chosen.soak) else 0


if __name__ == "__main__":
    sys.exit(main())
