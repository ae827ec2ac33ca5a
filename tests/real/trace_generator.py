"""Draws a trace of system calls from a seed. It looks at the reference, so that most calls succeed."""

from __future__ import annotations

import random

from trace_host import FALLOCATE_MODES, WHOLE_FILE, XATTR_FLAGS, Call
from trace_reference import LOCKS, READS, Reference

# The cluster's block_max.
BLOCK = 100_000
PAGE = 4096

FILES = ("a", "b", "c", "d/a", "d/b", "e/a")
DIRECTORIES = ("d", "e", "d/e")
BURST_START = 16

# Names for calls relative to a directory handle, and targets of symbolic links. None leads out of the trace.
NAMES = ("a", "b", "d", "e")

# The owner keeps all rights, so that root and other users get the same results.
MODES = ("700", "744", "755", "777")

# Some traces use these names instead. U+10FFFF is how the cluster stores the byte FF.
SPELLINGS = ({}, {}, {"b": "b\n", "e": "\t\udcc3"}, {"b": "\udcff", "c": "\U0010ffff", "d": "\x01" * 60})

XATTRS = ("user.a", "user.ab", "user.=;\udcff")
TIMES_NS = (0, 0, 1, -1, -10 ** 9, -1_500_000_000, -2_000_000_000_123_456_789, 86_400 * 10 ** 9)

HANDLES_PER_HOST = 5

WEIGHTS = {"open": 14, "close": 4, "pread": 12, "pwrite": 12, "append": 8, "ftruncate": 3, "truncate": 2, "fsync": 1,
           "fstat": 4, "fchmod": 1, "cat": 6, "stat": 4, "lstat": 2, "chmod": 2, "rename": 6, "unlink": 3, "mkdir": 3,
           "rmdir": 2, "symlink": 1, "readlink": 1, "listdir": 3, "flock": 5, "setlk": 5, "ofd_setlk": 3, "getlk": 2,
           "dfs put": 2, "dfs mv": 1, "dfs trash empty": 1, "link": 6, "exchange": 3, "mkfifo": 0.5, "bind": 0.5,
           "utime": 3, "setxattr": 3, "getxattr": 2, "removexattr": 1, "xattrs": 2, "fallocate": 6, "sparse_read": 6,
           "scatter": 1}


