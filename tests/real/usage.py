#!/usr/bin/env python3
"""A wrong command line or configuration ends with exit code 2 and one line that names the nearest valid value."""

import json
import os
import subprocess
import sys
import tempfile

import harness
from harness import expect, program, run

COVERS = ["apps/cli/*", "apps/options/*", "apps/common/daemon/config.*", "core/conf/*"]
TIER = "gate"

# Command line -> the line.
USAGE = (
    ("dfs", "dfs: missing command; see dfs --help"),
    ("dfs putt x y", 'dfs: unknown command "putt"; did you mean "put"?'),
    ("dfs cat x", 'dfs: unknown command "cat"; to print a file, run: dfs get PATH -'),
    ("dfs node", "dfs: node: missing subcommand; usage: dfs node list|drain|safe-to-stop|... [NAME]"),
    ("dfs --nosuch ls", 'dfs: unknown option --nosuch; see --help'),
    ("dfs --json", "dfs: missing command; see dfs --help"),
    ("dfs rebalance -n --stop", "dfs: rebalance: --dry-run and --stop contradict each other; give only one of them"),
    ("dfs put", "dfs: put: missing argument LOCAL; usage: dfs put LOCAL... PATH"),
    ("dfs put x", "dfs: put: missing argument PATH; usage: dfs put LOCAL... PATH"),
    ("dfs put --bloc-size 4MB x y", "dfs: put: unknown option --bloc-size; did you mean --block-size?"),
    ("dfs put --block-size 4 x y", None),
    ("dfs put --block-size 11MB x y", "dfs: put: --block-size: 11MB must be from 100KB to 10MB"),
    ("dfs put --block-size 99KB x y", "dfs: put: --block-size: 99KB must be from 100KB to 10MB"),
    ("dfs put x a//b", 'dfs: put: invalid path "a//b"; did you mean "a/b"?'),
    ("dfs put x ../b", 'dfs: put: invalid path "../b"; did you mean "b"?'),
    ("dfs put x ./b//", 'dfs: put: invalid path "./b"; did you mean "b"?'),
    ("dfs stat a/../b", 'dfs: stat: invalid path "a/../b"; did you mean "b"?'),
    ("dfs mv a b//c", 'dfs: mv: invalid path "b//c"; did you mean "b/c"?'),
    ("dfs ln a//b c", 'dfs: ln: invalid path "a//b"; did you mean "a/b"?'),
    ("dfs features enabel", 'dfs: features: unknown command "enabel"; did you mean "enable"?'),
    ("dfs chmod 888 a", 'dfs: chmod: invalid mode "888": expected a mode such as 750 or go-rwx'),
    ("dfs mkdir --mode rwx a", 'dfs: mkdir: --mode: invalid mode "rwx": expected a mode such as 750 or go-rwx'),
    ("dfs chown : a", 'dfs: chown: invalid owner ":": expected USER, USER:GROUP or :GROUP'),
    ("dfs set a b", 'dfs: set: invalid property "b": expected NAME=VALUE, or NAME= to remove it'),
    ("dfs touch --date now a",
     'dfs: touch: --date: invalid time "now": expected "2026-03-01", "2026-03-01 12:00:00" or '
     '"2026-03-01 12:00:00.250+01:00"'),
    ("dfs help putt", 'dfs: unknown command "putt"; did you mean "put"?'),
    ("dfs rm a ..", None),
    ("dfs get a/b/ -", 'dfs: get: invalid path "a/b/"; did you mean "a/b"?'),
    ("dfs put --ack most x y", 'dfs: put: --ack: invalid value "most": expected "all", "quorum" or "available"'),
    ("dfs put --ack", "dfs: put: option --ack needs a value"),
    ("dfs put --if-absent=yes x y", "dfs: put: option --if-absent takes no value"),
    ("dfs put -z x y", "dfs: put: unknown option -z; see --help"),
    ("dfs get x", "dfs: get: missing argument LOCAL; usage: dfs get PATH... LOCAL"),
    ("dfs get --range 9-5 x y",
     'dfs: get: --range: invalid range "9-5": expected FIRST-LAST, such as 0-499, or FIRST- to read to the end'),
    ("dfs get a b -", 'dfs: get: only one file can be written to standard output; unexpected argument "b"'),
    ("dfs mv x", "dfs: mv: missing argument TO; usage: dfs mv PATH... TO"),
    ("dfs stat --version 0 x", 'dfs: stat: --version: invalid version "0"; see dfs versions PATH'),
    ("dfs df x y", 'dfs: df: unexpected argument "y"; usage: dfs df [PATH]'),
    ("dfs local upp", 'dfs: local: unknown command "upp"; did you mean "up"?'),
    ("dfs local up --data 0", "dfs: local up: --data: 0 must be from 1 to 64"),
    ("dfs lost", "dfs: lost: missing subcommand; usage: dfs lost ls|rm [MARK]"),
    ("dfs lost rmm", 'dfs: lost: unknown command "rmm"; did you mean "rm"?'),
    ("dfs lost rm", "dfs: lost rm: missing argument MARK (see dfs lost ls); usage: dfs lost rm MARK [--yes]"),
    ("dfs lost rm 12",
     'dfs: lost rm: invalid MARK "12": expected 16 hexadecimal digits, as in the first column of dfs lost ls'),
    ("dfs lost rm 0123456789abcdef", "dfs: lost rm: this command deletes blocks permanently, and there is no terminal to ask for confirmation; use --yes"),
    ("dfs-data", "dfs-data: missing option --config FILE; --help-config describes its keys"),
    ("dfs-data --confg x", "dfs-data: unknown option --confg; did you mean --config?"),
    ("dfs-auth --accept-older-journal --config x", None),
    ("dfs-meta --accept-older-journal --config x", None),
    ("dfs-meta --log-format xml --config x", 'dfs-meta: --log-format: invalid value "xml": expected "text" or "json"'),
    ("dfs-auth user ad ann", 'dfs-auth: user: unknown command "ad"; did you mean "add"?'),
    ("dfs-auth user add", "dfs-auth: user add: missing argument NAME"),
    ("dfs-auth key", "dfs-auth: key: missing subcommand (rotate)"),
)

