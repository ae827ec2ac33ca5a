#!/usr/bin/env python3
"""The commands for whole hosts: dfs cluster init with disks, dfs join and dfs host."""

from __future__ import annotations

import json
import re
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness
from harness import expect, wait_until
from lan_rig import DISKS, Host, Lan, Writer, wait_until_well

COVERS = ["apps/cli/host/*", "apps/control/newcomer.c", "apps/common/control/host_token.*",
          "apps/common/control/primary.*", "apps/common/control/offer.*", "apps/cli/plans/*"]
TIER = "soak"
RECIPIENT = "age18lr6qae5z88g8p7t52j2psrk04hthawupa4kd2hdam0g0a2nu9fqnjz4c9"


def hosts(host: Host) -> dict[str, Any]:
    return {row["name"]: row for row in host.json("dfs host list")}


def servers(host: Host) -> dict[str, Any]:
    return {row["name"]: row for row in host.json("dfs node list")}


def token(host: Host, options: str = "") -> str:
    return host.run(f"dfs host token {options}").strip().replace("--disk DIR", f"--disk {DISKS[0]} --disk {DISKS[1]}")


def problems(host: Host) -> dict[str, Any]:
    return {problem["name"]: problem for problem in json.loads(host.attempt("dfs status --json")[1])["problems"]}


def draining(host: Host) -> list[str]:
    return [name for name, server in servers(host).items() if server["draining"]]


def wait_until_down(via: Host, name: str) -> None:
    wait_until(lambda: hosts(via)[name]["disks_up"] == 0, 30, f"{name} is down")


def expect_out_and_quiet(host: Host, advice: str) -> None:
    """systemd would restart a server that fails."""
    started = host.processes.values()
    wait_until(lambda: all(process.poll() is not None for process in started), 20, f"the servers of {host.name} exit")
    expect([process.returncode for process in started] == [0] * len(started), "they succeed")
    for log in host.top.glob("*.log"):
        lines = [line for line in log.read_text().splitlines() if "removed from the cluster" in line]
        expect(len(lines) == 1 and advice in lines[0], f"it has logged the cause once: {lines}")


def check_any_control_host_administers(h2: Host, h3: Host, client: Host) -> None:
    h2.run("dfs config set trash_keep 2d && dfs features && dfs mkdir /homes && dfs quota set /homes --size 1G && "
           "dfs snapshot schedule /homes hourly --every 1h --keep 2d && dfs fsck && dfs sessions && dfs cluster token")
    expect(client.run("dfs config get trash_keep") == "2d\n", "root has changed a setting without a login")
    h2.refuses("echo x | dfs put - file", "dfs login")
    h3.run("dfs-auth user add ann --scope r:/homes", "a long password\n")
    h2.refuses("echo another password | dfs-auth user add ann", "already exists")
    client.run("cp ~/.config/dfs/profile.json ~/ann.json && dfs login ann --profile ~/ann.json", "a long password\n")
    client.refuses("dfs host list --profile ~/ann.json", "DENIED")
    client.refuses("dfs host token", "control host")
    client.refuses("dfs host remove h2", "another control host")
    expect(h3.json("dfs cluster secret")["number"] == 2, "a secondary has a data secret created")
    h3.run("grep '^2 ' /etc/dfs/data.secrets")


