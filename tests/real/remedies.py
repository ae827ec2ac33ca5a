#!/usr/bin/env python3
"""The remedies of dfs status name only commands that exist, and each check has a test in which its remedy clears it."""

from __future__ import annotations

import json
import pathlib
import re
import sys

import harness
from harness import expect, program, run

COVERS = ["core/meta/admin/check*", "apps/common/status/hosts.c", "apps/control/webhook.c", "apps/cli/commands.def",
          "apps/cli/*/cmd_*.c", "sim/scenarios/scripts/*/*.json"]
TIER = "gate"

TOP = pathlib.Path(__file__).resolve().parents[2]
TABLE = TOP / "core/meta/admin/check_table.h"
SOURCES = (TABLE, *(TOP / name for name in ("core/meta/admin/checks.c", "core/meta/failover/servers.h",
                                            "apps/common/status/hosts.c", "apps/control/webhook.c")))
REMEDY_BYTES_MAX = 256

# For each check, a script of sim/scenarios/scripts, and the step with which it follows the remedy. A step before that
# one must expect the check, and a later one its absence.
SCRIPTS = {
    "LOST_BLOCKS": ("status/remedies-for-lost-servers", "a SET_SNAPSHOT path=d name=s deletes=1"),
    "UNREADABLE_BLOCKS": ("membership/outlook-unreadable-files", "d1 start"),
    "LOST_SECRET": ("data/data-secrets", "a REMOVE path=two"),
    "ONE_COPY": ("erasure/erasure-protects-four-shards", "meta heal"),
    "FEW_COPIES": ("membership/ack-available", "d3 start"),
    "LOW_REPLICATION": ("repair/replication-of-files", "a REPLICATION is_recursive=1 action=2"),
    "REJECTED_REPLICAS": ("meta/meta-rejected-replicas", "a PURGE path=bad"),
    "REPLICAS_DIFFER": ("repair/dispute-reads-a-returning-replica", "a FINDINGS keep=d3"),
    "NO_SERVERS": ("status/status-of-lost-blocks", "data start"),
    "FEW_SERVERS": ("status/status-of-disks", "d4 start"),
    "CLUSTER_FULL": ("status/status-of-disks", "data heal"),
    "CLUSTER_NEARLY_FULL": ("status/remedies-for-a-full-cluster", "a PURGE path=f"),
    "SERVER_FULL": ("status/status-of-disks", "data heal"),
    "SERVER_NEARLY_FULL": ("status/remedies-for-space", "a REBALANCE action=1"),
    "SERVER_DISK": ("status/status-of-disks", "d2 heal"),
    "SERVER_GONE": ("status/remedies-for-lost-servers", "a FORGET node=d1 force=1"),
    "UDP_BLOCKED": ("status/status-of-disks", "d3 heal"),
    "SERVER_SILENT": ("status/remedies-for-lost-servers", "d2 start"),
    "SERVER_UNREACHABLE": ("membership/health-broken-links", "d1 heal"),
    "SERVER_READ_ERRORS": ("status/remedies-for-failing-disks", "a DRAIN node=d1 on=1"),
    "SERVER_HUNG": ("status/remedies-for-failing-disks", "d2 kill"),
    "SERVER_SLOW": ("status/status-of-disks", "d4 heal"),
    "CERTIFICATE_ENDS": ("auth/secondary-auth", "auth2 certificate 50d"),
    "STARTING": ("status/status-of-metadata", "d1 start"),
    "SAFE_MODE": ("repair/safe-mode-after-late-servers", "d6 start"),
    "METADATA_DISK_FULL": ("status/status-of-metadata", "meta heal"),
    "METADATA_DISK_SLOW": ("failover/slow-disk-of-a-sole-server", "meta heal"),
    "METADATA_DISK_FAILING": ("failover/leader-disk-read-only", "meta heal"),
    "STANDBY_DISK_FULL": ("failover/leader-disk-full", "meta2 heal"),
    "METADATA_FILES_GONE": ("status/status-of-metadata", "meta heal"),
    "OTHER_JOURNAL": ("status/status-of-metadata", "meta load newest"),
    "STANDBY_GONE": ("failover/rehearsal-of-standbys", "meta3 start"),
    "STANDBY_UNREACHABLE": ("failover/handover-after-failed-probes", "meta heal"),
    "DUPLICATE_SERVER": ("membership/cloned-data-server", "meta metrics -> superseded_total=1"),
    "ETCD_LOST_DATA": ("journal/journal-recovery", "meta start force=1"),
    "JOURNAL_AWAY": ("status/status-of-standbys", "journal is healthy"),
    "JOURNAL_STALLED": ("status/remedy-for-a-stalled-journal", "meta2 start"),
    "JOURNAL_ONE_COPY": ("status/remedy-for-one-journal-copy", "meta2 start"),
    "NO_SPARE": ("failover/rehearsal-of-standbys", "meta3 start"),
    "NO_FAILOVER": ("status/status-of-standbys", "a SET_SETTING name=acknowledged_checks is_set=1 value=1"),
    "JOURNAL_MEMBERS": ("journal/etcd-members", "journal3 heal"),
    "ETCD_PEER_UNREACHABLE": ("failover/standby-cannot-take-over", "meta2 SET_HOST"),
    "JOURNAL_FULL": ("journal/journal-fills-up", "meta2 start"),
    "ETCD_CERTIFICATE": ("journal/etcd-certificate", "journal expires 90d"),
    "SETTINGS_DIFFER": ("status/status-of-standbys", "meta2 start data_secrets_count=1"),
    "AUTH_AWAY": ("auth/signing-keys", "auth start"),
    "FIRST_AUTH_AWAY": ("auth/auth-primary-disk-full", "auth2 heal"),
    "SECOND_AUTH_AWAY": ("auth/auth-secondary-is-cut-off", "auth2 heal"),
    "CANNOT_RESTART": ("failover/rehearsal-of-standbys", "meta3 SET_HOST"),
    "KEY_MISSING": ("failover/standby-cannot-take-over", "meta SET_HOST"),
    "CLOCKS_DIFFER": ("failover/standby-cannot-take-over", "meta3 clock 0s"),
    "QUOTA_NEARLY_FULL": ("status/remedies-for-space", "a SET_QUOTA path=q sets_files=1 files_max=10"),
    "TRASH_EXPIRED_EARLY": ("quotas/trash-yields-to-writes", "sleep 61m"),
    "BACKUP_INCOMPLETE": ("quotas/trash-yields-to-writes", "a BACKUP_END @k done=1"),
    "SERVICE_FAILED": ("status/services", "a REPORT_SERVICE report.kind=1 report.name=mirror@h"),
    "WEBHOOK_FAILED": ("status/webhook-sender", "a WEBHOOK has_delivered=1"),
}

