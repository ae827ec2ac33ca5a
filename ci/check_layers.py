#!/usr/bin/env python3
"""The arrows between the folders, as data. An include that follows no arrow fails the build.

    ci/check_layers.py [--root DIR]         0: every include follows an arrow; 1: some do not
    ci/check_layers.py --calls BUILD_DIR    0: no files of core call each other in a circle, but those of FAMILIES; 1: some do
    ci/check_layers.py --self-test          plants violations and expects to see each of them
"""

import argparse
import fnmatch
import glob
import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROLES = ("core/auth", "core/meta", "core/data", "core/client")
PURE = ("copies/repair", "copies/repair_sources", "copies/repair_copyings", "copies/repair_inside", "copies/repair_moves", "copies/repair_nodes",
        "copies/repair_queues", "copies/repair_surplus", "copies/repair_targets", "copies/risk", "copies/margin", "copies/stripe",
        "journal/epochs", "nodes/keyring", "nodes/lateness", "nodes/placement", "nodes/room", "state/blockmap", "state/folders", "state/index", "state/layouts", "state/namespace",
        "state/order", "state/outcomes", "state/owners", "state/paths", "state/pool", "state/properties", "state/tally",
        "state/usage", "state/walk", "state/past", "state/rows", "state/snapshots")  # decision files of core/meta
META = ("journal", "state", "server", "nodes", "persist", "failover", "copies", "members", "access", "tree",
        "sessions", "snapshots", "admit", "content", "reclaim", "names", "sharing",
        "admin")  # folders of core/meta: each uses those before it
DATA = ("server", "store", "net", "member", "shards", "blocks")  # folders of core/data: each uses those before it
DIRTY_FLAGS_MAX = 15
FILES = ("state", "dirty", "cache", "commit", "locks", "behind", "calls", "handover")  # each uses those before it
S3 = ("format", "rules", "server", "operations")  # of core/s3: each uses those before it
SIM = ("posix", "scenario", "model", "world", "history", "replicas", "nemesis", "workload", "s3", "sync", "operator",
       "script", "checkers", "run", "report", "swarm", "job",
       "search", "risk", "drill", "real", "bench", "commands")  # directories of sim: each uses those before it
APPS = {"common": (), "lib": ("common",), "mount": ("common", "lib"), "cli": ("common", "lib"), "control": ("common",),
        "csi": ("common", "lib"),
        "reference": ("common", "lib"), "s3": ("common", "lib")}  # directories of apps, and those that each uses

# Layer -> what its files may include, beside their own layer. The longest matching path is the layer of a file.
ARROWS = {
    "core/base": (),
    "core/env": ("core/base",),
    "core/wire": ("core/base", "core/env"),
    "core/conf": ("core/base",),
    **{role: ("core/base", "core/env", "core/wire") for role in ROLES},
    "core/data": ("core/base", "core/env", "core/wire", "core/data"),  # data.c puts the parts together
    **{f"core/data/{folder}": ("core/base", "core/env", "core/wire", *(f"core/data/{lower}" for lower in DATA[:level]))
       for level, folder in enumerate(DATA)},
    "core/meta": ("core/base", "core/env", "core/wire", "core/meta"),  # meta.c puts the parts together
    **{f"core/meta/{folder}": ("core/base", "core/env", "core/wire", *(f"core/meta/{lower}" for lower in META[:level]))
       for level, folder in enumerate(META)},
    "core/files": ("core/base", "core/env", "core/wire", "core/client", "core/files"),  # open files, on top of a client
    **{f"core/files/{folder}": ("core/base", "core/env", "core/wire", "core/client",
                                *(f"core/files/{lower}" for lower in FILES[:level]))
       for level, folder in enumerate(FILES)},
    "core/s3": ("core/base", "core/env", "core/wire", "core/client", "core/s3"),  # the gateway, on top of clients
    **{f"core/s3/{folder}": ("core/base", "core/env", "core/wire", "core/conf", "core/client",
                             *(f"core/s3/{lower}" for lower in S3[:level]))
       for level, folder in enumerate(S3)},
    "core/sync": ("core/base", "core/env", "core/wire", "core/client"),  # the tree engine, on top of clients
    "core/setup": ("core",),  # settings to configurations: the one place that knows both; apps and sim use it
    "apps/options": ("core/base", "core/conf"),  # of the command line; dfs-sim reads its own in the same way
    "net_real": ("core/base", "core/env"),
    "net_sim": ("core/base", "core/env"),
    "apps": ("core", "apps/options", "net_real", "apps/common"),  # the daemons
    **{f"apps/{folder}": ("core", "apps/options", "net_real", *(f"apps/{lower}" for lower in uses))
       for folder, uses in APPS.items()},
    "sim": ("core", "apps/options", "net_sim", "sim"),  # main.c
    **{f"sim/{folder}": ("core", "apps/options", "net_sim", *(f"sim/{lower}" for lower in SIM[:level]))
       for level, folder in enumerate(SIM)},
    "sim/exec": ("core", "net_sim", "sim", "apps/common", "apps/mount"),  # dfs-sim-exec runs the mount's handlers
    "sim/posix": (),  # the model of the mount's contract shares nothing with what it judges
    "tests": ("core", "net_real", "net_sim", "apps", "sim"),
    "ci/benches": (),
}