@harness.tier("gate")
def test_three_hosts_and_a_dead_one() -> None:
    with Lan() as lan:
        h1, h2, h3, client = (lan.add(name, number) for number, name in enumerate(("h1", "h2", "h3", "client"), 1))
        line = lan.create(h1)
        lan.log_in(client, h1)
        with Writer(client, "set-up"):
            h2.set_up(line)
            h3.set_up(line)
            expect([row["etcd"] for row in h1.json("dfs control list")["hosts"]] == ["voter"] * 3,
                   "the third join ends only with failover")
            wait_until_well(client)
        expect([(row["roles"], row["disks_up"], row["state"]) for row in hosts(client).values()] ==
               [(["control", "data"], 2, "up")] * 3, f"three hosts: {hosts(client)}")
        check_any_control_host_administers(h2, h3, client)
        h2.refuses("dfs host remove h2", "it is this host")

        before = {row["node"] for row in servers(h2).values()}
        new = lan.add("h1", 9)
        with Writer(client, "replacement") as writer:
            h1.kill()
            wait_until_down(h2, "h1")
            new.take_disk(h1, DISKS[1])
            new.refuses(token(h2, "--control") + " --name h4", "while h1 is down")
            h2.run("dfs host remove h1")
            result = new.set_up(token(h3, "--control"))
            wait_until_well(client)
        expect([disk["outcome"] for disk in result["disks"]] == ["added", "adopted"], f"the intact disk: {result}")
        after = {row["node"] for row in servers(new).values()}
        expect(len(after) == 6 and len(after & before) == 5, "five data servers have stayed")
        h2.kill()
        writer.check()


def test_refusals_change_nothing() -> None:
    with Lan() as lan:
        h1, h2, other = lan.add("h1", 1), lan.add("h2", 2), lan.add("other", 3)
        h1.run("mkdir /srv/used && touch /srv/used/notes")
        for options, reason in (("--disk /srv/missing", "not a directory"), ("--disk /srv/used", "unrelated files"),
                                ("--disk /srv/disk1 --disk /srv/disk1/", "overlap"), ("--zone a", "require --disk"),
                                ("--start --address 10.78.0.2", "not an address of this host"),
                                ("--start --expires 1y", "--expires")):
            h1.refuses(f"dfs cluster init {options}", reason)
        line = lan.create(h1)
        h2.run("echo '/dev/sdz /srv/disk2/ ext4 nofail 0 2' >/etc/fstab")
        h2.refuses(line, "not mounted")
        h2.run("echo '/dev/sdz /srv ext4 nofail 0 2' >/etc/fstab")
        foreign = other.json("dfs cluster init --disk /srv/disk1")["join"]
        other.refuses("dfs cluster init --disk /srv/disk1 --recommended", "dfs config recommend --apply")
        other.run("""sed -i.saved 's/"metadata": \\(".*"\\)/"metadata": [\\1]/' /etc/dfs/disk1.json""")
        other.refuses("dfs cluster init --disk /srv/disk1", 'key "metadata": must be an address')
        other.run("mv /etc/dfs/disk1.json.saved /etc/dfs/disk1.json")
        other.refuses(f"dfs cluster init --disk /srv/disk1 --backup-recipient {RECIPIENT}", "set backup_recipient")
        secret = line.split()[4]
        h2.refuses(line.replace(secret, secret[:-5]), "malformed")
        h2.refuses(line.replace(secret, secret[:14] + "0" + secret[15:]), "expired")
        h2.refuses(line.replace(secret, foreign.split()[4]), "another cluster")
        h2.refuses(line.replace(secret, h1.run("dfs cluster token").strip()), "dfs node join")
        h2.refuses(f"dfs node join h1 --token {secret} --disk /srv/disk1", "dfs join")
        h2.refuses(f"dfs node join h1 --token {h1.run('dfs cluster token').strip()} --disk /srv/disk1 "
                   "--zone $(printf '\\377')", "UTF-8")
        h2.refuses(line + " --name h1", "already a control host")
        h2.refuses(line + " --name 'a b'", "invalid host name")
        h2.refuses(line + " --allow-http", "no gateway")
        h2.refuses(f"dfs join h1 --token {secret} --no-control", "no role")
        h2.refuses(f"PATH={harness.BIN} " + line, "--no-control")
        other.refuses(line, "another cluster")
        h2.take_disk(other, DISKS[0])
        h2.refuses(line, "blocks of another cluster")
        h1.refuses("dfs host remove h1", "only control host")
        h1.refuses("dfs host remove h9", "no host has")
        expect(h1.json("dfs host token --revoke")["revoked"] > 0, "tokens are revoked")
        h2.refuses(line.replace("--disk /srv/disk1", ""), "expired")
        expect(list(hosts(h1)) == ["h1"], "nobody has joined")


