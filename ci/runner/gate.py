"""The tests of ci/test --gate: those of --all, except the ones that are deferred here. Some run in a shorter form."""

from __future__ import annotations

import dataclasses
import os
import zlib

import change
import suite
from schedule import Test

BUDGET_S = 3200  # of CPU time in a fresh clone

# They build releases before the previous one. The tests of stored data need no build, and all stay in the gate.
OLDER_RELEASES = (
    "real/upgrade/*_0_[123]", "real/mount_released/old_*", "real/mount_released/*_0_3",
    "real/access_keys/released_servers", "real/cluster_backup/old_metadata_server", "real/control/old_data_server",
    "real/discovery/released_programs", "real/drill/older_servers", "real/features/upgrade", "real/mount_acls/feature",
    "real/mount_sessions/old_client", "real/prometheus/released_data_server")

# Long tests with real daemons, whose subjects other tests in the gate share.
OVERLAPPING = (
    "real/cluster_backup/former_host_returns", "real/cluster_backup/own_metadata_server_is_down",
    "real/control/a_member_without_its_log_does_not_vote", "real/control/all_certificates_expire_*",
    "real/control/an_unreachable_primary_is_replaced", "real/control/failover_right_after_joining",
    "real/control/handover_passes_over_an_outdated_secondary", "real/control/old_accounts_*",
    "real/control/recovery_from_etcd_without_a_data_server", "real/control/recovery_without_etcd",
    "real/control/removal_warns_of_lost_account_changes", "real/discovery/only_the_standby_is_configured",
    "real/drill/control_hosts", "real/etcd_cluster/lookups_write_nothing", "real/io_threads", "real/limits/accounts",
    "real/limits/metadata_servers", "real/metadata_days", "real/mirror/killed_mirrors_survive_the_source",
    "real/mount_failures", "real/mount_names", "real/mount_scenarios/failover",
    "real/prometheus/joins_failover_and_removals", "real/prometheus/prometheus", "real/recovery/under_load",
    "real/control/crashes_and_removal_of_the_leader", "real/discovery/handover_and_a_clone", "real/etcd_cluster/full",
    "real-asan/move_journal/there_and_back", "real-asan/move_journal/backup", "real-asan/mount/programs",
    "real/trees_mirror/adopt", "real/trees_mirror/link_limit", "real/trees_released/interrupted_mirrors",
    "real/trees_released/servers", "real/trees_restore/more_restores_*", "real/trees_restore/replication_is_kept")

# More seeds of what the gate runs anyway.
MORE_SEEDS = ("sim/scenarios/plain", "sim/scenarios/regressions", "sim/scenarios/scripts", "sim/swarm/plain",
              "sim/swarm/three-metadata")

DEFERRED = (*OLDER_RELEASES, *OVERLAPPING, *MORE_SEEDS, "sim/drill", "packages/hosts", "packages/pipelines")

# These unit tests run without sanitizers, and all others only with them.
UNSANITIZED = (*suite.UNSANITIZED, "unit/sim/*", "unit/net_sim/*")

# Beside suite.QUICK_SCOPES, so that each scenario of sim/scenarios/explore has a search.
SCOPES = ("put-losses", "checkpoint-crashes", "renames", "two-creates-crashes", "two-appends-crashes",
          "two-edits-crashes", "commit-and-unlink-crashes", "lock-and-failover-pauses", "failover-losses",
          "copy-losses")
OLD_SCOPES = ("overwrite", "commit-and-put-crashes")

# These run only if one of their sources has changed.
PAGES = ("sim/report/*.html", "sim/report/*.css", "sim/report/*.js", "sim/report/html*", "sim/report/coverage_page.*",
         "tests/page/*")
SOURCES = {"sim/page": PAGES, "sim/drill-page": (*PAGES, "sim/drill/*"),
           "sim/pcap": ("sim/report/pcap.*", "sim/report/dissector.*", "tests/wireshark/*", "ci/stages/pcap.sh",
                        "core/wire/schema*")}

PERTURBED_PART = 8  # one in this many scenarios runs again in another environment


def part_of(scenario: str, parts: int) -> int:
    """It depends only on the name, so that no other change moves a scenario to another part."""
    return zlib.crc32(os.path.basename(scenario).encode()) % parts


def variants() -> list[Test]:
    """Each scenario is in one of them."""
    old, two_metadata, sealed = ([path for path in suite.files(suite.SCENARIOS) if part_of(path, 3) == part]
                                 for part in range(3))
    old += [path for path in two_metadata if not suite.allows_two_metadata(path)]
    return suite.variants(old, list(filter(suite.allows_two_metadata, two_metadata)), sealed)


def shorter(base: str) -> list[Test]:
    """Each replaces the test of its name."""
    scenarios = suite.files(suite.SCENARIOS) + suite.files(suite.REGRESSIONS)
    [traces] = suite.real("mount_traces")
    return [
        *variants(),
        suite.determinism([path for path in scenarios if part_of(path, PERTURBED_PART) == 0]),
        suite.tidy(base, "--no-analyzer"),
        Test("mutants", "tests/mutants/run --without swarm explore unit exec --most 5", suite.RELEASE, 20,
             group="sim"),
        dataclasses.replace(traces, command=f"{traces.command} --extents on", group="real"),
    ]


def is_in_gate(name: str, changed: set[str] | None) -> bool:
    """`changed`: None if it is unknown."""
    kind, _, rest = name.partition("/")
    if kind in ("unit", "story"):
        return suite.matches(name, UNSANITIZED)
    if kind == "unit-asan":
        return not suite.matches(f"unit/{rest}", UNSANITIZED)
    if name.startswith("sim/explore/"):
        return os.path.basename(name) in (*suite.QUICK_SCOPES, *SCOPES)
    if name.startswith("sim/explore-old/"):
        return os.path.basename(name) in OLD_SCOPES
    if name in SOURCES:
        return changed is None or any(suite.matches(path, SOURCES[name]) for path in changed)
    return not suite.matches(name, DEFERRED)


def tests(base: str) -> list[Test]:
    """`base`: where the change starts; "": unknown."""
    changed = change.changed(base) if base else None
    replacements = {test.name: test for test in shorter(base)}
    kept = [test for test in suite.everything(base) if is_in_gate(test.name, changed)]
    left_out = {"sim/quick/paths", "sim/paths"}
    left_out |= {test.name.replace("real-asan/", "real/") for test in kept if test.name.startswith("real-asan/")}
    chosen = [replacements.get(test.name, test) for test in kept if test.name not in left_out]
    return [*chosen, suite.paths("sim/paths", "sim", chosen)]
