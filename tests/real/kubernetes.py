#!/usr/bin/env python3
"""Pods use volumes under a real kubelet, with the shipped manifests. The test takes the place of the sidecars.

DFS_KUBERNETES names a directory with Kubernetes' programs.
"""

import glob
import json
import pathlib
import shutil
import sys

import harness
from csi_harness import MIB, Client, require_driver, volume
from harness import expect, run, wait_until
from kubernetes_node import IMAGE, TOOLS, create, kubectl, node
from sandbox import TOP, examples, output, sandboxed

SOCKET = "/var/lib/kubelet/pods/*/volumes/*/socket/csi.sock"


def install(cluster):
    """Returns a client of the controller."""
    own = json.loads(pathlib.Path(cluster.path("profile.json")).read_text())
    for role in ("controller", "node"):
        pathlib.Path(role).mkdir()
        pathlib.Path(role, "password").write_text(f"password of {role}")
        pathlib.Path(role, "password").chmod(0o600)
        pathlib.Path(role, "profile.json").write_text(json.dumps(json.loads(examples("kubernetes.md", "json")[0]) | {
            "user": f"csi-{role}", "auth": own["auth"], "metadata": own["metadata"]}))
        shutil.copy(cluster.path(own["ca"]), f"{role}/ca.pem")
    script = "".join(examples("kubernetes.md", "sh")[:2])
    output("sh", "-ec", script.replace("apps/", f"{TOP}/apps/")
           .replace("--scope", f"--config {cluster.path('auth.json')} --scope"))
    sidecars = [{"name": name, "$patch": "delete"} for name in ("provisioner", "resizer", "snapshotter")]
    kubectl("-n", "dfs", "patch", "deployment", "dfs-csi-controller", "-p",
            json.dumps({"spec": {"template": {"spec": {"hostNetwork": True, "containers": sidecars}}}}))
    kubectl("-n", "dfs", "delete", "pod", "-l", "app=dfs-csi-controller", "--force")
    wait_until(lambda: glob.glob(SOCKET), 20, "the controller listens")
    pathlib.Path("controller.sock").symlink_to(glob.glob(SOCKET)[0])  # the path is too long for an address
    return Client("controller.sock")


def claim(name):
    common = {"accessModes": ["ReadWriteMany"], "storageClassName": "dfs"}
    create("PersistentVolume", name, common | {
        "capacity": {"storage": "1Gi"}, "csi": {"driver": "csi.dfs", "volumeHandle": name}})
    create("PersistentVolumeClaim", name, common | {"volumeName": name, "resources": {"requests": {"storage": "1Gi"}}})


def start_pod(name, source, **mount):
    create("Pod", name, {
        "hostNetwork": True, "terminationGracePeriodSeconds": 1, "volumes": [{"name": "v", **source}],
        "securityContext": {"fsGroup": 2000},
        "containers": [{"name": "c", "image": IMAGE, "imagePullPolicy": "Never", "args": ["sleep", "infinity"],
                        "volumeMounts": [{"name": "v", "mountPath": "/data", **mount}],
                        "livenessProbe": {"exec": {"command": ["stat", "-f", "/data"]}, "timeoutSeconds": 120,
                                          "failureThreshold": 1}}]})
    kubectl("wait", "--for=condition=Ready", "--timeout=200s", f"pod/{name}")


def shell(pod, script):
    return b"".join(run("kubectl", "exec", pod, "--", "sh", "-c", script)[1:]).decode().strip()


def replace(application):
    kubectl("-n", "dfs", "delete", "pod", "-l", f"app={application}")
    wait_until(lambda: "1/1" in kubectl("-n", "dfs", "get", "pod", "-l", f"app={application}"), 20, "it runs again")


@sandboxed("dfs", "dfs-auth", "dfs-meta", "dfs-data", "dfs-csi", *TOOLS)
def test_pods():
    require_driver()
    with harness.Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster, node():
        controller = install(cluster)
        controller.call("CreateVolume", **volume(b"a", 10 * MIB))
        claim("a")
        start_pod("one", {"persistentVolumeClaim": {"claimName": "a"}})
        start_pod("two", {"persistentVolumeClaim": {"claimName": "a"}}, subPath="d")
        shell("one", "echo old > /data/d/f")
        expect(shell("two", "stat -c %g /data/f; cat /data/f") == "2000\nold", "the shared file and its group")
        shell("one", "umask 077; echo x > /data/key")
        controller.call("CreateSnapshot", name=b"s", source_volume_id=b"a")

        fill = "echo new > /data/f; dd if=/dev/urandom of=/data/large bs=1M count=12 conv=fsync status=none"
        expect("quota exceeded" in shell("two", fill), "the quota does not hold")
        controller.call("ControllerExpandVolume", volume_id=b"a", capacity_range={"required_bytes": 30 * MIB})
        wait_until(lambda: shell("one", "df -BM --output=size /data").endswith("30M"), 10, "the volume grows")
        expect(shell("two", fill) == "", "the larger volume is full")

        shell("one", "(until [ -e /tmp/stop ]; do echo $((n += 1)) >> /data/log; sync /data/log; sleep 0.1; done;"
                     "echo $n) > /tmp/result 2>&1 &")
        for _ in range(3):
            replace("dfs-csi-node")
        wait_until(lambda: shell("one", "touch /tmp/stop; cat /tmp/result"), 10, "the writer ends")
        expect(cluster.good("get", "kubernetes/volumes/a/data/log", "-").decode().split()
               == [str(number + 1) for number in range(int(shell("one", "cat /tmp/result")))], "the writer's log")

        controller.call("CreateVolume", **volume(b"b", 10 * MIB, snapshot=b"s"))
        claim("b")
        start_pod("three", {"persistentVolumeClaim": {"claimName": "b", "readOnly": True}})
        start_pod("four", {"hostPath": {"path": "/var/lib/dfs-csi/mount/kubernetes/volumes/b/data",
                                        "type": "Directory"}})
        expect(shell("three", "cat /data/d/f") == shell("four", "cat /data/d/f") == "old", "the restored snapshot")
        expect("Read-only" in shell("three", "touch /data/g"), "a read-only volume was written")

        for end in (lambda: output("sh", "-c", "kill -9 $(pidof mount.dfs)"), lambda: replace("dfs-mount")):
            end()
            wait_until(lambda: shell("one", "cat /data/d/f") == shell("two", "cat /data/f") == "new", 40,
                       "the containers recover from the end of the mount")
        expect(shell("one", "stat -c %a /data/key") == "600", "fsGroup has changed a mode of a running pod")
        cluster.stop("meta")
        kubectl("delete", "pod", "one", "three")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
