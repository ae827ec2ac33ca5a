"""Counts the bytes that awkward workloads move between the mounts and the servers, at a size and at ten times that."""

import pathlib
import shutil
import tempfile
import time

import report
import rows
from rows import PATTERN, Row
from systems import Failed
from worker import Worker

FACTOR = 10
SIZE_STEP_MIB = 4  # so that every size is a whole number


def workloads(original: pathlib.Path, mib: int) -> dict[str, Row]:
    """By name. The title of each row is its size."""
    def reading(size: str, pattern: str, count: int | str = "") -> Row:
        return Row(size, f"{PATTERN} {pattern} $D/file {original} {count}",
                   setup=f"head -c {mib}M {original} > $D/file")

    def shared(record: int, records: int) -> Row:
        return rows.shared_file(original, record, records)._replace(title=f"{record * records / 1e6:.3g} MB")

    files, extents = 40 * mib, 24 * mib
    return {
        "write and fsync": Row(f"{mib} MiB", f"dd if={original} of=$D/file bs=1M count={mib} conv=fsync status=none"),
        "four writers of 1,000-byte records, one read": shared(1000, 32 * mib),
        "the same with 47,008 bytes": shared(rows.RECORD_BYTES, rows.RECORDS_PER_MIB * mib),
        "backward read": reading(f"{mib} MiB", "backward"),
        "ls -l beside remote creates": rows.busy_directory(files)._replace(title=f"{files} files"),
        "scan beside a local appender": Row(f"{128 * mib} KiB", f"{PATTERN} scan $D/file {original}",
                                            setup=f"head -c {128 * mib}K {original} > $D/file"),
        "random 128 KiB runs": reading(f"{mib} runs", "runs", mib),
        "cp of a sparse image": Row(f"{extents} extents", f"cp $D/file {original}.copy",
                                    setup=f"{PATTERN} sparse $D/file {extents}"),
        "random mapped pages": reading(f"{mib // 4} pages", "mapped", mib // 4),
    }


def moved_bytes(top: pathlib.Path, name: str, row: Row) -> int | None:
    """On a new cluster, so that no background work of another workload counts. None: the system has failed."""
    folder = pathlib.Path(tempfile.mkdtemp(dir=top))
    worker = Worker(name, folder, 0)
    try:
        worker.reply()
        return worker.measure(row._replace(counts_bytes=True), 0).moved_bytes
    except (Failed, OSError) as error:
        print(f"peers: {name} has failed: {error}", flush=True)
        return None
    finally:
        worker.end()
        time.sleep(0.2)  # for the processes in its namespace to end
        shutil.rmtree(folder, ignore_errors=True)


def cells(small: int | None, large: int | None) -> str:
    figures = ["failed" if count is None else report.number(count / 1e6) for count in (small, large)]
    return " | ".join([*figures, f"{large / small:.1f}" if small and large else ""])


def compare(top: pathlib.Path, names: list[str], mib: int) -> tuple[str, bool]:
    """Returns the report, and whether every workload has succeeded."""
    original = top / "original"
    rows.shell(f"head -c {FACTOR * mib}M /dev/urandom > {original}")
    small, large = workloads(original, mib), workloads(original, FACTOR * mib)
    lines = ["Megabytes on the network, including replication to three servers. A linear cost has a ratio of 10.", "",
             "| | N |" + "".join(f" {name}, N | {FACTOR} N | ratio |" for name in names),
             "|---|---|" + "---|---|---|" * len(names)]
    is_complete = True
    for title in small:
        counts = [[moved_bytes(top, name, work[title]) for work in (small, large)] for name in names]
        is_complete &= all(None not in pair for pair in counts)
        lines.append(f"| {title} | {small[title].title} |" + "".join(f" {cells(*pair)} |" for pair in counts))
        print(lines[-1], flush=True)
    return "\n".join([*lines, ""]), is_complete
