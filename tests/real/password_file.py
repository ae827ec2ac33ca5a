#!/usr/bin/env python3
"""Running clients reread their password_file after a refused login, before they fail a call."""

from __future__ import annotations

import itertools
import os
import sys
import time

import harness
from harness import expect, program, run, wait_until
from mount_rig import Mount, skip_without_fuse, write
from s3_harness import S3Cluster

COVERS = ["apps/lib/account.*", "apps/mount/login.*", "core/client/identity.*", "core/client/session.c"]
TIER = "gate"

LIFETIME_S = 10


def test_rotation() -> None:
    config = [harness.NEVER_EVICTS, f"token_lifetime={LIFETIME_S}s", "token_leeway=1s"]
    with S3Cluster(config=config) as cluster, Mount(cluster) as mount:
        numbers = itertools.count()

        def change_files(password: bytes) -> None:
            for user in "admin", "s3":
                write(cluster.path(f"{user}.password"), password)

        def change_accounts(password: bytes) -> None:
            for user in "admin", "s3":
                code, _, err = run(program("dfs-auth"), "user", "passwd", user, "--config", cluster.path("auth.json"),
                                   stdin=password)
                expect(code == 0, f"user passwd: {err.decode()}")

        change_files(b"second password")
        change_accounts(b"second password")
        for _ in range(LIFETIME_S + 3):
            time.sleep(1)
            os.mkdir(mount.file(str(next(numbers))))
            cluster.client.request("PUT", "/bucket/key", b"1").expect(200)
        expect("rejected" not in cluster.log("s3"), "the gateway has lost its login")
        change_accounts(b"third password")
        wait_until(lambda: run("mkdir", mount.file(str(next(numbers))))[0] != 0, LIFETIME_S, "the login is refused")
        advice = f"rejected the password in {cluster.path('s3.password')}; write the current one there"
        try:
            wait_until(lambda: advice in cluster.log("s3"), LIFETIME_S, "the gateway names its file")
        except harness.Failed:
            print(cluster.log("s3"), cluster.log("auth"), sep="\n")
            raise
        change_files(b"third password")
        os.mkdir(mount.file("at once"))
        wait_until(lambda: cluster.client.request("PUT", "/bucket/key", b"2").status == 200, 5, "the gateway logs in")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
