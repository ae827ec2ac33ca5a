#!/usr/bin/env python3
"""Control hosts on the loopback interface: joining, the journal's move, removal, and all that is refused."""

from __future__ import annotations

import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request
from typing import Any

import harness
import ports
from etcd_rig import is_installed
from harness import expect, program, run, wait_until

COVERS = ["apps/control/*", "apps/common/control/*", "apps/cli/setup/*control*", "apps/common/daemon/orders.*"]
TIER = "soak"


class Host:
    def __init__(self, top: pathlib.Path, name: str, folder: str = harness.BIN) -> None:
        self.folder = folder  # has the installed programs
        self.name, self.top = name, top / name
        self.etc = self.top / "etc"
        self.address = f"127.0.0.1:{ports.reserve()[10]}"
        self.layout = ("--address", self.address, "--data-dir", self.top / "var")
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.top.mkdir()

    def good(self, *words: object) -> Any:
        code, out, err = run(program("dfs", self.folder), *words, "--config-dir", self.etc, "--json")
        expect(code == 0, f"{self.name}: dfs {words}: exit {code}: {err.decode()}")
        return json.loads(out)

    def bad(self, reason: str, *words: object, env: dict[str, str] | None = None) -> None:
        before = None if self.processes else self.files()
        code, _, err = run(program("dfs"), *words, "--config-dir", self.etc, env=env)
        expect(code in (2, 3) and reason in err.decode() and harness.without_retries(err).count("\n") == 1,
               f"{self.name}: dfs {words}: expected {reason!r}, got exit {code}: {err.decode()}")
        expect(before is None or before == self.files(), f"dfs {words} changed files")

    def account(self, *words: str, password: str = "") -> tuple[int, str]:
        code, _, err = run(program("dfs-auth"), "user", *words, "--config", self.etc / "auth.json",
                           stdin=password.encode())
        return code, err.decode()

    def has_account(self, name: str) -> bool:
        return name.encode() in run(program("dfs-auth"), "user", "list", "--config", self.etc / "auth.json")[1]

    def token(self, name: str, *options: str) -> str:
        return str(self.good("control", "token", name, *options)[name])

    def join_words(self, via: Host, token: str) -> tuple[object, ...]:
        return ("control", "join", via.address, "--token", token, *self.layout)

    def join(self, via: Host, *options: str) -> Host:
        self.good(*self.join_words(via, via.token(self.name)), *options)
        self.start()
        return self

    def start(self, *roles: str, options: tuple[str, ...] = ()) -> None:
        for role in roles or ("auth", "meta", "control"):
            option, path = ("--config-dir", self.etc) if role == "control" else ("--config", self.etc / f"{role}.json")
            if path.exists():
                with open(self.top / f"{role}.log", "ab") as log:
                    self.processes[role] = subprocess.Popen(
                        [program(f"dfs-{role}", self.folder), option, path, *options], stderr=log)

    def start_auth(self) -> None:
        """Waits, because until the server has started, dfs-auth user would lock it out of its directory."""
        starts = self.log("auth").count("dfs-auth started")
        self.start("auth")
        wait_until(lambda: self.log("auth").count("dfs-auth started") > starts, 10, f"{self.name}'s auth server starts")

    def kill(self, *roles: str) -> None:
        for role in roles or list(self.processes):
            self.processes[role].kill()
            self.processes.pop(role).wait()

    def files(self) -> dict[pathlib.Path, bytes]:
        return {path: path.read_bytes() for path in self.top.rglob("*") if path.is_file()}

    def log(self, role: str) -> str:
        return (self.top / f"{role}.log").read_text()

    def config(self, role: str) -> Any:
        return json.loads((self.etc / f"{role}.json").read_text())

    def configure(self, role: str, **keys: str) -> None:
        (self.etc / f"{role}.json").write_text(json.dumps(self.config(role) | keys))

    def hosts(self) -> dict[str, Any]:
        return {host["name"]: host for host in self.good("control", "list")["hosts"]}

    def ask_etcd(self, method: str, body: Any, by: Host | None = None) -> Any:
        """Calls this host's member with the certificate of `by`. None: it refuses the connection."""
        files = (by or self).etc / "control"
        context = ssl.create_default_context(cafile=files / "etcd-ca.pem")
        context.load_cert_chain(files / "etcd.pem", files / "etcd.key")
        ip, port = self.address.split(":")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=context))
        try:
            with opener.open(f"https://{ip}:{int(port) - 2}/v3/{method}", json.dumps(body).encode(), 20) as reply:
                return json.load(reply)
        except OSError:
            return None

    def wait_for_voters(self, count: int) -> None:
        def is_ready() -> bool:
            time.sleep(0.5)
            listed = self.good("control", "list")
            return (listed["journal"] == "etcd" and any(host["metadata"] == "leader" for host in listed["hosts"])
                    and [(host["etcd"], host["state"]) for host in listed["hosts"]] == [("voter", "up")] * count)
        wait_until(is_ready, 30, f"{count} voters")


