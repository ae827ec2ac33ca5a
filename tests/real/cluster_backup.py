#!/usr/bin/env python3
"""dfs cluster backup, verify and restore on the loopback interface."""

from __future__ import annotations

import io
import json
import pathlib
import shutil
import subprocess
import sys
import tarfile
import time

import harness
import ports
from control import Host, Site
from etcd_rig import is_installed
from harness import expect, program, run, wait_until

COVERS = ["apps/cli/backup/*", "apps/common/backup/*", "apps/cli/setup/cmd_cluster.c", "apps/control/restored.*",
          "apps/cli/plans/restore.c", "apps/cli/setup/server_files.*"]
TIER = "gate"
ECDSA_KEY = ("ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBPqPNwVZ"
             "syp7B0EXLoudHn+yTvCEbBPC76MVT7+V3CsW8NYfBQZ5fEo57tOaoZ7vfkXzSXSq527cn2quP0p3lgE=")


def key_pair(path: pathlib.Path) -> str:
    run("age-keygen", "-o", path)
    return str(run("age-keygen", "-y", path)[1].decode().strip())


def start_with_a_data_server(site: Site) -> Host:
    first, data = site.start(), site.host("data")
    data.good("node", "join", first.address, "--token", site.made["token"], "--disk", data.top / "disk",
              "--name", "data", "--port", ports.reserve()[0])
    data.start("data")
    wait_until(lambda: "ACTIVE" in site.client("node", "list", "--json"), 10, "the data server joins")
    return first


def start_with_a_sealed_file(site: Site) -> Host:
    (site.first.etc / "meta.json").write_text(json.dumps(
        site.first.config("meta") | {"data_transport": "sealed", "replication": 1, "trash_keep": "3d"}))
    first = start_with_a_data_server(site)
    site.client("put", __file__, "sealed")
    return first


def expect_service(site: Site, host: Host) -> None:
    host.start()
    wait_until(lambda: not (host.etc / "restored.json").exists(), 10, "the agent completes the restore")
    profile = site.top / "profile.json"
    moved = {"auth": host.address, "metadata": host.config("meta")["listen"].replace("0.0.0.0", "127.0.0.1")}
    profile.write_text(json.dumps(json.loads(profile.read_text()) | moved))
    wait_until(lambda: "ACTIVE" in site.client("node", "list", "--json"), 10, "the data server follows")
    expect(site.client("get", "sealed", "-") == pathlib.Path(__file__).read_text(), "the old login reads the file")


@harness.tier("quick")
def test_restore_at_a_new_address() -> None:
    with Site() as site:
        first, new, foreign = start_with_a_sealed_file(site), site.host("new"), site.host("foreign")
        key, archive, bad = site.top / "key", site.top / "archive", site.top / "bad"
        public = key_pair(key)
        names = [f"{'long' * 50}/{i:0200}" for i in range(3)]
        site.client("touch", *names)
        taken = first.good("cluster", "backup", archive, "--recipient", public)
        status = json.loads(run(program("dfs"), "status", "--json", "--profile", site.top / "profile.json")[1])
        expect(status["last_backup_ms"] == 0 < taken["taken_ms"], "an archive beside the metadata does not count")
        whole = archive.read_bytes()
        (first.etc / "data.secrets").write_text(f"1 {'0' * 64}\n")
        first.bad("data secret 1", "cluster", "backup", archive, "--recipient", public)
        expect(archive.read_bytes() == whole and not list(site.top.glob("*.new-*")), "a failure leaves the old archive")
        first.kill()
        listed = new.good("cluster", "verify", archive, "--identity", key, "--files")
        expect([file["path"] for file in listed] == [*names, "sealed"], f"{listed}")

        plain = run("age", "-d", "-i", key, archive)[1]
        with tarfile.open(fileobj=io.BytesIO(plain)) as tar:
            starts = {member.name.split("-")[0]: member.offset_data for member in tar}
        damaged = [whole[:40], whole[:-1], whole + b"x", whole[:999] + bytes(16) + whole[1015:]]
        for wrong in [plain[:starts["restored"] - 512],
                      *(plain[:at + 70] + b"!!" + plain[at + 72:] for at in (starts["keys"], starts["checkpoint"]))]:
            damaged.append(run("age", "-r", public, stdin=wrong)[1])
        for content in damaged:
            bad.write_bytes(content)
            new.bad("damaged", "cluster", "restore", bad, "--identity", key, *new.layout)
        key_pair(site.top / "other")
        new.bad("wrong private key", "cluster", "restore", archive, "--identity", site.top / "other", *new.layout)
        new.bad("--identity", "cluster", "restore", archive, *new.layout)
        restore = ("cluster", "restore", archive, "--identity", key)
        new.bad("not installed", *restore, *new.layout, env={"PATH": str(new.top)})
        foreign.good("cluster", "init", *foreign.layout)
        foreign.bad("another cluster", *restore, *foreign.layout)

        (new.etc / "restored.json").mkdir(parents=True)  # interrupts it just before the end
        expect(run(program("dfs"), *restore, *new.layout, "--config-dir", new.etc)[0] == 3, "the restore fails")
        (new.etc / "restored.json").rmdir()
        new.good(*restore, *new.layout)
        (new.top / "var/etcd/1/member/wal").mkdir(parents=True)
        new.bad("already configures", *restore, *new.layout)
        expect(new.config("meta")["trash_keep"] == "3d", "the settings of the files are restored")
        expect_service(site, new)
        expect(not (new.top / "var/etcd").exists() and list(new.top.glob("var/etcd.old-*/1")), "old etcd data is aside")