def test_data_hosts_come_and_go() -> None:
    with Lan() as lan:
        h1, h2, h3, client = lan.add("h1", 1), lan.add("h2", 2), lan.add("h3", 3), lan.add("client", 9)
        lan.create(h1)
        lan.log_in(client, h1)
        line = token(h1)
        expect(not h2.set_up(line)["control"], "a data host")
        expect(not (h2.top / "etc/dfs/ca.key").exists(), "a data host has no secrets")
        h2.refuses(line.replace("--disk", "--fast-disk"), 'set "fast"')
        h2.refuses(line + " --zone rack3", 'set "zone"')
        client.run("head -c 3000000 /dev/urandom >~/file && dfs put ~/file file")
        h1.refuses("dfs host remove h2", "first add a host")
        expect({row["state"] for row in servers(h1).values()} == {"ACTIVE"}, "a refusal drains nothing")
        for name in ("h1", "h2"):
            h3.refuses(f"{line} --name {name}", f"already has a host named {name}")
        h3.set_up(line)
        for host in (h1, h3):
            host.refuses(line + " --name other", "cannot be renamed")

        h3.run("rm -r /srv/disk2/*")
        wait_until(lambda: "SERVER_DISK" in problems(h1), 60, "a disk has failed")
        expect("dfs host token --replace" in problems(h1)["SERVER_DISK"]["remedy"], "the remedy is for whole hosts")
        disk = servers(h1)["h3-disk2"]
        cause = next(iter(problems(h1).values()))
        expect((disk["host"], disk["path"]) == ("h3", "/srv/disk2") and disk["device"], f"its place is known: {disk}")
        expect(cause["text"].endswith(f"(disk /srv/disk2 on h3, {disk['device']})"), f"the cause is first: {cause}")
        expect((hosts(h1)["h3"]["state"], hosts(h1)["h3"]["disks_up"]) == ("degraded", 1), str(hosts(h1)))
        h3.refuses(line, "dfs host token --replace h3-disk2")
        expect("--disk DIR" in h1.run("dfs host token --replace h3"), "the line does not have the disks of h1")
        h3.refuses(token(h1, "--replace h3"), "stop the dfs-data that runs with disk2.json")
        h3.kill("disk2")
        wait_until(lambda: servers(h1)["h3-disk2"]["state"] == "EVICTED", 30, "the server is missed")
        node = servers(h1)["h3-disk2"]["node"]
        result = h3.set_up(token(h1, "--replace h3"))
        expect([disk["outcome"] for disk in result["disks"]] == ["unchanged", "replaced"], f"a new disk: {result}")
        expect(servers(h1)["h3-disk2"]["node"] == node, "the server keeps its identity")

        with Writer(client, "drain"):
            client.run("dfs host remove h2")
        started = h2.processes.values()
        wait_until(lambda: all(process.poll() is not None for process in started), 20, "h2's servers exit")
        expect("or the server was removed" in h2.logs(), "the log has the cause")
        for log in h2.top.glob("*.log"):
            log.unlink()
        h2.start()
        expect_out_and_quiet(h2, "erase its disk")
        expect(list(hosts(h1)) == ["h1", "h3"], "a running host was removed")
        client.run("dfs get file - | cmp - ~/file")
        h2.refuses(line, "erase the disk")
        elsewhere = lan.add("h4", 4)
        elsewhere.take_disk(h2, DISKS[0])
        elsewhere.refuses(line, "erase the disk")
        (h2.top / DISKS[0][1:]).mkdir()

        client.run("dfs config set replication 1 && for n in $(seq 20); do echo $n | dfs put - single/$n; done")
        h3.kill()
        h1.refuses("dfs host remove h3", "--force")
        expect(draining(h1) == [], "a host that has just died is not drained")
        h3.move(33)
        again = lan.add("h3", 3)
        again.refuses(line, "dfs host remove 10.78.0.3")
        for disk in DISKS:
            again.take_disk(h3, disk)
        again.refuses(line, "dfs host token --replace h3")
        again.set_up(token(h1, "--replace h3"))
        client.run("dfs get -r single ~/single")

        for disk in DISKS:
            shutil.rmtree(h2.top / disk[1:])
            (h2.top / disk[1:]).mkdir()
        h2.set_up(line)
        expect(hosts(h1)["h2"]["state"] == "up", "a removed host returns with erased disks")


