#!/usr/bin/env python3
"""Daemons go on when nobody reads their log, and say why they cannot do their work."""

import http.client
import json
import os
import pathlib
import resource
import signal
import socket
import subprocess
import sys
import time

import harness
from harness import EVICTS, NEVER_EVICTS, Cluster, expect, wait_until
from mount_rig import skip_without_fuse

COVERS = ["apps/dfs_*.c", "apps/common/daemon/daemon.*", "apps/common/log*", "apps/common/daemon/http.*",
          "apps/common/daemon/notify.*", "apps/common/address*", "apps/common/os/waiting.*", "net_real/names.*"]
TIER = "gate"


def start(cluster, name, *options, **streams):
    """One daemon by its own command, with standard files of our choice."""
    command = harness.program(f"dfs-{cluster.daemons()[name]['role']}")
    process = subprocess.Popen([command, "--config", cluster.path(f"{name}.json"), *options], stdin=subprocess.DEVNULL, start_new_session=True, **streams)
    cluster.children.append(process)
    with open(cluster.path(f"{name}.pid"), "w", encoding="utf-8") as file:
        file.write(f"{process.pid}\n")
    return process


def test_nobody_reads_the_log():
    """The log fills its pipe many times over. The servers serve, and end when told to."""
    with Cluster(data=1, config=(NEVER_EVICTS, "replication=1")) as cluster:
        started = []
        for name in ("d1", "meta"):
            cluster.stop(name)
            started.append(start(cluster, name, "--log-level", "debug", stdout=subprocess.DEVNULL, stderr=subprocess.PIPE))
        cluster.wait_state("d1", "ACTIVE", 20)
        cluster.good("bench", "--size", "1KB", "--files", "300")
        for process in started:
            process.send_signal(signal.SIGTERM)
            expect(process.wait(harness.COMMAND_S) == 0, "a clean stop")
            expect(len(process.stderr.read()) > 60_000, "the pipe was full")


def test_without_standard_files():
    """Started by `ssh host 'dfs-data ... <&- >&- 2>&- &'`: no socket takes the number of standard error."""
    with Cluster(data=1) as cluster:
        cluster.stop("d1")
        process = start(cluster, "d1", preexec_fn=lambda: [os.close(number) for number in (0, 1, 2)])
        cluster.wait_state("d1", "ACTIVE", 20)
        for number in range(3):
            expect(os.readlink(f"/proc/{process.pid}/fd/{number}") == "/dev/null", f"descriptor {number}")


def test_stop_with_a_hung_disk():
    """Opening a FIFO blocks like a hung disk."""
    with Cluster(data=1, config=(NEVER_EVICTS, "replication=1")) as cluster:
        cluster.stop("d1")
        marker, = pathlib.Path(cluster.path("")).rglob("marker")
        process = start(cluster, "d1", stderr=subprocess.DEVNULL)
        cluster.wait_state("d1", "ACTIVE", 20)
        os.mkfifo(cluster.path("fifo"))
        os.rename(cluster.path("fifo"), marker)
        time.sleep(8)  # the marker is read every 7 s
        process.send_signal(signal.SIGTERM)
        expect(process.wait(harness.COMMAND_S) == 0, "it stops")


def says(cluster, name, words):
    wait_until(lambda: words in cluster.log(name), 20, f"{name} says: {words}")


def test_why_a_server_cannot_join():
    """At the first try. No reason ends a data server: it joins as soon as somebody has mended it."""
    with Cluster(data=1, config=(EVICTS,), faults=True) as cluster:
        ports = {name: daemon["port"] for name, daemon in cluster.daemons().items()}
        right = f"127.0.0.1:{ports['meta']}"

        cluster.fault("d1", {"drop": {"message": "HEARTBEAT"}})
        says(cluster, "d1", f"cannot join {right}: no response to heartbeats on UDP port {ports['meta']} (1 attempt)")
        cluster.fault("d1", {"heal": {}})
        says(cluster, "d1", f"{right} is responding again")

        cluster.stop("d1")
        cluster.set("d1", "metadata", f"127.0.0.1:{ports['auth']}")
        cluster.up_without_waiting("d1")
        says(cluster, "d1", f"cannot join 127.0.0.1:{ports['auth']}: the peer's certificate has the role \"auth\", not \"meta\" (1 attempt)")

        # A part of a name has at most 63 letters, so no name server is asked.
        cluster.stop("d1")
        cluster.set("d1", "metadata", f"{'a' * 64}:7401")
        cluster.up_without_waiting("d1")
        says(cluster, "d1", f"cannot resolve the host name {'a' * 64}")

        cluster.stop("d1")
        cluster.stop("meta")
        cluster.set("d1", "metadata", right)
        cluster.up_without_waiting("d1")
        says(cluster, "d1", f"cannot join {right}: Connection refused")
        cluster.stop("auth")
        cluster.up_without_waiting("meta")
        says(cluster, "meta", f"verify tokens from the auth server at 127.0.0.1:{ports['auth']}: Connection refused")
        cluster.up_without_waiting("auth")
        cluster.wait_state("d1", "ACTIVE", 20)


