#!/usr/bin/python3
"""Random values at many places of each checked format. A shell or parser reads the file back: the value arrives unchanged, or the version has failed."""

import html.parser
import json
import pathlib
import random
import shutil
import tempfile
import tomllib
import unittest

import yaml

from exports import own
from support import cell

PLAIN = "db-1.example.org", "https://example.org:8080/a/b", "/var/lib/app", "8080", "blue"
PIECES = [
    *"'\"\\`$#;&|<>(){}[]*?~!=:,-%@ \t\n\r",
    "x",
    " x",
    "$(x)",
    "`x`",
    ";x",
    "\nx\n",
    "$A",
    "EOF",
    "\nEOF\n",
    "é",
    "80",
    "a",
]
PIECES += [
    ": ",
    " #",
    "- ",
    "''",
    '"""',
    "\\n",
    "&amp;",
    "</script>",
    "-->",
    " onclick=x",
    "javascript:x",
    "\u2028",
    "\x85",
    "\x01",
]
KNOWN = "8080 x", "EOF", "x)#it's", "ab #c$d", "80a", "", "a: b", "~", "1, 2", "a onclick=x", "1;x()"
MARK = "MARK"


def setUpModule():
    unittest.enterModuleContext(own)


def replaced(data, value):
    if isinstance(data, dict):
        return {replaced(key, value): replaced(item, value) for key, item in data.items()}
    if isinstance(data, (list, tuple)):
        return [replaced(item, value) for item in data]
    return data.replace(MARK, value) if isinstance(data, str) else data


def printed(value):
    """A value tag drops the line break of a value of one line."""
    return value.removesuffix("\n").removesuffix("\r") if value.find("\n") == len(value) - 1 >= 0 else value


class Format(unittest.TestCase):
    """In a place, @ stands for the tag."""

    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.rng = random.Random(f"{cell.SEED} {self.id()}")
        self.counts = {"rendered": 0, "refused": 0}

    def tearDown(self):
        for kind, count in self.counts.items():
            cell.measured(f"versions that were {kind}", count)

    def render(self, name, place, value, *options):
        """Returns the new file's text, or None if the version has failed."""
        file = self.top / name
        file.write_text("the last version")
        (self.top / "template").write_text(place.replace("@", "{{/value}}"))
        own.ok("put", "/value", "-", input=value.encode(), text=False)
        done = own.ctl("watch", "--once", "--render", name, "--template=template", *options, cwd=self.top)
        text = file.read_bytes().decode()
        self.assertIn((done.returncode, text == "the last version"), ((0, False), (1, True)), done.stderr)
        self.counts["refused" if done.returncode else "rendered"] += 1
        return None if done.returncode else text

    def values(self):
        known = KNOWN if cell.FULL else self.rng.sample(KNOWN, 2)
        return [
            *known,
            *("".join(self.rng.choices(PIECES, k=self.rng.randint(1, 3))) for _ in range(cell.sized(4, 30))),
        ]

    def check(self, name, style, read, places, plain=PLAIN):
        """What the reader makes of a place with a harmless word shows where the value must arrive."""
        for place in places:
            shape = read(place.replace("@", MARK))
            words = plain if cell.FULL else self.rng.sample(plain, 1)
            trials = [(word, ()) for word in words]
            trials += [(value, options) for options in ((), ("--quote", style)) for value in self.values()]
            for value, options in trials:
                with self.subTest(place=place, value=value, options=options):
                    text = self.render(name, place, value, *options)
                    if text is not None:
                        self.assertEqual(replaced(read(text), MARK), replaced(shape, printed(value)), text)
                    self.assertFalse(text is None and value in words, "a plain value needs no option")

    def check_bare(self, name, read, place):
        """Outside a string, a value must be exactly one value of the format."""
        for value in "80", "true", *KNOWN, *self.values():
            with self.subTest(place=place, value=value):
                text = self.render(name, place, value)
                if text is not None:
                    self.assertEqual(list(read(text)), ["a", "b"], text)
                self.assertFalse(text is None and value in ("80", "true"))
        for value in "80a", "":
            self.assertIsNone(self.render(name, place, value))