def test_a_new_disk_replaces_the_dead_server_of_its_name() -> None:
    with Lan() as lan:
        h1, h2, h3, client = lan.add("h1", 1), lan.add("h2", 2), lan.add("h3", 3), lan.add("client", 9)
        line = lan.create(h1) + " --no-control"
        lan.log_in(client, h1)
        h2.set_up(line)
        h3.set_up(line)
        client.run("dfs config set replication 1 && for n in $(seq 40); do echo $n | dfs put - single/$n; done")
        before = {name: row["node"] for name, row in servers(h1).items()}
        h3.kill()
        wait_until(lambda: [row["state"] for row in servers(h1).values()].count("EVICTED") == 2, 30, "h3 is missed")
        new = lan.add("h3", 13)
        new.take_disk(h3, DISKS[0])
        line = token(h1, "--control") + " --no-control"
        new.refuses(line, f"dfs node forget {before['h3-disk2']} --yes")
        client.run("dfs rm -r single --yes && dfs trash empty --yes")
        wait_until(lambda: new.attempt(line)[0] == 0, 30, "nothing can be lost any more")
        new.set_up(line)
        expect([(row["name"], row["node"]) for row in h1.json("dfs node list")] == list(before.items()),
               f"the servers keep their names and identities: {servers(h1)}")
        expect(hosts(h1)["h3"]["state"] == "up", str(hosts(h1)))

        h2.kill("disk2")
        wait_until(lambda: servers(h1)["h2-disk2"]["state"] == "EVICTED", 30, "the server is missed")
        h2.run("rm -r /etc/dfs/disk2.* /srv/disk2/*")
        h2.refuses(token(h1), "dfs host token --replace h2-disk2")
        result = h2.set_up(token(h1, "--replace h2-disk2"))
        expect([disk["outcome"] for disk in result["disks"]] == ["unchanged", "replaced"], str(result))


def test_removals_meet_failures() -> None:
    with Lan() as lan, ThreadPoolExecutor() as pool:
        h1, h2, h3, client = lan.three_hosts()
        h4, line = lan.add("h4", 14), token(h3)
        h4.set_up(line)
        client.run("for n in $(seq 20); do echo $n | dfs put - files/$n; done")
        removal = pool.submit(h3.run, "dfs host remove h4")
        wait_until(lambda: draining(h3), 20, "the drain begins")
        h4.kill()
        expect("keep their blocks" in removal.result() and "--revoke" in removal.result(), removal.result())
        h4.start()
        expect_out_and_quiet(h4, "run dfs join")
        expect("h4" not in hosts(h3), "a removed host does not return by itself")
        expect([disk["outcome"] for disk in h4.set_up(line)["disks"]] == ["adopted"] * 2, "it joins with its blocks")
        wait_until(lambda: [server["state"] for server in servers(h3).values()] == ["ACTIVE"] * 8, 20,
                   "a host that died during its drain returns, and is not drained")

        removals = {name: pool.submit(h3.attempt, f"dfs host remove {name}") for name in ("h1", "h2")}
        results = {name: removal.result() for name, removal in removals.items()}
        expect(any(code == 0 and "no failover" in err for code, _, err in results.values()), str(results))
        for name, (code, _, err) in results.items():
            expect(hosts(h3).get(name, {}).get("disks_up") == (None if code == 0 else 2), f"all or nothing: {err}")
        expect(draining(h3) == [], "a refusal leaves no drain")


