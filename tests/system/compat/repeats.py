"""Tells whether a test of an earlier release would only repeat this tree's test of the same name."""

import ast
import pathlib
import re
from collections.abc import Iterator

SUPPORT = "tests/e2e/support"
# Code that opens a page, an example or a public header. The copy has those of the earlier release.
READS_OLD_FILES = re.compile(r'ROOT\b.*(docs|libcoord/include)|"docs/|"[./]*README\.md')


def _imported_names(file: pathlib.Path) -> Iterator[str]:
    for node in ast.walk(ast.parse(file.read_bytes())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from (f"support.{alias.name}" if node.module == "support" else node.module or "" for alias in node.names)


def _modules(old: pathlib.Path, test: pathlib.Path) -> set[pathlib.Path]:
    """Returns the test, and all modules of its folder and of the package `support` that it imports, also indirectly."""
    found, unread = set(), [test]
    while unread:
        if (file := unread.pop()) not in found and file.is_file():
            found.add(file)
            unread += [old / SUPPORT / f"{name.removeprefix('support.')}.py" if name.startswith("support.") else test.parent / f"{name}.py"
                       for name in _imported_names(file)]
    return found


def is_repeat(old: pathlib.Path, new: pathlib.Path, name: pathlib.Path) -> bool:
    """True if the test `name` reads no page, and both trees have the same test. That includes the modules that it imports from its
    folder, and the programs and data in subfolders. The shared fixtures may differ."""
    test = old / name
    if test.suffix != ".py":
        return False
    modules = _modules(old, test)
    if any(READS_OLD_FILES.search(file.read_text("utf-8")) for file in modules):
        return False
    own = [file for file in modules if file.parent == test.parent]
    own += [file for file in test.parent.glob("*/**/*") if file.is_file() and "__pycache__" not in file.parts]
    return all((today := new / file.relative_to(old)).is_file() and today.read_bytes() == file.read_bytes() for file in own)
