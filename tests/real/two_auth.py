#!/usr/bin/env python3
"""Two auth servers: logins, their renewal and new data servers go on while the first one is away, and the second one can take its place."""

from __future__ import annotations

import json
import signal
import sys

import harness
from harness import expect, program, run, wait_until
from setup import Site

COVERS = ["apps/cli/setup/cmd_another.c", "apps/dfs_auth.c"]
TIER = "gate"


class Pair(Site):
    """A cluster with a second auth server, whose configuration folder is `second`."""

    def __init__(self) -> None:
        super().__init__()
        self.second = f"127.0.0.1:{self.port + 20}"
        self.both = f"{self.address},{self.second}"
        self.metadata = f"127.0.0.1:{self.port + 1}"

    def __enter__(self) -> Pair:
        return self

    def set_up(self) -> None:
        """The steps of docs/external-etcd.md."""
        self.init()
        self.change("first", "meta", auth=self.both)
        self.start_first_host()
        self.dfs("cluster", "auth", self.second, "--address", self.address, "--config-dir", self.path("first"), "--out", self.path("second"))
        self.change("second", "auth", http="off", data_dir=self.path("data", "auth2"), control=self.path("data", "auth2.control"))  # the same host
        self.start("auth2", "auth", self.path("second", "auth.json"))
        wait_until(lambda: b"in sync with the primary" in self.log("auth2"), 5, "the second server has a copy")

    def write(self, folder: str, name: str, **keys: str) -> None:
        with open(self.path(folder, f"{name}.json"), "w", encoding="utf-8") as file:
            json.dump(keys, file)

    def change(self, folder: str, name: str, **keys: str) -> None:
        with open(self.path(folder, f"{name}.json"), encoding="utf-8") as file:
            old = json.load(file)
        self.write(folder, name, **{**old, **keys})

    def auth(self, folder: str, *words: str, code: int = 0, says: str = "") -> None:
        got, _, err = run(program("dfs-auth"), *words, "--config", self.path(folder, "auth.json"))
        expect(got == code and says in err.decode(), f"dfs-auth {' '.join(words)}: exit {got}, expected {code} with \"{says}\": {err.decode()}")

    def add(self, folder: str, user: str, code: int = 0, says: str = "") -> None:
        self.auth(folder, "user", "add", user, "--password-file", self.path("password"), code=code, says=says)

    def log_in(self, user: str, code: int = 0, says: str = "") -> None:
        self.dfs("login", user, "--auth", self.both, "--metadata", self.metadata, "--ca", self.path("first", "ca.pem"), "--password-file",
                 self.path("password"), code=code, says=says)


def test_the_first_is_away_and_comes_back() -> None:
    with Pair() as site:
        site.set_up()
        site.log_in("admin")
        kept = json.loads(site.dfs("whoami", "--json"))
        site.stop("auth", signal.SIGKILL)

        site.change("", "profile", token="")
        expect(json.loads(site.dfs("ls", "--json")) == [], "the login that was kept is renewed")
        site.log_in("admin")
        wait_until(lambda: b"FIRST_AUTH_AWAY" in run(program("dfs"), "status", "--json", env={"DFS_PROFILE": site.path("profile.json")})[1], 20,
                   "dfs status says that the first one is away")
        wait_until(lambda: b"logins stop in" in run(program("dfs"), "status", env={"DFS_PROFILE": site.path("profile.json")})[1], 20,
                   "dfs status shows the deadline")
        site.dfs("node", "join", site.both, "--metadata", site.metadata, "--token", site.made["token"], "--disk", site.path("disk1"), "--config-dir",
                 site.path("host1"), "--port", site.port + 50)
        before = harness.digest(site.path("host1", "disk1.pem"))
        site.dfs("ca", "renew", site.path("host1", "disk1.json"))
        expect(harness.digest(site.path("host1", "disk1.pem")) != before, "it has a new certificate")
        site.add("second", "ann", code=3, says=f"DENIED: this auth server is a secondary of {site.address}")

        site.start("auth", "auth", site.path("first", "auth.json"))
        site.change("", "profile", token="")
        wait_until(lambda: run(program("dfs"), "ls", env={"DFS_PROFILE": site.path("profile.json")})[0] == 0, 5, "the first one takes what the second one gave")
        expect(json.loads(site.dfs("whoami", "--json"))["user"] == kept["user"], "the same account")
        site.add("first", "ann")


def test_the_second_is_away() -> None:
    def alarms() -> list[str]:
        out = run(program("dfs"), "status", "--json", env={"DFS_PROFILE": site.path("profile.json")})[1]
        return [f"{check['name']} {check['text']}" for check in json.loads(out)["checks"] if "AUTH" in check["name"]] if out else ["no answer"]

    with Pair() as site:
        site.set_up()
        site.log_in("admin")
        wait_until(lambda: not alarms(), 10, "both answer")
        site.stop("auth2", signal.SIGKILL)
        wait_until(lambda: any(f"SECOND_AUTH_AWAY auth server {site.second}: Connection refused" in alarm for alarm in alarms()), 10, "dfs status names the second one")


def test_the_second_takes_the_place_of_the_first() -> None:
    with Pair() as site:
        site.set_up()
        site.auth("second", "promote", code=3, says="stop the primary")
        site.stop("auth", signal.SIGKILL)
        wait_until(lambda: run(program("dfs-auth"), "promote", "--config", site.path("second", "auth.json"))[0] == 0, 5, "the second one is made the first")
        site.add("second", "ann")
        site.log_in("ann")
        site.dfs("cluster", "auth", site.address, "--address", site.second, "--config-dir", site.path("second"),
                 "--out", site.path("third"))

        site.start("auth", "auth", site.path("first", "auth.json"))
        wait_until(lambda: site.processes["auth"].poll() is not None, 5, "the old one ends")
        expect(b"SUPERSEDED" in site.log("auth"), "and says why")
        site.add("first", "bob", code=3, says="promoted to primary")
        site.change("first", "auth", follow=site.second)
        site.start("auth", "auth", site.path("first", "auth.json"))
        wait_until(lambda: b"in sync with the primary" in site.log("auth"), 5, "it follows the new one")
        site.stop("auth2", signal.SIGKILL)
        site.log_in("ann")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
