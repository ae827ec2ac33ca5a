#!/usr/bin/env python3
"""The mount with real daemons: ordinary programs, two hosts, servers that go and come back, and every way to its end."""

from __future__ import annotations

import errno
import json
import os
import random
import shutil
import signal
import stat
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

import harness
from harness import Cluster, expect, program, run, wait_until
from mount_rig import Mount, expect_error, is_mounted, read, skip_without_fuse, unmounts, write

COVERS = ["apps/mount/*", "apps/cli/cmd_mount.c", "apps/lib/account.*", "apps/lib/keeper.c", "core/files/*",
          "tests/mounted/*"]
TIER = "gate"
SANITIZED_TIER = "gate"

# The checks of tests/mounted that find most in a second. ci/soak makes all of them.
PROGRAMS = ("cp_a", "mv", "tar", "git", "sqlite_rollback", "sqlite_wal", "editor", "sed", "append", "append_together", "seek_and_write", "mmap",
            "append_flag", "attributes", "group_folder")

# A client that gives up soon, so that the test need not wait for half a minute.
HASTY = {"connect_timeout": "200ms", "request_timeout": "500ms"}


def login(cluster: Any, user: str, password: str) -> list[str]:
    """The command that makes a profile with a login of its own."""
    ports = cluster.daemons()
    return ["login", user, "--password-file", password, "--auth", f"127.0.0.1:{ports['auth']['port']}", "--metadata", f"127.0.0.1:{ports['meta']['port']}",
            "--ca", cluster.path("ca.pem")]


def profile_with(cluster: Any, name: str, **changes: object) -> str:
    """A copy of the cluster's profile, beside it, because paths in it are relative."""
    path = str(cluster.path(name))
    shutil.copy(cluster.path("profile.json"), path)
    change_profile(path, **changes)
    return path


def change_profile(path: str, **changes: object) -> dict[str, Any]:
    """What it has now."""
    with open(path, encoding="utf-8") as file:
        profile: dict[str, Any] = {**json.load(file), **changes}
    if changes:
        with open(path, "w", encoding="utf-8") as file:
            json.dump(profile, file)
    return profile


def test_mistakes() -> None:
    """Each is named, and what to do; nothing is mounted."""
    for words, said in (([], "missing argument MOUNTPOINT"),
                        (["a", "b", "c"], "too many arguments"),
                        (["/tmp", "-o", "ro,durabilty=sync"], 'unknown option "durabilty"; did you mean "durability"?'),
                        (["/tmp", "-o", "uid"], "uid needs a value"),
                        (["/tmp", *["-o", "ro"] * 100, "-o", "bogus"], 'unknown option "bogus"'),
                        (["/tmp", "--uid", "nobody-here"], "is not a local user"),
                        (["/tmp", "--cache-size", "0B"], "greater than zero"),
                        (["a//b", "/tmp"], "not a valid directory path"),
                        (["/no/such/folder"], "No such file or directory"),
                        (["/etc/passwd"], "not a directory")):
        code, _, err = run(program("dfs"), "mount", *words, env={"DFS_PROFILE": "/nonexistent"})
        expect(code in (2, 3) and said in err.decode() and err.count(b"\n") == 1, f"dfs mount {words}: exit {code}: {err.decode()}")
    code, _, err = run(program("dfs"), "umount", "/tmp")
    expect(code == 2 and b"/tmp is not a dfs mount" in err, f"dfs umount of a plain folder: exit {code}: {err.decode()}")


@harness.tier(sanitized="soak")
def test_programs() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        mount.programs(*PROGRAMS)
        left = cluster.good("ls", "-r")
        expect(left == b"", f"programs removed all that they had made, and the cluster still has: {left.decode()}")
        what_is_refused(mount)
        space = os.statvfs(mount.path)
        expect(space.f_bsize == space.f_frsize, f"statfs: f_bsize is {space.f_bsize}, and f_frsize {space.f_frsize}")


