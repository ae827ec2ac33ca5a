"""The Debian packages, unpacked but not installed: the programs are hardened, and the units say what they must."""

import glob
import os
import pathlib
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "real"))
import harness  # noqa: E402
from harness import expect  # noqa: E402
from releases import current_version  # noqa: E402

SCRATCH = tempfile.TemporaryDirectory()
TOP = pathlib.Path(SCRATCH.name)
UNITS = TOP / "root/usr/lib/systemd/system"


def output(*command: object, **environment: str) -> str:
    return subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True, check=True,
                          env={**os.environ, "LC_ALL": "C", **environment}).stdout


def settings(unit: str, key: str) -> list[str]:
    return " ".join(re.findall(rf"^{key}=(.*)", (UNITS / unit).read_text(), re.M)).split()


def test_programs_are_hardened() -> None:
    programs = [*TOP.glob("root/usr/*bin/*"), *TOP.glob("root/usr/**/libdfs.so.0")]
    expect(len(programs) >= 6, f"the packages have only {programs}")
    for program in programs:
        facts = output("readelf", "--wide", "--file-header", "--program-headers", "--dynamic", "--dyn-syms", program)
        for mark in ("__stack_chk_fail", "printf_chk", "BIND_NOW", "GNU_RELRO", r"Type: +DYN", r"GNU_STACK .* RW "):
            expect(re.search(mark, facts), f"{program.name} lacks {mark}")


def test_packages_have_the_version() -> None:
    versions = {path.name: output("dpkg-deb", "--field", path, "Version").strip() for path in TOP.glob("*.deb")}
    expect(set(versions.values()) == {current_version()}, f"the packages are {versions}")


def test_the_server_package_brings_kill() -> None:
    depends = output("dpkg-deb", "--field", *TOP.glob("dfs-server_*.deb"), "Depends")
    expect("kill" in settings("dfs-meta.service", "ExecReload") and "procps" in depends, f"Depends: {depends}")


def test_only_exec_needs_fuse() -> None:
    depends = output("dpkg-deb", "--field", *TOP.glob("dfs-sim-exec_*.deb"), "Depends")
    expect("dfs-sim (=" in depends, f"Depends: {depends}")
    expect("libfuse" not in output("readelf", "--dynamic", TOP / "root/usr/bin/dfs-sim"), "dfs-sim links libfuse")
    expect(os.access(TOP / "root/usr/share/doc/dfs-sim-exec/examples/results.sh", os.X_OK), "the examples cannot run")
    _, _, err = harness.run(TOP / "root/usr/bin/dfs-sim", "replay", __file__)
    expect(b"not a recording" in err, f"dfs-sim does not start dfs-sim-exec: {err!r}")


def test_the_gateway_package() -> None:
    """Its unit is as confined as a server's, but has a user who cannot read the cluster's keys."""
    unit = "dfs-s3.service"
    package = next(TOP.glob("dfs-s3_*.deb"))
    contents = output("dpkg-deb", "--contents", package)
    for name in ("bin/dfs-s3", "man8/dfs-s3.8.gz", f"system/{unit}", "sysusers.d/dfs-s3.conf", "examples/s3.json"):
        expect(f"/{name}\n" in contents, f"the package lacks {name}")
    server = (UNITS / "dfs-meta.service").read_text().split("# Deny everything")[1].splitlines()[1:]
    missing = set(server) - set((UNITS / unit).read_text().splitlines())
    expect(missing == {"ReadWritePaths=/etc/dfs /var/lib/dfs"}, f"{unit} lacks {missing}")
    user = settings(unit, "User")[0]
    expect(user != "dfs" and f"add_user {user} " in output("dpkg-deb", "--info", package, "postinst"), f"User={user}")
    expect(int(settings(unit, "TimeoutStopSec")[0]) > 30, "systemd kills the gateway while requests finish")
    examples = TOP / "root/usr/share/doc/dfs-s3/examples"
    _, _, err = harness.run(TOP / "root/usr/bin/dfs-s3", "--check-config", examples / "s3.json")
    expect(b'key "tls_certificate": /var/lib/dfs-s3/' in err, f"the example lacks more than a certificate: {err!r}")


