#!/usr/bin/env python3
"""The calls of dfs-csi: repeated, concurrent, interrupted and invalid."""

import contextlib
import itertools
import os
import pathlib
import re
import signal
import subprocess
import sys

import harness
from csi_harness import MIB, SHARED, driver, require_driver, use_python_with_grpc, volume
from harness import Skipped, expect, program, run, wait_until
from sandbox import examples

COVERS = ["apps/csi/*"]
TIER = "gate"


def new_cluster():
    require_driver()
    return harness.Cluster(data=1, config=[harness.NEVER_EVICTS])


def data(name):
    return f"kubernetes/volumes/{name}/data"


def names(cluster, directory):
    return [name.rstrip("/").rpartition("/")[2] for name in cluster.good("ls", directory).decode().split()]


def expect_nothing_left(cluster):
    left = names(cluster, "kubernetes/volumes") + names(cluster, "kubernetes/records")
    expect(not left and b"csi-" not in cluster.good("snapshot", "list"), f"left: {left}")


def live(cluster, call):
    """Takes volumes through every change with `call`, and checks each result."""
    def expect_size(name, size):
        usage = cluster.json("du", data(name))
        expect(f"{usage}".count(f": {size}") == 2, f"the quota and the trash limit of {name}: {usage}")

    expect(call("CreateVolume", **volume(b"a")).volume.capacity_bytes == MIB, "the capacity")
    expect_size("a", MIB)
    cluster.good("put", "-", f"{data('a')}/d/f", stdin=b"old")
    snapshot = call("CreateSnapshot", name=b"s", source_volume_id=b"a").snapshot
    expect(snapshot.ready_to_use and snapshot.size_bytes == MIB and snapshot.creation_time.seconds, f"{snapshot}")
    cluster.good("put", "-", f"{data('a')}/d/f", stdin=b"new")
    call("CreateVolume", **volume(b"clone", volume=b"a"))
    call("ControllerExpandVolume", volume_id=b"a", capacity_range={"required_bytes": 3 * MIB})
    expect_size("a", 3 * MIB)
    call("DeleteVolume", id=b"a")
    call("CreateVolume", **volume(b"restored", 2 * MIB, snapshot=b"s"))
    expect_size("restored", 2 * MIB)
    call("DeleteSnapshot", id=b"s")
    for name, content in (("clone", b"new"), ("restored", b"old")):
        expect(cluster.good("get", f"{data(name)}/d/f", "-") == content, f"the content of {name}")
        call("DeleteVolume", id=name.encode())
    expect_nothing_left(cluster)


def test_repeated_calls():
    with new_cluster() as cluster, driver(cluster, "controller") as client:
        expect(client.repeat("GetPluginInfo").name == "csi.dfs" and client.repeat("Probe").ready.value, "the identity")
        expect(client.repeat("GetPluginCapabilities").features and client.repeat("ControllerGetCapabilities").features,
               "the capabilities")
        live(cluster, client.repeat)


