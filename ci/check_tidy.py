#!/usr/bin/env python3
"""Runs clang-tidy 22 on the product, and on the tests that were added after the release 74427e82.

A file that has passed is not checked again until it, a header that it includes, its flags or .clang-tidy change.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import functools
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys

from runner import change
from runner.precompiled import without_precompiled

PRODUCT = ("core/", "net_real/", "net_sim/", "apps/", "sim/")
GCC_ONLY = " -fzero-init-padding-bits=all"


def find_tool() -> str | None:
    """Other versions have other checks, and .clang-tidy enables whole families."""
    for tool in ("clang-tidy-22", "clang-tidy"):
        if shutil.which(tool) and "version 22." in subprocess.check_output([tool, "--version"], text=True):
            return tool
    return None


@functools.cache
def content(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


@functools.cache
def includes(path: str) -> set[str]:
    """The project's headers that this file includes directly."""
    return set(filter(os.path.isfile, map(os.fsdecode, re.findall(rb'^#include "(.+)"', content(path), re.M))))


def closure(path: str) -> set[str]:
    found, todo = {path}, [path]
    while todo:
        todo += (new := includes(todo.pop()) - found)
        found |= new
    return found


def affected(sources: list[str], changed: set[str]) -> list[str]:
    """Changed sources, those that include a changed header directly, and one source for each other changed header."""
    chosen = [path for path in sources if ({path} | includes(path)) & changed]
    for header in sorted(path for path in changed if path.endswith((".h", ".def"))):
        if not any(header in closure(path) for path in chosen):
            chosen += [path for path in sources if header in closure(path)][:1]
    return chosen


def check(tool: str, build: str, path: str, command: str, analyze: bool) -> str:
    """The findings; "": none. The static analyzer takes nine tenths of the time, and starts only in the file itself."""
    inputs = [".clang-tidy", *sorted(closure(path))]
    digests = {mode: hashlib.sha256(f"{mode} {command}".encode() + b"".join(map(content, inputs)))
               for mode in (True, analyze)}  # a run with the analyzer includes all other checks
    stamps = {mode: os.path.join(build, "tidy", digest.hexdigest()) for mode, digest in digests.items()}
    if any(map(os.path.exists, stamps.values())):
        return ""
    stamp = stamps[analyze]
    # _FORTIFY_SOURCE would hide the string functions behind macros.
    done = subprocess.run([tool, "-p", os.path.dirname(stamp), "--quiet", "--extra-arg=-U_FORTIFY_SOURCE", path,
                           *([] if analyze else ["--checks=-clang-analyzer-*"])],
                          capture_output=True, text=True, errors="replace", check=False)
    if done.returncode != 0:
        return done.stdout or f"{path}: exit {done.returncode}: {done.stderr}"
    with open(stamp, "wb"):
        return ""


def copy_database(database: str, directory: str) -> dict[str, str]:
    """Writes it to `directory` without GCC's own options and precompiled headers. Returns the commands."""
    entries = [{**entry, "command": without_precompiled(entry["command"]).replace(GCC_ONLY, "")}
               for entry in json.loads(content(database))]
    os.makedirs(directory, exist_ok=True)
    copy = os.path.join(directory, os.path.basename(database))
    with open(f"{copy}.{os.getpid()}", "w", encoding="utf-8") as file:
        json.dump(entries, file)
    os.rename(file.name, copy)  # another run may be reading it
    return {os.path.relpath(os.path.realpath(entry["file"])): entry["command"] for entry in entries}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--since", metavar="COMMIT", help="only what has changed since then, committed or not")
    parser.add_argument("--no-analyzer", action="store_true", help="leave out the static analyzer, which is slow")
    parser.add_argument("--build", default="build/release", help="a built tree (default: %(default)s)")
    parser.add_argument("--root", default=change.ROOT, help="another checkout")
    parser.add_argument("--exempt", default=change.EXEMPT_RELEASE, metavar="COMMIT", help="another exempt commit")
    options = parser.parse_args()
    os.chdir(options.root)
    tool = find_tool()
    if tool is None:
        print("skipped: clang-tidy 22 is not installed")
        return change.SKIPPED
    database = os.path.join(options.build, "compile_commands.json")
    if not os.path.exists(database):
        parser.error(f"{database} does not exist; run ci/build release")
    if options.since and not change.commit_of(options.since, "."):
        parser.error(f"no such commit: {options.since}")
    commands = copy_database(database, os.path.join(options.build, "tidy"))
    added = change.added(options.exempt, ".")
    if added is None:
        print(f"skipped: the tests, because this checkout lacks commit {options.exempt}")
    sources = sorted(path for path in commands if path.startswith(PRODUCT) or path in (added or ()))
    changed = change.changed(options.since, ".") if options.since else set(sources)
    if ".clang-tidy" in changed:
        changed = set(sources)
    sources = affected(sources, changed)
    analyzed = set() if options.no_analyzer else changed
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        checks = pool.map(functools.partial(check, tool, options.build), sources, [commands[path] for path in sources],
                          [path in analyzed for path in sources])
        for findings in filter(None, checks):
            print(findings, flush=True)
            failed += 1
    print(f"clang-tidy: {len(sources) - failed} of {len(sources)} files pass")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
