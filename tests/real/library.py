#!/usr/bin/env python3
"""libdfs as other programs use it: installed, found by pkg-config and CMake, linked both ways, against a cluster that is lost at the end."""

import json
import os
import re
import shutil
import subprocess
import sys

import harness
from harness import Cluster, expect, run
from releases import current_version

COVERS = ["apps/lib/*", "tests/real/library/*"]
TIER = "quick"

BUILD = os.path.dirname(harness.BIN)
HERE = os.path.dirname(os.path.abspath(__file__))
EXAMPLES = os.path.join(HERE, "..", "..", "apps", "lib", "examples")
CALLS = os.path.join(HERE, "library", "calls.c")
THREADS = 16

CMAKE = """cmake_minimum_required(VERSION 3.25)
project(user LANGUAGES C)
find_package(dfs 0.1 REQUIRED)
add_executable(user user.c)
target_link_libraries(user dfs::dfs)
"""

PRINT_VERSIONS = r"""#include <dfs.h>
#include <stdio.h>
#if DFS_VERSION_NUMBER < 4000
#error "the preprocessor cannot compare versions"
#endif
int main(void)
{
    printf("%d.%d.%d %s %s\n", DFS_VERSION_MAJOR, DFS_VERSION_MINOR, DFS_VERSION_PATCH, DFS_VERSION_STRING,
           dfs_library_version());
    return dfs_library_version_number() != DFS_VERSION_NUMBER;
}
"""


def good(*command, **options):
    code, out, err = run(*command, **options)
    expect(code == 0, f"{' '.join(str(word) for word in command)}: exit {code}: {err.decode()}{out.decode()}")
    return out.decode()


def test_everything():
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        prefix = cluster.file("prefix")
        for component in ("libdfs0", "libdfs-dev"):
            good("cmake", "--install", BUILD, "--prefix", prefix, "--component", component)
        environment = {"PKG_CONFIG_PATH": os.path.join(prefix, "lib", "pkgconfig"), "LD_LIBRARY_PATH": os.path.join(prefix, "lib"),
                       "DFS_PROFILE": cluster.path("profile.json")}
        os.environ.update(environment)
        functions(cluster, prefix)
        versions(cluster, prefix)
        examples(cluster)
        kept_login(cluster)
        cmake_package(cluster, prefix)
        threads(cluster)
        lost(cluster)


def compile_with(cluster, source, name, static=False):
    """Builds a program as the user of an installed library does. Its path."""
    flags = good("pkg-config", *(["--static"] if static else []), "--cflags", "--libs", "dfs").split()
    if static:
        flags = ["-l:libdfs.a" if flag == "-ldfs" else flag for flag in flags]
    flags += os.environ.get("LDFLAGS", "").split()
    target = cluster.file(name)
    good("cc", "-g", "-Wall", "-Wextra", "-Werror", "-I", cluster.top, source, "-o", target, "-pthread", *flags)
    return target


def write_names(cluster, header):
    """Writes names.h for calls.c, with the statuses of the header. Its text without comments."""
    with open(header, encoding="utf-8") as file:
        code = re.sub(r"/\*.*?\*/", "", file.read(), flags=re.DOTALL)
    statuses = re.search(r"enum dfs_status \{(.*?)\}", code, re.DOTALL)
    with open(cluster.file("names.h"), "w", encoding="utf-8") as file:
        file.writelines(f"NAME({name})\n" for name in re.findall(r"DFS_(\w+)", statuses[1]))
    return code


def functions(cluster, prefix):
    """The library exports what dfs.h declares, and nothing else. The header is good in old C and in C++."""
    header = os.path.join(prefix, "include", "dfs.h")
    code = write_names(cluster, header)
    strict = ("-Wall", "-Wextra", "-Werror", "-pedantic", "-fsyntax-only")
    good("cc", "-std=c99", *strict, "-x", "c", header)
    if cxx := shutil.which("g++") or shutil.which("clang++-22"):
        good(cxx, "-std=c++11", *strict, "-x", "c++", header)
    else:
        print("skipped: dfs.h as C++, because neither g++ nor clang++-22 is installed")
    declared = set(re.findall(r"^(?!typedef)\w[\w *]*?\b(dfs_\w+)\(", code, re.MULTILINE))
    expect(len(declared) > 30, f"found only {declared} in dfs.h")
    for kind, file in ((["-D"], "libdfs.so"), (["-g"], "libdfs.a")):
        listed = good("nm", *kind, "--defined-only", os.path.join(prefix, "lib", file))
        exported = {line.split()[2].split("@")[0] for line in listed.splitlines() if re.match(r"[0-9a-f]+ [^A] ", line)}
        expect(exported == declared, f"{file} and dfs.h differ in {exported ^ declared}")


