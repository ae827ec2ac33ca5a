#!/usr/bin/env python3
"""The setting metrics_access, the list at /targets, and a real Prometheus with the manual's configuration.

The script runs in a network namespace of its own, in which the hosts have addresses other than loopback.
"""

from __future__ import annotations

import http.client
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import urllib.parse
import urllib.request
from typing import Any

import control
import harness
import ports
from control import Host
from etcd_rig import is_installed
from harness import expect, http_status, run, wait_until

COVERS = ["apps/common/daemon/http.*", "apps/common/daemon/metrics_access.*", "apps/common/status/targets.*",
          "core/meta/targets.*", "apps/packages/alerts.yml"]
TIER = "gate"

TOP = pathlib.Path(__file__).resolve().parents[2]
ALERTS = TOP / "apps" / "packages" / "alerts.yml"
NETWORK = "10.46.0"
OWN_IP = f"{NETWORK}.200"
ODD_TEXT = 'a"\\<é{{$x}}'


class Site(control.Site):
    def host(self, name: str) -> Host:
        host = super().host(name)
        host.address = host.address.replace("127.0.0.1", f"{NETWORK}.{len(self.all)}")
        host.layout = ("--address", host.address, *host.layout[2:])
        return host

    def data_host(self, name: str, **keys: str) -> Host:
        host = self.host(name)
        host.good("node", "join", self.first.address, "--token", self.made["token"], "--disk", host.top / "disk",
                  "--name", "data", "--address", ip_of(host), "--port", host.address.split(":")[1])
        host.configure("data", **{"name": name, **keys})
        return host

    def three_hosts(self) -> list[Host]:
        hosts = [self.start(), self.host("h2").join(self.first), self.host("h3").join(self.first)]
        self.first.wait_for_voters(3)
        return hosts


def ip_of(host: Host) -> str:
    return host.address.split(":")[0]


def target(host: Host, role: str) -> str:
    return f"{ip_of(host)}:{host.config(role)['http'].split(':')[1]}"


def targets_of(hosts: list[Host]) -> set[str]:
    return {target(host, role) for host in hosts for role in ("auth", "meta", "data")
            if (host.etc / f"{role}.json").exists()}


def fetch(address: str, path: str) -> Any:
    """None: there is no answer, or an error."""
    try:
        with urllib.request.urlopen(f"http://{address}{path}", timeout=20) as reply:
            expect(reply.headers.get_content_type() == "application/json", f"{path} is JSON")
            return json.load(reply)
    except OSError:
        return None


def listed(address: str) -> dict[str, Any]:
    groups = fetch(address, "/targets") or []
    labels = {name: group["labels"] for group in groups for name in group["targets"]}
    expect(len(labels) == len(groups), f"a target is listed twice: {groups}")
    return labels


def wait_for_list(hosts: list[Host], expected: set[str]) -> dict[str, Any]:
    for host in hosts:
        wait_until(lambda: set(listed(target(host, "meta"))) == expected, 10, f"{host.name} lists {expected}")
    lists = [listed(target(host, "meta")) for host in hosts]
    expect(all(each == lists[0] for each in lists), f"the lists differ: {lists}")
    return lists[0]


def is_closed(address: str) -> bool:
    ip, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((ip, int(port))) != 0


def wait_for_ports(addresses: set[str], are_open: bool) -> None:
    for address in addresses:
        wait_until(lambda: http_status(address, "/metrics") == 200 if are_open else is_closed(address), 10,
                   f"{address} is {'open' if are_open else 'closed'}")


def wait_for_data_servers(site: Site, count: int) -> None:
    wait_until(lambda: site.client("node", "list").count("ACTIVE") == count, 10, f"{count} active data servers")