def test_recovery_by_the_manual():
    def recover(name, *options):
        words = examples("kubernetes.md", "sh")[2].partition(" -- dfs-csi ")[2].split()
        return run(program("dfs-csi"), *(name if word == "ID" else word for word in words), *options,
                   "--profile", cluster.path("profile.json"))

    with new_cluster() as cluster, driver(cluster, "controller") as client:
        for name, has_snapshot in (("a", False), ("b", True)):
            request = volume(name.encode(), 3 * MIB) | {"parameters": [{"key": "trashPercent", "value": "200"}]}
            client.call("CreateVolume", **request)
            for path in ("d/f", "earlier", "x" * 200 + "/f", "/".join(["y" * 250] * 4)[:1023 - len(data(name))]):
                cluster.good("put", "-", f"{data(name)}/{path}", stdin=b"kept")
            cluster.good("rm", f"{data(name)}/earlier")
            kept = names(cluster, data(name))
            if has_snapshot:
                cluster.good("snapshot", "create", f"{data(name)}/d", "own")
            for step in range(1, 9) if name == "a" else [0]:
                client.call("DeleteVolume", id=name.encode())
                code, out, err = recover(name, "--crash-after", str(step))
                if code == -signal.SIGKILL:
                    code, out, err = recover(name)
                expect(code == 0 and b"recovered 3 files" in out or step == 8 and b"exists" in err, f"{step}: {err}")
                expect(names(cluster, data(name)) == kept and cluster.good("get", f"{data(name)}/d/f", "-") == b"kept",
                       f"the files after a crash at step {step}")
            usage = f"{cluster.json('du', data(name))}"
            expect(f": {3 * MIB}" in usage and f": {6 * MIB}" in usage, f"the quota and the trash limit: {usage}")
            expect(client.call("CreateVolume", **request).volume.capacity_bytes == 3 * MIB, "its size")
        expect(names(cluster, "kubernetes/records") == ["volume.a", "volume.b"], "the records")

        client.call("CreateVolume", **volume(b"empty"))
        for name in (b"a", b"empty"):
            client.call("DeleteVolume", id=name)
        expect(b"deleted.empty" in cluster.good("trash", "ls", "kubernetes/records"), "the trash does not show the ID")
        cluster.good("trash", "empty", "kubernetes/volumes/a/gone/d", "--yes")
        for name, code, words in (("empty", 0, b"recovered 0 files"), ("a", 3, b"only 2 of its 3 files"),
                                  ("b", 3, b"b exists"), ("c", 3, b"no record"), ("../b", 2, b"invalid ID")):
            result = recover(name)
            expect(result[0] == code and words in result[1] + result[2], f"{name}: {result}")
        expect(names(cluster, "kubernetes/volumes/empty") == ["data"], "the empty volume")


def test_permanent_failures():
    """They are final for the sidecars, name their cause, and leave nothing behind."""
    with new_cluster() as cluster, driver(cluster, "controller") as client:
        for name, path in (("long", "/".join(["y" * 250] * 4)[:1023 - len(data("long"))]), ("lost", "f")):
            client.call("CreateVolume", **volume(name.encode()))
            cluster.good("put", "-", f"{data(name)}/{path}", stdin=f"the {name} content".encode() * 600)
            client.call("CreateSnapshot", name=name.encode(), source_volume_id=name.encode())
        cluster.stop("d1")
        for replica in cluster.replicas():
            if b"the lost content" in replica.read():
                replica.destroy()
        cluster.up()
        wait_until(lambda: b"lost/data/f" in cluster.dfs("fsck")[1], 10, "dfs fsck lists the lost file")
        for name, code, cause in ((b"long", "OUT_OF_RANGE", "longer than 1024 bytes"),
                                  (b"lost", "DATA_LOSS", "DATA_LOST")):
            for source in ({"snapshot": name}, {"volume": name}):
                words = client.call("CreateVolume", code, **volume(b"x" * 50, **source))
                expect(cause in words, words)
                expect(names(cluster, "kubernetes/volumes") == ["long", "lost"]
                       and len(names(cluster, "kubernetes/records")) == 4, "the attempt has left something")
        expect("dfs snapshot create" in client.call("CreateSnapshot", "NOT_FOUND", name=b"t", source_volume_id=b"/d"),
               "the error for a static volume has no advice")


@harness.tier("soak")
def test_killed_after_each_step():
    def call(method, **fields):
        with driver(cluster, "controller", "--crash-after", step, name="doomed") as doomed:
            if doomed.start(method, **fields).code().name != "OK":
                expect(doomed.process.wait(harness.COMMAND_S) == -signal.SIGKILL, f"{method} has failed by itself")
                crashes.append(step)
        return client.call(method, **fields)

    crashes = []
    with new_cluster() as cluster, driver(cluster, "controller") as client:
        for step in itertools.count(1):
            live(cluster, call)
            if step not in crashes:
                break
        expect(crashes.count(1) == 9, f"not every call was interrupted: {crashes}")


