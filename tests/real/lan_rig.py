"""Light hosts for tests: each has its own network, host name, /etc and /var/lib, but no systemd. Needs root."""

from __future__ import annotations

import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import threading
from typing import Any

import harness
from etcd_rig import is_installed
from harness import expect, wait_until

NETWORK = "10.78.0."
DISKS = ("/srv/disk1", "/srv/disk2")


class Namespace:
    def __init__(self) -> None:
        self.holder = subprocess.Popen(["unshare", "--net", "--uts", "--mount", "sh", "-c", "echo && exec cat"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        expect(self.holder.stdout is not None and self.holder.stdout.readline(), "the namespaces are created")

    def words(self, line: str) -> list[str]:
        path = f"{harness.BIN}:{os.environ['PATH']}"
        return ["nsenter", f"--target={self.holder.pid}", "--net", "--uts", "--mount", "env", "-i", f"PATH={path}",
                "HOME=/var/lib/home", "sh", "-c", line]

    def attempt(self, line: str, stdin: str = "") -> tuple[int, str, str]:
        code, out, err = harness.run(*self.words(line), stdin=stdin.encode())
        return code, out.decode(), err.decode()

    def run(self, line: str, stdin: str = "") -> str:
        code, out, err = self.attempt(line, stdin)
        expect(code == 0, f"{line}: exit {code}: {err}{out}")
        return out

    def json(self, line: str) -> Any:
        return json.loads(self.run(line + " --json"))

    def close(self) -> None:
        self.holder.communicate()


class Host(Namespace):
    def __init__(self, lan: Lan, name: str, number: int) -> None:
        super().__init__()
        self.lan, self.name = lan, name
        self.top = pathlib.Path(tempfile.mkdtemp(prefix=name + "-", dir=lan.top))
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        for part in ("etc", "work", "lib/home", "backups", *(disk[1:] for disk in DISKS)):
            (self.top / part).mkdir(parents=True)
        self.run(f"hostname {name} && mount -t tmpfs none /run && mount --bind {self.top}/srv /srv && "
                 f"mount -t overlay -o lowerdir=/etc,upperdir={self.top}/etc,workdir={self.top}/work none /etc && "
                 f"mount --bind {self.top}/backups /var/backups && "
                 f"mount --bind {self.top}/lib /var/lib && rm -rf /etc/dfs /etc/resolv.conf && ip link set lo up")
        lan.switch.run(f"ip link add p{self.holder.pid} master br0 up type veth peer name eth0 netns {self.holder.pid}")
        self.move(number)

    def move(self, number: int) -> None:
        self.address = f"{NETWORK}{number}"
        self.run(f"ip address flush dev eth0 && ip address add {self.address}/24 dev eth0 && ip link set eth0 up")

    def start(self, commands: list[str] | None = None) -> None:
        """By default, the servers that this host has run before."""
        for line in list(self.processes) if commands is None else commands:
            with open(self.top / (re.sub(r"\W+", "-", line) + ".log"), "ab") as log:
                self.processes[line] = subprocess.Popen(self.words("exec " + line), stderr=log)

    def kill(self, part: str = "") -> None:
        for line, process in self.processes.items():
            if part in line:
                process.kill()
                process.wait()

    def set_up(self, line: str) -> Any:
        """Runs dfs join or dfs cluster init, starts what it prints, and repeats it. Returns its first result."""
        result = self.json(line)
        self.start(result["start"])
        wait_until(lambda: not self.json(line)["start"], 20, f"the servers of {self.name} run")
        expect(self.json(line)["working"], f"{self.name} works")
        return result

    def files(self) -> dict[pathlib.Path, bytes | None]:
        return {path: path.read_bytes() if path.is_file() else None for part in ("etc/dfs", "lib", "srv")
                for path in (self.top / part).rglob("*")}

    def refuses(self, line: str, reason: str) -> None:
        """Nothing changes on a host whose servers are not running."""
        is_quiet = all(process.poll() is not None for process in self.processes.values())
        before = self.files() if is_quiet else None
        code, _, err = self.attempt(line)
        expect(code != 0 and reason in err, f"{line}: expected {reason!r}, got exit {code}: {err}")
        expect(before is None or before == self.files(), f"{line} changed files")

    def take_disk(self, other: Host, disk: str) -> None:
        (self.top / disk[1:]).rmdir()
        (other.top / disk[1:]).rename(self.top / disk[1:])

    def logs(self) -> str:
        return "".join(f"--- {self.name} {log.name}\n{log.read_text()[-2500:]}" for log in self.top.glob("*.log"))

    def close(self) -> None:
        self.kill()
        super().close()


class Lan:
    def __enter__(self) -> Lan:
        if os.geteuid() != 0 or not shutil.which("ip") or harness.run("unshare", "--net", "--mount", "true")[0] != 0:
            raise harness.Skipped("needs root, ip, and network namespaces")
        if not is_installed():
            raise harness.Skipped("etcd is not installed")
        self.top = pathlib.Path(tempfile.mkdtemp(prefix="dfs-lan-"))
        self.switch = Namespace()
        self.switch.run("ip link add br0 up type bridge")
        self.hosts: list[Host] = []
        self.made: dict[str, Any] = {}
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        for host in self.hosts:
            print(host.logs() if kind else "", end="")
            host.close()
        self.switch.close()
        shutil.rmtree(self.top, ignore_errors=True)

    def add(self, name: str, number: int) -> Host:
        self.hosts.append(Host(self, name, number))
        self.publish_names()
        return self.hosts[-1]

    def publish_names(self, follows: bool = True) -> None:
        """As on Debian, each host's own name is a loopback address."""
        for host in self.hosts:
            others = {other.name: other.address for other in self.hosts if follows and other.name != host.name}
            lines = "".join(f"{address} {name}\n" for name, address in others.items())
            host.run("rm /etc/hosts; cat >/etc/hosts", f"127.0.0.1 localhost\n127.0.1.1 {host.name}\n{lines}")

    def create(self, first: Host, options: str = "") -> str:
        """Returns the line for the other hosts."""
        disks = f"--disk {DISKS[0]} --disk {DISKS[1]}"
        self.made = first.set_up(f"dfs cluster init {disks} --start {options}")
        return str(self.made["join"])

    def log_in(self, client: Host, via: Host) -> None:
        line = f"dfs login admin --cluster {via.address} --fingerprint {self.made['fingerprint']}"
        wait_until(lambda: client.attempt(line, self.made["password"])[0] == 0, 20, "a client logs in")

    def three_hosts(self) -> tuple[Host, Host, Host, Host]:
        h1, h2, h3, client = (self.add(name, number) for number, name in enumerate(("h1", "h2", "h3", "client"), 1))
        line = self.create(h1)
        h2.set_up(line)
        h3.set_up(line)
        self.log_in(client, h1)
        return h1, h2, h3, client


def wait_until_well(host: Host, control_hosts: int = 3) -> None:
    def is_well() -> bool:
        code, out, _ = host.attempt("dfs status --json")
        return code == 0 and len(json.loads(out)["metadata"]) >= control_hosts

    try:
        wait_until(is_well, 20, "the cluster is well")
    except harness.Failed:
        print(host.attempt("dfs status; dfs host list; dfs control list"))
        raise


class Writer:
    """Stores files until it is left, and then expects that no write has failed, and that each file is intact."""

    def __init__(self, client: Host, directory: str) -> None:
        self.client, self.directory = client, shlex.quote(directory)
        self.count = 0
        self.errors: list[str] = []
        self.stops = threading.Event()
        self.thread = threading.Thread(target=self.write)

    def write(self) -> None:
        while not self.stops.wait(0.5):
            code, _, err = self.client.attempt(f"echo {self.count} | dfs put - {self.directory}/{self.count}")
            self.errors += [err] if code != 0 else []
            self.count += 1

    def __enter__(self) -> Writer:
        self.thread.start()
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self.stops.set()
        self.thread.join()
        if kind is None:
            expect(not self.errors, f"writes failed: {self.errors}")
            self.check()

    def check(self) -> None:
        found = self.client.run(f"rm -rf ~/back && dfs get -r {self.directory} ~/back >/dev/null && cat ~/back/*")
        expect(self.count > 0 and sorted(map(int, found.split())) == list(range(self.count)), "all files are intact")