# Single headers that a layer may include beside its arrows.
EXCEPTIONS = {
    # Everyone checks tokens; the client also logs in.
    "core/auth/token.h": ("core/meta/server", "core/meta/access", "core/data/member", "core/client",
                          "core/s3/server", "core/s3/operations"),
    # The gateway's names for accounts and their scopes are those of the auth server.
    "core/auth/accounts.h": ("core/s3/rules",),
    "core/auth/access.h": ("core/s3/server",),
    "core/auth/auth_client.h": ("core/client",),
    # The interface that a host needs of a server, with its settings.
    "core/data/data.h": tuple(f"core/data/{folder}" for folder in DATA),
    "core/files/files.h": ("core/files/state",),
    "core/files/handover.h": ("core/files/state",),
    "core/files/files_internal.h": ("core/files/state", "core/files/cache", "core/files/commit"),
    "core/s3/s3.h": ("core/s3/server",),
    "core/meta/meta.h": ("core/meta/server",),
    # `dfs mount` lists the options of mount.dfs, and finds its mounts.
    "apps/mount/system/behind_flag.h": ("apps/cli",),
    "apps/mount/options.h": ("apps/cli",),
    "apps/mount/system/place.h": ("apps/cli", "apps/csi"),
}

# The protocol that the code of core/wire/previous.h serves. When the version is raised, that code has to go.
PREVIOUS_PROTOCOL = 9

# What knows earlier releases, and the only files of the product that may use it: a pattern, and those files.
EARLIER = (
    (r"dfs_peer_is_previous|dfs_previous_\w+",
     ("core/wire/previous.?", "core/data/member/hello.c", "core/meta/access/hello.c", "core/meta/persist/earlier.c",
      "core/meta/sessions/mounts.c", "core/meta/tree/item.c", "core/files/cache/session.c",
      "core/files/calls/defaults.c", "core/meta/server/reply.c", "core/meta/admit/finish.c", "core/client/small.c",
      "core/data/member/control.c")),
    (r"DFS_PROTOCOL_PREVIOUS", ("core/wire/previous.c", "core/wire/version.?", "core/data/member/control.c")),
    (r"DFS_FEATURE_(EXTENTS|SNAPSHOTS|FORMAT_\d|PACKS|STREAM|ERASURE)",
     ("core/wire/schema/*.h", "core/wire/previous.c", "core/meta/persist/earlier.c", "apps/cli/admin/cmd_features.c")),
    (r"meta/persist/earlier\.h",
     ("core/meta/meta.c", "core/meta/persist/[abe]*.[ch]", "core/meta/persist/replay.c", "core/meta/failover/upgrade.c",
      "core/meta/failover/servers.c", "core/meta/failover/standby.c", "core/meta/failover/stream.c")),
    (r"data/store/earlier\.h",
     ("core/data/store/earlier.c", "core/data/store/marker.c", "core/data/store/packs/load.c",
      "core/data/store/packs/scan.c")),
    (r"cli/snapshot/earlier\.h",
     tuple(f"apps/cli/snapshot/{name}.c" for name in ("earlier", "copies", "mirror", "store_local"))),
)