def test_interrupted_copies():
    """The caller gives up, and another controller takes over from one that is paused or killed during its copy."""
    def create(controller):
        return controller.start("CreateVolume", **volume(name.encode(), **source)).code().name

    def copier():
        return [int(pid) for file in pathlib.Path(f"/proc/{first.process.pid}/task").glob("*/children")
                for pid in file.read_text().split()]

    with new_cluster() as cluster, driver(cluster, "controller") as client:
        for number in range(1500):
            os.makedirs(cluster.file(f"tree/{number // 5}"), exist_ok=True)
            pathlib.Path(cluster.file(f"tree/{number // 5}/{number}")).touch()
        client.call("CreateVolume", **volume(b"a"))
        cluster.good("put", "-r", cluster.file("tree"), f"{data('a')}/tree")
        client.call("CreateSnapshot", name=b"s", source_volume_id=b"a")
        for name, source, end in (("b", {"volume": b"a"}, signal.SIGCONT), ("c", {"volume": b"a"}, signal.SIGKILL),
                                  ("d", {"snapshot": b"s"}, signal.SIGKILL)):
            with driver(cluster, "controller", name="first") as first:
                future = first.start("CreateVolume", **volume(name.encode(), **source))
                while not future.done() and b"tree" not in cluster.dfs("ls", "-r", f"kubernetes/volumes/{name}")[1]:
                    continue
                future.cancel()
                with contextlib.suppress(ProcessLookupError, FileNotFoundError):  # the copy may have been faster
                    for pid in copier():
                        os.kill(pid, signal.SIGSTOP)
                        wait_until(lambda: create(client) == "OK", 60, "the second controller creates the volume")
                        os.kill(pid if end == signal.SIGCONT else first.process.pid, end)
                wait_until(lambda: create(first) != "ABORTED", 60, "the first attempt ends")
            expect("'files': 1500" in f"{cluster.json('du', data(name))}", f"the volume {name} is incomplete")
        client.call("DeleteSnapshot", id=b"s")
        for name in (b"a", b"b", b"c", b"d"):
            client.call("DeleteVolume", id=name)
        expect_nothing_left(cluster)


def test_bad_requests():
    with new_cluster() as cluster, driver(cluster, "controller") as client:
        call = client.call
        call("CreateVolume", **volume(b"a"))
        call("CreateSnapshot", name=b"s", source_volume_id=b"a")
        for name in ("a", "foreign"):
            cluster.good("put", "-", f"{data(name)}/f", stdin=b"kept")
        for named, change in (("name", {"name": b""}), ("volume_capabilities", {"volume_capabilities": []}),
                              ("block", {"volume_capabilities": [{"block": {}}]}),
                              ("suid", {"volume_capabilities": [SHARED | {"mount": {"mount_flags": ["suid"]}}]}),
                              ("größe%", {"parameters": [{"key": "größe%"}]}),
                              ("trashPercent", {"parameters": [{"key": "trashPercent", "value": "-1"}]}),
                              ("capacity_range", {"capacity_range": {"required_bytes": 2, "limit_bytes": 1}})):
            expect(named in call("CreateVolume", "INVALID_ARGUMENT", **volume(b"b") | change), f"{named} is not named")
        for fields in (volume(b"a", 2 * MIB), volume(b"a", snapshot=b"s"), volume(b"foreign")):
            call("CreateVolume", "ALREADY_EXISTS", **fields)
        for source in ({"snapshot": b"s"}, {"volume": b"a"}):
            call("CreateVolume", "OUT_OF_RANGE", **volume(b"b", MIB - 1, **source))
        cluster.good("quota", "set", data("a"), "--size", "1B")
        call("CreateVolume", "OUT_OF_RANGE", **volume(b"b", 1, volume=b"a"))
        call("CreateVolume", "RESOURCE_EXHAUSTED", **volume(b"b" * MIB))
        cluster.good("quota", "set", "kubernetes/volumes", "--size", "9B")
        call("CreateVolume", "RESOURCE_EXHAUSTED", **volume(b"b", volume=b"a"))
        call("NodeGetInfo", "UNIMPLEMENTED")
        for wrong in (b"foreign", b".", b"..", b"*", b"a/", b"a/data", b"../volumes/a", b"a\0", b"s\0", b"/", b"-r",
                      f"/{data('a')}".encode(), b"a" * 5000):
            call("DeleteVolume", id=wrong)
            call("DeleteSnapshot", id=wrong)
            call("CreateVolume", "NOT_FOUND", **volume(b"b", snapshot=wrong))
            call("CreateVolume", "NOT_FOUND", **volume(b"b", volume=wrong))
            call("CreateSnapshot", "NOT_FOUND", name=b"t", source_volume_id=wrong)
            call("ControllerExpandVolume", "NOT_FOUND", volume_id=wrong, capacity_range={"required_bytes": 1})
            call("DeleteVolume", id=call("CreateVolume", **volume(wrong + b"/..")).volume.volume_id.encode())
        for capability, is_confirmed in ((SHARED, True), ({"block": {}}, False)):
            response = client.repeat("ValidateVolumeCapabilities", volume_id=b"a", volume_capabilities=[capability])
            expect(response.HasField("confirmed") == is_confirmed, f"{response}")
        expect(names(cluster, "kubernetes/records") == ["snapshot.s", "volume.a"], "the records")
        expect(names(cluster, "kubernetes/volumes") == ["a", "foreign"], "the volumes")
        expect(all(cluster.good("get", f"{data(name)}/f", "-") == b"kept" for name in ("a", "foreign")), "the files")


