"""Runs a test of the production image in sandbox.sh. DFS_IMAGE_ARCHIVE can name an image that is already built."""

import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap

import harness
from harness import Skipped, expect, run

TOP = pathlib.Path(__file__).resolve().parents[2]
ARCHIVE = "/tools/image.tar"


def output(*command, **options):
    code, out, err = run(*command, **options)
    expect(code == 0, f"{' '.join(map(str, command))}: exit {code}: {out.decode()[-2000:]}{err.decode()[-2000:]}")
    return out.decode()


def examples(page, language):
    text = (TOP / "docs" / page).read_text()
    return [textwrap.dedent(block) for block in re.findall(f"```{language}\n(.*?) *```", text, re.DOTALL)]


def build_image(scratch):
    storage = scratch / "storage.conf"
    storage.write_text(f'[storage]\ndriver = "vfs"\ngraphroot = "{scratch}/graph"\nrunroot = "{scratch}/run"\n')
    private = ("env", f"CONTAINERS_STORAGE_CONF={storage}")
    output(*private, TOP / "ci/image", "--production", "--bin", harness.BIN, timeout=3 * harness.COMMAND_S)
    output(*private, "buildah", "push", "dfs", f"docker-archive:{scratch}/image.tar:localhost/dfs:latest")
    return scratch / "image.tar"


def sandboxed(*tools):
    def decorate(test):
        @functools.wraps(test)
        def enter():
            path = os.pathsep.join((harness.BIN, os.environ.get("DFS_KUBERNETES", harness.BIN), os.environ["PATH"]))
            found = {name: shutil.which(name, path=path) for name in ("buildah", "mmdebstrap", *tools)}
            if os.getuid() != 0 or not all(found.values()):
                raise Skipped(f"needs root; missing: {[name for name in found if not found[name]]}")
            with tempfile.TemporaryDirectory(prefix="dfs-real-") as name:
                scratch = pathlib.Path(name)
                scratch.chmod(0o755)
                (scratch / "tools").mkdir()
                found["image.tar"] = os.environ.get("DFS_IMAGE_ARCHIVE") or build_image(scratch)
                for tool, target in found.items():
                    (scratch / "tools" / tool).symlink_to(target)
                expect(subprocess.call([TOP / "tests/real/sandbox.sh", scratch, "python3", "-u",
                                        os.path.abspath(sys.argv[0]), test.__name__]) == 0, "see above")
        return test if "DFS_SANDBOX" in os.environ else enter
    return decorate
