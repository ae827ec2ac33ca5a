"""The ten workloads and their input. Each is a shell command that works below the directory $D of a mount."""

import pathlib
import sys
from typing import NamedTuple

from systems import run

HERE = pathlib.Path(__file__).resolve().parent
RANDOM_READS = 2000
TRANSACTIONS = 200


class Row(NamedTuple):
    title: str
    command: str
    output: str = ""  # what it must print
    is_cold: bool = True  # the system is mounted again first
    with_delay: bool = True  # it is part of the run with a delay
    memory_mib: int = 0  # of page cache that it fills
    syncs: bool = False  # so only peers that honour fsync count


def shell(command: str) -> str:
    return run("bash", "-ec", command).strip()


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