def test_data_servers_cannot_see_the_secrets_of_their_host() -> None:
    """Every file that dfs cluster init creates is hidden, except certificates."""
    TOP.chmod(0o755)  # as root, the command becomes the user dfs if there is one
    output(harness.program("dfs"), "cluster", "init", "--address", "127.0.0.1", "--config-dir", TOP / "etc",
           "--data-dir", TOP / "var")
    hidden = settings("dfs-data@.service", "InaccessiblePaths")
    made = [f"-/etc/dfs/{path.name}" for path in TOP.glob("etc/*") if path.suffix != ".pem"]
    made += [f"-/var/lib/dfs/{path.name}" for path in TOP.glob("var/*")]
    expect("-/etc/dfs/ca.key" in made and set(made) <= set(hidden), f"not hidden: {set(made) - set(hidden)}")


def test_manual_pages_and_completions() -> None:
    share = TOP / "root/usr/share"
    for page, part in (("man1/dfs.1", ".SS dfs node drain\n"), ("man1/dfs-sim.1", ".SS dfs-sim dissector\n"),
                       ("man8/dfs-meta.8", ".TP\n\\fBjournal_room: ")):
        text = output("zcat", share / f"man/{page}.gz")
        expect(all(word in text for word in (part, ".SH FILES", ".SH EXAMPLES")), f"{page} is incomplete")
    words = output("env", f"PATH={TOP}/root/usr/bin:{os.environ['PATH']}", "bash",
                   share / "bash-completion/completions/dfs", "dfs", "local", "d")
    expect(words.split() == ["down"], f"what zsh and fish would offer: {words}")


def test_the_manual_is_installed() -> None:
    source = pathlib.Path(__file__).resolve().parent.parent
    for path in (source / "SECURITY.md", source / "CHANGELOG.md", *source.glob("docs/**/*.*")):
        installed = TOP / "root/usr/share/doc/dfs" / path.relative_to(source)
        expect(installed.is_file(), f"{path.relative_to(source)} is not installed")
    for unit in UNITS.iterdir():
        pages = [link.removeprefix("file:/") for link in settings(unit.name, "Documentation") if "file:" in link]
        expect(pages and all((TOP / "root" / page).is_file() for page in pages), f"{unit.name} refers to {pages}")


def test_the_mount_unit() -> None:
    unit = "dfs-mount@.service"
    if not (UNITS / unit).exists():
        raise harness.Skipped("mount.dfs was not built")
    expect("remote-fs.target" in settings(unit, "Before"), "services that need remote files do not wait for the mount")
    expect(not settings(unit, "EnvironmentFile") and "--env-file" in settings(unit, "ExecStart"),
           "root's mount reads a file without checking its owner")
    expect("--bg" in settings(unit, "ExecStart") and settings(unit, "RestartKillSignal") == ["SIGHUP"],
           "programs can reach the local directory at boot or during a restart")
    expect("--replace" in settings(unit, "ExecReload"), "a reload does not replace the mount")
    expect(all((UNITS / name.replace("%i", "")).exists() for name in settings(unit, "Wants")), "a unit is missing")


if __name__ == "__main__":
    output("cpack", "--config", os.path.join(os.path.dirname(harness.BIN), "CPackConfig.cmake"), "-B", TOP,
           "-D", "CPACK_DEBIAN_PACKAGE_SHLIBDEPS=OFF")  # which takes half a minute
    for package in glob.glob(f"{TOP}/*.deb"):
        output("dpkg-deb", "--extract", package, TOP / "root")
    sys.exit(harness.main(sys.modules[__name__]))
