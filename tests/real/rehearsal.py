#!/usr/bin/env python3
"""Daemons rehearse their restart: --check-config agrees with a real start, and the status reports what it finds.

With --full, every file of a control host with a data server is damaged in every way, and so is etcd's log.
"""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator

import harness
import ports
from control import Host, Site
from etcd_rig import is_installed
from harness import expect, program, run, wait_until

COVERS = ["apps/common/daemon/re*", "apps/common/daemon/daemon.c", "apps/common/daemon/command_line.*",
          "apps/common/daemon/dial.*", "apps/common/os/owner.*"]
TIER = "gate"

USER = 4242
DAMAGE: dict[str, Callable[[pathlib.Path], object]] = {
    "deleted": pathlib.Path.unlink,
    "emptied": lambda path: path.write_bytes(b""),
    "garbled": lambda path: path.write_bytes(path.read_bytes().swapcase()[::-1]),
    "owned by root": lambda path: (os.chown(path, 0, 0), path.chmod(0o600)),
}


def command(host: Host, name: str) -> list[str]:
    if name == "control":
        return [program("dfs-control"), "--config-dir", str(host.etc)]
    return [program(f"dfs-{name}"), "--config", str(host.etc / f"{name}.json")]


def add_data_server(site: Site, host: Host, name: str = "data") -> None:
    (host.top / f"{name}-disk").mkdir()
    host.good("node", "join", site.first.address, "--token", site.made["token"], "--disk", host.top / f"{name}-disk",
              "--name", name, "--port", ports.reserve()[10])


def add_gateway(site: Site, host: Host) -> None:
    (host.etc / "password").write_text("the gateway's password")
    code, _, err = run(program("dfs-auth", host.folder), "gateway", "add", "gw", "--root", "/before", "--config",
                       site.first.etc / "auth.json", stdin=(host.etc / "password").read_bytes())
    expect(code == 0, err.decode())
    admin = json.loads((site.top / "profile.json").read_text())
    (host.etc / "gw.json").write_text(json.dumps({"auth": admin["auth"], "metadata": admin["metadata"], "ca": "ca.pem",
                                                  "user": "gw", "password_file": "password"}))
    listen, http = (f"127.0.0.1:{port}" for port in ports.reserve()[:2])
    (host.etc / "s3.json").write_text(json.dumps({"profile": "gw.json", "listen": listen, "http": http}))
    host.start("s3")
    wait_until(lambda: "serving requests" in host.log("s3"), 30, "the gateway starts")


def fetch(address: str, path: str) -> str:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with contextlib.suppress(OSError), opener.open(f"http://{address}{path}", timeout=20) as reply:
        return str(reply.read().decode())
    return ""


def problems(site: Site) -> str:
    out = run(program("dfs"), "status", "--profile", site.top / "profile.json")[1].decode()
    expect(out, "the status is available")
    time.sleep(0.5)
    return " ".join(out.split())


def expect_named(site: Site, *texts: str) -> None:
    for text in texts:
        wait_until(lambda: text in problems(site), 60, f"the status has {text!r}")


def expect_cured(site: Site) -> None:
    wait_until(lambda: not {"CANNOT_RESTART", "KEY_MISSING"} & set(problems(site).split()), 60, "the checks end")


def give_away(host: Host) -> None:
    if os.geteuid() != 0:
        raise harness.Skipped("changing owners needs root")
    try:
        subprocess.run([program("dfs-auth"), "--version"], user=USER, capture_output=True, check=True)
    except OSError as error:
        raise harness.Skipped("another user cannot run the programs") from error
    for path in (host.top, *host.top.rglob("*")):
        os.chown(path, USER, USER)


@contextlib.contextmanager
def restoring(directory: pathlib.Path) -> Iterator[None]:
    saved = {path: (path.read_bytes(), path.stat()) for path in directory.rglob("*") if path.is_file()}
    yield
    for path, (content, facts) in saved.items():
        path.write_bytes(content)
        os.chown(path, facts.st_uid, facts.st_gid)
        path.chmod(facts.st_mode)


def starts(words: list[str], serves: Callable[[], bool], seconds: float) -> bool:
    with subprocess.Popen(words, user=USER, group=USER, extra_groups=[], stderr=subprocess.DEVNULL) as process:
        try:
            end = time.monotonic() + seconds
            while process.poll() is None and time.monotonic() < end:
                time.sleep(0.1)
                if serves():
                    return True
            return False
        finally:
            process.terminate()