def what_is_refused(mount: Mount) -> None:
    write(mount.file("a"), b"1")
    expect_error(errno.ENODATA, lambda: os.getxattr(mount.file("a"), "user.x"), "an extended attribute")
    expect_error(errno.ENAMETOOLONG, lambda: write(mount.file("n" * 256), b""), "a long name")
    os.unlink(mount.file("a"))


def test_set_id() -> None:
    """When another user changes a file, it loses its set-ID bits, here and in the cluster. Root keeps them."""
    if os.geteuid() != 0:
        raise harness.Skipped("only root can act as another user")
    changes = {"emptied": ": > {}", "replaced": "echo x > {}", "appended": "echo x >> {}", "cut": "truncate -s 1 {}"}
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        for user, before, after in ((65534, 0o6777, 0o777), (0, 0o6777, 0o6777)):
            for name, change in changes.items():
                write(mount.file(name), b"program")
                os.chmod(mount.file(name), before)
                subprocess.run(["sh", "-c", change.format(name)], cwd=mount.path, user=user, group=user,
                               extra_groups=[], check=True, timeout=harness.COMMAND_S)
                modes = os.stat(mount.file(name)).st_mode & 0o7777, int(cluster.json("stat", name)["mode"], 8)
                expect(modes == (after, after), f"{name} by user {user}: modes {modes} instead of {after}")
        # Without execute permission for the group, only its members keep set-group-ID.
        for groups, before, after in (([], 0o6666, 0o666), ([], 0o2666, 0o666), ([0], 0o6666, 0o2666)):
            for change in ("truncate -s 1 plain", "fallocate -l 9999 plain"):
                write(mount.file("plain"), b"data")
                os.chmod(mount.file("plain"), before)
                subprocess.run(change.split(), cwd=mount.path, user=65534, group=65534, extra_groups=groups, check=True,
                               timeout=harness.COMMAND_S)
                mode = os.stat(mount.file("plain")).st_mode & 0o7777
                expect(mode == after, f"{change} with the groups {groups}: mode {before:o} became {mode:o}")
        with Mount(cluster, name="other") as other:
            for host, after in ((other, 0o755), (mount, 0o4755)):
                mode = mode_after_a_late_chmod(mount, host)
                expect(mode == after, f"a chmod on {host.path} between a write and its commit left the mode {mode:o}")


def mode_after_a_late_chmod(writer: Mount, changer: Mount) -> int:
    """Only the writer's own host has seen the content that it makes set-user-ID."""
    write(writer.file("late"), b"program")
    os.chmod(writer.file("late"), 0o777)
    with open(writer.file("late"), "r+b", buffering=0) as file:
        os.seteuid(65534)
        try:
            file.write(b"changed")
        finally:
            os.seteuid(0)
        os.chmod(changer.file("late"), 0o4755)
    return stat.S_IMODE(os.stat(changer.file("late")).st_mode)


@harness.tier("quick")
def test_two_hosts() -> None:
    two_hosts(is_private=False)


def test_private_mode() -> None:
    two_hosts(is_private=True)


def two_hosts(is_private: bool) -> None:
    """A file that one host has closed is there at the next open on the other."""
    config = ["mount_mode=private"] if is_private else []
    with Cluster(data=3, config=[harness.NEVER_EVICTS, *config]) as cluster, \
            Mount(cluster) as one, Mount(cluster, name="other") as two:
        if is_private:
            one.programs("cp_a", "git", "sqlite_rollback", "editor", "mmap")
            what_is_refused(one)
        for number in range(20):
            writer, reader = (one, two) if number % 2 else (two, one)
            write(writer.file("x"), b"%d" % number * (number + 1))
            expect(read(reader.file("x")) == b"%d" % number * (number + 1), f"version {number}, read on the other host right after the close")
        with open(two.file("x"), "rb") as file:
            write(one.file("x"), b"new")
            if is_private:
                expect(file.read() == b"19" * 20, "a file that was open while another host replaced it")
            else:
                wait_until(lambda: os.pread(file.fileno(), 99, 0) == b"new", 1, "an open file follows a replacement")
        expect(read(two.file("x")) == b"new", "the same file, opened again")
        append(one, two)
        command_line(cluster, one)
        newlines(cluster, one)


