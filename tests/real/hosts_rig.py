"""Hosts for tests: each is a fresh Debian with the packages of dfs, an address and a process table of its own. Needs root.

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

# Takes the place of systemd, which cannot run here: starts what ExecStart says, as the user of the unit, and waits until the daemon says READY=1 (Type=notify).
SYSTEMCTL = r"""#!/bin/sh
start() { # LOG COMMAND PIDFILE
    perl -MSocket -e '
        my ($log, $command, $pidfile) = @ARGV;
        my $path = "/run/notify-$$";
        my $socket;
        socket($socket, AF_UNIX, SOCK_DGRAM, 0) && bind($socket, pack_sockaddr_un($path)) && chmod(0777, $path) or die "$path: $!";
        if (!fork) {
            open my $pid, ">", $pidfile; print $pid $$; close $pid;
            $ENV{NOTIFY_SOCKET} = $path;
            open STDIN, "<", "/dev/null"; open STDOUT, ">>", $log; open STDERR, ">&", \*STDOUT;
            exec "setsid", "setpriv", "--reuid", "dfs", "--regid", "dfs", "--init-groups", "sh", "-c", "exec $command";
        }
        $SIG{CHLD} = sub { unlink $path; die "$command: ended before it was ready; see $log
" };
        my $news = "";
        recv($socket, $news, 4096, 0) until $news =~ /^READY=1/m;
        unlink $path;' "$@"
}
verb=$1; shift; [ "$1" = --now ] && shift
runs() { [ -n "$pid" ] && [ "$(readlink /proc/$pid/ns/net)" = "$(readlink /proc/$$/ns/net)" ]; }
for unit; do
    file=/usr/lib/systemd/system/$(echo "$unit" | sed 's/@.*/@/').service
    command=$(sed -n 's/^ExecStart=//p' "$file" | sed "s/%i/${unit#*@}/")
    pid=$(cat "/run/$unit.pid" 2>/dev/null)
    case $verb in
    enable|start)
        "$0" start $(sed -n 's/^Wants=.* \(dfs-.*\)\.service/\1/p' "$file") || exit 1
        runs || start "/var/log/$unit.log" "$command" "/run/$unit.pid" || exit 1 ;;
    reload) runs && kill -HUP "$pid" ;;
    stop) runs && kill "$pid"; while runs; do sleep 0.1; done ;;
    esac
done
"""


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
        sh("mount", "-t", "proc", "proc", os.path.join(self.root, "proc"))
        sh("mount", "--bind", "/dev", os.path.join(self.root, "dev"))
        with open(os.path.join(self.root, "etc/hostname"), "w", encoding="utf-8") as file:
            file.write(name + "\n")
        self.connect(f"10.77.0.{number}")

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
        return sh("ip", "netns", "exec", self.space, "unshare", "--uts", "sh", "-c", 'hostname "$1"; exec chroot "$2" sh -c "$3"', "sh", self.name, self.root, command,
                  code=code, stdin=stdin)

    def log(self, unit: str) -> str:
        with open(os.path.join(self.root, "var/log", unit + ".log"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def pids(self) -> list[int]:
        listed = subprocess.run(["ip", "netns", "pids", self.space], capture_output=True, text=True, check=False)
        return sorted(map(int, listed.stdout.split()))

    def signal(self, number: int) -> bool:
        """Signals each process of this host. Returns whether there was one."""
        pids = self.pids()
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
        return bool(pids)

    def kill(self) -> None:
        """Repeats, because a shell may start something while the others are killed."""
        wait_until(lambda: not self.signal(signal.SIGKILL), 10, f"the processes of {self.name} end")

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

    def __init__(self, packages: str, with_etcd: bool = False) -> None:
        """`with_etcd`: the hosts also get etcd and the mount."""
        self.with_etcd = with_etcd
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
        """A Debian with nothing but apt, and in it the packages, by the command of the page."""
        debs = sorted(glob.glob(os.path.join(self.packages, "dfs-server_*.deb")) + glob.glob(os.path.join(self.packages, "dfs-client_*.deb")))
        expect(len(debs) == 2, f"{self.packages} has the packages dfs-server and dfs-client")
        command = next(line for host, line in page_commands() if host == "every")
        if self.with_etcd:
            debs += glob.glob(os.path.join(self.packages, "dfs-mount_*.deb"))
            command += " ./dfs-mount_*.deb etcd-server"
        copies = [f"--customize-hook=copy-in {deb} /root" for deb in debs]
        sh("mmdebstrap", "--quiet", "--variant=apt", "--include=procps", *copies,
           f"--customize-hook=chroot \"$1\" sh -c 'cd /root && DEBIAN_FRONTEND=noninteractive {command} -y'", RELEASE, self.system)
        with open(os.path.join(self.system, "usr/local/bin/systemctl"), "w", encoding="utf-8") as file:
            file.write(SYSTEMCTL)
        os.chmod(os.path.join(self.system, "usr/local/bin/systemctl"), 0o755)

    def __exit__(self, *_: object) -> None:
        for host in self.hosts.values():
            host.close()
        subprocess.run(["ip", "netns", "delete", self.switch], stderr=subprocess.DEVNULL, check=False)
        shutil.rmtree(self.top, ignore_errors=True)

    def __getitem__(self, name: str) -> Host:
        if name not in self.hosts:
            self.hosts[name] = Host(self, name, len(self.hosts) + 1)
            self.name_all()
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
    """The setup commands in docs/deploy.md, each with the host that runs it: every, first, data or client."""
    host = ""
    for line in page_lines("deploy.md", "Set up a cluster"):
        found = re.match(r"# on (?:the |each |a )?(every|first|data|client)", line)
        if found:
            host = found[1]
        elif host:
            yield host, line