# Other tests: the file, and the texts that find the check, follow the remedy and see the check pass, in this order.
OTHERS = {
    "ONE_HOST": ("../sim/scenarios/scripts/status/status-of-replicas-on-one-host.json", "ONE_HOST",
                 "capacity_bytes=1MB", "health=well"),
    "METADATA_DISK_NEARLY_FULL": ("unit/meta/nodes/test_checks.c", "METADATA_DISK_NEARLY_FULL",
                                  "set_metadata_disk(1000, 500)", "said.all, 0"),
    "ETCD_FULL": ("real/etcd_cluster.py", '"ETCD_FULL"', "DEACTIVATE", "wait_well"),
    "ETCD_NEARLY_FULL": ("real/etcd_cluster.py", '"ETCD_NEARLY_FULL"', "maintenance/defragment", "wait_well"),
    "SCHEDULE_FAILED": ("unit/meta/limits/test_snapshots.c", "failed_schedules(), 1", "true))",
                        "failed_schedules(), 0"),
}

# No test follows these remedies yet.
UNTESTED = {
    "FIRST_AUTH_UNREACHABLE": "it needs three auth servers, and the simulator has at most two",
    "ETCD_NOT_COMPACTED": "a simulated etcd cannot be restarted with other options",
    "SNAPSHOT_LIMIT": "it needs 65,536 snapshots",
    **dict.fromkeys(("NO_BACKUP", "OLD_BACKUP", "BACKUP_HOST_GONE"), "no test sets backup_recipient in this state"),
}


def steps_of(script: str) -> list[str]:
    lines = json.loads((TOP / f"sim/scenarios/scripts/{script}.json").read_text())["script"]
    return [step.strip() for line in lines if not line.startswith("#") for step in line.split(";")]


