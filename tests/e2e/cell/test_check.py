#!/usr/bin/env python3
"""`coordd check` accepts exactly those settings and directories with which `coordd serve` starts."""

import collections
import pathlib
import random
import shutil
import socket
import tempfile
import unittest

from support import cell, secure

CASES = cell.sized(60, 600)
SMALL = "--reserve-mib", "0", "--wal-mib", "1"
# The directories that `coordd init` makes: the cell's name, the digit of its id, and further options.
KINDS = {
    "local": ("local", "1", "--no-wait"),
    "shop": ("shop", "2", "--no-wait"),
    "same-name": ("shop", "3", "--no-wait"),
    "same-id": ("twin", "2", "--no-wait"),
    "waiting": ("search", "4"),
}


def files(top):
    return {path: path.is_file() and path.read_bytes() for path in top.rglob("*")}


class Agreement(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.top = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-check-")))
        cls.port = cell.free_ports(1)
        cls.members = f"1=127.0.0.1:{cls.port}"
        cls.tls = str(secure.Certs(str(cls.top)).dir / "member-1")
        cls.models = cls.top / "models"
        for kind, (name, digit, *more) in KINDS.items():
            words = (
                "--dir",
                cls.models / kind,
                "--id",
                "1",
                "--members",
                cls.members,
                "--name",
                name,
                "--cell",
                digit * 32,
            )
            cell.run([cell.COORDD, "init", *words, *more], check=True)
        for kind, model, file, text in (
            ("stopped", "local", "stopped", ""),
            ("secured", "local", "secured", ""),
            ("recorded", "waiting", "default-cell", "shop"),
        ):
            shutil.copytree(cls.models / model, cls.models / kind)
            (cls.models / kind / file).write_text(text)
        (cls.models / "empty").mkdir()

    def starts(self, options):
        """Returns whether `serve` gets as far as its port, and runs until it is stopped."""

        def listens():
            with socket.socket() as s:
                return s.connect_ex(("127.0.0.1", self.port)) == 0

        with cell.Running([cell.COORDD, "serve", *options]) as server:
            cell.until(lambda: server.process.poll() is not None or listens(), cell.READY_S, "it starts or exits")
            server.process.terminate()
            return server.wait() == 0, server.complained()

    def compare(self, dirs, found, options):
        """`found` has the directories in the folder CELLS. Returns whether both commands accept."""
        case = self.top / "case"
        shutil.rmtree(case, ignore_errors=True)
        (case / "cells").mkdir(parents=True)
        for parent, kinds in (case, dirs), (case / "cells", found):
            for kind in kinds:
                if kind != "absent":
                    shutil.copytree(self.models / kind, parent / kind)
        words = [word for kind in dirs for word in ("--dir", str(case / kind))]
        words += [*SMALL, *(word.replace("CELLS", str(case / "cells")) for word in options)]
        before = files(case)
        checked = cell.run([cell.COORDD, "check", *words])
        self.assertEqual(files(case), before)
        self.assertIn(checked.returncode, (0, 2), checked.stderr)
        starts, said = self.starts(words)
        if starts and f"coordd: the settings lack `tls`, but {case}/cells/secured " in checked.stderr:
            # A cell of cells_dir never stops the start. But it does not serve, so the check refuses.
            self.assertRegex(said, "error down .*/cells/secured ")
            return False
        self.assertEqual(checked.returncode == 0, starts, f"{words}, with {found} in cells:\n{checked.stderr}\n{said}")
        return starts

    def test_check_refuses_each_kind_of_mistake(self):
        for dirs, options in (
            (["local"], "--cells-dir CELLS/missing --default-cell local"),
            (["local", "shop"], "--default-cell shop"),
            (["shop", "same-name"], "--default-cell shop"),
            (["shop", "same-id"], "--default-cell shop"),
            (["waiting"], "--level-after never"),
        ):
            with self.subTest(dirs=dirs, options=options):
                self.assertFalse(self.compare(dirs, [], options.split()))

    def test_they_agree_on_random_settings_and_directories(self):
        dice, outcomes = random.Random(cell.SEED), collections.Counter()
        kinds = sorted(path.name for path in self.models.iterdir())
        seat = f"--members {self.members} --seat 1 --cell {'1' * 32}"
        choices = (
            (0.6, ["--default-cell local", "--default-cell shop", "--default-cell search"]),
            (0.25, ["--cells-dir CELLS"] * 3 + ["--cells-dir CELLS/missing"]),
            (0.2, ["--level-after never", "--level-after 1h"]),
            (0.3, ["--tls off", "--tls require", f"--tls require --tls-dir {self.tls}"]),
            (0.3, ["--id 1", "--id 2", f"--cell {'2' * 32}", seat, seat + " --name shop", seat + " --memory"]),
        )
        for number in range(CASES):
            count = dice.choice((1, 1, 2, 3))
            dirs = dice.sample([*kinds, "absent"], count)
            options = [
                word for chance, among in choices if dice.random() < chance for word in dice.choice(among).split()
            ]
            found_count = dice.randrange(3)
            found = dice.sample(kinds, found_count)
            with self.subTest(number=number):
                outcomes[self.compare(dirs, found, options)] += 1
        print(f"{outcomes[True]} accepted, {outcomes[False]} refused")
        self.assertGreater(min(outcomes[True], outcomes[False]), CASES // 10)


if __name__ == "__main__":
    cell.main()