def test_why_a_client_cannot_begin():
    """A wrong host is told at the first try. While a server is away, the command says so and goes on trying."""
    with Cluster(data=1) as cluster:
        with open(cluster.path("profile.json"), encoding="utf-8") as file:
            profile = json.load(file)
        ports = {name: daemon["port"] for name, daemon in cluster.daemons().items()}
        for key, other, role in (("metadata", "auth", "meta"), ("auth", "meta", "auth")):
            with open(cluster.path("wrong.json"), "w", encoding="utf-8") as file:
                json.dump({**profile, key: f"127.0.0.1:{ports[other]}", **({"token": ""} if key == "auth" else {})}, file)
            line = cluster.bad(3, "UNREACHABLE", "ls", profile=cluster.path("wrong.json"))
            expect(f"the peer's certificate has the role \"{other}\", not \"{role}\"" in line
                   and "gave up" not in line, line)

        cluster.stop("meta")
        with subprocess.Popen([harness.program("dfs"), "ls"], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")}) as command:
            line = command.stderr.readline().decode()
            expect(f"metadata server at 127.0.0.1:{ports['meta']}: Connection refused" in line and "(retrying)" in line, line)
            cluster.up_without_waiting("meta")
            expect(command.wait(harness.COMMAND_S) == 0, "it goes on when metadata is back")


def test_why_a_transfer_waits():
    """While the data servers are down, put and get say why they wait, and finish when the servers are back."""
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster:
        cluster.good("put", __file__, "stored")
        names = ("d1", "d2", "d3")
        for words in (("put", __file__, "new"), ("get", "stored", cluster.file("fetched"))):
            for name in names:
                cluster.kill(name)
            with subprocess.Popen([harness.program("dfs"), *words], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                  env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")}) as command:
                line = command.stderr.readline().decode()
                expect("data server" in line and line.endswith(" (retrying)\n"), f"{words[0]}: {line}")
                for name in names:
                    cluster.up_without_waiting(name)
                expect(command.wait(harness.COMMAND_S) == 0, f"{words[0]} finishes: {command.stderr.read()!r}")


def test_waiting_is_reported_repeatedly():
    """A server that hangs causes no error for a long time. Commands name it anyway, and repeat that while they wait."""
    with Cluster(data=1, config=(NEVER_EVICTS, "request_timeout=10m", "connect_timeout=10m")) as cluster:
        for name, role, words in (("d1", "data", ("put", __file__, "new")), ("meta", "metadata", ("ls",))):
            cluster.kill(name, signal.SIGSTOP)
            with subprocess.Popen([harness.program("dfs"), *words], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                  env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")}) as command:
                try:
                    lines = [command.stderr.readline().decode() for _ in range(2 if name == "meta" else 1)]
                finally:
                    cluster.kill(name, signal.SIGCONT)
                expect(all(line.startswith(f"dfs: {role} server at ") and line.endswith(" (retrying)\n") for line in lines), f"{lines}")
                expect(command.wait(harness.COMMAND_S) == 0, f"{words[0]} finishes: {command.stderr.read()!r}")


def test_commands_without_a_session_report_waiting():
    """They block in calls of their own, which must not be silent either."""
    skip_without_fuse()
    with Cluster(data=1, config=(NEVER_EVICTS, "request_timeout=10m", "connect_timeout=10m")) as cluster:
        os.mkdir(cluster.file("mnt"))
        commands = [("dfs-auth", "user", "list", "--config", cluster.path("auth.json")),
                    ("dfs", "cluster", "token", "--config-dir", cluster.dir),
                    ("dfs", "local", "up", "--dir", cluster.dir),
                    ("dfs", "mount", cluster.file("mnt"), "--foreground", "--cache", cluster.file("cache"))]
        for name in ("auth", "meta"):
            cluster.kill(name, signal.SIGSTOP)
        children = [subprocess.Popen([harness.program(name), *map(str, words)], stdout=subprocess.DEVNULL,
                                     env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")},
                                     stderr=subprocess.PIPE, text=True, start_new_session=True)
                    for name, *words in commands]
        try:
            for words, child in zip(commands, children):
                expect(any(": waiting for " in line and line.endswith(" (retrying)\n") for line in child.stderr),
                       f"{words} says what it waits for")
        finally:
            for child in children:
                os.killpg(child.pid, signal.SIGKILL)
                child.communicate(timeout=harness.COMMAND_S)
            for name in ("auth", "meta"):
                cluster.kill(name, signal.SIGCONT)


def test_check_config():
    """It finds what the start would find, and changes nothing."""
    with Cluster(data=1) as cluster:
        ports = {name: daemon["port"] for name, daemon in cluster.daemons().items()}

        def check(name, **changes):
            with open(cluster.path(f"{name}.json"), encoding="utf-8") as file:
                config = json.load(file)
            with open(cluster.path("check.json"), "w", encoding="utf-8") as file:
                json.dump({**config, **changes}, file)
            code, out, err = harness.run(harness.program(f"dfs-{cluster.daemons()[name]['role']}"), "--check-config", "--config", cluster.path("check.json"))
            return code, (out + err).decode()

        for name in ports:
            code, said = check(name)
            expect(code == 0 and "valid; the server is running" in said, f"{name} runs: exit {code}: {said}")
        cluster.stop("d1")
        before = sorted(os.listdir(cluster.path("d1")))
        code, said = check("d1")
        expect(code == 0 and said.endswith(" is valid\n") and said.count("\n") == 1, f"d1 may start: exit {code}: {said}")
        expect(sorted(os.listdir(cluster.path("d1"))) == before, "nothing has changed")
        for changes, expected, words in (({"listen": f"127.0.0.1:{ports['meta']}"}, 3, "another port"),
                                         ({"metadata": f"{'a' * 64}:7401"}, 2, 'key "metadata"'),
                                         ({"certificate": cluster.daemons_file("auth", "certificate")}, 2, "not a certificate for a data server"),
                                         ({"key": cluster.daemons_file("auth", "key")}, 2, "does not match the certificate"),
                                         ({"data_dir": cluster.daemons_file("auth", "data_dir")}, 3, "in use")):
            code, said = check("d1", **changes)
            expect(code == expected and words in said, f"{changes}: exit {code}: {said}")
        os.chmod(cluster.daemons_file("d1", "key"), 0o644)
        code, said = check("d1")
        expect(code == 0 and "chmod 600" in said, f"a key for everybody: exit {code}: {said}")


def fetch(port, path, method="GET"):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=harness.PATIENCE_S)
    connection.request(method, path)
    response = connection.getresponse()
    response.read()
    return response


def test_health():
    """A data server without metadata lives and is not ready. Many open files and silent clients keep no monitor out."""
    with Cluster(data=1) as cluster:
        port = cluster.daemons()["d1"]["http"]
        cluster.stop("d1")
        resource.setrlimit(resource.RLIMIT_NOFILE, (max(2000, resource.getrlimit(resource.RLIMIT_NOFILE)[0]), resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
        many = [os.open("/dev/null", os.O_RDONLY) for _ in range(1100)]
        start(cluster, "d1", pass_fds=many, stderr=subprocess.DEVNULL)
        for each in many:
            os.close(each)
        cluster.wait_state("d1", "ACTIVE", 20)
        expect(fetch(port, "/readyz").status == 200, "above 1,024 descriptors")
        refused = fetch(port, "/livez", "DELETE")
        expect(refused.status == 405 and refused.getheader("Allow") == "GET, HEAD", "a 405 says what is allowed")
        idle = [socket.create_connection(("127.0.0.1", port)) for _ in range(100)]
        cluster.kill("meta")
        wait_until(lambda: fetch(port, "/readyz").status == 503, 20, "d1 is not ready")
        expect(fetch(port, "/livez").status == 200 and fetch(port, "/healthz").status == 200, "it lives")
        for each in idle:
            each.close()


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