@contextlib.contextmanager
def mounted(cluster, *options):
    """It ends as in a crash."""
    place = cluster.file("mount")
    with subprocess.Popen([program("mount.dfs"), place, "--foreground", "--posix", "--cache", cluster.file("cache"),
                           "--profile", cluster.path("profile.json"), *options],
                          stderr=subprocess.DEVNULL) as process:
        try:
            # A dead mount still answers lookups from the kernel's cache, but never statfs.
            wait_until(lambda: run("stat", "-f", f"{place}/kubernetes")[0] == 0, 60, "the cluster is mounted")
            yield process
        finally:
            process.kill()


def mounts_below(path):
    places = (line.split()[4] for line in pathlib.Path("/proc/self/mountinfo").read_text().splitlines())
    return [place for place in places if place.startswith(str(path))]


def require_mounts():
    if os.getuid() != 0 or not os.access("/dev/fuse", os.W_OK) or run("unshare", "--mount", "true")[0] != 0:
        raise Skipped("needs root and FUSE")


def test_node():
    def publication(name, target, **more):
        return {"volume_id": name, "target_path": bytes(target), "volume_capability": SHARED, **more}

    def stats():
        return node.repeat("NodeGetVolumeStats", volume_id=b"a", path=bytes(target))

    require_mounts()
    with new_cluster() as cluster, driver(cluster, "controller") as client, contextlib.ExitStack() as stack:
        top = pathlib.Path(cluster.file(""))
        target, subpath = top / "pod/volumes/kubernetes.io~csi/a/mount", top / "pod/volume-subpaths/a/web/0"
        for directory in (target.parent, subpath, top / "mount", top / "full/kept"):
            directory.mkdir(parents=True)
        stack.callback(lambda: [run("umount", "-l", place) for place in mounts_below(f"{top}/")])
        node = stack.enter_context(driver(cluster, "node", "--node", "n1", "--mount", top / "mount"))
        expect(node.repeat("NodeGetInfo").node_id == "n1" and node.repeat("NodeGetCapabilities").features, "the node")
        client.call("CreateVolume", **volume(b"a"))
        node.call("NodePublishVolume", "UNAVAILABLE", **publication(b"a", target))
        with mounted(cluster):
            node.repeat("NodePublishVolume", **publication(b"a", target))
            node.call("NodePublishVolume", "ALREADY_EXISTS", **publication(b"a", target, readonly=True))
            (target / "d").mkdir()
            (target / "link").symlink_to("d")
            (target / "f").write_text("kept")
            expect(stats().usage[0].total == MIB, f"{stats()}")
            static = f"/{data('a')}".encode()
            for name, code in ((static + b"/link", "INVALID_ARGUMENT"), (static + b"/..", "INVALID_ARGUMENT"),
                               (static + b"/f", "INVALID_ARGUMENT"), (b"b", "NOT_FOUND"), (b"../a", "NOT_FOUND")):
                node.call("NodePublishVolume", code, **publication(name, top / "other"))
            node.repeat("NodePublishVolume", **publication(static, top / "other", readonly=True))
            flags = os.ST_RDONLY | os.ST_NOSUID | os.ST_NODEV
            expect(os.statvfs(top / "other").f_flag & flags == flags, "the flags of a read-only volume")
            for path, code in ((target / "d", "INVALID_ARGUMENT"), (top / "mount", "INVALID_ARGUMENT"),
                               (top / "full", "UNAVAILABLE"), (top / "other", "OK")):
                node.call("NodeUnpublishVolume", code, volume_id=b"a", path=bytes(path))
                expect(path.exists() == (code != "OK"), f"{path}")
            expect(run("mount", "--bind", target / "d", subpath)[0] == 0, "the bind of a subPath")
        expect(stats().volume_condition.abnormal, "a dead mount is not reported")
        with mounted(cluster):
            node.repeat("NodePublishVolume", **publication(b"a", target))
            expect((target / "f").read_text() == "kept" and mounts_below(top / "pod") == [str(target)], "dead binds")
            cluster.stop("meta")
            node.call("NodePublishVolume", **publication(b"a", target))
            node.repeat("NodeUnpublishVolume", volume_id=b"a", path=bytes(target))
            expect(not target.exists(), "the target remains")
            node.call("NodePublishVolume", "UNAVAILABLE", **publication(b"b", target))


