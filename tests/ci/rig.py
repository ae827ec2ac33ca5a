"""Shared by the tests of the scripts in ci/: a small git repository in a temporary directory."""

from __future__ import annotations

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(ROOT / "ci" / "runner"), str(ROOT / "tests" / "mutants")]


class Checkout(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.top = pathlib.Path(folder.name).resolve()
        os.environ.pop("CI_BASE", None)
        self.git("init", "--quiet", "--initial-branch=main")
        self.write(".gitignore", "/build/\n")

    def git(self, *words: str, day: int = 1) -> str:
        date = f"2026-01-{day:02}T12:00:00Z"
        who = ("-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false")
        return subprocess.check_output(["git", *who, *words], cwd=self.top, text=True,
                                       env={**os.environ, "GIT_COMMITTER_DATE": date}).strip()

    def commit(self, day: int = 1) -> str:
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message", "a change", day=day)
        return self.git("rev-parse", "HEAD")

    def write(self, path: str, text: str) -> None:
        (self.top / path).parent.mkdir(parents=True, exist_ok=True)
        (self.top / path).write_text(text, encoding="utf-8")
        if text.startswith("#!"):
            (self.top / path).chmod(0o755)

    def call(self, *command: object, **environment: str) -> tuple[int, str]:
        done = subprocess.run([str(word) for word in command], cwd=self.top, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, env={**os.environ, **environment}, check=False)
        if done.returncode == 77:
            print(done.stdout)
            self.skipTest(done.stdout)
        return done.returncode, done.stdout
