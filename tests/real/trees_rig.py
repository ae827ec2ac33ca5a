"""Shared by the tests of the commands that copy trees: small trees, their comparison, and interruptions."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import stat
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import harness
from file_types import pages
from harness import Cluster, Failed, Skipped, expect, wait_until
from mirror import to
from mount_acls import ACCESS, DEFAULT, encode
from mount_rig import write
from recursive import PATIENT
from stepping_rig import run_in_steps

LARGE = 300_000  # a mirror may transfer smaller files again, instead of looking for their content
PRIVATE = encode("u::7,u:5001:7,g::0,m::7,o::0")
DOOMED = b"the blocks of this file will be lost"


# Clusters -------------------------------------------------------------------------------------------------------------

@contextlib.contextmanager
def site(data: int = 1, folder: str = harness.BIN, config: tuple[str, ...] = ()) -> Iterator[Cluster]:
    with Cluster(data=data, config=[*PATIENT, "replication=1", *config], folder=folder) as cluster:
        yield cluster


def run_cases(*cases: Callable[..., None], sites: int = 1) -> None:
    """The cases share clusters. Each is called with them, and with its own name, to use as its directory."""
    failures = []
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(site()) for _ in range(sites)]
        for case in cases:
            try:
                case(*clusters, case.__name__)
            except Failed as error:
                failures.append(f"\n    {case.__name__}: {error}")
        expect(not failures, "".join(failures))


def need_root() -> None:
    if os.geteuid() != 0:
        raise Skipped("this needs root")


def same(found: object, wanted: object, what: str) -> None:
    if isinstance(found, dict) and isinstance(wanted, dict):
        found, wanted = ({key: value for key, value in one.items() if key not in other or other[key] != value}
                         for one, other in ((found, wanted), (wanted, found)))
    expect(found == wanted, f"{what}: {found!r:.800} instead of {wanted!r:.800}")


def ends(cluster: Cluster, code: int, *words: object, says: tuple[str, ...] = (), **options: Any) -> list[Any]:
    """The JSON lines of a command that must have this exit code, and all of `says` in its standard error."""
    got, out, err = cluster.dfs(*words, "--json", **options)
    expect(got == code and all(text.encode() in err for text in says),
           f"dfs {' '.join(map(str, words))}: expected exit {code} with {says}, got {got}: {out!r:.800} {err!r:.2000}")
    return [json.loads(line) for line in out.splitlines()]


def changes(events: list[Any]) -> list[str]:
    return [f"{event['change']} {event['path']}" for event in events if "change" in event]


def counts(event: dict[str, int]) -> tuple[int, ...]:
    return tuple(event[key] for key in ("added", "modified", "removed", "transferred"))


def snapshots(cluster: Cluster, directory: str) -> dict[str, Any]:
    return {row["name"]: row for row in cluster.json("snapshot", "list", directory)["snapshots"]}


def lose_doomed_blocks(cluster: Cluster, path: str) -> None:
    """Returns when the metadata server knows that the file at this path is among the lost ones."""
    cluster.stop("d1")
    for replica in cluster.replicas():
        if DOOMED in replica.read():
            replica.destroy()
    cluster.up()
    wait_until(lambda: path.encode() in cluster.dfs("fsck")[1], 10, f"dfs fsck lists {path}")


# Trees ----------------------------------------------------------------------------------------------------------------

def make(top: str, files: dict[str, bytes]) -> str:
    for name, content in files.items():
        os.makedirs(os.path.dirname(f"{top}/{name}"), exist_ok=True)
        write(f"{top}/{name}", content)
    return top


def make_share(top: str) -> str:
    """A private tree with ACLs and links. Its entries are older than the default ACLs, and have not inherited them."""
    make(top, {"team/large": os.urandom(LARGE), "team/linked": b"one inode", "team/sub/plain": b"plain", "z": b"z"})
    os.mkdir(f"{top}/empty")
    os.link(f"{top}/team/linked", f"{top}/second-name")
    os.symlink("team/large", f"{top}/symlink")
    try:
        os.setxattr(f"{top}/team/large", "user.tag", b"1")
        os.setxattr(f"{top}/team/large", ACCESS, PRIVATE)
        for directory, name in itertools.product((top, f"{top}/team"), (ACCESS, DEFAULT)):
            os.setxattr(directory, name, PRIVATE)
    except OSError as error:
        raise Skipped(f"this needs ACLs and user attributes in the temporary directory: {error}") from error
    return top


def store(cluster: Cluster, directory: str, files: dict[str, bytes], snapshot: str | None = None) -> None:
    for name, content in files.items():
        cluster.good("put", "-", f"{directory}/{name}", stdin=content)
    if snapshot:
        cluster.good("snapshot", "create", directory, snapshot)


def download(cluster: Cluster, directory: str) -> str:
    top = tempfile.mkdtemp(dir=cluster.top)
    cluster.good("get", "-r", "--archive", directory, top)
    return top


def expect_files(cluster: Cluster, directory: str, files: dict[str, bytes]) -> None:
    same(harness.tree(download(cluster, directory)), files, directory)


def describe(top: str) -> dict[tuple[str, str], object]:
    """All that a copy must keep of each entry, and of the top directory."""
    found: dict[tuple[str, str], object] = {}
    first_names: dict[int, str] = {}
    for path in [Path(top), *sorted(Path(top).rglob("*"))]:
        info, name = path.lstat(), str(path.relative_to(top))
        found |= {(name, "mode"): oct(info.st_mode), (name, "owner"): (info.st_uid, info.st_gid),
                  (name, "time"): info.st_mtime_ns, (name, "inode"): first_names.setdefault(info.st_ino, name)}
        if stat.S_ISLNK(info.st_mode):
            found[name, "target"] = os.readlink(path)
        else:
            found |= {(name, key): os.getxattr(path, key) for key in os.listxattr(path)}
        if stat.S_ISREG(info.st_mode):
            found[name, "content"] = (info.st_size, hash(tuple(pages(path).items())))
    return found


def expect_copy(copy: str, original: str) -> None:
    same(describe(copy), describe(original), copy)


@contextlib.contextmanager
def unchanged(cluster: Cluster, directory: str) -> Iterator[None]:
    """No entry is changed or rewritten, and no snapshot or hold is added or removed."""
    def state() -> dict[str, object]:
        paths = {str(path) for entry in cluster.json("ls", "-r", f"{directory}/")
                 for path in (Path(entry["path"]), *Path(entry["path"]).parents) if path.is_relative_to(directory)}
        entries = cluster.good("stat", directory, *sorted(paths), "--json").splitlines()
        return {f"line {number}": line for number, line in enumerate(entries)} | {
            name: (row["tick"], row["holds"]) for name, row in snapshots(cluster, directory).items()}

    before = state()
    yield
    same(state(), before, f"{directory} has changed")


@contextlib.contextmanager
def locally_unchanged(top: str) -> Iterator[None]:
    def state() -> dict[str, object]:
        return {str(path): (path.lstat().st_ino, path.lstat().st_ctime_ns)
                for path in [Path(top), *Path(top).rglob("*")]}

    before = state()
    yield
    same(state(), before, f"{top} has changed")


# Mirrors --------------------------------------------------------------------------------------------------------------

class Mirror:
    """A mirror of a directory, in the `other` cluster or on the local disk."""

    def __init__(self, source: Cluster, directory: str, other: Cluster | None = None) -> None:
        self.source, self.directory, self.other = source, directory, other
        self.path = f"mirrors/{directory}" if other else source.file(f"{directory.replace('/', '-')}-mirror")
        self.tree = f"{self.path}/tree"

    def words(self) -> tuple[str, ...]:
        return ("mirror", self.directory, *(to(self.other, self.path) if self.other else (self.path, "--local")))

    def run(self, *words: str, code: int = 0, **options: Any) -> list[Any]:
        return ends(self.source, code, *self.words(), *words, **options)

    def sent(self, *words: str, **options: Any) -> int:
        """Runs it, and returns the bytes that it has transferred."""
        copies = [event for event in self.run(*words, **options) if "copied" in event]
        expect(copies, f"nothing was copied to {self.path}")
        return sum(event["transferred"] for event in copies)

    def copies(self) -> set[str]:
        names = snapshots(self.other, self.tree) if self.other else os.listdir(self.path)
        return {name for name in names if not name.startswith(".")}

    def copy(self, name: str) -> str:
        """A local directory with that copy."""
        return download(self.other, f"{self.tree}/.snapshots/{name}") if self.other else f"{self.path}/{name}"


def both_mirrors(source: Cluster, other: Cluster, directory: str) -> tuple[Mirror, Mirror]:
    return Mirror(source, directory), Mirror(source, directory, other)


# Interruptions --------------------------------------------------------------------------------------------------------

class Kill(Exception):
    pass


def kill_when(cluster: Cluster, words: tuple[str, ...], is_due: Callable[[], object],
              folder: str = harness.BIN) -> None:
    """Sends SIGKILL to the command at the first of its requests at which the condition holds."""
    def on_step() -> None:
        if is_due():
            raise Kill

    with contextlib.suppress(Kill):
        outcome = run_in_steps(cluster, words, on_step, folder)
        raise Failed(f"dfs {' '.join(words)} has ended before it could be killed: {outcome}")


def exists(cluster: Cluster, path: str) -> bool:
    return bool(cluster.dfs("stat", path)[0] == 0)


def outlast_snapshot(cluster: Cluster, directory: str, prepare: Callable[[str], tuple[str, ...]]) -> None:
    """`prepare` takes the snapshot "short" with the given --keep, and returns a command that reads it. The command is
    delayed until the snapshot has expired, and must succeed. A busy machine gets further tries with more time."""
    held = []

    def on_step() -> None:
        if not held and snapshots(cluster, directory).get("short", {}).get("holds"):
            held.append(True)
            wait_until(lambda: snapshots(cluster, directory)["short"]["expired"], 30, "the held snapshot expires")

    for keep in ("2s", "10s", "100s"):
        code, _, err = run_in_steps(cluster, prepare(keep), on_step)
        if held or code == 0:
            break
    expect(held and code == 0, f"the snapshot was {'' if held else 'not '}held; exit {code}: {err}")
    wait_until(lambda: "short" not in snapshots(cluster, directory), 10, "the released snapshot is deleted")