# Program, configuration -> the line behind "FILE:".
CONFIG = (
    ("dfs-data", '{"zon": "z1"}', '1: key "zon": unknown key; did you mean "zone"?'),
    ("dfs-data", '{\n"listen": "127.0.0.1"}', '2: key "listen": invalid address "127.0.0.1": expected HOST:PORT, such as '
     '"127.0.0.1:7401" or "[::1]:7401"'),
    ("dfs-data", '{"listen": "127.0.0.1:99999"}', '1: key "listen": "127.0.0.1:99999": the port must be a number from 0 to 65535'),
    ("dfs-data", '{"replication": 3}', None),
    ("dfs-meta", '{"replication": 0}', None),
    ("dfs-meta", '{"replication": "three"}', None),
    ("dfs-meta", '{"heartbeat_interval": "0s"}', None),
    ("dfs-meta", '{"heartbeat_interval": 1}', None),
    ("dfs-meta", '{"cluster": "abc"}', '1: key "cluster": must be a UUID such as "6fa459ea-ee8a-4ca4-894e-db77e160355e", not '
     'the string "abc"'),
    ("dfs-meta", '{"block_min": "9MB", "block_max": "1MB"}', None),
    ("dfs-meta", '{"log_level": "loud"}', None),
    ("dfs-auth", '{"scrypt_n": 20000}', None),
    ("dfs-auth", '{"token_lifetime": "15m", "token_lifetime": "16m"}', None),
    ("dfs-auth", '{', None),
    ("dfs-auth", '[]', None),
    ("dfs-auth", '', None),
)


def test_usage():
    for words, line in USAGE:
        first, *rest = words.split()
        code, out, err = run(program(first), *rest, env={"DFS_PROFILE": "/nonexistent/profile.json"})
        text = err.decode()
        expect(code == 2, f"{words}: exit {code}: {text}")
        expect(out == b"" and text.count("\n") == 1 and text.startswith(first + ": "), f"{words}: not one line: {text}")
        expect(line is None or text == line + "\n", f"{words}:\n  expected {line}\n  got      {text}")


def test_common_options_may_stand_anywhere():
    """A value that is also the name of a command is still taken for a value."""
    for profile in ("/nonexistent/other.json", "node", "list"):
        for at in range(3):
            words = ["node", "list"]
            words[at:at] = ["--json", "--profile", profile]
            code, _, err = run(program("dfs"), *words, env={"DFS_PROFILE": "/nonexistent/profile.json"})
            expect(code == 2 and err.startswith(f"dfs: {profile}: No such".encode()), f"{words}: exit {code}: {err!r}")


