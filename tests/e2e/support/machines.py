"""Machines whose one coordd each serves several cells."""

import hashlib
import os
import shutil
import tempfile
from collections.abc import Iterator, Sequence

from support import cell


class Part(cell.Cell):
    """One of the cells. Its commands name it in COORD_CELL, and its servers share their processes."""

    more_environment: dict[str, str] = {}

    def environment(self) -> dict[str, str]:
        return {**super().environment(), "COORD_CELL": self.name, **self.more_environment}


class Machines:
    def __init__(self, names: Sequence[str], count: int = 3, options: Sequence[str] = (),
                 port: int | None = None) -> None:
        self.top = tempfile.mkdtemp(prefix="coord-e2e-")
        self.options = tuple(options)
        self.count = count
        port = port or cell.free_ports(count)
        self.parts = {name: Part(count, hashlib.sha256(name.encode()).hexdigest()[:32], name,
                                 top=os.path.join(self.top, "cell-" + name), port=port)
                      for name in names}
        self.first = self.parts[names[0]]
        for part in self:
            os.mkdir(part.top)

    def __getitem__(self, name: str) -> Part:
        return self.parts[name]

    def __iter__(self) -> Iterator[Part]:
        return iter(self.parts.values())

    def __enter__(self) -> "Machines":
        try:
            self.init()
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def init(self) -> None:
        for part in self:
            part.init()

    def launch(self, index: int, program: str = cell.COORDD) -> cell.Server:
        """Starts the process of one machine, and returns its server of the first cell."""
        first, *others = (part.servers[index] for part in self)
        default = () if "--default-cell" in self.options else ("--default-cell", self.first.name)
        directories = (word for server in others for word in ("--dir", server.directory))
        first.start(*directories, *default, *self.options, program=program)
        for server in others:
            server.process, server.log = first.process, first.log
        return first

    def start(self) -> None:
        for index, server in enumerate(self.first.servers):
            if not server.is_running():
                self.launch(index)
        for part in self:
            part.wait_ready()

    def close(self) -> None:
        for part in self:
            part.close()
        shutil.rmtree(self.top, ignore_errors=True)
