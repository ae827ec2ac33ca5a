"""Hosts for tests: each is a fresh Debian with the packages of dfs, booted with systemd in a container. Needs root.

All hosts share one installed system, over which each has a layer of its own. They are connected by a switch that nothing else is connected to.
"""

from __future__ import annotations

import contextlib
import glob
import os
import platform
import re
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator

from harness import COMMAND_S, Failed, expect, wait_until

RELEASE = platform.freedesktop_os_release().get("VERSION_CODENAME")  # the packages need the libraries of this one

# Work that a host would start by itself, and the service of the etcd package, which dfs does not use.
MASKED = ("apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "console-getty.service", "etcd.service")
CGROUPS = ("/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified", "/sys/fs/cgroup")  # a hybrid system has the first two


def sh(*words: object, code: int = 0, stdin: str = "") -> str:
    done = subprocess.run([str(word) for word in words], input=stdin, capture_output=True, text=True, timeout=COMMAND_S, check=False)
    if done.returncode != code:
        raise Failed(f"{' '.join(map(str, words))}: exit {done.returncode}: {done.stderr[-2000:]}{done.stdout[-500:]}")
    return done.stdout


class Host:
    def __init__(self, site: Site, name: str, number: int) -> None:
        self.site, self.name, self.number = site, name, number
        self.space = f"{site.tag}{number}"
        self.root = os.path.join(site.top, name)
        layers = {part: os.path.join(site.top, f"{name}.{part}") for part in ("upper", "work")}
        for folder in (self.root, *layers.values()):
            os.mkdir(folder)
        os.chmod(layers["upper"], 0o755)
        sh("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={site.system},upperdir={layers['upper']},workdir={layers['work']}", self.root)
        for path, options in site.volumes.items():
            os.makedirs(self.root + path, exist_ok=True)
            old = os.stat(self.root + path)
            options += f",uid={old.st_uid},gid={old.st_gid},mode={old.st_mode & 0o777:o}"
            sh("mount", "-t", "tmpfs", "-o", options, "tmpfs", self.root + path)
        with open(os.path.join(self.root, "etc/hostname"), "w", encoding="utf-8") as file:
            file.write(name + "\n")
        self.connect(f"10.77.0.{number}")
        self.cgroups = [os.path.join(top, self.space) for top in CGROUPS if os.path.exists(f"{top}/cgroup.procs")]
        self.container: subprocess.Popen[bytes] | None = None
        self.init = 0  # the pid of the host's systemd, while it runs

    def boot(self) -> None:
        """Returns when the host accepts commands. Its enabled units may still be starting."""
        enter = "".join(f"mkdir -p {group} && echo $$ >{group}/cgroup.procs && " for group in self.cgroups)
        settings = {"SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1", "SYSTEMD_NSPAWN_TMPFS_TMP": "0"}
        with open(self.root + ".console", "w+", encoding="utf-8", errors="replace") as console:
            container = self.container = subprocess.Popen(
                ["sh", "-c", enter + 'exec "$@"', "sh", "systemd-nspawn", "--boot", "--directory", self.root,
                 f"--network-namespace-path=/run/netns/{self.space}", "--bind=/dev/fuse", "--register=no",
                 "--keep-unit", "--resolv-conf=off", "--timezone=off", "--link-journal=no", "--console=read-only"],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console, env=os.environ | settings)

            def has_booted() -> bool:
                if container.poll() is not None:
                    console.seek(0)
                    raise Failed(f"{self.name} does not boot: {console.read()[-2000:]}")
                self.init = int(sh("sh", "-c", f"pgrep -P {container.pid} -x systemd || echo 0"))
                return self.init != 0 and self.run("systemctl is-active basic.target || true") == "active\n"

            wait_until(has_booted, 60, f"{self.name} boots")

    def wait_until_off(self) -> None:
        if self.container:
            self.container.wait(COMMAND_S)
        self.container, self.init = None, 0
        for group in self.cgroups:
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)

    def power_off(self) -> None:
        os.kill(self.init, signal.SIGRTMIN + 4)
        self.wait_until_off()

    def kill(self) -> None:
        """A crash, except that the page cache survives. The host stays off until `boot`."""
        if self.init:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.init, signal.SIGKILL)
        elif self.container:
            self.container.kill()
        self.wait_until_off()

    def connect(self, address: str) -> None:
        """Gives the host its address, and a cable to the switch."""
        self.address = address
        sh("ip", "netns", "add", self.space)
        sh("ip", "link", "add", "eth0", "netns", self.space, "type", "veth", "peer", "name", f"port{self.number}", "netns", self.site.switch)
        sh("ip", "-n", self.site.switch, "link", "set", f"port{self.number}", "master", "switch", "up")
        sh("ip", "-n", self.space, "link", "set", "lo", "up")
        sh("ip", "-n", self.space, "link", "set", "eth0", "up")
        sh("ip", "-n", self.space, "address", "add", f"{address}/24", "dev", "eth0")

    def move(self, address: str) -> None:
        """Gives the host another address while its programs run. The others find it by its name."""
        sh("ip", "-n", self.space, "address", "flush", "dev", "eth0")
        sh("ip", "-n", self.space, "address", "add", f"{address}/24", "dev", "eth0")
        self.address = address
        self.site.name_all()

    def run(self, command: str, code: int = 0, stdin: str = "") -> str:
        """Runs a line of shell on this host, as root."""
        expect(self.init, f"{self.name} is off, and cannot run: {command}")
        return sh("nsenter", f"--target={self.init}", "--mount", "--uts", "--ipc", "--net", "--pid", "--root", "--wd",
                  "env", "-i", "PATH=/usr/sbin:/usr/bin", "HOME=/root", "sh", "-c", command, code=code, stdin=stdin)

    def log(self, unit: str) -> str:
        return self.run(f"journalctl --output=cat --unit={unit}")

    def pids(self) -> list[int]:
        """The daemons of dfs on this host, with etcd and the mount."""
        if not self.init:
            return []
        listed = sh("sh", "-c", f"pgrep -a --ns {self.init} --nslist pid '^(dfs-|etcd$|mount.dfs$)' || true")
        return sorted(int(line.split()[0]) for line in listed.splitlines()
                      if "--check-config" not in line and "<defunct>" not in line)  # restart rehearsals

    def signal(self, number: int) -> None:
        for pid in self.pids():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def plug(self, is_connected: bool) -> None:
        """The switch drops its packets silently."""
        master = ("master", "switch") if is_connected else ("nomaster",)
        sh("ip", "-n", self.site.switch, "link", "set", f"port{self.number}", *master)

    def close(self) -> None:
        self.kill()
        subprocess.run(["ip", "netns", "delete", self.space], stderr=subprocess.DEVNULL, check=False)
        subprocess.run(["umount", "--recursive", "--lazy", self.root], stderr=subprocess.DEVNULL, check=False)


