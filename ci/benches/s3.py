#!/usr/bin/env python3
"""Requests per second (wrk, presigned URLs) and large transfers (s5cmd) of S3 servers with one replica.

    ci/benches/s3.sh [--seconds N] [--mib N] [--runs N] [--only NAME...]

Goals, against the best of the others: 1.5 times for 4 KiB requests, 1.0 for uploads and 0.7 for downloads. The
gateway's memory must stay within its setting `buffers` for a 5 GiB object, and with 1,000 stalled connections.
200 slow uploads must all finish, and small ones beside them may take three times as long as on an idle gateway.
An upload may cost the servers 1.2 times the CPU time that it costs MinIO.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import hashlib
import hmac
import http.client
import os
import pathlib
import re
import resource
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.parse
from typing import Callable, Iterator

ADDRESS = "127.0.0.1:7480"
KEY = "GK" + "0123456789ab" * 2  # Garage requires this form
SECRET = "0123456789abcdef" * 4
MIB = 1 << 20
OBJECTS = 1000
CONNECTIONS = 32
BUFFERS = 1 << 30
ENVIRONMENT = {**os.environ, "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": "us-east-1",
               "AWS_EC2_METADATA_DISABLED": "true", "DFS_S3_ACCESS_KEY": KEY, "DFS_S3_SECRET_KEY": SECRET,
               "MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"}
GOALS = {"4 KiB PUT/s": 1.5, "4 KiB GET/s": 1.5, "upload MB/s": 1.0, "download MB/s": 0.7}
Start = Callable[[pathlib.Path, contextlib.ExitStack], None]


def run(*command: str | pathlib.Path) -> str:
    done = subprocess.run(command, env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          check=False)
    if done.returncode != 0:
        raise OSError(f"{' '.join(map(str, command))}: {done.stderr[-500:]}")
    return done.stdout


def retry(action: Callable[[], object]) -> None:
    until = time.monotonic() + 120
    while True:
        try:
            action()
            return
        except (OSError, http.client.HTTPException):
            if time.monotonic() > until:
                raise
            time.sleep(0.2)


def presign(method: str, path: str) -> str:
    stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    scope = f"{stamp[:8]}/us-east-1/s3/aws4_request"
    query = urllib.parse.urlencode({"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": f"{KEY}/{scope}",
                                    "X-Amz-Date": stamp, "X-Amz-Expires": 3600, "X-Amz-SignedHeaders": "host"})
    canonical = f"{method}\n{path}\n{query}\nhost:{ADDRESS}\n\nhost\nUNSIGNED-PAYLOAD"
    digest = f"AWS4{SECRET}".encode()
    for part in (*scope.split("/"),
                 f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
        digest = hmac.digest(digest, part.encode(), "sha256")
    return f"{path}?{query}&X-Amz-Signature={digest.hex()}"


def request(method: str, path: str, body: Iterator[bytes] | bytes = b"", length: int = 0) -> int:
    """Returns the length of the response."""
    with contextlib.closing(http.client.HTTPConnection(ADDRESS, timeout=600)) as connection:
        connection.request(method, presign(method, path), body, {"Content-Length": str(length)})
        response = connection.getresponse()
        if response.status not in (200, 204):
            raise OSError(f"{method} {path}: {response.status} {response.read()[:300]!r}")
        return sum(map(len, iter(lambda: response.read(MIB), b"")))


# The servers


def spawn(top: pathlib.Path, stack: contextlib.ExitStack, *command: str | pathlib.Path) -> None:
    with open(top / "log", "a") as log:
        process = subprocess.Popen(command, env={**ENVIRONMENT, "HOME": str(top)}, cwd=top, stdin=subprocess.DEVNULL,
                                   stdout=log, stderr=log)
    stack.callback(process.wait)
    stack.callback(process.kill)


def dfs(durability: str) -> Start:
    def start(top: pathlib.Path, stack: contextlib.ExitStack) -> None:
        program = pathlib.Path(os.environ.get("BUILD_RELEASE", "build/release"), "bin", "dfs")
        stack.callback(run, program, "local", "down", "--dir", top / "cluster")
        run(program, "local", "up", "--dir", top / "cluster", "--data", "1", "--config", "replication=1", "--config",
            f"durability={durability}", "--config", "heartbeat_interval=10s", "--s3-listen", ADDRESS)
    return start


def minio(top: pathlib.Path, stack: contextlib.ExitStack) -> None:
    spawn(top, stack, "minio", "server", "--quiet", "--address", ADDRESS, top / "data")


def seaweedfs(top: pathlib.Path, stack: contextlib.ExitStack) -> None:
    spawn(top, stack, "weed", "server", "-ip=127.0.0.1", f"-dir={top}", "-master.peers=none", "-volume.max=32",
          "-master.volumeSizeLimitMB=1024", "-s3", f"-s3.port={ADDRESS.split(':')[1]}")


def garage(top: pathlib.Path, stack: contextlib.ExitStack) -> None:
    (top / "garage.toml").write_text(
        f'metadata_dir = "{top}/meta"\ndata_dir = "{top}/data"\nreplication_factor = 1\n'
        f'rpc_bind_addr = "127.0.0.1:3901"\nrpc_public_addr = "127.0.0.1:3901"\nrpc_secret = "{SECRET}"\n'
        f'[s3_api]\ns3_region = "us-east-1"\napi_bind_addr = "{ADDRESS}"\n')
    command = ("garage", "-c", str(top / "garage.toml"))
    spawn(top, stack, "env", "RUST_LOG=warn", *command, "server")
    retry(lambda: run(*command, "status"))
    run(*command, "layout", "assign", "-z", "one", "-c", "100G", run(*command, "node", "id", "-q")[:16])
    run(*command, "layout", "apply", "--version", "1")
    run(*command, "key", "import", "--yes", KEY, SECRET)
    run(*command, "key", "allow", "--create-bucket", KEY)


# The name, the program that it needs, and whether it syncs a write before it answers.
SERVERS: dict[str, tuple[Start, str, bool]] = {
    "dfs": (dfs("sync"), "true", True), "dfs-async": (dfs("async"), "true", False), "MinIO": (minio, "minio", True),
    "SeaweedFS": (seaweedfs, "weed", False), "Garage": (garage, "garage", False)}


@contextlib.contextmanager
def serving(name: str, scratch: pathlib.Path) -> Iterator[pathlib.Path]:
    with tempfile.TemporaryDirectory(dir=scratch) as directory, contextlib.ExitStack() as stack:
        SERVERS[name][0](pathlib.Path(directory), stack)
        retry(lambda: request("PUT", "/bench"))
        retry(lambda: request("PUT", "/bench/first", b"x", 1))
        yield pathlib.Path(directory)


# Measurements


def rate(top: pathlib.Path, method: str, prefix: str, count: int, seconds: int) -> float:
    (top / "targets").write_text("".join(f"{presign(method, f'/bench/{prefix}{n}')}\n" for n in range(count)))
    (top / "load.lua").write_text(
        f'local all, at, body = {{}}, 0, {"string.rep(string.char(120), 4096)" if method == "PUT" else "nil"}\n'
        f'for line in io.lines("{top}/targets") do all[#all + 1] = line end\n'
        f'request = function() at = at % #all + 1; return wrk.format("{method}", all[at], nil, body) end\n')
    report = run("wrk", "-t1", f"-c{CONNECTIONS}", f"-d{seconds}s", "--timeout", "60s", "-s", top / "load.lua",
                 f"http://{ADDRESS}")
    found = re.search(r"Requests/sec: +([\d.]+)", report)
    if found is None or "Non-2xx" in report:
        raise OSError(f"requests have failed: {report}")
    return float(found.group(1))


def transfer(source: str, target: str, size: int) -> float:
    started = time.monotonic()
    run("s5cmd", "--endpoint-url", f"http://{ADDRESS}", "cp", source, target)
    return size / 1e6 / (time.monotonic() - started)


def measure(name: str, scratch: pathlib.Path, seconds: int) -> list[float]:
    large = scratch / "large"
    with serving(name, scratch) as top:
        for number in range(OBJECTS):
            request("PUT", f"/bench/old/{number}", os.urandom(4096), 4096)
        figures = [rate(top, "PUT", "new/", 10_000 * seconds, seconds), rate(top, "GET", "old/", OBJECTS, seconds)]
        os.sync()
        figures.append(transfer(str(large), "s3://bench/large", large.stat().st_size))
        os.sync()
        figures.append(transfer("s3://bench/large", str(top / "back"), large.stat().st_size))
        run("cmp", large, top / "back")
    os.sync()
    return figures


def peak_bytes(top: pathlib.Path) -> int:
    status = pathlib.Path("/proc", (top / "cluster/s3.pid").read_text().strip(), "status").read_text()
    return 1024 * int(status.split("VmHWM:")[1].split()[0])


def stall(stack: contextlib.ExitStack, number: int) -> None:
    """Half of the connections stop in the middle of an upload, and half never read their download."""
    connection = stack.enter_context(socket.create_connection(("127.0.0.1", int(ADDRESS.split(":")[1]))))
    method, path, length = ("PUT", f"/bench/stalled/{number}", 100 * MIB) if number % 2 else ("GET", "/bench/huge", 0)
    head = f"{method} {presign(method, path)} HTTP/1.1\r\nHost: {ADDRESS}\r\nContent-Length: {length}\r\n\r\n"
    connection.setblocking(False)
    connection.send(head.encode() + bytes(min(length, MIB)))


def memory(scratch: pathlib.Path, gib: int) -> bool:
    with serving("dfs-async", scratch) as top, contextlib.ExitStack() as stalled:
        piece = os.urandom(MIB)
        request("PUT", "/bench/huge", (piece for _ in range(gib << 10)), gib << 30)
        if request("GET", "/bench/huge") != gib << 30:
            raise OSError("the download is incomplete")
        print(f"peak memory of the gateway after a {gib} GiB PUT and GET: {peak_bytes(top) / MIB:.0f} MiB")
        for number in range(1000):
            stall(stalled, number)
        time.sleep(5)
        started = time.monotonic()
        request("PUT", "/bench/other", piece[:4096], 4096)
        request("GET", "/bench/other")
        print(f"with 1,000 stalled connections: {peak_bytes(top) / MIB:.0f} MiB (goal: at most {BUFFERS // MIB}); "
              f"a PUT and a GET took {1000 * (time.monotonic() - started):.0f} ms")
        peak = peak_bytes(top)
    return peak <= BUFFERS


def slow_upload(number: int) -> None:
    """10 MB at 100 KB/s."""
    def pieces() -> Iterator[bytes]:
        piece, started = os.urandom(50_000), time.monotonic() + number / 400
        for count in range(200):
            time.sleep(max(0, started + count / 2 - time.monotonic()))
            yield piece
    request("PUT", f"/bench/video{number}", pieces(), 10_000_000)


def photo_ms(pause_s: float) -> float:
    """The median of 100 uploads of 300 KB."""
    photo, times = os.urandom(300_000), []
    for number in range(100):
        time.sleep(pause_s)
        started = time.monotonic()
        request("PUT", f"/bench/photo{number}", photo, len(photo))
        times.append(1000 * (time.monotonic() - started))
    return statistics.median(times)


def visitors(scratch: pathlib.Path) -> bool:
    with serving("dfs", scratch) as top, concurrent.futures.ThreadPoolExecutor(200) as pool:
        idle = photo_ms(0.05)
        started = time.monotonic()
        uploads = [pool.submit(slow_upload, number) for number in range(200)]
        busy = photo_ms(0.8)
        finished = sum(upload.exception() is None for upload in uploads)
        peak = peak_bytes(top)
    print(f"{finished} of 200 slow uploads finished in {time.monotonic() - started:.0f} s, with {peak / MIB:.0f} MiB; "
          f"small ones took {busy:.1f} ms instead of {idle:.1f} (goal: at most three times)")
    return finished == 200 and peak <= BUFFERS and busy <= 3 * idle


def cpu_s(top: pathlib.Path) -> float:
    """The CPU time of the servers that have `top` in their command line."""
    ticks = 0
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if bytes(top) in (process / "cmdline").read_bytes():
                ticks += sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def upload_cpu_s(name: str, large: pathlib.Path) -> float:
    """For each GiB. The first upload is not counted, because it makes the server allocate its memory."""
    with serving(name, large.parent) as top:
        transfer(str(large), "s3://bench/warm", 0)
        # A virtual machine must first get its free pages from the host, which only the page cache would pay for.
        len(b"x" * 2 * large.stat().st_size)
        before = cpu_s(top)
        transfer(str(large), "s3://bench/large", 0)
        return (cpu_s(top) - before) * (1 << 30) / large.stat().st_size


def cpu(scratch: pathlib.Path, options: argparse.Namespace) -> bool:
    large = write_large(scratch, options.mib)
    runs = [[upload_cpu_s(name, large) for name in ("dfs", "MinIO")] for _ in range(options.runs)]
    own, other = (statistics.median(one[i] for one in runs) for i in range(2))
    print(f"an upload costs {own:.2f} CPU seconds per GiB, {own / other:.2f} times MinIO's {other:.2f} (goal: 1.2)")
    return own <= 1.2 * other


def write_large(scratch: pathlib.Path, mib: int) -> pathlib.Path:
    with open(scratch / "large", "wb") as file:
        for _ in range(mib):
            file.write(os.urandom(MIB))
    return scratch / "large"


def compare(names: list[str], scratch: pathlib.Path, options: argparse.Namespace) -> bool:
    write_large(scratch, options.mib)
    runs = [{name: measure(name, scratch, options.seconds) for name in names} for _ in range(options.runs)]
    medians = {name: [statistics.median(one[name][i] for one in runs) for i in range(len(GOALS))] for name in names}
    print(f"{'':10} {'syncs':5}", *(f"{measure:>14}" for measure in GOALS))
    for name, figures in medians.items():
        print(f"{name:10} {'yes' if SERVERS[name][2] else 'no':5}", *(f"{figure:14,.0f}" for figure in figures))
    others = [figures for name, figures in medians.items() if not name.startswith("dfs")]
    if "dfs" not in medians or not others:
        return True
    ratios = [figure / max(column) for figure, column in zip(medians["dfs"], zip(*others))]
    for (what, goal), ratio in zip(GOALS.items(), ratios):
        print(f"{what}: {ratio:.2f} times the best of the others (goal: {goal}){'' if ratio >= goal else '  MISSED'}")
    return all(ratio >= goal for goal, ratio in zip(GOALS.values(), ratios))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=5, help="of each load of small requests")
    parser.add_argument("--mib", type=int, default=1024, help="of the large file")
    parser.add_argument("--runs", type=int, default=3)
    parts = [*SERVERS, "cpu", "memory", "visitors"]
    parser.add_argument("--only", nargs="+", choices=parts, default=parts)
    options = parser.parse_args()
    needed: dict[str, tuple[str, ...]] = {
        name: (SERVERS[name][1], "wrk", "s5cmd") for name in options.only if name in SERVERS}
    if "cpu" in options.only:
        needed["cpu"] = ("minio", "s5cmd")
    missing = {name: [tool for tool in tools if shutil.which(tool) is None] for name, tools in needed.items()}
    for name in filter(missing.__getitem__, missing):
        print(f"{name}: skipped, since {' and '.join(missing[name])} cannot be found")
    names = [name for name in needed if name in SERVERS and not missing[name]]
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with tempfile.TemporaryDirectory(prefix="dfs-s3-") as scratch:
        met = [not names or compare(names, pathlib.Path(scratch), options),
               "cpu" not in options.only or bool(missing["cpu"]) or cpu(pathlib.Path(scratch), options),
               "memory" not in options.only or memory(pathlib.Path(scratch), 5),
               "visitors" not in options.only or visitors(pathlib.Path(scratch))]
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