# Files of pure decisions: they may include only these headers and each other.
PURE_FILES = tuple(f"core/meta/{noun}.{suffix}" for noun in PURE for suffix in ("c", "h"))
PURE_MAY = ("core/base/*",) + tuple(f"core/meta/{noun}.h" for noun in PURE)

# Directories of request handlers, and the names that only admission (core/meta/admit) or the tree may use: a pattern,
# who uses it instead, and the handlers that are excepted.
HANDLERS = tuple(f"core/meta/{folder}/" for folder in META[META.index("admit") + 1:])
UPLOADS = ("content/expiry.c", "content/put_abort.c", "content/put_commit.c", "content/put_open.c")
NOT_IN_HANDLERS = (
    (r"META_RECORD_(FILE_2|PLACE_2|TRASHED)|meta_name_prefer", "core/meta/tree/inode.h", ()),
    (r"meta_(admit|finish|resolve|claims_hold|change_must_wait|paths_are_full|recall_for_\w+)",
     "the request's intent", ()),
    # These learn what they change from the server's state.
    (r"meta_admit_again", "the request's intent", ("content/put_commit.c", "sharing/lock.c", "admin/forget.c")),
    # An upload remembers its session, and a retry of SESSION_OPEN looks for the one that it began.
    (r"meta_session_find", "the request's intent", ("content/edit.c", "sharing/sessions.c")),
    # An upload's outcome is stored under its file ID. CREATE and SESSION_OPEN answer retries themselves.
    (r"META_RECORD_OUTCOME|meta_(outcomes_find|outcome_refused|change_outcome)", "struct meta_result",
     (*UPLOADS, "content/publish.c", "names/create.c", "sharing/sessions.c")),
)

# Files that may call each other in a circle: a parent and the files that it was divided into.
FAMILIES = (
    ("core/client/get.c", "core/client/get_block.c"),
    ("core/client/put.c", "core/client/put_block.c", "core/client/put_commit.c"),
    ("sim/workload/kernel.c", "sim/workload/kernel_cache.c", "sim/workload/kernel_data.c", "sim/workload/kernel_names.c"),
    ("core/data/blocks/write.c", "core/data/blocks/write_publish.c"),
)

# Headers of libraries and of the system that only some files may include.
ONLY = {
    "jwt.h": ("core/auth/jws_libjwt?.c",),
    "jansson.h": ("core/conf/*", "core/auth/token_jwt.c", "core/auth/json_line.h", "apps/*", "sim/*", "tests/*"),
    "expat.h": ("core/s3/format/xml.c",),
    "uv.h": ("net_real/*", "apps/*", "tests/*"),
    "microhttpd.h": ("apps/*",),
    "curl/curl.h": ("net_real/etcd/*", "apps/control/post.c"),
    "etcd.pb-c.h": ("net_real/etcd/*", "tests/unit/etcd/*"),
    "cmocka.h": ("tests/*",),
}

# Headers that core may not include, because it reaches the system only through core/env.
NOT_IN_CORE = (
    "sys/*", "netinet/*", "net/*", "arpa/*", "linux/*", "netdb.h", "poll.h", "unistd.h", "fcntl.h", "dirent.h",
    "pthread.h", "threads.h", "stdatomic.h", "semaphore.h", "signal.h", "time.h", "locale.h", "setjmp.h",
    "openssl/ssl.h", "openssl/bio.h", "openssl/rand.h",
)

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
SOURCE = re.compile(r"\.(c|h|def)$")
# Comments, string and character literals; what is left of a line may be a directive.
NOISE = re.compile(r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.S)
DIRECTIVE = re.compile(r"^[ \t]*#[ \t]*(\w+)[ \t]*(.*)$", re.M)


