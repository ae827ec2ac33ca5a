#!/usr/bin/env python3
"""Local files: a stored file has the bytes of one moment, a written file is whole or absent, and files that are left out are reported."""

import json
import os
import resource
import signal
import stat
import subprocess
import sys
import threading
import time

import harness
from harness import Cluster, expect

COVERS = ["net_real/local_file*", "apps/cli/transfer/transfer.*", "apps/cli/transfer/cmd_put.c",
          "apps/cli/transfer/cmd_get.c", "apps/cli/sync/*"]
TIER = "gate"

# Every command that prints, with what it needs.
PRINTING = (["ls"], ["ls", "-l", "-r"], ["stat", "kept/a"], ["versions", "kept/a"], ["node", "list"],
            ["status"], ["fsck"], ["explain", "kept/a"],
            ["whoami"], ["put", "--help"])


def test_everything():
    with Cluster(data=3) as cluster:
        cluster.good("put", "-", "kept/a", stdin=b"kept")
        sizes_that_are_not_true(cluster)
        files_that_change(cluster)
        trees(cluster)
        equal_names(cluster)
        targets(cluster)
        descriptors(cluster)
        pipes(cluster)
        lost_output(cluster)
        closed_descriptors(cluster)
        out_of_reach(cluster)


def write(path, content, mode="wb"):
    with open(path, mode) as file:
        file.write(content)


def read(path):
    with open(path, "rb") as file:
        return file.read()


def sizes_that_are_not_true(cluster):
    """Files of /proc report a size of 0, those of /sys always 4096."""
    paths = ["/proc/version", "/proc/sys/kernel/ostype", "/sys/kernel/mm/transparent_hugepage/enabled", "/sys/class/net/lo/mtu"]
    for path in filter(os.path.exists, paths):
        put = cluster.json("put", path, "from-the-system")
        expect(put["size"] == len(read(path)), f"{path}: put says {put}")
        expect(cluster.good("get", "from-the-system", "-") == read(path), f"{path} came back different")
    with open("/proc/version", "rb") as file:
        code, _, err = run_with(cluster, ["put", "-", "redirected"], stdin=file)
    expect(code == 0 and cluster.good("get", "redirected", "-") == read("/proc/version"), f"redirected: {err}")
    holes = cluster.file("holes")
    write(holes, b"")
    os.truncate(holes, 5_000_000)
    cluster.good("put", holes, "holes")
    expect(cluster.good("get", "holes", "-") == bytes(5_000_000), "a file that is one hole")


def run_with(cluster, words, **options):
    """As cluster.dfs, with what subprocess can do to descriptors and limits."""
    options.setdefault("stdout", subprocess.PIPE)
    done = subprocess.run([harness.program("dfs"), *words], stderr=subprocess.PIPE, check=False, timeout=harness.COMMAND_S,
                          env=dict(os.environ, DFS_PROFILE=cluster.path("profile.json")), **options)
    return done.returncode, done.stdout, done.stderr.decode()


class Writer:
    """Changes a file again and again until the block ends."""

    def __init__(self, change):
        self.change = change
        self.over = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self):
        while not self.over.is_set():
            self.change()
            time.sleep(0.001)

    def __enter__(self):
        self.thread.start()

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()


def files_that_change(cluster):
    log = cluster.random_file("log", 20_000_000)
    cluster.good("put", log, "log")
    before = read(log)

    def append():
        write(log, b"one line more\n", "ab")

    def rewrite():
        with open(log, "r+b") as file:
            file.write(os.urandom(4096))

    for change in (append, rewrite):
        with Writer(change):
            line = cluster.bad(3, "changed while", "put", log, "log")
        expect("--growing" in line and log in line, f"no way out: {line}")
        expect(cluster.good("get", "log", "-") == before, "the version before is no longer the newest")
    with Writer(append):
        cluster.good("put", "--growing", log, "log")
    stored = cluster.good("get", "log", "-")
    expect(len(stored) >= len(before) and read(log).startswith(stored), "a log is not stored as it was")
    os.mkdir(cluster.file("logs"))
    os.rename(log, cluster.file("logs/log"))
    log = cluster.file("logs/log")
    write(cluster.file("logs/quiet"), b"quiet")
    with Writer(append):
        code, _, err = cluster.dfs("put", "-r", cluster.file("logs"), "logs")
    expect(code == 3 and b"1 stored, 1 not stored (1 changed" in err, f"a tree with a log: {code}: {err.decode()}")
    expect([entry["path"] for entry in cluster.json("ls", "-r", "logs/")] == ["logs/quiet"], "the others are stored")


