"""The systems that are compared. Each lives in a directory of its own and keeps three copies of each file."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
from typing import Callable, Iterator

HOST = "10.77.0.1"  # exists only in the private network; MooseFS and GlusterFS refuse the addresses of loopback
COPIES = 3
START_S = 55


class Failed(Exception):
    """A system did not do what it was asked for."""


def run(*command: str | pathlib.Path) -> str:
    """Returns the output. It goes through a file, because a daemon would keep a pipe open."""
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


def unmount(mount: pathlib.Path) -> None:
    wait_until(lambda: subprocess.call(["umount", mount], stderr=subprocess.DEVNULL) == 0, "it is unmounted")


def sync_directory(path: pathlib.Path) -> None:
    folder = os.open(path, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


class System:
    name = ""
    program = ""  # without it, the system is skipped
    packages: tuple[str, ...] = ()
    promise = ""
    syncs = False  # at fsync
    address = HOST
    servers = range(1, COPIES + 1)

    def __init__(self, top: pathlib.Path) -> None:
        self.top = top
        self.mount = top / "mount"
        self.client: tuple[str, ...] = ()  # runs a command on the far side of the delay

    def start(self) -> None:
        raise NotImplementedError

    def attach(self, mount: pathlib.Path) -> None:
        raise NotImplementedError

    def settle(self) -> None:
        """Waits until the servers have what the mount has acknowledged."""

    def attached(self, mount: pathlib.Path | None = None) -> bool:
        try:
            self.attach(mount or self.mount)
        except Failed:
            return False
        return os.path.ismount(mount or self.mount)

    def remount(self) -> None:
        """Empties the client's cache, but not those of the servers."""
        unmount(self.mount)
        wait_until(self.attached, "it is mounted")
        time.sleep(0.2)  # the old mount process must not work into the next measurement

    @contextlib.contextmanager
    def other_mounts(self, count: int) -> Iterator[list[pathlib.Path]]:
        mounts = [self.top / f"mount{number}" for number in range(count)]
        with contextlib.ExitStack() as stack:
            for mount in mounts:
                mount.mkdir(exist_ok=True)
                wait_until(lambda: self.attached(mount), "another mount is ready")
                stack.callback(unmount, mount)
            yield mounts


class Dfs(System):
    name = "dfs"
    program = "mount.dfs"
    promise = "has the default settings: it syncs at every close, and encrypts with TLS"
    address = "127.0.0.1"
    transport = "tls"
    metadata_servers = 1
    settings: tuple[str, ...] = ()
    options: tuple[str, ...] = ()

    def start(self) -> None:
        run("dfs", "local", "up", "--data", str(COPIES), "--dir", self.top / "cluster", *self.settings,
            "--metadata", str(self.metadata_servers), "--config", f"data_transport={self.transport}")
        os.environ["DFS_PROFILE"] = str(self.top / "cluster" / "profile.json")
        wait_until(self.attached, "dfs is mounted")

    def attach(self, mount: pathlib.Path) -> None:
        run(*self.client, "dfs", "mount", "--cache", self.top / "cache", *self.options, mount)


class DfsTuned(Dfs):
    name = "dfs tuned"
    promise = "is sealed, async and write-behind: it syncs at fsync, and encrypts on the client"
    transport = "sealed"
    options = ("--durability", "async", "--write-behind")

    def settle(self) -> None:
        sync_directory(self.mount)


class DfsFailover(Dfs):
    name = "dfs failover"
    program = "etcd"
    promise = "is the same with three metadata servers"
    metadata_servers = 3

    def start(self) -> None:
        super().start()
        wait_until(lambda: b"(in sync)" in subprocess.run(["dfs", "status"], capture_output=True).stdout,
                   "the journal is streamed")


class DfsFailoverBehind(DfsFailover):
    name = "dfs failover write-behind"
    promise = "is the same with write-behind: in bursts, it syncs at fsync"
    options = ("--write-behind",)

    def settle(self) -> None:
        sync_directory(self.mount)


