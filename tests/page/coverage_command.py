#!/usr/bin/env python3
"""Tests the threshold, the Cobertura report and the list of `dfs-sim coverage`.

    tests/page/coverage_command.py DFS_SIM
"""

import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv.pop(1))
SCENARIO = "it's <a> \"b\" & c.json"


def run(*arguments, code=0):
    done = subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == code, (arguments, done)
    return done.stdout + done.stderr


def read(name):
    lines = map(json.loads, pathlib.Path(name).read_text(encoding="utf-8").splitlines())
    return {(line["machine"], line["from"], line["why"], line["to"]): line for line in lines}


def write(name, paths, count=1):
    lines = (json.dumps({**dict(zip(("machine", "from", "why", "to"), path)), "count": count}) for path in paths)
    pathlib.Path(name).write_text("\n".join(lines), encoding="utf-8")


def figure(text):
    found = re.search(r"^coverage: ([\d.]+)% \((\d+) of (\d+) reachable", text, re.MULTILINE)
    assert found, text
    return found[1], int(found[2]), int(found[3])


class Coverage(unittest.TestCase):
    def test_threshold(self):
        percent = figure(run("coverage", "my.paths"))[0]
        run("coverage", "my.paths", "--fail-under", percent)
        above = f"{float(percent) + 0.01:g}"
        text = run("coverage", "my.paths", "--fail-under", above, "-o", "low.html", "--cobertura", "low.xml", code=1)
        self.assertIn(f"coverage is {percent}%, below --fail-under {above}; see low.html", text)
        self.assertTrue(os.path.getsize("low.html") and os.path.getsize("low.xml"))

    def test_unreachable_transitions_do_not_count(self):
        machines = json.loads(run("paths", "--json"))
        paths = [(machine["machine"], *path) for machine in machines for path in machine["paths"]
                 if path[0] not in machine["events"][path[1]]["unreachable_in"]]
        unreachable = ("auth", "SERVING", "unexpected", "SERVING")
        self.assertNotIn(("meta_peer", "STRANGER", "unexpected", "CLOSED"), paths)
        self.assertIn(("meta_peer", "KNOWN", "unexpected", "CLOSED"), paths)
        self.assertNotIn(unreachable, paths)
        write("all.paths", paths)
        self.assertEqual(figure(run("coverage", "all.paths", "--fail-under", "100")),
                         ("100.00", len(paths), len(paths)))
        write("most.paths", [*paths[1:], unreachable])
        self.assertEqual(figure(run("coverage", "most.paths", "--fail-under", "100", code=1))[1:],
                         (len(paths), len(paths) + 1))

    def test_bad_input(self):
        for value in ("", ".", "-1", "100.1", "nan", "0x10", "1e1", "1.2.3", "80%"):
            self.assertIn("not a number from 0 to 100", run("coverage", "my.paths", f"--fail-under={value}", code=2))
        for name in ("my.paths", "coverage.html"):
            self.assertIn("would overwrite", run("coverage", "my.paths", "--cobertura", name, code=2))
        self.assertIn("cannot write no/c.xml", run("coverage", "my.paths", "--cobertura", "no/c.xml", code=7))
        write("bad.paths", read("my.paths"), count=-1)
        self.assertIn("bad.paths:1: invalid line", run("coverage", "bad.paths", code=7))

    def test_cobertura(self):
        _, taken, reachable = figure(run("coverage", "my.paths", "--cobertura", "c.xml"))
        root = ElementTree.parse("c.xml").getroot()
        self.assertEqual((root.attrib["lines-covered"], root.attrib["lines-valid"]), (str(taken), str(reachable)))
        self.assertEqual(len(root.findall(".//class/lines/line")), reachable)
        for part in (root, *root.iter("package"), *root.iter("class")):
            hit = [line.attrib["hits"] != "0" for line in part.findall(".//method/lines/line")]
            self.assertAlmostEqual(float(part.attrib["line-rate"]), sum(hit) / len(hit), places=5)
        declared = {machine["machine"]: machine["paths"] for machine in json.loads(run("paths", "--json"))}
        self.assertEqual([each.attrib["name"] for each in root.iter("class")], list(declared))
        hits = {}
        for each in root.iter("class"):
            name = each.attrib["name"]
            source = (ROOT / each.attrib["filename"]).read_text(encoding="utf-8")
            self.assertRegex(source, rf'struct dfs_gate \w+ = {{\s*"{name}"')
            lines = each.findall("lines/line")
            self.assertEqual(len({line.attrib["number"] for line in lines}), len(lines))
            for line, method in zip(lines, each.iter("method")):
                state, event, to = declared[name][int(line.attrib["number"]) - 1]
                self.assertEqual(method.attrib["name"], f"{state} {event} -> {to}")
                if line.attrib["hits"] != "0":
                    hits[name, state, event, to] = int(line.attrib["hits"])
        self.assertEqual(hits, {path: line["count"] for path, line in read("my.paths").items()})

    def test_the_named_run_takes_the_transition(self):
        listed = re.findall(r"^(\w+): (\w+) (\w+) -> (\w+): \d+ taken; repeat with (.*)$",
                            run("coverage", "my.paths", "--list"), re.MULTILINE)
        self.assertEqual({line[:4] for line in listed}, set(read("my.paths")))
        earlier = set()
        for seed in ("1", "2", "3"):
            run("sweep", SCENARIO, "--seeds", seed, "--coverage", "one.paths")
            command = [PROGRAM, "run", SCENARIO, "--seed", seed]
            taken = set(read("one.paths"))
            self.assertEqual({line[:4] for line in listed if shlex.split(line[4]) == command}, taken - earlier)
            earlier |= taken
        run(*shlex.split(listed[0][4])[1:])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        run("init", "first.json")
        os.rename("first.json", SCENARIO)
        run("sweep", SCENARIO, "--seeds", "1..3", "-j", "2", "--coverage", "my.paths")
        unittest.main()