class Site:
    def __init__(self, *init_options: str, folder: str = harness.BIN) -> None:
        self.init_options, self.folder = init_options, folder

    def __enter__(self) -> Site:
        self.top = pathlib.Path(tempfile.mkdtemp(prefix="dfs-control-"))
        self.top.chmod(0o755)
        self.all: list[Host] = []
        self.first = self.host("h1")
        self.made = self.first.good("cluster", "init", *self.init_options, *self.first.layout)
        self.first.configure("meta", name="h1")
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        agents = [host.processes["control"] for host in self.all if "control" in host.processes]
        for agent in agents:
            agent.terminate()
        codes = [agent.wait() for agent in agents]
        for host in self.all:
            host.kill()
        for log in sorted(self.top.glob("*/*.log")) if kind is not None or any(codes) else []:
            print(f"--- {log}\n{log.read_text()[-1500:]}")
        shutil.rmtree(self.top, ignore_errors=True)
        expect(kind is not None or not any(codes), f"the agents exit with {codes}")

    def host(self, name: str) -> Host:
        self.all.append(Host(self.top, name, self.folder))
        return self.all[-1]

    def client(self, *words: str) -> str:
        code, out, err = run(program("dfs", self.folder), *words, "--profile", self.top / "profile.json",
                             stdin=self.made["password"].encode())
        expect(code == 0, f"dfs {words}: exit {code}: {err.decode()}")
        return str(out.decode())

    def count_standbys(self) -> int:
        return len(re.findall(" (standby|in sync|spare)  ", self.client("control", "list")))

    def start(self) -> Host:
        self.first.start()
        wait_until(lambda: harness.http_status(self.first.config("auth")["http"], "/readyz") == 200, 10, "auth serves")
        self.client("login", "admin", "--cluster", self.first.address, "--fingerprint", self.made["fingerprint"])
        self.client("mkdir", "before")
        return self.first


@harness.tier("gate")
def test_refusals() -> None:
    with Site() as site:
        h1, h2, h3, foreign = site.start(), site.host("h2"), site.host("h3"), site.host("foreign")
        h1.bad("etcd is not installed", "control", "token", "h2", env={"PATH": str(site.top)})
        h1.bad("invalid host name", "control", "token", "a,b")
        h1.bad("listed twice", "control", "token", "a", "a")
        h1.bad("1s to 24h", "control", "token", "a", "--expires", "25h")
        h1.bad("does not apply", "control", "list", "--witness")
        h2.bad("as root on a control host", "control", "token", "h3")
        expect(h1.hosts() == {} and not (h1.etc / "control").exists(), "the agent is idle")

        expired, token = h1.token("late", "--expires", "1s"), h1.token("h2")
        name, secret, fingerprint = token.split(".")
        other = foreign.good("cluster", "init", *foreign.layout)["fingerprint"]
        h1.bad("already a control host", "control", "token", "h1")
        h2.bad("for data servers", *h2.join_words(h1, site.made["token"]))
        h2.bad("for a control host", "node", "join", h1.address, "--token", token, "--disk", h2.top / "disk")
        h2.bad("malformed", *h2.join_words(h1, token[:-1]))
        h2.bad("unknown", *h2.join_words(h1, f"{name}.{secret[::-1]}.{fingerprint}"))
        h2.bad("another cluster", *h2.join_words(h1, f"{name}.{secret}.{other}"))
        (site.top / "etcd").touch(0o755)
        for version, reason in (("3.3.27", "install 3.4 or later"), ("3.99.1", "etcd 3.99.1, which cannot join"),
                                ("", "reports no version")):
            (site.top / "etcd").write_text(f"#!/bin/sh\necho 'etcd Version: {version}'\n")
            h2.bad(reason, *h2.join_words(h1, token), env={"PATH": f"{site.top}:{os.environ['PATH']}"})
        h2.bad("stop them", *h2.join_words(h1, token), "--address", h1.address)
        foreign.bad("another cluster", *foreign.join_words(h1, token))
        foreign.configure("meta", journal="etcd", journal_servers=f"http://{foreign.address}")
        foreign.bad("external etcd", "control", "token", "h2")
        for_witness = h1.token("w", "--witness")
        h2.bad("only for a witness", *h2.join_words(h1, for_witness))
        expect(h1.good("control", "remove", "w") == {"cancelled": "w"}, "an unused token can be cancelled")
        h2.bad("unknown", *h2.join_words(h1, for_witness), "--witness")
        time.sleep(1)
        h2.bad("expired", *h2.join_words(h1, expired))
        h1.bad("not a control host", "control", "remove", "nobody")
        expect(h1.hosts() == {}, "no refused command has changed the list")

        (h2.etc / "meta.key").mkdir(parents=True)  # interrupts the join after it has spent the token
        expect(run(program("dfs"), *h2.join_words(h1, token), "--config-dir", h2.etc)[0] == 3, "the join fails")
        (h2.etc / "meta.key").rmdir()
        h3.bad("already used", *h3.join_words(h1, token))
        (site.top / "token").write_text(f"h2  {token}\n")
        for _ in range(2):
            h2.good("control", "join", h1.address, "--token-file", site.top / "token", *h2.layout)
        expect([host["state"] for host in h1.hosts().values()] == ["up", "not started"], f"{h1.hosts()}")
        expect(f"{name} created" in h1.log("control") and f"{name} used" in h1.log("control"), "tokens are audited")
        written = [h1.log("control").encode(), *harness.tree(h1.etc).values()]
        expect(not any(secret.encode() in text for text in written), "the token's secret is neither stored nor logged")

        h2.start()
        wait_until(lambda: h1.hosts()["h2"]["state"] == "up", 10, "h2 starts")
        h2.bad("only copy", "control", "remove", "h1")
        h2.bad("it is this host", "control", "remove", "h2")
        expect("add 1 more" in site.client("control", "list") and not (h1.top / "var/etcd").exists(),
               "two hosts run no etcd")
        h2.kill()
        h1.good("control", "remove", "h2")
        h2.join(h1)
        wait_until(lambda: h1.hosts()["h2"]["state"] == "up", 10, "a host that missed its removal joins again")


