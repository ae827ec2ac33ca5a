#!/usr/bin/env python3
"""One part of a cluster after the other is killed, cut off, filled or misconfigured: `dfs status` names the part and the remedy.

    tests/real/troubles.py [--all] [WORDS...]     the rows of the table without the slow ones; all; or those whose first column has one of the words

For each row of TROUBLES the driver causes the trouble, waits for the words, mends it, and waits until `dfs status` says that all is well. It prints how long both took.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import resource
import shutil
import signal
import subprocess
import sys
import time
import traceback
import urllib.request
from typing import Callable, NamedTuple

import harness
from harness import Cluster, Failed, expect, wait_until

COVERS = ["apps/cli/admin/cmd_health.c"]
TIER = "gate"

Mend = Callable[[], object]

SERVERS = ("d1", "d2", "d3")

# What `dfs status` shows of one alarm, or a line of its standard error.
ALARM = re.compile(r"^[A-Z_]+  .*\n {9}.*$|^(?:dfs: |note |/).*$", re.MULTILINE)


class Trouble(NamedTuple):
    """`words`: all of them stand in one alarm or one line. `log`: then this server's log has the next words."""

    what: str
    cause: Callable[[Cluster], Mend]
    words: tuple[str, ...]
    slow: bool = False
    log: tuple[str, str] | None = None


def start(cluster: Cluster, name: str) -> None:
    cluster.up_without_waiting(name, "--fault-socket", cluster.path(f"{name}.fault"))


# Parts are ended and started --------------------------------------------------------------------------------------------------------------------


def ends(*names: str) -> Callable[[Cluster], Mend]:
    def cause(cluster: Cluster) -> Mend:
        for name in names:
            cluster.kill(name)
        return lambda: [start(cluster, name) for name in names]
    return cause


def hangs(name: str) -> Callable[[Cluster], Mend]:
    def cause(cluster: Cluster) -> Mend:
        cluster.kill(name, signal.SIGSTOP)
        return lambda: cluster.kill(name, signal.SIGCONT)
    return cause


def restart(cluster: Cluster, name: str) -> None:
    if cluster.is_running(name):
        cluster.stop(name)
    start(cluster, name)


# The network ------------------------------------------------------------------------------------------------------------------------------------


def fault(name: str, command: Callable[[Cluster], dict[str, object]]) -> Callable[[Cluster], Mend]:
    def cause(cluster: Cluster) -> Mend:
        expect(cluster.fault(name, command(cluster))["ok"], f"{name} takes the fault")
        return lambda: cluster.fault(name, {"heal": {}})
    return cause


def address(cluster: Cluster, name: str) -> str:
    return f"127.0.0.1:{cluster.daemons()[name]['port']}"


# Disks ------------------------------------------------------------------------------------------------------------------------------------------


def put_in_vain(cluster: Cluster) -> subprocess.Popen[bytes]:
    """A change that waits until the trouble is mended."""
    return subprocess.Popen([harness.program("dfs"), "put", __file__, "waits"], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                            env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")})


def metadata_is_full(cluster: Cluster) -> Mend:
    """The system lets its files grow no more, as on a full disk."""
    pid = cluster.pid("meta")
    limit = resource.prlimit(pid, resource.RLIMIT_FSIZE)
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (0, limit[1]))
    put = put_in_vain(cluster)

    def mend() -> None:
        resource.prlimit(pid, resource.RLIMIT_FSIZE, limit)
        expect(put.wait(harness.COMMAND_S) == 0, "the file is stored when there is room")
    return mend


def metadata_is_removed(cluster: Cluster) -> Mend:
    shutil.rmtree(cluster.path("meta"))
    return lambda: None


def files_moved_away(name: str) -> Callable[[Cluster], Mend]:
    """As when its disk is not mounted any more."""
    def cause(cluster: Cluster) -> Mend:
        away = cluster.file("away")
        os.mkdir(away)
        for file in os.listdir(cluster.path(name)):
            os.rename(os.path.join(cluster.path(name), file), os.path.join(away, file))

        def mend() -> None:
            for file in os.listdir(away):
                os.rename(os.path.join(away, file), os.path.join(cluster.path(name), file))
            os.rmdir(away)
        return mend
    return cause