def test_opening_and_closing() -> None:
    with Site() as site, socket.socket() as squatter:
        h1, own = site.start(), f"{OWN_IP}:{ports.free_ports(1)[0]}"
        odd = site.data_host("odd", zone=ODD_TEXT, host=ODD_TEXT)
        taken = site.data_host("taken")
        for host in (odd, taken, site.data_host("off", http="off"), site.data_host("own", http=own)):
            host.start("data")
        squatter.bind((ip_of(taken), int(target(taken, "data").split(":")[1])))
        wait_for_data_servers(site, 4)
        following, meta = targets_of([h1, odd]), target(h1, "meta")
        expect(all(map(is_closed, following)), "the ports are closed by default")

        expect("Anyone who reaches" in site.client("config", "set", "metrics_access", "network"), "it warns")
        wait_for_ports(following | {own}, True)
        found = wait_for_list([h1], following | {own, target(taken, "data")})
        cluster = fetch(h1.config("meta")["http"], "/status.json")["cluster"][:8]
        expect({labels.pop("dfs_cluster") for labels in found.values()} == {cluster}, "all name the cluster")
        expect(found == {
            meta: {"role": "meta", "server": "h1", "host": ip_of(h1)},
            target(h1, "auth"): {"role": "auth", "server": "h1", "host": ip_of(h1)},
            target(odd, "data"): {"role": "data", "server": "odd", "host": ODD_TEXT, "zone": ODD_TEXT},
            target(taken, "data"): {"role": "data", "server": "taken", "host": ip_of(taken)},
            own: {"role": "data", "server": "own", "host": ip_of(site.all[-1])}}, f"labels: {listed(meta)}")
        expect(is_closed(own.replace(OWN_IP, ip_of(site.all[-1]))), "an explicit address is the only one")
        for path in ("/", "/status.json", "/page.js"):
            expect((http_status(meta, path), http_status(h1.config("meta")["http"], path)) == (404, 200),
                   f"{path} stays on loopback")

        failure = f"cannot serve metrics at 0.0.0.0:{squatter.getsockname()[1]}"
        wait_until(lambda: failure in taken.log("data"), 10, "the port that is taken is reported")
        expect(http_status(taken.config("data")["http"], "/readyz") == 200, "that daemon keeps running")
        squatter.close()
        wait_for_ports({target(taken, "data")}, True)
        expect(taken.log("data").count(failure) == 1, "the failure is logged once")

        h1.kill("auth")
        h1.configure("auth", http=f"127.0.0.1:{ports.free_ports(1)[0]}")
        h1.start("auth")
        following = targets_of([h1, odd, taken])
        before = wait_for_list([h1], following | {own})

        h1.kill()
        odd.kill()
        taken.kill()
        taken.start("data")
        wait_for_ports({target(taken, "data")}, True)  # without a metadata server
        h1.start()
        expect(wait_for_list([h1], set(before)) == before, "a server that is down keeps its labels across a restart")
        odd.start("data")
        wait_for_ports(following, True)

        scraper = http.client.HTTPConnection(meta)
        scraper.request("GET", "/metrics")
        scraper.getresponse().read()
        site.client("config", "unset", "metrics_access")
        wait_for_ports(following, False)
        try:
            scraper.request("GET", "/metrics")
            expect(False, f"an open connection still gets {scraper.getresponse().status}")
        except ConnectionError:
            pass
        wait_for_ports({own, h1.config("auth")["http"], h1.config("meta")["http"], odd.config("data")["http"]}, True)


def test_setting_in_the_file_without_a_control_agent() -> None:
    """The cluster map is then empty, except for this setting."""
    with Site() as site:
        h1, hosts = site.first, [site.first]
        for value in ("network", "network", "local"):
            h1.kill()
            h1.configure("meta", metrics_access=value)
            h1.start("auth", "meta")
            wait_for_ports({h1.config("auth")["http"]}, True)
            wait_until(lambda: http_status(h1.config("meta")["http"], "/readyz") == 200, 10, "the leader serves")
            if len(hosts) == 1:
                hosts.append(site.data_host("data"))
                hosts[1].start("data")
            wait_until(lambda: http_status(hosts[1].config("data")["http"], "/readyz") == 200, 10, "it has joined")
            wait_for_ports(targets_of(hosts), value == "network")
            if value == "network":
                wait_for_list([h1], targets_of(hosts))


