"""Shared by the checks of a mounted directory: commands that must succeed, a tree of files of every kind, and what two trees differ in."""

from __future__ import annotations

import hashlib
import os
import pathlib
import random
import shutil
import stat
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "real"))

import harness  # noqa: E402

# Path below the top -> length. Names with blanks, a leading dash and other alphabets; lengths around pages and blocks.
FILES = {"empty": 0, "one": 1, "page": 4096, "-dash and blanks ": 4097, "\u00fcber/\u6587\u4ef6": 70_000, "deep/er/still": 131_072, "deep/large": 1_500_001}

# Path below the top -> target. Some lead nowhere.
LINKS = {"link": "page", "deep/up": "../one", "nowhere": "no/such/file", "absolute": "/nonexistent", "folder": "deep"}

# An odd number of nanoseconds, which a file system that keeps less would lose.
LONG_AGO_NS = 1_234_567_890_123_456_789


Skipped = harness.Skipped


def needs(*programs: str) -> None:
    for name in programs:
        if shutil.which(name) is None:
            raise Skipped(f"{name} is not installed")


def good(*command: object, env: dict[str, str] | None = None) -> str:
    """Standard output of a command that must succeed."""
    code, out, err = harness.run(*command, env={"LC_ALL": "C.UTF-8", **(env or {})})
    words = " ".join(str(word) for word in command)
    harness.expect(code == 0, f"{words}: exit {code}: {(err + out).decode(errors='replace').strip()[-2000:]}")
    return str(out.decode(errors="replace"))


def first_difference(left: bytes, right: bytes) -> int:
    """The first place in which they differ; the end of the shorter one when only the lengths do."""
    return next((at for at, pair in enumerate(zip(left, right)) if pair[0] != pair[1]), min(len(left), len(right)))


def make_tree(top: pathlib.Path) -> pathlib.Path:
    """Files, folders and symbolic links with modes, times and, for root, owners of their own."""
    draw = random.Random(1)
    for name, length in FILES.items():
        path = top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(draw.randbytes(length))
        path.chmod(draw.choice((0o600, 0o644, 0o755, 0o444)))
    for name, target in LINKS.items():
        (top / name).symlink_to(target)
    (top / "nothing in it").mkdir(mode=0o700)
    if os.geteuid() == 0:
        os.chown(top / "page", 1234, 4321)
    for count, path in enumerate(sorted(top.rglob("*"), reverse=True)):
        os.utime(path, ns=(LONG_AGO_NS, LONG_AGO_NS + count), follow_symlinks=False)
    return top


def facts(path: pathlib.Path) -> dict[str, object]:
    """All that copies should keep."""
    if not os.path.lexists(path):
        return {"existence": False}
    status = path.lstat()
    found: dict[str, object] = {"existence": True, "mode": stat.filemode(status.st_mode), "owner": (status.st_uid, status.st_gid), "time of change": status.st_mtime_ns}
    if path.is_symlink() or not path.is_dir():
        found["number of links"] = status.st_nlink
    if path.is_symlink():
        found["target"] = os.readlink(path)
    elif path.is_file():
        found["length"] = status.st_size
        found["SHA-256"] = hashlib.sha256(path.read_bytes()).hexdigest()
    return found


def expect_same(original: pathlib.Path, copy: pathlib.Path, words: str) -> None:
    """Fails with the first path in which two trees differ."""
    for name in sorted({path.relative_to(top) for top in (original, copy) for path in top.rglob("*")}):
        left, right = facts(original / name), facts(copy / name)
        for what, value in left.items():
            harness.expect(value == right.get(what), f"{words}: the {what} of \"{name}\" was {value} and is {right.get(what)}")