def test_restore_on_the_former_host() -> None:
    with Site() as site:
        first, key, archive = start_with_a_sealed_file(site), site.top / "key", site.top / "archive"
        first.good("cluster", "backup", archive, "--recipient", key_pair(key))
        site.client("mkdir", "after")
        first.good("cluster", "secret")
        restore = ("cluster", "restore", archive, "--identity", key, *first.layout)
        for role in ("auth", "meta", "control"):
            first.bad("systemctl stop", *restore, "--yes")
            first.kill(role)
        first.bad("--yes", *restore)
        store = first.top / "var/meta"
        store.rename(first.top / "disk")
        store.symlink_to(first.top / "disk")
        first.bad("mount point or a link", *restore, "--yes")
        store.unlink()
        (first.top / "disk").rename(store)

        before = set(first.files().values())
        for name in ("meta.json", "auth.json"):  # as after an interruption
            (first.etc / name).rename(first.etc / f"{name}.old-1")
        first.bad("--yes", *restore)
        (first.etc / "restored.json").mkdir()  # interrupts it again, just before the end
        expect(run(program("dfs"), *restore, "--yes", "--config-dir", first.etc)[0] == 3, "the restore fails")
        (first.etc / "restored.json").rmdir()
        code, out, err = run(program("dfs"), *restore, "--config-dir", first.etc)
        expect(code == 0 and b"no file contents" in out and b"until they join again" in out, f"{code} {out!r} {err!r}")
        lost = [content for content in before - set(first.files().values()) if b'"configured"' not in content]
        expect(not lost, f"all old files are kept, except the learned addresses: {lost}")
        expect_service(site, first)
        expect("after" not in site.client("ls"), "the metadata is that of the archive")


def test_passphrase_and_retention() -> None:
    with Site() as site:
        first, new, store, phrase = site.start(), site.host("new"), site.top / "store", site.top / "phrase"
        # The checkpoint must be larger than one read of the replay.
        subprocess.run(["xargs", "-0", "-P8", "-n100", program("dfs"), "touch", "--profile", site.top / "profile.json"],
                       input="\0".join(f"{i:0900}" for i in range(1300)), text=True, check=True)
        store.mkdir()
        ours = [f"dfs-{site.made['cluster'][:8]}-{year}0101T000000Z.tar.age" for year in (2001, 2998, 2999)]
        others = ["notes", "dfs-00000000-20010101T000000Z.tar.age"]
        for name in ours + others:
            (store / name).touch()
        first.bad("age: ", "cluster", "backup", store, "--recipient", "age1wrong", "--keep", 1)
        first.bad("at least 1", "cluster", "backup", store, "--keep", 0)
        new.bad("on a control host", "cluster", "backup", store)
        phrase.write_text("correct horse\n")
        archive = pathlib.Path(first.good("cluster", "backup", store, "--passphrase-file", phrase, "--keep", 2)["file"])
        expect(set(harness.tree(store)) == {archive.name, ours[2], *others}, "only this cluster's old archives go")
        expect(new.good("cluster", "verify", archive, "--passphrase-file", phrase)["files"] == 1300, "all files count")
        phrase.write_text("wrong horse\n")
        new.bad("wrong passphrase", "cluster", "restore", archive, "--passphrase-file", phrase, *new.layout)


