#!/usr/bin/env python3
"""A cluster is set up as on real hosts: dfs cluster init, dfs node join, dfs login. Tokens and certificates that are wrong are refused."""

from __future__ import annotations

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from typing import Any

import harness
import ports
from harness import COMMAND_S, expect, program, run, wait_until

COVERS = ["apps/cli/setup/cmd_cluster.c", "apps/cli/setup/cmd_join.c", "apps/cli/setup/cmd_ca.c",
          "apps/cli/host/cmd_init.c", "apps/cli/setup/first_servers.*", "apps/cli/setup/server_files.*",
          "apps/cli/setup/join_token.*", "apps/common/setup/making.*", "apps/common/setup/service.*",
          "apps/common/auth/authority.*", "apps/common/auth/renewal.*", "apps/common/os/owner.*", "net_real/ca.*"]
TIER = "gate"


class Site:
    """The folders and processes of some hosts on this machine. Each server of the cluster has its own configuration folder, as on a host of its own."""

    def __init__(self) -> None:
        self.top = tempfile.mkdtemp(prefix="dfs-real-")
        self.port = ports.reserve().start
        self.address = f"127.0.0.1:{self.port}"
        self.made: dict[str, Any] = {}
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Site:
        return self

    def __exit__(self, *_: object) -> None:
        for name in list(self.processes):
            self.stop(name, signal.SIGKILL)
        shutil.rmtree(self.top, ignore_errors=True)

    def path(self, *names: str) -> str:
        return os.path.join(self.top, *names)

    def dfs(self, *words: object, code: int = 0, says: str = "") -> bytes:
        got, out, err = run(program("dfs"), *words, env={"DFS_PROFILE": self.path("profile.json")})
        expect(got == code and says in err.decode(), f"dfs {' '.join(map(str, words))}: exit {got}, expected {code} with \"{says}\": {err.decode()}")
        return out

    def init(self, *options: object) -> None:
        out = self.dfs("cluster", "init", "--address", self.address, "--config-dir", self.path("first"), "--data-dir", self.path("data"), "--json", *options)
        self.made = json.loads(out)
        with open(self.path("password"), "w", encoding="utf-8") as file:
            file.write(self.made["password"])

    def start(self, name: str, role: str, config: str) -> None:
        with open(self.path(f"{name}.log"), "ab") as log:
            self.processes[name] = subprocess.Popen([program(f"dfs-{role}"), "--config", config], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                    start_new_session=True)

    def stop(self, name: str, number: int = signal.SIGTERM) -> None:
        process = self.processes.pop(name)
        process.send_signal(number)
        process.wait(timeout=COMMAND_S)

    def start_first_host(self) -> None:
        for role in ("auth", "meta"):
            self.start(role, role, self.path("first", f"{role}.json"))
        for role in ("auth", "meta"):
            wait_until(lambda: self.has_started(role), 5, f"{role} starts")

    def has_started(self, name: str) -> bool:
        expect(self.processes[name].poll() is None, f"{name} exited: {self.log(name).decode()}")
        return b"started" in self.log(name)

    def log(self, name: str) -> bytes:
        with open(self.path(f"{name}.log"), "rb") as file:
            return file.read()

    def join(self, name: str, *options: object, token: str = "", code: int = 0, says: str = "") -> None:
        self.dfs("node", "join", self.address, "--token", token or self.made["token"], "--disk", self.path(name), "--config-dir", self.path("host-" + name),
                 "--port", self.port + 50 + len(self.processes), *options, code=code, says=says)

    def start_data(self, name: str) -> None:
        self.start(name, "data", self.path("host-" + name, name + ".json"))

    def login(self, code: int = 0, says: str = "", **changed: str) -> None:
        facts = {**self.made, **changed}
        self.dfs("login", facts["user"], "--cluster", self.address, "--fingerprint", facts["fingerprint"], "--password-file", self.path("password"), code=code, says=says)

    def active(self) -> int:
        return sum(node["state"] == "ACTIVE" for node in json.loads(self.dfs("node", "list", "--json")))