def append(one: Mount, two: Mount) -> None:
    """Logs of several hosts lose no line."""
    def lines(mount: Mount) -> None:
        for number in range(20):
            with open(mount.file("log"), "a", encoding="ascii") as log:
                log.write(f"{mount.path} {number}\n")

    threads = [threading.Thread(target=lines, args=(mount,)) for mount in (one, two)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    found = sorted(read(one.file("log")).decode().splitlines())
    wanted = sorted(f"{mount.path} {number}" for mount in (one, two) for number in range(20))
    expect(found == wanted, f"two hosts appended 20 lines each, and {len(found)} are there; missing {sorted(set(wanted) - set(found))[:5]}")


def command_line(cluster: Any, mount: Mount) -> None:
    """What the mount stores, dfs reads, and the other way round."""
    cluster.good("put", "-", "folder/from dfs", stdin=b"1")
    expect(read(mount.file("folder", "from dfs")) == b"1", "a file of dfs put")
    write(mount.file("folder", "from the mount"), b"2" * 200_000)
    expect(cluster.good("get", "folder/from the mount", "-") == b"2" * 200_000, "dfs get of a file of the mount")
    cluster.good("mv", "folder/from dfs", "folder/moved")
    wait_until(lambda: sorted(os.listdir(mount.file("folder"))) == ["from the mount", "moved"], 1, "the mount shows that dfs renamed a file")


def newlines(cluster: Any, mount: Mount) -> None:
    """NAME with a newline is the file beside the directory NAME if there is one, and never a plain NAME."""
    for path in ("n/plain", "n/both", "n/both/in", "n/gone", "n/gone/in"):
        cluster.good("put", "-", path, stdin=path.encode())
    plain, both = mount.file("n", "plain"), mount.file("n", "both")
    write(plain + "\n", b"another file")
    expect(read(plain + "\n") == b"another file", "a name that ends with a newline")
    os.unlink(plain + "\n")
    expect_error(errno.ENOENT, lambda: os.unlink(plain + "\n"), "removing a name with a newline")
    expect(read(both + "\n") == b"n/both", "the file beside a directory")
    write(both + "\n", b"new")
    os.rename(both + "\n", mount.file("n", "moved"))
    os.unlink(mount.file("n", "gone\n"))
    left = {path: cluster.good("get", path, "-") for path in cluster.good("ls", "-r", "n").decode().split()}
    expect(left == {"n/plain": b"n/plain", "n/moved": b"new", "n/both/in": b"n/both/in", "n/gone/in": b"n/gone/in"},
           f"after changes through names with a newline: {left}")


def test_servers_go() -> None:
    """A data server dies and metadata restarts while programs write and read: they only wait."""
    with Cluster(data=4, config=[harness.EVICTS]) as cluster, Mount(cluster) as mount:
        tree = str(cluster.file("tree"))
        os.makedirs(tree)
        for number in range(40):
            write(os.path.join(tree, f"small-{number}"), os.urandom(10_000))
        for number in range(4):
            cluster.random_file(f"tree/large-{number}", 12_000_000)
        copying = subprocess.Popen(["cp", "-r", tree, mount.file("tree")], stderr=subprocess.PIPE)
        wait_until(lambda: os.path.isdir(mount.file("tree")) and len(os.listdir(mount.file("tree"))) > 2, 5, "the copy has begun")
        cluster.kill("d1")
        cluster.kill("meta")
        expect(os.statvfs(mount.path).f_blocks > 0, "df while metadata is away")
        cluster.up()
        _, err = copying.communicate(timeout=harness.COMMAND_S)
        expect(copying.returncode == 0, f"cp while servers went: {err.decode()}{mount.log()[-1000:]}")
        code, out, err = run("diff", "-r", tree, mount.file("tree"))
        expect(code == 0, f"the copy differs: {out.decode()}{err.decode()}")


def test_long_file() -> None:
    """A file may be longer than the cache."""
    content = random.Random(1).randbytes(120_000_000)
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, "--cache-size", "40MB") as mount:
        with open(mount.file("long"), "wb") as file:
            file.write(content)
            os.fsync(file.fileno())
        expect(cluster.good("get", "long", "-") == content, "a file that is longer than the cache")


