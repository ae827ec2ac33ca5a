"""ci/runner: where a change starts, which tests it selects, and how outcomes are counted."""

import ast
import contextlib
import io
import json
import os
import re
import shutil
import time
import unittest
from unittest import mock

from rig import ROOT, Checkout

import change
import check
import schedule
import soak
import suite
import tiers
from schedule import Test


class Base(Checkout):
    def test_a_branch_starts_at_its_merge_base(self) -> None:
        base = self.commit()
        self.git("switch", "--quiet", "--create", "topic")
        for day in range(2, 7):
            self.write(f"file{day}", "")
            self.commit(day)
        self.write("not committed", "")
        self.assertEqual(change.base(None, "day", str(self.top)), base)
        self.assertEqual(len(change.changed(base, str(self.top))), 6)

    def test_main_starts_where_it_was_published_or_a_day_ago(self) -> None:
        commits = [self.commit(day) for day in (1, 2, 5, 5, 5, 5)]
        self.assertEqual(change.base(None, "HEAD", str(self.top)), commits[-1])
        self.assertEqual(change.base(None, "day", str(self.top)), commits[1])
        self.git("update-ref", "refs/remotes/origin/main", commits[2])
        self.assertEqual(change.base(None, "day", str(self.top)), commits[2])
        self.assertEqual(change.base("day", "HEAD", str(self.top)), commits[1])


class Selection(unittest.TestCase):
    def test_a_change_selects_its_area(self) -> None:
        for path, wanted, unwanted in (("core/meta/meta.c", "unit/meta", "unit/data"),
                                       ("core/base/map.h", "unit/data", "real/mount"),
                                       ("apps/mount/loop.c", "real/mount", "story"),
                                       ("tests/unit/base/test_heap.c", "unit/base/heap", "unit/base"),
                                       ("tests/real/etcd_rig.py", "real/move_journal", "real/names"),
                                       ("README.md", "real/quick_start", "real/mount"),
                                       ("docs/quick-start.md", "real/quick_start", "real/mount"),
                                       ("docs/mount.md", "lint/links", "real/quick_start"),
                                       ("docs/reference/limits.md", "lint/reference", "real/mount"),
                                       ("core/conf/settings.def", "lint/reference", "real/mount"),
                                       ("apps/mount/README.md", "lint/text", "real/mount")):
            patterns, unknown = check.patterns_for({path})
            self.assertEqual((wanted in patterns, unwanted in patterns, unknown), (True, False, []), path)
        self.assertEqual(check.patterns_for({"CMakeLists.txt"})[1], ["CMakeLists.txt"])

    def test_a_real_test_that_would_never_run_is_refused(self) -> None:
        main = "if __name__ == '__main__':\n    pass\n"
        for text in ("def test_x(): pass\n", "COVERS = []\ndef test_x(): pass\n", main):
            with mock.patch.multiple(suite, files=lambda _: ["tests/real/new.py"], syntax=lambda _: ast.parse(text)):
                self.assertRaisesRegex(SystemExit, "would never run", suite.real_scripts)

    def test_every_script_is_in_the_directory_of_a_subject(self) -> None:
        scripts = suite.files("sim/scenarios/scripts/**/*.json")
        self.assertEqual(set(scripts) - set(suite.files(suite.SCRIPTS)), set(), "these would never run")
        self.assertEqual(len({os.path.basename(path) for path in scripts}), len(scripts), "two have the same name")

    def test_every_name_and_glob_matches_something(self) -> None:
        known = suite.everything("")
        for name in {name for _, names in check.ROWS for name in names if "\\" not in name} | set(check.ALWAYS):
            self.assertTrue(schedule.matching(known, [name]), name)
        sources = [path for top in ("apps", "core", "net_real", "sim", "tests") for path in suite.files(f"{top}/**/*")]
        sources += suite.files("*")
        for script, globs in suite.real_scripts().items():
            for glob in globs:
                self.assertTrue(any(suite.matches(path, [glob]) for path in sources), f"{script}: {glob}")
        for _, tests in soak.parts(1).values():
            self.assertTrue(schedule.with_needs(tests, suite.builds()))

    def test_each_test_has_one_name_and_a_group(self) -> None:
        known = suite.builds() + suite.everything("")
        self.assertEqual(len({test.name for test in known}), len(known))
        self.assertEqual({test.group for test in known}, set(suite.GROUPS))
        for test in suite.everything(""):
            self.assertEqual(test.group == "quick", test.tier == "quick", test.name)

    def test_the_quick_group_needs_no_other(self) -> None:
        known = suite.everything("")
        needed = schedule.with_needs([test for test in known if test.group == "quick"], suite.builds() + known)
        self.assertEqual([test.name for test in needed if test.group != "quick" or test.tools], [])

    def test_no_test_takes_a_seed_from_the_clock(self) -> None:
        sources = [path for top in ("tests", "ci/stages", "coverage") for path in suite.files(f"{top}/**/*.[ps][yh]")]
        for path in set(sources) - {"tests/ci/test_runner.py"}:
            text = (ROOT / path).read_text(encoding="utf-8")
            self.assertEqual(re.findall(r"seed.*(?:time[.]time|date [+]%|[$]RANDOM)|Random[(][)]", text), [], path)