def test_warnings_and_errors() -> None:
    with Site() as site:
        first = site.start()
        key, archive, recipients = site.top / "key", site.top / "archive", site.top / "recipients"
        public = key_pair(key)
        recipients.write_text(f"{public}\n{ECDSA_KEY}\n")
        backup = (program("dfs"), "cluster", "backup", "--config-dir", first.etc, "--recipient")
        code, _, err = run(*backup, recipients, archive)
        expect(code == 0 and b"line 2; that key cannot open the archive" in err, f"a skipped key: {code} {err!r}")

        code, _, err = run(*backup, public, key)
        expect(code != 0 and b"is no archive" in err and public in key.read_text(), f"the key as the archive: {err!r}")

        archive.write_bytes(run("age", "--armor", "-r", public, stdin=run("age", "-d", "-i", key, archive)[1])[1])
        first.good("cluster", "verify", archive, "--identity", key)

        err = run(*backup, public, site.top, "--keep", 1)[2]
        expect(b"on the same disk as the metadata" in err, f"a nightly backup beside the metadata: {err!r}")

        full = site.top / "age"
        full.write_text(f'#!/bin/sh\nexec {shutil.which("age")} "$@" > /dev/full\n')
        full.chmod(0o755)
        code, _, err = run(*backup, public, archive, env={"PATH": str(site.top)})
        expect(code != 0 and b"the disk for the archive is full" in err, f"a full disk: {code} {err!r}")


def check_outdated_accounts(primary: Host, current: Host, behind: Host, recipient: str) -> None:
    backup = ("cluster", "backup", primary.top / "accounts", "--recipient", recipient)
    behind.good(*backup)
    behind.kill("auth")
    primary.good("cluster", "token")  # adds an account
    primary.kill("auth")
    behind.start("auth")
    wait_until(lambda: behind.log("auth").count("started") == 2, 10, "the secondary starts")
    behind.bad(f"{current.name} has newer accounts", *backup)
    current.good(*backup)


@harness.tier("soak")
def test_former_host_returns() -> None:
    if not is_installed():
        raise harness.Skipped("etcd is not installed")
    with Site() as site:
        first, key, archive = site.start(), site.top / "key", site.top / "archive"
        former = site.host("former").join(first)
        wait_until(lambda: first.hosts()["former"]["state"] == "up", 10, "the second host starts")
        first.good("cluster", "backup", archive, "--recipient", key_pair(key))
        third = site.host("third").join(first)
        first.wait_for_voters(3)
        check_outdated_accounts(first, former, third, key_pair(key))
        site.client("mkdir", "after")
        third.kill()
        former.kill("control")
        first.processes["meta"].terminate()
        first.processes["meta"].wait()
        first.kill()
        shutil.rmtree(first.etc)
        (first.top / "var").rename(first.top / "original")
        first.good("cluster", "restore", archive, "--identity", key, *first.layout)
        first.start()
        wait_until(lambda: not (first.etc / "restored.json").exists(), 10, "the agent completes the restore")
        former.start("control")
        wait_until(lambda: former.processes["meta"].poll() is not None, 10, "the former host stops")

        former.kill()
        first.kill("meta")
        shutil.rmtree(first.top / "var/meta")
        site.client("meta", "restore", str(first.top / "original/meta"), "--dir", str(first.top / "var/meta"))
        first.start("meta")
        wait_until(lambda: "outdated list" in first.log("control"), 10, "the original list of hosts is replaced")
        former.join(first)
        wait_until(lambda: [host["state"] for host in first.hosts().values()] == ["up", "up"], 10, "a host joins")
        expect("after" in site.client("ls"), "the original directory has the later changes")


