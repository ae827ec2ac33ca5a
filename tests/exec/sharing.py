#!/usr/bin/env python3
"""A job for two posix mounts: cached pages, locks and signals, which involve the kernels of both."""

import contextlib
import fcntl
import mmap
import os
import signal


def interrupt(*_):
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0)
    raise TimeoutError


writer = os.open(os.environ["DFS_MOUNT"] + "/file", os.O_RDWR | os.O_CREAT)
os.write(writer, b"a" * 8192)
os.fsync(writer)
reader = os.open(os.environ["DFS_MOUNT_2"] + "/file", os.O_RDWR)
pages = mmap.mmap(reader, 8192)

# A mapping sends no request while its pages are cached, so only an invalidation can refresh it.
for value in b"bcd":
    assert pages[5000] == value - 1
    fcntl.lockf(writer, fcntl.LOCK_EX)
    os.pwrite(writer, bytes([value]), 5000)
    fcntl.lockf(writer, fcntl.LOCK_UN)
    fcntl.lockf(reader, fcntl.LOCK_SH)
    assert pages[5000] == value, "the other mount has a stale page"
    fcntl.lockf(reader, fcntl.LOCK_UN)

fcntl.flock(writer, fcntl.LOCK_EX)
with contextlib.suppress(BlockingIOError):
    fcntl.flock(reader, fcntl.LOCK_EX | fcntl.LOCK_NB)
    raise AssertionError("both mounts hold the exclusive lock")
signal.signal(signal.SIGALRM, interrupt)
with contextlib.suppress(TimeoutError):
    signal.setitimer(signal.ITIMER_REAL, 0.2, 0.2)
    fcntl.flock(reader, fcntl.LOCK_EX)
    raise AssertionError("the wait for the lock ended without a signal")
os.close(writer)
fcntl.flock(reader, fcntl.LOCK_EX)
