#!/usr/bin/env python3
"""Runs tests of the mount on Debian's kernel, under qemu's software emulation.

The guest has no network. It sees this machine's files read-only, so it runs the same programs and scripts.
`ci/setup soak` unpacks the kernel and BusyBox into build/tools. The last lines name the kernel and what has failed.
"""

from __future__ import annotations

import argparse
import glob
import os
import platform
import shlex
import shutil
import subprocess
import sys
import tempfile

import harness

ROOT = os.path.abspath(os.path.join(__file__, "..", "..", ".."))
TOOLS = os.path.join(ROOT, "build", "tools")
QEMU = "qemu-system-x86_64"
HANG_S = 3 * 3600

# The quick tests of the mount, and those whose outcome depends on the kernel.
TESTS = ("mount_kernel.py", "mount_outages.py test_submount_stays", "mount.py test_two_hosts test_ends",
         "mount_durability.py", "mount_locks.py test_locks", "mount_sharing.py test_appends",
         "mount_boot.py test_before_the_cluster test_without_acls test_crashes",
         "mount_replace.py test_programs_continue")

# In the order of their dependencies. Those that are built in have no file.
MODULES = ("virtio_ring", "virtio", "virtio_pci_legacy_dev", "virtio_pci_modern_dev", "virtio_pci", "netfs", "fscache",
           "9pnet", "9pnet_virtio", "9p", "fuse")

INIT = """#!/busybox sh
for module in /modules/*; do /busybox insmod "$module"; done
/busybox mount -t 9p -o ro,trans=virtio,version=9p2000.L,cache=loose,msize=512000 host /host
/busybox mount -t proc none /host/proc
/busybox mount -t sysfs none /host/sys
/busybox mount -t devtmpfs none /host/dev
/busybox ln -s /proc/self/fd /host/dev/fd
/busybox mkdir /host/dev/shm
/busybox mount -t tmpfs none /host/dev/shm
/busybox mount -t tmpfs none /host/run
/busybox mount -t tmpfs none /host/var/cache
/busybox cp /busybox /tests /host/run
/busybox ip link set lo up
exec /busybox switch_root /host /bin/sh /run/tests
"""


def find(pattern: str) -> str | None:
    return max(glob.glob(os.path.join(TOOLS, pattern), recursive=True), default=None)


def guest_script(tests: list[str]) -> str:
    """The checkout may be below /tmp, so temporary files go elsewhere."""
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/dev/shm", "TMPDIR": "/dev/shm",
                   "DFS_BIN": harness.BIN, "PYTHONDONTWRITEBYTECODE": "1"}
    lines = [f"export {name}={shlex.quote(value)}" for name, value in environment.items()]
    lines += [f"cd {shlex.quote(ROOT)}", "failed="]
    lines += [f"echo '== {test}'; {shlex.quote(sys.executable)} tests/real/{test} || failed=\"$failed {test}\""
              for test in tests]
    lines += ['echo "Linux $(uname -r): ${failed:+failed:}${failed:-all passed}"', "/run/busybox poweroff -f"]
    return "\n".join(lines) + "\n"


def make_initrd(top: str, busybox: str, release: str, tests: list[str]) -> str:
    tree = os.path.join(top, "tree")
    for directory in "host", "modules":
        os.makedirs(os.path.join(tree, directory))
    shutil.copy(busybox, tree)
    for number, name in enumerate(MODULES):
        module = find(f"*/**/{release}/kernel/**/{name}.ko*")
        if module:
            shutil.copy(module, os.path.join(tree, "modules", f"{number:02}-{os.path.basename(module)}"))
    for name, text in ("init", INIT), ("tests", guest_script(tests)):
        with open(os.path.join(tree, name), "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(file.name, 0o755)
    subprocess.run("find . | ./busybox cpio -o -H newc >../initrd", shell=True, cwd=tree, check=True)
    return os.path.join(top, "initrd")


def boot(kernel: str, initrd: str) -> str:
    """Copies the console to standard output, and returns it."""
    command = ["timeout", "--foreground", str(HANG_S), QEMU, "-accel", "tcg", "-cpu", "Westmere", "-smp", "2", "-m",
               "4096", "-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot", "-kernel", kernel,
               "-initrd", initrd, "-append", "console=ttyS0 quiet panic=-1 mitigations=off",
               "-virtfs", "local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap"]
    console = ""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                          errors="replace") as qemu:
        for line in qemu.stdout or ():
            print(line, end="", flush=True)
            console += line
    return console


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tests", nargs="*", default=TESTS, metavar="'SCRIPT [TEST...]'")
    tests = list(parser.parse_args().tests)
    kernel, busybox = find("boot/vmlinuz-*"), find("bin/busybox") or find("usr/bin/busybox")
    if platform.machine() != "x86_64" or not shutil.which(QEMU) or not kernel or not busybox:
        print(f"skipped: it needs an x86-64 machine, {QEMU}, and a kernel and BusyBox from ci/setup soak")
        return harness.SKIPPED
    if not os.path.exists(harness.program("mount.dfs")):
        print("skipped: mount.dfs was not built, because libfuse3 is missing")
        return harness.SKIPPED
    release = os.path.basename(kernel).removeprefix("vmlinuz-")
    with tempfile.TemporaryDirectory(prefix="dfs-kernel-") as top:
        console = boot(kernel, make_initrd(top, busybox, release, tests))
    return 0 if f"Linux {release}: all passed" in console else 1


if __name__ == "__main__":
    sys.exit(main())
