"""Reads the *.mutants files, and finds the place of each substitution in the sources. README.md has the format."""

from __future__ import annotations

import bisect
import dataclasses
import functools
import glob
import os
import re

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
PRODUCT = ("core", "net_real", "net_sim", "apps", "sim")

# The first group is what matching ignores: comments and white space.
TOKEN = re.compile(r"""(/\*.*?\*/|//[^\n]*|\\\n|\s+)|("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\w+|.)""", re.S)


class Mistake(Exception):
    """The text says what is wrong, where, and what to do."""


@dataclasses.dataclass
class Edit:
    find: str
    replace: str | None = None
    within: str = ""  # a function or a file; "": anywhere


@dataclasses.dataclass
class Mutant:
    name: str
    where: str  # FILE:LINE of its heading
    bug: str = ""
    kind: str = "-"
    caught_by: str = ""
    run: str = ""
    sealed: str = ""  # "CAUGHT_BY RUN" with client-side encryption; "": the same as without
    seeds: int = 1
    edits: list[Edit] = dataclasses.field(default_factory=list)

    def with_encryption(self) -> Mutant:
        caught_by, run = self.sealed.split(" ", 1) if self.sealed else (self.caught_by, self.run)
        return dataclasses.replace(self, caught_by=caught_by, run=f"{run} --sealed", sealed="")


def tokens(text: str) -> list[str]:
    return [token for _, token in TOKEN.findall(text) if token]


def joined(words: list[str]) -> str:
    """A form in which a search for a substring is a search for whole tokens."""
    return "\0" + "\0".join(words) + "\0"


class Source:
    def __init__(self, path: str, text: str) -> None:
        self.path, self.text = path, text

    @functools.cached_property
    def spans(self) -> list[tuple[int, int]]:
        return [match.span(2) for match in TOKEN.finditer(self.text) if match[2]]

    @functools.cached_property
    def joined(self) -> str:
        return joined(tokens(self.text))

    @functools.cached_property
    def functions(self) -> list[tuple[int, int, str]]:
        """Start, end and name of each function. The formatter puts only their braces into the first column."""
        return [(match.start(), match.end(), match[1]) for match in
                re.finditer(r"^\w[^;{}()]*?(\w+)\([^;{}]*\)\n\{\n.*?^\}", self.text, re.M | re.S)]

    def function_at(self, offset: int) -> str:
        at = bisect.bisect(self.functions, (offset + 1,)) - 1
        return self.functions[at][2] if at >= 0 and offset < self.functions[at][1] else ""

    @functools.cached_property
    def names(self) -> set[str]:
        return set(re.findall(r"\w+", self.text))

    def matches(self, words: list[str], within: str) -> list[tuple[int, int]]:
        """Start and end of each place that has these tokens."""
        found, wanted = [], joined(words)
        at = self.joined.find(wanted)
        while at >= 0:
            first = self.joined.count("\0", 0, at)
            found.append((self.spans[first][0], self.spans[first + len(words) - 1][1]))
            at = self.joined.find(wanted, at + 1)
        return [span for span in found if not within or "/" in within or self.function_at(span[0]) == within]