@contextlib.contextmanager
def node_with_volume(*options):
    """Yields the cluster, the two drivers and the mount's process."""
    require_mounts()
    with new_cluster() as cluster, driver(cluster, "controller") as client, contextlib.ExitStack() as stack:
        os.mkdir(cluster.file("mount"))
        client.call("CreateVolume", **volume(b"a", 2048 * MIB))
        stack.callback(lambda: [run("umount", "-l", place) for place in mounts_below(cluster.file(""))])
        node = stack.enter_context(driver(cluster, "node", "--node", "n1", "--mount", cluster.file("mount")))
        yield cluster, client, node, stack.enter_context(mounted(cluster, *options))


def publish(cluster, node, pod, group="", code="OK", **more):
    node.call("NodePublishVolume", code, volume_id=b"a", target_path=cluster.file(pod).encode(),
              volume_capability=SHARED | {"mount": {"volume_mount_group": group}}, **more)
    return pathlib.Path(cluster.file(pod))


def test_copies_share_overwritten_blocks():
    with node_with_volume() as (cluster, client, node, _):
        with open(publish(cluster, node, "pod") / "image", "wb", buffering=0) as image:
            for letter, step in ((b"a", 1), (b"b", 500)):
                for index in range(0, 9000, step):
                    os.pwrite(image.fileno(), letter * 512, index << 16)
                os.fsync(image.fileno())
        client.call("CreateSnapshot", name=b"s", source_volume_id=b"a")
        stored = sum(replica.size for replica in cluster.replicas())
        for name, source in (("b", {"snapshot": b"s"}), ("c", {"volume": b"a"})):
            client.call("CreateVolume", **volume(name.encode(), 2048 * MIB, **source))
            with open(cluster.file(f"mount/{data(name)}/image"), "rb") as image:
                for index in (*range(0, 9000, 250), 8999):
                    expect(os.pread(image.fileno(), 512, index << 16) == (b"a" if index % 500 else b"b") * 512, name)
        expect(sum(replica.size for replica in cluster.replicas()) <= stored, "a copy has stored blocks")


