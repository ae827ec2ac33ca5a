#!/usr/bin/env python3
"""The calls of dfs-csi: repeated, concurrent, interrupted and invalid."""

import contextlib
import datetime
import itertools
import os
import pathlib
import signal
import subprocess
import sys

import harness
from csi_harness import MIB, SHARED, driver, require_driver, use_python_with_grpc, volume
from harness import Skipped, expect, program, run, wait_until
from sandbox import examples, output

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
    with new_cluster() as cluster, driver(cluster, "controller") as client:
        for name, has_snapshot in (("a", False), ("b", True)):
            client.call("CreateVolume", **volume(name.encode()))
            for path in ("d/f", "earlier", "x" * 200 + "/f", "/".join(["y" * 250] * 4)[:1023 - len(data(name))]):
                cluster.good("put", "-", f"{data(name)}/{path}", stdin=b"kept")
            cluster.good("rm", f"{data(name)}/earlier")
            kept = names(cluster, data(name))
            if has_snapshot:
                cluster.good("snapshot", "create", f"{data(name)}/d", "own")
            env = {"ID": name, "TIME": datetime.datetime.now().isoformat(" ", "milliseconds"),
                   "PATH": f"{harness.BIN}:{os.environ['PATH']}", "DFS_PROFILE": cluster.path("profile.json")}
            client.call("DeleteVolume", id=name.encode())
            expect(f"{name}/gone/d/f".encode() in cluster.good("restore", "-r", "--dry-run", "kubernetes/volumes"),
                   "the trash does not show the volume")
            output("sh", "-ec", examples("kubernetes.md", "sh")[2], env=env)
            expect(names(cluster, data(name)) == kept and cluster.good("get", f"{data(name)}/d/f", "-") == b"kept",
                   "the restored files")
            expect(client.call("CreateVolume", **volume(name.encode())).volume.capacity_bytes == 10 << 30, "its size")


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
def mounted(cluster):
    """It ends as in a crash."""
    place = cluster.file("mount")
    with subprocess.Popen([program("mount.dfs"), place, "--foreground", "--posix", "--cache", cluster.file("cache"),
                           "--profile", cluster.path("profile.json")], stderr=subprocess.DEVNULL) as process:
        try:
            # A dead mount still answers lookups from the kernel's cache, but never statfs.
            wait_until(lambda: run("stat", "-f", f"{place}/kubernetes")[0] == 0, 60, "the cluster is mounted")
            yield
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
