"""Programs that need hard links, FIFOs, sockets, holes or extended attributes."""

from __future__ import annotations

import errno
import os
import pathlib
import stat

from checks import scratch
from support import expect_same, good, harness, make_tree, needs

expect = harness.expect

SPARSE_BYTES = 8 << 20


def has_xattrs(directory: pathlib.Path) -> bool:
    try:
        os.getxattr(directory, "user.probe")
    except OSError as error:
        return error.errno == errno.ENODATA
    return True


def make_unusual_tree(top: pathlib.Path, with_xattrs: bool) -> None:
    make_tree(top)
    os.mkfifo(top / "fifo")
    for name in ("page", "empty", "nowhere"):
        os.link(top / name, top / "deep" / f"also {name}", follow_symlinks=False)
    for name, time_ns in (("tab\t", 0), ("newline\n", -10 ** 9), ("latin\udce9", -10 ** 18)):
        (top / name).write_bytes(os.fsencode(name))
        os.utime(top / name, ns=(time_ns, time_ns))
    (top / "odd target").symlink_to("latin\udce9")
    with open(top / "sparse", "wb") as file:
        file.truncate(SPARSE_BYTES)
        os.pwrite(file.fileno(), b"middle", SPARSE_BYTES // 2)
    if with_xattrs:
        for name in ("sparse", "deep"):
            os.setxattr(top / name, "user.bytes", bytes(range(256)))


def check_unusual_tree(directory: pathlib.Path) -> None:
    """Each program copies it to the mount and back."""
    copiers = {"cp": 'cp -a "$0/." "$1"',
               "tar": 'tar --format=posix --xattrs -cSC "$0" . | tar --xattrs -xpC "$1"',
               "rsync": 'rsync -aHS$2 --modify-window=-1 "$0/" "$1"'}
    with scratch() as local:
        with_xattrs = has_xattrs(local) and has_xattrs(directory)
        make_unusual_tree(local / "tree", with_xattrs)
        for name, command in copiers.items():
            needs(name)
            for source, copy in ((local / "tree", directory / name), (directory / name, local / name)):
                copy.mkdir()
                good("bash", "-o", "pipefail", "-c", command, source, copy, "X" if with_xattrs else "")
                expect_same(local / "tree", copy, f"{name} to {copy}")
                expect((copy / "page").samefile(copy / "deep/also page"), f"{copy}: a hard link was broken")
                expect((copy / "sparse").stat().st_blocks * 512 <= SPARSE_BYTES / 4, f"{copy}: holes were filled")
                for path in (copy / "sparse", copy / "deep") if with_xattrs else ():
                    expect(os.getxattr(path, "user.bytes") == bytes(range(256)), f"{path}: wrong attribute")


def check_dpkg_deb(directory: pathlib.Path) -> None:
    needs("dpkg-deb")
    source, unpacked = directory / "source", directory / "unpacked"
    (source / "DEBIAN").mkdir(parents=True)
    (source / "DEBIAN").chmod(0o755)
    (source / "DEBIAN/control").write_text(
        "Package: test\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: test\n")
    (source / "one").write_text("content")
    os.link(source / "one", source / "two")
    good("dpkg-deb", "--build", source, directory / "test.deb")
    good("dpkg-deb", "--extract", directory / "test.deb", unpacked)
    expect((unpacked / "one").samefile(unpacked / "two"), "the package lost a hard link")
    expect((unpacked / "two").read_text() == "content", "the package has wrong content")


def check_git_clone_local(directory: pathlib.Path) -> None:
    needs("git")
    script = """git init -q origin; echo content > origin/file; git -C origin add file
                git -C origin -c user.name=test -c user.email=test@example.com commit -qm first
                git clone -q --local origin clone; find clone/.git/objects -type f -links 2
                rm -rf origin; git -C clone fsck --strict"""
    linked = good("env", "-C", directory, "sh", "-ec", script,
                  env={"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_SYSTEM": os.devnull})
    expect(len(linked.split()) == 3, f"the clone shares these objects instead of three: {linked}")


def check_ssh_keygen(directory: pathlib.Path) -> None:
    """It keeps the old file as a hard link."""
    needs("ssh-keygen")
    good("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", directory / "key")
    one, two = (f"{host} {(directory / 'key.pub').read_text()}" for host in ("one", "two"))
    (directory / "hosts").write_text(one + two)
    good("ssh-keygen", "-R", "one", "-f", directory / "hosts")
    expect((directory / "hosts").read_text() == two, "the host was not removed")
    expect((directory / "hosts.old").read_text() == one + two, "the backup differs")


def check_gpg(directory: pathlib.Path) -> None:
    """It locks with hard links, and its agent listens in the home directory unless /run/user has a place for it."""
    needs("gpg", "gpg-agent", "gpgconf")
    directory.chmod(0o700)
    (directory / "text").write_text("content")
    gpg = ("gpg", "--homedir", directory, "--batch", "--disable-dirmngr", "--passphrase", "")
    socket = good("gpgconf", "--homedir", directory, "--list-dirs", "agent-socket").strip()
    try:
        good(*gpg, "--quick-generate-key", "test@example.com", "ed25519")
        expect(stat.S_ISSOCK(os.stat(socket).st_mode), f"{socket} is not a socket")
        good(*gpg, "--sign", directory / "text")
        expect(good(*gpg, "--decrypt", directory / "text.gpg") == "content", "the signed text differs")
    finally:
        good("gpgconf", "--homedir", directory, "--kill", "gpg-agent")
    harness.wait_until(lambda: not any(directory.glob("S.*")), 1, "the agent removes its sockets")
