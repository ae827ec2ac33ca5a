#!/usr/bin/env python3
"""Converts the patches and their table to *.mutants, then proves that both forms give the same sources.

Two sources are the same if they have the same tokens, and their preprocessor directives end at the same tokens.
"""

import difflib
import os
import re
import subprocess
import sys
import tempfile
import textwrap

import table


def patched(tree, name):
    patch = os.path.join(table.HERE, f"{name}.patch")
    with open(patch, encoding="utf-8") as file:
        paths = re.findall(r"^\+\+\+ b/(\S+)", file.read(), re.M)
    with tempfile.TemporaryDirectory() as top:
        for path in paths:
            os.makedirs(os.path.join(top, os.path.dirname(path)), exist_ok=True)
            with open(os.path.join(top, path), "w", encoding="utf-8") as file:
                file.write(tree.sources[path].text)
        subprocess.run(["git", "apply", patch], cwd=top, check=True)
        return {path: open(os.path.join(top, path), encoding="utf-8").read() for path in paths}


def code_lines(text):
    """The lines that have code, without comments."""
    bare = table.TOKEN.sub(lambda match: re.sub(r"[^\n]", "", match[0]) if match[0][:2] in ("/*", "//") else match[0],
                           text)
    return [line.rstrip() for line in bare.splitlines() if line.strip()]


def essence(text):
    lines = code_lines(text.replace("\\\n", " "))
    return table.tokens(" ".join(line + " END_OF_DIRECTIVE" if line.lstrip()[0] == "#" else line for line in lines))


def unique_edit(tree, path, old, new, hunk):
    """The edit with the fewest lines of context that matches once. A function's name is preferred to context."""
    source = tree.sources[path]
    a, b, c, d = hunk
    for before, after in sorted(((x, y) for x in range(9) for y in range(9)), key=sum):
        lines = old[a - before:b + after]
        if len(re.findall(r"\w+", " ".join(lines))) < 2:
            continue
        name = source.function_at(source.spans[len(table.tokens("\n".join(old[:a - before])))][0])
        for within in ("", name, path):
            edit = table.Edit("\n".join(lines), "\n".join(old[a - before:a] + new[c:d] + old[b:b + after]), within)
            found = tree.matches(edit)
            if len(found) == 1 and found[0][0] is source:
                return edit
    sys.exit(f"{path}: no unique text near {old[a]}")


def edits(tree, path, text):
    old, new = code_lines(tree.sources[path].text), code_lines(text)
    matcher = difflib.SequenceMatcher(None, *([line.strip() for line in lines] for lines in (old, new)), False)
    hunks = []
    for tag, a, b, c, d in matcher.get_opcodes():
        if tag != "equal" and hunks and a - hunks[-1][1] <= 2:
            hunks[-1] = (hunks[-1][0], b, hunks[-1][2], d)
        elif tag != "equal":
            hunks.append((a, b, c, d))
    return [unique_edit(tree, path, old, new, hunk) for hunk in hunks]


def entry(key, value):
    lines = []
    for line in textwrap.dedent(value).strip().splitlines():
        indent = " " * (len(line) - len(line.lstrip()) + 4 * (key in ("find", "replace")))
        lines += textwrap.wrap(line, 108, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)
    return (f"{key:9} = " + ("\n" + " " * 12).join(lines)).rstrip() + "\n"


def main():
    tree = table.Tree()
    files, wanted = {}, {}
    with open(os.path.join(table.HERE, "table"), encoding="utf-8") as file:
        rows = [[part.strip() for part in line.split("|")] for line in file if not line.startswith("#")]
    rows = list({row[0]: row for row in rows}.values())  # one is listed twice
    for name, bug, checker, run, seeds, kind in rows:
        wanted[name] = patched(tree, name)
        text = f"[{name}]\n" + entry("bug", bug) + (entry("kind", kind) if kind != "-" else "")
        for path, new in wanted[name].items():
            for edit in edits(tree, path, new):
                text += (entry("in", edit.within) if edit.within else "") + entry("find", edit.find)
                text += entry("replace", edit.replace)
        text += entry("caught_by", checker) + entry("run", run) + (entry("seeds", seeds) if seeds != "1" else "")
        parts = next(iter(wanted[name])).split("/")
        files.setdefault(parts[1] if parts[0] == "core" else parts[0], []).append(text)
    for area, texts in files.items():
        with open(os.path.join(table.HERE, f"{area}.mutants"), "w", encoding="utf-8") as file:
            file.write("\n".join(texts))
    same = 0
    for mutant in table.read():
        got = tree.mutate(mutant)
        row = next(row for row in rows if row[0] == mutant.name)
        if {path: essence(text) for path, text in got.items()} == \
                {path: essence(text) for path, text in wanted[mutant.name].items()} and \
                row[1:] == [mutant.bug, mutant.caught_by, mutant.run, str(mutant.seeds), mutant.kind]:
            same += 1
        else:
            print(f"{mutant.name} differs")
    print(f"{same} of {len(rows)} mutants give the same sources as their patches")
    return 0 if same == len(rows) else 1


if __name__ == "__main__":
    sys.exit(main())
