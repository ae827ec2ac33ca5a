#!/usr/bin/env python3
"""The status page of real clusters: its JSON, its tokens, and what Chromium displays."""

from __future__ import annotations

import base64
import http.client
import json
import os
import pathlib
import shutil
import ssl
import sys
from typing import Any

import etcd_rig
import harness
from harness import Cluster, expect, wait_until
from releases import current_version
from stream import await_roles

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "page"))
from browser import Browser, Page  # noqa: E402

COVERS = ["apps/common/status/*", "apps/common/daemon/http.*", "core/meta/status.*", "core/meta/metrics.c"]
TIER = "gate"

SECRET = "secret<b>plans"


def fetch(cluster: Cluster, path: str, name: str = "meta", token: str = "") -> tuple[http.client.HTTPResponse, str]:
    connection = http.client.HTTPConnection(cluster.setting(name, "http"), timeout=harness.PATIENCE_S)
    connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
    response = connection.getresponse()
    return response, response.read().decode()


def page_json(cluster: Cluster, name: str = "meta", token: str = "") -> Any:
    def attempt() -> Any:
        response, text = fetch(cluster, "/status.json", name, token)
        return response.status == 200 and json.loads(text)

    return wait_until(attempt, 10, "the server responds")


def page_token(cluster: Cluster) -> str:
    return str(cluster.json("status", "--page-token", "--timeout", "2m")["token"])


def browser(width: int = 1280) -> Browser:
    if shutil.which("chromium") is None:
        raise harness.Skipped("chromium is not installed")
    return Browser(width, 900)


def wait_for_text(page: Page, element: str, text: str) -> None:
    wait_until(lambda: text in page.ask(f"document.getElementById('{element}').innerText"), 10, f"#{element}: {text}")


def unlock(page: Page, token: str) -> None:
    page.ask("byId('unlock').hidden ? byId('access').click() : byId('token').focus()")
    page.call("Input.insertText", text=token)
    page.ask("document.querySelector('form button').click()")


def fill_quota(cluster: Cluster) -> None:
    cluster.good("put", "-", f"{SECRET}/f", stdin=bytes(950))
    cluster.good("quota", "set", SECRET, "--size", "1KB")
    cluster.good("quota", "set", "--account", "secret-ann", "--files", 5)


def auth(cluster: Cluster, *words: str) -> None:
    code, _, err = harness.run(harness.program("dfs-auth"), *words, "--config", cluster.path("auth.json"))
    expect(code == 0, err.decode())


def test_names_need_a_token() -> None:
    with Cluster(data=1, config=("replication=1", harness.NEVER_EVICTS)) as cluster:
        fill_quota(cluster)
        token = page_token(cluster)
        shown, status = page_json(cluster, token=token), cluster.status()
        expect([quota["name"] for quota in shown["quotas"]] == [SECRET, "secret-ann"], f"{shown['quotas']}")
        changing = {"room": 0, "metadata_disk": 0}  # free space, which other programs use too
        expect({**shown["status"], **changing} == {**status, **changing}, f"{shown['status']} differs from {status}")
        expect(SECRET in json.dumps(status["checks"]), "a check names the directory")

        access, certificate, signature = token.split("~")
        damaged = signature[:20] + ("B" if signature[20] == "A" else "A") + signature[21:]
        for bad, reason in (("", "MISSING"), (access, "INVALID"), (f"{access}~{certificate}~", "NOT_YOURS"),
                            (f"{access}~{certificate}~{damaged}", "NOT_YOURS"), (token[1:], "INVALID"),
                            (f"{access}~AAAA~{signature}", "NOT_YOURS"), (f"{access}~{'A' * 4100}~", "INVALID")):
            public = page_json(cluster, token=bad)
            expect(public["access"] == f"TOKEN_{reason}", f"{public['access']} instead of {reason}")
            expect("secret" not in json.dumps(public) and public["quotas"][0]["percent"] == 95, f"{public}")
        expect("plans" not in fetch(cluster, "/metrics")[1], "the metrics name a directory")
        expect(signature not in cluster.log("meta") and access not in cluster.log("meta"), "the token is in the log")
        expect("default-src 'none'" in fetch(cluster, "/")[0].headers["Content-Security-Policy"], "the policy")
        expect(fetch(cluster, "/status.json", "d1")[0].status == 404, "a data server has no page")


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def test_users_get_no_names() -> None:
    with Cluster(data=1, config=("replication=1",)) as cluster:
        password, profile, key = (pathlib.Path(cluster.file(name)) for name in ("password", "ann.json", "ann.key"))
        password.write_text("a long password\n")
        auth(cluster, "user", "add", "ann", "--scope", "rw:/", "--password-file", str(password))
        cluster.good("login", "ann", "--password-file", password, "--auth", cluster.setting("auth", "listen"),
                     "--metadata", cluster.setting("meta", "listen"), "--ca", cluster.path("ca.pem"), profile=profile)
        cluster.bad(3, "DENIED", "status", "--page-token", "--timeout", "2m", profile=profile)

        # The server must refuse too, since any user can sign a token without the command.
        keys = json.loads(profile.read_text())
        key.write_text(keys["key"])
        _, signature, _ = harness.run("openssl", "dgst", "-sha256", "-sign", key,
                                      stdin=f"dfs status page\n{keys['token']}".encode())
        token = f"{keys['token']}~{base64url(ssl.PEM_cert_to_DER_cert(keys['certificate']))}~{base64url(signature)}"
        expect(signature and page_json(cluster, token=token)["access"] == "DENIED", "a user's token was accepted")