def test_an_interrupted_removal_says_how_to_continue() -> None:
    with Lan() as lan:
        h1, *others, client = (lan.add(name, n) for n, name in enumerate(("h1", "h2", "h3", "h4", "client"), 1))
        line = lan.create(h1) + " --no-control"
        lan.log_in(client, h1)
        for host in others:
            host.set_up(line)
        client.run("for n in $(seq 20); do echo $n | dfs put - files/$n; done")
        with subprocess.Popen(h1.words("exec env --default-signal=INT dfs host remove h4"), stderr=subprocess.PIPE,
                              text=True) as removal:
            said = ""
            while "moving" not in said and removal.stderr and removal.poll() is None:
                said += removal.stderr.readline()
            removal.send_signal(signal.SIGINT)
            err = removal.communicate(timeout=30)[1]
        expect("after an interruption" in said, f"the drain is announced: {said}")
        expect("drain continues" in err and "repeat this command" in err and len(draining(h1)) == 2, err)
        h1.run(" && ".join(re.findall(r"^ +(dfs .*)", err, re.MULTILINE)))
        expect(draining(h1) == [], "the printed commands cancel the drain")


def test_a_control_host_without_disks() -> None:
    with Lan() as lan:
        h1, h2, h3, _ = lan.three_hosts()
        wait_until_well(h1)
        for process in h3.processes.values():
            process.terminate()
        for process in h3.processes.values():
            process.wait()
        expect(hosts(h1)["h3"]["state"] == "down", f"after a clean shutdown: {hosts(h1)}")
        h1.run("dfs host remove h3")
        expect(list(problems(h1)) == ["NO_FAILOVER"], f"the removed host is not missed: {problems(h1)}")
        lan.add("h4", 14).set_up(re.sub(r" --disk \S+", "", token(h2, "--control")))
        wait_until(lambda: "writes stop if" in problems(h1).get("NO_FAILOVER", {}).get("text", ""), 20,
                   "two data hosts are too few")


def test_all_system_disks_are_lost() -> None:
    with Lan() as lan:
        *old, client = lan.three_hosts()
        client.run("echo content | dfs put - file")
        old[0].run("echo a long passphrase >~/phrase && dfs cluster backup /srv/archive --passphrase-file ~/phrase")
        new = [lan.add(host.name, 11 + number) for number, host in enumerate(old)]
        for host, former in zip(new, old):
            former.kill()
            for disk in DISKS:
                host.take_disk(former, disk)
        first, saved = new[0], old[0].top
        shown = first.run(f"dfs cluster restore {saved}/srv/archive --passphrase-file {saved}/lib/home/phrase")
        expect("dfs host token --control" in shown, shown)
        first.start(["dfs-auth --config /etc/dfs/auth.json", "dfs-meta --config /etc/dfs/meta.json", "dfs-control"])
        line = token(first, "--control")
        wait_until(lambda: "HOST_DOWN" in problems(first), 30, "the other hosts are missed")
        expect("dfs host remove" not in problems(first)["HOST_DOWN"]["remedy"], str(problems(first)))
        expect("lost its failover" in problems(first).get("NO_FAILOVER", {}).get("text", ""), str(problems(first)))
        first.run("dfs config set acknowledged_checks NO_FAILOVER")
        expect("NO_FAILOVER" not in problems(first), "the check can be acknowledged")
        first.run("dfs config unset acknowledged_checks")
        for host in new:
            expect([disk["outcome"] for disk in host.set_up(line)["disks"]] == ["adopted"] * 2, "one line serves all")
        wait_until_well(first)
        lan.log_in(client, first)
        expect(client.run("dfs get file -") == "content\n", "the file is back")


