"""Finds, reads and damages the replicas in a data server's directory: block files, and records of logs and packs.

core/data/store/packs/format.h describes the format. The server may be running.
"""

from __future__ import annotations

import contextlib
import os
import re
import struct
import uuid
from collections.abc import Iterator
from typing import NamedTuple

# The file's UUID, the block's index, its generation.
BLOCK_FILE = re.compile(r"[0-9a-f-]{36}-[0-9a-f]{8}-[0-9a-f]{8}")
PACK_FILE = re.compile(r"pack-[0-9a-f]{8}")
LOGS = ("log-1", "log-2")

HEADER = struct.Struct(">4sI8sIII4x")
ENTRY = struct.Struct(">8s16sIIIIB4x")
DELETION = 1
CHUNK_BYTES = 65536
# Larger than any record, so that only the unused end of a log has so many zeros.
ZEROS = bytes(256 << 10)


class Replica(NamedTuple):
    """The block and its footer are the `size` bytes at `offset` of the file at `path`."""
    name: str
    path: str
    offset: int
    size: int

    @property
    def is_packed(self) -> bool:
        return self.offset > 0

    def read(self) -> bytes:
        with open(self.path, "rb") as file:
            return os.pread(file.fileno(), self.size, self.offset)

    def flip(self, at: int, bit: int) -> None:
        with open(self.path, "r+b") as file:
            byte, = os.pread(file.fileno(), 1, self.offset + at)
            os.pwrite(file.fileno(), bytes([byte ^ 1 << bit]), self.offset + at)

    def destroy(self) -> None:
        """Removes its file, or overwrites its record and its entry in the pack's index."""
        if not self.is_packed:
            os.remove(self.path)
            return
        with open(self.path, "r+b") as file:
            content = file.read()
            entry = content[self.offset - ENTRY.size:self.offset]
            os.pwrite(file.fileno(), b"\xff" * ENTRY.size, content.rindex(entry))
            os.pwrite(file.fileno(), b"\xff" * (ENTRY.size + self.size), self.offset - ENTRY.size)


class Container(NamedTuple):
    """A log or a pack. A record of size 0 is a deletion."""
    number: int
    covers: int
    records: list[Replica]


def records_in(path: str, content: bytes, salt: bytes) -> Iterator[Replica]:
    at = content.find(salt)
    while 0 <= at <= len(content) - ENTRY.size:
        _, file, index, generation, offset, length, flags = ENTRY.unpack_from(content, at)
        size = 0 if flags & DELETION else length + 44 + 4 * -(-length // CHUNK_BYTES)
        yield Replica(f"{uuid.UUID(bytes=file)}-{index:08x}-{generation:08x}", path, offset + ENTRY.size, size)
        at = content.find(salt, at + ENTRY.size)


def read_container(path: str) -> Container:
    with open(path, "rb") as file:
        magic, number, salt, covers, index_offset, entries = HEADER.unpack(file.read(HEADER.size).ljust(HEADER.size))
        if magic != b"DFSP":  # a log that is being created
            return Container(0, 0, [])
        if os.path.basename(path) in LOGS:
            # The second copy of the header ends the log, and is too short to be taken for an entry.
            content = b"".join(iter(lambda: file.read(len(ZEROS)) or ZEROS, ZEROS))
        else:
            content = os.pread(file.fileno(), entries * ENTRY.size, index_offset)
    return Container(number, covers, list(records_in(path, content, salt)))


def packed(directory: str) -> dict[str, Replica]:
    """The last record of each block decides. A new or removed pack means that records have moved meanwhile."""
    def pack_names() -> list[str]:
        return sorted(filter(PACK_FILE.fullmatch, os.listdir(directory)))

    def read_all(names: list[str] | tuple[str, ...]) -> list[Container]:
        found = []
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                found.append(read_container(os.path.join(directory, name)))
        return sorted(found)

    while True:
        names = pack_names()
        logs, packs = read_all(LOGS), read_all(names)
        if names == pack_names():
            break
    covered = max((pack.covers for pack in packs), default=0)
    last = {record.name: record for container in packs + [log for log in logs if log.number > covered]
            for record in container.records}
    return {name: record for name, record in last.items() if record.size > 0}


def replicas_in(directory: str) -> list[Replica]:
    """Sorted by name."""
    found = packed(directory)
    for name in filter(BLOCK_FILE.fullmatch, os.listdir(directory)):
        path = os.path.join(directory, name)
        with contextlib.suppress(FileNotFoundError):
            found[name] = Replica(name, path, 0, os.lstat(path).st_size)
    return sorted(found.values())