def read_only(name: str) -> Callable[[Cluster], Mend]:
    """New files are refused in its directory, to root as well."""
    def cause(cluster: Cluster) -> Mend:
        directory = cluster.path(name)
        if os.getuid() == 0:
            subprocess.run(["chattr", "+i", directory], check=True)
        else:
            os.chmod(directory, 0o500)
        put = put_in_vain(cluster)

        def mend() -> None:
            if os.getuid() == 0:
                subprocess.run(["chattr", "-i", directory], check=True)
            else:
                os.chmod(directory, 0o700)
            put.wait(harness.COMMAND_S)
        return mend
    return cause


# Configurations ---------------------------------------------------------------------------------------------------------------------------------


def configured(name: str, keys: Callable[[Cluster], dict[str, str]], checked: str = "") -> Callable[[Cluster], Mend]:
    """Restarted with other values of some keys. `checked`: what --check-config says of them; "": all is good, as far as this host can know."""
    def cause(cluster: Cluster) -> Mend:
        with open(cluster.path(f"{name}.json"), encoding="utf-8") as file:
            before = file.read()
        for key, value in keys(cluster).items():
            cluster.set(name, key, value)
        cluster.stop(name)
        code, out, err = harness.run(harness.program(f"dfs-{cluster.daemons()[name]['role']}"), "--check-config", "--config", cluster.path(f"{name}.json"))
        expect((code != 0) == (checked != "") and checked in (out + err).decode(), f"--check-config: exit {code}: {(out + err).decode()}")
        start(cluster, name)

        def mend() -> None:
            with open(cluster.path(f"{name}.json"), "w", encoding="utf-8") as file:
                file.write(before)
            restart(cluster, name)
        return mend
    return cause


def another_ca(cluster: Cluster) -> dict[str, str]:
    other = cluster.file("other")
    if not os.path.exists(other):
        code, _, err = harness.run(harness.program("dfs"), "cluster", "init", "--address", "127.0.0.1", "--config-dir", other, "--data-dir", cluster.file("other-data"))
        expect(code == 0, f"another cluster's CA: {err.decode()}")
    return {"ca": os.path.join(other, "ca.pem")}


def short_certificate(cluster: Cluster, lifetime: str = "20d") -> dict[str, str]:
    with open(cluster.path("auth.json"), encoding="utf-8") as file:
        issuer = {**json.load(file), "ca_key": "ca.key", "certificate_lifetime": lifetime}
    with open(cluster.path("issuer.json"), "w", encoding="utf-8") as file:
        json.dump(issuer, file)
    cluster.good("ca", "issue", "data", "--node", cluster.daemons()["d2"]["node"], "--out", cluster.path("issued.pem"), "--config", cluster.path("issuer.json"))
    os.rename(cluster.path("issued.pem"), cluster.path("short.pem"))
    return {"certificate": "short.pem", "key": "short.pem"}


def certificate_ends(cluster: Cluster) -> Mend:
    """It is mended as the remedy says: without a restart."""
    undo = configured("d2", short_certificate)(cluster)

    def mend() -> None:
        short_certificate(cluster, "400d")
        harness.wait_for_handler(cluster.pid("d2"), signal.SIGHUP)
        cluster.kill("d2", signal.SIGHUP)
        try:
            wait_until(lambda: all_is_well(cluster), 10, "the alarm ends after the reload")
            with urllib.request.urlopen(f"http://{cluster.setting('d2', 'http')}/metrics") as answer:
                end_s = re.findall(r"^dfs_host_certificate_end_seconds (\d+)", answer.read().decode(), re.MULTILINE)[0]
            expect(int(end_s) > time.time() + 300 * 86400, "the metric shows the new certificate")
        finally:
            undo()
    return mend