def test_in_a_browser() -> None:
    with browser(360) as chromium, Cluster(data=2, config=("replication=1", harness.EVICTS)) as cluster:
        cluster.stop("d2")
        for key, value in (("name", "<script>"), ("zone", "<img src=x>"), ("host", "h" * 60)):
            cluster.set("d2", key, value)
        cluster.up_without_waiting("d2")
        cluster.wait_state("<script>", "ACTIVE", 10)
        expect(b"dfs host token --control" in cluster.dfs("status", "--timeout", "2m")[1], "two hosts, but no failover")
        fill_quota(cluster)
        address = f"http://{cluster.setting('meta', 'http')}/"
        page = chromium.visit(address)
        wait_for_text(page, "servers", "<script>")
        wait_for_text(page, "servers", "<img src=x>")
        wait_for_text(page, "quotas", "name hidden")
        for element in ("where", "servers", "control"):
            wait_for_text(page, element, current_version())
        expect("Mixed" not in page.ask("document.body.innerText"), "the versions are equal")
        mixed = page_json(cluster)
        mixed["status"]["versions"].update(mixed=True, auth={"<b>": 1})
        expect("auth <b> (1)" in page.ask(f"health({json.dumps(mixed)}).textContent"), "mixed versions are displayed")

        unlock(page, "wrong")
        wait_for_text(page, "refusal", "TOKEN_INVALID")
        unlock(page, page_token(cluster))
        wait_for_text(page, "quotas", SECRET)
        wait_for_text(page, "health", SECRET)
        page.ask("byId('access').click()")
        expect(SECRET not in page.ask("document.body.innerText"), "the names are hidden again")

        cluster.good("get", f"{SECRET}/f", "-")
        metrics = page_json(cluster)["metrics"]
        expect(metrics["dfs_meta_committed_bytes_total"] == 950 <= metrics["dfs_meta_granted_bytes_total"], "bytes")
        cluster.kill("d2")
        wait_for_text(page, "health", "<script>: ")
        wait_for_text(page, "health", "restart the data server")
        wait_for_text(page, "servers", cluster.json("node", "list")[0]["path"][-20:] + ", ")
        wait_for_text(page, "charts", "Throughput")
        expect(page.ask("document.querySelectorAll('main script, main img').length") == 0, "a name became markup")
        expect(page.ask("document.documentElement.scrollWidth") <= 360, "the page is wider than a phone")
        expect([error for error in page.errors if "503" not in error] == [], f"{page.errors}")
        expect(set(page.requests) == {address + name for name in ("page.css", "page.js", "icon.svg", "status.json")},
               f"{page.requests}")
        cluster.kill("meta")
        wait_for_text(page, "stale", "out of date")