@harness.tier("gate")
def test_restores() -> None:
    with Site() as site:
        h1 = site.start()
        site.client("meta", "backup", str(site.top / "old.tar"))
        h2 = site.host("h2").join(h1)
        wait_until(lambda: h2.address in h1.config("meta")["auth"], 10, "h2 starts")
        h1.kill("meta")
        shutil.rmtree(h1.top / "var/meta")
        site.client("meta", "restore", str(site.top / "old.tar"), "--dir", str(h1.top / "var/meta"))
        h1.start("meta")
        wait_until(lambda: "h2" in site.client("control", "list"), 10, "older metadata does not lose a host")

        h2.kill()
        (h1.etc / "restored.json").write_text(json.dumps({"name": "new", "address": h1.address}))
        wait_until(lambda: not (h1.etc / "restored.json").exists(), 10, "the agent completes a cluster's restore")
        expect(list(h1.hosts()) == ["new"], f"{h1.hosts()}")
        h2.join(h1)
        wait_until(lambda: h1.hosts()["h2"]["state"] == "up", 10, "a host joins the restored one")


def test_a_member_without_its_log_does_not_vote() -> None:
    with Site() as site:
        h1 = site.start()
        h2, _ = site.host("h2").join(h1), site.host("h3").join(h1)
        h1.wait_for_voters(3)
        wait_until(lambda: all("voter" in host["etcd"] for host in h2.hosts().values()), 30, "h2 knows that it votes")
        for file in [path for path in (h2.top / "var/etcd").rglob("*") if path.is_file()]:
            file.unlink()  # the directories stay
        wait_until(lambda: h1.hosts()["h2"]["state"] != "up", 60, "h2 stops its member, and the list shows that")
        unreached = h1.etc / "meta.json.unreached"
        wait_until(unreached.exists, 60, "h1 notes that it cannot reach that member")
        expect(unreached.read_text().startswith("127.0.0.1:"), "the note has an address")
        wait_until(lambda: "its data was moved to" in h2.log("control"), 120, "h2 replaces its member")
        h1.wait_for_voters(3)


def etcd_members(host: Host) -> set[str]:
    return {member["ID"] for member in host.ask_etcd("cluster/member/list", {})["members"]}


def stop_agents(*hosts: Host) -> None:
    for host in hosts:
        host.processes["control"].terminate()
        host.processes.pop("control").wait()


def test_an_outdated_member_is_replaced() -> None:
    with Site() as site:
        h1 = site.start()
        _, h3 = site.host("h2").join(h1), site.host("h3").join(h1)
        h1.wait_for_voters(3)
        before = etcd_members(h1)
        stop_agents(h3)
        shutil.copytree(h3.top / "var/etcd", h3.top / "snapshot")
        h3.start("control")
        h1.wait_for_voters(3)
        stop_agents(h3)
        shutil.rmtree(h3.top / "var/etcd")
        (h3.top / "snapshot").rename(h3.top / "var/etcd")
        h3.start("control")
        # On a busy machine, etcd may elect another leader meanwhile, from which the member simply catches up.
        kept = h3.top / "var/etcd/replaced/member"

        def has_recovered() -> bool:
            time.sleep(1)
            return kept.exists() or h1.hosts()["h3"]["state"] == "up"
        wait_until(has_recovered, 180, "h3 recovers")
        h1.wait_for_voters(3)
        expect(len(etcd_members(h1) - before) == int(kept.exists()), "only the member whose data was set aside is new")
        print(f"the member was {'replaced' if kept.exists() else 'kept'}")