@harness.tier("soak")
def test_joins_failover_and_removals() -> None:
    if not is_installed():
        raise harness.Skipped("no etcd")
    with Site() as site:
        hosts = site.three_hosts()
        site.client("config", "set", "metrics_access", "network")
        data = site.data_host("data", host="rack1")
        data.start("data")
        hosts.append(site.host("h4").join(site.first))
        site.first.wait_for_voters(4)
        everything = targets_of([*hosts, data])
        wait_for_ports(everything, True)
        before = wait_for_list(hosts, everything)

        leader = next(host for host in hosts if site.first.hosts()[host.name]["metadata"] == "leader")
        hosts.remove(leader)
        data.kill()
        leader.kill()
        for host in hosts:
            host.kill("meta")
            host.start("meta")
        expect(wait_for_list(hosts, everything) == before, "servers that are down stay listed")

        wait_until(lambda: any(http_status(target(host, "meta"), "/readyz") == 200 for host in hosts), 20, "a leader")
        wait_until(lambda: "EVICTED" in site.client("node", "list"), 10, "the data server is evicted")
        site.client("node", "forget", "data", "--yes")
        hosts[0].good("control", "remove", leader.name)
        wait_for_list(hosts, targets_of(hosts))
        site.client("config", "set", "metrics_access", "local")
        wait_for_ports(targets_of(hosts), False)


def need_prometheus() -> None:
    if shutil.which("prometheus") is None or shutil.which("promtool") is None:
        raise harness.Skipped("Prometheus is not installed (package prometheus)")


def write_manual_configuration(directory: pathlib.Path, hosts: list[Host]) -> None:
    page = (TOP / "docs" / "troubleshooting.md").read_text().partition("## Set up Prometheus\n")[2]
    text = page.partition("```yaml\n")[2].partition("```")[0].replace("15s", "1s")
    (directory / "prometheus.yml").write_text(
        re.sub(r"meta(\d):7411", lambda found: target(hosts[int(found[1]) - 1], "meta"), text))
    shutil.copy(ALERTS, directory / "dfs-alerts.yml")


@harness.tier("soak")
def test_prometheus() -> None:
    need_prometheus()
    if not is_installed():
        raise harness.Skipped("no etcd")
    with Site() as site:
        hosts, data = site.three_hosts(), site.data_host("data", zone=ODD_TEXT)
        data.start("data")
        site.client("config", "set", "metrics_access", "network")
        monitor = site.host("monitor")
        write_manual_configuration(monitor.top, hosts)
        with open(monitor.top / "prometheus.log", "wb") as log:
            monitor.processes["prometheus"] = subprocess.Popen(
                ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
                 f"--web.listen-address={monitor.address}"], cwd=monitor.top, stderr=log)

        def values(label: str, query: str) -> list[str]:
            reply = fetch(monitor.address, f"/api/v1/query?query={urllib.parse.quote(query)}")
            return sorted(each["metric"][label] for each in reply["data"]["result"]) if reply else []

        everything = sorted(targets_of([*hosts, data]))
        wait_until(lambda: values("instance", "up == 1") == everything, 30, "each server is scraped, and only once")
        expect(values("zone", 'up{role="data"}') == [ODD_TEXT], "labels arrive unchanged")
        labels = fetch(monitor.address, "/api/v1/labels")["data"]
        expect(not any(label.startswith("exported_") for label in labels), f"a label was displaced: {labels}")
        wait_until(lambda: "FEW_SERVERS" in values("name", 'ALERTS{alertname="DfsStoresNothing"}'), 20, "an alert")

        down = 'ALERTS{alertname="DfsTargetIsDown"}'
        wait_until(lambda: not values("instance", down), 10, "no target is down")
        data.kill()
        hosts[0].kill()
        stopped = sorted(targets_of([hosts[0], data]))
        wait_until(lambda: values("instance", down) == stopped, 20, "the stopped daemons raise alerts")
        rules = [rule for group in fetch(monitor.address, "/api/v1/rules")["data"]["groups"] for rule in group["rules"]]
        expect({rule["health"] for rule in rules} == {"ok"}, f"all rules are evaluated: {rules}")


