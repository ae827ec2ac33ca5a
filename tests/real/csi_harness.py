"""Starts dfs-csi, and calls it with gRPC's own Python library."""

import contextlib
import functools
import json
import os
import pathlib
import subprocess
import sys

import harness
from harness import Skipped, expect, program, run, wait_until

SYSTEM_PYTHON = "/usr/bin/python3"

try:
    import grpc
    from google.protobuf import descriptor_pb2, message_factory
except ImportError:
    grpc = None

SOURCE = pathlib.Path(__file__).resolve().parents[2] / "apps/csi"
SHARED = {"mount": {}, "access_mode": {"value": 5}}
MIB = 1 << 20
METHODS = {  # the service, the request and the response
    "GetPluginInfo": "Identity Empty PluginInfo", "GetPluginCapabilities": "Identity Empty Features",
    "Probe": "Identity Empty Readiness", "ControllerGetCapabilities": "Controller Empty Features",
    "CreateVolume": "Controller CreateVolume CreatedVolume", "DeleteVolume": "Controller Id Empty",
    "ControllerExpandVolume": "Controller Expand Expanded",
    "ValidateVolumeCapabilities": "Controller Validate Validated",
    "CreateSnapshot": "Controller CreateSnapshot CreatedSnapshot", "DeleteSnapshot": "Controller Id Empty",
    "NodeGetInfo": "Node Empty NodeInfo", "NodeGetCapabilities": "Node Empty Features",
    "NodePublishVolume": "Node Publish Empty", "NodeUnpublishVolume": "Node Published Empty",
    "NodeGetVolumeStats": "Node Published Stats"}


def use_python_with_grpc():
    """Debian installs the library only for its own Python."""
    if not grpc and os.path.exists(SYSTEM_PYTHON) and run(SYSTEM_PYTHON, "-c", "import grpc, google.protobuf")[0] == 0:
        os.execv(SYSTEM_PYTHON, [SYSTEM_PYTHON, *sys.argv])


def require_driver():
    if not grpc or not os.path.exists(program("dfs-csi")):
        raise Skipped("needs dfs-csi, python3-grpcio and python3-protobuf")


@functools.cache
def messages():
    code, out, err = run("protoc-c", f"--proto_path={SOURCE}", "--descriptor_set_out=/dev/stdout", "csi.proto")
    expect(code == 0, err.decode())
    return message_factory.GetMessages(descriptor_pb2.FileDescriptorSet.FromString(out).file)


def volume(name, size=MIB, **source):
    """The fields of CreateVolume."""
    return {"name": name, "capacity_range": {"required_bytes": size}, "volume_capabilities": [SHARED],
            "volume_content_source": {kind: {"id": value} for kind, value in source.items()} or None}


class Client:
    def __init__(self, path, authority="localhost"):
        self.channel = grpc.insecure_channel(f"unix:{path}", [("grpc.default_authority", authority),
                                                              ("grpc.enable_http_proxy", 0)])

    def start(self, method, timeout=harness.COMMAND_S, **fields):
        service, *names = METHODS[method].split()
        request, response = (messages()[f"csi.{name}"] for name in names)
        stub = self.channel.unary_unary(f"/csi.v1.{service}/{method}", request.SerializeToString, response.FromString)
        return stub.future(request(**fields), timeout=timeout)

    def call(self, method, code="OK", **fields):
        """The response, or the text of the expected error."""
        future = self.start(method, **fields)
        expect(future.code().name == code, f"{method} {fields}"[:300] + f": {future.code().name}: {future.details()}")
        return future.result() if code == "OK" else future.details()

    def repeat(self, method, **fields):
        """Sends it twice at once, and then again. All that are not turned away must get the same response."""
        done = [future for future in [self.start(method, **fields) for _ in range(2)]
                if future.code().name != "ABORTED"]
        response = self.call(method, **fields)
        expect(done and all(future.result() == response for future in done), f"{method} is not idempotent")
        return response


@contextlib.contextmanager
def driver(cluster, role, *options, name=None):
    path = cluster.file(f"{name or role}.sock")
    log = pathlib.Path(f"{path}.log")
    own = json.loads(pathlib.Path(cluster.path("profile.json")).read_text())
    profile = pathlib.Path(cluster.path(f"csi-{name or role}.json"))  # as in the manual: no certificate and no token
    profile.write_text(json.dumps({key: own[key] for key in ("auth", "metadata", "ca", "user", "password_file")}))
    with log.open("wb") as file:
        process = subprocess.Popen([program("dfs-csi"), role, "--socket", path, *map(str, options)], stderr=file,
                                   env=os.environ | {"DFS_PROFILE": str(profile)})
    try:
        wait_until(lambda: "started" in log.read_text() or process.poll() is not None, 60, "dfs-csi starts")
        client = Client(path, authority=path)
        client.process = process
        with client.channel:
            yield client
    finally:
        process.terminate()
        expect(process.wait(harness.COMMAND_S) in (0, -9), f"dfs-csi: {process.returncode}: {log.read_text()}")
