"""What has changed, according to git."""

from __future__ import annotations

import os
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
DAY_S = 24 * 3600

# Files that this release already had are exempt from the linters that came after it.
EXEMPT_RELEASE = "74427e82"

# The exit code of a test that could not run.
SKIPPED = 77


def git(*words: str, root: str = ROOT) -> str:
    """The command's output; "" if it fails."""
    done = subprocess.run(["git", *words], cwd=root, capture_output=True, check=False)
    return os.fsdecode(done.stdout).rstrip("\n") if done.returncode == 0 else ""


def paths(*words: str, root: str = ROOT) -> set[str]:
    return set(git(words[0], "-z", *words[1:], root=root).split("\0")) - {""}


def commit_of(name: str, root: str = ROOT) -> str:
    return git("rev-parse", "--quiet", "--verify", f"{name}^{{commit}}", root=root)


def day_before(root: str) -> str:
    """The newest commit that is a day older than HEAD, or the oldest one that the checkout has."""
    before = int(git("log", "-1", "--format=%ct", root=root)) - DAY_S
    return (git("rev-list", "-1", "--first-parent", f"--min-age={before}", "HEAD", root=root) or
            git("rev-list", "--first-parent", "HEAD", root=root).split()[-1])


def base(given: str | None, otherwise: str, root: str = ROOT) -> str:
    """The commit at which the change starts; "": this is not a git checkout.

    `given` is a commit or "day". `otherwise` is used on main without a remote, where there is no merge base.
    """
    if not commit_of("HEAD", root):
        return ""
    mains = ["origin/HEAD", "origin/main", *(["main"] if git("branch", "--show-current", root=root) != "main" else [])]
    bases = (git("merge-base", "HEAD", main, root=root) for main in mains)
    named = os.environ.get("CI_BASE", "")  # CI services give zeros for a new branch
    usual: str = next((found for found in bases if found), otherwise)
    name = given or (named if named.strip("0") else usual)
    commit = day_before(root) if name == "day" else commit_of(name, root)
    if not commit:
        print(f"no such commit: {name}; check {'--base' if given else 'CI_BASE'}", file=sys.stderr)
        sys.exit(2)
    return commit


def untracked(root: str = ROOT) -> set[str]:
    return paths("ls-files", "--others", "--exclude-standard", root=root)


def changed(since: str, root: str = ROOT) -> set[str]:
    """Files that differ from that commit, committed or not; removed ones too."""
    return paths("diff", "--name-only", "--no-renames", since, root=root) | untracked(root)


def moved(since: str, root: str = ROOT) -> set[str]:
    """The current names of that commit's renamed files. It follows each commit, so that later edits do not matter."""
    old = paths("ls-tree", "-r", "--name-only", since, root=root)
    renames = git("log", "-z", "--reverse", "--topo-order", "--format=", "--name-status", "--find-renames",
                  "--diff-filter=R", f"{since}..HEAD", root=root).split("\0")
    found: set[str] = set()
    for source, target in zip(renames[1::3], renames[2::3]):
        if source in old or source in found:
            found = found - {source} | {target}
    return found


def added(since: str = EXEMPT_RELEASE, root: str = ROOT) -> set[str] | None:
    """Files that are new since that commit; renamed ones are not. None: the checkout lacks the commit."""
    if not commit_of(since, root):
        return None
    new = paths("diff", "--name-only", "--find-renames", "--diff-filter=A", since, root=root) | untracked(root)
    return new - moved(since, root)
