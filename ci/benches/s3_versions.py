#!/usr/bin/env python3
"""The CPU time that the metadata server and the gateway spend on listing a versioned bucket.

    ci/benches/s3-versions.sh [--count N]

Goal: listing one key's 100,000 versions, or 100,000 delete markers, costs at most 15 times as much as a tenth of them.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import pathlib
import sys
from typing import Any, Callable

from s3_harness import S3Cluster, quote  # type: ignore[import]

CONNECTIONS = 16
GOAL = 15
ROUNDS = 5


def fill(client: Any, count: int, method: str, path_of: Callable[[int], str]) -> None:
    def send(first: int) -> None:
        with client.connect() as connection:
            for number in range(first, count, CONNECTIONS):
                client.request(method, path_of(number), over=connection).expect(200 if method == "PUT" else 204)

    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(send, range(CONNECTIONS)))


def count_versions(client: Any, bucket: str) -> int:
    """It also lists the objects, as a client without versions does."""
    count, marker = 0, ""
    with client.connect() as connection:
        client.request("GET", f"/{bucket}?list-type=2", over=connection).expect(200)
        while True:
            page = client.request("GET", f"/{bucket}?versions{marker}", over=connection).expect(200)
            count += page.body.count(b"<VersionId>")
            if page.texts("IsTruncated") != ["true"]:
                return count
            marker = (f"&key-marker={quote(page.texts('NextKeyMarker')[0])}"
                      f"&version-id-marker={page.texts('NextVersionIdMarker')[0]}")


def cpu_s(cluster: Any) -> float:
    tasks = [path for name in ("meta", "s3") for path in pathlib.Path(f"/proc/{cluster.pid(name)}/task").iterdir()]
    return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks) / 1e9


def measure(cluster: Any, bucket: str, count: int, method: str) -> float:
    """The least CPU time of a whole listing."""
    client, costs = cluster.client, []
    client.request("PUT", f"/{bucket}", fields={"x-amz-bucket-object-lock-enabled": "true"}).expect(200)
    fill(client, count, method, lambda number: f"/{bucket}/key{'' if method == 'PUT' else number}")
    for _ in range(ROUNDS):
        before = cpu_s(cluster)
        listed = count_versions(client, bucket)
        costs.append(cpu_s(cluster) - before)
        if listed != count:
            raise SystemExit(f"{bucket}: {listed} of {count} versions were listed")
    return min(costs)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=100_000)
    count = parser.parse_args().count
    worst = 0.0
    with S3Cluster(buckets=()) as cluster:
        for name, method in (("versions", "PUT"), ("markers", "DELETE")):
            few, many = (measure(cluster, f"{name}-{size}", size, method) for size in (count // 10, count))
            worst = max(worst, many / few)
            print(f"{name}: {count // 10:,} in {few * 1000:.1f} ms, {count:,} in {many * 1000:.1f} ms of CPU time: "
                  f"{many / few:.1f} times (goal: at most {GOAL})", flush=True)
    return int(worst > GOAL)


if __name__ == "__main__":
    sys.exit(main())