def test_a_cluster_by_six_commands() -> None:
    with Site() as site:
        several = f"{site.address}, 127.0.0.1:{site.port + 1}"  # the first one is auth, so it is passed over
        site.init()
        site.start_first_host()
        for name in ("disk1", "disk2", "disk3"):
            site.join(name, "--name", name, *(("--metadata", several) if name == "disk3" else ()))
            site.start_data(name)
        site.login()
        wait_until(lambda: site.active() == 3, 10, "three data servers are active")
        expect(all(json.loads(site.dfs("features", "--json"))["features"].values()), "a new cluster has all features")
        site.dfs("put", __file__, "a/file")
        expect(b"1 file, 1 block:" in site.dfs("fsck"), "fsck counts in the singular")
        site.dfs("get", "a/file", site.path("back"))
        expect(harness.digest(site.path("back")) == harness.digest(__file__), "the file comes back whole")
        site.dfs("login", "admin", "--metadata", f"{several},", "--password-file", site.path("password"), code=2, says="empty address")
        site.dfs("login", "admin", "--metadata", several, "--password-file", site.path("password"))
        site.dfs("get", "a/file", site.path("back"))

        expect(site.dfs("ca", "list").count(b"valid until 20") == 3, "the ends of certificates are listed")

        # The same commands again change nothing that exists.
        site.dfs("cluster", "init", "--config-dir", site.path("first"), "--data-dir", site.path("data"), code=2, says="already contains a cluster")
        site.join("disk1", "--name", "disk1")
        site.join("disk1", "--name", "other", code=2, says="already belongs to a data server")

        certificates = {name: harness.digest(site.path("host-" + name, name + ".pem")) for name in ("disk1", "disk2")}
        site.dfs("ca", "renew", site.path("first", "auth.json"), site.path("first", "meta.json"), site.path("host-disk1", "disk1.json"))
        expect(harness.digest(site.path("host-disk1", "disk1.pem")) != certificates["disk1"], "disk1 has a new certificate")
        expect(harness.digest(site.path("host-disk2", "disk2.pem")) == certificates["disk2"], "disk2 has its old one")
        for name in ("auth", "meta", "disk1"):
            site.stop(name)
        site.start_first_host()
        site.start_data("disk1")
        wait_until(lambda: site.active() == 3, 20, "with new certificates they find each other again")
        site.dfs("get", "a/file", site.path("back"))
        site.dfs("node", "forget", "disk2", "--revoke")
        wait_until(lambda: site.active() == 2, 10, "whose certificate is revoked is out")


def test_a_company_has_its_own_ca() -> None:
    """Its root signs a lower CA, and that one the servers."""
    with Site() as site:
        def make(name: str, *words: str) -> None:
            code, _, err = run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "9", "-subj", f"/O=Company/CN={name}",
                               "-keyout", site.path(f"{name}.key"), "-out", site.path(f"{name}.pem"), *words)
            expect(code == 0, f"openssl: {err.decode()}")

        make("root")
        make("lower", "-CA", site.path("root.pem"), "-CAkey", site.path("root.key"), "-addext", "basicConstraints=critical,CA:TRUE,pathlen:0")
        with open(site.path("both.pem"), "wb") as both:
            for name in ("lower", "root"):
                with open(site.path(f"{name}.pem"), "rb") as file:
                    both.write(file.read())
        site.init("--ca", site.path("both.pem"), "--ca-key", site.path("lower.key"))
        site.start_first_host()
        site.join("disk1")
        site.start_data("disk1")
        site.login()
        wait_until(lambda: site.active() == 1, 10, "the data server is active")
        site.dfs("ca", "renew", site.path("first", "meta.json"), site.path("host-disk1", "disk1.json"))
        site.stop("meta")
        site.start("meta", "meta", site.path("first", "meta.json"))
        wait_until(lambda: site.active() == 1, 20, "it finds metadata with its new certificate")


def test_a_login_outlasts_its_token() -> None:
    with Site() as site:
        site.init()
        site.start_first_host()
        site.login()
        profile = site.path("profile.json")
        with open(profile, encoding="utf-8") as file:
            keys = json.load(file)
        with open(profile, "w", encoding="utf-8") as file:
            json.dump({**keys, "token": "", "token_expires_s": 1}, file)  # as after a weekend
        site.dfs("ls")
        with open(profile, encoding="utf-8") as file:
            expect(json.load(file)["token"] != "", "there is a new token")
        code, _, err = run(program("dfs-auth"), "user", "logout", "admin", "--config", site.path("first", "auth.json"))
        expect(code == 0, f"user logout: {err.decode()}")
        with open(profile, "w", encoding="utf-8") as file:
            json.dump({**keys, "token": "", "token_expires_s": 1}, file)
        site.dfs("ls", code=3, says="log in again")
        site.dfs("ls", "a", code=3, says="ls a: LOGIN_FAILED: auth server")  # the path is named once
        site.dfs("ls", code=3, says="ls: LOGIN_FAILED: auth server")

        # A login in the same second as a logout can be renewed.
        for _ in range(3):
            code, _, err = run(program("dfs-auth"), "user", "logout", "admin", "--config", site.path("first/auth.json"))
            expect(code == 0, f"user logout: {err.decode()}")
            site.login()
            with open(profile, encoding="utf-8") as file:
                keys = json.load(file)
            with open(profile, "w", encoding="utf-8") as file:
                json.dump({**keys, "token": "", "token_expires_s": 1}, file)
            site.dfs("ls")