def older_metadata(cluster: Cluster) -> Mend:
    place = cluster.path("meta")
    cluster.stop("meta")
    shutil.copytree(place, f"{place}.old")
    start(cluster, "meta")
    cluster.good("put", "-", "newer", stdin=b"n")
    wait_until(lambda: all_is_well(cluster), 20, "all data servers know the newer one")
    cluster.stop("meta")
    os.rename(place, f"{place}.newest")
    os.rename(f"{place}.old", place)
    start(cluster, "meta")

    def mend() -> None:
        cluster.stop("meta")
        shutil.rmtree(place)
        os.rename(f"{place}.newest", place)
        start(cluster, "meta")
    return mend


def profile(**keys: object) -> Callable[[Cluster], Mend]:
    def cause(cluster: Cluster) -> Mend:
        with open(cluster.path("profile.json"), encoding="utf-8") as file:
            before = file.read()
        with open(cluster.path("profile.json"), "w", encoding="utf-8") as file:
            json.dump({**json.loads(before), **keys}, file)

        def mend() -> None:
            with open(cluster.path("profile.json"), "w", encoding="utf-8") as file:
                file.write(before)
        return mend
    return cause


TROUBLES = (
    Trouble("a data server is killed", ends("d2"), ("SERVER_GONE", "d2", "the process or its host", "restart the")),
    Trouble("a data server hangs", hangs("d2"), ("SERVER_GONE", "d2", "host hangs")),
    Trouble("the cable of a data server is cut", fault("d2", lambda cluster: {"cut": {"addr": "127.0.0.1:0"}}), ("SERVER_GONE", "d2", "the network")),
    Trouble("the UDP of a data server is blocked", fault("d2", lambda cluster: {"drop": {"message": "HEARTBEAT"}}), ("UDP_BLOCKED", "d2", "allow UDP")),
    Trouble("a data server is slow", fault("d2", lambda cluster: {"delay": {"by": "700ms", "message": "STATUS"}}), ("SERVER_SLOW", "d2", "disk and network"), slow=True),
    Trouble("a data server advertises a wrong address", configured("d2", lambda cluster: {"advertise": address(cluster, "auth")}),
            ("SERVER_UNREACHABLE", "d2", "cannot reach it", "advertise"), slow=True),
    Trouble("the disk of a data server is full", configured("d2", lambda cluster: {"capacity": "1MB"}), ("SERVER_FULL", "d2", "free some space"), slow=True),
    Trouble("the disk of a data server is gone", files_moved_away("d2"), ("SERVER_DISK", "d2", "mount"), slow=True),
    Trouble("the disk of a data server is read-only", read_only("d2"), ("SERVER_DISK", "d2", "rejects writes", "mount"), slow=True),
    Trouble("too few data servers are left", ends("d1", "d2"),
            ("FEW_SERVERS", "files cannot be stored: 1 ", "but 2 are required", "start the data servers"),
            slow=True),
    Trouble("one copy is left", ends("d1", "d2"), ("ONE_COPY", "one replica", "keep all data servers running"), slow=True),
    Trouble("all data servers are gone", ends(*SERVERS), ("NO_SERVERS", "no data servers", "start the data servers"), slow=True),
    Trouble("blocks are lost", ends(*SERVERS), ("LOST_BLOCKS", "no replica", "dfs fsck"), slow=True),
    Trouble("metadata is killed", ends("meta"), ("metadata server at 127.0.0.1:", "Connection refused", "start dfs-meta")),
    Trouble("metadata hangs", hangs("meta"), ("metadata server at 127.0.0.1:", "is hung", "start dfs-meta"), slow=True),
    Trouble("auth is killed", ends("auth"), ("AUTH_AWAY", "auth server 127.0.0.1:", "start dfs-auth"), slow=True),
    Trouble("auth hangs", hangs("auth"), ("AUTH_AWAY", "auth server 127.0.0.1:", "start dfs-auth"), slow=True),
    Trouble("the directory of metadata is removed", metadata_is_removed, (), log=("meta", "files were deleted from the metadata directory"), slow=True),
    Trouble("the disk of metadata is full", metadata_is_full, ("METADATA_DISK_FULL", "free some space"), slow=True),
    Trouble("an older copy of metadata is started", older_metadata, ("OTHER_JOURNAL", "dfs meta restore"), slow=True),
    Trouble("a certificate ends within a month", certificate_ends, ("CERTIFICATE_ENDS", "d2", "dfs ca renew", "reload")),
    Trouble("a data server has a wrong address of metadata", configured("d2", lambda cluster: {"metadata": address(cluster, "auth")}),
            ("d2 was shut down", "check its log"), log=("d2", 'certificate has the role "auth", not "meta"')),
    Trouble("a data server has the CA of another cluster", configured("d2", another_ca, "d2.pem: was not issued by the CA"),
            ("d2 was shut down", "check its log"), log=("d2", "d2.pem: was not issued by the CA")),
    Trouble("a data server has the certificate of auth", configured("d2", lambda cluster: {key: cluster.daemons_file("auth", key) for key in ("certificate", "key")},
                                                                    "not a certificate for a data server"),
            ("d2 was shut down", "check its log"), log=("d2", "not a certificate for a data server")),
    Trouble("the name of metadata does not resolve", profile(metadata=f"{'a' * 64}:7401"), ('key "metadata"', "name server")),
    Trouble("a login has ended", profile(token="", login="", password_file=""), ("dfs login",)),
)