def test_nobody_answers() -> None:
    nobody_answers("--soft")


def test_nobody_answers_a_private_mount() -> None:
    nobody_answers("--soft", "--no-posix")


def nobody_answers(*options: str) -> None:
    """Every request ends, with an error at the close, and the folder can be unmounted."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        hasty = profile_with(cluster, "hasty.json", **HASTY)
        with Mount(cluster, *options, profile=hasty) as mount:
            write(mount.file("stored"), b"1" * 300_000)
            new = os.open(mount.file("new"), os.O_WRONLY | os.O_CREAT)
            for name in cluster.daemons():
                cluster.kill(name)
            os.write(new, b"2")
            expect_error(errno.EIO, lambda: write(mount.file("stored"), b"3"), "a file that is replaced while all servers are away")
            expect_error(errno.EIO, lambda: os.close(new), "the close of a new file that cannot be stored")
            expect_error(errno.EIO, lambda: os.listdir(mount.path), "a list while all servers are away")
            expect(os.statvfs(mount.path).f_blocks > 0, "df while all servers are away")
            code, _, err = run(program("dfs"), "umount", mount.path)
            expect(code == 0 and not is_mounted(mount.path), f"dfs umount while all servers are away: exit {code}: {err.decode()}")
            expect(mount.wait() == 0, f"mount.dfs after that: {mount.log()}")
            expect("metadata server at 127.0.0.1" in mount.log() and "Connection refused" in mount.log(), f"the log says why: {mount.log()}")
        cluster.up()
        expect(cluster.good("get", "stored", "-") == b"1" * 300_000, "the old version, after a close that failed")
        lost_at_the_end(cluster, hasty, *options)


def lost_at_the_end(cluster: Any, hasty: str, *options: str) -> None:
    """A signal ends the mount while a program has written something that cannot be stored. The exit code says that it is lost."""
    with Mount(cluster, *options, profile=hasty) as mount:
        file = os.open(mount.file("lost"), os.O_WRONLY | os.O_CREAT)
        for name in cluster.daemons():
            cluster.kill(name)
        os.write(file, b"lost")  # not before: processes that this one starts close the file too, and that would store it
        mount.send(signal.SIGTERM)
        expect(mount.wait() == 3 and "could not be stored" in mount.log(), f"SIGTERM while all servers are away: {mount.log()}")
        expect_error(errno.ENOTCONN, lambda: os.close(file), "the close of a file that is lost")


def test_idle_in_outage() -> None:
    """An idle mount stops without the metadata server, for which these would wait longer than the test does."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        patient = profile_with(cluster, "patient.json", request_timeout="10m")
        with Mount(cluster, profile=patient) as one, Mount(cluster, name="two", profile=patient) as two:
            cluster.kill("meta")
            time.sleep(1.5)  # the cached attributes of the top directory expire
            one.send(signal.SIGTERM)
            code, _, err = cluster.dfs("umount", f"{two.path}/")
            expect(code == 0 and not err, f"dfs umount: exit {code}: {err.decode()}")
            for mount in one, two:
                expect(mount.wait() == 0 and not is_mounted(mount.path), f"{mount.path} stops: {mount.log()}")


