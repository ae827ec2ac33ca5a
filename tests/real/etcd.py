#!/usr/bin/env python3
"""The log over etcd: every verb and refusal against real members, which are killed, paused and filled meanwhile."""

import json
import os
import shutil
import subprocess
import sys
import time

import harness
from etcd_rig import KEY, Etcd, encoded, is_installed, issue, make_certificates, openssl
from harness import expect, wait_until
from ports import free_ports

COVERS = ["net_real/etcd/*", "tests/real/log_verbs.c"]
TIER = "gate"

TOOL = os.path.join(os.path.dirname(harness.BIN), "tests", "real", "log_verbs")
CLUSTER = "6fa459ea-ee8a-4ca4-894e-db77e160355e"
SERVERS = ("00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002")
FULL = 512 * 1024

# A name server that never answers for the name "slow".
SLOW_NAMES = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **) = dlsym(RTLD_NEXT, "getaddrinfo");

    if (name != NULL && strcmp(name, "slow") == 0)
        pause();
    return real(name, service, hints, found);
}
"""


class Log:
    """A metadata server's side of the log: log_verbs.c, a line for each operation."""

    def __init__(self, etcd, folder=None, lead_timeout_ms=10_000, before="", preload="", user="node", wrapper=(),
                 urls=""):
        certificates = [os.path.join(folder or etcd.top, name) for name in ("ca.pem", f"{user}.pem", f"{user}.key")]
        self.process = subprocess.Popen([*wrapper, TOOL, CLUSTER, str(lead_timeout_ms), urls or before + etcd.urls,
                                         *certificates], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, env={**os.environ, "LD_PRELOAD": preload})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait()
        self.process.stdout.close()
        self.process.stderr.close()

    def begin(self, *words):
        self.process.stdin.write(" ".join(str(word) for word in words).encode() + b"\n")
        self.process.stdin.flush()

    def answer(self):
        line = self.process.stdout.readline()
        expect(line, f"log_verbs has ended: {self.process.stderr.read().decode() if not line else ''}")
        return json.loads(line)

    def ask(self, *words):
        self.begin(*words)
        return self.answer()

    def good(self, *words):
        """The answer of an operation that must succeed, perhaps after some tries."""
        def tried():
            answer = self.ask(*words)
            return answer if answer["status"] != "UNAVAILABLE" else None
        answer = wait_until(tried, 20, " ".join(str(word) for word in words))
        expect(answer["status"] == "OK", f"{words}: {answer}")
        return answer

    def refused(self, status, *words):
        answer = self.ask(*words)
        expect(answer["status"] == status, f"{words}: expected {status}: {answer}")
        return answer["words"]

    def read_all(self, number, room=2 * FULL):
        """All batches from `number` on, and how many READs they took."""
        found = []
        for reads in range(1, 10_000):
            answer = self.good("read", number + len(found), room)
            found += answer["batches"]
            if number + len(found) > answer["last"]:
                return found, reads
        raise harness.Failed("no end")


def begin_log(log):
    log.good("claim", "-", "-", "term1", "beat1", 100)