def verdict(step: str, check: str) -> bool | None:
    """Whether the step expects the check to fail. None: it leaves that open."""
    expected = step.partition(" -> ")[2]
    if re.search(rf"checks!~{check}\b|check\.name\.{check}=0", expected):
        return False
    if re.search(rf"\b{check}\b", expected):
        return True
    return False if re.search(r"\bchecks=", expected) else None


def test_each_check_has_a_test_of_its_remedy() -> None:
    checks = re.findall(r"^    X\((\w+),", TABLE.read_text(), re.MULTILINE)
    listed = [*SCRIPTS, *OTHERS, *UNTESTED]
    expect(sorted(listed) == sorted(checks), f"give each check one row here: {set(listed) ^ set(checks)}")
    uncleared = []
    for check, (script, remedy) in SCRIPTS.items():
        fails = is_cleared = has_remedy = False
        for step in steps_of(script):
            has_remedy |= fails and step.startswith(remedy)
            if (found := verdict(step, check)) is not None:
                is_cleared |= has_remedy and not found
                fails = found
        if not is_cleared:
            uncleared.append(check)
    expect(not uncleared, f"their scripts do not clear these checks with the listed step: {uncleared}")
    for check, (file, *texts) in OTHERS.items():
        expect(re.search(".*".join(map(re.escape, texts)), (TOP / "tests" / file).read_text(), re.DOTALL),
               f"{file} does not clear {check}")


def sentences() -> list[str]:
    """The string constants of the sources, with adjacent ones joined and macros expanded. Meanings are left out."""
    strings = r'(?:(?:"(?:[^"\\\n]|\\.)*"|META_REMEDY_\w+)\s*)+'
    code = "".join(path.read_text() for path in SOURCES).replace("\\\n", " ")
    code = re.sub(rf"X\((\w+),\s*{strings},", r"X(\1,", code)
    for name, value in re.findall(rf"#define (META_REMEDY_\w+)\s+({strings})", code):
        code = code.replace(f"#define {name}", ";").replace(name, value)
    return ["".join(re.findall(r'"((?:[^"\\\n]|\\.)*)"', found)).replace('\\"', '"')
            for found in re.findall(strings, code)]


def test_remedies_fit_their_field() -> None:
    """A longer one would stop the leader. Those of hosts.c are not sent."""
    own = re.sub(r'"\s+"', "", (TOP / "apps/common/status/hosts.c").read_text())
    for sentence in sentences():
        expect(len(sentence) <= REMEDY_BYTES_MAX or sentence in own, f"too long: {sentence}")


def test_commands_parse() -> None:
    """With --help at its end, a command line is read but not run."""
    values = {"SIZE": "1GB", "N": "2"}
    found = {command for sentence in sentences()
             for command in re.findall(r"\bdfs(?:-meta|-auth)?(?: (?:--)?[A-Za-z_/][\w/-]*)+", sentence)}
    known = run(program("dfs"), "--help")[1].decode()
    parsed = 0
    for command in sorted(found):
        name, *words = command.split()
        if name != "dfs":
            options = [word for word in words if word.startswith("--") or word == "promote"]
            helped = run(program(name), "--help")[1].decode()
            expect(all(option in helped for option in options), f"{name} lacks one of {options}")
            continue
        if words[0] in ("stops", "still", "replaces"):  # the product is the subject of a sentence
            continue
        expect(re.search(rf"^ +{words[0]}\b", known, re.MULTILINE), f"no such command: {command}")
        line = words[:1]
        if is_group(words[0]):
            line = words[:2]
        for word in words[len(line):]:
            if not word.startswith("--") and not word.isupper():
                break
            line.append(values.get(word, word))
        code, out, err = run(program("dfs"), *line, "--help")
        expect(code == 0 and out.decode().startswith(f"usage: dfs {' '.join(line[:1 + is_group(words[0])])}"),
               f"{command}: exit {code}: {err.decode()}")
        if line[:2] in (["config", "set"], ["config", "unset"]) and words[2:]:
            said = run(program("dfs"), "config", "get", words[2], "--profile", "/nonexistent")[2].decode()
            expect("unknown setting" not in said, f"{command}: {said}")
        parsed += 1
    expect(parsed > 30, f"only {parsed} commands were found")


def is_group(word: str) -> bool:
    return f'GROUP("{word}"' in (TOP / "apps/cli/commands.def").read_text()


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
