#!/usr/bin/env python3
"""A cluster on etcd: what it writes there, and what `dfs status` reports about etcd and the metadata servers."""

import base64
import contextlib
import json
import os
import signal
import ssl
import sys
import time
import urllib.request

import harness
from etcd_rig import KEY, PROGRAM, encoded, is_installed, openssl
from harness import Cluster, expect, wait_until

COVERS = ["net_real/etcd/*", "core/meta/journal/lead.*", "core/meta/failover/servers.*", "core/meta/failover/history.*",
          "core/meta/failover/agreement.*"]
TIER = "soak"

MB = 1000 * 1000
SERVERS = ("meta", "meta2")

# `dfs local up` writes the configuration of etcd at each start, so options are added on the way. During any exec a
# process has no command line; the shell prolongs that moment, in which etcd must not be started a second time.
WRAPPER = """#!{python}
import json, os, sys
with open(sys.argv[2]) as file:
    config = json.load(file)
with open(sys.argv[2], "w") as file:
    json.dump({{**config, "enable-grpc-gateway": True, **{options!r}}}, file)
os.environ.update(PROGRAM={program!r}, CONFIG=sys.argv[2])
os.execl("/bin/sh", "sh", "-c", 'sleep 0.5; exec "$PROGRAM" --config-file "$CONFIG"')
"""


@contextlib.contextmanager
def cluster_on_etcd(options, config):
    """Two metadata servers, and members of etcd with these options."""
    cluster = Cluster(data=1, metadata=2, config=["replication=1", harness.NEVER_EVICTS, *config])
    with open(cluster.file("etcd"), "w", encoding="utf-8") as file:
        file.write(WRAPPER.format(python=sys.executable, options=options, program=PROGRAM))
    os.chmod(cluster.file("etcd"), 0o755)
    path = os.environ["PATH"]
    os.environ["PATH"] = cluster.top + os.pathsep + path
    try:
        with cluster:
            yield cluster
    finally:
        os.environ["PATH"] = path


def members(cluster):
    return cluster.setting("meta", "journal_servers").split(",")


def ask(cluster, method, body, member=0):
    """The answer of a member of etcd; None: it refuses, or does not answer."""
    context = ssl.create_default_context(cafile=cluster.path("ca.pem"))
    context.load_cert_chain(cluster.path("meta.pem"), cluster.path("meta.key"))
    request = urllib.request.Request(f"{members(cluster)[member]}/v3/{method}", json.dumps(body).encode())
    try:
        with urllib.request.urlopen(request, timeout=harness.PATIENCE_S, context=context) as answer:
            return json.load(answer)
    except OSError:
        return None


def do(cluster, method, body, member=0):
    return wait_until(lambda: ask(cluster, method, body, member), 10, f"etcd answers {method}")


def metrics(cluster, name):
    url = f"http://{cluster.setting(name, 'http')}/metrics"
    with urllib.request.urlopen(url, timeout=harness.PATIENCE_S) as answer:
        lines = answer.read().decode().splitlines()
    return {key: float(value) for key, value in (line.rsplit(" ", 1) for line in lines if line.startswith("dfs_meta"))}


def check(cluster, name):
    """Waits until status has this check."""
    return wait_until(lambda: next((one for one in cluster.status()["checks"] if one["name"] == name), None), 20, name)


def wait_well(cluster):
    wait_until(lambda: cluster.checks() == [], 20, "status has no check")


def store_files(cluster, count):
    os.mkdir(cluster.file("in"))
    for number in range(count):
        cluster.random_file(f"in/{number}", 0)
    cluster.good("put", "-r", cluster.file("in"), "in")


def beats_written(cluster):
    keys = do(cluster, "kv/range", {"key": encoded("dfs/"), "range_end": encoded("dfs0"), "keys_only": True})["kvs"]
    return next(int(one["version"]) for one in keys if base64.b64decode(one["key"]).endswith(b"/beat"))


def test_lookups_write_nothing():
    """Only time makes the leader write beats. The servers compact the history, and know the size and quota of etcd."""
    with cluster_on_etcd({"quota-backend-bytes": 16 * MB}, ["lead_timeout=1m", "list_page=1"]) as cluster:
        store_files(cluster, 50)
        started = time.monotonic()
        before = beats_written(cluster)
        for _ in range(10):
            expect(len(cluster.json("ls", "in")) == 50, "a listing takes one lookup for each file")
        written = beats_written(cluster) - before
        expect(written <= 2 + (time.monotonic() - started) / 12, f"500 lookups wrote {written} beats")
        wait_until(lambda: ask(cluster, "kv/range", {"key": encoded("x"), "revision": 1}) is None, 10, "a compaction")
        wait_until(lambda: metrics(cluster, "meta").get("dfs_meta_etcd_quota_bytes") == 16 * MB, 10, "the quota")
        expect(0 < metrics(cluster, "meta")["dfs_meta_etcd_bytes"] < MB, "the size")
        wait_well(cluster)


