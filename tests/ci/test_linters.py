"""Each linter accepts good code, rejects a planted violation in a new file, and leaves exempt files alone."""

import json
import shutil
import unittest

from rig import ROOT, Checkout

GOOD_C = ("#include <stdlib.h>\nint f(void);\n"
          "int f(void) { int *p = malloc(sizeof *p); if (p == NULL) return 1; *p = 2; free(p); return 0; }\n")
BAD_C = GOOD_C.replace("return 0", "return *p")

# Linter, file, good text, bad text.
PLANTED = (
    ("width", "core/a.c", "x" * 120 + "\n", "x" * 121 + "\n"),
    ("width", "docs/a.md", "ä" * 120 + "\n", "ä" * 121 + "\n"),
    ("width", "ci/wide", "#!/bin/sh\n", "#!/bin/sh\n#" + "x" * 120 + "\n"),
    ("flake8", "tests/a.py", "import os\nprint(os.sep)\n", "import os\n"),
    ("flake8", "tests/script", "#!/usr/bin/env python3\n", "#!/usr/bin/env python3\nprint(missing)\n"),
    ("mypy", "ci/a.py", "def f(x: int) -> int:\n    return x\n", "def f(x):\n    return x\n"),
    ("mypy", "ci/typed", "#!/usr/bin/env python3\nx: int = 1\n", "#!/usr/bin/env python3\nx: int = ''\n"),
    ("shellcheck", "ci/a.sh", "#!/bin/sh\nls \"$1\"\n", "#!/bin/sh\nls $1\n"),
    ("shellcheck", "ci/script", "#!/usr/bin/env bash\ncd a || exit\n", "#!/bin/bash -u\ncd a\n"),
)


class Linters(Checkout):
    def test_planted_violations(self) -> None:
        shutil.copy(ROOT / ".flake8", self.top)
        for linter, path, good, bad in PLANTED:
            with self.subTest(linter=linter, path=path):
                command = (ROOT / "ci/check_lint.py", linter, "--root", self.top, "--since")
                release = self.commit()
                self.write(path, good)
                self.assertEqual(self.call(*command, release), (0, ""))
                self.write(path, bad)
                for _ in ("untracked", "committed"):
                    code, output = self.call(*command, release)
                    self.assertEqual(code, 1)
                    self.assertIn(path, output)
                    later = self.commit()
                self.git("mv", path, path.replace("/", "/renamed-"))
                self.assertEqual(self.call(*command, later), (0, ""))


class Links(Checkout):
    GOOD = ("[a](b.md) [a](../docs/) [a](#top) ![a](c%20d.png) [a](<c d.png>) [a](https://example.org/none#x)",
            '[a](b.md#2-the-dfs-command "title") [a](b.md#twice-1) [a](b.md#named)',
            "`[a](none.md)` <!-- [a](none.md) -->", "````\n```\n[a](none.md)\n````")
    BAD = ("[a](none.md)", "![a](none.png)", "[a](#none)", "[a](b.md#none)", "[a](b.md#twice-2)", "[a](b.md#comment)",
           "[`a`](none.md)", "[![a](c%20d.png)](none.md)", "[a]: none.md", '<img src="none.png">',
           "[a](../build/ignored.md)", "[a](../..)", "[a](/docs/b.md)")

    def setUp(self) -> None:
        super().setUp()
        self.write("docs/b.md", '# 2. The `dfs` command\n## Twice\n## Twice\n<a id="named">\n```\n# comment\n```\n')
        self.write("docs/c d.png", "")
        self.write("build/ignored.md", "[a](none.md)\n")

    def check(self, text: str) -> tuple[int, str]:
        self.write("docs/a.md", f"# Top\n```\ncode\n```\n{text}\n")
        return self.call(ROOT / "ci/check_links.py", "--root", self.top)

    def test_planted_violations(self) -> None:
        for text in self.GOOD:
            self.assertEqual(self.check(text), (0, ""), text)
        for text in self.BAD:
            code, output = self.check(text)
            self.assertEqual((code, output.count("\n"), output.split()[:1]), (1, 1, ["docs/a.md:5:"]), text)

    def test_source_paths(self) -> None:
        self.write("core/meta/a.c", "")
        self.assertEqual(self.check("`core/meta/a.c`, `meta/a.c` and `b.c`"), (0, ""))
        self.assertEqual(self.check("`core/data/a.c`"), (1, "docs/a.md:5: no such source file: core/data/a.c\n"))

    def test_a_removed_target_is_reported(self) -> None:
        self.commit()
        (self.top / "docs/b.md").unlink()
        self.assertEqual(self.check("[a](b.md)")[0], 1)

    def test_a_tree_without_git_is_checked(self) -> None:
        shutil.rmtree(self.top / ".git")
        self.assertEqual(self.check("[a](b.md)"), (0, ""))
        self.assertEqual(self.check("[a](none.md)")[0], 1)


class Tidy(Checkout):
    def setUp(self) -> None:
        super().setUp()
        shutil.copy(ROOT / ".clang-tidy", self.top)
        self.write("tests/old.c", BAD_C)
        self.write("core/deep.h", "")
        self.write("core/a.h", '#include "core/deep.h"\n')
        self.write("core/a.c", '#include "core/a.h"\n' + GOOD_C)
        self.release = self.commit()
        self.write("tests/new.c", GOOD_C)
        self.write("build/compile_commands.json", json.dumps([
            {"directory": str(self.top), "command": f"cc -I{self.top} -c {path}", "file": str(self.top / path)}
            for path in ("core/a.c", "tests/old.c", "tests/new.c")]))
        self.assertEqual(self.tidy(), (0, "clang-tidy: 2 of 2 files pass\n"))

    def tidy(self, *words: str) -> tuple[int, str]:
        return self.call(ROOT / "ci/check_tidy.py", "--root", self.top, "--build", "build", "--exempt", self.release,
                         *words)

    def test_a_new_test_is_checked(self) -> None:
        self.write("tests/new.c", BAD_C)
        self.assertIn("tests/new.c:3", self.tidy()[1])

    def test_the_first_of_many_commits_is_checked(self) -> None:
        self.write("core/a.c", BAD_C)
        for _ in range(5):
            last = self.commit()
        self.assertEqual(self.tidy("--since", self.release)[0], 1)
        self.assertEqual(self.tidy("--since", last)[0], 0)

    def test_the_analyzer_can_be_left_out(self) -> None:
        self.write("core/a.c", BAD_C)
        self.assertEqual(self.tidy("--since", self.release, "--no-analyzer")[0], 0)
        self.assertIn("clang-analyzer-unix.Malloc", self.tidy("--since", self.release)[1])
        self.write("core/a.c", "int f(int x)\n{\n    return x == x;\n}\n")
        self.assertEqual(self.tidy("--since", self.release, "--no-analyzer")[0], 1)

    def test_a_header_that_no_source_includes_directly_is_checked(self) -> None:
        self.write("core/deep.h", "static inline int g(int x) { return x == x; }\n")
        self.assertIn("core/deep.h:1", self.tidy("--since", self.release)[1])


if __name__ == "__main__":
    unittest.main()
