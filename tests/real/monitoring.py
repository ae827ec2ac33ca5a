#!/usr/bin/env python3
"""The alert rules and the dashboard ask for figures that the daemons have."""

from __future__ import annotations

import json
import os
import re
import sys
import urllib.request

import harness
from harness import expect
from s3_harness import S3Cluster

COVERS = ["apps/packages/alerts.yml", "apps/packages/dashboard.json", "apps/common/daemon/http.*"]
TIER = "gate"

FOLDER = os.path.join(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))), "apps", "packages")


def test_every_figure_exists() -> None:
    with S3Cluster() as cluster:
        cluster.reconfigure(tls_certificate="client.pem", tls_key="client.key")
        known = set()
        for name in cluster.daemons():
            with urllib.request.urlopen(f"http://{cluster.setting(name, 'http')}/metrics") as answer:
                text = answer.read().decode()
            known |= set(re.findall(r"^(dfs_\w+)", text, re.MULTILINE)) | set(re.findall(r'name="(\w+)"', text))
    for name in ("alerts.yml", "dashboard.json"):
        with open(os.path.join(FOLDER, name), encoding="utf-8") as file:
            text = file.read()
        asked = set(re.findall(r"\bdfs_\w+", text)) - {"dfs_cluster"}
        expect(asked and asked <= known, f"{name}: no daemon has {sorted(asked - known)}")
    with open(os.path.join(FOLDER, "alerts.yml"), encoding="utf-8") as file:
        checks = {check for group in re.findall(r'name[=!]~"([A-Z_|]+)"', file.read()) for check in group.split("|")}
    expect(checks and checks <= known, f"alerts.yml: no such check: {sorted(checks - known)}")


def test_the_dashboard_keeps_clusters_apart() -> None:
    with open(os.path.join(FOLDER, "dashboard.json"), encoding="utf-8") as file:
        queries = [target["expr"] for panel in json.load(file)["panels"] for target in panel["targets"]]
    for query in queries:
        expect('{dfs_cluster=~"$cluster"}' in query, f"{query} ignores the selected cluster")
        expect(not re.search(r"\b(sum|max|min|avg|count)\b(?! by \(dfs_cluster)", query), f"{query} mixes clusters")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