def test_full():
    """Status warns before etcd is full, names it when it is, with or without a leader, and its remedy works."""
    def fill():
        return ask(cluster, "kv/put", {"key": encoded("other"), "value": encoded("x" * 100_000)})

    def alarms():
        return do(cluster, "maintenance/alarm", {"action": "GET"}).get("alarms")

    with cluster_on_etcd({"quota-backend-bytes": 4 * MB}, ["lead_timeout=10s"]) as cluster:
        cluster.good("put", "-", "file", stdin=b"content")
        wait_until(lambda: len(cluster.status().get("metadata", [])) == 2, 10, "both servers have begun, and compacted")
        while int(do(cluster, "maintenance/status", {})["dbSize"]) < 3.1 * MB:
            fill()
            time.sleep(0.15)  # etcd knows its size only after a commit
        expect("4.0 MB quota" in check(cluster, "ETCD_NEARLY_FULL")["text"], "the quota is named")

        wait_until(lambda: not fill() and alarms(), 10, "etcd raises its alarm")
        expect("alarm disarm" in check(cluster, "ETCD_FULL")["remedy"], "the remedy")
        for name in SERVERS:
            wait_until(lambda name=name: "etcd database is full" in cluster.log(name), 10, f"{name} logs it")
        for name in SERVERS:
            cluster.kill(name)
            cluster.up_without_waiting(name)
        wait_until(lambda: b"etcd database is full" in b"".join(cluster.dfs("status")[1:]), 20, "without a leader")

        revision = do(cluster, "kv/range", {"key": encoded("x")})["header"]["revision"]
        ask(cluster, "kv/compaction", {"revision": revision, "physical": True})
        for member in range(len(members(cluster))):
            wait_until(lambda member=member: ask(cluster, "maintenance/defragment", {}, member) is not None and
                       int(do(cluster, "maintenance/status", {}, member)["dbSize"]) < MB, 10, "the database shrinks")
        for alarm in alarms():
            do(cluster, "maintenance/alarm", dict(alarm, action="DEACTIVATE"))
        cluster.good("put", "-", "later", stdin=b"more")
        expect(cluster.good("get", "file", "-") == b"content", "nothing is lost")
        wait_well(cluster)


def issue_for_etcd(cluster, days):
    openssl("req", "-new", *KEY, "-subj", "/CN=dfs-meta", "-keyout", cluster.path("journal.key"), "-out",
            cluster.file("request"))
    openssl("x509", "-req", "-in", cluster.file("request"), "-CA", cluster.path("ca.pem"), "-CAkey",
            cluster.path("ca.key"), "-set_serial", days, "-days", days, "-out", cluster.path("journal.pem"))


@harness.tier("gate")
def test_a_standby_that_differs():
    """Status names a standby's differing settings and its expiring certificate for etcd, until they are fixed."""
    def restart(**settings):
        cluster.stop(standby)
        for key, value in settings.items():
            cluster.set(standby, key, value)
        cluster.up_without_waiting(standby)

    with cluster_on_etcd({}, ["lead_timeout=1m", "data_transport=sealed"]) as cluster:
        standby = next(name for name in SERVERS if not metrics(cluster, name)["dfs_meta_ready"])
        address = cluster.setting(standby, "listen")
        issue_for_etcd(cluster, 3)
        restart(data_transport=None, trash_keep="1s", list_page=7, journal_certificate="journal.pem",
                journal_key="journal.key")
        words = check(cluster, "SETTINGS_DIFFER")["text"]
        expect(address in words and words.endswith(": data_transport, trash_keep"), words)
        words = check(cluster, "ETCD_CERTIFICATE")["text"]
        expect(address in words and "expires in 2 days" in words, words)
        days = (metrics(cluster, standby)["dfs_meta_etcd_certificate_end_seconds"] - time.time()) / 86400
        expect(2 < days <= 3, f"the metric has {days} days")

        issue_for_etcd(cluster, 100)
        cluster.kill(standby, signal.SIGHUP)
        wait_until(lambda: "ETCD_CERTIFICATE" not in cluster.checks(), 20, "a reload ends the alarm")
        restart(data_transport="sealed", trash_keep=None)
        wait_well(cluster)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
