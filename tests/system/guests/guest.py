"""A machine with a real kernel, which qemu emulates without KVM. `run` gives this process a network namespace of its
own, and the guest's only wire ends there."""

import json
import pathlib
import re
import select
import shutil
import socket
import subprocess
import time
from collections.abc import Sequence

from support import cell
from support.containers import must

HOST, ADDRESS, MAC = "10.0.0.1", "10.0.0.2", "52:54:00:00:00:02"
FETCHED = pathlib.Path(cell.ROOT, "build/guests")
KERNEL = FETCHED / "kernel"
MODULES = "crc32c_generic", "virtio_pci", "virtio_blk", "virtio_net", "ext4"
QEMU = "qemu-system-x86_64 -accel tcg -machine pc,hpet=off -cpu Westmere,+rdrand -nodefaults -display none -no-reboot"
# Apart from the console, these options save time under emulation.
BOOT = """console=ttyS0 quiet panic=-1 mitigations=off no_timer_check tsc=reliable cryptomgr.notests norandmaps
          nowatchdog init_on_alloc=0 apparmor=0"""
ANSWER_S = 120


def make_network() -> None:
    must(
        ["ip", "-batch", "-"],
        input=f"""link set lo up
                  tuntap add wire mode tap
                  address add {HOST}/24 dev wire
                  link set wire up
                  neighbour add {ADDRESS} lladdr {MAC} dev wire\n""",
    )


def make_initramfs(folder: pathlib.Path, programs: Sequence[str] = (), modules: Sequence[str] = ()) -> None:
    """Packs busybox and the programs as /bin, with their libraries. The guest loads the modules when it boots."""
    root = folder / "initramfs.d"
    (root / "bin").mkdir(parents=True)
    (root / "modules").mkdir()
    shutil.copy(pathlib.Path(__file__).with_name("init"), root)
    for program in map(shutil.which, ("busybox", *programs)):
        must(["strip", "-o", root / "bin" / pathlib.Path(program).name, program])
        for library in re.findall(r"/\S+", cell.run(["ldd", program]).stdout):
            must(["cp", "-L", "--parents", library, root])
    (version,) = (KERNEL / "lib/modules").iterdir()
    needed = must(["modprobe", "-d", KERNEL, "-S", version.name, "--show-depends", "-a", *MODULES, *modules])
    for number, path in enumerate(dict.fromkeys(re.findall(r"(?m)^insmod (\S+)", needed))):
        (root / f"modules/{number:02}.ko").write_bytes(must(["xz", "-dcf", path], text=False))
    must(["sh", "-c", "find . | busybox cpio -o -H newc >../initramfs"], cwd=root)


def _clock_khz() -> int:
    """Returns the rate of the time stamp counter, which a guest cannot measure on a busy host."""
    return int(1000 * float(re.findall(r"cpu MHz\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())[0]))


class Guest:
    """`folder` has its initramfs, and gets its console. `drive` has qemu's options for the disk /dev/vda."""

    def __init__(self, folder: pathlib.Path, drive: str, memory_mib: int = 512, is_system: bool = False) -> None:
        self.folder, self.memory = folder, folder / "memory"
        self.qemu: subprocess.Popen[bytes] | None = None
        boot = [*BOOT.split(), f"tsc_early_khz={_clock_khz()}", *["system=/dev/vda"] * is_system]
        self.command = [
            *QEMU.split(),
            *("-m", str(memory_mib), "-kernel", str(next(KERNEL.glob("boot/vmlinuz*"))), "-initrd", "initramfs"),
            *("-append", " ".join(boot), "-drive", f"if=virtio,format=raw,werror=report,{drive}"),
            *("-serial", "file:console", "-serial", "stdio", "-qmp", "unix:monitor,server=on,wait=off"),
            *("-netdev", "tap,id=wire,ifname=wire,script=no,downscript=no"),
            *("-device", f"virtio-net-pci,netdev=wire,romfile=,mac={MAC}"),
        ]

    def boot(self) -> None:
        """Starts the kernel, or resumes it from save()."""
        resume = ["-incoming", "exec:cat memory"] * self.memory.exists()
        pipe = subprocess.PIPE
        self.qemu = cell.spawn(self.command + resume, cwd=self.folder, stdin=pipe, stdout=pipe, bufsize=0)
        if resume:
            cell.until(lambda: self._ask("query-status")["status"] == "paused", ANSWER_S, "the memory is loaded")
            self._ask("cont")
        else:
            self._answer()
            self.run(f"ip link set lo up && ip address add {ADDRESS}/24 dev eth0 && ip link set eth0 up")
        self.run(f"date -s @{int(time.time()) + 1}")

    def save(self) -> None:
        """Lets later boots in this folder begin here, which is much faster. The disk must not have been mounted."""
        self._ask("stop")
        self._ask("migrate", uri="exec:cat >memory")
        cell.until(lambda: self._ask("query-migrate")["status"] == "completed", ANSWER_S, "the memory is saved")
        self._ask("cont")

    def cut_power(self) -> None:
        if self.qemu:
            with self.qemu:
                self.qemu.kill()

    def attempt(self, script: str) -> tuple[int, str]:
        """Returns the script's exit status and output."""
        self.qemu.stdin.write(f"({script}\n) </dev/null; echo @@$?\n".encode())
        return self._answer()

    def run(self, script: str) -> str:
        status, output = self.attempt(f"set -e\n{script}")
        assert status == 0, f"{script}: exit {status}\n{output}"
        return output

    def _answer(self) -> tuple[int, str]:
        text = b""
        while not (end := re.search(rb"@@(\d+)\n", text)):
            is_ready = select.select([self.qemu.stdout], [], [], cell.deadline(ANSWER_S))[0]
            more = self.qemu.stdout.read(65536) if is_ready else b""
            assert more, f"the guest is silent after {text!r}\n{(self.folder / 'console').read_text()[-3000:]}"
            text += more
        return int(end[1]), text[: end.start()].decode(errors="replace").strip()

    def _ask(self, command: str, **arguments: str) -> dict[str, str]:
        """Sends a command to qemu's monitor."""
        with socket.socket(socket.AF_UNIX) as monitor, monitor.makefile() as lines:
            cell.until(lambda: monitor.connect_ex(str(self.folder / "monitor")) == 0, ANSWER_S, "qemu runs")
            for request in {"execute": "qmp_capabilities"}, {"execute": command, "arguments": arguments, "id": 1}:
                monitor.sendall(json.dumps(request).encode())
            return dict(next(answer["return"] for answer in map(json.loads, lines) if "id" in answer))