def alerts_name_the_cause() -> dict[str, Any]:
    disk = "h2-disk2 (disk /srv/disk2 on h2, /dev/sdc)"
    alerts = (("DfsNeedsAttention", {"name": "SERVER_DISK", "subject": disk, "severity": "warning"}, ""),
              ("DfsFilesInDanger", {"name": "ONE_COPY", "severity": "critical"}, "ONE_COPY; "))
    series = (f'dfs_meta_problem{{instance="h1",name="SERVER_DISK",subject="{disk}"}}',
              'dfs_meta_check{instance="h1",name="ONE_COPY"}')
    return {"interval": "1m", "input_series": [{"series": each, "values": "1x60"} for each in series],
            "alert_rule_test": [{"eval_time": "30m", "alertname": name, "exp_alerts": [{
                "exp_labels": labels | {"instance": "h1"},
                "exp_annotations": {"summary": f"dfs: {disk}: SERVER_DISK; {effect}run dfs status for the remedy"}}]}
                for name, labels, effect in alerts]}


def test_alert_rules() -> None:
    """Each rule fires for its cause, and for nothing else."""
    need_prometheus()
    healthy = {"dfs_meta_ready": "1x60", 'up{job="dfs"}': "1x60", 'up{job="node"}': "0x60",
               'dfs_meta_check{name="ONE_COPY"}': "0x60", 'dfs_meta_problem{name="STARTING"}': "1x60",
               "dfs_auth_alone_seconds": "0x60", "dfs_host_certificate_end_seconds": "9000000x60",
               "dfs_host_disk_failures_total": "3x60"}
    cases: list[tuple[str, dict[str, str]]] = [
        ("", {}),
        ("DfsFilesInDanger", {'dfs_meta_check{name="ONE_COPY"}': "1x60"}),
        ("DfsStoresNothing", {'dfs_meta_check{name="CLUSTER_FULL"}': "1x60"}),
        ("DfsLoginsFail", {'dfs_meta_check{name="AUTH_AWAY"}': "1x60"}),
        ("DfsNeedsAttention", {'dfs_meta_problem{name="NO_BACKUP"}': "1x60"}),
        ("DfsMetadataIsAway", {"dfs_meta_ready": "0x60"}),
        ("DfsNeedsAttention", {'dfs_meta_problem{name="NO_FAILOVER"}': "1x60"}),
        ("DfsMetadataIsAway", {"dfs_meta_ready": "1 stale"}),
        ("DfsTargetIsDown", {'up{job="dfs"}': "0x60"}),
        # A healthy cluster hides nothing of another one, with or without the label.
        ("DfsMetadataIsAway", {'dfs_meta_ready{dfs_cluster="b"}': "0x60"}),
        ("DfsMetadataIsAway", {'dfs_meta_ready{dfs_cluster="b"}': "1 stale"}),
        ("DfsMetadataIsAway", {'up{job="other",role="meta",dfs_cluster="b"}': "0x60"}),
        ("DfsMetadataIsAway", {'dfs_meta_ready{dfs_cluster="b"}': "1x60", "dfs_meta_ready": "0x60"}),
        ("DfsMetadataIsAway", {'dfs_meta_ready{dfs_cluster="b"}': "0x60", "dfs_meta_ready": "1 stale"}),
        ("", {'dfs_meta_ready{dfs_cluster="b"}': "1x60", "dfs_meta_ready": "1 stale"}),  # an upgrade adds the label
        ("", {f'dfs_meta_ready{{dfs_cluster="b",instance="{ready}"}}': f"{ready}x60" for ready in (0, 1)}),
        ("DfsS3IsDown", {f'dfs_meta_services{{dfs_cluster="{cluster}",kind="gateway",state="{state}"}}': f"{count}x60"
                         for cluster, state, count in (("a", "ok", 1), ("b", "ok", 0), ("b", "failed", 1))}),
        ("DfsTargetIsDown", {'dfs_meta_hosts_down{dfs_cluster="a"}': "0x26 1x30",
                             'up{job="dfs",dfs_cluster="b",instance="h2:7412"}': "0x60"}),
        ("DfsTargetIsDown", {'up{job="other"}': "1 0x60", 'dfs_build_info{job="other"}': "1"}),
        ("DfsFilesInDanger", {'dfs_meta_check{name="UNREADABLE_BLOCKS"}': "1x60"}),
        ("DfsHostIsDown", {"dfs_meta_hosts_down": "1x60", 'up{job="dfs",instance="h2:7412"}': "0x60",
                           'dfs_meta_problem{name="HOST_DOWN",subject="h2"}': "1x60",
                           'up{job="dfs",instance="h1:7412"}': "1x60",
                           **{f'dfs_meta_check{part}{{name="{name}"}}': "1x60" for part in ("", "_host_down")
                              for name in ("SERVER_GONE", "SERVICE_FAILED")}}),
        ("DfsAuthIsAlone", {"dfs_auth_alone_seconds": "4000x60"}),
        ("DfsCertificateEnds", {"dfs_host_certificate_end_seconds": "90000x60"}),
        ("DfsS3CertificateEnds", {"dfs_s3_certificate_end_seconds": "90000x60"}),
        ("DfsFilesInDanger", {'dfs_meta_check{name="LOST_SECRET"}': "1x60"}),
        ("DfsServiceFailed", {'dfs_meta_problem{name="SERVICE_FAILED"}': "1x60"}),
        ("DfsKeepsRestarting", {"dfs_host_steps_total": " ".join(["1+1x4"] * 7)}),
        ("", {"dfs_host_steps_total": " ".join(["1+1x14"] * 3)}),
        *((alert, {'dfs_meta_services{kind="gateway",state="overdue"}': "1x60",
                   'dfs_meta_services{kind="gateway",state="ok"}': working})
          for alert, working in (("DfsS3IsDown", "0x60"), ("", "1x60"))),
        ("DfsS3IsNotReady", {"dfs_s3_ready": "0x60"}),
        ("DfsS3SettingsFail", {"dfs_s3_failed_settings": "1x60"}),
        ("DfsS3RequestsFail", {'dfs_s3_errors_total{status="507"}': "0+1x60"}),
        ("", {'dfs_s3_errors_total{status="404"}': "0+1x60"}),
        ("DfsDiskErrors", {"dfs_host_disk_failures_total": "3+1x60"})]
    expect({name for name, _ in cases} == {"", *re.findall(r"alert: (\w+)", ALERTS.read_text())}, "all are tested")
    tests = [{"interval": "1m",
              "input_series": [{"series": series, "values": each} for series, each in (healthy | changes).items()],
              "promql_expr_test": [{"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "30m",
                                    "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1}] * bool(name)}]}
             for name, changes in cases]
    tests.append(alerts_name_the_cause())
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        json.dump({"rule_files": [str(ALERTS)], "tests": tests}, file)
        file.flush()
        for words in (("check", "rules", ALERTS), ("test", "rules", file.name)):
            code, out, err = run("promtool", *words)
            expect(code == 0, f"promtool {words}: {out.decode()}{err.decode()}")


def main() -> int:
    if os.environ.get("DFS_OWN_NETWORK") is not None:
        urllib.request.install_opener(urllib.request.build_opener(urllib.request.ProxyHandler({})))
        return int(harness.main(sys.modules[__name__]))
    unshare = ["unshare", "--net"] + (["--map-root-user"] if os.geteuid() != 0 else [])
    setup = f"PATH=$PATH:/usr/sbin:/sbin; ip link set lo up && ip address add {NETWORK}.254/24 dev lo"
    if run(*unshare, "sh", "-c", setup)[0] != 0:
        print("skipped: this needs a network namespace, and ip (package iproute2)")
        return int(harness.SKIPPED)
    os.execvpe("unshare", [*unshare, "sh", "-c", f'{setup} && exec "$@"', "sh", sys.executable, *sys.argv],
               {**os.environ, "DFS_OWN_NETWORK": "1"})


if __name__ == "__main__":
    sys.exit(main())
