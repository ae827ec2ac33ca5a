"""etcd for tests: members on loopback with certificates, in a directory of their own.

    with Etcd() as etcd:
        etcd.urls       what the key "journal_servers" gets
        etcd.kill("e1"); etcd.start("e1")
"""

import base64
import json
import os
import shutil
import signal
import ssl
import subprocess
import tempfile
import urllib.error
import urllib.request

from harness import expect, run, wait_until
from ports import free_ports

PROGRAM = shutil.which("etcd")


def is_installed():
    """Says so where it is not: a test is then skipped."""
    if PROGRAM is None:
        print("skipped: etcd is not installed (package etcd-server)")
    return PROGRAM is not None


def encoded(text):
    """Keys and values in etcd's JSON."""
    return base64.b64encode(text.encode()).decode()


KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")


def openssl(*words):
    code, _, err = run("openssl", *words)
    expect(code == 0, err.decode())


def issue(folder, user, name="node"):
    """NAME.pem and NAME.key, by the CA of the folder. With them a member proves who it is, and a client that it is `user`."""
    with open(f"{folder}/names", "w", encoding="utf-8") as file:
        file.write("subjectAltName=IP:127.0.0.1\n")
    openssl("req", *KEY, "-keyout", f"{folder}/{name}.key", "-out", f"{folder}/{name}.request", "-subj", f"/CN={user}")
    openssl("x509", "-req", "-in", f"{folder}/{name}.request", "-CA", f"{folder}/ca.pem", "-CAkey", f"{folder}/ca.key", "-CAcreateserial",
            "-extfile", f"{folder}/names", "-days", 2, "-out", f"{folder}/{name}.pem")


def make_certificates(folder, user):
    """A CA, and what it issues."""
    openssl("req", "-x509", *KEY, "-keyout", f"{folder}/ca.key", "-out", f"{folder}/ca.pem", "-subj", "/CN=test CA",
            "-addext", "keyUsage=critical,keyCertSign", "-days", 2)
    issue(folder, user)