def versions(cluster, prefix):
    """The header, the library and its file name have the project's version. The soname never changes."""
    version, library = current_version(), os.path.join(prefix, "lib", "libdfs.so.0")
    with open(cluster.file("versions.c"), "w", encoding="utf-8") as file:
        file.write(PRINT_VERSIONS)
    found = good(compile_with(cluster, cluster.file("versions.c"), "versions")).split()
    found += good("pkg-config", "--modversion", "dfs").split()
    expect(found == [version] * 4, f"the versions are {found}")
    expect(os.readlink(library) == f"libdfs.so.{version}", f"the library is {os.readlink(library)}")
    expect("[libdfs.so.0]" in good("readelf", "--dynamic", library), "the soname has changed")


def examples(cluster):
    source = cluster.random_file("source", 300_000)
    for static in (False, True):
        store = compile_with(cluster, os.path.join(EXAMPLES, "store.c"), f"store{static:d}", static=static)
        good(store, source, "a/stored", cluster.file("copy"))
        expect(harness.digest(source) == harness.digest(cluster.file("copy")), "the file came back different")
    log = compile_with(cluster, os.path.join(EXAMPLES, "log.c"), "log")
    for text in ("one\n", "one\ntwo\n"):
        expect(good(log, "a/log", text.split()[-1]) == text, "a line was not added")
    expect(cluster.good("get", "a/log", "-") == b"one\ntwo\n", "the log is not stored")
    loop = compile_with(cluster, os.path.join(EXAMPLES, "loop.c"), "loop")
    good(loop, "many", source, store, loop)
    expect(len(cluster.json("ls", "many/")) == 3, "the loop did not store three files")
    code, _, err = run(loop, "many", source, cluster.file("none"))
    expect(code == 1 and err.startswith(b"NOT_FOUND: "), f"a missing file: exit {code}, {err}")


def kept_login(cluster):
    """The profile of `dfs login`, long after its token has ended."""
    profile = cluster.file("login.json")
    with open(cluster.path("profile.json"), encoding="utf-8") as file:
        known = json.load(file)
    cluster.good("login", "admin", "--password-file", cluster.path("admin.password"), "--auth", known["auth"], "--metadata", known["metadata"],
                 "--ca", cluster.path("ca.pem"), "--profile", profile)
    with open(profile, encoding="utf-8") as file:
        keys = json.load(file)
    expect(keys["login"] != "" and "password_file" not in keys, f"the profile has {keys.keys()}")
    login = login_after(cluster, profile, {**keys, "token": "", "token_expires_s": 1})
    expect(login == keys["login"], "the login was replaced on its first day")
    login = login_after(cluster, profile, {**keys, "login": "1.2.old"})
    expect(int(login.split(".")[0]) > 1, f"a login of long ago was not replaced: {login}")


def login_after(cluster, profile, keys):
    """The login that the profile has after a program has run with these keys."""
    with open(profile, "w", encoding="utf-8") as file:
        json.dump(keys, file)
    good(cluster.file("store0"), cluster.file("source"), "a/kept", cluster.file("copy"), env={"DFS_PROFILE": profile})
    with open(profile, encoding="utf-8") as file:
        return json.load(file)["login"]


def cmake_package(cluster, prefix):
    folder = cluster.file("user")
    os.mkdir(folder)
    shutil.copy(os.path.join(EXAMPLES, "store.c"), os.path.join(folder, "user.c"))
    with open(os.path.join(folder, "CMakeLists.txt"), "w", encoding="utf-8") as file:
        file.write(CMAKE)
    good("cmake", "-G", "Ninja", "-S", folder, "-B", folder, f"-DCMAKE_PREFIX_PATH={prefix}")
    good("cmake", "--build", folder)
    good(os.path.join(folder, "user"), cluster.file("source"), "a/cmake", cluster.file("copy"))


def threads(cluster):
    good(compile_with(cluster, CALLS, "calls0"), "all", THREADS)
    good(compile_with(cluster, CALLS, "calls1", static=True), "loop")


def lost(cluster):
    """Metadata is killed in the middle. Every call ends, each with a status."""
    with subprocess.Popen([cluster.file("calls0"), "lost"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            expect(process.stdout.readline() == "ready\n", "the program did not begin")
            cluster.kill("meta")
            out, _ = process.communicate("\n", timeout=harness.PATIENCE_S)
        finally:
            process.kill()
    expect(process.returncode == 0 and re.fullmatch(r"((UNREACHABLE|TIMEOUT|UNAVAILABLE)\n){4}", out), f"exit {process.returncode}: {out}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
