"""The systems that are compared. Each lives in a directory of its own and keeps three copies of each file.

All are used through their mounts, as programs would; dfs also by its command line.
"""

import concurrent.futures
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Callable

HOST = "10.77.0.1"  # exists only in the private network; MooseFS and GlusterFS refuse the addresses of loopback
COPIES = 3
START_S = 120


class Failed(Exception):
    """A system did not do what it was asked for."""


def run(*command: str | pathlib.Path) -> str:
    """What the command printed. That goes through a file, because a daemon that the command starts would keep a pipe open."""
    words = [str(part) for part in command]
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        code = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=output, stderr=output, check=False).returncode
        output.seek(0)
        text = output.read()
    if code != 0:
        raise Failed(f"{' '.join(words)}: exit code {code}: {text.strip()[-500:]}")
    return text


def wait_until(condition: Callable[[], bool], what: str) -> None:
    until = time.monotonic() + START_S
    while not condition():
        if time.monotonic() > until:
            raise Failed(f"not within {START_S} s: {what}")
        time.sleep(0.1)


class System:
    """Files go in and out by folders: `source` holds the files, `name` is what they are stored under."""

    name = ""
    packages: tuple[str, ...] = ()
    stores_small_files = True
    repairs = False  # it can be started with `has_spare`

    def __init__(self, top: pathlib.Path) -> None:
        self.top = top
        self.has_spare = False  # one server more than copies, and the settings with which it repairs soonest

    @property
    def servers(self) -> range:
        return range(1, COPIES + self.has_spare + 1)

    @classmethod
    def missing(cls) -> list[str]:
        """Packages that are not installed."""
        return [package for package in cls.packages if not pathlib.Path("/usr/share/doc", package).exists()]

    def start(self) -> None:
        raise NotImplementedError

    def write(self, source: pathlib.Path, name: str, sync: bool) -> None:
        raise NotImplementedError

    def read(self, source: pathlib.Path, name: str) -> None:
        """Reads all files back and throws their bytes away."""
        raise NotImplementedError

    def forget(self) -> None:
        """Empties the client's cache, but not those of the servers."""

    def before_syncs(self) -> None:
        """All writes that follow are synced."""

    def load(self, *words: str | pathlib.Path) -> None:
        run(self.top.parent / "load", *words)

    def pid_of(self, server: int) -> int:
        raise NotImplementedError

    def blocks_of(self, server: int) -> list[pathlib.Path]:
        """The files of a server that have data, without those that it is still writing."""
        raise NotImplementedError

    def lose_server(self) -> None:
        """Stops a server without closing its connections, and waits until each of the others has all blocks."""
        def stored(server: int) -> set[tuple[str, int]]:
            return {(file.name, file.stat().st_size) for file in self.blocks_of(server)}

        wanted = set().union(*map(stored, self.servers))
        os.kill(self.pid_of(self.servers[0]), signal.SIGSTOP)
        wait_until(lambda: all(stored(server) >= wanted for server in self.servers[1:]), f"{self.name} has made all copies again")


class Disk(System):
    """No system, but three copies that are written to the same disk at the same time."""

    name = "disk"
    stores_small_files = False

    def start(self) -> None:
        pass

    def write(self, source: pathlib.Path, name: str, sync: bool) -> None:
        def copy(number: int) -> None:
            (self.top / f"{name}.{number}").mkdir()
            self.load("write", source, self.top / f"{name}.{number}", *(["sync"] if sync else []))

        with concurrent.futures.ThreadPoolExecutor(COPIES) as pool:
            list(pool.map(copy, range(COPIES)))

    def read(self, source: pathlib.Path, name: str) -> None:
        self.load("read", self.top / f"{name}.0")


class Limit(System):
    """No system, but the least that a system with three copies must do."""

    transport = "plain"

    def start(self) -> None:
        (self.top / "blocks").mkdir()

    def call(self, what: str, source: pathlib.Path, *more: str) -> None:
        size = sum(file.stat().st_size for file in source.iterdir())
        run(self.top.parent / "limit", what, self.top / "blocks", str(size >> 20), self.transport, *more)

    def write(self, source: pathlib.Path, name: str, sync: bool) -> None:
        self.call("put", source, *(["sync"] if sync else []))

    def read(self, source: pathlib.Path, name: str) -> None:
        self.call("get", source)


class LimitPlain(Limit):
    name = "limit, plain"
    stores_small_files = False