def test_group_is_applied_once():
    def expect_modes(why, **wanted):
        found = {name: os.lstat(top / paths[name]) for name in wanted}
        found = {name: f"{status.st_uid}:{status.st_gid} {status.st_mode & 0o7777:o}" for name, status in found.items()}
        expect(found == wanted, f"{why}: {found}")

    paths = {"top": ".", "db": "db", "key": "db/key", "fifo": "fifo", "link": "link", "outside": "../../../../../own"}
    with node_with_volume() as (cluster, _, node, process):
        expect(6 in [feature.kind.value for feature in node.call("NodeGetCapabilities").features], "VOLUME_MOUNT_GROUP")
        top = pathlib.Path(cluster.file(f"mount/{data('a')}"))
        (top / "db").mkdir(0o700)
        for name in ("key", "outside"):
            (top / paths[name]).touch(0o600)
        os.chown(top / "db/key", 999, 0)
        os.mkfifo(top / "fifo", 0o400)
        (top / "link").symlink_to(cluster.file("own"))
        for wrong in ("staff", "-1", "4294967295"):
            publish(cluster, node, "one", wrong, "INVALID_ARGUMENT")
        publish(cluster, node, "reader", "2000", readonly=True)
        publish(cluster, node, "plain")
        expect_modes("without a writable fsGroup", top="0:0 777", key="999:0 600")
        publish(cluster, node, "one", "2000")
        expect_modes("at first", top="0:2000 2777", db="0:2000 2770", key="999:2000 660", fifo="0:2000 660",
                     link="0:2000 777", outside="0:0 600")
        (top / "db").chmod(0o700)
        (top / "db/key").chmod(0o600)
        publish(cluster, node, "two", "2000")
        top.chmod(0o700)
        publish(cluster, node, "one", "2000")
        process.kill()
        process.wait()
        with mounted(cluster):
            publish(cluster, node, "one", "2000")
            expect_modes("while the pod runs", top="0:2000 700", db="0:2000 700", key="999:2000 600")
            publish(cluster, node, "three", "3000")
            expect_modes("for another group", top="0:3000 2770", db="0:3000 2770", key="999:3000 660")


def test_unpublish_stores_queued_changes():
    def unpublish(pod):
        node.call("NodeUnpublishVolume", volume_id=b"a", path=cluster.file(pod).encode())

    with node_with_volume("--write-behind") as (cluster, _, node, process):
        target = publish(cluster, node, "pod")
        for number in range(100):
            (target / str(number)).write_text("kept")
        unpublish("pod")
        process.kill()
        process.wait()
        usage, = cluster.json("du", data("a"))
        expect((usage["files"], usage["size"]) == (100, 400), f"{usage}")

        # A sync would take the report of a loss away from the other pod. On a dead mount, the log shows each attempt.
        with mounted(cluster):
            for pod in ("one", "two"):
                publish(cluster, node, pod)
        for pod in ("one", "two"):
            unpublish(pod)
        log = pathlib.Path(cluster.file("node.sock.log"))
        wait_until(lambda: log.read_text().count("unmounted") == 3, 10, "the driver logs the unmounts")
        expect(re.findall("unmounted|may not be stored", log.read_text())
               == ["unmounted", "unmounted", "may not be stored", "unmounted"], log.read_text())


def test_sanity():
    sanity = os.environ.get("DFS_CSI_SANITY")
    if not sanity:
        raise Skipped("set DFS_CSI_SANITY to the program csi-sanity of kubernetes-csi/csi-test")
    require_mounts()
    with new_cluster() as cluster, driver(cluster, "controller"), contextlib.ExitStack() as stack:
        top = pathlib.Path(cluster.file(""))
        (top / "mount").mkdir()
        cluster.good("mkdir", "-p", "kubernetes")
        stack.callback(lambda: [run("umount", "-l", place) for place in mounts_below(f"{top}/")])
        with mounted(cluster), driver(cluster, "node", "--node", "n1", "--mount", top / "mount"):
            subprocess.run([sanity, "--ginkgo.no-color", f"--csi.endpoint=unix://{top}/node.sock",
                            f"--csi.controllerendpoint=unix://{top}/controller.sock", f"--csi.mountdir={top}/target",
                            f"--csi.stagingdir={top}/staging"], check=True, timeout=900)
        expect_nothing_left(cluster)


if __name__ == "__main__":
    use_python_with_grpc()
    sys.exit(harness.main(sys.modules[__name__]))