def test_orphans_of_a_restore_hold_up_only_a_running_host() -> None:
    with Lan() as lan:
        h1, *others, client = (lan.add(name, n) for n, name in enumerate(("h1", "h2", "h3", "h4", "client"), 1))
        line = lan.create(h1) + " --no-control"
        lan.log_in(client, h1)
        for host in others:
            host.set_up(line)
        h1.run("echo a long passphrase >~/phrase && dfs cluster backup /srv/archive --passphrase-file ~/phrase")
        client.run("for n in $(seq 20); do echo $n | dfs put - later/$n; done")
        for part in ("auth", "meta", "control"):
            h1.kill("dfs-" + part)
        h1.run("dfs cluster restore /srv/archive --yes --passphrase-file ~/phrase")
        h1.start([line for line in h1.processes if "dfs-data" not in line])
        wait_until(lambda: h1.attempt("dfs host token")[0] == 0, 30, "the restore is complete")
        wait_until(lambda: [row["state"] for row in servers(h1).values()] == ["ACTIVE"] * 8, 30, "all have joined")
        expect("NO_FAILOVER" not in problems(h1), "this cluster never had failover")
        h1.refuses("dfs host remove h4", "dfs lost rm")
        others[-1].kill()
        code, _, err = h1.attempt("dfs host remove h4")
        expect(code == 0 and "orphaned blocks" in err, f"a dead host is removed with a warning: {code} {err}")


def test_a_closed_port_fails_the_join() -> None:
    if not shutil.which("nft"):
        raise harness.Skipped("nft is not installed")
    with Lan() as lan:
        h1, h2 = lan.add("h1", 1), lan.add("h2", 2)
        line = lan.create(h1) + " --no-control"
        h2.run("nft 'add table inet f; add chain inet f in { type filter hook input priority 0; }; "
               "add rule inet f in tcp dport 7403 drop'")
        h2.start(h2.json(line)["start"])
        wait_until(lambda: len(servers(h1)) == 4, 20, "the servers have joined")
        h2.refuses(line, "10.78.0.2:7403; open that port")
        h2.run("nft flush ruleset")
        h1.run("dfs host token --revoke")
        expect(h2.json(line)["working"], "the command is repeated, after its token is gone")


def test_many_disks_leave_the_other_ports_free() -> None:
    with Lan() as lan:
        h1, h2 = lan.add("h1", 1), lan.add("h2", 2)
        line = re.sub(r" --disk \S+", "", lan.create(h1))
        h2.run("for n in $(seq 80); do mkdir -p /srv/$n/blocks; done")
        h2.json(line + " --no-control" + "".join(f" --disk /srv/{n}/blocks" for n in range(1, 81)))
        configs = [json.loads(path.read_text()) for path in (h2.top / "etc/dfs").glob("blocks*.json")]
        ports = [int(config[key].split(":")[1]) for config in configs for key in ("listen", "http")]
        expect(len(set(ports)) == 160 and not set(ports) & {*range(7397, 7402), 7410, 7411, 7480, 7490}, str(ports))
        expect(all("advertise" not in config for config in configs), "no address is fixed")

        # Release 0.5 gave the ninth disk this port.
        h2.run("sed -i s/:7402/:7410/ /etc/dfs/blocks.json")
        h2.set_up(line)
        http = json.loads((h2.top / "etc/dfs/auth.json").read_text())["http"]
        expect(int(http.split(":")[1]) not in (7410, *ports), f"the auth server has taken a free port: {http}")


def interrupt_until_done(host: Host, line: str) -> None:
    """Kills the command with all its children, each time a little later."""
    for step in range(1, 2000):
        code, _, err = host.attempt(f"timeout --signal KILL {step * 0.003:.3f} {line}")
        if code == 0:
            return
        expect(code in (137, -9), f"after {step - 1} interruptions: exit {code}: {err}")
    raise harness.Failed(f"{line} never ends")


def test_interrupted_commands_are_repeated() -> None:
    with Lan() as lan:
        h1, h2, h3 = lan.add("h1", 1), lan.add("h2", 2), lan.add("h3", 3)
        init = f"dfs cluster init --disk {DISKS[0]} --disk {DISKS[1]}"
        interrupt_until_done(h1, init)
        line = h1.set_up(init)["join"]
        for host in (h2, h3):
            interrupt_until_done(host, line)
            host.set_up(line)
        wait_until_well(h1)
        expect(sorted(servers(h1)) == ["h1", "h1-disk2", "h2", "h2-disk2", "h3", "h3-disk2"], str(list(servers(h1))))


