#!/usr/bin/python3
"""import reads the output of `etcdctl get --prefix -w json` and of `consul kv export`."""

import json
import unittest
from collections.abc import Callable

from support import cell
from support.foreign_exports import consul, etcd
from exports import exported, own


def setUpModule():
    unittest.enterModuleContext(own)


FORMS: dict[str, Callable[..., str]] = {"etcd": etcd, "consul": consul}


class Foreign(unittest.TestCase):
    def refused(self, given, cause):
        before = own.ok("export", "/")
        done = own.ctl("import", input=given)
        self.assertEqual(done.returncode, 2, done.stderr)
        self.assertIn(cause, done.stderr)
        self.assertEqual(own.ok("export", "/"), before)

    def test_keys_become_paths_with_their_parents(self):
        for top, form in FORMS.items():
            given = form({f"{top}/": "", f"{top}/db": "own", f"{top}/db/": "", f"{top}/dir/": "",
                          f"/{top}/db/a/é b": bytes(range(256)), f"{top}/empty": "", f"{top}/x/": "1"})
            nodes = {"": b"", "/db": b"own", "/db/a": b"", "/db/a/é b": bytes(range(256)),
                     "/dir": b"", "/empty": b"", "/x": b"1"}
            self.assertEqual(own.json("import", input=given)["created"], 7)
            own.ok("import", "-", f"/moved/{top}", input=given.encode("utf-8-sig"), text=False)
            for place in (f"/{top}", f"/moved/{top}"):
                self.assertEqual(exported(place), {place + p: v for p, v in nodes.items()})
            own.ok("put", f"/{top}", "a folder has no content that could conflict")
            self.assertEqual(own.json("import", input=given)["unchanged"], 7)
            own.ok("diff", "-r", f"/{top}", "-", input=given)

    def test_a_file_may_have_several_results_and_tops(self):
        kvs = json.dumps(json.loads(etcd({"four": "4"}))["kvs"])
        own.ok("import", input=etcd({"one": "1"}) + etcd({}) + etcd({"/one": "1", "two/x": "2"})
               + consul({"three": "3"}) + kvs)
        self.assertEqual([own.ok("get", p) for p in ("/one", "/two/x", "/three", "/four")],
                         ["1\n", "2\n", "3\n", "4\n"])

    def test_what_is_not_imported_is_named(self):
        given = etcd({"l/gone": "1", "l/p": "2", "l/p/kept": "3"}, leased=("l/gone", "l/p"))
        self.assertIn("lease count as ephemeral nodes: 2", own.ctl("import", input=given).stderr)
        self.assertEqual(exported("/l"), {"/l": b"", "/l/p": b"", "/l/p/kept": b"3"})
        self.assertEqual(own.json("import", input=etcd({"m": "1"}, leased=("m",)))["skipped"], 1)
        self.assertIn("flags", own.ctl("import", input=consul({"f": "1"}, flags=42)).stderr)
        self.assertIn("--keys-only", own.ctl("import", input=etcd({"k": ""})).stderr)

    def test_a_bad_key_prevents_all_writes(self):
        for form in FORMS.values():
            for key, cause in (("a//b", "entry 2, key 'a//b'"), ("a/../b", ". or .."), ("a//", "empty"),
                               ("//", "empty"), ("", "the key is empty"), ("a\0b", "control"),
                               ("a\nb", "control"), ("a\x7f", "control"), ("a" * 256, "longer than 255"),
                               ("a/" * 70 + "a", "64"), ("/good/", "entries 1 and 2 are both /good")):
                self.refused(form({"good": "1", key: "2"}), cause)
            self.refused(form({"good": "1", "large": "x" * 262145}), "the limit is 262144")
        self.refused(etcd({b"a\xe9": "1"}), "not UTF-8")

    def test_an_empty_partial_or_damaged_result_is_refused(self):
        good = {"good": "1", "next": "2"}
        for given, cause in ((etcd({}), "no keys"), (consul({}), "no keys"),
                             (etcd(good, more=True), "--limit"), (etcd({}, count=3), "--count-only"),
                             (etcd(good)[:-30], "cut off"), (consul(good)[:-3], "line 11"),
                             (consul(good) + "Error", "line 13"), ("/good\n1\n", "-w json"),
                             ('[{"key":"a","value":"plain text"}]', "base64"),
                             ('[{"key":"a","value":8080}]', "base64"), ('[{"key":"a"}]', "missing"),
                             ('{"kvs":[{"key":"/a"}]}', "base64"), ('["a"]', "entry 1"),
                             ('[{"path":"/a","content":""}]', "jq")):
            self.refused(given, cause)

    def test_diff_without_r_takes_such_a_file_as_content(self):
        given = consul({"a": "1"})
        own.ok("put", "/document", "-", input=given)
        own.ok("diff", "/document", "-", input=given)


if __name__ == "__main__":
    cell.main()