def test_verbs():
    """What each verb does and refuses."""
    with Etcd() as etcd, Log(etcd) as log:
        nothing = log.good("read", 1, FULL)
        expect((nothing["term"], nothing["beat"], nothing["first"], nothing["last"]) == ("", "", 0, 0), nothing)
        log.refused("SUPERSEDED", "beat", "term1", "x")
        begin_log(log)
        log.good("claim", "-", "-", "term1", "beat1", 100)  # the answer to the first one was lost
        log.refused("EXISTS", "claim", "-", "-", "term2", "beat2", 100)
        seen = log.good("read", 0, 0)
        expect((seen["term"], seen["beat"], seen["first"], seen["last"]) == ("term1", "beat1", 100, 100), seen)

        log.good("beat", "term1", "beat2")
        log.good("append", "term1", 101, "a*3")
        log.refused("EXISTS", "append", "term1", 101, "a*3")
        log.refused("NOT_FOUND", "append", "term1", 103, "c*3")
        log.refused("SUPERSEDED", "append", "term0", 102, "b*3")
        log.refused("EXISTS", "claim", "term1", "beat1", "term2", "beat3", 0)
        log.good("claim", "term1", "beat2", "term2", "beat3", 0)
        log.refused("SUPERSEDED", "append", "term1", 102, "b*3")
        log.good("append", "term2", 102, "b*3")
        expect(log.read_all(101)[0] == ["a*3", "b*3"], log.read_all(101))
        expect(log.good("read", 103, FULL)["batches"] == [], "nothing lies behind the newest")

        log.refused("SUPERSEDED", "trim", "term1", 102)
        log.good("trim", "term2", 102)
        log.good("trim", "term2", 101)
        left = log.good("read", 101, FULL)
        expect((left["first"], left["last"], left["batches"]) == (102, 102, []), left)
        log.refused("NOT_FOUND", "append", "term2", 101, "a*3")  # a copy of an old append that was held up
        log.good("append", "term2", 103, "c*1")
        log.good("trim", "term2", 1000)
        left = log.good("read", 103, FULL)
        expect((left["first"], left["last"], left["batches"]) == (103, 103, ["c*1"]), left)

        log.good("tell", SERVERS[1], "two")
        told = log.good("tell", SERVERS[0], "one")
        expect(told["told"] == dict(zip(SERVERS, ("one", "two"))), told)
        expect(told["replaced"] == "" and log.good("tell", SERVERS[1], "new")["replaced"] == "two", "the old record")
        expect(told["members"] == 3 and told["bytes"] > 0, told)
        wait_until(lambda: log.good("tell", SERVERS[0], "one")["present"] == 3, 20, "all members answer")
        expect(log.good("tell", SERVERS[1], "-")["told"] == {SERVERS[0]: "one"}, "a server that is forgotten")
        expect(etcd.value(f"dfs/{CLUSTER}/term") == b"term2", "the key of the term")


def test_history():
    """Checking the term writes nothing, but needs a majority. Compaction discards history, and no verb misses it."""
    with Etcd() as etcd, Log(etcd, lead_timeout_ms=2500) as log:
        log.refused("SUPERSEDED", "beat", "term1", "-")
        begin_log(log)
        log.good("append", "term1", 101, "a*3")
        revision = log.good("tell", SERVERS[0], "one")["revision"]
        for _ in range(20):
            log.good("beat", "term1", "-")
        log.refused("SUPERSEDED", "beat", "term0", "-")
        expect(etcd.revision() == revision, f"revision {etcd.revision()} after checks of the term, {revision} before")

        old = {"key": encoded("x"), "revision": revision - 1}
        expect(etcd.ask("kv/range", old) is not None, "etcd has its history")
        log.good("compact", revision)
        expect(etcd.ask("kv/range", old) is None, "the history is gone")
        log.good("compact", revision - 1)
        log.refused("NOT_FOUND", "compact", revision + 1000)
        seen = log.good("read", 101, FULL)
        expect((seen["term"], seen["beat"], seen["batches"]) == ("term1", "beat1", ["a*3"]), seen)

        etcd.kill("e2")
        etcd.kill("e3")
        for _ in etcd.names:
            log.refused("UNAVAILABLE", "beat", "term1", "-")
        told = log.ask("tell", SERVERS[0], "one")
        expect((told["members"], told["present"]) == (3, 0), f"a member without its peers does not count: {told}")


def test_learner():
    """A learner answers, but is not a member until it is promoted."""
    with Etcd(members=1) as etcd:
        etcd.add_learner("e2")
        with Log(etcd) as log:
            told = log.good("tell", SERVERS[0], "one")
            expect((told["members"], told["present"]) == (1, 1) and told["names"] == {"e1": "leader"}, told)
            etcd.change_member("promote", "e2")
            wait_until(lambda: log.good("tell", SERVERS[0], "one")["present"] == 2, 20, "it counts")


def test_unusable_advertised_urls():
    """Members advertise a closed port and the URL of another etcd. Neither is used, and neither raises an alarm."""
    with Etcd(members=1) as stranger:
        etcd = Etcd()
        for name in ("ca.pem", "node.pem", "node.key"):
            shutil.copy(stranger.file(name), etcd.file(name))
        etcd.advertised = {"e2": stranger.urls, "e3": f"https://127.0.0.1:{free_ports(1)[0]}"}
        with etcd, Log(etcd) as log, Log(etcd, urls=etcd.clients["e1"]) as narrow:
            wait_until(lambda: log.good("tell", SERVERS[0], "one")["present"] == 3, 20, "the configured URLs work")
            for _ in range(3):
                told = narrow.good("tell", SERVERS[0], "one")
            expect(list(told["names"]) == ["e1"], told)
            etcd.kill("e1")
            for _ in range(3):
                narrow.refused("UNAVAILABLE", "tell", SERVERS[0], "one")
            expect(stranger.revision() == 1, "nothing was written to the other etcd")
            expect(log.good("tell", SERVERS[0], "one")["names"]["e1"] == "absent", "the lost member is named")


