"""A node's value in memory that a process shares with its forked children.

A child has no session until it first reads a setting. That read must not wait for the network, and must not return
the value from the time of the fork, which may be days old. So it takes the parent's latest value from here."""

import mmap
import struct
import zlib

# A node's value, or None for a missing node. The tuple tells that from a value that is not known yet.
Known = tuple[bytes | None]

CONTENT_BYTES_MAX = 256 * 1024  # of a node
_HEAD = struct.Struct("=?I")  # whether the node exists, and the length of its value
_SUM_BYTES = 4


def _record(value: bytes | None) -> bytes:
    body = _HEAD.pack(value is not None, len(value or b"")) + (value or b"")
    return body + zlib.crc32(body).to_bytes(_SUM_BYTES)


class SharedValue:
    """Only the process that made it writes. A checksum takes the place of a lock, which a killed parent could keep."""

    def __init__(self) -> None:
        self._memory = mmap.mmap(-1, _HEAD.size + CONTENT_BYTES_MAX + _SUM_BYTES)

    def write(self, value: bytes | None) -> None:
        record = _record(value)
        self._memory[: len(record)] = record

    def read(self) -> Known | None:
        """Returns None before the first write, and while a write is in progress."""
        exists, length = _HEAD.unpack_from(self._memory)
        record = self._memory[: _HEAD.size + length + _SUM_BYTES]
        value = record[_HEAD.size : -_SUM_BYTES] if exists else None
        return (value,) if record == _record(value) else None
