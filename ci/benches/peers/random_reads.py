"""random_reads.py FILE ORIGINAL COUNT: reads pages of FILE in a fixed random order, and checks them."""

import os
import random
import sys

PAGE_BYTES = 4096


def main(path: str, original_path: str, count: str) -> None:
    file, original = os.open(path, os.O_RDONLY), os.open(original_path, os.O_RDONLY)
    offsets = range(0, os.fstat(original).st_size, PAGE_BYTES)
    for offset in random.Random(7).sample(offsets, int(count)):
        if os.pread(file, PAGE_BYTES, offset) != os.pread(original, PAGE_BYTES, offset):
            sys.exit(f"wrong bytes at {offset}")


if __name__ == "__main__":
    main(*sys.argv[1:])
