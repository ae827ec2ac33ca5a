#!/usr/bin/env python3
"""Metadata loses its directory, and a backup brings the files back."""

import fcntl
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import threading

import harness
from harness import NEVER_EVICTS, Cluster, expect, wait_until

COVERS = ["apps/cli/admin/cmd_meta.c", "apps/cli/backup/take.*", "apps/common/backup/restore.*", "core/wire/tar.*",
          "core/client/backup.*", "core/meta/journal/archive.*"]
TIER = "gate"


def put(cluster, names):
    """Stores random files; their digests by path."""
    digests = {}
    for name in names:
        path = cluster.random_file(name, 600_000)
        cluster.good("put", path, f"files/{name}")
        digests[f"files/{name}"] = harness.digest(path)
    return digests


def expect_whole(cluster, digests):
    for path, digest in digests.items():
        cluster.good("get", path, cluster.file("back"))
        expect(harness.digest(cluster.file("back")) == digest, f"{path} has other bytes")


def start_metadata(cluster):
    cluster.up_without_waiting("meta")
    wait_until(lambda: cluster.dfs("node", "list")[0] == 0 and set(cluster.states().values()) == {"ACTIVE"}, 30, "all data servers follow")


@harness.tier("quick")
def test_backup_and_restore():
    """Metadata loses its directory. A backup brings back its files. The newest directory, when it is found again, brings back all."""
    with Cluster(data=3, config=(NEVER_EVICTS, "repair_grace=0s")) as cluster:
        backup, lost = cluster.file("backup.tar"), cluster.file("lost")
        expect(cluster.status()["last_backup_ms"] == 0 and b"backup   none" in cluster.good("status"), "no backup yet")
        old = put(cluster, ("a", "b", "c"))
        pids = {name: cluster.pid(name) for name in cluster.daemons() if name != "meta"}

        load = {}
        clients = [threading.Thread(target=lambda part=part: load.update(put(cluster, [f"load-{part}-{i}" for i in range(6)])))
                   for part in range(2)]
        for client in clients:
            client.start()
        taken = cluster.json("meta", "backup", backup)
        for client in clients:
            client.join()
        expect(len(load) == 12, "clients were served meanwhile")
        with tarfile.open(backup) as tar:
            expect([name.partition("-")[0] for name in tar.getnames()] == ["checkpoint", "journal", "restored"], f"{tar.getnames()}")
        expect(os.stat(backup).st_mode & 0o777 == 0o600, "only its owner may read it")
        expect(cluster.status()["last_backup_ms"] == taken["taken_ms"], "status says when it was taken")

        newer = put(cluster, ("d", "e"))
        stored = set(cluster.stored())
        cluster.kill("meta")
        os.rename(cluster.path("meta"), lost)
        expect(b"Start dfs-meta" in cluster.good("meta", "restore", backup, "--dir", cluster.path("meta")), "what to do next")
        start_metadata(cluster)
        listed = {entry["path"] for entry in cluster.json("ls", "-r")}
        expect(b"backup   none outside the system disks since the cluster was created" in cluster.dfs("status")[1],
               "status does not deny the backup that was restored")
        expect(set(old) <= listed and not set(newer) & listed, f"as of the backup: {listed}")
        expect_whole(cluster, {path: digest for path, digest in {**old, **load}.items() if path in listed})
        last = put(cluster, ("f",))
        expect_whole(cluster, last)
        expect(stored <= set(cluster.stored()), "blocks of newer files are kept")

        cluster.kill("meta")
        shutil.rmtree(cluster.path("meta"))
        cluster.good("meta", "restore", lost, "--dir", cluster.path("meta"))
        start_metadata(cluster)
        expect_whole(cluster, {**old, **load, **newer})
        expect(pids == {name: cluster.pid(name) for name in pids}, "no other server was restarted")


