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


class Founding(unittest.TestCase):
    def test_empty_volumes_wait_for_an_operator(self):
        (settings,) = parts("ConfigMap")
        self.assertIn("founding = never", settings["data"]["coordd.conf"].splitlines())


class Updates(unittest.TestCase):
    """Kubernetes 1.37 deletes at once every old pod of a parallel StatefulSet that is not available."""

    def setUp(self):
        (members,) = parts("StatefulSet")
        self.spec, self.pod = members["spec"], members["spec"]["template"]["spec"]

    def is_available(self, outage_s, since_s):
        """Of a pod that ran through an outage of the cell, which ended `since_s` ago."""
        probe = self.pod["containers"][0]["readinessProbe"]
        stayed_ready = outage_s <= probe["periodSeconds"] * (probe["failureThreshold"] - 1)
        return stayed_ready or 0 < since_s >= self.spec.get("minReadySeconds", 0)

    def test_pods_stay_available_through_a_short_outage(self):
        self.assertTrue(self.is_available(outage_s=45, since_s=0))

    def test_pods_are_available_at_once_after_a_long_outage(self):
        self.assertTrue(self.is_available(outage_s=600, since_s=1))

    def test_a_new_pod_outwaits_the_dns_caches_before_it_serves(self):
        ((program, seconds),) = (first["command"] for first in self.pod["initContainers"])
        self.assertEqual(program, "sleep")
        self.assertGreater(int(seconds), 30)


class Services(unittest.TestCase):
    def test_only_that_of_the_members_has_pods_that_are_not_ready(self):
        self.assertEqual({part["metadata"]["name"]: part["spec"].get("publishNotReadyAddresses", False)
                          for part in parts("Service")}, {"coord": False, "coord-members": True})


if __name__ == "__main__":
    cell.main()