def test_relative_paths_start_at_the_working_directory() -> None:
    with Site() as site:
        def dfs(*words: str) -> str:
            return subprocess.check_output([os.path.abspath(program("dfs")), *words, "--config-dir", "first"],
                                           cwd=site.top, text=True, timeout=COMMAND_S)

        out = dfs("cluster", "init", "--address", site.address, "--data-dir", "data")
        expect("dfs-meta --config first/meta.json" in out and "dfs-control --config-dir first" in out,
               f"it shows how to start without systemd: {out}")
        site.start_first_host()
        token = dfs("cluster", "token").strip()
        dfs("node", "join", site.address, "--token", token, "--disk", "data/disk1", "--port", str(site.port + 50))
        expect(not os.path.exists(site.path("first", "data")), "no data is in the configuration directory")
        for name in ("auth", "meta", "disk1"):
            expect(os.listdir(site.path("data", name)) != [], f"data/{name} is initialized")


def test_ipv6() -> None:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError as error:
        raise harness.Skipped("this machine has no IPv6") from error
    with Site() as site:
        site.address = f"[::1]:{site.port}"
        site.init()
        site.start_first_host()
        for name in ("disk1", "disk2", "disk3"):
            site.join(name, "--name", name)
            site.start_data(name)
        site.login()
        wait_until(lambda: site.active() == 3, 10, "three data servers are active")
        site.dfs("put", __file__, "file")


def test_wrong_tokens_and_fingerprints() -> None:
    with Site() as site, Site() as other:
        site.init()
        other.init()
        site.start_first_host()
        name, secret, fingerprint = site.made["token"].split(".")
        site.join("disk1", token=f"{name}.{secret}", code=2, says="invalid join token")
        site.join("disk1", token=f"{name}.{secret[::-1]}.{fingerprint}", code=3, says="LOGIN_FAILED")
        site.join("disk1", token=other.made["token"], code=3, says="WRONG_CLUSTER")
        site.login(fingerprint=other.made["fingerprint"], code=3, says="fingerprint does not match")
        site.login(fingerprint="12ab", code=2, says="64 hexadecimal digits")
        expect(not os.path.exists(site.path("host-disk1", "disk1.json")), "nothing is configured by a token that was refused")

        # A join token opens no file, and an account admits no server.
        with open(site.path("password"), "w", encoding="utf-8") as file:
            file.write(secret)
        site.login(user=name, code=3, says="cannot be used to log in")
        site.join("disk1", token=f"admin.{site.made['password']}.{fingerprint}", code=3, says="not allowed to add data servers")

        token = site.dfs("cluster", "token", "--config-dir", site.path("first"), "--expires", "1s").decode().strip()
        time.sleep(2)
        site.join("late", token=token, code=3, says="expired or was removed")
        site.dfs("cluster", "token", "--config-dir", site.path("first"), "--expires", "soon", code=2, says="--expires")


def test_setting_up_again_after_an_interruption() -> None:
    with Site() as site:
        os.makedirs(site.path("data", "meta"))
        with open(site.path("data", "meta", "journal-0000000001"), "w", encoding="utf-8") as file:
            file.write("of another cluster")
        site.dfs("cluster", "init", "--address", site.address, "--config-dir", site.path("first"), "--data-dir", site.path("data"), code=3, says="is not empty")
        with open(site.path("data", "meta", "journal-0000000001"), encoding="utf-8") as file:
            expect(file.read() == "of another cluster", "files of others stay")
        os.unlink(site.path("data", "meta", "journal-0000000001"))

        site.init()
        with open(site.path("first", "cluster.begun"), "w", encoding="utf-8") as file:
            file.write(site.path("data"))  # as if the machine had lost power before the end
        old = site.made
        site.init()
        expect(old["fingerprint"] != site.made["fingerprint"], "it began anew")
        site.start_first_host()
        site.login()


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