def test_no_member_is_replaced_without_a_majority() -> None:
    with Site() as site:
        h1 = site.start()
        others = site.host("h2").join(h1), site.host("h3").join(h1)
        h1.wait_for_voters(3)
        before = etcd_members(h1)
        stop_agents(*others)
        logs = {path: path.read_bytes() for host in others for path in host.top.glob("var/etcd/*/member/wal/*.wal")}
        for path in logs:
            path.write_bytes(b"garbage" * 1000)
        for host in others:
            host.start("control")
        wait_until(lambda: all("too few other members" in host.log("control") for host in others), 120,
                   "both explain why they wait")
        stop_agents(*others)
        for path, content in logs.items():
            path.write_bytes(content)
        for host in others:
            host.start("control")
        h1.wait_for_voters(3)
        expect(etcd_members(h1) == before and not any(site.top.glob("*/var/etcd/replaced")), "nothing has changed")


def test_failover_right_after_joining() -> None:
    """The standbys have had no time to learn etcd's new members."""
    with Site() as site:
        h1 = site.start()
        h2, _ = site.host("h2").join(h1), site.host("h3").join(h1)
        h1.wait_for_voters(3)
        wait_until(lambda: site.count_standbys() > 0, 10, "a standby has fetched the metadata")
        expect("--fresh-store" not in h2.log("meta"), h2.log("meta"))
        h1.kill()
        site.client("mkdir", "after")
        expect("before" in site.client("ls"), h2.log("meta"))


def test_full_etcd_and_revoked_certificates() -> None:
    """h2's connections come from 127.0.0.1, which is not the address in its certificate."""
    with Site() as site:
        h1, h2 = site.start(), site.host("h2")
        h2.address = h2.address.replace("127.0.0.1", "127.0.0.2")
        h2.layout = ("--address", h2.address, *h2.layout[2:])
        h2.join(h1)
        witness = site.host("w").join(h1, "--witness")
        h1.wait_for_voters(3)
        for host in (h1, h2):
            host.kill("meta")  # no leader can be elected while the alarm lasts
        for member in (1, 2):
            expect(h1.ask_etcd("maintenance/alarm", {"action": "ACTIVATE", "memberID": member, "alarm": "NOSPACE"}),
                   "etcd raises the alarm")
        wait_until(lambda: h1.ask_etcd("maintenance/status", {}).get("errors") is None, 30, "an agent clears it")
        for host in (h1, h2):
            host.start("meta")
        site.client("mkdir", "after")

        h4 = site.host("h4").join(h1)
        h1.wait_for_voters(4)
        read = ("kv/range", {"key": "AA==", "range_end": "AA==", "count_only": True})
        expect(all(host.ask_etcd(*read, by=h4) for host in site.all), "a control host reads the journal")
        h1.good("control", "remove", "h4")
        for host in (h1, h2, witness):
            wait_until(lambda: host.ask_etcd(*read, by=h4) is None, 30, f"{host.name} refuses the removed host")
            expect(host.ask_etcd(*read, by=h1), f"{host.name} accepts the others")


def test_recovery_without_etcd() -> None:
    """First all hosts lose etcd's data. Then the recovered leader is the only host that survives."""
    with Site() as site:
        h1 = site.start()
        h1.bad("needs no recovery", "control", "recover")
        data = site.host("data")
        data.good("node", "join", h1.address, "--token", site.made["token"], "--disk", data.top / "disk",
                  "--name", "data", "--port", ports.reserve()[0])
        data.start("data")
        site.client("config", "set", "replication", "1")
        h2, h3 = site.host("h2").join(h1), site.host("h3").join(h1)
        h3.kill("meta")
        wait_until(lambda: h1.hosts()["h2"]["metadata"] == "standby", 30, "h2 has the metadata")
        expect(h1.hosts()["h3"]["metadata"] != "standby" and "not ready" in site.client("control", "list"),
               "a server without the metadata is no standby")
        site.client("put", __file__, "newest/last-file")
        wait_until(lambda: any(b"last-file" in file.read_bytes() for file in h2.top.glob("var/meta/batches-*")), 10,
                   "h2 has the change")
        h2.bad("this host is still running", "control", "recover", "--yes")
        h2.kill()
        h2.bad("h1 is still running", "control", "recover", "--yes")
        for host in site.all:
            host.kill()
        for host in (h1, h2, h3):
            shutil.rmtree(host.top / "var/etcd")
        h2.bad("--yes", "control", "recover")
        h3.bad("var/meta", "control", "recover", "--yes")
        (h2.etc / "restored.json").mkdir()  # interrupts it just before the end
        expect(run(program("dfs"), "control", "recover", "--yes", "--config-dir", h2.etc)[0] == 3, "it fails")
        (h2.etc / "restored.json").rmdir()

        for name in ("second", "third"):
            h2.good("control", "recover", "--yes", "--force")  # a standby may lack the last batch
            h2.start()
            wait_until(lambda: run(program("dfs"), "control", "list", "--config-dir", h2.etc)[0] == 0, 20, "it starts")
            wait_until(lambda: "follow" not in h2.config("auth") and list(h2.hosts()) == ["h2"], 20, "h2 is alone")
            data.start("data")
            expect(site.client("get", "newest/last-file", "-") == pathlib.Path(__file__).read_text(), "it is intact")
            h1.join(h2)
            h3.join(h2)
            h2.wait_for_voters(3)
            site.client("mkdir", name)
            listed = site.client("ls").split()
            h2.processes["meta"].terminate()
            h2.processes["meta"].wait()
            for host in site.all:
                host.kill()
        expect(listed == ["before/", "newest/", "second/", "third/"], f"{listed}")