def test_sizes():
    """Batches of the largest size, and many small ones."""
    with Etcd() as etcd, Log(etcd) as log:
        begin_log(log)
        large = [f"{letter}*{FULL}" for letter in "abcde"]
        for number, batch in enumerate(large, 101):
            log.begin("append", "term1", number, batch)
        log.begin("beat", "term1", "beat2")
        answers = [log.answer() for _ in range(6)]
        expect(all(answer["status"] == "OK" for answer in answers), answers)
        expect(answers[-1]["verb"] == "append", "a beat does not wait behind appends")
        expect(log.read_all(101)[0] == large, "large batches")

        small = [f"{letter}*100" for letter in "xyz" * 50]
        for number, batch in enumerate(small, 106):
            log.begin("append", "term1", number, batch)
        for _ in small:
            expect(log.answer()["status"] == "OK", "a small batch")
        found, reads = log.read_all(106)
        expect(found == small and reads < 15, f"{reads} reads of {len(small)} batches")
        etcd.kill(etcd.leader())
        expect(log.read_all(101)[0] == large + small, "nothing is lost with the leader")


def test_members_fail():
    """A member is killed, paused or replaced: the others answer. Without a majority the outcome is not known, and the same append finds out."""
    with Etcd() as etcd, Log(etcd, lead_timeout_ms=1000) as log:
        begin_log(log)
        etcd.kill("e1")  # the one that was asked
        log.good("append", "term1", 101, "a*10")
        wait_until(lambda: log.good("tell", SERVERS[0], "one")["present"] == 2, 20, "two members answer")
        etcd.replace("e1")
        wait_until(lambda: log.good("tell", SERVERS[0], "one")["present"] == 3, 20, "a new member answers")

        leader = etcd.leader()
        etcd.pause(leader)
        log.good("beat", "term1", "without-leader")
        etcd.resume(leader)

        for name in ("e1", "e2"):
            etcd.pause(name)
        lost = log.refused("UNAVAILABLE", "append", "term1", 102, "b*10")
        expect("timed out" in lost, lost)
        for name in ("e1", "e2"):
            etcd.resume(name)
        again = wait_until(lambda: next((answer for answer in [log.ask("append", "term1", 102, "b*10")] if answer["status"] != "UNAVAILABLE"), None), 20, "an answer")
        expect(again["status"] in ("OK", "EXISTS"), again)
        expect(log.read_all(101)[0] == ["a*10", "b*10"], "the batch is there once")


def test_full():
    """A full database takes no batch until an operator has made room."""
    with Etcd(members=1, quota=16 * 1024 * 1024) as etcd, Log(etcd) as log:
        begin_log(log)
        last = 100
        while (answer := log.ask("append", "term1", last + 1, f"x*{FULL}"))["status"] == "OK":
            last += 1
        expect(answer["status"] == "NO_SPACE" and "etcdctl defrag" in answer["words"], answer)
        expect("full" in log.refused("NO_SPACE", "beat", "term1", "beat2"), "a beat names the reason too")
        log.good("beat", "term1", "-")
        told = log.ask("tell", SERVERS[0], "one")
        expect((told["status"], told["present"], told["quota"]) == ("NO_SPACE", 1, etcd.quota), told)
        expect(told["bytes"] > etcd.quota * 0.9, told)
        log.good("trim", "term1", last)
        log.good("compact", etcd.revision())
        etcd.free_room()
        again = log.ask("append", "term1", last + 1, f"x*{FULL}")
        expect(again["status"] in ("OK", "EXISTS"), again)  # etcd may have taken the batch with which it said that it was full


def test_certificates():
    """Certificates that etcd refuses, and new ones without a restart."""
    with Etcd(members=1) as etcd:
        own = etcd.file("own")
        os.mkdir(own)
        make_certificates(own, "dfs-meta")
        with Log(etcd, folder=own) as log:
            refused = log.refused("UNAVAILABLE", "read", 1, 0)
            expect("certificate" in refused and etcd.urls in refused, refused)
            for name in ("ca.pem", "node.pem", "node.key"):
                os.replace(etcd.file(name), os.path.join(own, name))
                os.symlink(os.path.join(own, name), etcd.file(name))
            log.ask("reload")
            days = (log.good("read", 1, 0)["certificate"] - time.time()) / 86400
            expect(1 < days <= 2, f"the certificate expires in {days} days")


