"""A Kubernetes cluster of one node, for sandbox.sh. It has no pod network."""

import contextlib
import json
import os
import pathlib
import secrets
import subprocess

import harness
from harness import run, wait_until
from sandbox import ARCHIVE, output

TOOLS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kubectl", "containerd",
         "containerd-shim-runc-v2", "ctr", "runc")
IMAGE = "localhost/dfs:latest"
ADDRESS = "192.0.2.100"
CONTAINERD = f"""version = 2
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.zfs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
stream_server_address = "{ADDRESS}"
"""
KUBELET = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
           "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
           "authorization": {"mode": "AlwaysAllow"}, "cgroupsPerQOS": False, "enforceNodeAllocatable": [],
           "failSwapOn": False, "protectKernelDefaults": True, "oomScoreAdj": 0, "makeIPTablesUtilChains": False,
           "localStorageCapacityIsolation": False, "imageGCHighThresholdPercent": 100, "syncFrequency": "5s",
           "evictionHard": {"memory.available": "0%"}}


def kubectl(*words, **options):
    return output("kubectl", *words, **options)


def create(kind, name, spec):
    kubectl("create", "--validate=false", "-f", "-",
            stdin=json.dumps({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec}).encode())


def start(line):
    with open(f"{line.split()[0]}.log", "wb") as log:
        subprocess.Popen(line.split(), stdout=log, stderr=log)  # it ends with the sandbox


def import_images():
    """The pause image is the same one with another command."""
    os.mkdir("/var/lib/image")
    output("tar", "-xf", ARCHIVE, "-C", "/var/lib/image")
    with contextlib.chdir("/var/lib/image"):
        image = json.loads(pathlib.Path("manifest.json").read_text())[0]
        pause = json.loads(pathlib.Path(image["Config"]).read_text()) | {"config": {"Cmd": ["/bin/sleep", "infinity"]}}
        pathlib.Path("pause.json").write_text(json.dumps(pause))
        pathlib.Path("manifest.json").write_text(
            json.dumps([image, image | {"Config": "pause.json", "RepoTags": ["localhost/pause:1"]}]))
        output("sh", "-c", "tar -c * | ctr -n k8s.io images import -")


@contextlib.contextmanager
def node():
    token = secrets.token_hex()
    config = {"current-context": "c", "users": [{"name": "u", "user": {"token": token}}],
              "clusters": [{"name": "c", "cluster": {"server": "https://n1:6443", "insecure-skip-tls-verify": True}}],
              "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}]}
    os.makedirs("/etc/cni/net.d")
    for name, text in {"tokens": f"{token},admin,1,system:masters", "config": json.dumps(config),
                       "containerd.toml": CONTAINERD, "kubelet.json": json.dumps(KUBELET),
                       "/etc/cni/net.d/lo.conf": '{"cniVersion": "0.3.1", "name": "lo", "type": "loopback"}'}.items():
        pathlib.Path(name).write_text(text)
    os.environ["KUBECONFIG"] = os.path.abspath("config")
    output("openssl", "genrsa", "-out", "sa.key")
    start("etcd --data-dir etcd")
    start("containerd -c containerd.toml")
    start("kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --allow-privileged "
          f"--advertise-address {ADDRESS} --service-cluster-ip-range 192.0.2.128/25 --token-auth-file tokens "
          "--service-account-key-file sa.key --service-account-signing-key-file sa.key --authorization-mode RBAC "
          "--service-account-issuer https://n1:6443")
    import_images()
    wait_until(lambda: run("kubectl", "get", "--raw", "/readyz")[0] == 0, 30, "the API server is ready")
    start("kube-controller-manager --kubeconfig config --leader-elect=false --secure-port 0 "
          "--root-ca-file certs/apiserver.crt --flex-volume-plugin-dir /run/flex")
    start("kube-scheduler --kubeconfig config --leader-elect=false --secure-port 0")
    start(f"kubelet --config kubelet.json --kubeconfig config --node-ip {ADDRESS} --volume-plugin-dir /run/flex")
    try:
        yield
    except harness.Failed:
        print(run("sh", "-c", "kubectl get pods -A; kubectl events -A --types Warning | tail -n 15; "
                  "tail -n 8 /var/log/pods/dfs_*/*/*.log kube*.log")[1].decode())
        raise