class Scripts(Format):
    def read(self, text):
        """The only programs are cat, and x, which must not run."""
        folder = self.top / "bin"
        if not folder.exists():
            folder.mkdir()
            (folder / "cat").symlink_to(shutil.which("cat") or "")
            (folder / "x").write_text("#!/bin/sh\n: >ran\n")
            (folder / "x").chmod(0o755)
        (self.top / "script").write_bytes(text.encode() + b'\nprintf "[%s]" "$V"\n')
        outputs = []
        for shell in "dash", "bash":
            done = cell.run(
                ["env", "-i", f"PATH={folder}", "HOME=/home", shutil.which(shell), "script"], cwd=self.top, text=False
            )
            self.assertEqual((done.returncode, done.stderr, (self.top / "ran").exists()), (0, b"", False), text)
            outputs.append(done.stdout.decode())
        return outputs

    def test_a_script(self):
        places = ["V=@", "V='@'", 'V="@"', 'V="a @ b"', "printf '<%s>' a@ b", "# @\nV=1", "# it's\nV=@", 'V="${A}@"']
        places += [
            'V="$(A=@ printf %s 1)"',
            "V=\"$(printf '<%s>' a@)\"",
            "V=$(printf '<%s>' a@)",
            "V=`printf '<%s>' a@`",
        ]
        places += [
            "cat <<EOF\n@\nx\nEOF",
            "cat <<'EOF'\n@\nx\nEOF",
            "cat <<-EOF\n\t@\n\tx\n\tEOF",
            "cat <<EOF\nit's\nEOF\nV=@",
        ]
        places += ['V="${A:-@}"', "A=$((1 + 1))\nV='@'", "A=$(printf 1)#'\n'\nV=@", "case a in a) V=@;; esac"]
        self.check("a.sh", "shell", self.read, places)

    def test_an_env_file(self):
        self.check("a.env", "shell", self.read, ["V=@\n", 'V="@"\n', "V='@'\n", "# @\nV=1\n"])

    def test_an_env_file_has_one_pair_of_quotation_marks(self):
        """Node's --env-file and its like read no further."""
        for value, line in ("ab #c$d", "V='ab #c$d'\n"), ("a b", 'V="a b"\n'), ("", 'V=""\n'):
            self.assertEqual(self.render("a.env", 'V="@"\n', value, "--quote=shell"), line)

    def test_a_name_stays_a_name(self):
        self.assertEqual(self.read(self.render("a.env", "@=@\n", "V", "--quote=shell")), ["[V]"] * 2)

    def test_the_known_ways_to_run_a_command_fail(self):
        for place, value, *options in (
            ('V="$(PORT=@ printf 1)"', "8080 x"),
            ("cat <<EOF\n@\nx\nEOF\n", "EOF"),
            ("cat <<EOF\n@\nx\nEOF\n", "EOF", "--quote=shell"),
            ("cat <<EOF\nE@\nx\nEOF\n", "OF", "--quote=shell"),
        ):
            self.assertIsNone(self.render("a.sh", place, value, *options), place)
        text = self.render("a.sh", "A=$(printf 1)#'\n'@\nV=@", "x)#it's", "--quote=shell")
        self.assertTrue(text is None or self.read(text) == ["[x)#it's]"] * 2, text)