class Tiers(unittest.TestCase):
    def setUp(self) -> None:
        self.everything = suite.everything("")
        self.quick, self.gate = ({test.name: test for test in tiers.tests(tier, "")} for tier in ("quick", "gate"))

    def test_each_tier_has_the_one_before_and_needs_nothing_else(self) -> None:
        replaced = {name for test in self.gate.values() for name in test.replaces}
        self.assertLess(set(self.quick), set(self.gate) | replaced)
        self.assertLess(set(self.gate) | replaced, {test.name for test in self.everything})
        for tests in (self.quick.values(), self.gate.values()):
            self.assertTrue(schedule.with_needs(tests, [*suite.builds(), *tests]))
        self.assertEqual({test.group for test in self.gate.values()}, set(suite.GROUPS))

    def test_the_soak_runs_what_the_gate_leaves_out(self) -> None:
        soaked = {test.name for _, tests in soak.parts(1).values() for test in tests}
        left_out = {test.name for test in self.everything if test.tier == "soak"}
        self.assertEqual(left_out - soaked, {"lint/tidy", "mutants"}, "the parts tidy and mutants replace these")

    def test_a_test_without_a_tier_is_refused(self) -> None:
        for text in ("COVERS = []\n", "TIER = 'nightly'\n"):
            with mock.patch.object(suite, "syntax", lambda _: ast.parse(text)):
                self.assertRaisesRegex(SystemExit, "names no valid tier", suite.real_tier, "new", None, False)
        with mock.patch("builtins.open", mock.mock_open(read_data="int main(void)\n")):
            self.assertRaisesRegex(SystemExit, "names no tier", suite.unit_tiers, "unit/base/new")

    def test_a_function_overrides_the_tier_of_its_script(self) -> None:
        text = "TIER = 'gate'\nSANITIZED_TIER = 'gate'\ndef test_a(): pass\n" \
               "@harness.tier('quick')\ndef test_b(): pass\n@harness.tier(sanitized='soak')\ndef test_c(): pass\n"
        with mock.patch.object(suite, "syntax", lambda _: ast.parse(text)):
            self.assertEqual([[suite.real_tier("new", case, sanitized) for sanitized in (False, True)]
                              for case in suite.cases("new")], [["gate", "gate"], ["quick", "gate"], ["gate", "soak"]])

    def test_every_source_matches_something(self) -> None:
        for glob in {glob for test in self.everything for glob in test.sources}:
            self.assertTrue(suite.files(glob), glob)

    def test_the_gate_runs_each_unit_test_once(self) -> None:
        for name in suite.unit_names():
            self.assertEqual(len({name, f"unit-asan/{name.removeprefix('unit/')}"} & set(self.gate)), 1, name)

    def test_each_scenario_runs_as_written_and_in_one_variant(self) -> None:
        for name, pattern in (("scenarios", suite.SCENARIOS), ("scripts", suite.SCRIPTS)):
            words = self.quick[f"sim/quick/{name}"].command.split()
            self.assertIn(pattern, words)
            self.assertEqual([word for word in words if word.startswith("--")], ["--seeds", "--coverage"])
        words = [word for name in suite.VARIANTS for word in self.gate[f"sim/scenarios/{name}"].command.split()]
        long = [f"sim/scenarios/{name}.json" for name in suite.LONG_SCENARIOS.split("|")]
        self.assertEqual(sorted(word for word in words + long if word.endswith(".json")), suite.files(suite.SCENARIOS))

    def test_a_script_gets_three_metadata_servers_unless_it_states_their_number(self) -> None:
        words = self.gate["sim/scripts/three-metadata"].command.split()
        for path in suite.files(suite.SCRIPTS):
            self.assertEqual(path in words, "metadata" not in json.loads(suite.text_of(path)).get("cluster", {}), path)

    def test_no_scenario_repeats_a_default(self) -> None:
        for path in suite.files("sim/scenarios/**/*.json"):
            cluster = json.loads(suite.text_of(path)).get("cluster", {})
            self.assertEqual([key for key in ("features", "acls", "packs", "stream", "erasure")
                              if cluster.get(key) is True], [], path)

    def test_each_small_scenario_is_searched_on_the_default_cluster(self) -> None:
        commands = [test.command.split() for test in schedule.matching(self.gate.values(), ["sim/explore"])]
        self.assertEqual({f"sim/scenarios/explore/{words[1]}.json" for words in commands if "--private" not in words},
                         set(suite.files(suite.SMALL_SCENARIOS)))

    def test_the_gate_covers_the_private_mode(self) -> None:
        for name in ("sim/scenarios/private", "sim/scripts/private", "sim/explore-private"):
            tests = schedule.matching(self.gate.values(), [name])
            self.assertTrue(tests, name)
            for test in tests:
                self.assertRegex(test.command, r"([.]json|explore[.]sh) .*--private")

    def test_stored_data_and_the_previous_release_stay_in_the_gate(self) -> None:
        wanted = schedule.matching(self.everything, ["real/*_store"])
        upgrades = {"real/upgrade/default_cluster", "real/upgrade/recommended_cluster"}
        self.assertLessEqual({*upgrades, *(test.name for test in wanted)}, set(self.gate))

    def test_only_reports_depend_on_the_change(self) -> None:
        def names(*changed: str) -> set[str]:
            with mock.patch.object(change, "changed", lambda _: set(changed)):
                return {test.name for test in tiers.tests("gate", "HEAD")}

        self.assertEqual(names("CMakeLists.txt", "apps/packages/postinst", "core/meta/meta.c"), names())
        self.assertEqual(names("sim/report/pcap.c") - names(), {"sim/pcap"})
        self.assertEqual(set(self.gate) - names(), {"sim/page", "sim/drill-page", "sim/pcap"})


