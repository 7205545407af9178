"""A real kernel and real file systems lose no acknowledged write (C5). `run` starts this in namespaces of its own.

The seed draws the number of the write or flush that each fault hits. The timing of the guest does not repeat."""

import contextlib
import itertools
import pathlib
import random
import tempfile
import unittest

import guest
from drive import Drive
from servers import FILLER, HELPERS, WAIT_S, Refused, Servers
from support import cell
from support.containers import must

CUTS_ON_A_DISK = cell.sized(3, 10)
DISKS_TO_CUT = cell.sized(1, 5)  # for each file system
FORMAT = {"ext4": "mkfs.ext4 -qF -b 4096 -J size=4 -N 256 -E lazy_itable_init=0", "xfs": "mkfs.xfs -qf"}
NO_SYNCS = "int fsync(int fd) { return 0; } int fdatasync(int fd) { return 0; }"
# Which writes may fail, and among how many of them one is drawn. All are of file data, so the file system stays usable.
PLACES = {
    "the new WAL": (lambda data, is_new: is_new and len(data) > 100000 and not any(data), 1),
    "a growing file": (lambda data, is_new: is_new and FILLER in data, 4),
    "an overwrite": (lambda data, is_new: not is_new and FILLER in data, 20),
}


class Disks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-guest-")))
        must(["cc", "-shared", "-xc", "-", "-o", cls.folder / "no-syncs.so"], input=NO_SYNCS)
        helpers = f"{cls.folder}/no-syncs.so", f"{HELPERS}/hold-pages", "dmsetup", "mkfs.ext4"
        guest.make_network()
        guest.make_initramfs(cls.folder, (cell.COORDD, *helpers), ("xfs", "dm-thin-pool"))

    def setUp(self):
        self.dice = random.Random(f"{cell.SEED} {self.id()}")

    @contextlib.contextmanager
    def machine(self, file_system=None):
        """Boots a guest with a new disk."""
        with tempfile.TemporaryDirectory() as folder, Drive(pathlib.Path(folder, "disk")) as self.drive:
            self.guest, self.file_system = guest.Guest(self.folder, self.drive.option), file_system
            if file_system:
                must([*FORMAT[file_system].split(), self.drive.path])
            try:
                self.power_on()
                yield
            finally:
                self.power_off()

    def power_on(self):
        self.drive.power_on()
        self.guest.boot()
        if not self.guest.memory.exists():
            print("Linux", self.guest.run("uname -r"))
            self.guest.save()
        if self.file_system:
            self.guest.run(f"blockdev --flushbufs /dev/vda; mount -t {self.file_system} /dev/vda /mnt")

    def power_off(self):
        self.guest.cut_power()
        self.drive.power_off(self.dice)

    # ---- power cuts ----

    def cut_during_a_flush(self, servers):
        with servers.writing() as wait:
            wait(self.dice.randint(5, 40))
            flushes = itertools.count(self.dice.randrange(8), -1)
            self.drive.stalls = lambda: next(flushes) == 0
            cell.until(lambda: self.drive.has_stalled, WAIT_S, "the server syncs")
            self.power_off()
        self.power_on()

    def cut_during_a_start_or_a_stop(self, servers, is_start):
        """Both replace the file `positions`. The power fails at one of their flushes, or else at their end."""
        if is_start:
            servers.stop()
        flushes = itertools.count(self.dice.randrange(8 if is_start else 4), -1)
        self.drive.stalls = lambda: next(flushes) == 0
        if is_start:
            servers.launch(1)
        else:
            self.guest.run("kill $(cat /tmp/1.pid)")
        has_ended = "grep -qs 'info started' /tmp/1.log" if is_start else "[ -s /tmp/1.exit ]"
        cell.until(lambda: self.drive.has_stalled or self.guest.attempt(has_ended)[0] == 0, WAIT_S, "the server syncs")
        self.power_off()
        self.drive.stalls = lambda: False  # the drawn flush may not have come
        self.power_on()

    def cuts(self, file_system):
        for _ in range(DISKS_TO_CUT):
            with self.machine(file_system):
                servers = Servers(self.guest)
                servers.start()
                for _ in range(CUTS_ON_A_DISK):
                    self.cut_during_a_flush(servers)
                    servers.start()
                self.assertEqual(servers.lost(), [])
                print(f"{file_system}: {CUTS_ON_A_DISK} power cuts, {len(servers.acknowledged)} writes kept")

    def test_power_cuts_on_ext4_lose_nothing(self):
        self.cuts("ext4")

    def test_power_cuts_on_xfs_lose_nothing(self):
        self.cuts("xfs")

    def test_no_power_cut_in_a_start_or_a_stop_makes_the_directory_look_like_a_copy(self):
        for file_system in FORMAT:
            with self.subTest(file_system=file_system), self.machine(file_system):
                servers = Servers(self.guest)
                servers.start()
                for number in range(cell.sized(2, 10)):
                    servers.write(5)
                    self.cut_during_a_start_or_a_stop(servers, is_start=number % 2 == 0)
                    servers.start()
                self.assertEqual(servers.lost(), [])

    def test_a_server_without_syncs_loses_writes(self):
        with self.machine("ext4"):
            self.guest.run("sysctl vm.dirty_writeback_centisecs=0")
            servers = Servers(self.guest)
            servers.start("LD_PRELOAD=/bin/no-syncs.so")
            servers.write(20)
            self.power_off()
            self.power_on()
            try:
                servers.start()
            except Refused as refusal:
                self.assertRegex(str(refusal), "exits with 1[23]")  # a file is damaged
            else:
                self.assertTrue(servers.lost())

    # ---- failed writes ----

    def check_after_a_new_mount(self, servers, device="/dev/vda"):
        """The new mount empties the cache, as a clean reboot does."""
        servers.stop()
        self.guest.run(f"umount /mnt; mount -t {self.file_system} {device} /mnt")
        for i in servers.ids:
            self.assertIn("whole", self.guest.run(f"TMPDIR=/tmp coordd verify /mnt/{i}"))
        servers.start()
        self.assertEqual(servers.lost(), [])

    def fail_one_write(self, file_system, place, is_mapped=False):
        with self.subTest(place=place), self.machine(file_system):
            servers, (matches, among) = Servers(self.guest), PLACES[place]
            left = itertools.count(self.dice.randrange(among), -1)
            self.drive.fails = lambda data, is_new: matches(data, is_new) and next(left) == 0
            with contextlib.suppress(Refused):
                servers.start()
            with servers.writing():
                servers.wait_for_a_failed_disk()
            if is_mapped:
                self.guest.run("hold-pages /mnt/1/*.db* >/tmp/holder & until [ -s /tmp/holder ]; do sleep 0.1; done")
            servers.start()
            servers.write(10)
            if is_mapped:
                self.guest.run("kill $(cat /tmp/holder)")
            self.check_after_a_new_mount(servers)
            print(f"{file_system}: a failed write in {place}, {len(servers.acknowledged)} writes kept")

    def test_a_restart_after_a_failed_write_on_ext4_loses_nothing(self):
        for place in [*PLACES, *["a growing file", "a growing file", "an overwrite"] * cell.sized(0, 5)]:
            self.fail_one_write("ext4", place)

    def test_a_restart_after_a_failed_write_on_xfs_loses_nothing(self):
        for place in [*PLACES] * cell.sized(1, 2):
            self.fail_one_write("xfs", place)

    def test_a_restart_loses_nothing_while_another_process_maps_the_files(self):
        for place in [*PLACES] * cell.sized(1, 2):
            self.fail_one_write("ext4", place, is_mapped=True)

    def test_three_servers_lose_nothing_when_their_thin_pool_fills(self):
        """A second volume takes all free blocks of the pool. The operator then deletes it."""
        with self.machine():
            self.file_system = "ext4"
            self.guest.run(
                f"""create() {{ dmsetup create --noudevsync "$1" --table "0 $2"; dmsetup mknodes; }}
                create metadata '8192 linear /dev/vda 0'
                create data '65536 linear /dev/vda 8192'
                create pool '65536 thin-pool /dev/mapper/metadata /dev/mapper/data 128 0 1 error_if_no_space'
                for n in 0 1; do
                    dmsetup message pool 0 create_thin $n; create volume$n "262144 thin /dev/mapper/pool $n"
                done
                {FORMAT["ext4"]},nodiscard /dev/mapper/volume0; mount -t ext4 /dev/mapper/volume0 /mnt"""
            )
            servers = Servers(self.guest, 3)
            servers.start()
            servers.write(10)
            self.guest.attempt("sync; dd if=/dev/zero of=/dev/mapper/volume1 bs=64k oflag=direct")
            with servers.writing():
                servers.wait_for_a_failed_disk(count=2)
            servers.stop()
            self.guest.run("dmsetup remove --noudevsync volume1; dmsetup message pool 0 delete 1")
            self.assertIn(" rw ", self.guest.run("dmsetup status pool"))
            servers.start()
            servers.write(10)
            self.check_after_a_new_mount(servers, "/dev/mapper/volume0")


if __name__ == "__main__":
    cell.main()