def test_only_the_configured_ca():
    """A CA that the system trusts is not trusted for etcd."""
    if not os.path.isdir("/etc/ssl/certs") or harness.run("unshare", "-rm", "true")[0] != 0:
        raise harness.Skipped("needs /etc/ssl/certs and a mount namespace")
    with Etcd(members=1) as etcd:
        own, system = etcd.file("own"), etcd.file("system")
        os.mkdir(own)
        os.mkdir(system)
        # With the name of etcd's CA, it would hide that one.
        openssl("req", "-x509", *KEY, "-keyout", f"{own}/ca.key", "-out", f"{own}/ca.pem", "-subj", "/CN=another CA")
        for name in ("node.pem", "node.key"):
            shutil.copy(etcd.file(name), own)
        shutil.copy(etcd.file("ca.pem"), system)
        openssl("rehash", system)
        shutil.copy(etcd.file("ca.pem"), os.path.join(system, "ca-certificates.crt"))
        wrapper = ("unshare", "-rm", "sh", "-c", 'mount --bind "$0" /etc/ssl/certs && exec "$@"', system)
        with Log(etcd, folder=own, wrapper=wrapper) as log:
            refused = log.refused("UNAVAILABLE", "read", 1, 0)
            expect("certificate" in refused, refused)


def test_users():
    """With users in etcd, metadata needs the right to the keys of dfs, and no other."""
    with Etcd(members=1) as etcd:
        issue(etcd.top, "stranger", "stranger")
        prefix = {"permType": "READWRITE", "key": encoded("dfs/"), "range_end": encoded("dfs0")}
        for method, body in (("user/add", {"name": "root", "password": "x"}), ("role/add", {"name": "root"}), ("user/grant", {"user": "root", "role": "root"}),
                             ("role/add", {"name": "dfs"}), ("role/grant", {"name": "dfs", "perm": prefix}), ("user/add", {"name": "dfs-meta", "password": "x"}),
                             ("user/grant", {"user": "dfs-meta", "role": "dfs"}), ("user/add", {"name": "stranger", "password": "x"}), ("enable", {})):
            expect(etcd.ask(f"auth/{method}", body, timeout_s=harness.PATIENCE_S) is not None, method)
        with Log(etcd) as log:
            begin_log(log)
            log.good("append", "term1", 101, "a*10")
            log.good("beat", "term1", "beat2")
            log.good("trim", "term1", 101)
            told = log.good("tell", SERVERS[0], "one")
            expect((told["members"], told["present"], told["quota"]) == (1, 1, 2 << 30) and told["bytes"] > 0, told)
            expect(log.ask("compact", told["revision"])["status"] in ("OK", "DENIED"), "newer releases refuse it")
            expect(log.good("read", 101, 100)["batches"] == ["a*10"], "the batch")
        with Log(etcd, user="stranger") as log:
            refused = log.refused("DENIED", "read", 1, 0)
            expect('"stranger"' in refused and "readwrite" in refused, refused)


def test_slow_names():
    """Nobody waits for a name server that does not answer: the next member is asked."""
    with Etcd(members=1) as etcd:
        source, library = etcd.file("names.c"), etcd.file("names.so")
        with open(source, "w", encoding="utf-8") as file:
            file.write(SLOW_NAMES)
        code, _, err = harness.run("cc", "-shared", "-fPIC", "-o", library, source, "-ldl")
        expect(code == 0, err.decode())
        with Log(etcd, lead_timeout_ms=1000, before="https://slow:1,", preload=library) as log:
            log.begin("read", 1, 0)
            log.begin("claim", "-", "-", "term1", "beat1", 100)
            answers = {answer["verb"]: answer for answer in (log.answer(), log.answer())}
            expect("slow" in answers["read"]["words"] and "timed out" in answers["read"]["words"], answers)
            log.good("read", 1, 0)


def test_plain():
    """On this host etcd may be asked without TLS."""
    with Etcd(members=1, tls=False) as etcd, Log(etcd) as log:
        begin_log(log)
        for number, letter in enumerate("abcdefgh", 101):
            log.good("append", "term1", number, f"{letter}*10")
        expect(log.read_all(101)[0] == [f"{letter}*10" for letter in "abcdefgh"], "all batches")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