@harness.tier("gate")
def test_recovery_loses_nothing_unasked() -> None:
    """It has a witness, because with three metadata servers h1 could make no changes alone."""
    with Site() as site:
        h1, data = site.start(), site.host("data")
        data.good("node", "join", h1.address, "--token", site.made["token"], "--disk", data.top / "disk",
                  "--name", "data", "--port", ports.reserve()[0])
        data.start("data")
        h3, witness = site.host("h3").join(h1), site.host("w").join(h1, "--witness")
        h1.wait_for_voters(3)
        wait_until(lambda: site.count_standbys() == 1, 30, "h3 has the metadata")
        h3.kill("meta")
        h1.kill("meta")
        h1.start("meta")
        site.client("config", "set", "replication", "1")
        site.client("put", __file__, "last-file")
        site.client("mkdir", "last-directory")
        wait_until(lambda: any(b"last-directory" in file.read_bytes() for file in h1.top.glob("var/meta/batches-*")),
                   10, "h1 has the change")
        for host in (h1, h3, witness):
            host.kill()

        for host in (h1, h3):
            shutil.rmtree(host.top / "var/etcd")
        h3.good("control", "recover", "--yes")
        h3.start()
        status = (program("dfs"), "status", "--profile", site.top / "profile.json")
        wait_until(lambda: b"lacks changes" in run(*status)[1], 30, "the status reports that h3 is outdated")
        expect((h3.etc / "restored.json").exists(), "h3 has not revoked the others")
        h3.kill()
        h3.good("control", "recover", "--yes", "--force")
        expect(not (h3.top / "var/meta/unconfirmed").exists(), "the operator can still accept the loss")

        journal = next(file for file in h1.top.glob("var/meta/batches-*") if b"last-file" in file.read_bytes())
        intact = journal.read_bytes()
        journal.write_bytes(intact.replace(b"last-file", b"lost-file"))
        h1.bad("is damaged", "control", "recover", "--yes")
        journal.write_bytes(intact)
        h1.good("control", "recover", "--yes")
        h1.start()
        wait_until(lambda: not (h1.etc / "restored.json").exists(), 30, "the data server confirms h1")
        expect(site.client("get", "last-file", "-") == pathlib.Path(__file__).read_text(), "the file is intact")
        h3.join(h1)
        wait_until(lambda: h1.hosts()["h3"]["state"] == "up", 30, "a host with an abandoned recovery joins")


