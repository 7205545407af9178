#!/usr/bin/python3
"""All that the last release declared is still declared alike: Python signatures with their defaults, exit codes,
RPCs, HTTP routes, hashed error texts, chart values, the settings of coord-elect@ and build presets. No old test needs to
have used it."""

import functools
import json
import operator
import os
import pathlib
import re
import sys
import tempfile
import unittest

import yaml
from google.protobuf.descriptor_pb2 import FileDescriptorSet

from support import cell, package, release
import hashes

ANNOTATIONS = {"description", "summary", "example", "examples", "default", "additionalProperties", "required"}

# Prints a line for each public name, base class, constant and parameter.
DESCRIBE = """
import enum, inspect, re, coord, coord.testing
def describe(name, thing):
    print(name)
    if isinstance(thing, enum.Enum):
        print(name, thing.value)
    elif inspect.isclass(thing):
        for base in thing.__mro__[1:] if issubclass(thing, Exception) else ():
            print(name, "is", base.__name__)
        for key in dir(thing):
            if key[0] != "_" or (key == "__init__" and thing.__module__ == "coord.testing"):
                describe(f"{name}.{key}", inspect.getattr_static(thing, key))
    elif inspect.isfunction(thing):
        for place, p in enumerate(inspect.signature(thing).parameters.values()):
            print(name, p.name, place if p.kind < p.KEYWORD_ONLY else "", re.sub(" at 0x.*", "", repr(p.default)))
for module in coord, coord.aio, coord.testing:
    for key, thing in vars(module).items():
        if key in module.__all__ if hasattr(module, "__all__") else (
                key[0] != "_" and getattr(thing, "__module__", "") == module.__name__):
            describe(f"{module.__name__}.{key}", thing)
"""


def python_names(site):
    return cell.run([sys.executable, "-c", DESCRIBE], env={**os.environ, "PYTHONPATH": site}, check=True).stdout.splitlines()


def exit_codes(tree):
    return [found for path in tree.glob("tools/*/**/*.h") for found in re.findall(r"\bEXIT_\w+ = \d+", path.read_text())]


def fields(name, scope, messages):
    for enum in scope.enum_type:
        yield from ((name, enum.name, value.name, value.number) for value in enum.value)
    for message in messages:
        yield from ((name, message.name, f.name, f.number, f.label, f.type, f.type_name) for f in message.field)
        yield from fields(f"{name}.{message.name}", message, message.nested_type)


def rpcs(tree):
    with tempfile.NamedTemporaryFile() as file:
        cell.run(["protoc", "-I", tree / "proto", "-o", file.name, *tree.glob("proto/**/*.proto")], check=True)
        for proto in FileDescriptorSet.FromString(file.read()).file:
            yield from fields(proto.package, proto, proto.message_type)
            yield from ((service.name, str(method)) for service in proto.service for method in service.method)


def routes(tree):
    """Each parameter, status and field of the gateway's OpenAPI file. References are followed, because users never see their names."""
    spec = json.loads((tree / "tools/gateway/openapi.json").read_text())

    def leaves(name, part):
        if isinstance(part, dict) and "$ref" in part:
            part = functools.reduce(operator.getitem, part["$ref"].split("/")[1:], spec)
        if isinstance(part, list):
            for item in part:
                yield from leaves(name, item)
        elif isinstance(part, dict):
            name += f" {part['in']}:{part['name']}" if "in" in part else ""
            yield name
            for key, inner in part.items():
                if name.endswith(".properties") or key not in ANNOTATIONS:
                    yield from leaves(f"{name}.{key}", inner)
        elif name.endswith((".type", ".enum")):
            yield f"{name} = {part}"
    return [leaf for path, route in spec["paths"].items() for leaf in leaves(path, route)]


def chart_values(tree):
    def leaves(name, value):
        if isinstance(value, dict) and value:
            return [leaf for key, inner in value.items() for leaf in leaves(f"{name}.{key}", inner)]
        return [f"{name} = {value!r}"]
    values = yaml.safe_load((tree / "tools/container/chart/values.yaml").read_text())
    return leaves("", {**values, "founding": "founding" in values})  # its default has changed with an upgrade step


