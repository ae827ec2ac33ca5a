#!/usr/bin/env python3
"""Real daemons have bad days while clients work; no acknowledged file is lost.

    tests/real/chaos.py [--seconds N] [--seed N] [--events NAME,...] [--logs DIR]

Clients put, get, move and remove files (model.py). An operator kills, stops, fills, empties and restores daemons, as a seed draws it (bad_days.py). At the end all is mended:
`dfs fsck` must find every copy, each path must hold what its client left there, and no other path may be there.

The same seed draws the same numbers; which operation an event meets depends on the machine. DFS_KEEP=1 keeps the directory of the cluster.
"""

from __future__ import annotations

import argparse
import glob
import os
import random
import shutil
import sys
import time

from bad_days import EVENTS, BadDays
from harness import EVICTS, Cluster, Failed, end_in_order, wait_until
from model import Client, Model, at_work, check_everything

COVERS = ["net_real/disk*", "net_real/real.*"]
TIER = "gate"

CONFIG = (EVICTS, "repair_grace=0s", "trash_keep=5s", "upload_lease=10s", "scrub_interval=1m", "checkpoint_every=1MB", "request_timeout=5s", "hop_timeout=2s", "connect_timeout=2s")
DATA_SERVERS = 5
CLIENTS = 3

# After the bad days clients go on until they have stored so many files in all: the cluster works again.
PUTS_MIN = 20


def run(cluster: Cluster, model: Model, days: BadDays, seed: int, seconds: int) -> None:
    clients = [Client(cluster, model, number, seed) for number in range(1, CLIENTS + 1)]
    until = time.monotonic() + seconds
    pause = random.Random(f"{seed} pauses")
    following = 0.0
    with at_work(clients):
        while not model.broken and (time.monotonic() < until or not days.happened):
            days.step()
            if time.monotonic() >= following:
                days.begin()
                following = time.monotonic() + pause.uniform(0.5, 4)
            time.sleep(0.1)
        days.mend()
        wait_until(lambda: model.broken or model.done.get("put", 0) >= PUTS_MIN, 60, f"clients store {PUTS_MIN} files")


def check(cluster: Cluster, model: Model, days: BadDays) -> None:
    cluster.up()  # waits until all data servers are active
    wait_until(lambda: not days.copies_missing(), 120, f"all copies of all blocks are there; dfs fsck says {cluster.dfs('fsck')[1].decode()}")
    check_everything(cluster, model)


def keep_logs(cluster: Cluster, where: str) -> None:
    shutil.rmtree(where, ignore_errors=True)
    os.makedirs(where)
    for file in glob.glob(cluster.path("*.log")) + glob.glob(cluster.path("*.events")):
        shutil.copy(file, where)


def main() -> int:
    parser = argparse.ArgumentParser(description="Bad days of real daemons, while clients work.")
    parser.add_argument("--seconds", type=int, default=60, help="how long bad days last; mending and reading back come after that")
    parser.add_argument("--seed", type=int, default=1, help="default: %(default)s")
    parser.add_argument("--events", default=",".join(EVENTS), help="default: all, %(default)s")
    parser.add_argument("--logs", default="reports/chaos", help="where logs go after a failure; default %(default)s")
    options = parser.parse_args()
    names = options.events.split(",")
    if not set(names) <= set(EVENTS):
        parser.error(f"--events: there are {', '.join(EVENTS)}")

    again = f"tests/real/chaos.py --seconds {options.seconds} --seed {options.seed} --events {options.events}"
    print(again, flush=True)
    end_in_order()
    model = Model()
    draw = random.Random(f"{options.seed} settings")
    settings = [f"data_transport={draw.choice(('tls', 'plain', 'sealed'))}"]
    if options.seed % 2 == 0:  # odd seeds have the default ack
        settings.append(f"ack={draw.choice(('all', 'quorum'))}")
    with Cluster(data=DATA_SERVERS, config=(*CONFIG, *settings), faults=True) as cluster:
        days = BadDays(cluster, model, options.seed, names)
        try:
            run(cluster, model, days, options.seed, options.seconds)
            if not model.broken:
                check(cluster, model, days)
        except Failed as error:
            model.complain(str(error))
        if model.broken:
            keep_logs(cluster, options.logs)
    print(f"{', '.join(f'{name} {count}' for name, count in sorted(days.counts.items()))}; {model}")
    if not model.broken:
        return 0
    print("\nthe last events:", *days.happened[-30:], "", *(f"FAILED: {words}" for words in model.broken[:20]), sep="\n")
    print(f"\nlogs: {options.logs}\nagain: {again}")
    return 1


if __name__ == "__main__":
    sys.exit(main())