def test_recovery_from_etcd_without_a_data_server() -> None:
    """The survivor's metadata server was down, so only its etcd member has the last changes."""
    with Site() as site:
        h1 = site.start()
        for name in ("kept", "gone"):
            data = site.host(name)
            data.good("node", "join", h1.address, "--token", site.made["token"], "--disk", data.top / "disk",
                      "--name", "data", "--port", ports.reserve()[0])
            data.configure("data", name=name)
            data.start("data")
        h2, witness = site.host("h2").join(h1), site.host("w").join(h1, "--witness")
        h1.wait_for_voters(3)
        wait_until(lambda: site.count_standbys() == 1, 30, "h2 has the metadata")
        site.client("meta", "leader", "h1")
        h2.kill("meta")
        witness.kill()  # so h2's member has every acknowledged change
        site.client("mkdir", "only-in-etcd")
        site.client("mkdir", "last")
        for host in (h2, h1, data):
            host.kill()

        database = next(h2.top.glob("var/etcd/*/member/snap/db"))
        database.rename(site.top / "db")
        database.mkdir()
        code, _, err = run(program("dfs"), "control", "recover", "--yes", "--config-dir", h2.etc)
        expect(code == 3 and b"cannot read this host's etcd data" in err, f"exit {code}: {err.decode()}")
        database.rmdir()
        (site.top / "db").rename(database)
        h2.bad("one data server", "control", "recover", "--lost", "a/b")
        h2.bad("cannot be combined", "control", "recover", "--lost", "gone", "--force")
        etcd_files = harness.tree(h2.top / "var/etcd")
        h2.good("control", "recover", "--yes", "--lost", "mistyped")
        expect(harness.tree(h2.top / "var/etcd") == etcd_files, "etcd's data is unchanged")
        h2.start()
        status = (program("dfs"), "status", "--profile", site.top / "profile.json")
        wait_until(lambda: b"missing: gone\n" in run(*status)[1], 30, "the status names the missing server")
        h2.bad("recovery or restore is not complete", "control", "list")
        h2.kill()
        h2.good("control", "recover", "--yes", "--lost", "gone", "--lost", "other")
        h2.start()
        wait_until(lambda: not (h2.etc / "restored.json").exists(), 60, "the other data server confirms h2")
        expect(site.client("ls").split() == ["before/", "last/", "only-in-etcd/"], site.client("ls"))


def test_all_certificates_expire_while_the_hosts_are_off() -> None:
    with Site() as site:
        site.first.configure("auth", certificate_lifetime="1m")
        h1 = site.start()
        h2 = site.host("h2").join(h1)
        site.host("w").join(h1, "--witness")
        h1.wait_for_voters(3)
        for host in (h1, h2):
            code, _, err = run(program("dfs"), "ca", "renew", host.etc / "auth.json", host.etc / "meta.json")
            expect(code == 0, f"the certificates get the short lifetime: {err.decode()}")
        for host in site.all:
            host.processes["control"].terminate()  # which also stops etcd
            host.processes.pop("control").wait()
            host.kill()
        time.sleep(61)
        for host in site.all:
            host.start()
        wait_until(lambda: all("has expired; renewing it" in host.log(role) and host.log("control").count("active") > 1
                               for host in (h1, h2) for role in ("auth", "meta")), 30, "the servers renew them")
        h1.wait_for_voters(3)
        site.client("mkdir", "after")


@harness.tier("gate")
def test_join_waits_for_a_leader() -> None:
    with Site() as site:
        h1, h2 = site.start(), site.host("h2")
        words = h2.join_words(h1, h1.token("h2"))
        h1.kill("meta")
        code, _, err = run(program("dfs"), *words, "--config-dir", h2.etc)
        expect(code == 3 and b"(retrying)" in err and b"no metadata leader" in err, f"exit {code}: {err.decode()}")
        h1.start("meta")
        wait_until(lambda: run(program("dfs"), *words, "--config-dir", h2.etc)[0] == 0, 30, "the same token joins h2")


@harness.tier("gate")
def test_witness_and_secrets() -> None:
    with Site() as site:
        site.first.configure("auth", certificate_lifetime="1m")
        h1 = site.start()
        h2, witness = site.host("h2").join(h1), site.host("w").join(h1, "--witness")
        witness.bad("not a witness", "host", "list")
        h1.wait_for_voters(3)
        wait_until(lambda: all("renewed the certificate" in host.log("control") for host in site.all), 90,
                   "certificates are renewed")
        h1.good("cluster", "secret")
        secrets = (h1.etc / "data.secrets").read_text()
        wait_until(lambda: (h2.etc / "data.secrets").read_text() == secrets, 10, "h2 fetches the new secret")
        site.client("mkdir", "after")
        witness.kill()

        def is_refused_by_leader() -> bool:
            """If the witness led etcd, a busy machine can be without a metadata leader for a while."""
            code, _, err = run(program("dfs"), "control", "remove", "h2", "--config-dir", h1.etc)
            expect(code != 0, "h2 is not removed while the witness is down")
            return b"no metadata leader responds" not in err
        wait_until(is_refused_by_leader, 20, "a leader answers without the witness")
        h1.bad("no majority", "control", "remove", "h2")
        expect([host["state"] for host in h1.hosts().values()] == ["up", "up", "down"], f"{h1.hosts()}")
        texts = re.findall("[0-9a-f]{64}", secrets + (h1.etc / "root.secret").read_text())
        hidden = [*map(bytes.fromhex, texts), *map(str.encode, texts),
                  *((h1.etc / name).read_bytes() for name in ("ca.key", "control/etcd-ca.key"))]
        expect(not any(secret in content for content in harness.tree(witness.top).values() for secret in hidden),
               "neither the witness nor its etcd has a secret")

        for host in site.all:
            host.kill()
        for host in site.all:
            host.start()
        h2.wait_for_voters(3)
        expect(site.client("ls").split() == ["after/", "before/"], "the cluster starts after a power failure")


