#!/usr/bin/env python3
"""libdfs does not crash the program that uses it, and leaves nothing in TMPDIR, however that program ends."""

from __future__ import annotations

import os
import sys

import harness
from harness import Cluster, expect, run

COVERS = ["apps/lib/connect.c", "apps/lib/process.*", "apps/lib/open.c", "tests/real/library/host.c"]
TIER = "gate"

HERE = os.path.dirname(os.path.abspath(__file__))
LIB = os.path.join(harness.BIN, "..", "lib")

# OpenSSL has registered its exit handler before libdfs is loaded. The one registered first keeps the process alive.
INTERPRETER = """
import ctypes, sys
libc = ctypes.CDLL(None)
libc.__cxa_atexit(libc.usleep, ctypes.c_void_p(200000), None)
ctypes.CDLL("libcrypto.so.3").OPENSSL_init_crypto(ctypes.c_uint64(2), None)
sys.exit(ctypes.CDLL(sys.argv[1]).main(2, (ctypes.c_char_p * 2)(b"host", b"busy")))
"""


def test_ends() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS, "data_transport=sealed"]) as cluster:
        host, temporary = cluster.file("host"), cluster.file("tmp")
        os.mkdir(temporary)
        for target, flags in ((host, []), (host + ".so", ["-shared", "-fPIC"])):
            code, _, err = run("cc", "-Wall", "-Werror", *flags, "-I", os.path.join(HERE, "..", "..", "apps", "lib"),
                               os.path.join(HERE, "library", "host.c"), "-o", target, "-pthread", "-L", LIB, "-ldfs")
            expect(code == 0, f"cc: {err.decode()}")
        environment = {"DFS_PROFILE": cluster.path("profile.json"), "TMPDIR": temporary, "LD_LIBRARY_PATH": LIB}
        commands = {how: [host, how] for how in ("busy", "closed", "closed later", "handler", "unclosed", "sudden")}
        commands["interpreter"] = [sys.executable, "-c", INTERPRETER, host + ".so"]
        wrong = []
        for how in [*commands, "busy", "interpreter"]:
            before = os.listdir(temporary)
            code, _, err = run(*commands[how], env=environment)
            if code != 0 or err != b"" or os.listdir(temporary) != before:
                wrong.append(f"{how}: exit {code}, {err.decode()[:200]!r}, in TMPDIR {os.listdir(temporary)}")
        expect(wrong == [], "\n".join(wrong))


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