def test_help_lists_only_accepted_options():
    for name, accepts in (("dfs-auth", False), ("dfs-meta", True), ("dfs-data", True)):
        listed = b"--make-store" in run(program(name), "--help")[1]
        refused = b"dfs-auth user add" in run(program(name), "--make-store")[2]
        expect(listed == accepts and refused != accepts, f"{name} --make-store: listed {listed}, refused {refused}")


def test_what_a_terminal_would_obey():
    """Control characters of a path are not sent to the terminal, and do not make two lines of one."""
    for path in ("a\nb", "a\x1b[31mb", "a\x7fb\x9b"):
        code, _, err = run(program("dfs"), "stat", path, env={"DFS_PROFILE": "/nonexistent/profile.json"})
        expect(code == 2 and err.count(b"\n") == 1 and b"\x1b" not in err and b"invalid path" in err, f"{path!r}: {code}: {err!r}")
    code, _, err = run(program("dfs"), "rm", "a/" * 600 + "b", env={"DFS_PROFILE": "/nonexistent/profile.json"})
    expect(code == 3 and b"TOO_LARGE" in err and b"1024 bytes" in err and len(err) < 400, f"a long path: {code}: {err!r}")


def test_config():
    with tempfile.TemporaryDirectory() as top:
        for name, text, line in CONFIG:
            file = os.path.join(top, "config.json")
            with open(file, "w", encoding="utf-8") as out:
                out.write(text)
            code, _, err = run(program(name), "--check-config", "--config", file)
            got = err.decode()
            expect(code == 2, f"{name} {text}: exit {code}: {got}")
            expect(got.count("\n") == 1 and got.startswith(file + ":"), f"{name} {text}: {got}")
            expect(line is None or got == f"{file}:{line}\n", f"{name} {text}:\n  expected {line}\n  got      {got}")
        code, _, err = run(program("dfs-meta"), "--check-config", "--config", os.path.join(top, "none.json"))
        expect(code == 2 and b"none.json" in err, "a file that is not there")
        with open(file, "w", encoding="utf-8") as out:
            json.dump({"heartbeat_interval": "2s", "log_level": "debug"}, out)
        code, out, err = run(program("dfs-meta"), "--check-config", "--config", file)
        expect(code == 2 and b'key "certificate"' in err and b"node.pem" in err, f"a good file without a certificate: {err.decode()}")


def test_help():
    for name in ("dfs", "dfs-auth", "dfs-meta", "dfs-data"):
        code, out, err = run(program(name), "--help")
        expect(code == 0 and err == b"" and out.startswith(b"usage: " + name.encode()), f"{name} --help")
        code, out, err = run(program(name), "--version")
        expect(code == 0 and out.startswith(name.encode() + b" "), f"{name} --version")
    for name in ("dfs-auth", "dfs-meta", "dfs-data"):
        code, out, err = run(program(name), "--help-config")
        expect(code == 0 and b"listen" in out and b"request_timeout" in out, f"{name} --help-config")
    for command in ("login", "logout", "whoami", "put", "get", "ls", "stat", "versions", "mv", "rm", "restore", "node", "local",
                    "status", "fsck", "explain", "bench", "mkdir", "rmdir", "ln", "chmod", "chown", "touch", "set", "df"):
        code, out, err = run(program("dfs"), command, "--help")
        expect(code == 0 and err == b"" and f"usage: dfs {command}".encode() in out, f"dfs {command} --help")
        expect(run(program("dfs"), "help", command) == (0, out, b""), f"dfs help {command}")


def test_output_that_is_lost():
    """No program ends with 0 when its output cannot be printed."""
    for name in ("dfs", "dfs-auth", "dfs-meta", "dfs-data"):
        for option in ("--help", "--version", "--help-config"):
            if name == "dfs" and option == "--help-config":
                continue
            with open("/dev/full", "wb") as full:
                done = subprocess.run([program(name), option], stdout=full, stderr=subprocess.PIPE, check=False, timeout=harness.COMMAND_S)
            expect(done.returncode == 3 and done.stderr.startswith(f"{name}: standard output: ".encode()),
                   f"{name} {option}: {done.returncode}: {done.stderr.decode()}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