class Data(Format):
    def test_json(self):
        self.check("a.json", "json", json.loads, ['{"a": "@", "b": 1}', '{"k@": ["\\"@\\\\"]}'])
        self.check_bare("a.json", json.loads, '{"a": @, "b": 1}')

    def test_a_raw_number_of_json(self):
        for value in "80", "-0.5e3", "080", "1.", "-.5":
            text = self.render("a.json", '{"a": "080", "b": {{&/value}}}', value, "--quote=json")
            self.assertEqual(text is not None, value in ("80", "-0.5e3"), value)

    def test_yaml(self):
        def read(text):
            return yaml.load(text, yaml.BaseLoader)

        places = [
            "a: @\nb: 1\n",
            'a: "@"\n',
            "a: '@'\n",
            "- @\n- b\n",
            "a: [@, b]\n",
            "a: {b: @}\n",
            "a: 1 # @\nb: 2\n",
        ]
        places += [
            "a: it's @\n",
            "a: x@y\n",
            "a: |\n  x @\n  y\nb: 1\n",
            'a: |\n  "@"\nb: 1\n',
            "k@: 1\n",
            "# it's\na: @\n",
        ]
        self.check("a.yaml", "json", read, places)
        self.check("a.yml", "json", read, places[:1])

    def test_toml(self):
        places = [
            'a = "@"\n',
            "a = '@'\n",
            'a = ["@", "b"]\n',
            'a = """x\n@y"""\n',
            "a = '''x@y'''\n",
            "a = 1 # @\n",
            '# it\'s\na = "@"\n',
        ]
        self.check("a.toml", "json", tomllib.loads, places)
        self.check_bare("a.toml", tomllib.loads, "a = @\nb = 1\n")

    def test_the_error_names_a_style_that_works(self):
        password = 'ab #c$d"'
        for name, place, read in (
            ("a.yaml", "a: @\n", yaml.safe_load),
            ("a.yml", 'a: "@"\n', yaml.safe_load),
            ("a.toml", 'a = "@"\n', tomllib.loads),
            ("a.json", '{"a": @}\n', json.loads),
            ("a.env", 'A="@"\n', lambda text: {"a": cell.run(["sh", "-c", text + 'printf %s "$A"']).stdout}),
        ):
            self.assertIsNone(self.render(name, place, password))
            error = own.ctl("watch", "--once", "--render", name, "--template=template", cwd=self.top).stderr
            style = error.partition("--quote ")[2].split()[0].rstrip(",")
            self.assertEqual(read(self.render(name, place, password, "--quote", style)), {"a": password})


class Page(html.parser.HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.parts = []
        self.feed(text)
        self.close()

    def handle_starttag(self, tag, attrs):
        self.parts.append([tag, [[name, value or ""] for name, value in attrs]])

    def handle_endtag(self, tag):
        self.parts.append("/" + tag)

    def handle_data(self, data):
        self.parts.append(data)

    def handle_comment(self, data):
        self.parts.append("!" + html.unescape(data))


class Pages(Format):
    def test_html(self):
        places = [
            "<p>a@</p>",
            '<p title="@">',
            "<p title='@'>",
            "<input value=@ id=a>",
            "<!-- @ --><p>",
            '<p title="a>b" id=@ lang=en>',
        ]
        self.check("a.html", "html", lambda text: Page(text).parts, places)

    def test_a_value_adds_no_code(self):
        places = (
            "<script>var a = @;</script>",
            "<SCRIPT>var a = '<p>' + @;</SCRIPT>",
            '<p onclick="f(@)">',
            "<script>var s = `a\nb`; var a = @;</script>",
            "<script>var s = `${ @ }`;</script>",
            "<script>/* it's\n*/ var a = @; // it's</script>",
            "<script>var r = /a/, s = `\n`; var a = @;</script>",
            "<style>p { top: @ }</style>",
        )
        for place in places:
            for options in (), ("--quote=html",):
                self.assertIsNotNone(self.render("a.html", place, "80", *options), place)
                for value in "1;x()", "1);x(", "x`1`", "1\nx", *(["a=b"] if "style" not in place else []):
                    self.assertIsNone(self.render("a.html", place, value, *options), (place, value))

    def test_a_host_fits_each_string_of_a_script(self):
        for script in "/* c */ h = '@'", "h = `a\n${b}@`", '// it\'s\nh = "@"', "a = 1 / 2\nh = '\\'@'":
            self.assertIsNotNone(self.render("a.html", f"<script>{script}</script>", PLAIN[0]), script)


if __name__ == "__main__":
    cell.main()