@harness.tier("soak")
def test_standby() -> None:
    if not etcd_rig.is_installed():
        raise harness.Skipped("etcd is not installed")
    with browser() as chromium, Cluster(data=1, metadata=3, config=("replication=1",)) as cluster:
        for name in cluster.metadata_servers():
            cluster.stop(name)
            cluster.set(name, "name", f"named-{name}")
        cluster.up()
        cluster.good("put", "-", "f", stdin=b"1")
        roles = await_roles(cluster)
        leader, standby = roles["leader"], roles["in sync"]
        expect(page_json(cluster, standby)["role"] == "standby", "a standby's page names its role")
        page = chromium.visit(f"http://{cluster.setting(standby, 'http')}/")
        wait_for_text(page, "health", f"The leader is named-{leader} ")
        wait_for_text(page, "health", "1 active data server.")
        expect(page.ask("byId('figures').innerText + byId('servers').innerText") == "", "a standby shows figures")
        versions = [server["version"] for server in page_json(cluster, standby)["status"]["metadata"]]
        expect(versions == [current_version()] * 3, f"the standby shows {versions}")
        metrics = fetch(cluster, "/metrics", standby)[1]
        expect("dfs_meta_standby 1\n" in metrics and "dfs_meta_files 1\n" in metrics, metrics)
        for name in ("nodes_active", "usable_bytes", "block_copies", "check{"):
            expect(f"dfs_meta_{name}" not in metrics, f"a standby exports {name}")

        cluster.kill(leader)
        wait_for_text(page, "servers", "1 active")
        wait_for_text(page, "health", f"the metadata server named-{leader} (")
        wait_for_text(page, "control", "etcd3")
        text = cluster.dfs("status", "--timeout", "2m")[1].decode()
        expect(f"named-{standby} {cluster.setting(standby, 'listen')} leader" in text and "etcd3" in text, text)
        cluster.good("node", "forget", f"named-{leader}")
        wait_until(lambda: len(cluster.status().get("metadata", [])) == 2, 10, "the old leader is forgotten")
        cluster.kill("etcd3")
        wait_for_text(page, "health", "but not etcd3;")


@harness.tier("soak")
def test_without_a_leader() -> None:
    if not etcd_rig.is_installed():
        raise harness.Skipped("etcd is not installed")
    with browser() as chromium, Cluster(data=1, metadata=2, config=("replication=1",)) as cluster:
        findings = pathlib.Path(cluster.path("meta.json.findings"))
        findings.write_text("<b>etcd</b> has lost its data\n")
        wait_until(lambda: page_json(cluster)["waiting"] is None, 10, "the server leads or follows")
        expect("lost its data" not in fetch(cluster, "/status.json")[1], "with a leader, findings need a token")
        for name in ("etcd1", "etcd2", "meta2", "meta"):
            cluster.kill(name)
        cluster.up_without_waiting("meta")
        wait_until(lambda: harness.http_status(cluster.setting("meta", "http"), "/livez") == 200, 10, "it listens")

        def is_overdue() -> bool:
            findings.touch()
            return bool(page_json(cluster)["waiting"]["overdue"])

        wait_until(is_overdue, 60, "the start takes too long")
        expect(page_json(cluster)["waiting"]["for_ms"] >= 30000, "a short wait is no alarm")
        page = chromium.visit(f"http://{cluster.setting('meta', 'http')}/")
        for text in ("Still starting", "the shared journal is unavailable", "<b>etcd</b> has lost its data"):
            wait_for_text(page, "health", text)
        expect(page.ask("document.querySelector('.verdict').classList.contains('critical')"), "the page is red")
        expect("0 of 3" not in page.ask("document.body.innerText"), "a member that runs is not counted as down")
        cluster.up()
        wait_until(lambda: page_json(cluster)["waiting"] is None, 30, "the wait is over")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
