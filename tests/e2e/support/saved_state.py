"""Edits a stopped member's saved state, and keeps its checksums valid."""

import contextlib
import ctypes
import ctypes.util
import sqlite3
import struct

MASK = 2**64 - 1
_xxh = ctypes.CDLL(ctypes.util.find_library("xxhash") or "libxxhash.so.0").XXH3_64bits_withSeed
_xxh.restype = ctypes.c_uint64
_xxh.argtypes = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64)


def checksum(seed, data):
    return _xxh(data, len(data), seed)


def signed(number):
    return number - 2**64 if number >= 2**63 else number


def put_about(state, of, self_id, incarnation, slot, about):
    proof = of + struct.pack("<IQQI", self_id, incarnation & MASK, slot, len(about)) + about
    state.execute("UPDATE about SET about = ?, checksum = ?", (about, signed(checksum(0, proof))))
    state.commit()


def mark(directory):
    """The saved state says that its member is quarantined, and trusts all others
    (docs/internals/storage-format.md)."""
    with contextlib.closing(sqlite3.connect(directory + "/state.db")) as state:
        of, self_id, incarnation, slot, about = state.execute(
            "SELECT cell, self, incarnation, slot, about FROM about").fetchone()
        encoding_and_slot, rest = about[4:16], about[32:]
        about = (struct.pack("<I", 4) + encoding_and_slot + bytes(16) + rest +
                 struct.pack("<QI", slot + 1, MASK & 0xffffffff))
        put_about(state, of, self_id, incarnation, slot, about)