def disagreements(site: Site, host: Host, name: str, files: list[pathlib.Path]) -> Iterator[str]:
    http = host.config(name)["http"] if name != "control" else ""

    def serves() -> bool:
        if name == "control":
            return host.ask_etcd("maintenance/status", {}, by=site.first) is not None
        return harness.http_status(http, "/readyz") == 200 or "\ndfs_meta_standby 1" in fetch(http, "/metrics")

    expect(run(*command(host, name), "--check-config")[0] == 0 and starts(command(host, name), serves, 300),
           f"dfs-{name} starts with intact files")
    for path in files:
        for how, damage in DAMAGE.items():
            with restoring(host.etc):
                damage(path)
                code, _, err = run(*command(host, name), "--check-config")
                # The agent retries instead of exiting.
                if starts(command(host, name), serves, 60 if code == 0 else 5) != (code == 0):
                    yield f"dfs-{name}, {path.name} {how}: a start contradicts exit code {code} {err.decode().strip()}"


def test_check_agrees_with_start() -> None:
    with Site() as site:
        host = site.first
        give_away(host)
        wrong = list(disagreements(site, host, "auth", [host.etc / "auth.json", host.etc / "auth.key"]))
        expect(not wrong, "\n".join(wrong))


def test_status_names_the_obstacles() -> None:
    with Site() as site:
        host = site.start()
        add_data_server(site, host)
        host.start("data")
        expect_named(site, "1 ACTIVE")
        with restoring(host.etc):
            (host.etc / "ca.key").write_bytes(b"")
            (host.etc / "root.secret").write_text("ab" * 32)
            (host.etc / "data.json").write_text(json.dumps(host.config("data") | {"tpyo": 1}))
            for process in host.processes.values():
                process.send_signal(signal.SIGHUP)
            expect_named(site, "KEY_MISSING", "ca.key: no private key", "root.secret differs", "tpyo")
            page = fetch(host.config("meta")["http"], "/status.json")
            expect("CANNOT_RESTART" in page and "tpyo" not in page and "root.secret" not in page, f"public: {page}")
        expect_cured(site)


def test_edited_addresses_and_identity() -> None:
    with Site() as site:
        host = site.start()
        add_gateway(site, host)
        for name in ("data", "other"):
            add_data_server(site, host, name)
        host.start("data")
        expect_named(site, "1 ACTIVE")
        unused = f"127.0.0.1:{ports.reserve()[0]}"
        data, other, meta = map(host.config, ("data", "other", "meta"))
        edits = {"meta": "auth", "data": "metadata", "auth": "follow", "gw": "metadata"}
        with restoring(host.etc):
            for name, key in edits.items():
                host.configure(name, **{key: unused})
            for process in host.processes.values():
                process.send_signal(signal.SIGHUP)
            expect_named(site, *(f'{name}.json: key "{key}": was changed' for name, key in edits.items()))
            host.configure("data", **other | {key: data[key] for key in ("data_dir", "listen")})
            host.configure("meta", auth=meta["auth"], listen=unused)
            host.configure("auth", follow=host.address, control="absent/socket")
            expect_named(site, "belongs to another server", '"listen" was changed', 'key "control"')
            shutil.copytree(data["data_dir"], host.top / "stale")
            host.configure("data", **data | {"data_dir": str(host.top / "stale")})
            host.configure("meta", **meta | {"http": data["http"]})
            expect_named(site, "is not the directory in use", 'key "http"')
        host.configure("data", metadata=f"{unused}, {data['metadata']}")
        expect_cured(site)


def test_only_edited_peers_are_tried() -> None:
    with Site() as site:
        host = site.first  # its auth server stays down
        unused = f"127.0.0.1:{ports.reserve()[0]}"
        host.start("meta")
        wait_until(lambda: "started" in host.log("meta"), 30, "the server starts")
        with restoring(host.etc):
            host.configure("meta", journal="etcd", journal_servers=f"http://{host.address}",
                           listen=unused, advertise=unused)
            wait_until(lambda: fetch(host.config("meta")["http"], "/metrics"), 30, "it handles signals")
            host.processes["meta"].send_signal(signal.SIGHUP)
            wait_until(lambda: '"journal_servers": was changed' in host.log("meta"), 60, "the edit is reported")
        host.processes["meta"].send_signal(signal.SIGHUP)
        wait_until(lambda: "valid again" in host.log("meta"), 60, "the auth server is not held against it")