def test_crashes_and_removal_of_the_leader() -> None:
    """The first host loses power while etcd grows, and during the move."""
    with Site() as site:
        h1 = site.start()
        h2, h3 = site.host("h2").join(h1), site.host("h3").join(h1)
        for role, line in (("control", "add an etcd learner for h2"), ("control", "promote the etcd learner of h3"),
                           ("meta", "restarting with")):
            wait_until(lambda: line in h1.log(role), 20, line)
            h1.kill()
            h1.start()
        delay = 0.02
        while (h1.etc / "meta.json.move").exists() and delay < 10:
            time.sleep(delay)
            h1.kill("meta")
            h1.start("meta")
            delay *= 1.2
        h2.wait_for_voters(3)
        site.client("mkdir", "after")
        expect("data secret 1" in h2.good("control", "remove", "h1")["secrets"], "the removal names the secrets")
        wait_until(lambda: [h1.processes[role].poll() for role in ("auth", "meta")].count(None) == 0, 10, "h1 stops")
        for role in ("auth", "meta"):
            unit = (pathlib.Path(__file__).resolve().parents[2] / f"apps/packages/dfs-{role}.service").read_text()
            # The metadata server may read of its removal in the journal, and exit before the agent writes this file.
            marker = h1.etc / re.findall("ConditionPathExists=!/etc/dfs/(.+)", unit)[0]
            wait_until(marker.exists, 10, f"systemd skips dfs-{role}")
        expect(list(h3.hosts()) == ["h2", "h3"] and h3.hosts()["h2"]["auth"] == "primary", f"{h3.hosts()}")
        h2.good("cluster", "token")
        h1.kill()
        for words in (("cluster", "token"), ("cluster", "secret"), ("status",)):
            h1.bad("this host was removed", *words)
        code, err = h1.account("logout", "admin")
        expect(code == 3 and "this host was removed" in err and "h2" in err, f"exit {code}: {err}")
        wait_until(lambda: h3.config("auth")["follow"] == h2.address
                   and h3.config("meta")["auth"] == f"{h2.address},{h3.address}"
                   and h3.config("meta")["journal_servers"].count("https") == 2, 10, "h3's files are current")
        expect(site.client("ls").split() == ["after/", "before/"], "nothing is lost")


def wait_until_managed(site: Site) -> None:
    wait_until(lambda: all(any(b'"managed"' in text for path, text in host.files().items() if "rank-" in path.name)
                           for host in site.all), 30, "the leader manages the auth servers")


def test_handover_passes_over_an_outdated_secondary() -> None:
    """The outdated one is first the earlier, and then the later of the two in the list of hosts."""
    with Site() as site:
        h1 = site.start()
        h2, h3 = site.host("h2").join(h1), site.host("h3").join(h1)
        h1.wait_for_voters(3)
        wait_until_managed(site)
        for user, primary, current in (("ann", h1, h3), ("bob", h3, h1)):
            h2.kill("auth")
            wait_until(lambda: primary.account("add", user, password="a long password")[0] == 0, 30, "a change")
            wait_until(lambda: current.has_account(user), 30, f"{current.name} copies the change")
            primary.kill("auth")
            h2.start_auth()
            expect(not h2.has_account(user), "h2 has missed the change")
            wait_until(lambda: h2.hosts()[primary.name]["auth"] != "primary", 60, "a secondary takes over")
            expect(h2.hosts()[current.name]["auth"] == "primary", f"{current.name} takes over: {h2.hosts()}")
            wait_until(lambda: h2.has_account(user), 30, "h2 catches up")
            primary.start_auth()


def test_an_unreachable_primary_is_replaced() -> None:
    """The leader still reaches it, so only the secondaries can tell."""
    with Site() as site:
        h1 = site.start()
        h2, h3 = site.host("h2").join(h1), site.host("h3").join(h1)
        h1.wait_for_voters(3)
        wait_until_managed(site)
        h1.kill("auth")
        h1.start("auth", options=("--fault-socket", str(h1.top / "faults")))
        wait_until((h1.top / "faults").exists, 10, "the fault socket")
        with socket.socket(socket.AF_UNIX) as faults:
            faults.connect(str(h1.top / "faults"))
            for host in (h2, h3):
                node = re.findall(r"started: node ([-0-9a-f]+)", host.log("auth"))[0]
                faults.sendall(json.dumps({"cut": {"node": node}}).encode() + b"\n")
                expect(json.loads(faults.recv(1000))["ok"], f"the primary is cut off from {host.name}")
        wait_until(lambda: h2.hosts()["h1"]["auth"] != "primary", 120, "a secondary takes over")
        primary = next(host for host in site.all if h2.hosts()[host.name]["auth"] == "primary")
        wait_until(lambda: primary.account("add", "ann", password="a long password")[0] == 0, 30, "a change")
        wait_until(lambda: h2.has_account("ann") and h3.has_account("ann"), 30, "the other secondary copies it")


