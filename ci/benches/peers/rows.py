"""The workloads and their input. Each is a shell command that works below the directory $D of a mount."""

import pathlib
import sys
from typing import NamedTuple

from systems import run

HERE = pathlib.Path(__file__).resolve().parent
RANDOM_READS = 2000
TRANSACTIONS = 200
RECORD_BYTES = 47008  # as in the benchmark "IOR hard"
RECORDS_PER_MIB = 9
WRITERS = 4
PATTERN = f"{sys.executable} -S {HERE}/patterns.py"


class Row(NamedTuple):
    title: str
    command: str
    output: str = ""  # what it must print
    is_cold: bool = True  # the system is mounted again first
    with_delay: bool = True  # it is part of the run with a delay
    memory_mib: int = 0  # of page cache that it fills
    syncs: bool = False  # so only peers that honour fsync count
    is_extra: bool = False  # it is not one of the ten, and has a mean of its own
    setup: str = ""  # a command that runs first, and is not measured
    other_mounts: int = 0  # they show $D as $D1, $D2 and so on
    counts_bytes: bool = False  # so it waits until the network is quiet


def shell(command: str) -> str:
    return run("bash", "-ec", command).strip()


def shared_file(original: pathlib.Path, record_bytes: int, records: int) -> Row:
    writers = " ".join(f"$D{number}/shared" for number in range(1, WRITERS + 1))
    return Row(f"{WRITERS} mounts write {records} records to one file, one reads it",
               f"{PATTERN} shared {original} {record_bytes} {records} $D/shared {writers}",
               setup="touch $D/shared", other_mounts=WRITERS)


def busy_directory(files: int) -> Row:
    return Row(f"ls -l of {files} files while another mount creates", f"{PATTERN} busy $D/busy $D1/busy", str(files),
               setup=f"mkdir $D/busy && seq -f $D/busy/old%.0f {files} | xargs -P 4 -n 100 touch", other_mounts=1)


def extras(top: pathlib.Path, mib: int, files: int) -> list[list[Row]]:
    """Further workloads, in groups that run together. They use the input of `prepare`."""
    original = top / "large/file"
    groups = [[Row(f"write {mib} MiB and fsync", f"dd if={original} of=$D/synced bs=1M conv=fsync status=none",
                   is_cold=False, memory_mib=5 * mib, syncs=True),
               Row(f"read {mib} MiB backward", f"{PATTERN} backward $D/synced {original}", memory_mib=2 * mib)],
              [shared_file(original, RECORD_BYTES, RECORDS_PER_MIB * mib // WRITERS)],
              [busy_directory(5 * files)]]
    return [[row._replace(is_extra=True) for row in group] for group in groups]


def prepare(top: pathlib.Path, mib: int, files: int, tree_files: int) -> list[Row]:
    """Writes the input. The tree is the beginning of this project's source. The last row removes files."""
    run("cc", "-O2", "-o", top / "load", HERE / "load.c", "-pthread")
    shell(f"""git ls-files | head -n {tree_files} | tar -cf {top}/files.tar -T -
        cd {top}; mkdir large small tree
        tar -xf files.tar -C tree; tar -cf tree.tar --sort=name tree
        head -c {mib}M /dev/urandom > large/file
        head -c {files * 4096} /dev/urandom | split -b 4096 -a 6 -d - small/""")
    (top / "work.sql").write_text("create table t(k integer primary key, v blob);\n"
                                  + "insert into t(v) values(randomblob(200));\n" * TRANSACTIONS
                                  + "select count(*) from t;\n")
    find, grep = "find $D/tree -ls | wc -l", "grep -rI include $D/tree | wc -l"
    reads = min(RANDOM_READS, mib * 16)
    return [
        Row(f"write {mib} MiB", f"mkdir $D/large && {top}/load write {top}/large $D/large",
            is_cold=False, with_delay=False, memory_mib=5 * mib),
        Row(f"read {mib} MiB", f"{top}/load read $D/large", with_delay=False, memory_mib=2 * mib),
        Row(f"{reads} random 4 KiB reads",
            f"{sys.executable} -S {HERE}/random_reads.py $D/large/file {top}/large/file {reads}", with_delay=False),
        Row(f"write {files} files of 4 KiB", f"mkdir $D/small && {top}/load write {top}/small $D/small", is_cold=False),
        Row(f"read {files} files of 4 KiB", f"{top}/load read $D/small"),
        Row(f"untar {shell(f'find {top}/tree -type f | wc -l')} files", f"tar -xf {top}/tree.tar -C $D", is_cold=False),
        Row("find -ls", find, shell(f"D={top}; {find}")),
        Row("grep -r", grep, shell(f"D={top}; {grep}")),
        Row(f"{TRANSACTIONS} SQLite transactions", f"sqlite3 -bail $D/db < {top}/work.sql", str(TRANSACTIONS),
            is_cold=False, with_delay=False, syncs=True),
        Row("rm -rf", "rm -rf $D/tree && ! test -e $D/tree"),
    ]
