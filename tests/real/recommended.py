#!/usr/bin/env python3
"""--recommended of dfs local up and dfs cluster init, and dfs config recommend."""

from __future__ import annotations

import contextlib
import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import harness
from harness import Cluster, expect, program, run, wait_until
from mount_rig import Mount, skip_without_fuse
from setup import Site

COVERS = ["apps/cli/admin/recommend.*", "apps/cli/admin/cmd_config.c", "apps/cli/local/*local.*", "apps/dfs_meta.c",
          "apps/cli/setup/cmd_cluster.c", "core/setup/recommended.*", "core/meta/persist/settings.*"]
TIER = "gate"

ALL = {"mount_mode": "posix", "acls": "enabled", "ack": "available", "trash_when_full": "expire", "packs": "enabled",
       "format8": "enabled", "risky_copies": "refuse", "stream": "enabled"}
HINT = "dfs: hint: this cluster was created without --recommended; to compare, run: dfs config recommend\n"


@contextlib.contextmanager
def not_created() -> Iterator[Cluster]:
    cluster = Cluster(data=1)
    with contextlib.ExitStack() as stack:
        stack.push(cluster)
        yield cluster


def up(cluster: Cluster, *options: str) -> tuple[str, str]:
    """Returns standard output and standard error."""
    code, out, err = run(program("dfs"), "local", "up", "--data", 1, "--dir", cluster.dir, *options)
    expect(code == 0, f"local up: exit {code}: {err.decode()}")
    if not cluster.guards:
        cluster.guard_ports()
    return out.decode(), harness.without_retries(err)


def restart(cluster: Cluster, *options: str) -> tuple[str, str]:
    cluster.good("local", "down", "--dir", cluster.dir)
    return up(cluster, *options)


def summary(rows: list[dict[str, Any]]) -> dict[str, str]:
    return {row["name"]: f"{row['value']} {row['source']} {row['state']}" for row in rows}


def expect_rows(rows: list[dict[str, Any]], mount_mode: str, acls: str,
                format7: str = "enabled cluster matches") -> None:
    trash = acls.replace("enabled", "expire").replace("disabled", "keep")  # these tests always change them together
    ack = acls.replace("enabled", "available").replace("disabled", "all")
    risky = acls.replace("enabled", "refuse").replace("disabled", "warn")
    expect(summary(rows) == {"mount_mode": mount_mode, "acls": acls, "format7": format7, "ack": ack,
                             "trash_when_full": trash, "packs": acls, "format8": acls, "risky_copies": risky,
                             "stream": acls},
           f"{summary(rows)}")


def expect_state(cluster: Cluster, mount_mode: str, has_acls: bool) -> None:
    found = cluster.json("config", "get", "mount_mode")["value"], cluster.json("features")["features"]
    expect(found == (mount_mode, {"extents": True, "snapshots": True, "acls": has_acls, "format7": True,
                                  "packs": has_acls, "format8": has_acls, "stream": has_acls, "erasure": False}),
           f"{found}")


def test_new_local_cluster() -> None:
    with not_created() as cluster:
        # The second attempt completes the cluster that the first one asked for.
        cluster.bad(2, "unknown setting", "local", "up", "--recommended", "--data", 1, "--dir", cluster.dir,
                    "--config", "nothing=1")
        out, err = up(cluster)
        expect("  mount_mode posix: " in out and "  acls enabled: " in out and err == "", f"{out}{err}")
        expect_state(cluster, "posix", True)
        expect_rows(cluster.json("config", "recommend"), "posix cluster matches", "enabled cluster matches")

        out, err = restart(cluster, "--recommended", "--config", "mount_mode=private")
        expect("mount_mode" not in out and err.count("\n") == 1 and "dfs config unset mount_mode" in err, out + err)
        cluster.good("config", "unset", "mount_mode")
        out, err = restart(cluster, "--recommended", "--json")
        expect("recommended" not in json.loads(out) and err == "", f"a restart: {out}{err}")
        expect_state(cluster, "default", True)


def test_explicit_options_win() -> None:
    with not_created() as cluster:
        out, err = up(cluster, "--config", "mount_mode=private", "--recommended", "--json")
        expect(json.loads(out)["recommended"] == {name: ALL[name] for name in ALL if name != "mount_mode"}
               and err == "", out + err)
        expect(cluster.setting("meta", "mount_mode") == "default", "the file has the word that 0.4 can read")
        cluster.set("meta", "mount_mode", "private")
        restart(cluster)
        expect_rows(cluster.json("config", "recommend", "--apply"), "default file kept", "enabled cluster matches")
        expect_state(cluster, "default", True)


