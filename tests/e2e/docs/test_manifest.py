#!/usr/bin/python3
"""The Services of tools/container/coord.yaml are as docs/operate/kubernetes.md says. tests/system/kubernetes checks that the chart renders
that file."""

import pathlib
import unittest

import yaml

from support import cell


class Services(unittest.TestCase):
    def test_only_that_of_the_members_has_pods_that_are_not_ready(self):
        parts = yaml.safe_load_all(pathlib.Path(cell.ROOT, "tools/container/coord.yaml").read_text())
        self.assertEqual({part["metadata"]["name"]: part["spec"].get("publishNotReadyAddresses", False)
                          for part in parts if part["kind"] == "Service"}, {"coord": False, "coord-members": True})


if __name__ == "__main__":
    cell.main()
