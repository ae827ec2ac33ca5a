#!/usr/bin/env python3
"""dfs-sim exec and replay: real programs on FUSE mounts of a simulated cluster. Every run here is also replayed."""

import contextlib
import ctypes
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

import harness
from harness import expect

COVERS = ["sim/exec/*", "sim/commands/command_exec.*", "apps/mount/*.[ch]", "tests/exec/*"]
TIER = "gate"

ROOT = pathlib.Path(__file__).resolve().parents[2]
JOBS = ROOT / "tests/exec"
CALM = JOBS / "calm.json"
SIM = harness.program("dfs-sim")
SCRATCH = tempfile.TemporaryDirectory(prefix="dfs-exec-")
TOP = pathlib.Path(SCRATCH.name)
TOP.chmod(0o755)
HARD = {"data": 3, "clients": 2}
PROGRAMS = {"git": ("git", 12_000), "sqlite": ("sqlite3", 1200)}  # job -> its program, and a lower bound of its calls
AS_USER = ("unshare", "--map-user=1000", "--map-group=1000")

# These take seconds each, and are left to ci/soak.
SLOW_CHECKS = ("git", "fio", "restic", "borg", "listing", "random_names", "fsx", "fsx_variants", "pjdfstest")


def needs_fuse(*prefix):
    namespaces = ("unshare", "-pf", "--mount-proc", *(["-r"] if prefix or os.geteuid() != 0 else []), "true")
    if not (os.path.exists(f"{SIM}-exec") and os.access("/dev/fuse", os.R_OK | os.W_OK)
            and harness.run(*prefix, *namespaces)[0] == 0):
        raise harness.Skipped("dfs-sim-exec, /dev/fuse or namespaces are not available")


def scenario(**keys):
    path = TOP / "scenario.json"
    path.write_text(json.dumps({"dfs_scenario": 1, "cluster": HARD, **keys}))
    return path


def at_call(nth, **fault):
    return {"on": {"event": "call", "nth": nth}, **fault}