def sources(root):
    """Paths of the project's C files; git knows best, a plain walk serves for a tree without it."""
    listing = subprocess.run(
        ["git", "-C", root, "ls-files", "-z", "--cached", "--others", "--exclude-standard"], capture_output=True)
    if listing.returncode == 0:
        paths = [p for p in listing.stdout.decode().split("\0") if p]
    else:
        paths = []
        for folder, folders, files in os.walk(root):
            folders[:] = [f for f in folders if not f.startswith(".") and f not in ("build", "reports")]
            paths += [os.path.relpath(os.path.join(folder, f), root) for f in files]
    return sorted({p for p in paths if SOURCE.search(p) and os.path.exists(os.path.join(root, p))})


def layer_of(path):
    layers = [layer for layer in ARROWS if path.startswith(layer + "/")]
    return max(layers, key=len) if layers else None


def matches(path, patterns):
    return any(fnmatch.fnmatchcase(path, pattern) for pattern in patterns)


def directives(text):
    """(line number, name, rest) of each preprocessor directive, comments and continued lines taken out."""
    text = text.replace("\\\n", "  ")  # offsets stay, line numbers are counted in the original

    def blank(match):
        found = match.group()
        return re.sub(r"[^\n]", " ", found) if found[0] == "/" else found

    for match in DIRECTIVE.finditer(NOISE.sub(blank, text)):
        yield match.start(1), match.group(1), match.group(2).strip()


def is_guard(found, at):
    """Whether directive number `at` is the #ifndef NAME of an include guard: first of all, #define NAME next."""
    return at == 0 and len(found) > 2 and found[0][1] == "ifndef" and found[1][1] == "define" \
        and found[0][2] == found[1][2].split(" ")[0] and found[-1][1] == "endif"


def check_conditionals(found, complain):
    for at, (offset, name, rest) in enumerate(found):
        if name in ("if", "ifdef", "ifndef", "elif"):
            plain = rest.replace("(", " ").replace(")", " ").split()
            if not is_guard(found, at) and plain not in (["__cplusplus"], ["defined", "__cplusplus"]):
                complain(offset, f"#{name} {rest}: core has no conditional compilation (one archive for both worlds)")


def check_handler(path, text, complain):
    code = NOISE.sub(lambda match: " " * len(match.group()), text)
    for pattern, instead, excepted in NOT_IN_HANDLERS:
        if path.removeprefix("core/meta/") not in excepted:
            for match in re.finditer(rf"\b({pattern})\b", code):
                complain(match.start(), f"{match.group()} is not for handlers; use {instead}")


def check_include(path, header, quoted, root, complain):
    layer = layer_of(path)
    if not quoted:
        if header in ONLY and not matches(path, ONLY[header]):
            complain(f"<{header}> is for {', '.join(ONLY[header])} only")
        if path.startswith("core/") and matches(header, NOT_IN_CORE):
            complain(f"<{header}> is of the world; core reaches it through core/env")
        return

    if not os.path.isfile(os.path.join(root, header)):
        complain(f'"{header}" does not exist; includes are written from the root of the project')
        return
    target = layer_of(header)
    if target is None:
        complain(f'"{header}" is in no layer')
    elif path in PURE_FILES:
        if not matches(header, PURE_MAY):
            complain(f'"{header}": a pure decision file includes core/base and its own kind only')
    elif target != layer and not any(header.startswith(may + "/") for may in ARROWS[layer]) \
            and layer not in EXCEPTIONS.get(header, ()):
        complain(f'"{header}": no arrow leads from {layer} to {target}')


def check_earlier(path, text, complain):
    for pattern, users in EARLIER:
        for match in re.finditer(rf"\b({pattern})\b", text):
            if not matches(path, users):
                complain(match.start(), f"{match.group()}: only the files in EARLIER may know earlier releases")


def check_previous(root):
    path = pathlib.Path(root, "core/wire/version.h")
    found = re.search(r"#define DFS_PROTOCOL_MOST (\d+)", path.read_text("utf-8")) if path.exists() else None
    if found is None or int(found[1]) == PREVIOUS_PROTOCOL + 1:
        return []
    return [f"core/wire/version.h:1: protocol {PREVIOUS_PROTOCOL} is no longer the previous one; delete what serves it "
            f"in {', '.join(EARLIER[0][1])}, and raise PREVIOUS_PROTOCOL in ci/check_layers.py"]


