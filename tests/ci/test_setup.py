"""ci/setup with mocks for apt and sudo. Its PATH has no program that could change the machine."""

import shutil
import unittest

from rig import ROOT, Checkout

PACKAGES = """# a comment
build  compiler     test -e have/compiler
quick  etcd-server  test -e build/tools/etcd
sim    browser      test -e have/browser
real   browser      test -e have/browser
soak   backup       test -e have/backup
"""
MOCKS = {
    "apt-cache": '[ -e "withdrawn/$2" ] || echo "  Candidate: 1.0"',
    "apt-get": 'echo "apt-get $*" >>"$CALLS"; echo "Unpacking ..."\n'
               '[ ! -e broken ] || exit 100\n'
               'for word; do case $1 in install) : >"have/$word" ;; download) : >"./${word##*=}_1.deb" ;; esac; done',
    "dpkg": 'echo "dpkg $*" >>"$CALLS"; : >etcd',
    "sudo": '"$@"',
}


class Setup(Checkout):
    def setUp(self) -> None:
        super().setUp()
        self.write("ci/packages", PACKAGES)
        self.write("ci/setup", (ROOT / "ci/setup").read_text(encoding="utf-8"))
        self.write("have/nothing", "")
        self.write("calls", "")
        for name, text in MOCKS.items():
            self.write(f"bin/{name}", f"#!/bin/sh\n{text}\n")
        for name in ("bash", "sh", "dirname", "id", "grep", "env", "mkdir", "rm"):
            (self.top / "bin" / name).symlink_to(shutil.which(name))

    def setup(self, *words: str) -> tuple[int, str]:
        return self.call("ci/setup", *words, PATH=str(self.top / "bin"), CALLS=str(self.top / "calls"))

    def calls(self, start: str) -> list[str]:
        return [line for line in (self.top / "calls").read_text().splitlines() if line.startswith(start)]

    def test_build_installs_only_its_group_and_only_once(self) -> None:
        self.assertEqual(self.setup("build"), (0, "ci/setup: installing compiler (log: build/setup.log)\n"))
        self.assertEqual(self.setup("build"), (0, ""))
        self.assertEqual([call.split()[1] for call in self.calls("")], ["update", "install"])

    def test_a_missing_toolchain_is_named_and_nothing_is_installed(self) -> None:
        self.write("ci/packages", f"{PACKAGES}toolchain  cmake  test -e have/cmake\n")
        code, output = self.setup("all")
        self.assertEqual((code, self.calls("")), (1, []))
        self.assertRegex(output, r"too old: cmake\.\n.*docs/install\.md")
        self.write("have/cmake", "")
        self.assertEqual(self.setup("build")[0], 0)

    def test_the_output_of_apt_is_shown_only_after_a_failure(self) -> None:
        self.write("broken", "")
        code, output = self.setup("build")
        self.assertEqual((code, "Unpacking" in output), (1, True))
        (self.top / "broken").unlink()
        self.assertNotIn("Unpacking", self.setup("build")[1])
        self.assertIn("Unpacking", (self.top / "build/setup.log").read_text())

    def test_each_group_installs_its_own_packages(self) -> None:
        for words, wanted in (((), "compiler"), (("lint", "sim"), "browser"), (("soak",), "backup")):
            self.assertEqual(self.setup(*words)[0], 0)
            self.assertRegex(self.calls("apt-get install")[-1], f"--no-remove {wanted}$")

    def test_etcd_is_unpacked_and_not_installed(self) -> None:
        self.assertEqual(self.setup("all")[0], 0)
        self.assertRegex(self.calls("apt-get install")[0], "--no-remove compiler browser$")
        self.assertEqual(self.calls("dpkg"), ["dpkg -x etcd-server_1.deb ."])

    def test_a_package_that_the_system_lacks_does_not_stop_the_others(self) -> None:
        self.write("withdrawn/browser", "")
        code, output = self.setup("all")
        self.assertEqual(code, 0)
        self.assertIn("continuing without browser;", output)
        before = self.calls("")
        self.assertEqual(self.setup("all")[0], 0)
        self.assertEqual(self.calls(""), before)

    def test_without_apt_it_names_what_is_missing(self) -> None:
        (self.top / "bin/apt-get").unlink()
        code, output = self.setup("build")
        self.assertEqual((code, output.split()[-1]), (1, "compiler"))
        self.write("have/compiler", "")
        self.assertEqual(self.setup("build"), (0, ""))
        code, output = self.setup("all")
        self.assertEqual(code, 0)
        self.assertIn("continuing without etcd-server browser;", output)


if __name__ == "__main__":
    unittest.main()