class Etcd:
    """`quota`: of the database, in bytes. Without `tls` everybody may ask over plain HTTP."""

    def __init__(self, members=3, quota=0, tls=True, user="dfs-meta"):
        self.top = tempfile.mkdtemp(prefix="dfs-etcd-")
        self.tls = tls
        self.quota = quota
        scheme = "https" if tls else "http"
        ports = free_ports(2 * members)
        self.names = [f"e{number}" for number in range(1, members + 1)]
        self.clients = {name: f"{scheme}://127.0.0.1:{port}" for name, port in zip(self.names, ports)}
        self.peers = {name: f"{scheme}://127.0.0.1:{port}" for name, port in zip(self.names, ports[members:])}
        self.advertised = {}  # where it differs from `clients`
        self.processes = {}
        make_certificates(self.top, user)

    def __enter__(self):
        try:
            for name in self.names:
                self.start(name, "new")
            self.wait()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()
            process.wait()
        if os.environ.get("DFS_KEEP"):
            print(f"    kept: {self.top}")
        else:
            shutil.rmtree(self.top, ignore_errors=True)

    @property
    def urls(self):
        return ",".join(self.clients.values())

    def file(self, name):
        return os.path.join(self.top, name)

    def start(self, name, state="existing"):
        """Starts a member that is not running. `state`: "new" for all members of a new cluster."""
        words = [PROGRAM, "--name", name, "--data-dir", self.file(name), "--listen-client-urls", self.clients[name],
                 "--advertise-client-urls", self.advertised.get(name, self.clients[name]),
                 "--listen-peer-urls", self.peers[name], "--initial-advertise-peer-urls", self.peers[name],
                 "--initial-cluster", ",".join(f"{one}={url}" for one, url in self.peers.items()), "--initial-cluster-state", state,
                 "--initial-cluster-token", self.top, "--quota-backend-bytes", str(self.quota), "--snapshot-count", "5000", "--logger", "zap"]
        if self.tls:
            words += ["--client-cert-auth", "--peer-client-cert-auth"]
            for kind in ("", "peer-"):
                words += [f"--{kind}cert-file", self.file("node.pem"), f"--{kind}key-file", self.file("node.key"), f"--{kind}trusted-ca-file", self.file("ca.pem")]
        with open(self.file(f"{name}.log"), "ab") as log:
            self.processes[name] = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def wait(self):
        """Until a majority answers."""
        wait_until(lambda: self.leader() is not None and self.ask("kv/range", {"key": encoded("x")}) is not None, 10, f"etcd answers; logs in {self.top}")

    def kill(self, name, number=signal.SIGKILL):
        self.processes[name].send_signal(number)
        if number == signal.SIGKILL:
            self.processes[name].wait()

    def pause(self, name):
        self.kill(name, signal.SIGSTOP)

    def resume(self, name):
        self.kill(name, signal.SIGCONT)

    def replace(self, name):
        """A member that has lost its disk leaves, and an empty one takes its place."""
        self.kill(name)
        shutil.rmtree(self.file(name))
        others = [one for one in self.names if one != name]
        lost = next(member["ID"] for member in self.ask("cluster/member/list", {}, others)["members"] if member.get("name") == name)
        wait_until(lambda: self.ask("cluster/member/remove", {"ID": lost}, others), 10, f"{name} leaves")
        wait_until(lambda: self.ask("cluster/member/add", {"peerURLs": [self.peers[name]]}, others), 10, f"{name} is expected")
        self.start(name)

    def add_learner(self, name):
        scheme = "https" if self.tls else "http"
        client, peer = (f"{scheme}://127.0.0.1:{port}" for port in free_ports(2))
        wait_until(lambda: self.ask("cluster/member/add", {"peerURLs": [peer], "isLearner": True}), 10, f"{name} is expected")
        self.names.append(name)
        self.clients[name], self.peers[name] = client, peer
        self.start(name)
        wait_until(lambda: (self.ask("maintenance/status", {}, [name]) or {}).get("leader"), 10, f"{name} follows")

    def change_member(self, verb, name):
        """`verb`: promote or remove."""
        def find():
            members = wait_until(lambda: self.ask("cluster/member/list", {}, others), 10, "etcd answers")["members"]
            return next((member for member in members if member["peerURLs"] == [self.peers[name]]), {})

        def is_done():
            member = find()
            if not member or (verb == "promote" and not member.get("isLearner")):
                return True
            return self.ask(f"cluster/member/{verb}", {"ID": member["ID"]}, others)

        others = [one for one in self.names if one != name]
        wait_until(is_done, 10, f"{verb} {name}")

    def revision(self):
        return int(wait_until(lambda: self.ask("kv/range", {"key": encoded("x")}), 10, "etcd answers")["header"]["revision"])

    def leader(self):
        """The name of the member that leads; None: nobody does."""
        for name in self.names:
            status = self.ask("maintenance/status", {}, [name])
            if status and status.get("leader") == status["header"]["member_id"]:
                return name
        return None

    def ask(self, method, body, members=None, timeout_s=5):
        """The answer (JSON) of the first member that gives one; None: nobody does."""
        context = None
        if self.tls:
            context = ssl.create_default_context(cafile=self.file("ca.pem"))
            context.load_cert_chain(self.file("node.pem"), self.file("node.key"))
        for name in members or self.names:
            request = urllib.request.Request(f"{self.clients[name]}/v3/{method}", json.dumps(body).encode())
            try:
                with urllib.request.urlopen(request, timeout=timeout_s, context=context) as answer:
                    return json.load(answer)
            except (urllib.error.URLError, OSError, ValueError):
                continue
        return None

    def free_room(self):
        """What an operator does after "database space exceeded", when batches have been trimmed. Those are forgotten a moment after the trim."""
        def is_small(name):
            expect(self.ask("maintenance/defragment", {}, [name]) is not None, f"{name} defragments")
            return int(self.ask("maintenance/status", {}, [name])["dbSize"]) < self.quota / 2

        for name in self.names:
            wait_until(lambda name=name: is_small(name), 10, f"the database of {name} is small again")
        for alarm in self.ask("maintenance/alarm", {"action": "GET"}).get("alarms", []):
            expect(self.ask("maintenance/alarm", dict(alarm, action="DEACTIVATE")) is not None, "the alarm ends")

    def value(self, key):
        found = self.ask("kv/range", {"key": encoded(key)}).get("kvs", [])
        return base64.b64decode(found[0].get("value", "")) if found else None