def check_dirty_flags(root):
    """Each flag doubles the states of a dirty file. One in a struct that it embeds twice counts twice."""
    paths = glob.glob(os.path.join(root, "core/files/dirty/*.h"))
    text = re.sub(r"/\*.*?\*/", "", "".join(pathlib.Path(path).read_text("utf-8") for path in paths), flags=re.S)
    structs = dict(re.findall(r"^struct (\w+) \{(.*?)^\};", text, re.S | re.M))

    def flags(name):
        body = structs.get(name, "")
        own = sum(1 + names.count(",") for names in re.findall(r"^ +bool ([\w, ]+);", body, re.M))
        return own + len(re.findall(r": 1;", body)) + sum(map(flags, re.findall(r"struct (\w+) \w+;", body)))

    count = flags("files_dirty")
    complaint = f"core/files/dirty/dirty.h:1: a dirty file has {count} booleans, more than {DIRTY_FLAGS_MAX}"
    return [complaint] if count > DIRTY_FLAGS_MAX else []


def check(root):
    """List of complaints, one a line: FILE:LINE: WHAT."""
    complaints = check_dirty_flags(root) + check_previous(root)
    for path in sources(root):
        layer = layer_of(path)
        if layer is None:
            complaints.append(f"{path}:1: is in no layer; the layers are {', '.join(ARROWS)}")
            continue
        with open(os.path.join(root, path), encoding="utf-8", errors="replace") as file:
            text = file.read()
        found = list(directives(text))

        def complain(offset, what):
            complaints.append(f"{path}:{text.count(chr(10), 0, offset) + 1}: {what}")

        if path.startswith("core/"):
            check_conditionals(found, complain)
        if path.startswith(("core/", "apps/")):
            check_earlier(path, text, complain)
        if path.startswith(HANDLERS):
            check_handler(path, text, complain)
        for offset, name, rest in found:
            if name != "include":
                continue
            header = re.match(r'"([^"]*)"|<([^>]*)>', rest)
            if header is None:
                complain(offset, f"#include {rest}: name the file")
            else:
                check_include(path, header.group(1) or header.group(2), rest[0] == '"', root,
                              lambda what, offset=offset: complain(offset, what))
    return complaints


def calls_of(build):
    """Source file -> the files of core whose functions it calls, read from the symbols of the object files."""
    objects = [os.path.join(folder, file) for folder, _, files in os.walk(os.path.join(build, "core")) for file in files
               if file.endswith(".c.o")]
    if not objects:
        sys.exit(f"check_layers: no objects of core in {build}: build it first")
    listing = subprocess.run(["nm", "-A", "--", *objects], capture_output=True, text=True, check=True).stdout
    home, wanted = {}, {}
    for line in listing.splitlines():
        place, symbol = line.split(":", 1)
        path = "core/" + place.split(".dir/", 1)[1][:-len(".o")]
        if not os.path.exists(os.path.join(ROOT, path)):
            continue  # left over from a build before the file was moved
        kind, name = symbol.split()[-2:]
        wanted.setdefault(path, set())
        if kind == "U":
            wanted[path].add(name)
        elif kind in "TDRB":
            home[name] = path
    return {path: {home[name] for name in names if name in home} - {path} for path, names in wanted.items()}


def circles(calls):
    """Sets of files that reach each other (Tarjan's strongly connected components of more than one file)."""
    number, lowest, stack, found = {}, {}, [], []

    def visit(path):
        number[path] = lowest[path] = len(number)
        stack.append(path)
        for called in sorted(calls.get(path, ())):
            if called not in number:
                visit(called)
                lowest[path] = min(lowest[path], lowest[called])
            elif called in stack:
                lowest[path] = min(lowest[path], number[called])
        if lowest[path] == number[path]:
            at = stack.index(path)
            if len(stack) - at > 1:
                found.append(sorted(stack[at:]))
            del stack[at:]

    for path in sorted(calls):
        if path not in number:
            visit(path)
    return found


def check_calls(calls):
    """Returns a complaint for each circle whose files are not in FAMILIES."""
    return [f"{len(circle)} files call each other in a circle: {' '.join(circle)}" for circle in circles(calls)
            if not any(set(circle) <= set(family) for family in FAMILIES)]