def find_alarm(cluster: Cluster, words: tuple[str, ...]) -> tuple[str | None, str]:
    """The alarm that has all the words, and all that was shown up to then."""
    shown = ""
    with subprocess.Popen([harness.program("dfs"), "status"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")}) as status:
        assert status.stdout is not None
        for line in status.stdout:
            shown += line
            for alarm in ALARM.findall(shown):
                if all(word in alarm for word in words):
                    status.kill()  # it may go on trying
                    return alarm, shown
    return None, shown


def all_is_well(cluster: Cluster) -> bool:
    """With ack available, a cluster is healthy while one server is stopped, so their states count too."""
    return cluster.dfs("status")[0] == 0 and set(cluster.states().values()) == {"ACTIVE"}


def try_one(cluster: Cluster, trouble: Trouble) -> tuple[str, float, float]:
    """The alarm, how long it took until it came, and until all was well."""
    alarm = ""
    seen = len(cluster.log(trouble.log[0])) if trouble.log else 0
    mend = trouble.cause(cluster)
    began = time.monotonic()
    try:
        if trouble.words:
            alarm = wait_until(lambda: find_alarm(cluster, trouble.words)[0], 10, "the words")
        if trouble.log:
            name, words = trouble.log
            wait_until(lambda: words in cluster.log(name)[seen:], 10, f"the log of {name} says: {words}: {cluster.log(name)[seen:]}")
        named = time.monotonic()
    except Failed as error:
        raise Failed(f"{error}: {trouble.words}; dfs status says:\n{find_alarm(cluster, trouble.words)[1]}") from error
    finally:
        mend()
    mended = time.monotonic()
    wait_until(lambda: all_is_well(cluster), 20, "all is well again")
    return alarm, named - began, time.monotonic() - mended


def main() -> int:
    parser = argparse.ArgumentParser(description="Troubles of a cluster, and what dfs status says of them.")
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--show", action="store_true", help="print each alarm")
    parser.add_argument("words", nargs="*")
    options = parser.parse_args()
    harness.end_in_order()
    chosen = [trouble for trouble in TROUBLES
              if (any(word in trouble.what for word in options.words) if options.words else options.all or not trouble.slow)]
    failures = 0
    with Cluster(data=len(SERVERS), config=("heartbeat_interval=500ms", "repair_grace=0s", "brake_release=4"), faults=True) as cluster:
        cluster.good("put", "-", "kept", stdin=b"k" * 3_000_000)
        wait_until(lambda: all_is_well(cluster), 20, "all is well")
        for trouble in chosen:
            try:
                alarm, named, well = try_one(cluster, trouble)
                print(f"{trouble.what:60} named after {named:4.1f} s, well again after {well:4.1f} s", flush=True)
                if options.show:
                    print(alarm, flush=True)
            except Exception as error:  # pylint: disable=broad-except
                print(f"{trouble.what:60} FAILED: {error if isinstance(error, Failed) else traceback.format_exc()}", flush=True)
                failures += 1
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