class DfsBaseline(Dfs):
    name = "dfs baseline"
    promise = "is another build, with the same settings"
    settings = ("--recommended",)  # which are not the defaults of release 0.6

    def start(self) -> None:
        os.environ["PATH"] = f"{os.environ['DFS_BASELINE']}:{os.environ['PATH']}"
        super().start()


class MooseFs(System):
    name = "MooseFS"
    packages = ("moosefs-master", "moosefs-chunkserver", "moosefs-client", "moosefs-cli")
    program = "mfsmaster"
    promise = "never syncs, not even for fsync, and does not encrypt"

    def configure(self, program: str, number: int, settings: dict[str, str | pathlib.Path]) -> None:
        folder = self.top / f"{program}{number}"
        folder.mkdir(exist_ok=True)
        settings = {"WORKING_USER": "root", "WORKING_GROUP": "root", "DATA_PATH": folder,
                    "NICE_LEVEL": "0", "DISABLE_OOM_KILLER": "0", **settings}  # no other system runs at nice -19
        file = self.top / f"{program}{number}.cfg"
        file.write_text("".join(f"{key} = {value}\n" for key, value in settings.items()))
        run(program, "-c", file, "start")

    def start(self) -> None:
        (self.top / "mfsmaster0").mkdir()
        shutil.copy("/var/lib/mfs/metadata.mfs.empty", self.top / "mfsmaster0/metadata.mfs")
        (self.top / "exports").write_text("* / rw,alldirs,admin,maproot=0:0\n")
        (self.top / "topology").touch()
        self.configure("mfsmaster", 0, {"EXPORTS_FILENAME": self.top / "exports",
                                        "TOPOLOGY_FILENAME": self.top / "topology",
                                        **{f"{peer}_LISTEN_HOST": HOST for peer in ("MATOML", "MATOCS", "MATOCL")}})
        for number in self.servers:
            (self.top / f"disk{number}").mkdir()
            (self.top / f"disks{number}").write_text(f"{self.top}/disk{number}\n")
            self.configure("mfschunkserver", number, {
                "HDD_CONF_FILENAME": self.top / f"disks{number}", "MASTER_HOST": HOST, "BIND_HOST": HOST,
                "CSSERV_LISTEN_HOST": HOST, "CSSERV_LISTEN_PORT": str(9500 + number)})
        wait_until(self.attached, "MooseFS is mounted")
        run(*self.client, "mfssetgoal", "-r", str(COPIES), self.mount)
        wait_until(self.makes_all_copies, "a new file of MooseFS has three copies")

    def attach(self, mount: pathlib.Path) -> None:
        run(*self.client, "mfsmount", "-H", HOST, "-o", "mfsnice=0", mount)

    def makes_all_copies(self) -> bool:
        file = self.mount / f"ready{time.monotonic_ns()}"
        try:
            file.write_text("ready\n")
        except OSError:
            return False  # no server has joined yet
        made = run(*self.client, "mfscheckfile", file)
        file.unlink()
        return f"with {COPIES} copies" in made


