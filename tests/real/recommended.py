#!/usr/bin/env python3
"""The safe defaults: --recommended of dfs local up and dfs cluster init, and dfs config recommend."""

from __future__ import annotations

import contextlib
import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import harness
from harness import Cluster, expect, program, run
from releases import previous_programs
from setup import Site

COVERS = ["apps/cli/admin/recommend.*", "apps/cli/admin/cmd_config.c", "apps/cli/local/*local.*", "apps/dfs_meta.c",
          "apps/cli/host/cmd_init.c", "core/setup/recommended.*", "core/meta/persist/settings.*"]
TIER = "gate"

DEFAULTS = {"mount_mode": "posix", "ack": "available", "trash_when_full": "expire", "risky_copies": "refuse"}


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


def expect_rows(rows: list[dict[str, Any]], usual: str, **others: str) -> None:
    """`usual`: the source and state of the settings that have their defaults. `others` begin with a value."""
    found = {row["name"]: f"{row['value']} {row['source']} {row['state']}" for row in rows}
    expect(found == {name: f"{value} {usual}" for name, value in DEFAULTS.items()} | others, f"{found}")


def expect_defaults(rows: list[dict[str, Any]]) -> None:
    expect({row["name"]: row["value"] for row in rows if row["state"] == "matches"} == DEFAULTS, f"{rows}")


def test_default_cluster() -> None:
    with not_created() as cluster:
        out, err = up(cluster, "--json")
        expect("recommended" not in json.loads(out) and err == "", out + err)
        expect_defaults(cluster.json("config", "recommend"))
        expect(cluster.good("config", "recommend") == b"All of these settings have their safe defaults.\n", "the text")
        for name in DEFAULTS:
            cluster.good("config", "unset", name)
        expect_rows(cluster.json("config", "recommend"), "default matches")

        cluster.bad(2, "--yes requires --apply", "config", "recommend", "--yes")
        cluster.bad(2, "does not apply", "config", "list", "--apply")
        cluster.bad(2, "unexpected argument", "config", "recommend", "ack", "--apply")

        expect(cluster.json("config", "set", "mount_mode", "default")["value"] == "private", "the word of 0.6")
        text = cluster.good("config", "recommend").decode()
        expect(text.startswith("mount_mode: private; recommended: posix\n") and "ack" not in text.split()
               and text.endswith("run: dfs config set mount_mode posix\n"), text)
        expect_rows(cluster.json("config", "recommend", "--apply"), "cluster applied",
                    mount_mode="private cluster kept")
        cluster.good("config", "unset", "mount_mode")
        expect_rows(cluster.json("config", "recommend", "--apply", "--yes"), "cluster matches",
                    mount_mode="posix cluster applied")


def test_stored_values_override_files() -> None:
    with not_created() as cluster:
        # The second attempt completes the cluster that the first one asked for.
        cluster.bad(2, "unknown setting", "local", "up", "--recommended", "--data", 1, "--dir", cluster.dir,
                    "--config", "nothing=1")
        out, err = up(cluster)
        expect(all(f"  {name} {value}: " in out for name, value in DEFAULTS.items()) and err == "", f"{out}{err}")
        expect_rows(cluster.json("config", "recommend"), "cluster matches")

        out, err = restart(cluster, "--recommended", "--config", "mount_mode=private")
        expect("mount_mode" not in out and err.count("\n") == 1 and "dfs config unset mount_mode" in err, out + err)
        expect_rows(cluster.json("config", "recommend"), "cluster matches")
        cluster.good("config", "unset", "mount_mode")
        out, err = restart(cluster, "--recommended", "--json")
        expect("recommended" not in json.loads(out) and err == "", f"a restart: {out}{err}")
        expect_rows(cluster.json("config", "recommend"), "cluster matches", mount_mode="private file kept")


def test_explicit_options_win() -> None:
    with not_created() as cluster:
        out, err = up(cluster, "--config", "mount_mode=private", "--recommended", "--json")
        stored = {name: value for name, value in DEFAULTS.items() if name != "mount_mode"}
        expect(json.loads(out)["recommended"] == stored and err == "", out + err)
        cluster.set("meta", "mount_mode", "default")  # as 0.6 has written it
        restart(cluster)
        expect_rows(cluster.json("config", "recommend", "--apply"), "cluster matches", mount_mode="private file kept")


def test_previous_leader() -> None:
    """Its defaults differ, and must not pass for somebody's choice."""
    with Cluster(data=1, config=["ack=all"], folder=previous_programs()) as cluster:
        expect_rows(cluster.json("config", "recommend"), "", mount_mode="private default differs",
                    ack="all file kept", trash_when_full="keep default differs", risky_copies="warn default differs")
        expect(b"when the leader is upgraded" in cluster.good("config", "recommend"), "the advice")
        setting = cluster.json("config", "get", "trash_when_full")
        expect([setting[key] for key in ("value", "source", "default", "file")] == ["keep", "default", "keep", None],
               f"{setting}")


def test_cluster_init() -> None:
    with Site() as site:
        site.init("--recommended")
        expect(site.made["recommended"] == DEFAULTS, f"{site.made['recommended']}")
        site.start_first_host()
        site.login()
        expect_rows(json.loads(site.dfs("config", "recommend", "--json")), "cluster matches")
    for options in ((), ("--recommended",)):
        with Site() as site:
            code, out, err = run(program("dfs"), "cluster", "init", "--address", site.address, *options,
                                 "--config-dir", site.path("first"), "--data-dir", site.path("data"))
            expect((code, err, b"  mount_mode posix: " in out) == (0, b"", bool(options)), f"{out!r} {err!r}")
            code, _, err = run(program("dfs-meta"), "--config", site.path("first", "meta.json"), "--recommended")
            expect(code == 2 and b"requires --make-store" in err, f"dfs-meta --recommended: exit {code}: {err!r}")


def test_restored_backup_keeps_its_mode() -> None:
    with Site() as site:
        site.init()
        site.start_first_host()
        site.login()
        expect_defaults(json.loads(site.dfs("config", "recommend", "--json")))
        site.dfs("config", "set", "mount_mode", "private")
        meta = ("--config", site.path("first", "meta.json"))
        for number, options in enumerate((("--fresh-store", "--recommended"), ())):
            backup = site.path(f"backup{number}")
            site.dfs("meta", "backup", backup)
            site.stop("meta")
            shutil.rmtree(site.path("data", "meta"))
            site.dfs("meta", "restore", backup, "--dir", site.path("data", "meta"))
            with open(site.path("meta.log"), "ab") as log:
                site.processes["meta"] = subprocess.Popen([program("dfs-meta"), *meta, *options], stderr=log)
            expect(site.dfs("config", "get", "mount_mode") == b"private\n", f"the mode after a start with {options}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
