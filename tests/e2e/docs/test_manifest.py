#!/usr/bin/python3
"""tools/container/coord.yaml is as docs/operate/kubernetes.md says. tests/system/kubernetes checks that the chart renders that file."""

import pathlib
import unittest

import yaml

from support import cell, manual


def parts(kind):
    text = pathlib.Path(cell.ROOT, "tools/container/coord.yaml").read_text()
    return [part for part in yaml.safe_load_all(text) if part["kind"] == kind]


class Settings(unittest.TestCase):
    def test_the_servers_require_tls_with_the_secret_that_the_guide_makes(self):
        (settings,), (members,) = parts("ConfigMap"), parts("StatefulSet")
        self.assertIn("tls = require", settings["data"]["coordd.conf"].splitlines())
        secret, = (volume["secret"] for volume in members["spec"]["template"]["spec"]["volumes"] if "secret" in volume)
        self.assertIn(f"create secret generic {secret['secretName']} ", manual.blocks("operate/kubernetes.md", "Install")[0].text)


class Services(unittest.TestCase):
    def test_only_that_of_the_members_has_pods_that_are_not_ready(self):
        self.assertEqual({part["metadata"]["name"]: part["spec"].get("publishNotReadyAddresses", False)
                          for part in parts("Service")}, {"coord": False, "coord-members": True})


if __name__ == "__main__":
    cell.main()
