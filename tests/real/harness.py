"""Shared by the tests with real daemons: a cluster in a temporary directory, commands and their outcome, expectations.

A test is a script: its functions named test_* run in the order of the file, each line of output names one; the exit code is 0 when
all held, and 77 when all were skipped. DFS_BIN says where the programs are. Nothing is left running, whatever happens.
"""

import contextlib
import glob
import hashlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import traceback
import urllib.error
import urllib.request

from replica_rig import replicas_in

BIN = os.path.abspath(os.environ.get("DFS_BIN", os.path.join(os.environ.get("BUILD_RELEASE", "build/release"), "bin")))

# ci/setup unpacks etcd there.
os.environ["PATH"] += os.pathsep + os.path.abspath(os.path.join(__file__, "..", "..", "..", "build", "tools", "usr", "bin"))

# The exit code of a script that could not test anything.
SKIPPED = 77

# Time limits only end tests that hang; no test fails because the machine is slow or busy. This is the limit of a command that usually takes seconds.
COMMAND_S = 600

# Waits last up to ten times the usual seconds that the test names, and at least this long.
PATIENCE_S = 120

# The end of a line that reports a retry.
RETRYING = " (retrying)\n"

# `dfs status` gives up after seconds, also when the machine is only busy.
NO_ANSWER = re.compile(rb"(?:STATUS|status): (UNREACHABLE|UNAVAILABLE|TIMEOUT)")


# For clusters in which a server is to be evicted: after 2.5 intervals, so that a server that waits for the processor for seconds is not.
# Where no eviction is awaited, longer ones cost nothing.
EVICTS = "heartbeat_interval=2s"
NEVER_EVICTS = "heartbeat_interval=10s"


class Failed(Exception):
    pass


class Skipped(Exception):
    """The machine lacks something that the test needs."""


def tier(name=None, sanitized=None):
    """Marks a test whose tier differs from its script's TIER or SANITIZED_TIER. ci/runner reads it from the source."""
    return lambda function: function


def expect(condition, words):
    if not condition:
        raise Failed(words)


def program(name, folder=BIN):
    return os.path.join(folder, name)


def run(*command, stdin=None, env=None, timeout=COMMAND_S):
    """Exit code, standard output and standard error (bytes)."""
    whole = dict(os.environ)
    whole.update(env or {})
    done = subprocess.run([str(part) for part in command], input=stdin if stdin is not None else b"", capture_output=True,
                          env=whole, timeout=timeout, check=False)
    return done.returncode, done.stdout, done.stderr


def without_retries(output):
    """The text of a command's output without the lines that a slow machine causes."""
    return "".join(line for line in output.decode().splitlines(True) if not line.endswith(RETRYING))


def wait_until(condition, seconds, words):
    """Polls until the condition is true; its value. `seconds`: how long it may take on a machine with little else to do."""
    limit = max(PATIENCE_S, 10 * seconds)
    began = time.monotonic()
    while True:
        value = condition()
        if value:
            return value
        waited = time.monotonic() - began
        if waited > limit:
            raise Failed(f"not within {limit} s: {words}")
        time.sleep(min(max(waited / 10, 0.1), 0.5))  # most conditions start a process, so long waits poll less often


def http_status(address, path):
    """The HTTP status of an answer; None: nobody answers."""
    try:
        with urllib.request.urlopen(f"http://{address}{path}", timeout=5) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return None


def catches(pid, number):
    """Tells whether the process handles this signal."""
    with open(f"/proc/{pid}/status", encoding="ascii") as file:
        caught = next(int(line.split()[1], 16) for line in file if line.startswith("SigCgt:"))
    return caught >> (number - 1) & 1


def wait_for_handler(pid, number):
    """Waits until the process handles the signal. A process that has just started would die of it."""
    wait_until(lambda: catches(pid, number), 10, f"process {pid} catches signal {number}")


def digest(path):
    with open(path, "rb") as file:
        return hashlib.sha256(file.read()).hexdigest()


def tree(folder):
    """The files below a local folder with their content, without links."""
    found = {}
    for top, _, names in os.walk(folder):
        for name in filter(lambda name: not os.path.islink(os.path.join(top, name)), names):
            with open(os.path.join(top, name), "rb") as file:
                found[os.path.relpath(os.path.join(top, name), folder)] = file.read()
    return found