PLANTED = {  # file, text, and the words that have to be in the complaint (None: has to pass)
    "base reaches up": ("core/base/a.c", '#include "core/env/env.h"\n', "no arrow"),
    "role to role": ("core/data/a.c", '#include "core/meta/nodes/keyring.h"\n', "no arrow"),
    "part reaches up": ("core/data/store/a.c", '#include "core/data/net/peer.h"\n', "no arrow"),
    "part uses a lower one": ("core/data/blocks/a.c", '#include "core/data/net/peer.h"\n', None),
    "token exception": ("core/data/member/a.c", '#include "core/auth/token.h"\n', None),
    "token in wire": ("core/wire/a.c", '#include "core/auth/token.h"\n', "no arrow"),
    "auth_client in meta": ("core/meta/a.c", '#include "core/auth/auth_client.h"\n', "no arrow"),
    "auth_client in client": ("core/client/a.c", '#include "core/auth/auth_client.h"\n', None),
    "pure file and env": ("core/meta/copies/repair.c", '#include "core/env/env.h"\n', "pure decision"),
    "meta reaches up": ("core/meta/state/a.c", '#include "core/meta/nodes/keyring.h"\n', "no arrow"),
    "meta reaches down": ("core/meta/copies/a.c", '#include "core/meta/nodes/keyring.h"\n', None),
    "pure file and its kind": ("core/meta/copies/repair.c", '#include "core/meta/nodes/keyring.h"\n', None),
    "stage in a handler": ("core/meta/names/a.c", "int x = meta_recall_for_read();\n", "not for handlers"),
    "record in a handler": ("core/meta/content/put_commit.c", "int x = META_RECORD_TRASHED;\n", "not for handlers"),
    "record in the tree": ("core/meta/tree/a.c", "int x = META_RECORD_TRASHED;\n", None),
    "excepted stage": ("core/meta/content/put_commit.c", "int x = meta_admit_again();\n", None),
    "stage in a comment": ("core/meta/names/a.c", "/* meta_admit */\n", None),
    "conf in a role": ("core/client/a.c", '#include "core/conf/conf.h"\n', "no arrow"),
    "conf in apps": ("apps/a.c", '#include "core/conf/conf.h"\n', None),
    "program in another program": ("apps/control/a.c", '#include "apps/cli/cli.h"\n', "no arrow"),
    "program in common": ("apps/common/a.c", '#include "apps/cli/cli.h"\n', "no arrow"),
    "common in a program": ("apps/control/a.c", '#include "apps/common/log.h"\n', None),
    "net_sim in net_real": ("net_real/a.c", '#include "net_sim/world.h"\n', "no arrow"),
    "role in net_real": ("net_real/a.c", '#include "core/meta/nodes/keyring.h"\n', "no arrow"),
    "net_sim in apps": ("apps/a.c", '#include "net_sim/world.h"\n', "no arrow"),
    "net_real in sim": ("sim/a.c", '#include "net_real/loop.h"\n', "no arrow"),
    "apps in sim": ("sim/checkers/a.c", '#include "apps/app.h"\n', "no arrow"),
    "sim reaches up": ("sim/checkers/a.c", '#include "sim/run/run.h"\n', "no arrow"),
    "sim reaches down": ("sim/report/a.c", '#include "sim/run/run.h"\n', None),
    "sim uses a directory without a level": ("sim/run/a.c", '#include "sim/other/other.h"\n', "no arrow"),
    "core in sim": ("sim/checkers/a.c", '#include "core/meta/nodes/keyring.h"\n', None),
    "relative include": ("core/meta/a.c", '#include "keyring.h"\n', "does not exist"),
    "jwt elsewhere": ("core/auth/a.c", "#include <jwt.h>\n", "jws_libjwt?.c only"),
    "jwt at home": ("core/auth/jws_libjwt1.c", "#include <jwt.h>\n", None),
    "jansson in a role": ("core/meta/a.c", "#include <jansson.h>\n", "only"),
    "sockets in core": ("core/base/a.c", "#include <sys/socket.h>\n", "of the world"),
    "conditional in core": ("core/base/a.c", "int x;\n#ifdef FAST\n#endif\n", "conditional compilation"),
    "conditional on a continued line": ("core/base/a.c", "int x;\n#if defined \\\n  (FAST)\n#endif\n", "conditional"),
    "guard": ("core/base/a.h", "#ifndef A_H\n#define A_H\n#include <stdint.h>\n#endif\n", None),
    "second guard": ("core/base/a.h", "#ifndef A_H\n#define A_H\n#ifndef B\n#define B\n#endif\n#endif\n", "conditional"),
    "__cplusplus": ("core/base/a.h", '#ifdef __cplusplus\nextern "C" {\n#endif\n', None),
    "conditional outside": ("net_real/a.c", "#ifdef __linux__\n#endif\n", None),
    "include in a comment": ("core/base/a.c", '/*\n#include "apps/app.h"\n*/\n// #include <jwt.h>\n', None),
    "comment in a string": ("core/base/a.c", 'const char *a = "/*";\n#include <jwt.h>\nconst char *b = "*/";\n', "only"),
    "previous release": ("core/meta/a.c", "int x = dfs_peer_is_previous(9);\n", "may know earlier releases"),
    "feature that is always on": ("core/meta/a.c", "int x = DFS_FEATURE_PACKS;\n", "may know earlier releases"),
    "raised protocol": ("core/wire/version.h", f"#define DFS_PROTOCOL_MOST {PREVIOUS_PROTOCOL + 2}\n", "no longer"),
    "many flags": ("core/files/dirty/a.h", "struct files_dirty {\n" + "    bool a;\n" * 16 + "};\n", "16 booleans"),
    "no layer": ("tools/a.c", "int x;\n", "in no layer"),
}