def trees(cluster):
    tree = cluster.file("tree")
    os.makedirs(os.path.join(tree, "sub"))
    write(os.path.join(tree, "sub", "a"), b"a")
    os.symlink(tree, cluster.file("link"))
    cluster.good("put", "-r", cluster.file("link"), "by-link")
    expect(cluster.good("get", "by-link/sub/a", "-") == b"a", "a link that was given is not followed")

    os.symlink("sub/a", os.path.join(tree, "shortcut"))
    os.mknod(os.path.join(tree, "device"), stat.S_IFCHR | 0o600, 0)  # this number needs no privileges
    code, _, err = cluster.dfs("put", "-r", tree, "partly")
    expect(code == 1 and b"2 stored, 1 not stored (1 devices" in err, f"what is passed over: {code}: {err.decode()}")
    expect(b"/device: REFUSED: a device" in err, f"not named: {err.decode()}")
    expect(cluster.json("stat", "partly/shortcut")["target"] == "sub/a", "a link is stored as a link")

    write(os.path.join(tree, "\n" * 255), b"x")
    code, _, err = cluster.dfs("put", "-r", tree, "names")
    expect(code == 3 and b"2 stored, 2 not stored (1 failed" in err, f"too long once escaped: {code}: {err.decode()}")

    os.mkdir(cluster.file("hollow"))
    cluster.good("put", "-r", cluster.file("hollow"), "hollow")
    expect(cluster.json("stat", "hollow")["kind"] == "folder", "an empty folder")
    cluster.good("put", cluster.random_file("at-the-top", 1), ".")
    cluster.good("rm", "at-the-top")
    cluster.bad(2, "invalid path", "put", "-r", tree, ".")
    code, _, err = run_with(cluster, ["put", "-r", ".", "here/"], cwd=os.path.join(tree, "sub"))
    expect(code == 0 and cluster.good("get", "here/a", "-") == b"a", f"put -r . : {code}: {err}")


def equal_names(cluster):
    out = cluster.file("out")
    os.mkdir(out)
    for name in ("one", "two"):
        os.mkdir(cluster.file(name))
        write(cluster.file(f"{name}/f"), name.encode())
        cluster.good("put", cluster.file(f"{name}/f"), f"{name}/f")
    for second in ("two/f", "one/f", "/one/f"):
        cluster.bad(2, "same target", "get", "one/f", second, out)
        expect(os.listdir(out) == [], "nothing is written")
    for second in (cluster.file("two/f"), cluster.file("one/../one//f")):
        cluster.bad(2, "same target", "put", cluster.file("one/f"), second, "same/")
    expect(cluster.json("ls", "-r", "same/") == [], "nothing is stored")


def targets(cluster):
    """Whatever goes wrong with a local file, the old one stays and nothing else does."""
    place = cluster.file("place")
    os.mkdir(place)
    target = os.path.join(place, "target")
    write(target, b"old")
    cluster.good("put", cluster.random_file("big", 3_000_000), "big")
    code, _, err = run_with(cluster, ["get", "big", target], preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20)))
    expect(code == 3 and "File too large" in err, f"no room: {code}: {err}")
    expect(read(target) == b"old" and os.listdir(place) == ["target"], f"after a failed get: {os.listdir(place)}")
    cluster.bad(3, "No space left", "get", "big", "/dev/full")
    cluster.bad(3, "File name too long", "get", "big", os.path.join(place, "n" * 256))
    cluster.bad(3, "NOT_FOUND", "get", "big", os.path.join(place, "none/"))
    os.mkdir(os.path.join(place, "big"))
    cluster.bad(2, "Is a directory", "get", "big", place)
    expect(sorted(os.listdir(place)) == ["big", "target"], f"left behind: {os.listdir(place)}")


def descriptors(cluster):
    """A name such as /dev/stdout means the open descriptor, so bytes that are in the file already stay."""
    log = cluster.file("appended")
    for name in ("/dev/stdout", "-", "/dev/fd/1"):
        write(log, b"first\n")
        with open(log, "ab") as file:
            code, _, err = run_with(cluster, ["get", "kept/a", name], stdout=file)
        expect(code == 0 and read(log) == b"first\nkept", f"{name}: {code}: {err}{read(log)!r}")