class Site:
    """A switch, and hosts that are made when somebody asks for them by name."""

    def __init__(self, packages: str, with_etcd: bool = False, volumes: dict[str, str] | None = None,
                 with_s3: bool = False) -> None:
        """`with_etcd`: the hosts also get etcd and the mount. `volumes`: tmpfs options by path; they survive boots."""
        self.with_etcd, self.with_s3, self.volumes = with_etcd, with_s3, volumes or {}
        self.top = tempfile.mkdtemp(prefix="dfs-hosts-")
        os.chmod(self.top, 0o755)
        self.tag = "dfs" + self.top[-4:].replace("_", "x")
        self.system = os.path.join(self.top, "system")
        self.switch = self.tag + "sw"
        self.hosts: dict[str, Host] = {}
        self.packages = packages

    def __enter__(self) -> Site:
        try:
            self.install()
            sh("ip", "netns", "add", self.switch)
            sh("ip", "-n", self.switch, "link", "add", "switch", "type", "bridge")
            sh("ip", "-n", self.switch, "link", "set", "switch", "up")
        except BaseException:
            self.__exit__()
            raise
        return self

    def install(self) -> None:
        """A Debian with nothing but apt and systemd, and in it the packages, by the command of the page."""
        debs = sorted(glob.glob(os.path.join(self.packages, "dfs-server_*.deb")) + glob.glob(os.path.join(self.packages, "dfs-client_*.deb")))
        expect(len(debs) == 2, f"{self.packages} has the packages dfs-server and dfs-client")
        command = next(line for host, line in page_commands() if host == "every")
        if self.with_etcd:
            debs += glob.glob(os.path.join(self.packages, "dfs-mount_*.deb"))
            command += " ./dfs-mount_*.deb etcd-server"
        if self.with_s3:
            debs += glob.glob(os.path.join(self.packages, "dfs-s3_*.deb"))
            command += " ./dfs-s3_*.deb"
        copies = [f"--customize-hook=copy-in {deb} /root" for deb in debs]
        sh("mmdebstrap", "--quiet", "--variant=apt", "--include=procps,systemd,systemd-sysv,dbus", *copies,
           f"--customize-hook=chroot \"$1\" sh -c 'cd /root && DEBIAN_FRONTEND=noninteractive {command} -y'", RELEASE, self.system)
        sh("systemctl", f"--root={self.system}", "mask", *MASKED)
        sh("truncate", "--size=0", os.path.join(self.system, "etc/machine-id"))

    def __exit__(self, *_: object) -> None:
        for host in self.hosts.values():
            host.close()
        subprocess.run(["ip", "netns", "delete", self.switch], stderr=subprocess.DEVNULL, check=False)
        shutil.rmtree(self.top, ignore_errors=True)

    def __getitem__(self, name: str) -> Host:
        if name not in self.hosts:
            self.hosts[name] = Host(self, name, len(self.hosts) + 1)
            self.name_all()
            self.hosts[name].boot()
        return self.hosts[name]

    def name_all(self) -> None:
        """Every host knows the others by name."""
        for host in self.hosts.values():
            with open(os.path.join(host.root, "etc/hosts"), "w", encoding="utf-8") as file:
                file.write("127.0.0.1 localhost\n" + "".join(f"{other.address} {other.name}\n" for other in self.hosts.values()))


def page_lines(page: str, heading: str) -> list[str]:
    """The first block of shell commands under a heading of the manual."""
    top = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
    with open(os.path.join(top, "docs", page), encoding="utf-8") as file:
        text = file.read().partition(f"# {heading}\n")[2].partition("```sh\n")[2].partition("```")[0]
    expect(text, f"{page} has commands under {heading!r}")
    return list(filter(None, text.splitlines()))


def page_commands() -> Iterator[tuple[str, str]]:
    """The setup commands for single roles, each with the host that runs it: every, first, data or client."""
    host = ""
    for line in page_lines("reference/hosts.md", "Set up a cluster"):
        found = re.match(r"# on (?:the |each |a )?(every|first|data|client)", line)
        if found:
            host = found[1]
        elif host:
            yield host, line