class Usage(Checkout):
    def test_arguments_are_checked_before_anything_is_installed(self) -> None:
        shutil.copytree(ROOT / "ci", self.top / "ci")
        (self.top / "tests").symlink_to(ROOT / "tests")
        self.write("ci/setup", "#!/bin/sh\nexit 42\n")
        self.commit()
        self.write("README.md", "a change to check")
        scripts = ("check", "test", "soak", "bench", "bench peers", "demo")
        cases = {f"{script} {words}": code for script in scripts
                 for words, code in (("", 42), ("--help", 0), ("--bogus", 2), ("bogus", 2))}
        cases.update({"check --list --base bogus": 2, "test --base bogus": 2, "soak --list": 0, "bench sim meta": 42})
        for command, wanted in cases.items():
            code, output = self.call(*f"ci/{command}".split())
            self.assertEqual(code, wanted, f"{command}: {output}")


class Outcomes(Checkout):
    def setUp(self) -> None:
        super().setUp()
        self.output = io.StringIO()
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        stack.enter_context(contextlib.redirect_stdout(self.output))
        stack.enter_context(mock.patch.multiple(schedule, WORK=str(self.top), PATHS=str(self.top / "paths")))
        stack.enter_context(mock.patch.object(schedule, "set_up"))
        stack.enter_context(mock.patch.object(soak, "RECORD", str(self.top / "soak.json")))

    def test_each_outcome_is_counted_as_what_it_is(self) -> None:
        results = schedule.run([
            Test("passes", "echo 'part: skipped: no disk'"),
            Test("fails", "echo the reason; false | true"),
            Test("blocked", "true", ("fails",)),
            Test("skips", "echo 'skipped: no device'; exit 77"),
            Test("lacks-a-tool", "true", tools=("no-such-tool",)),
            Test("hangs", "sleep 600", limit_s=1),
            Test("daemon-reports", f"echo overflow >{schedule.log_of('daemon-reports')}.sanitizer.123")])
        self.assertEqual({result.name: result.outcome for result in results}, {
            "passes": "passed", "fails": "failed", "blocked": "blocked", "skips": "skipped",
            "lacks-a-tool": "skipped", "hangs": "failed", "daemon-reports": "failed"})
        self.assertFalse(schedule.summarize(results, time.monotonic()))
        for words in ("the reason", "overflow", "skipped: skips: no device", "partly skipped: passes"):
            self.assertIn(words, self.output.getvalue())
        self.assertTrue(self.output.getvalue().endswith("\n1 passed, 4 failed, 2 skipped\n"))

    def test_only_set_ups_and_timeouts_are_repeated(self) -> None:
        def fails_once(name: str, words: str, waits: bool = True) -> Test:
            return Test(name, f"mkdir {self.top}/{name}.ran || exit 0; printf '{words}'; exit 1", waits=waits)

        timeout = "FAILED: not within 120 s: d1 is ACTIVE"
        results = schedule.run([fails_once("slow", timeout), fails_once("wrong", "FAILED: the content differs"),
                                fails_once("crashed", f"read.c:17: assertion failed\\n{timeout}"),
                                fails_once("both", f"FAILED: the content differs\\n{timeout}"),
                                fails_once("computes", timeout, waits=False),
                                Test("always", f"echo '{timeout}'; exit 1", waits=True)])
        self.assertEqual({result.name for result in results if result.outcome != "failed"}, {"slow"})
        schedule.summarize(results, time.monotonic())
        self.assertIn("FLAKY: slow", self.output.getvalue())
        self.assertIn("/both.log)\n    FAILED: the content differs\n", self.output.getvalue())
        self.assertEqual((self.top / "log/slow.first.log").read_text(), timeout)

    def test_failures_are_remembered_until_they_pass(self) -> None:
        schedule.run([Test("a", "false"), Test("b", "true", ("a",)), Test("c", "false"), Test("d", "true")])
        self.assertEqual(schedule.failed_names(), {"a", "b", "c"})
        schedule.run([Test("c", "true")])
        self.assertEqual(schedule.failed_names(), {"a", "b"})

    def test_cpu_time_includes_detached_daemons(self) -> None:
        self.write("burn.py", "import sys, time\nwhile time.process_time() < 1:\n    pass\nopen(sys.argv[1], 'w')\n")
        done = self.top / "done"
        waits = f"until [ -e {done} ]; do sleep 1; done"
        schedule.run([Test("daemon", f"setsid -f python3 {self.top}/burn.py {done}; {waits}")])
        self.assertGreaterEqual(schedule.cpu_of("daemon"), 0.9)

    def test_an_endless_loop_is_stopped(self) -> None:
        self.assertEqual(schedule.run([Test("spins", "while :; do :; done", limit_s=2)])[0].outcome, "failed")
        self.assertGreaterEqual(schedule.cpu_of("spins"), 1.9)

    def test_soak_resumes_with_what_has_not_passed(self) -> None:
        def runs(*words: str, version: str = "a") -> list[str]:
            self.write("ran", "")
            parts = {name: ("", [Test(name, f"echo {name} >>{self.top}/ran; exit {code}")])
                     for name, code in (("good", 0), ("bad", 1), ("skips", 77))}
            with mock.patch.multiple(soak, parts=lambda _: parts, version=lambda: version), \
                    mock.patch("sys.argv", ["soak", *words]):
                soak.main()
            return (self.top / "ran").read_text().split()

        self.assertEqual(runs("5s", "good"), ["good"])
        self.assertEqual(runs("--list"), [])
        self.assertEqual(runs("5s", "--resume"), ["bad", "skips"])
        self.assertEqual(runs("5s", "--resume"), ["bad", "skips"])
        self.assertEqual(runs("5s", "--resume", "good", version="b"), ["good"])


if __name__ == "__main__":
    unittest.main()
