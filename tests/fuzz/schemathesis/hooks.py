"""Replaces half of schemathesis's random paths and sequencers by valid ones, so that its requests reach the cell."""

import os
import zlib

import schemathesis

PATHS = "/a", "/a/b", "/a/b/c", "/held", "/kept", "/election", "/semaphore", "/binary"
SEQUENCERS = os.environ["SEQUENCERS"].split()
WAIT_MS_MAX = 200


def replace(fields, name, choices):
    if isinstance(fields, dict) and isinstance(fields.get(name), str):
        number = zlib.crc32(repr(fields).encode(errors="replace"))
        if number % 2:
            fields[name] = choices[number // 2 % len(choices)]


@schemathesis.hook  # type: ignore[attr-defined]  # mypy takes this folder for the package
def before_call(context, case, kwargs):
    replace(case.body, "path", PATHS)
    replace(case.path_parameters, "path", [path[1:].replace("/", "%2F") for path in PATHS])
    for name in "sequencer", "if_seq":
        replace(case.query, name, SEQUENCERS)
    for fields in case.body, case.query:
        if isinstance(fields, dict) and isinstance(fields.get("wait_ms"), int) and WAIT_MS_MAX < fields["wait_ms"] <= 50000:
            fields["wait_ms"] = WAIT_MS_MAX