def faults(calls):
    """Six faults, anywhere in a job of at least this many calls. None lasts long enough to end a session."""
    def fault(shortest, longest, **keys):
        return at_call({"between": [1, calls]}, **keys, **{"for": {"between": [f"{shortest}s", f"{longest}s"]}})

    replacement = at_call({"between": [1, calls]}, replace_mount=["c1", "c2"])
    partition = fault(11, 15, partition=["c1", "rest"])
    partition["on"] |= {"host": "c1", "nth": {"between": [1, calls // 3]}}
    return scenario(duration="1h", settle="10m",
                    cluster={**HARD, "data": 4, "metadata": 2, "mount": {"hard": True, "posix": {"between": [0, 2]}}},
                    faults=[fault(1, 20, crash="leader"), fault(1, 40, crash="d1"), fault(1, 10, pause="d2"),
                            fault(1, 10, pause="c2"), partition, replacement])


def expect_replay(result, code):
    recording = result.pop("recording")
    got, out, err = harness.run(SIM, "replay", recording, "--json")
    expect(got == code and json.loads(out) == result, f"{recording}: exit {got}, {out} {err} instead of {result}")


def execute(code, file, script, *options, prefix=()):
    """Runs a shell script as the job, and expects this exit code. Returns the result and the output."""
    needs_fuse(*prefix)
    got, out, err = harness.run(*prefix, SIM, "exec", file, "--json", "--record-all", "--recordings", TOP, *options,
                                "--", "bash", "-ec", script, env={"TESTS": str(ROOT / "tests"), "TOP": str(TOP)})
    expect(got == code, f"{script}: exit {got} instead of {code}\n{err.decode()}{out.decode()}")
    result = json.loads(out)
    expect_replay(result, code)
    return result, err.decode()


def expect_error(code, words, *command, env=None):
    got, out, err = harness.run(*command, env=env)
    expect(got == code and words in (out + err).decode(), f"{command}: exit {got}: {out + err}")


@harness.tier("soak")
def test_mounted():
    _, output = execute(0, faults(10_000), f'"$TESTS/mounted/run.py" "$DFS_MOUNT" --without {" ".join(SLOW_CHECKS)}')
    expect(output.count(" ok\n") >= 25, output)


def test_two_mounts():
    execute(0, CALM, '"$TESTS/exec/sharing.py"')
    for name, (program, calls) in PROGRAMS.items():
        if shutil.which(program) is None:
            raise harness.Skipped(f"{program} is not installed")
        execute(0, faults(calls), f'"$TESTS/exec/{name}.sh" job', "--check", f'"$TESTS/exec/{name}.sh" check')


def test_replaced_mounts():
    """Each call starts another replacement, unless one is in progress."""
    file = scenario(duration="1h", cluster={**HARD, "mount": {"hard": True, "posix": 1}},
                    faults=[at_call(1, replace_mount="clients", every=True)])
    result, _ = execute(0, file, '"$TESTS/../sim/exec/examples/counter.sh" locked')
    expect(result["stats"]["mounts_replaced"] >= 40 and not result["job"]["io_errors"], result)


def test_mount_mode():
    """Only in the posix mode does another host see a file before it is closed."""
    job = 'exec 3>"$DFS_MOUNT/report"; test -e "$DFS_MOUNT_2/report"'
    for mode, code in (("posix", 0), ("private", 1)):
        execute(code, scenario(cluster={"clients": 2, "config": {"mount_mode": mode}}), job)


def test_unprivileged_user():
    execute(0, CALM, '[ $UID = 1000 -a -O "$DFS_MOUNT" ]; "$TESTS/exec/sharing.py"',
            "--check", 'test -s "$DFS_MOUNT/file"', prefix=AS_USER)


def test_evictions():
    file = scenario(cluster={**HARD, "mount": {"cached_names": 4}})
    execute(0, file, 'cd "$DFS_MOUNT"; touch {1..60}; [ $(ls -l "$DFS_MOUNT_2" | wc -l) = 61 ]')


def test_mutants():
    needs_fuse()
    expect_error(0, "2 of 2 mutants caught", ROOT / "tests/mutants/run", "-j", 1, "--only", "kernel_keeps_stale_pages",
                 "exclusive_flock_is_shared")


def test_examples():
    """Each command of the manual ends as its comment says."""
    needs_fuse()
    examples = shutil.copytree(ROOT / "sim/exec/examples", TOP / "examples")
    commands = re.findall(r"^(dfs-sim .*?) +# (passes|fails: (.*))$", (ROOT / "docs/exec.md").read_text(), re.M)
    expect(len(commands) == 7, f"the manual has {commands}")
    for command, _, failure in commands:
        expect_error(1 if failure else 0, failure or "pass", "env", "-C", examples, "sh", "-c", command,
                     env={"PATH": f"{harness.BIN}:{os.environ['PATH']}"})
    expect([path.name for path in sorted(examples.glob("*.calls"))] ==
           ["failover-1.calls", "power-cut-1.calls", "soft-1.calls"], "exactly the failed runs must be recorded")
    expect((examples / "soft-1.calls").stat().st_mode & 0o777 == 0o600, "others can read a recording")
    expect("the check exited with code 1" in (examples / "run.html").read_text(), "the report lacks the failure")


def test_verdicts():
    write = 'echo 1 >"$DFS_MOUNT/file"'
    for code, file, script, options, words in (
            (0, CALM, write, (), "there is no --check"),
            (1, CALM, f"{write}; exit $DFS_SEED", ("--seeds", 9), "the job exited with code 9"),
            (1, CALM, f"{write}; kill -KILL $$", (), "the job was terminated by signal 9"),
            (1, CALM, write, ("--check", 'grep 2 "$DFS_MOUNT_2/file"'), "the check exited with code 1"),
            (3, CALM, "true", (), "the job never used a mount"),
            (3, CALM, write, ("--check", "true"), "the check never used a mount"),
            (3, scenario(faults=[{"at": "30s", "crash": "d1"}]), write, (), "the job ended first"),
            (1, CALM, write, ("--check", "seq 99999 >&2; false"), "the check exited with code 1: 99999"),
            (1, CALM, write, ("--check", '"$DFS_MOUNT/lost"'), "the check exited with code 127"),
            (4, CALM, 'sleep 999 >"$DFS_MOUNT/file"', ("--timeout", "300ms"), "exceeded --timeout"),
            (4, CALM, 'yes >"$DFS_MOUNT/file"', ("--max-bytes", "5MB"), "exceeded --max-bytes")):
        result, _ = execute(code, file, script, *options)
        expect(words in json.dumps(result), f"{script}: {result}")
    outage = [at_call(1, crash="meta", **{"for": "100s"})]
    execute(0, scenario(faults=outage), write)
    result, _ = execute(4, scenario(duration="60s", faults=outage), write)
    expect('raise "duration"' in result["reason"], result)
    for options, words in (((), "1 of 2 seeds passed"), (("--keep-going",), "2 of 3 seeds passed")):
        expect_error(1, words, SIM, "exec", CALM, "--seeds", "1..3", "--recordings", TOP, *options,
                     "--", "sh", "-c", f"{write}; [ $DFS_SEED != 2 ]")


def test_audit():
    """The job's files are read back, whatever the check says."""
    script = 'cd "$DFS_MOUNT"; for i in {1..10}; do echo $i >$i; done; for i in {1..200}; do [ -e . ]; done'
    for cluster, fault in (({"replication": 1}, {"crash": "d1"}),
                           ({"config": {"durability": "async"}},
                            {"crash": ["data", "meta"], "unsynced": "lose", "for": "1s"})):
        file = scenario(cluster={**HARD, **cluster}, faults=[at_call(200, **fault)])
        result, _ = execute(1, file, script, "--check", "true")
        expect(result["stats"]["files_lost"] > 0 and not result["violations"], result)
    result, _ = execute(0, scenario(), f"{script}; truncate -s 100G 1")
    expect(result["stats"]["files_read_back"] == 10, result)
    execute(0, ROOT / "sim/exec/examples/power-cut.json", '"$TESTS/../sim/exec/examples/orders.sh" close "$TOP/log"')


def test_faults_that_miss_the_job():
    script = 'echo 1 >"$DFS_MOUNT/file"'
    last = execute(0, scenario(), script)[0]["job"]["calls"]
    for nth, host, misses in ((2, "meta", False), (2, "c1", False), (2, "c2", True), (last, "meta", True)):
        result, _ = execute(0, scenario(faults=[at_call(nth, crash=host, **{"for": "1s"})]), script)
        expect(("job_faults" in result["unchecked"]) == misses and result["job"]["killed"] == (host == "c1"), result)
    for words, job in (("in 2, a fault is unchecked", script),
                       ("in 2, the job was killed", f"{script}; ls $DFS_MOUNT_2")):
        expect_error(0, words, SIM, "exec", scenario(faults=[at_call(2, crash="c2")]), "--seeds", "1..2",
                     "--recordings", TOP, "--", "sh", "-c", job)
    for fault in ({"random": {"kinds": ["crash"], "rate": 1}, "from": "5s"}, at_call(1, crash="d1", after="9s")):
        result, _ = execute(3, scenario(faults=[fault]), script)
        expect("the job ended first" in result["reason"] and "random_faults" not in result["stats"], result)


def test_date():
    execute(0, CALM, 'echo 1 >"$DFS_MOUNT/file"; [ "$DFS_MOUNT/file" -nt "$TOP" ]')


def test_io_errors():
    file = scenario(cluster={"data": 3, "mount": {"hard": False}}, duration="1h",
                    faults=[at_call(30, crash="meta", **{"for": "150s"})])
    result, output = execute(1, file, 'mkdir "$DFS_MOUNT"/a{,/$\'\\xff\'{1..30}}')
    [error] = result["job"]["io_errors"]
    expect(error["error"] == "EIO" and error["path"].startswith("/a") and error["at_ms"] > 100_000, error)
    expect(f"c1: {error['call']} {error['path']}: Input/output error" in output, output)


def test_client_crash():
    """The job dies before it can see an error, and only what it has synced survives."""
    for kind in ("crash", "leave"):
        file = scenario(faults=[at_call(200, **{kind: "c1", "for": "5s"})])
        result, _ = execute(0, file, 'cd "$DFS_MOUNT"; echo 1 >a; sync a; exec 3>b; flock 3; '
                            'while [ -e a ]; do :; done; touch "$DFS_MOUNT_2/survived"',
                            "--check", 'cd "$DFS_MOUNT"; grep 1 a && [ ! -e survived ] && flock b true')
        expect(result["job"]["killed"], result)


def test_real_pace():
    """Simulated time passes during a sleep, and a program's own timeout can interrupt a call."""
    file = scenario(duration="2h", faults=[at_call(1, crash="meta", **{"for": "1h"})])
    result, _ = execute(0, file, 'sleep 0.5; timeout 2 mkdir "$DFS_MOUNT/a" || [ $? = 124 ]', "--pace", "real")
    expect(2400 < result["job"]["ended_at_ms"] < 3600_000, result)


def test_bad_input():
    execute(0, CALM, 'ls "$DFS_MOUNT"')
    for code, words, arguments in (
            (2, "then -- and a COMMAND", (CALM, "true")),
            (2, "then -- and a COMMAND", (CALM, "--")),
            (2, "invalid seed range", (CALM, "--seeds", "2..1", "--", "true")),
            (2, "the command is empty", (CALM, "--check", "", "--", "true")),
            (2, "only once", (CALM, "--check", "false", "--check", "true", "--", "true")),
            (2, "was not found", (CALM, "--check", TOP / "absent", "--", "true")),
            (2, "cannot run", (CALM, "--", TOP / "absent")),
            (2, "needs a scenario file", ("swarm", "--", "true")),
            (7, "absent", (TOP / "absent", "--", "true")),
            (7, "--recordings", (CALM, "--recordings", CALM, "--", "true"))):
        expect_error(code, words, SIM, "exec", *arguments)
    for words, keys in (('not support "scale"', {"cluster": {"scale": 10}}),
                        ("more than 16 mounts", {"cluster": {"clients": 17}}),
                        ("simulated kernel", {"cluster": {**HARD, "mount": {"unmount": True}}}),
                        ("operations on mounts", {"workload": [{"rate": 1, "mix": {"calls": 1}}]})):
        expect_error(2, words, SIM, "exec", scenario(**keys), "--", "true")
    expect_error(2, "use dfs-sim replay", SIM, "run", TOP / "calm-1.calls")
    expect_error(0, "did not get the standard input", "bash", "-c", '"$@" <<<text', "bash",
                 SIM, "exec", CALM, "--", "sh", "-c", 'ls "$DFS_MOUNT"')
    expect_error(7, "TMPDIR", SIM, "exec", CALM, "--", "true", env={"TMPDIR": str(TOP / "absent")})
    expect_error(7, "install the package dfs-sim-exec", shutil.copy(SIM, TOP), "exec", CALM, "--", "true")
    without_fuse = ("unshare", "-m" if os.geteuid() == 0 else "-rm", "sh", "-ec",
                    'mount -t tmpfs none /dev; touch /dev/null; exec "$@"', "sh")
    expect_error(7, "exec needs FUSE", *without_fuse, SIM, "exec", CALM, "--", "true")
    expect_error(0, "seed 1: pass", *without_fuse, SIM, "replay", TOP / "calm-1.calls")


def with_checksum(recording):
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    xxh3.argtypes, xxh3.restype = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64), ctypes.c_uint64
    _, header, tape = recording[:-8].split(b"\n", 2)
    return recording[:-8] + xxh3(tape, len(tape), xxh3(header, len(header), 0)).to_bytes(8, sys.byteorder)


def test_bad_recordings():
    result, _ = execute(0, CALM, 'echo original >"$DFS_MOUNT/file"')
    good = (TOP / "calm-1.calls").read_bytes()
    edited = good.replace(b"original", b"modified")
    for code, words, content in (
            (2, "not a recording", b""),
            (2, "not a recording", CALM.read_bytes()),
            (2, "damaged", good[:20]),
            (2, "damaged", good[:-1]),
            (2, "damaged", edited),
            (2, "was recorded by dfs-sim 9", with_checksum(good.replace(b'"build":"', b'"build":"9'))),
            (5, "differs from the recording at input", with_checksum(edited)),
            (5, "differs from the recording at input", with_checksum(good[:-100])),
            (5, "after the last input", with_checksum(good.replace(result["trace_hash"].encode(), b"0")))):
        (TOP / "bad.calls").write_bytes(content)
        expect_error(code, words, SIM, "replay", TOP / "bad.calls")
    expect_error(7, "Is a directory", SIM, "replay", TOP)


def descendants(pid):
    found = [pid]
    with contextlib.suppress(OSError):
        for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            found += descendants(int(child))
    return found


def thread_states(pid):
    with contextlib.suppress(OSError):
        return [path.read_text().rsplit(")")[-1].split()[0]
                for path in pathlib.Path(f"/proc/{pid}").glob("task/*/stat")]
    return []


def expect_cleanup(end, code):
    """Calls end(pids) at the worst moment: a thread of the simulator waits in the kernel for a read that hangs."""
    directory = pathlib.Path(tempfile.mkdtemp(dir=TOP))
    file = scenario(duration="2h", faults=[{"at": "0s", "partition": [["c2"], ["d1", "d2", "d3"]], "for": "1h"}])
    script = ('setsid sleep 999 & cd "$DFS_MOUNT"; seq 99999 >file; cat "$DFS_MOUNT_2/file" & '
              'while sleep 0.1; do echo $RANDOM 1<>file; stat "$DFS_MOUNT_2/file" & done')
    with subprocess.Popen([SIM, "exec", file, "--pace", "real", "--recordings", TOP, "--", "bash", "-c", script],
                          env={**os.environ, "TMPDIR": str(directory)}, stdout=subprocess.DEVNULL,
                          start_new_session=True,
                          preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as process:
        try:
            harness.wait_until(lambda: any("D" in thread_states(pid)[1:] for pid in descendants(process.pid)), 1,
                               "an invalidation blocks")
            expect(str(directory) not in pathlib.Path("/proc/mounts").read_text(), "the mounts are not private")
            pids = descendants(process.pid)
            end(pids)
            expect(process.wait(harness.COMMAND_S) == code, f"exit {process.returncode} instead of {code}")
        finally:
            process.kill()
    harness.wait_until(lambda: all(set(thread_states(pid)) <= {"Z"} for pid in pids), 1, f"{pids} exit")
    expect(not any(directory.iterdir()), "the mount points remain")


def test_cleanup():
    # The output pipe would stay open if a background process survived.
    execute(0, CALM, 'exec 3>"$DFS_MOUNT/file"; setsid sleep 9999 & echo 1 >&3', "--check", 'grep 1 "$DFS_MOUNT/file"')
    expect_cleanup(lambda pids: os.killpg(pids[0], signal.SIGINT), -signal.SIGINT)
    expect_cleanup(lambda pids: os.kill(pids[0], signal.SIGTERM), -signal.SIGTERM)
    expect_cleanup(lambda pids: os.kill(pids[0], signal.SIGKILL), -signal.SIGKILL)
    expect_cleanup(lambda pids: os.killpg(pids[0], signal.SIGKILL), -signal.SIGKILL)
    expect_cleanup(lambda pids: os.kill(pids[1], signal.SIGABRT), 6)
    expect((TOP / "scenario-1.calls").stat().st_size > 500_000, "an aborted run must leave its recording")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