def test_former_host_runs_beside_the_restored_one() -> None:
    """The second restore revokes its predecessor; the first one finds no list of hosts in the archive."""
    with Site() as site:
        former, key, archive = start_with_a_sealed_file(site), site.top / "key", site.top / "archive"
        recipient, stale = key_pair(key), site.top / "stale.json"
        for new in (site.host("second"), site.host("third")):
            former.good("cluster", "backup", archive, "--recipient", recipient)
            shutil.copy(site.top / "profile.json", stale)
            former.kill()
            new.good("cluster", "restore", archive, "--identity", key, *new.layout)
            expect_service(site, new)
            former.start()
            with open(site.top / "mkdir.log", "wb") as log, \
                    subprocess.Popen([program("dfs"), "mkdir", "lost", "--profile", stale], stderr=log) as change:
                wait_until(lambda: b"restored on another host" in run(program("dfs"), "status", "--profile", stale)[1],
                           60, "the former host says what to do")
                wait_until(lambda: "blocked" in (site.top / "mkdir.log").read_text(), 30, "it refuses the change")
                time.sleep(2)  # longer than the pause between retries
                change.kill()
            code, names, _ = run(program("dfs"), "ls", "--profile", stale)
            expect(code == 0 and b"lost" not in names, f"the former host has accepted no change: {code} {names}")
            site.client("mkdir", new.name)
            former.kill()
            former = new


@harness.tier("soak")
def test_own_metadata_server_is_down() -> None:
    """It has not saved the others' addresses, so only the control agent's list has them."""
    if not is_installed():
        raise harness.Skipped("no etcd")
    with Site() as site:
        h1, recipient = start_with_a_sealed_file(site), key_pair(site.top / "key")
        h2 = site.host("h2").join(h1)
        site.host("h3").join(h1)
        h1.wait_for_voters(3)
        h1.kill("meta")
        (h1.etc / "meta.json.map").unlink()
        wait_until(lambda: any(host["metadata"] == "leader" for host in h2.hosts().values()), 20, "a failover")
        h1.good("cluster", "token", "--replace", "data")
        h1.good("cluster", "backup", site.top / "backup", "--recipient", recipient)
        h1.good("cluster", "verify", site.top / "backup", "--identity", site.top / "key")


@harness.tier("soak")
def test_local_cluster() -> None:
    """The profile selects it, and the restore happens in place."""
    with harness.Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        key, archive = pathlib.Path(cluster.file("key")), cluster.file("archive")
        cluster.good("put", "-", "before", stdin=b"kept")
        cluster.good("cluster", "backup", archive, "--recipient", key_pair(key))
        cluster.good("cluster", "verify", archive, "--identity", key)
        cluster.good("rm", "before")
        cluster.good("put", "-", "after", stdin=b"later")
        restore = ("cluster", "restore", archive, "--identity", key)
        cluster.bad(3, "stop it with dfs local down", *restore, "--yes")
        cluster.good("local", "down", "--dir", cluster.dir)
        cluster.bad(3, "use --yes", *restore)
        expect(b"dfs local up --dir" in cluster.good(*restore, "--yes"), "it says how to continue")
        cluster.up()
        expect(cluster.good("ls") == b"before\n" and cluster.good("get", "before", "-") == b"kept", "the old state")


def test_rebuild_from_a_metadata_backup() -> None:
    with Site() as site:
        first, kept, tar = start_with_a_sealed_file(site), site.host("kept"), site.top / "metadata.tar"
        site.client("meta", "backup", str(tar))
        first.kill()
        shutil.copytree(first.top / "var/auth", kept.etc / "auth")
        for name in ("ca.pem", "ca.key", "root.secret"):
            shutil.copy(first.etc / name, kept.etc)
        kept.bad("data secret 1", "cluster", "verify", tar, "--secrets", kept.etc)
        shutil.copy(first.etc / "data.secrets", kept.etc)
        kept.bad("dfs cluster restore", "cluster", "init", *kept.layout)
        shutil.rmtree(first.etc)
        shutil.rmtree(first.top / "var")
        first.bad("--secrets", "cluster", "restore", tar, *first.layout)
        first.good("cluster", "restore", tar, "--secrets", kept.etc, *first.layout)
        expect_service(site, first)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if shutil.which("age") else harness.SKIPPED)