def pipes(cluster):
    """Pipes by name are waited for; a signal ends that, unless the process was started without it."""
    pipe = cluster.file("pipe")
    os.mkfifo(pipe)

    def start(*words, **options):
        return subprocess.Popen([harness.program("dfs"), *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                env=dict(os.environ, DFS_PROFILE=cluster.path("profile.json")), **options)

    process = start("get", "big", pipe)
    expect(read(pipe) == cluster.good("get", "big", "-") and process.wait(harness.COMMAND_S) == 0, "a get into a pipe")
    for words in (["put", pipe, "piped"], ["get", "big", pipe]):
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
            process = start(*words)
            harness.wait_for_handler(process.pid, number)
            process.send_signal(number)
            _, err = process.communicate(timeout=harness.COMMAND_S)
            expect(process.returncode == 3 and b"ABORTED" in err, f"{words} after {number}: {process.returncode}: {err.decode()}")
    process = start("put", pipe, "piped", preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN))
    time.sleep(0.5)
    process.send_signal(signal.SIGHUP)
    write(pipe, b"through")
    expect(process.wait(harness.COMMAND_S) == 0 and cluster.good("get", "piped", "-") == b"through", "a put under nohup")


def lost_output(cluster):
    for words in (*PRINTING, ["get", "kept/a", cluster.file("copy")], ["put", cluster.file("copy"), "kept/b"]):
        for more in ([], ["--json"]):
            with open("/dev/full", "wb") as full:
                code, _, err = run_with(cluster, [*words, *more], stdout=full)
            expect(code == 3 and err.count("\n") == 1 and "No space left on device" in err, f"{words + more}: {code}: {err}")
    code, _, err = run_with(cluster, ["get", "big", "-"], stdout=os.open("/dev/full", os.O_WRONLY))
    expect(code == 3 and "No space left" in err, f"get to a full disk: {code}: {err}")
    for words in (["ls", "-r"], ["get", "big", "-"], ["--help"]):
        reader, writer = os.pipe()
        os.close(reader)
        code, _, err = run_with(cluster, words, stdout=writer)
        os.close(writer)
        expect(code == -signal.SIGPIPE and err == "", f"{words} without a reader: {code}: {err}")


def closed_descriptors(cluster):
    """A program started without standard files, as by `ssh host 'dfs put a b <&- >&- 2>&-'`, writes its messages into no file of the user."""
    copy = cluster.file("unspoilt")
    for code, words in ((0, ["put", cluster.file("big"), "unspoilt"]), (0, ["get", "unspoilt", copy]), (3, ["ls"]), (3, ["get", "unspoilt", "-"]),
                        (3, ["put", "-", "from-nowhere"])):
        got, _, _ = harness.run("sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh", harness.program("dfs"), *words,
                                env={"DFS_PROFILE": cluster.path("profile.json")})
        expect(got == code, f"{words} without standard files: exit {got}")
    expect(harness.digest(copy) == harness.digest(cluster.file("big")), "words in a user's file")


def out_of_reach(cluster):
    """When metadata is gone, not every file waits for it."""
    with open(cluster.path("profile.json"), encoding="utf-8") as file:
        profile = json.load(file)
    profile.update(request_timeout="1s", connect_timeout="1s")
    with open(cluster.path("hasty.json"), "w", encoding="utf-8") as file:
        json.dump(profile, file)
    os.mkdir(cluster.file("many"))
    for i in range(40):
        write(cluster.file(f"many/{i}"), b"x")
    cluster.kill("meta")
    files = [cluster.file(f"many/{i}") for i in range(40)]
    code, _, err = cluster.dfs("put", *files, "many/", profile=cluster.path("hasty.json"))
    # Eight run at a time, and each of the first seven failures may start another before the eighth arrives.
    failed = err.count(b": UNREACHABLE: ")
    expect(code == 3 and 8 <= failed <= 15 and b"0 stored, 40 not stored (%d failed, %d skipped)" % (failed, 40 - failed) in err,
           f"without metadata: {code}: {err.decode()}")
    cluster.bad(3, "UNREACHABLE", "put", "-r", cluster.file("many"), "many", profile=cluster.path("hasty.json"))


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
