#!/usr/bin/env python3
"""Runs one linter on the files that were added after the release 74427e82. Older files are exempt."""

from __future__ import annotations

import argparse
import os
import re
import shutil
import subprocess
import sys

from runner import change

COLUMNS_MAX = 120
TEXT = (".c", ".h", ".def", ".py", ".sh", ".md", ".cmake", "CMakeLists.txt", ".js", ".css", ".html", ".yml", ".json",
        ".mutants")


def language(path: str) -> str:
    """"python", "shell" or ""."""
    with open(path, "rb") as file:
        first = file.readline(200).rstrip()
    if path.endswith(".py") or first.startswith(b"#!") and b"python" in first:
        return "python"
    return "shell" if path.endswith(".sh") or re.match(rb"#!.*\b(ba|da)?sh\b", first) else ""


def width(paths: list[str]) -> bool:
    good = True
    for path in paths:
        if (path.endswith(TEXT) or language(path)) and not path.startswith("tests/fuzz/corpus/"):
            with open(path, encoding="utf-8", errors="replace") as file:
                for number, line in enumerate(file, 1):
                    if len(line.rstrip("\n")) > COLUMNS_MAX:
                        print(f"{path}:{number}: longer than {COLUMNS_MAX} columns")
                        good = False
    return good


def call(command: list[str], paths: list[str]) -> bool:
    return not paths or subprocess.run([*command, "--", *paths], check=False).returncode == 0


def mypy(paths: list[str]) -> bool:
    """A directory at a time, because scripts import their neighbors by name. Errors in exempt files are ignored."""
    command = ["mypy", "--strict", "--scripts-are-modules", "--follow-imports=silent", "--no-error-summary",
               "--cache-dir", "build/ci/mypy"]
    return all([call(command, [path for path in paths if os.path.dirname(path) == folder])
                for folder in sorted({os.path.dirname(path) for path in paths})])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("linter", choices=("width", "flake8", "mypy", "shellcheck"))
    parser.add_argument("--root", default=change.ROOT, help="another checkout")
    parser.add_argument("--since", default=change.EXEMPT_RELEASE, metavar="COMMIT", help="another exempt commit")
    options = parser.parse_args()
    os.chdir(options.root)
    added = change.added(options.since, ".")
    if added is None:
        print(f"skipped: this checkout lacks commit {options.since}; git fetch --unshallow brings it")
        return change.SKIPPED
    if options.linter != "width" and shutil.which(options.linter) is None:
        print(f"skipped: {options.linter} is not installed")
        return change.SKIPPED
    paths = sorted(path for path in added if os.path.isfile(path))
    python = [path for path in paths if language(path) == "python"]
    if options.linter == "width":
        good = width(paths)
    elif options.linter == "flake8":
        good = call(["flake8"], python)
    elif options.linter == "mypy":
        good = mypy([path for path in python if not path.startswith("tests/")])
    else:
        good = call(["shellcheck", "--external-sources"], [path for path in paths if language(path) == "shell"])
    return 0 if good else 1


if __name__ == "__main__":
    sys.exit(main())