HEADERS = ("core/base/status.h", "core/env/env.h", "core/auth/token.h", "core/auth/auth_client.h",
           "core/data/net/peer.h", "core/meta/nodes/keyring.h", "core/conf/conf.h", "net_sim/world.h", "net_real/loop.h", "apps/app.h",
           "apps/cli/cli.h", "apps/common/log.h", "sim/run/run.h", "sim/other/other.h")


def self_test():
    wrong = 0
    for name, (path, text, expected) in PLANTED.items():
        with tempfile.TemporaryDirectory() as root:
            for file, content in [(header, "") for header in HEADERS] + [(path, text)]:
                os.makedirs(os.path.join(root, os.path.dirname(file)), exist_ok=True)
                with open(os.path.join(root, file), "w", encoding="utf-8") as out:
                    out.write(content)
            complaints = check(root)
        right = not complaints if expected is None else len(complaints) == 1 and expected in complaints[0]
        if not right:
            wrong += 1
            print(f"self-test: {name}: expected {expected or 'no complaint'}, got {complaints}")
    family = FAMILIES[0]
    for name, calls, expected in (("a chain", {"a": {"b", "c"}, "b": {"c"}}, 0), ("a circle", {"a": {"b"}, "b": {"c"}, "c": {"a"}}, 1),
                                  ("two circles", {"a": {"b"}, "b": {"a", "c"}, "c": {"d"}, "d": {"c"}}, 2),
                                  ("a family", {family[0]: {family[1]}, family[1]: {family[0]}}, 0),
                                  ("a family and a stranger", {family[0]: {family[1]}, family[1]: {"a"}, "a": {family[0]}}, 1)):
        if len(check_calls(calls)) != expected:
            wrong += 1
            print(f"self-test: {name}: expected {expected} circles, got {check_calls(calls)}")
    print(f"check_layers self-test: {wrong} of {len(PLANTED) + 5} judged wrongly")
    return 1 if wrong else 0


def main():
    options = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    options.add_argument("--root", default=ROOT)
    options.add_argument("--calls", metavar="BUILD_DIR")
    options.add_argument("--self-test", action="store_true")
    given = options.parse_args()
    if given.self_test:
        return self_test()
    complaints = check_calls(calls_of(given.calls)) if given.calls else check(given.root)
    for complaint in complaints:
        print(complaint)
    return 1 if complaints else 0


if __name__ == "__main__":
    sys.exit(main())