class LimitTls(Limit):
    name = "limit, TLS"
    transport = "tls"
    stores_small_files = False


class Dfs(System):
    """By its command line."""

    name = "dfs"
    repairs = True

    def __init__(self, top: pathlib.Path, programs: pathlib.Path, name: str, transport: str = "tls") -> None:
        super().__init__(top)
        self.name = name
        self.dfs = programs / "dfs"
        self.transport = transport

    def start(self) -> None:
        settings = ["--config", f"data_transport={self.transport}", *(["--config", "repair_grace=0s"] if self.has_spare else [])]
        run(self.dfs, "local", "up", "--data", str(len(self.servers)), "--dir", self.top / "cluster", *settings)
        os.environ["DFS_PROFILE"] = str(self.top / "cluster" / "profile.json")

    def pid_of(self, server: int) -> int:
        return int((self.top / "cluster" / f"d{server}.pid").read_text().split()[0])

    def blocks_of(self, server: int) -> list[pathlib.Path]:
        return [file for file in (self.top / "cluster" / f"d{server}").glob("*-*-*-*-*-*-*") if ".tmp-" not in file.name]

    def write(self, source: pathlib.Path, name: str, sync: bool) -> None:
        run(self.dfs, "put", "-r", "--durability", "sync" if sync else "async", source, name)

    def read(self, source: pathlib.Path, name: str) -> None:
        files = os.listdir(source)
        if len(files) == 1:
            subprocess.run([self.dfs, "get", f"{name}/{files[0]}", "-"], stdout=subprocess.DEVNULL, check=True)
        else:
            run(self.dfs, "get", "-r", name, self.top / "out")  # the command line reads many files only into a folder


class Mounted(System):
    """A system that is used through a mount."""

    @property
    def mount(self) -> pathlib.Path:
        return self.top / "mount"

    def attach(self) -> None:
        """Mounts it at `mount`."""
        raise NotImplementedError

    def attached(self) -> bool:
        try:
            self.attach()
        except Failed:
            return False
        return os.path.ismount(self.mount)

    def forget(self) -> None:
        wait_until(lambda: subprocess.run(["umount", self.mount], stderr=subprocess.DEVNULL, check=False).returncode == 0, f"{self.mount} is unmounted")
        wait_until(self.attached, f"{self.mount} is mounted")

    def write(self, source: pathlib.Path, name: str, sync: bool) -> None:
        (self.mount / name).mkdir()
        self.load("write", source, self.mount / name, *(["sync"] if sync else []))

    def read(self, source: pathlib.Path, name: str) -> None:
        self.load("read", self.mount / name)


class DfsMounted(Mounted):
    """The same cluster as that of `Dfs`, by its mount."""

    def __init__(self, top: pathlib.Path, programs: pathlib.Path, name: str, transport: str = "tls") -> None:
        super().__init__(top)
        self.name = name
        self.cluster = Dfs(top, programs, name, transport)
        self.durability = "async"

    def start(self) -> None:
        self.mount.mkdir()
        self.cluster.start()
        wait_until(self.attached, "dfs is mounted")

    def attach(self) -> None:
        run(self.cluster.dfs, "mount", "--durability", self.durability, self.mount)

    def before_syncs(self) -> None:
        self.durability = "sync"  # the default of dfs
        self.forget()


