"""Tests tools/dev/check-fresh with mocks. Nothing is mounted or downloaded, and root is not needed."""

import os
import signal
import time
import unittest

from sample_project import ProjectTest

# check-fresh runs debootstrap and every command of the bare system through setpriv.
SETPRIV = """
until [ "$1" = --debootstrap ] || [ "$1" = --enter ]; do shift; done
if [ "$1" = --debootstrap ]; then
    mkdir -p "$4/etc/apt/apt.conf.d" "$4/var/lib/apt/lists" "$4/var/cache/apt" "$4/etc/skel" "$4/root"
    echo bare >"$4/etc/hostname"
else
    cd "$2/root/troupe" && eval "$INSIDE"
fi
"""


class CheckFresh(ProjectTest):
    def setUp(self):
        super().setUp()
        self.copy("tools/dev/check-fresh", "tools/dev/bare-debian.sh", "tools/dev/stage.sh")
        # The script sets its own PATH, which would hide the mocks.
        script = self.root / "tools/dev/check-fresh"
        before, after = script.read_text().split("export PATH=$path_of_root ")
        script.write_text(f"{before}export {after}")
        for name in "debootstrap", "unshare", "chroot", "findmnt", "cp", "apt-get", "apt-config", "npm", "python3":
            self.mock(f"bin/{name}")
        self.mock("bin/mknod")
        self.mock("bin/micromamba")
        self.mock("bin/gcc", "echo ~/gcc/lib/gcc/target/16/include")
        self.mock("bin/wget")
        self.mock("bin/id", "echo 0")
        self.mock("bin/setpriv", SETPRIV)
        self.mock("bin/dpkg-query", r"printf '%s\n' bash gcc-12-base $INSTALLED")
        self.mock("tools/setup", "echo gcc; echo nodejs")
        self.commit()

    def check_fresh(self, *words, **options):
        return self.run_script("tools/dev/check-fresh", "--as", "root", *words, **options)

    def makes_base(self, *words, **options):
        self.check_fresh(*words, **options)
        return any("--debootstrap" in call for call in self.calls)

    def test_both_commands_run_with_an_empty_environment(self):
        self.check_fresh()
        commands = [call.split(" && ")[-1] for call in self.calls if " env -i " in call]
        test = "tools/test --no-skips"
        self.assertEqual(commands, ["tools/quickstart --once", test, f"{test} --label extended"])

    def test_either_command_can_fail_it_even_with_the_exit_code_of_a_skip(self):
        for command in "tools/quickstart", "tools/test":
            lines = self.check_fresh(INSIDE=f"case $* in *{command}*) exit 3 ;; esac", expect=1)
            self.assertIn(f"FAILED: root: {command}", lines[-1])

    def test_uncommitted_files_are_tested_but_no_earlier_build(self):
        self.write("new", "")
        self.write("build/old", "")
        self.check_fresh(INSIDE="[ -e new ] && [ ! -e build ] || exit 1")

    def test_each_run_gets_the_network_settings_of_the_host(self):
        self.check_fresh()
        self.check_fresh(HOSTNAME="renamed", INSIDE="grep -q renamed ../../etc/hosts || exit 1")

    def test_the_compiler_cache_is_mounted_and_used_only_on_request(self):
        self.mock("bin/ccache", "echo ~/compiled")
        self.mock("bin/ldd", "echo /lib/libc.so.6")
        for words, count in ([], 0), (["--compiler-cache"], 3):
            self.check_fresh(*words)
            for text in f" {self.home}/compiled {self.home}/gcc ", " CMAKE_C_COMPILER_LAUNCHER=/opt/ccache/launcher ":
                self.assertEqual(sum(text in call for call in self.calls), count, text)

    def test_an_interrupted_run_removes_its_system(self):
        self.check_fresh(INSIDE="kill -TERM $PPID", expect=1)
        self.assertEqual(list(self.root.glob("build/fresh/*/root-*")), [])

    def test_a_killed_run_leaves_nothing_to_the_next(self):
        self.check_fresh(INSIDE="touch ../../left; kill -KILL $PPID", expect=-signal.SIGKILL)
        self.check_fresh(INSIDE="[ ! -e ../../left ] || exit 1")

    def test_the_namespaces_end_with_the_script(self):
        self.check_fresh()
        entries = [call for call in self.calls if call.startswith("setpriv")]
        self.assertTrue(entries)
        for call in entries:
            for option in "--pdeathsig KILL", "--mount", "--pid", "--kill-child", "--propagation private":
                self.assertIn(f" {option} ", call)

    def test_a_git_hook_keeps_its_index(self):
        index = self.root / ".git/index"
        self.write("new", "")
        self.check_fresh(GIT_DIR=str(index.parent), GIT_INDEX_FILE=str(index), INSIDE="[ -e new ] || exit 1")
        self.assertEqual(self.git("status", "--porcelain"), ["?? new"])

    def test_a_system_that_is_not_bare_is_refused(self):
        self.assertIn("it has nodejs;", self.check_fresh(INSTALLED="nodejs", expect=1)[-1])

    def test_only_a_limit_of_the_machine_is_a_skip(self):
        for name in "unshare", "chroot", "mknod":
            self.exits(name, 1)
            self.check_fresh(expect=3)
            self.exits(name, 0)
        self.exits("setpriv", 1)
        self.assertIn("debootstrap failed", self.check_fresh(expect=1)[-1])
        self.exits("wget", 4)
        self.assertIn("cannot be reached", self.check_fresh(expect=3)[-1])

    def test_without_micromamba_it_is_a_skip(self):
        self.assertIn("micromamba is missing", self.check_fresh(HOST_PATH="/nowhere", expect=3)[-1])

    def test_a_file_system_that_cannot_hold_a_system_is_a_skip(self):
        for option in "nodev", "nosuid", "noexec":
            self.mock("bin/findmnt", f"echo rw,{option}")
            self.assertIn(f"mounted with rw,{option}", self.check_fresh(expect=3)[-1])

    def test_the_base_is_made_again_on_request_or_if_its_inputs_change(self):
        self.check_fresh()
        self.assertTrue(self.makes_base("--new"))
        self.mock("bin/apt-config", "echo 'Acquire::Retries \"2\";'")
        self.assertTrue(self.makes_base())
        with (self.root / "tools/dev/bare-debian.sh").open("a") as script:
            script.write("# changed\n")
        self.assertTrue(self.makes_base())

    def test_a_complete_base_is_kept_for_a_week(self):
        self.exits("wget", 4)
        self.exits("setpriv", 1)
        self.check_fresh(expect=3)
        self.exits("setpriv", 0)
        self.assertEqual([self.makes_base(), self.makes_base()], [True, False])
        past = time.time() - 8 * 24 * 3600
        os.utime(self.home / ".cache/troupe/fresh/bookworm/base.tar", (past, past))
        self.exits("setpriv", 1)
        self.check_fresh(expect=1)
        self.exits("setpriv", 0)
        self.assertTrue(self.makes_base())


if __name__ == "__main__":
    unittest.main()
