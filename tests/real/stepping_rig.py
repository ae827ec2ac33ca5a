"""Runs a dfs command in steps, so that a test can inspect or change the cluster between any two of its requests."""

from __future__ import annotations

import contextlib
import json
import select
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable

from harness import BIN, COMMAND_S, Cluster, expect, program

ONE_STEP_BYTES = 1 << 16

# The server allows little time for TLS and HELLO, so these are not delayed. The last can also be the first request.
HANDSHAKE_SENDS = 3


def write_profile(cluster: Cluster, port: int) -> str:
    with open(cluster.path("profile.json"), encoding="utf-8") as file:
        profile = json.load(file)
    with open(cluster.path("stepping.json"), "w", encoding="utf-8") as file:
        json.dump({**profile, "metadata": f"127.0.0.1:{port}"}, file)
    return str(file.name)


def run_in_steps(cluster: Cluster, words: tuple[str, ...], on_step: Callable[[], None],
                 folder: str = BIN) -> tuple[int, str, str]:
    """Relays the command's connections to the metadata server, and calls `on_step` before it passes on each batch of
    requests. Returns the exit code, standard output and standard error."""
    deadline = time.monotonic() + COMMAND_S
    with contextlib.ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        out, err = (stack.enter_context(tempfile.TemporaryFile("w+")) for _ in range(2))
        profile = write_profile(cluster, listener.getsockname()[1])
        command = stack.enter_context(subprocess.Popen([program("dfs", folder), *words, "--profile", profile],
                                                       stdin=subprocess.DEVNULL, stdout=out, stderr=err))
        stack.callback(command.kill)
        peers: dict[socket.socket, socket.socket] = {}
        sends: dict[socket.socket, int] = {}  # of each client
        while command.poll() is None:
            expect(time.monotonic() < deadline, f"dfs {' '.join(words)} is still running after {COMMAND_S} s")
            for ready in select.select([listener, *peers], [], [], 0.01)[0][:1]:
                if ready is listener:
                    client = stack.enter_context(listener.accept()[0])
                    server = stack.enter_context(
                        socket.create_connection(("127.0.0.1", cluster.daemons()["meta"]["port"])))
                    peers |= {client: server, server: client}
                    sends[client] = 0
                    for end in (client, server):
                        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    continue
                if ready in sends:
                    sends[ready] += 1
                if not relay(ready, peers[ready], on_step if sends.get(ready, 0) > HANDSHAKE_SENDS else lambda: None):
                    other = peers.pop(ready)
                    peers.pop(other).close()
                    other.close()
        expect(sends, "the command has bypassed the relay")
        out.seek(0)
        err.seek(0)
        return command.returncode, out.read(), err.read()


def relay(source: socket.socket, target: socket.socket, before: Callable[[], None]) -> bool:
    """Returns whether the connection is still open."""
    try:
        data = source.recv(ONE_STEP_BYTES)
        if data:
            before()
            target.sendall(data)
    except ConnectionError:
        return False
    return bool(data)