def test_a_backup_starts_over():
    """The metadata server restarts after the command has written its first bytes."""
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster:
        directory = cluster.file("backups")
        os.mkdir(directory)
        backup = os.path.join(directory, "backup.tar")

        def stop_at_first_write():
            watch = os.open(directory, os.O_RDONLY)
            os.set_inheritable(watch, True)
            fcntl.fcntl(watch, fcntl.F_SETSIG, signal.SIGSTOP)
            fcntl.fcntl(watch, fcntl.F_NOTIFY, fcntl.DN_MODIFY)

        with subprocess.Popen([harness.program("dfs"), "meta", "backup", backup], preexec_fn=stop_at_first_write,
                              close_fds=False, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")}) as client:
            try:
                expect(os.WIFSTOPPED(os.waitpid(client.pid, os.WUNTRACED)[1]), "the backup has begun")
                cluster.kill("meta")
                start_metadata(cluster)
            finally:
                client.send_signal(signal.SIGCONT)
            err = client.communicate(timeout=harness.COMMAND_S)[1].decode()
        expect(client.returncode == 0 and "starting over" in err, f"exit {client.returncode}: {err}")
        expect(os.listdir(directory) == ["backup.tar"], "the first attempt leaves no file")
        cluster.good("meta", "restore", backup, "--dir", cluster.file("restored"))


def test_metadata_loses_its_files_while_it_runs():
    """A user removes the files. Metadata notices, writes them again, and can be killed afterwards."""
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster:
        stored = put(cluster, ("a", "b"))
        for name in os.listdir(cluster.path("meta")):
            os.remove(os.path.join(cluster.path("meta"), name))
        stored |= put(cluster, ("c",))
        wait_until(lambda: "have been rewritten" in cluster.log("meta"), 20, "all is written anew")
        cluster.kill("meta")
        start_metadata(cluster)
        expect_whole(cluster, stored)


def test_an_older_copy_after_a_clean_stop():
    """When all servers stop cleanly, data servers know the newest journal. They refuse an older copy of metadata, and accept the newest again."""
    with Cluster(data=3, config=(NEVER_EVICTS, "repair_grace=0s", "heartbeat_interval=10s")) as cluster:
        stored = put(cluster, ("a",))
        older, newest = cluster.file("older"), cluster.file("newest")
        shutil.copytree(cluster.path("meta"), older)
        stored |= put(cluster, ("b",))
        cluster.stop("meta")
        os.rename(cluster.path("meta"), newest)
        os.rename(older, cluster.path("meta"))
        cluster.up_without_waiting("meta")
        wait_until(lambda: "newer metadata" in str(cluster.status()["notes"]), 60,
                   "data servers wait for the newest journal")
        _, out, err = cluster.dfs("lost", "ls")
        expect(out == b"" and b"have not joined" in err, f"orphans are unknown: {out!r} {err!r}")
        cluster.kill("meta")
        wait_until(lambda: not cluster.is_running("meta"), 30, "metadata ends")
        shutil.rmtree(cluster.path("meta"))
        os.rename(newest, cluster.path("meta"))
        start_metadata(cluster)
        expect_whole(cluster, stored)


def test_refusals():
    """Harmful commands are refused with one sentence, and write nothing."""
    with Cluster(data=1, config=(NEVER_EVICTS,)) as cluster:
        backup, empty = cluster.file("backup.tar"), cluster.file("empty")
        cluster.good("meta", "backup", backup)
        expect("in use" in cluster.bad(2, "BAD_USAGE", "meta", "restore", backup, "--dir", cluster.path("meta")), "metadata runs")
        expect("not empty" in cluster.bad(2, "BAD_USAGE", "meta", "restore", backup, "--dir", cluster.top), "other files")
        expect("truncated" in cluster.bad(2, "BAD_CONFIG", "meta", "restore", "-", "--dir", empty, stdin=open(backup, "rb").read()[:600]),
               "a backup that was cut off")
        expect(not os.path.exists(empty), "nothing is left of it")
        cluster.good("meta", "restore", backup, "--dir", empty)

        os.rename(os.path.join(empty, "restored"), os.path.join(empty, "restoring"))  # as after a power cut
        cluster.kill("meta")
        shutil.rmtree(cluster.path("meta"))
        os.rename(empty, cluster.path("meta"))
        expect(cluster.up_without_waiting("meta").wait(timeout=harness.COMMAND_S) == 2 and "did not finish" in cluster.log("meta"),
               "metadata does not start on half a restore")
        cluster.good("meta", "restore", backup, "--dir", cluster.path("meta"))
        start_metadata(cluster)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
