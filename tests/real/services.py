#!/usr/bin/env python3
"""Backups, mirrors and gateways in dfs status, on the status page, in /targets and in the metrics."""

from __future__ import annotations

import json
import re
import sys
from typing import Any

import harness
from cluster_backup import key_pair
from control import Site
from harness import Cluster, expect, wait_until
from releases import current_version
from s3_harness import S3Cluster
from status_page import browser, fetch, page_json, page_token, unlock, wait_for_text

COVERS = ["apps/cli/admin/services.*", "apps/common/status/services.*", "apps/s3/reporter.*",
          "core/meta/admin/services.*", "apps/cli/snapshot/cmd_mirror.c"]
TIER = "gate"


def wait_for(cluster: Cluster, state: str) -> Any:
    return wait_until(lambda: [each for each in cluster.status()["services"] if each["state"] == state], 60,
                      f"a service is {state}")[0]


def gateway_targets(cluster: Cluster) -> list[str]:
    return [each["targets"][0] for each in json.loads(fetch(cluster, "/targets")[1]) if each["labels"]["role"] == "s3"]


def creation_dates(cluster: S3Cluster) -> list[bytes]:
    return re.findall(b"<CreationDate>(.*?)<", cluster.client.request("GET", "/").expect(200).body)


def test_gateway() -> None:
    with S3Cluster() as cluster:
        entry = wait_for(cluster, "ok")
        expect((entry["kind"], entry["version"]) == ("gateway", current_version()), f"{entry}")
        expect(cluster.metrics()["dfs_s3_ready"] == 1 and not gateway_targets(cluster), "it listens only on loopback")
        created = creation_dates(cluster)
        cluster.client.request("PUT", "/bucket/object").expect(200)
        expect(created and creation_dates(cluster) == created, "an upload has changed the bucket's CreationDate")
        cluster.stop("s3")
        wait_for(cluster, "stopped")
        expect("SERVICE_FAILED" in cluster.checks(), "the status is well without any gateway")

        address = cluster.setting("s3", "http")
        cluster.set("s3", "http", address.replace("127.0.0.1", "0.0.0.0"))
        cluster.up_without_waiting("s3")
        name = wait_for(cluster, "ok")["name"]
        expect("SERVICE_FAILED" not in cluster.checks(), "the gateway runs again")
        cluster.kill("s3")
        cluster.kill("meta")
        cluster.up_without_waiting("meta")
        wait_for(cluster, "overdue")
        expect("SERVICE_FAILED" in cluster.checks() and gateway_targets(cluster) == [address], "it stays listed")
        expect('dfs_meta_services{kind="gateway",state="overdue"} 1' in fetch(cluster, "/metrics")[1], "the metric")
        cluster.bad(2, "--revoke is for data servers", "node", "forget", name, "--revoke")
        cluster.good("node", "forget", name)
        expect("SERVICE_FAILED" not in cluster.checks() and not gateway_targets(cluster), "it is forgotten")


def test_mirror() -> None:
    with browser(360) as chromium, Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster:
        mirror = ("mirror", "d", cluster.path("secret<b>\x1b" + "é" * 100), "--local")
        cluster.good("mkdir", "d")
        cluster.bad(3, "no snapshots", *mirror)
        expect("SERVICE_FAILED" not in cluster.checks(), "a mirror without a period is only listed")
        cluster.bad(3, "no snapshots", *mirror, "--every", "1h")
        code, text, _ = cluster.dfs("status", "--timeout", "2m")
        expect(code == 1 and re.search(b"service .* failed, .*next due .*no snapshots", text), f"{text!r}")
        public = json.dumps(page_json(cluster))
        expect("SERVICE_FAILED" in public and "secret<" not in public and "admin" not in public, public)

        page = chromium.visit(f"http://{cluster.setting('meta', 'http')}/")
        wait_for_text(page, "services", "mirror (name hidden)")
        unlock(page, page_token(cluster))
        wait_for_text(page, "services", "secret<b>")
        expect(page.ask("document.documentElement.scrollWidth <= innerWidth"), "a long name fits a narrow page")
        page.ask("byId('access').click()")
        expect("secret<" not in page.ask("document.body.innerText"), "the name is hidden again")

        cluster.good("snapshot", "create", "d", "first")
        cluster.good(*mirror)
        entry, = cluster.status()["services"]
        expect(entry["state"] == "ok" and entry["due_ms"] == entry["succeeded_ms"] + 3_600_000, f"{entry}")


def test_cluster_backup() -> None:
    with Site() as site:
        host = site.start()
        backup = ("cluster", "backup", site.top / "absent" / "archive", "--recipient", key_pair(site.top / "key"))

        def status() -> str:
            words = ("status", "--timeout", "2m", "--config-dir", host.etc)
            return str(harness.run(harness.program("dfs"), *words)[1].decode())

        host.bad("--every", *backup, "--every", "daily")
        host.bad("No such file", *backup, "--every", "1d")
        expect(re.search("SERVICE_FAILED  backup@.* has failed: .*No such file", status()), status())
        (site.top / "absent").mkdir()
        host.good(*backup)
        expect("SERVICE_FAILED" not in status() and re.search("service .* ok, .*next due", status()), status())


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
