"""Builds a program with mutated sources from the objects of an existing tree: compiles those files, and relinks."""

from __future__ import annotations

import functools
import os
import re
import shlex
import subprocess
import sys

from table import ROOT, Mistake

sys.path.append(os.path.join(ROOT, "ci", "runner"))
from precompiled import without_precompiled  # noqa: E402

SIMULATOR = "bin/dfs-sim"


def program_of(run: str) -> str:
    """The program, in a build tree, that judges a mutant with this "run"."""
    if run.startswith("exec "):
        return f"{SIMULATOR}-exec"
    return f"tests/unit/{os.path.dirname(run.split()[1])}/tests" if run.startswith("unit ") else SIMULATOR


class Builder:
    def __init__(self, tree: str, programs: set[str]) -> None:
        """Brings the unmutated programs up to date in build/TREE."""
        self.folder = os.path.join(ROOT, "build", tree)
        self.call([os.path.join(ROOT, "ci", "build"), tree, *sorted(programs | {SIMULATOR})], ROOT)
        self.commands = {program: self.call(["ninja", "-t", "commands", program]).splitlines()
                         for program in programs | {SIMULATOR}}

    def call(self, command: list[str], folder: str = "") -> str:
        done = subprocess.run(command, cwd=folder or self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        if done.returncode != 0:
            raise Mistake(f"the build failed:\n{done.stdout[-4000:]}")
        return done.stdout

    @functools.cached_property
    def inputs(self) -> dict[str, set[str]]:
        """For each object, its source and all headers that it includes. With ccache's base_dir, paths are relative."""
        records = self.call(["ninja", "-t", "deps"]).strip().split("\n\n")
        return {record.split(":")[0]: {os.path.normpath(os.path.join(self.folder, line.strip()))
                                       for line in record.splitlines()[1:]} for record in records}

    def compile(self, command: str, changed: dict[str, str], out: str,
                flags: tuple[str, ...]) -> tuple[str, str] | None:
        """(the tree's object, its replacement), or None if the mutant does not affect this command."""
        found = re.search(r" -MD -MT \S+ -MF \S+ -o (\S+) -c (.+)$", command)
        if found is None or "cmake_pch" in found[1]:
            return None
        source = shlex.split(found[2])[0]
        name = os.path.relpath(source, ROOT)
        inputs = self.inputs.get(found[1], set())
        if header := re.search(r"(CMakeFiles/[^/]+\.dir/cmake_pch\.h)\b", command):
            # The compiler does not list the headers that it has taken from there.
            precompiled = found[1][:found[1].index("CMakeFiles/")] + header[1]
            inputs = inputs.union(*(self.inputs.get(f"{precompiled}.{suffix}", ()) for suffix in ("gch", "pch")))
        if not inputs & {os.path.join(ROOT, path) for path in changed} and not starts_simulator(name):
            return None
        target = os.path.join(out, name.replace("/", "_") + ".o")
        if not os.path.exists(target):
            self.call([*shlex.split(without_precompiled(command[:found.start()])), *flags, "-w",
                       "-iquote", os.path.join(out, "source"),
                       "-UDFS_BIN_DIR", f"-DDFS_BIN_DIR=\"{out}/bin\"", "-o", target,
                       "-c", os.path.join(out, "source", name) if name in changed else source])
        return found[1], target

    def build(self, program: str, changed: dict[str, str], out: str, flags: tuple[str, ...] = ()) -> str:
        """Builds `program` below the directory `out`, with these texts in place of the files. Returns its path."""
        for path, text in changed.items():
            os.makedirs(os.path.join(out, "source", os.path.dirname(path)), exist_ok=True)
            with open(os.path.join(out, "source", path), "w", encoding="utf-8") as file:
                file.write(text)
        if program.startswith("tests/unit/sim/"):
            self.build(SIMULATOR, changed, out)
        *steps, link = self.commands[program]
        objects = dict(filter(None, (self.compile(step, changed, out, flags) for step in steps)))
        words = shlex.split(link.split(" && ")[1])
        archives = " ".join(step for step in steps if any(f" qc {word} " in step for word in words))
        at = words.index("-o")
        words[at + 1] = os.path.join(out, program)
        os.makedirs(os.path.dirname(words[at + 1]), exist_ok=True)
        # An object in front of the archives keeps the linker from taking its original out of them.
        first = [new for old, new in objects.items() if old not in words and f" {old} " in archives]
        self.call([objects.get(word, word) for word in words[:at] + first + words[at:] + list(flags)])
        return words[at + 1]


@functools.cache
def starts_simulator(source: str) -> bool:
    """Whether this is a test that runs dfs-sim. It has to run the mutated one."""
    if not source.startswith("tests/unit/sim/"):
        return False
    with open(os.path.join(ROOT, source), encoding="utf-8") as file:
        return "DFS_BIN_DIR" in file.read()