class Generator:
    def __init__(self, seed: int, reference: Reference) -> None:
        self.random = random.Random(seed)
        self.reference = reference
        self.hosts = self.random.choice((1, 2, 2, 3, 3))  # only a host that works alone keeps its leases
        self.serial = 0
        # Each trace stresses some calls and names, which reaches states that an even mix rarely does.
        self.weights = [weight * self.random.choice((0.2, 1, 1, 3)) for weight in WEIGHTS.values()]
        self.file_weights = [self.random.choice((1, 1, 8)) for _ in FILES]
        self.spelling = str.maketrans(self.random.choice(SPELLINGS))
        self.lasting = self.random.choice((0, 1, 3))  # so many of each host's first handles are never closed

    def spelled(self, call: Call) -> Call:
        return {key: value.translate(self.spelling) if key in ("path", "to", "target") else value
                for key, value in call.items()}

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def next_serial(self) -> int:
        self.serial += 1
        return self.serial

    def file(self) -> str:
        if self.chance(0.06):
            return self.random.choice(DIRECTORIES)
        return self.random.choices(FILES, self.file_weights)[0]

    def directory(self) -> str:
        return self.random.choice(FILES if self.chance(0.06) else DIRECTORIES)

    def existing_file(self) -> str:
        paths = [self.file() for _ in range(3)]
        return next((path for path in paths if self.reference.kind(path.translate(self.spelling))), paths[0])

    def missing_file(self) -> str:
        paths = self.random.sample(FILES, 3)
        return next((path for path in paths if not self.reference.kind(path.translate(self.spelling))), paths[0])

    def offset(self) -> int:
        if self.chance(0.3):
            return self.random.randrange(self.random.choice((20, 3 * PAGE, 3 * BLOCK, 12 * BLOCK)))
        return max(0, self.random.choice((0, 0, 0, PAGE, 2 * PAGE, BLOCK, 2 * BLOCK)) + self.random.randint(-1, 1))

    def size(self) -> int:
        if self.chance(0.6):
            return self.random.randint(1, 40)
        return self.random.choice((PAGE, PAGE, 2 * PAGE, 16 * PAGE, BLOCK, 2 * BLOCK)) + self.random.randint(-1, 1)

    def flags(self) -> str:
        chances = {"CREAT": 0.6, "EXCL": 0.12, "TRUNC": 0.15, "APPEND": 0.3, "SYNC": 0.1, "DSYNC": 0.1,
                   "NOFOLLOW": 0.05}
        access = self.random.choice(("RDONLY", "WRONLY", "RDWR", "RDWR"))
        return "|".join([access, *(flag for flag, probability in chances.items() if self.chance(probability))])

    def place(self, path: str) -> Call:
        """A host and this path, or sometimes a name in a directory that a host has open."""
        directories = [number for number, handle in self.reference.handles.items() if handle.is_directory]
        if directories and self.chance(0.2):
            at = self.random.choice(directories)
            return {"host": self.reference.handles[at].host, "at": at, "path": self.random.choice(NAMES)}
        return {"path": path}

    def closable(self, host: int) -> list[int]:
        return [number for number, handle in self.reference.handles.items() if handle.host == host][self.lasting:]

    def commit(self) -> str:
        return "later" if self.chance(0.5) else self.random.choice(("fsync", "fsync", "fdatasync", "close"))

    def open(self, host: int) -> list[Call]:
        if self.chance(0.08):
            call = {"host": host, "call": "open", "path": self.directory(), "flags": "RDONLY|DIRECTORY"}
        else:
            call = {"host": host, "call": "open", **self.place(self.file()), "flags": self.flags(),
                    "commit": self.commit()}
        own = self.closable(call["host"])
        closed = [self.random.choice(own)] if self.lasting + len(own) >= HANDLES_PER_HOST else []
        return [{**call, "handle": self.next_serial()},
                *({"host": call["host"], "call": "close", "handle": number} for number in closed)]

    def lock(self, name: str, types: tuple[str, ...]) -> Call:
        call = {"call": name, "type": self.random.choice(types)}
        if name != "flock":  # size 0 reaches to the end of the file
            call.update(offset=self.random.choice((0, 0, 1, 2, 5, 1 << 30)), size=self.random.choice((0, 0, 1, 2, 5)))
        return call

    def handle_arguments(self, name: str) -> Call:
        commit = self.commit()
        if name == "pread":
            if self.chance(0.6):
                return {"offset": 0, "size": WHOLE_FILE}
            return {"offset": self.offset(), "size": self.size()}
        if name == "pwrite":
            return {"offset": self.offset(), "size": self.size(), "tag": self.next_serial(), "commit": commit}
        if name == "scatter":
            return {"offset": self.offset(), "size": self.random.choice((BLOCK // 2, 2 * BLOCK)),
                    "writes": self.random.choice((10, 40, 250)), "tag": self.next_serial(), "commit": commit}
        if name == "fallocate":
            return {"mode": self.random.choice(list(FALLOCATE_MODES)), "offset": self.offset(), "size": self.size(),
                    "commit": commit}
        if name == "sparse_read":
            return {"offset": 0 if self.chance(0.6) else self.offset()}
        if name == "append":
            return {"size": self.size(), "tag": self.next_serial(), "commit": commit}
        if name == "ftruncate":
            return {"size": self.offset(), "commit": commit}
        if name == "fchmod":
            return {"mode": self.random.choice(MODES)}
        if name in (*LOCKS, "getlk"):
            return self.lock(name, ("shared", "exclusive") if name == "getlk" else ("shared", "exclusive", "unlock"))
        return {}

    def suits(self, name: str, flags: list[str]) -> bool:
        if name in ("pread", "sparse_read"):
            return "WRONLY" not in flags
        if name in ("pwrite", "scatter", "append"):
            return "RDONLY" not in flags and ("APPEND" in flags) == (name == "append")
        return name not in ("ftruncate", "fallocate") or "RDONLY" not in flags

    def on_handle(self, name: str) -> list[Call]:
        handles = self.reference.handles
        numbers = [number for number, handle in handles.items() if self.suits(name, handle.flags)]
        if name == "close":
            numbers = [number for number in numbers if number in self.closable(handles[number].host)]
        if not numbers:
            return []
        number = self.random.choice(numbers)
        target = {"host": handles[number].host, "handle": number}
        call = {**target, "call": name, **self.handle_arguments(name)}
        is_late = name in READS and handles[number].is_stale  # such a read can take a second to be right
        if self.reference.admits(call) and (not is_late or self.chance(0.5)):
            return [call]
        if name == "fstat" and self.chance(0.5):
            return [{**target, "call": "identify"}]
        # A lock brings the handle up to date.
        types = ("exclusive",) if "WRONLY" in handles[number].flags else ("shared",)
        lock = {**target, **self.lock(self.random.choice(LOCKS), types)}
        return [lock, call, *([{**lock, "type": "unlock"}] if self.chance(0.7) else [])]

    def two_paths(self) -> Call:
        if self.chance(0.25):
            return {"path": self.directory(), "to": self.directory()}
        return {"path": self.existing_file(), "to": self.file()}

    def xattr(self) -> Call:
        return {"path": self.existing_file(), "name": self.random.choice(XATTRS)}

    def draw_queued(self) -> list[Call]:
        """Calls of the first host that write-behind can delay."""
        path = self.missing_file()
        create = {"call": "create", "path": path, "size": self.size(), "tag": self.next_serial()}
        untar = [create, {"call": "utime", "path": path, "ns": self.random.choice(TIMES_NS)}]
        rsync = [*untar, {"call": "rename", "path": path, "to": self.missing_file()}]
        renew = [{"call": "unlink", "path": "e/a"}, {"call": "rmdir", "path": "e"}, {"call": "mkdir", "path": "e"}]
        remove = [{"call": "unlink", "path": self.existing_file()}]
        return [{"host": 0, **call} for call in self.random.choice(([create], untar, rsync, renew, remove, remove))]

    def draw(self) -> list[Call]:
        name = self.random.choices(list(WEIGHTS), self.weights)[0]
        host = self.random.randrange(self.hosts)
        on_paths = {
            "truncate": lambda: {"path": self.existing_file(), "size": self.offset()},
            "cat": lambda: {"path": self.existing_file()},
            "stat": lambda: self.place(self.file()),
            "lstat": lambda: self.place(self.random.choice(FILES + DIRECTORIES)),
            "chmod": lambda: {"path": self.random.choice(FILES + DIRECTORIES), "mode": self.random.choice(MODES)},
            "rename": self.two_paths,
            "exchange": lambda: {**self.two_paths(), **({"to": self.existing_file()} if self.chance(0.7) else {})},
            "link": lambda: {"path": self.existing_file(), "to": self.missing_file()},
            "mkfifo": lambda: self.place(self.file()),
            "bind": lambda: {"path": self.file()},
            "utime": lambda: {"path": self.existing_file(), "ns": self.random.choice(TIMES_NS)},
            "setxattr": lambda: {**self.xattr(), "size": self.random.choice((0, 1, 300)), "tag": self.next_serial(),
                                 "if": self.random.choice(("any", *XATTR_FLAGS))},
            "getxattr": self.xattr,
            "removexattr": self.xattr,
            "xattrs": lambda: {"path": self.existing_file()},
            "unlink": lambda: self.place(self.existing_file()),
            "mkdir": lambda: self.place(self.directory()),
            "rmdir": lambda: self.place(self.directory()),
            "symlink": lambda: {**self.place(self.file()), "target": self.random.choice(NAMES)},
            "readlink": lambda: {"path": self.existing_file()},
            "listdir": lambda: {"path": self.random.choice((".", *DIRECTORIES))},
        }
        commands = {
            "dfs put": lambda: {"path": self.file(), "size": self.offset(), "tag": self.next_serial()},
            "dfs mv": self.two_paths,
            "dfs trash empty": dict,
        }
        if name in on_paths:
            call = {"host": host, "call": name, **on_paths[name]()}
            # No lease is recalled from the host that makes a change, so it must update its own cache.
            checked = [call["path"], call["to"]] if "to" in call and self.chance(0.5) else []
            return [call, *({"host": host, "call": "lstat", "path": path} for path in checked)]
        if name in commands:
            return [{"call": name, **commands[name]()}]
        return self.open(host) if name == "open" else self.on_handle(name)


def generate(seed: int, reference: Reference, count: int) -> None:
    """Runs at least `count` calls on the reference."""
    generator = Generator(seed, reference)
    write_behind = reference.mode.write_behind
    for path in DIRECTORIES[:2]:
        reference.run(generator.spelled({"host": 0, "call": "mkdir", "path": path}))
    for _ in range(BURST_START // 2 if write_behind else 0):  # only a burst is queued
        for name in ("rmdir", "mkdir"):
            reference.run(generator.spelled({"host": 0, "call": name, "path": DIRECTORIES[1]}))
    count += BURST_START if write_behind else 0
    # A recall stops write-behind in that directory for seconds, so the first host begins alone.
    alone = generator.random.randrange(count // 2, count) if write_behind else 0
    while len(reference.steps) < count:
        for call in generator.draw_queued() if write_behind and generator.chance(0.3) else generator.draw():
            if call.get("host") == 0 or len(reference.steps) >= alone:
                reference.run(generator.spelled(call))
