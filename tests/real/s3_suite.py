#!/usr/bin/env python3
"""Runs the tests of s3-tests.txt against a gateway, and fails on any failure that the list does not explain.

DFS_S3_TESTS names a checkout of ceph/s3-tests, and DFS_S3_PYTHON an interpreter that has its requirements.
DFS_S3_ONLY is a regular expression that selects tests.
"""

import configparser
import os
import re
import sys

import harness
from harness import Skipped, expect, run
from s3 import client_with_scope
from s3_harness import S3Cluster


def listed():
    """The names, each with the reason why it fails, or ""."""
    with open(os.path.join(os.path.dirname(__file__), "s3-tests.txt"), encoding="utf-8") as file:
        return dict(line.strip().partition(" ")[::2] for line in file if not line.startswith("#"))


def write_configuration(cluster, checkout):
    config = configparser.RawConfigParser()
    config.read(os.path.join(checkout, "s3tests.conf.SAMPLE"))
    config["DEFAULT"].update(zip(("host", "port"), cluster.client.address.split(":")))
    for section in config.sections():
        if "access_key" in config[section]:
            config[section].update(access_key=cluster.client.key, secret_key=cluster.client.secret)
    other = client_with_scope(cluster, "other", "rw:/s3/other")
    config["s3 alt"].update(access_key=other.key, secret_key=other.secret)
    config["s3 main"].update(display_name="admin", user_id="admin")
    with open(cluster.file("s3tests.conf"), "w", encoding="utf-8") as file:
        config.write(file)
    return cluster.file("s3tests.conf")


def test_s3_tests():
    checkout = os.environ.get("DFS_S3_TESTS")
    if not checkout:
        raise Skipped("DFS_S3_TESTS does not name a checkout of ceph/s3-tests")
    tests = {name: reason for name, reason in listed().items() if re.search(os.environ.get("DFS_S3_ONLY", ""), name)}
    chosen = []
    for name in ("test_s3.py", "test_headers.py"):
        path = os.path.join(checkout, "s3tests", "functional", name)
        with open(path, encoding="utf-8") as file:
            defined = set(re.findall(r"^def (test_\w+)", file.read(), re.MULTILINE))
        chosen += [f"{path}::{test}" for test in tests if test in defined]
    with S3Cluster(buckets=()) as cluster:
        cluster.good("config", "set", "retention_max", "3650d")
        _, out, err = run(os.environ.get("DFS_S3_PYTHON", sys.executable), "-m", "pytest", "-q", "-rpfE", "--tb=short",
                          "-p", "no:cacheprovider", "-W", "ignore", *chosen, timeout=6 * harness.COMMAND_S,
                          env={**cluster.environment(), "S3TEST_CONF": write_configuration(cluster, checkout),
                               "BOTO_DISABLE_CRT": "true"})  # that signer rejects the bad requests of five tests
        expect(cluster.is_running("s3"), f"the gateway has exited: {cluster.log('s3')[-1000:]}")
    passed = set(re.findall(r"^PASSED .*::(\w+)$", out.decode(), re.MULTILINE))
    print(f"    {len(passed)} of {len(tests)} passed")
    wrong = [test for test, reason in tests.items() if (test in passed) == bool(reason)]
    report = "".join(line for line in (out + err).decode().splitlines(True) if not line.startswith("PASSED"))
    expect(not wrong, f"unexpected outcomes: {' '.join(wrong)}\n{report}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