def test_old_accounts_are_not_backed_up_or_recovered() -> None:
    with Site() as site:
        h1 = site.start()
        h2, h3 = site.host("h2").join(h1), site.host("h3").join(h1)
        h1.wait_for_voters(3)
        wait_until_managed(site)
        expect(h1.account("add", "ann", password="a password for ann")[0] == 0, "h1 adds the account")
        h1.kill("auth")
        h3.kill("auth")
        wait_until(lambda: "nothing was changed: too few" in h2.account("remove", "ann")[1], 60, "h2 takes over")
        h3.start_auth()
        wait_until(lambda: h2.account("remove", "ann")[0] == 0, 60, "h2 and h3 store the change")
        if shutil.which("age-keygen"):
            run("age-keygen", "-o", site.top / "key")
            backup = ("cluster", "backup", site.top / "archive", "--recipient",
                      run("age-keygen", "-y", site.top / "key")[1].decode().strip())
            h1.bad("lacks the latest account changes", *backup)
            expect(not (site.top / "archive").exists(), "the former primary writes no archive")
            h2.good(*backup)
        for host in site.all:
            host.kill()
        code, _, err = run(program("dfs"), "control", "recover", "--yes", "--config-dir", h1.etc)
        expect(code == 3 and b"lacks acknowledged account changes" in err, f"exit {code}: {err!r}")
        code, _, err = run(program("dfs"), "control", "recover", "--yes", "--force", "--config-dir", h1.etc)
        expect(code == 0 and b"account changes were lost" in err, f"--force: exit {code}: {err!r}")
        h2.good("control", "recover", "--yes")


def test_removal_warns_of_lost_account_changes() -> None:
    """One of the two hosts that stored a change is lost, and the disk of the other is rolled back."""
    with Site() as site:
        h1 = site.start()
        h2, h3 = site.host("h2").join(h1), site.host("h3").join(h1)
        h1.wait_for_voters(3)
        wait_until_managed(site)
        for host in (h2, h3):
            host.kill("auth")
        store = h3.etc / h3.config("auth")["data_dir"]
        shutil.copytree(store, site.top / "old")
        h3.start("auth")
        wait_until(lambda: h1.account("add", "ann", password="a password for ann")[0] == 0, 60, "h1 adds the account")
        h1.kill()
        h3.kill("auth")
        shutil.rmtree(store)
        (site.top / "old").rename(store)
        for host in (h2, h3):
            host.start("auth")
        said = bytearray()

        def removes() -> bool:
            code, _, err = run(program("dfs"), "control", "remove", "h1", "--config-dir", h2.etc)
            said.extend(err)
            return code == 0

        wait_until(removes, 60, "h1 is removed")
        expect(b"no running host has the latest account changes" in said, f"no warning: {said!r}")


def test_handover_of_the_primary_auth_server() -> None:
    with Site() as site:
        h1 = site.start()
        h2, h3 = site.host("h2").join(h1), site.host("h3").join(h1)
        h1.wait_for_voters(3)
        wait_until_managed(site)
        expect(h1.account("passwd", "admin", password="before the handover")[0] == 0, "h1 changes the password")
        site.made["password"] = "before the handover"
        site.client("login", "admin")
        site.client("ls")  # learns the other hosts
        h1.kill()
        code, err = h1.account("logout", "admin")
        expect(code != 0 and "nothing was changed" in err, f"a stopped primary: exit {code}: {err}")
        wait_until(lambda: any(host.account("add", "ann", password="after the handover")[0] == 0 for host in (h2, h3)),
                   60, "a secondary takes over")
        site.client("login", "admin")
        new, other = (h2, h3) if h2.hosts()["h2"]["auth"] == "primary" else (h3, h2)
        h1.start_auth()
        h1.start("meta", "control")
        for host in (h1, other):
            wait_until(lambda: host.account("logout", "ann")[0] == 0, 30, f"{host.name} forwards to the primary")
            wait_until(lambda: host.config("auth").get("follow") == new.address, 30, f"{host.name}'s file is current")
            number = host.good("cluster", "secret")["number"]
            expect(f"\n{number} " in (new.etc / "data.secrets").read_text(), "the primary has created the secret")
        wait_until(lambda: h1.has_account("ann"), 30, "the former primary copies the new account")
        for host in site.all:
            host.kill("auth")
        other.kill("meta")
        wait_until(lambda: b"logins are unavailable" in run(program("dfs"), "status", "--config-dir", other.etc)[1], 10,
                   "dfs status works without a login, and without the host's own servers")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