def test_existing_cluster() -> None:
    with not_created() as cluster:
        out, err = up(cluster, "--json")
        expect("recommended" not in json.loads(out) and err == HINT, out + err)
        expect(up(cluster)[1] == "", "only the creation prints the hint")
        expect("does not change an existing cluster" in restart(cluster, "--recommended")[1], "the warning")
        rows = cluster.json("config", "recommend")
        expect_rows(rows, "default default differs", "disabled default differs")
        text = cluster.good("config", "recommend").decode()
        expect(all(row[key] in text for row in rows[:2] for key in ("effect", "prepare", "risk")), text)
        expect("mount_mode: private; recommended: posix\n" in text and text.endswith("--apply --yes\n"), text)

        cluster.bad(2, "--yes requires --apply", "config", "recommend", "--yes")
        cluster.bad(2, "does not apply", "config", "list", "--apply")
        cluster.bad(2, "unexpected argument", "config", "recommend", "acls", "--apply", "--yes")
        code, refused, why = cluster.dfs("config", "recommend", "--apply", "--json")
        expect(code == 2 and refused == b"" and b"cannot be undone" in why and b"use --yes" in why, f"{why!r}")
        expect_state(cluster, "default", False)

        expect(cluster.json("config", "set", "mount_mode", "private")["value"] == "default", "the stored word")
        apply = ("config", "recommend", "--apply", "--yes")
        expect_rows(cluster.json(*apply), "default cluster kept", "enabled cluster applied")
        expect_state(cluster, "default", True)
        cluster.good("config", "unset", "mount_mode")
        expect(cluster.dfs(*apply[:-1])[0] == 2, "the mode alone also requires --yes")
        expect_rows(cluster.json(*apply), "posix cluster applied", "enabled cluster matches")
        expect_state(cluster, "posix", True)


def test_mounts() -> None:
    """A running mount is named, and the next one adopts the settings."""
    skip_without_fuse()
    with Cluster(data=1, config=[harness.NEVER_EVICTS], released_defaults=True) as cluster, \
            Mount(cluster, name="old") as old:
        with open(old.file("f"), "w", encoding="utf-8") as file:
            file.write("opens a session")
            clients = wait_until(lambda: [(row["name"], client["account"])
                                          for row in cluster.json("config", "recommend") for client in row["clients"]],
                                 10, "the mount renews its session")
        expect(clients == [("acls", "admin")], f"{clients}")
        expect(b"not ready: admin at 127.0.0.1" in cluster.good("config", "recommend", "--apply", "--yes"), "the text")
        with Mount(cluster, name="new") as new:
            expect("posix, from the cluster's setting mount_mode; ACLs are enforced" in new.log(), new.log())


def test_cluster_init() -> None:
    for options, stored, acls in (((), ALL, "enabled cluster matches"),
                                  (("--no-features",), {"mount_mode": "posix"}, "disabled default differs")):
        with Site() as site:
            site.init(*options)
            expect(site.made["recommended"] == stored, f"{site.made['recommended']}")
            site.start_first_host()
            site.login()
            expect_rows(json.loads(site.dfs("config", "recommend", "--json")), "posix cluster matches", acls, acls)
            site.dfs("config", "recommend", "--apply", "--yes")
            expect(json.loads(site.dfs("features", "--json"))["features"]["format7"], "--apply enables format7")
    for options, hint in (((), HINT), (("--recommended",), "")):
        with Site() as site:
            code, out, err = run(program("dfs"), "cluster", "init", "--address", site.address, *options,
                                 "--config-dir", site.path("first"), "--data-dir", site.path("data"))
            expect((code, err.decode(), b"  mount_mode posix: " in out) == (0, hint, not hint), f"{out!r} {err!r}")
            code, _, err = run(program("dfs-meta"), "--config", site.path("first", "meta.json"), "--recommended")
            expect(code == 2 and b"requires --make-store" in err, f"dfs-meta --recommended: exit {code}: {err!r}")


def test_restored_backup_keeps_its_mode() -> None:
    with Site() as site:
        site.init(released_defaults=True)
        site.start_first_host()
        site.login()
        meta = ("--config", site.path("first", "meta.json"))
        for number, (mode, options) in enumerate((("default", ("--fresh-store", "--recommended")), ("posix", ()))):
            backup = site.path(f"backup{number}")
            site.dfs("meta", "backup", backup)
            site.stop("meta")
            shutil.rmtree(site.path("data", "meta"))
            site.dfs("meta", "restore", backup, "--dir", site.path("data", "meta"))
            with open(site.path("meta.log"), "ab") as log:
                site.processes["meta"] = subprocess.Popen([program("dfs-meta"), *meta, *options], stderr=log)
            expect(site.dfs("config", "get", "mount_mode").decode() == f"{mode}\n", f"the mode is not {mode}")
            site.dfs("config", "recommend", "--apply", "--yes")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