@harness.tier("quick")
def test_ends() -> None:
    """What a program has written and not closed is stored when the mount is ended by a signal. A mount that was killed can be mounted again."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        place = str(cluster.file("a \\ place"))  # which the kernel's list has in another form
        with unmounts(place):
            in_background(cluster, place)
        file = os.open(mount.file("open"), os.O_WRONLY | os.O_CREAT)
        code, _, err = run(program("dfs"), "umount", mount.path)
        expect(code == 3 and b"fuser -vm" in err, f"dfs umount while a file is open: exit {code}: {err.decode()}")
        os.write(file, b"written")
        mount.send(signal.SIGTERM)
        expect(mount.wait() == 0 and not is_mounted(mount.path), f"SIGTERM: {mount.log()}")
        expect_error(errno.ENOTCONN, lambda: os.close(file), "the close of a file whose mount has ended")
        expect(cluster.good("get", "open", "-") == b"written", "what was written before SIGTERM")
        mount.start()
        mount.kill()
        expect_error(errno.ENOTCONN, lambda: os.listdir(mount.path), "a mount whose program was killed")
        mount.start()
        expect(sorted(os.listdir(mount.path)) == ["a", "open"], "the same place, mounted again")
        with open(mount.file("open"), "rb") as lazy:
            expect(run(program("dfs"), "umount", "--lazy", mount.path)[0] == 0 and not is_mounted(mount.path), "dfs umount --lazy")
            expect(lazy.read() == b"written", "a file that is still open after umount --lazy")
        expect(mount.wait() == 0, f"mount.dfs after the last close: {mount.log()}")
        # The mount that ran in the background shares the cache, and nothing has waited for its exit.
        harness.wait_until(lambda: os.listdir(cluster.file("cache")) == [], 120, "the cache is empty afterwards")


def in_background(cluster: Any, place: str) -> None:
    """Without --foreground the command returns when the mount answers."""
    os.makedirs(place)
    cluster.good("put", "-", "a/b/c", stdin=b"1")
    for folder, said in (("nowhere", '"nowhere" does not exist'), ("a/b/c", '"a/b/c" is a file')):
        expect(said in cluster.bad(3, "NOT_", "mount", folder, place), f"dfs mount {folder} says \"{said}\"")
    cluster.good("mount", "a/b", place, "--cache", cluster.file("cache"), "--read-only")
    expect_error(errno.EROFS, lambda: write(os.path.join(place, "x"), b""), "a file in a mount that is read-only")
    code, out, _ = run("findmnt", "-n", "-o", "SOURCE,FSTYPE", place)
    expect(code == 0 and out.split() == [b"a/b", b"fuse.dfs"], f"findmnt: {out.decode()}")
    cluster.good("umount", place)
    expect(not is_mounted(place), "dfs umount")


def test_rights() -> None:
    """The cluster checks the account's scope. When the account ends, programs get EACCES, and the log says why."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        password, ann = cluster.file("password"), cluster.file("ann/profile.json")
        write(password, b"correct horse\n")
        config = ("--config", cluster.path("auth.json"))
        expect(run(program("dfs-auth"), "user", "add", "ann", "--scope", "rw:/ann r:/shared", "--password-file", password, *config)[0] == 0, "user add")
        cluster.good("put", "-", "shared/x", stdin=b"1")
        cluster.good(*login(cluster, "ann", password), profile=ann)
        change_profile(ann, login="1.2.old")  # of long ago; the token is still good
        with Mount(cluster, "--path", "shared", profile=ann) as mount:
            expect(read(mount.file("x")) == b"1", "a file that the scope lets ann read")
            wait_until(lambda: change_profile(ann)["login"] != "1.2.old", 5, "the mount replaces a login of long ago")
            expect_error(errno.EACCES, lambda: write(mount.file("y"), b"2"), "a file outside of what ann may write")
            expect_error(errno.EACCES, lambda: os.open(mount.file("x"), os.O_WRONLY), "opening a read-only file")
            expect(run(program("dfs-auth"), "user", "remove", "ann", *config)[0] == 0, "user remove")
            expect(run(program("dfs-auth"), "key", "rotate", "--now", *config)[0] == 0, "key rotate --now")
            wait_until(lambda: fails_with(errno.EACCES, lambda: os.stat(mount.file("no such file"))), 60, "the mount of an account that has ended refuses")
            wait_until(lambda: any(word in mount.log() for word in ("LOGIN", "log in", "TOKEN")), 5, "the log says why")
            expect(run(program("dfs-auth"), "user", "add", "ann", "--scope", "rw:/ann r:/shared", "--password-file", password, *config)[0] == 0, "user add")
            cluster.good(*login(cluster, "ann", password), profile=ann)
            wait_until(lambda: fails_with(errno.ENOENT, lambda: os.stat(mount.file("no such file"))), 5, "the mount takes up a new login of the profile")