def test_without_a_leader_the_status_has_the_causes() -> None:
    with Lan() as lan:
        h1, h2, h3, _ = lan.three_hosts()
        wait_until_well(h1)
        for host in (h1, h2, h3):
            host.kill()
        for host in (h2, h3):
            shutil.rmtree(host.top / "lib/dfs/etcd")
        for host in (h1, h2, h3):
            host.start()
        wait_until(lambda: re.search(r"on h\d, etcd's data in \S+ is missing", h1.attempt("dfs status")[2]), 30,
                   "the status names what another host has lost")
        expect("start dfs-control" not in h1.attempt("dfs status")[2], "a running agent need not be started")
        states = [row["state"] for row in h1.json("dfs control list")["hosts"]]
        expect(states == ["no majority"] * 3, f"running hosts are not down: {states}")


def test_a_gateway_joins() -> None:
    if not shutil.which("curl"):
        raise harness.Skipped("curl is not installed")
    with Lan() as lan:
        h1, g1, g2 = lan.add("h1", 1), lan.add("g1", 2), lan.add("g2", 3)
        lan.create(h1)
        line = token(h1, "--gateway").replace(" --tls-certificate FILE --tls-key FILE", "")
        g1.refuses(line, "--allow-http")
        g1.refuses(line + " --allow-http --disk /srv/disk1", "only for a gateway")
        g1.refuses(line + " --tls-certificate /etc/hosts --tls-key /etc/hosts", "PEM")
        g1.set_up(line + " --allow-http")
        g2.run("cd ~ && openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=g2 -keyout key -out cert")
        g2.set_up(token(h1, "--gateway").replace("certificate FILE", "certificate ~/cert").replace("FILE", "~/key"))
        key = h1.json("dfs-auth access add admin")
        curl = f"curl -fsSk --aws-sigv4 aws:amz:any:s3 -u {key['key']}:{key['secret']} " \
               "-H x-amz-content-sha256:UNSIGNED-PAYLOAD"
        h1.run(f"{curl} -X PUT http://g1:7480/bucket && {curl} -X PUT -d text http://g1:7480/bucket/object")
        expect(h1.run(f"{curl} https://g2:7480/bucket/object") == "text", "both gateways accept the key")
        wait_until(lambda: hosts(h1).get("g1", {}).get("roles") == ["gateway"], 20, "the gateway is listed")
        g1.kill()
        h1.run("dfs host remove g1")
        expect("g1" not in hosts(h1), "the gateway is removed")


def test_a_host_that_joined_after_the_backup_joins_again() -> None:
    with Lan() as lan:
        h1, h2, h3 = lan.add("h1", 1), lan.add("h2", 2), lan.add("h3", 3)
        line = lan.create(h1)
        h1.run("echo a long passphrase >~/phrase && dfs cluster backup /srv/archive --passphrase-file ~/phrase")
        h2.set_up(line)
        h2.kill()
        for part in ("auth", "meta", "control"):
            h1.kill("dfs-" + part)
        h3.run(f"dfs cluster restore {h1.top}/srv/archive --passphrase-file {h1.top}/lib/home/phrase")
        h3.start(["dfs-auth --config /etc/dfs/auth.json", "dfs-meta --config /etc/dfs/meta.json", "dfs-control"])
        wait_until(lambda: h3.attempt("dfs control token h2")[0] == 0, 30, "the restored cluster works")
        h2.run("dfs control join h3", h3.run("dfs control token h2"))
        expect([row["name"] for row in h3.json("dfs control list")["hosts"]] == ["h3", "h2"], "the cluster lists h2")
        expect(list((h2.top / "lib/dfs").glob("meta.old-*")) or not list((h2.top / "lib/dfs/meta").iterdir()),
               "its old metadata is set aside")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