def elect_settings(tree):
    """Each word of the unit: its settings file, its variables with their defaults and their quoting, and how it stops and restarts."""
    lines = re.findall(r"(?m)^(\w+)=(.*)", (tree / "tools/coordctl/coord-elect@.service").read_text())
    return [(key, word) for key, value in lines if key not in ("Description", "Documentation") for word in value.split()]


def state_texts(tree):
    """The state machine stores its answers with their texts, which members hash below level 8."""
    for path in *tree.glob("coordd/state/**/*.[ch]"), *tree.glob("libcoord/base/principal.[ch]"):
        if "invariants" not in path.name:
            code = re.sub(r"(?s)/\*.*?\*/|#include \S+", "", path.read_text())
            yield from re.findall(r'"(?:\\.|[^"\\\n])*"', re.sub(r'"\s*\n\s*"', "", code))


# The parts of error messages on which programs of 0.13.0 branch, by the file that sends them.
MATCHED_TEXTS = {
    "coordd/net/admission.c": ['"too many connections: the', '"too many connections: member', '"your certificate %s'],
    "coordd/net/admission.h": ["wants TLS"],
    "coordd/net/tls_admitted.c": ["cannot use its admitted.txt", "admitted.txt has no line"],
    "coordd/rpc/cells.c": ['"wrong cell', '"unknown cell: this server has %s"', "is down on this server: "],
    "coordd/rpc/greeting.c": ['"wrong cell: this server'],
    "coordd/seats/seating.c": ['"this server is empty', '"all seats are empty, none', '"all seats are empty, and'],
    "coordd/service/link.c": ["read: has no kind", "write: has no kind", "unknown field"],
    "coordd/service/requests.c": ["read: has no kind", "write: has no kind"],
    "coordd/service/step_down.c": ['"to: member', '"to: no member'],
    "coordd/state/command.c": ['"session: is being ended'],
    "coordd/state/commands/lock.c": ["a permit of its semaphore"],
    "coordd/state/commands/node.c": ['"path: no such parent"'],
    "coordd/state/read.c": ["children; list them in pages", "MiB; list them in pages"],
    "coordd/state/semaphore.c": ['"permits: an older client holds the queue"'],
    "libcoord/base/epoch.h": ['"the cell was restored or recovered, and waits"', '"outdated server:"'],
}


def presets(tree):
    return [(kind, preset["name"]) for kind, listed in json.loads((tree / "CMakePresets.json").read_text()).items()
            if kind.endswith("Presets") for preset in listed if preset["name"] != "quick"]  # no manual names that alias


class Declarations(unittest.TestCase):
    def assert_kept(self, before, now):
        before = set(before)
        self.assertGreater(len(before), 5)
        self.assertEqual(before - set(now), set())

    def compare(self, read):
        release.LAST.fetch_sources()
        self.assert_kept(read(pathlib.Path(release.LAST.tree)), read(pathlib.Path(cell.ROOT)))

    def test_python_names_parameters_and_defaults(self):
        release.LAST.build()
        before = python_names(release.LAST.bin + "/../python")
        self.assert_kept([line for line in before if "lets_go_late" not in line], python_names(package.SITE))  # it has an upgrade step

    def test_exit_codes_of_the_tools(self):
        self.compare(exit_codes)

    def test_rpcs(self):
        self.compare(rpcs)

    def test_routes_of_the_gateway(self):
        self.compare(routes)

    def test_error_texts_of_the_state_machine(self):
        self.compare(state_texts)

    def test_the_texts_that_its_clients_match(self):
        rewording = pathlib.Path(cell.ROOT, "coordd/state/wording.c").read_text()
        for path, texts in MATCHED_TEXTS.items():
            code = re.sub(r"(?s)/\*.*?\*/", "", pathlib.Path(cell.ROOT, path).read_text())
            for text in texts:
                self.assertIn(text, code, path)
                self.assertNotIn(text, rewording)

    def test_chart_values(self):
        self.compare(chart_values)

    def test_settings_of_the_unit_for_services(self):
        self.compare(elect_settings)

    @cell.full_only  # it builds the state machine of the last release
    def test_the_recorded_state_hashes_are_those_of_the_released_code(self):
        self.assertEqual(hashes.RECORDED.read_text(encoding="ascii"), hashes.of_the_releases(), "run tests/e2e/release/hashes.py")

    def test_build_presets(self):
        self.compare(presets)


if __name__ == "__main__":
    cell.main()