class GlusterFs(System):
    name = "GlusterFS"
    packages = ("glusterfs-server", "glusterfs-client")
    program = "glusterd"
    promise = "syncs at fsync, and does not encrypt"
    syncs = True

    def gluster(self, *command: str | pathlib.Path) -> str:
        return run("gluster", "--mode=script", f"--glusterd-sock={self.top}/socket", *command)

    def answers(self) -> bool:
        try:
            self.gluster("volume", "list")
        except Failed:
            return False
        return True

    def start(self) -> None:
        for folder in ("/var/log/glusterfs", "/var/lib/glusterd", "/run"):  # it writes there whatever it is told
            if os.path.isdir(folder):
                run("mount", "-t", "tmpfs", "tmpfs", folder)
        options = {"working-directory": self.top / "work", "run-directory": self.top / "run",
                   "glusterd-sockfile": self.top / "socket", "transport-type": "socket",
                   "transport.socket.listen-port": 24007, "transport.socket.bind-address": HOST, "max-port": 60999}
        lines = "".join(f"    option {key} {value}\n" for key, value in options.items())
        (self.top / "glusterd.vol").write_text(f"volume management\n    type mgmt/glusterd\n{lines}end-volume\n")
        for folder in ("work", "run"):
            (self.top / folder).mkdir()
        run("glusterd", "-f", self.top / "glusterd.vol", "-p", self.top / "glusterd.pid",
            "-l", self.top / "glusterd.log")
        wait_until(self.answers, "glusterd answers")
        bricks = [self.top / f"brick{number}" for number in range(COPIES)]
        self.gluster("volume", "create", "bench", "replica", str(COPIES),
                     *(f"{HOST}:{brick}" for brick in bricks), "force")
        self.gluster("volume", "start", "bench")
        wait_until(self.attached, "GlusterFS is mounted")
        wait_until(lambda: self.makes_all_copies(bricks), "all bricks of GlusterFS take files")

    def attach(self, mount: pathlib.Path) -> None:
        run(*self.client, "glusterfs", f"--volfile-server={HOST}", "--volfile-id=bench",
            f"--log-file={self.top}/mount.log", mount)

    def makes_all_copies(self, bricks: list[pathlib.Path]) -> bool:
        name = f"ready{time.monotonic_ns()}"
        try:
            (self.mount / name).write_text("ready\n")
        except OSError:
            return False
        made = all((brick / name).exists() for brick in bricks)
        (self.mount / name).unlink()
        return made


class SeaweedFs(System):
    name = "SeaweedFS"
    program = "weed"
    promise = "never syncs, not even for fsync, does not encrypt, and compresses text"

    def spawn(self, command: str, *options: str) -> subprocess.Popen[bytes]:
        with open(self.top / "log", "a") as log:
            return subprocess.Popen([*(self.client if command == "mount" else ()), "weed", "-logtostderr=true", command,
                                     *options], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.top)

    def serve(self, command: str, port: int, folder_option: str, *options: str) -> None:
        (self.top / f"{command}{port}").mkdir()
        self.spawn(command, f"-ip={HOST}", f"-ip.bind={HOST}", f"-port={port}", f"{folder_option}={command}{port}",
                   *options)
        wait_until(lambda: f"{HOST}:{port + 10000} " in run("ss", "-Hltn"), f"the {command} of SeaweedFS listens")

    def start(self) -> None:
        self.serve("master", 9333, "-mdir", "-peers=none", f"-defaultReplication=00{COPIES - 1}", "-telemetry=false")
        for number in self.servers:
            self.serve("volume", 8080 + number, "-dir", "-max=32", f"-master={HOST}:9333")
        self.serve("filer", 8888, "-defaultStoreDir", f"-master={HOST}:9333", f"-localSocket={self.top}/filer.socket")
        wait_until(self.attached, "SeaweedFS is mounted")
        # While it creates its first volumes, large files fail.
        wait_until(lambda: self.makes_all_copies() and self.makes_all_copies(), "SeaweedFS makes three replicas")

    def attach(self, mount: pathlib.Path) -> None:
        cache = tempfile.mkdtemp(dir=self.top)  # it outlives the mount, so only a new one is cold
        process = self.spawn("mount", f"-filer={HOST}:8888", f"-dir={mount}", f"-cacheDir={cache}",
                             f"-localSocket={cache}/socket")
        wait_until(lambda: process.poll() is not None or os.path.ismount(mount), "weed mount has started")

    def makes_all_copies(self) -> bool:
        content = os.urandom(8 << 20)
        try:
            (self.mount / f"ready{time.monotonic_ns()}").write_bytes(content)
        except OSError:
            return False
        return sum(content[:64] in file.read_bytes() for file in self.top.glob("volume*/*.dat")) >= COPIES


ALL = {system.name: system for system in (Dfs, DfsFailover, DfsFailoverBehind, DfsTuned, DfsBaseline,
                                          MooseFs, GlusterFs, SeaweedFs)}