def test_gateway() -> None:
    with Site() as site:
        host = site.start()
        add_gateway(site, host)
        (host.etc / "password").unlink()
        host.processes["s3"].send_signal(signal.SIGHUP)
        expect_named(site, "dfs-s3 cannot restart")
        host.kill()
        (host.etc / "password").write_text("any password")
        give_away(host)
        expect(run(*command(host, "s3"), "--check-config")[0] == 0, "the gateway's user can read all files")
        DAMAGE["owned by root"](host.etc / "password")
        expect(run(*command(host, "s3"), "--check-config")[0] == 2, "root checks with that user's rights")


def test_unresolvable_name_beside_another() -> None:
    with Site() as site:
        host = site.first
        for servers, wanted in ((f"nowhere.invalid:1, {host.address}", 0), ("nowhere.invalid:1", 2)):
            host.configure("meta", auth=servers)
            code, _, err = run(*command(host, "meta"), "--check-config")
            expect(code == wanted and b"nowhere.invalid" in err, f"{servers}: exit {code}: {err.decode()}")


def test_standby_restarts_during_its_first_fetch() -> None:
    with Site() as site:
        host = site.first
        (host.top / "new").mkdir()
        (host.top / "new/fetched").write_text("half of a checkpoint")
        host.configure("meta", journal="etcd", journal_servers=f"http://{host.address}", advertise=host.address,
                       listen=host.address, data_dir=str(host.top / "new"))
        code, _, err = run(*command(host, "meta"), "--check-config")
        expect(code == 0, err.decode())


def test_control_skips_byte_order_mark() -> None:
    with Site() as site:
        host = site.first
        host.configure("meta", journal="etcd", journal_servers=f"http://{host.address}")
        (host.etc / "meta.json").write_bytes(b"\xef\xbb\xbf" + (host.etc / "meta.json").read_bytes())
        host.bad("external etcd", "control", "token", "h2")


def flip_etcd_log(host: Host) -> None:
    with open(max(host.top.rglob("*.wal")), "r+b") as log:
        os.pwrite(log.fileno(), bytes(byte ^ 1 for byte in os.pread(log.fileno(), 16, 1000)), 1000)


def agents_report(site: Site, host: Host, witness: Host) -> None:
    end = time.monotonic() + 40
    while time.monotonic() < end:
        expect("CANNOT_RESTART" not in (said := problems(site)), f"a false alarm: {said}")
        time.sleep(1)
    with restoring(witness.etc):
        flip_etcd_log(host)
        (witness.etc / "control/etcd-ca.pem").unlink()
        expect_named(site, "etcd cannot restart: its log file", "the witness w: dfs-control cannot restart")
        flip_etcd_log(host)
        shutil.copy(host.etc / "ca.pem", witness.etc / "control/etcd-ca.pem")
        described = host.config("control/host")
        shutil.copytree(described["etcd_dir"], host.top / "stale")
        host.configure("control/host", etcd_dir=str(host.top / "stale"))
        expect_named(site, "did not sign", "not the directory that etcd is using")
        host.configure("control/host", **described)
    expect_cured(site)


def full(names: list[str]) -> int:
    with Site() as site:
        first = site.start()
        host, witness = site.host("h2").join(first), site.host("w").join(first, "--witness")
        first.wait_for_voters(3)
        add_data_server(site, host)
        agents_report(site, host, witness)
        host.kill()
        give_away(host)
        files = sorted(path for path in host.etc.rglob("*") if path.is_file())
        wrong = 0
        for name in names:
            print(f"dfs-{name}: {len(files) * len(DAMAGE)} cases", flush=True)
            for line in disagreements(site, host, name, files):
                print(line, flush=True)
                wrong += 1
    return int(wrong > 0)


if __name__ == "__main__":
    if sys.argv[1:2] != ["--full"]:
        sys.exit(harness.main(sys.modules[__name__]))
    harness.end_in_order()
    sys.exit(full(sys.argv[2:] or ["data", "auth", "meta", "control"]) if is_installed() and os.geteuid() == 0
             else harness.SKIPPED)
