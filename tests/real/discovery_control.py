#!/usr/bin/env python3
"""Discovery and revocation with real control hosts. Run by: ci/soak discovery"""

from __future__ import annotations

import pathlib
import socket
import ssl
import sys

import control
import harness
from discovery import saved
from etcd_rig import is_installed
from harness import expect, program, run, wait_until


def auth_refuses(host: control.Host, visitor: control.Host) -> bool:
    """Whether the auth server closes a connection right after the handshake."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(host.etc / "ca.pem")
    context.load_cert_chain(*(visitor.etc / visitor.config("auth")[key] for key in ("certificate", "key")))
    address, port = host.address.split(":")
    with context.wrap_socket(socket.create_connection((address, int(port)))) as connection:
        connection.settimeout(1)
        try:
            return connection.recv(1) == b""
        except OSError as error:
            return not isinstance(error, TimeoutError)


def test_the_configured_control_host_is_removed() -> None:
    """A client and a data server join at a host that is neither the primary nor the leader, and outlive it."""
    with control.Site() as site:
        h1 = site.start()
        h2, data = site.host("h2").join(h1), site.host("data")
        wait_until(lambda: "in sync" in h2.log("auth") and h1.hosts()["h2"]["state"] == "up", 10, "h2 has joined")
        site.host("h3").join(h1)
        h1.wait_for_voters(3)
        (site.top / "profile.json").unlink()
        site.client("login", "admin", "--cluster", h2.address, "--fingerprint", site.made["fingerprint"])
        site.client("config", "set", "replication", "1")
        data.good("node", "join", h2.address, "--token", site.made["token"], "--disk", data.top / "data",
                  "--port", data.address.split(":")[1])
        data.start("data")
        wait_until(lambda: "ACTIVE" in site.client("node", "list"), 10, "the data server finds the leader")
        site.client("put", __file__, "file")
        expect(not auth_refuses(h1, h2), "h2 is still trusted")

        h2.kill()
        h1.good("control", "remove", "h2")
        wait_until(lambda: len(saved(data.etc / "data.json", "revoked")) == 2, 10, "the data server learns of it")
        wait_until(lambda: auth_refuses(h1, h2), 10, "the auth server learns of it")
        data.kill()
        code, _, err = run(program("dfs"), "ca", "renew", data.etc / "data.json")
        expect(code == 0, f"renewal at a learned auth server: {err.decode()}")
        data.start("data")
        site.client("login", "admin")
        expect(site.client("get", "file", "-") == pathlib.Path(__file__).read_text(), "the file is read")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