def test_home() -> None:
    """The mount covers the folder that has its profile, its cache and programs of PATH. The command was typed in it."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        home = str(cluster.file("home"))
        profile = os.path.join(home, "profile.json")
        cluster.good(*login(cluster, "admin", cluster.path("admin.password")), profile=profile)
        change_profile(profile, login="1.2.old")  # of long ago, so it is replaced at once
        owner = 1234 if os.geteuid() == 0 else os.geteuid()
        os.chown(profile, owner, -1)
        environment = {"HOME": home, "XDG_CACHE_HOME": os.path.join(home, "cache"), "PATH": f"{home}/bin:{os.environ['PATH']}", "DFS_PROFILE": "profile.json"}
        with unmounts(home):
            done = subprocess.run([program("dfs"), "mount", "."], cwd=home, env={**os.environ, **environment}, capture_output=True, timeout=harness.COMMAND_S, check=False)
            expect(done.returncode == 0, f"dfs mount .: exit {done.returncode}: {done.stderr.decode()}")
            write(os.path.join(home, "x"), b"1" * 5_000_000)
            expect(os.listdir(home) == ["x"] and cluster.good("stat", "x"), "a home of the cluster")
            code, _, err = run(program("dfs"), "umount", home, env=environment)
        expect(code == 0 and not is_mounted(home), f"dfs umount: exit {code}: {err.decode()}")
        expect(change_profile(profile)["login"] != "1.2.old", "the profile below the mount has a new login")
        expect(os.stat(profile).st_uid == owner, "the profile stays its owner's")


def test_logout() -> None:
    """The mount asks for a new login, and its user logs out before the answer comes: he stays logged out."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        profile = str(cluster.file("profile.json"))
        cluster.good(*login(cluster, "admin", cluster.path("admin.password")), profile=profile)
        change_profile(profile, login="1.2.old")
        cluster.kill("auth", signal.SIGSTOP)
        with Mount(cluster, profile=profile) as mount:
            cluster.good("logout", profile=profile)
            cluster.kill("auth", signal.SIGCONT)
            cluster.good(*login(cluster, "admin", cluster.path("admin.password")), profile=cluster.file("other.json"))  # auth answers him later
            write(mount.file("x"), b"1")
            expect("login" not in change_profile(profile), "a mount that runs wrote its login into a profile without one")


def fails_with(number: int, call: Callable[[], object]) -> bool:
    try:
        call()
    except OSError as error:
        return error.errno == number
    return False


# In a namespace of its own, where mount(8) finds mount.dfs in /usr/sbin. Ends with an error as soon as one command does.
FSTAB = """set -e
cp "$1" /tmp/mount.dfs.$$
mount -t tmpfs none /usr/sbin
mv /tmp/mount.dfs.$$ /usr/sbin/mount.dfs
mount -a -T "$2" -t dfs
cat "$3/x"
touch "$3/y"
umount "$3"
"""


def test_fstab() -> None:
    """mount(8) mounts a line of fstab, with options for itself, for systemd and for us."""
    if os.geteuid() != 0 or run("unshare", "-m", "true")[0] != 0:
        raise harness.Skipped("only root has mount(8)")
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        cluster.good("put", "-", "albums/x", stdin=b"1")
        place = str(cluster.file("a place"))
        os.makedirs(place)
        options = f"rw,_netdev,nofail,x-systemd.automount,atime,noatime,nodiratime,uid=1234,profile={cluster.path('profile.json')},cache={cluster.file('cache')}"
        written = place.replace(" ", "\\040")
        write(cluster.file("fstab"), f"dfs:/albums {written} dfs {options} 0 0\n".encode())
        code, out, err = run("unshare", "-m", "sh", "-c", FSTAB, "sh", shutil.which("mount.dfs", path=harness.BIN), cluster.file("fstab"), place)
        expect(code == 0 and out == b"1", f"a line of fstab: exit {code}: {out.decode()}{err.decode()}")
        expect(cluster.good("ls", "albums").split() == [b"albums/x", b"albums/y"], "what was made there")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