class Cluster:
    """A cluster by `dfs local up`, with a scratch directory beside it. `folder` has the programs that run it.

    It is the default cluster, except for the settings in `config`. `recommended` passes that option, which matters
    for the programs of the previous release.
    """

    def __init__(self, data=4, config=(), faults=False, folder=BIN, metadata=1, recommended=False):
        self.top = tempfile.mkdtemp(prefix="dfs-real-")
        self.dir = os.path.join(self.top, "cluster")
        self.data = data
        self.metadata = metadata
        self.config = list(config)
        self.faults = faults
        self.folder = folder
        self.recommended = recommended
        self.children = []
        self.guards = []

    def __enter__(self):
        try:
            self.up(*["--recommended"] if self.recommended else [],
                    *[word for pair in self.config for word in ("--config", pair)])
            self.guard_ports()
        except BaseException:
            self.__exit__()
            raise
        return self

    def guard_ports(self):
        """Keeps other clusters out while this one is stopped: `local up` skips a range in which a UDP port is bound."""
        for port in {daemon["port"] + side for daemon in self.daemons().values() for side in (-1, 1)}:
            self.guards.append(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
            with contextlib.suppress(OSError):  # the neighboring cluster guards it
                self.guards[-1].bind(("127.0.0.1", port))

    def __exit__(self, kind=None, *_):
        if kind is not None:
            self.report_crashes()
        run(program("dfs"), "local", "down", "--dir", self.dir)
        for guard in self.guards:
            guard.close()
        for child in self.children:
            child.kill()  # one that was started and not written down yet
            child.wait(timeout=COMMAND_S)
        if os.environ.get("DFS_KEEP"):
            print(f"    kept: {self.top}")
        else:
            shutil.rmtree(self.top, ignore_errors=True)

    def report_crashes(self):
        """A crash often shows only as a timeout, and the logs are removed with the cluster."""
        for path in glob.glob(self.path("*.log")) + glob.glob(self.file("*.log")):
            with open(path, encoding="utf-8", errors="replace") as file:
                print("".join(f"    {os.path.basename(path)}: {line}" for line in file if "assertion failed" in line), end="")

    def up(self, *options):
        words = [program("dfs", self.folder), "local", "up", "--data", self.data, "--dir", self.dir, *options]
        if self.faults:
            words.append("--faults")
        if self.metadata > 1:
            words += ["--metadata", self.metadata]
        until = time.monotonic() + COMMAND_S
        code, out, err = run(*words)
        while code != 0 and b"TIMEOUT" in err and time.monotonic() < until:  # the daemons run, and are not all active yet
            code, out, err = run(program("dfs", self.folder), "local", "up", "--dir", self.dir)
        expect(code == 0, f"local up: exit {code}: {err.decode()}{out.decode()}")

    def up_without_waiting(self, name, *options, folder=None):
        """One daemon by its own command, as a supervisor would start it; `local down` ends it. The process."""
        command = program(f"dfs-{self.daemons()[name]['role']}", folder or self.folder)
        with open(self.path(f"{name}.log"), "ab") as log:
            process = subprocess.Popen([command, "--config", self.path(f"{name}.json"), *options],
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self.children.append(process)
        with open(self.path(f"{name}.pid"), "w", encoding="utf-8") as file:
            file.write(f"{process.pid}\n")
        return process

    def set(self, name, key, value):
        """A setting of one daemon, from its next start on. None takes it out."""
        with open(self.path(f"{name}.json"), encoding="utf-8") as file:
            config = json.load(file)
        config[key] = value
        if value is None:
            del config[key]
        with open(self.path(f"{name}.json"), "w", encoding="utf-8") as file:
            json.dump(config, file)

    def file(self, name):
        return os.path.join(self.top, name)

    def path(self, name):
        return os.path.join(self.dir, name)

    def dfs(self, *words, stdin=None, profile=None, timeout=COMMAND_S, folder=BIN):
        return run(program("dfs", folder), *words, stdin=stdin, timeout=timeout,
                   env={"DFS_PROFILE": profile or self.path("profile.json")})

    def good(self, *words, **options):
        """Standard output of a command that must succeed."""
        code, out, err = self.dfs(*words, **options)
        expect(code == 0, f"dfs {' '.join(str(word) for word in words)}: exit {code}: {err.decode()}")
        return out

    def json(self, *words):
        return json.loads(self.good(*words, "--json"))

    def status(self):
        """`dfs status`, whose exit code says whether all is well."""
        code, out, err = wait_until(lambda: next((done for done in [self.dfs("status", "--json")] if not NO_ANSWER.search(done[2])), None), 30, "metadata answers")
        expect(code in (0, 1), f"dfs status: exit {code}: {err.decode()}")
        status = json.loads(out)
        expect((code == 1) == (status["checks"] != []), f"exit {code} with {status['checks']}")
        return status

    def checks(self):
        """Names of what is wrong."""
        return [check["name"] for check in self.status()["checks"]]

    def bad(self, code, name, *words, **options):
        """The one line of a command that must fail with this exit code and status. It may have said before why it was waiting."""
        got, _, err = self.dfs(*words, **options)
        line = without_retries(err)
        expect(got == code and name in line and line.count("\n") == 1,
               f"dfs {' '.join(str(word) for word in words)}: expected exit {code} with {name}, got {got}: {line}")
        return line

    def daemons(self):
        with open(self.path("cluster.json"), encoding="utf-8") as file:
            return {daemon["name"]: daemon for daemon in json.load(file)["daemons"]}

    def setting(self, name, key):
        """What the configuration of a daemon says."""
        with open(self.path(f"{name}.json"), encoding="utf-8") as file:
            return json.load(file)[key]

    def daemons_file(self, name, key):
        """The file or directory that the configuration of a daemon names."""
        return self.path(self.setting(name, key))

    def pid(self, name):
        with open(self.path(f"{name}.pid"), encoding="utf-8") as file:
            return int(file.read())

    def kill(self, name, number=signal.SIGKILL):
        os.kill(self.pid(name), number)
        if number == signal.SIGKILL:
            wait_until(lambda: not self.is_running(name), 10, f"{name} ends")

    def stop(self, name):
        """Ends a daemon in order, and waits for that."""
        self.kill(name, signal.SIGTERM)
        wait_until(lambda: not self.is_running(name), 20, f"{name} stops")

    def is_running(self, name):
        code, out, _ = run(program("dfs"), "local", "status", "--dir", self.dir, "--json")
        expect(code in (0, 1), "local status")
        return any(daemon["name"] == name and daemon["running"] for daemon in json.loads(out)) or self.is_exiting(name)

    def is_exiting(self, name):
        """A killed daemon loses its command line first, but holds its ports and locks until its last thread exits."""
        try:
            with open(f"/proc/{self.pid(name)}/status", encoding="utf-8") as file:
                status = dict(line.split()[:2] for line in file if line.startswith(("Name:", "State:", "Threads:")))
            with open(f"/proc/{self.pid(name)}/cmdline", "rb") as file:
                is_ours = status["Name:"].startswith(("dfs-", "etcd")) and not file.read()
        except OSError:
            return False
        return is_ours and (status["State:"] != "Z" or status["Threads:"] != "1")

    def states(self):
        return {node["name"]: node["state"] for node in self.json("node", "list")}

    def wait_state(self, name, state, seconds):
        wait_until(lambda: self.states().get(name) == state, seconds, f"{name} is {state}; states {self.states()}")

    def copies(self, path):
        """The fewest copies on active servers of any block."""
        return min((sum(replica["state"] == "ACTIVE" for replica in block["replicas"])
                    for block in self.json("stat", path)["blocks"]), default=0)

    def data_servers(self):
        return [name for name, facts in self.daemons().items() if facts["role"] == "data"]

    def metadata_servers(self):
        return [name for name, facts in self.daemons().items() if facts["role"] == "meta"]

    def replicas(self, *servers):
        """The replicas on the disks of these data servers or of all, whether in block files, logs or packs."""
        return [replica for name in servers or self.data_servers() for replica in replicas_in(self.path(name))]

    def stored(self):
        """The names of all replicas, also of unfinished uploads (`dfs node list` counts only what files own)."""
        return [replica.name for replica in self.replicas()]

    def log(self, name):
        with open(self.path(f"{name}.log"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def fault(self, name, command):
        """One line to a fault socket; the answer."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(PATIENCE_S)
            connection.connect(self.path(f"{name}.fault"))
            connection.sendall(json.dumps(command).encode() + b"\n")
            return json.loads(connection.makefile().readline())

    def events(self, name):
        with open(self.path(f"{name}.events"), encoding="utf-8") as file:
            return [json.loads(line) for line in file]

    def random_file(self, name, count):
        path = self.file(name)
        with open(path, "wb") as file:
            while count > 0:
                piece = min(count, 1 << 24)
                file.write(os.urandom(piece))
                count -= piece
        return path


def end_in_order():
    """Ctrl-C, and SIGTERM of a time limit, end the test's cluster too. A second signal does not interrupt that."""
    def end(number, _):
        for each in (signal.SIGTERM, signal.SIGINT):
            signal.signal(each, lambda *_: None)
        sys.exit(f"ended by {signal.Signals(number).name}")

    signal.signal(signal.SIGTERM, end)
    signal.signal(signal.SIGINT, end)


def main(module):
    """Runs the tests of a script; arguments choose some by name."""
    end_in_order()
    chosen = sys.argv[1:]
    unknown = [name for name in chosen if not callable(getattr(module, name, None))]
    if unknown:
        sys.exit(f"no such test: {' '.join(unknown)}")
    failures = passes = 0
    for name, function in list(vars(module).items()):
        if not name.startswith("test_") or not callable(function) or (chosen and name not in chosen):
            continue
        started = time.monotonic()
        try:
            function()
            outcome = "ok"
            passes += 1
        except Skipped as reason:
            outcome = f"skipped: {reason}"
        except Failed as error:
            outcome = f"FAILED: {error}"
            failures += 1
        except Exception:  # pylint: disable=broad-except
            outcome = "FAILED: " + traceback.format_exc()
            failures += 1
        print(f"{name[5:]:40} {time.monotonic() - started:6.1f} s  {outcome}", flush=True)
    return 1 if failures else 0 if passes else SKIPPED