class MooseFs(Mounted):
    name = "MooseFS"
    packages = ("moosefs-master", "moosefs-chunkserver", "moosefs-client", "moosefs-cli")
    repairs = True
    QUICKEST = {"MATOCS_TIMEOUT": "10", "REPLICATIONS_DELAY_INIT": "0", "CHUNKS_LOOP_MIN_TIME": "60", "CHUNKS_WRITE_REP_LIMIT": "100,100,100,100",
                "CHUNKS_READ_REP_LIMIT": "100,100,100,100"}

    def configure(self, program: str, number: int, settings: dict[str, str | pathlib.Path]) -> None:
        folder = self.top / f"{program}{number}"
        folder.mkdir(exist_ok=True)
        settings = {"WORKING_USER": "root", "WORKING_GROUP": "root", "DATA_PATH": folder, **settings}
        file = self.top / f"{program}{number}.cfg"
        file.write_text("".join(f"{key} = {value}\n" for key, value in settings.items()))
        run(program, "-c", file, "start")

    def start(self) -> None:
        self.mount.mkdir()
        (self.top / "mfsmaster0").mkdir()
        shutil.copy("/var/lib/mfs/metadata.mfs.empty", self.top / "mfsmaster0/metadata.mfs")
        (self.top / "exports").write_text("* / rw,alldirs,admin,maproot=0:0\n")
        (self.top / "topology").touch()
        self.configure("mfsmaster", 0, {"EXPORTS_FILENAME": self.top / "exports", "TOPOLOGY_FILENAME": self.top / "topology",
                                        **{f"{peer}_LISTEN_HOST": HOST for peer in ("MATOML", "MATOCS", "MATOCL")}, **(self.QUICKEST if self.has_spare else {})})
        for number in self.servers:
            (self.top / f"disk{number}").mkdir()
            (self.top / f"disks{number}").write_text(f"{self.top}/disk{number}\n")
            self.configure("mfschunkserver", number, {"HDD_CONF_FILENAME": self.top / f"disks{number}", "MASTER_HOST": HOST, "BIND_HOST": HOST,
                                                      "CSSERV_LISTEN_HOST": HOST, "CSSERV_LISTEN_PORT": str(9500 + number)})
        wait_until(self.attached, "MooseFS is mounted")
        run("mfssetgoal", "-r", str(COPIES), self.mount)
        wait_until(self.makes_all_copies, "a new file of MooseFS has three copies")

    def attach(self) -> None:
        run("mfsmount", "-H", HOST, self.mount)

    def pid_of(self, server: int) -> int:
        said = run("mfschunkserver", "-c", self.top / f"mfschunkserver{server}.cfg", "test")
        return int(said.split()[-1])  # "mfschunkserver pid: 17"

    def blocks_of(self, server: int) -> list[pathlib.Path]:
        """A chunk has the version 0 while it is copied. The small ones are those of `makes_all_copies`."""
        chunks = (self.top / f"disk{server}").glob("*/chunk_*.mfs")
        return [file for file in chunks if not file.name.endswith("_00000000.mfs") and file.stat().st_size > 1 << 20]

    def makes_all_copies(self) -> bool:
        file = self.mount / f"ready{time.monotonic_ns()}"
        try:
            file.write_text("ready\n")
        except OSError:
            return False  # no server has joined yet
        made = run("mfscheckfile", file)
        file.unlink()
        return f"with {COPIES} copies" in made


class GlusterFs(Mounted):
    name = "GlusterFS"
    packages = ("glusterfs-server", "glusterfs-client")

    def gluster(self, *command: str | pathlib.Path) -> str:
        return run("gluster", "--mode=script", f"--glusterd-sock={self.top}/socket", *command)

    def answers(self) -> bool:
        try:
            self.gluster("volume", "list")
        except Failed:
            return False
        return True

    def start(self) -> None:
        self.mount.mkdir()
        options = {"working-directory": self.top / "work", "run-directory": self.top / "run", "glusterd-sockfile": self.top / "socket",
                   "transport-type": "socket", "transport.socket.listen-port": 24007, "transport.socket.bind-address": HOST, "max-port": 60999}
        lines = "".join(f"    option {key} {value}\n" for key, value in options.items())
        (self.top / "glusterd.vol").write_text(f"volume management\n    type mgmt/glusterd\n{lines}end-volume\n")
        for folder in ("work", "run"):
            (self.top / folder).mkdir()
        run("glusterd", "-f", self.top / "glusterd.vol", "-p", self.top / "glusterd.pid", "-l", self.top / "glusterd.log")
        wait_until(self.answers, "glusterd answers")
        bricks = [self.top / f"brick{number}" for number in range(COPIES)]
        self.gluster("volume", "create", "bench", "replica", str(COPIES), *(f"{HOST}:{brick}" for brick in bricks), "force")
        self.gluster("volume", "start", "bench")
        wait_until(self.attached, "GlusterFS is mounted")
        wait_until(lambda: self.makes_all_copies(bricks), "all bricks of GlusterFS take files")

    def attach(self) -> None:
        run("glusterfs", f"--volfile-server={HOST}", "--volfile-id=bench", f"--log-file={self.top}/mount.log", self.mount)

    def makes_all_copies(self, bricks: list[pathlib.Path]) -> bool:
        name = f"ready{time.monotonic_ns()}"
        try:
            (self.mount / name).write_text("ready\n")
        except OSError:
            return False
        made = all((brick / name).exists() for brick in bricks)
        (self.mount / name).unlink()
        return made
