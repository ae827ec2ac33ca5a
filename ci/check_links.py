#!/usr/bin/env python3
"""Checks the relative links, images, anchors and source paths in all Markdown files. Other sites are not visited."""

from __future__ import annotations

import argparse
import functools
import os
import pathlib
import re
import sys
import urllib.parse
from collections.abc import Iterator

from runner import change

FENCE = re.compile(r"\s*(`{3,}(?=[^`]*$)|~{3,})(.*)")
HEADING = re.compile(r"^ {0,3}#{1,6} +(.*?)(?: +#+)? *$", re.MULTILINE)
HTML_ANCHOR = re.compile(r'<\w[^<>]*\s(?:id|name)="([^"]+)"')
EXTERNAL = re.compile(r"[a-z][a-z0-9+.-]*:|//", re.IGNORECASE)

SOURCE_PATH = re.compile(r"`(?:\.\./)*((?:[\w-]+/)+[\w.-]+\.(?:c|h|def|py|sh))`")

# Code spans can wrap, but end with their paragraph.
CODE_OR_COMMENT = re.compile(r"(?<!`)(`+)(?!`)(?:(?!\n\n).)+?(?<!`)\1(?!`)|<!--.*?-->", re.DOTALL)

# Inline links and images, reference definitions, and HTML tags.
TARGETS = (re.compile(r"\]\(\s*(?:<([^<>\n]*)>|((?:[^\s()]|\([^\s()]*\))+))"),
           re.compile(r"^ {0,3}\[(?!\^)[^\]\n]+\]: +(?:<([^<>\n]*)>|(\S+))", re.MULTILINE),
           re.compile(r'<\w[^<>]*\s(?:href|src)="([^"]+)"'))


def prose(page: pathlib.Path) -> str:
    """The page with empty lines in place of its fenced code blocks."""
    lines, fence = [], ""
    for line in page.read_text(encoding="utf-8", errors="replace").split("\n"):
        found = FENCE.match(line)
        lines.append("" if fence or found else line)
        if found and not fence:
            fence = found[1]
        elif found and found[1].startswith(fence) and not found[2].strip():
            fence = ""
    return "\n".join(lines)


@functools.cache
def anchors(page: pathlib.Path) -> set[str]:
    """The anchors that GitHub generates for the page. Repeated headings get the suffixes -1, -2 and so on."""
    text = prose(page)
    found: set[str] = set()
    for heading in HEADING.findall(text):
        words = re.sub(r"\]\([^)]*\)", "", heading).lower()
        anchor = slug = re.sub(r"[^\w -]", "", words).replace(" ", "-")
        repeats = 0
        while anchor in found:
            repeats += 1
            anchor = f"{slug}-{repeats}"
        found.add(anchor)
    return found | set(HTML_ANCHOR.findall(text))


def links(page: pathlib.Path) -> Iterator[tuple[int, str]]:
    """The line number and target of each link."""
    text = CODE_OR_COMMENT.sub(lambda found: "_" + "\n" * found[0].count("\n"), prose(page))
    for pattern in TARGETS:
        for found in pattern.finditer(text):
            yield text.count("\n", 0, found.start()) + 1, "".join(found.groups(""))


def problem(page: pathlib.Path, target: str, known: set[pathlib.Path]) -> str | None:
    """Why the link is broken. `known`: the files and directories that a fresh clone would have."""
    if EXTERNAL.match(target):
        return None
    name, _, anchor = (urllib.parse.unquote(part) for part in target.partition("#"))
    path = pathlib.Path(os.path.normpath(page.parent / name)) if name else page
    if path not in known:
        return "no such file in the project"
    if anchor and path.suffix == ".md" and anchor not in anchors(path):
        return f"no such heading in {path}"
    return None


def missing_sources(page: pathlib.Path, endings: set[str]) -> Iterator[tuple[int, str]]:
    """The paths in backticks that are not the end of any file's path, with their line numbers."""
    text = prose(page)
    for found in SOURCE_PATH.finditer(text):
        if found[1] not in endings:
            yield text.count("\n", 0, found.start()) + 1, found[1]


def project_files() -> set[pathlib.Path]:
    """The files below the current directory that git does not ignore. Outside a checkout, all but build output."""
    listed = change.paths("ls-files", "--cached", "--others", "--exclude-standard", root=".")
    paths = [pathlib.Path(name) for name in listed] or [
        path for path in pathlib.Path().rglob("*") if path.parts[0] not in ("build", "reports")]
    return {path for path in paths if path.is_file()}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", default=change.ROOT, help="another checkout")
    os.chdir(parser.parse_args().root)
    files = project_files()
    known = files | {parent for path in files for parent in path.parents}
    endings = {"/".join(path.parts[first:]) for path in files for first in range(len(path.parts))}
    broken = 0
    for page in sorted(path for path in files if path.suffix == ".md"):
        for line, target in sorted(links(page)):
            if reason := problem(page, target, known):
                print(f"{page}:{line}: broken link to {target}: {reason}")
                broken += 1
        for line, source in missing_sources(page, endings):
            print(f"{page}:{line}: no such source file: {source}")
            broken += 1
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
