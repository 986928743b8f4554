"""The runner's command line, with shell scripts for programs."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch

from suites.snapshot import PROGRAMS, ROOT, revision

PASS = "echo 'test result: ok. 1 passed'"


class RunnerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "bin").mkdir()
        self.install("git", '[ "$1" != rev-list ] || echo "$COMMIT"')
        for name in PROGRAMS:
            self.install(name, 'echo "$COMMIT"')

    def install(self, name: str, script: str) -> None:
        path = self.folder / "bin" / name
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)

    def suites(self, *options: str, commit: str = "00000064") -> tuple[int, list[str]]:
        """Returns the exit status, and the names of the units that ran."""
        command = [sys.executable, "-m", "suites", "--sample", "--jobs=1", "--results=out", "--programs=bin", *options]
        env = {"PATH": f"{self.folder}/bin:/usr/bin:/bin", "PYTHONPATH": str(ROOT / "tools"), "COMMIT": commit}
        run = subprocess.run(command, cwd=self.folder, env=env, stdout=subprocess.PIPE, text=True)
        self.output = run.stdout
        lines = [line for line in run.stdout.splitlines() if line.startswith(("ok", "FAILED"))]
        return run.returncode, [line.split(" s  ")[1] for line in lines]

    def fuzz(self, *options: str, commit: str = "00000064") -> tuple[int, list[int]]:
        """Returns the exit status, and the first seeds of the units that ran."""
        status, names = self.suites("fuzz", *options, commit=commit)
        return status, [int(name.split("SEED=")[1].split()[0]) for name in names]

    def test_a_second_call_runs_only_what_has_not_passed(self) -> None:
        self.install("fuzz", f"[ $SEED != 110 -o -e {self.folder}/mended ] && {PASS}")
        self.assertEqual(self.fuzz("--minutes=0"), (2, []))
        self.assertEqual(self.fuzz(), (1, [100, 110, 120]))
        (self.folder / "mended").touch()
        self.assertEqual(self.fuzz("--scale=1.3"), (1, [130, 110]))
        self.assertIn("FLAKY SEED=110", self.output)
        self.assertEqual(self.fuzz(), (1, []))

    def test_later_commits_replay_a_failure_until_it_passes(self) -> None:
        self.install("fuzz", f"[ $SEED != 110 -o -e {self.folder}/mended ] && {PASS}")
        self.assertEqual(self.fuzz(), (1, [100, 110, 120]))
        self.assertEqual(self.fuzz("--scale=0.1", commit="000000c8"), (1, [110, 200]))
        (self.folder / "mended").touch()
        self.assertEqual(self.fuzz("--scale=0.1", commit="0000012c"), (0, [110, 300]))
        self.assertEqual(self.fuzz("--scale=0.1", commit="00000190"), (0, [400]))

    def test_a_failure_outlives_a_killed_run(self) -> None:
        self.install("fuzz", f"[ $SEED = 120 ] && kill -9 $PPID; [ $SEED != 110 ] && {PASS}")
        self.assertEqual(self.fuzz(), (-9, [100, 110]))
        self.assertEqual(self.fuzz("--scale=0.1", commit="000000c8"), (1, [110, 200]))

    def test_a_commit_of_docs_has_the_revision_of_its_parent(self) -> None:
        def commit(name: str) -> str:
            (self.folder / name).write_text(name)
            git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com"]
            for command in (["init", "-q"], ["add", "."], ["commit", "-qm", name]):
                subprocess.run(git + command, cwd=self.folder, check=True)
            with patch("suites.snapshot.ROOT", self.folder):
                return revision()

        first = commit("main.rs")
        self.assertEqual(commit("README.md"), first)
        self.assertNotEqual(commit("lib.rs"), first)

    def test_each_commit_has_its_own_programs_seeds_and_results(self) -> None:
        self.install("fuzz", PASS)
        self.assertEqual(self.fuzz("--scale=0.1"), (0, [100]))
        self.install("fuzz", "echo 'test result: ok. 0 passed'")
        self.assertEqual(self.fuzz(), (0, [110, 120]))
        self.assertEqual(self.fuzz(commit="0000006e"), (1, [110, 120, 130]))
        self.assertEqual(self.fuzz(), (1, [130]))

    def test_an_interrupted_unit_has_no_result(self) -> None:
        self.install("fuzz", "kill $PPID; sleep 600")
        self.assertEqual(self.fuzz(), (2, []))

    def test_builds_follow_the_other_units_and_count_by_their_last_attempt(self) -> None:
        self.install("fuzz", PASS)
        self.install("make", f"[ -e Makefile ] && [ $1 != containers -o -e {self.folder}/mended ]")
        status, names = self.suites("installation", "fuzz")
        self.assertEqual(
            (status, names[3:]), (1, ["make image", "make release-packages", "make containers", "make install-check"])
        )
        (self.folder / "mended").touch()
        self.assertEqual(self.suites("installation", "fuzz"), (0, ["make containers"]))

    def test_a_build_has_no_result_if_the_working_tree_changes(self) -> None:
        self.install("git", f'case $1 in rev-list) echo "$COMMIT" ;; diff) cat {self.folder}/edits ;; esac')
        (self.folder / "edits").touch()
        self.install("make", f"[ $1 = image ] || echo $1 >>{self.folder}/edits")
        self.assertEqual(self.suites("installation"), (2, ["make image"]))
        self.assertEqual((self.folder / "edits").read_text(), "release-packages\n")