class Tree:
    """The C sources of the product."""

    def __init__(self, root: str = ROOT) -> None:
        self.sources: dict[str, Source] = {}
        for folder in PRODUCT:
            for path in sorted(glob.glob(f"{folder}/**/*", root_dir=root, recursive=True)):
                if path.endswith((".c", ".h", ".def")):
                    with open(os.path.join(root, path), encoding="utf-8") as file:
                        self.sources[path] = Source(path, file.read())

    def matches(self, edit: Edit) -> list[tuple[Source, int, int]]:
        words = tokens(edit.find)
        names = {word for word in words if word.isidentifier()}
        sources = [source for source in self.sources.values()
                   if names <= source.names and ("/" not in edit.within or edit.within == source.path)]
        return [(source, *span) for source in sources for span in source.matches(words, edit.within)]

    def mutate(self, mutant: Mutant) -> dict[str, str]:
        """The new text of each file that the mutant changes."""
        places: dict[str, list[tuple[int, int, str]]] = {}
        for edit in mutant.edits:
            found = self.matches(edit)
            what = f"{mutant.where}: {mutant.name}: \"{' '.join(edit.find.split())}\""
            if not found:
                raise Mistake(f"{what} does not occur in {edit.within or 'the sources'}; update the mutant")
            if len(found) > 1:
                names = ", ".join(f"{source.function_at(start)} ({source.path})" for source, start, _ in found[:5])
                raise Mistake(f"{what} occurs {len(found)} times: {names}; add \"in = FUNCTION\", or more text")
            source, start, end = found[0]
            places.setdefault(source.path, []).append((start, end, edit.replace or ""))
        changed = {}
        for path, spans in places.items():
            text = self.sources[path].text
            limit = len(text)
            for start, end, replacement in sorted(spans, reverse=True):
                if end > limit:
                    raise Mistake(f"{mutant.where}: {mutant.name}: two substitutions overlap; join them")
                text, limit = text[:start] + replacement + text[end:], start
            if tokens(text) == tokens(self.sources[path].text):
                raise Mistake(f"{mutant.where}: {mutant.name}: changes nothing in {path}")
            changed[path] = text
        return changed


def entries(path: str) -> list[tuple[str, str, str]]:
    """(FILE:LINE, key, value) of each entry. The key of a heading is "[". Indented lines continue a value."""
    found: list[tuple[str, str, str]] = []
    with open(path, encoding="utf-8") as file:
        for number, line in enumerate(file, 1):
            where = f"{os.path.relpath(path, ROOT)}:{number}"
            if not line.strip() or line.startswith("#"):
                continue
            if line[0].isspace() and found:
                found[-1] = (*found[-1][:2], f"{found[-1][2]}\n{line.strip()}")
            elif heading := re.fullmatch(r"\[(\w+)\]\s*", line):
                found.append((where, "[", heading[1]))
            elif (pair := re.fullmatch(r"(\w+) *=(.*)", line, re.S)) and found:
                found.append((where, pair[1], pair[2].strip()))
            else:
                raise Mistake(f"{where}: expected [NAME], or KEY = VALUE below it")
    return found


def read_file(path: str) -> list[Mutant]:
    mutants: list[Mutant] = []
    within = ""
    for where, key, value in entries(path):
        if within and key != "find":
            raise Mistake(f"{where}: expected \"find\" after \"in\"")
        if key == "[":
            mutants.append(Mutant(value, where))
        elif key == "in":
            within = value
        elif key == "find" and tokens(value):
            mutants[-1].edits.append(Edit(value, within=within))
            within = ""
        elif key == "replace" and mutants[-1].edits and mutants[-1].edits[-1].replace is None:
            mutants[-1].edits[-1].replace = value
        elif key == "seeds" and value.isdecimal():
            mutants[-1].seeds = int(value)
        elif key in ("bug", "kind", "caught_by", "run") or (key == "sealed" and " " in value):
            setattr(mutants[-1], key, " ".join(value.split()))
        else:
            raise Mistake(f"{where}: unexpected key or invalid value: {key} = {value}; see tests/mutants/README.md")
    for mutant in mutants:
        if not (mutant.bug and mutant.caught_by and mutant.run and mutant.edits) or \
                any(edit.replace is None for edit in mutant.edits):
            raise Mistake(f"{mutant.where}: {mutant.name} needs bug, find, replace, caught_by and run")
    return mutants


def read(folder: str = HERE) -> list[Mutant]:
    mutants: dict[str, Mutant] = {}
    for path in sorted(glob.glob(os.path.join(folder, "*.mutants"))):
        for mutant in read_file(path):
            if mutants.setdefault(mutant.name, mutant) is not mutant:
                raise Mistake(f"{mutant.where}: {mutant.name} is also defined at {mutants[mutant.name].where}")
    return list(mutants.values())
