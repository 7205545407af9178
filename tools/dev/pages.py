"""Reads the Markdown pages for the checks links and commands, and for the tests that play them."""

import re
from typing import NamedTuple


class Block(NamedTuple):
    """A fenced block. `note` is the text of an HTML comment on the line before it."""
    line: int
    heading: str
    language: str
    note: str
    text: str


_FENCED = re.compile(r"^(?: *<!-- ([^\n]*) -->\n)?( *)```([^\n]*)\n(.*?)^ *```$", re.M | re.S)
_HEADING = re.compile(r"^#+ +(.*)", re.M)


def prose(page: str) -> str:
    """The page with its fenced blocks blanked. Offsets and line numbers stay."""
    return _FENCED.sub(lambda found: re.sub(r"[^\n]", " ", found[0]), page)


def blocks(page: str) -> list[Block]:
    outside = prose(page)
    return [Block(page.count("\n", 0, found.start(3)) + 1,
                  ["", *_HEADING.findall(outside, 0, found.start())][-1], found[3], found[1] or "",
                  re.sub(f"(?m)^{found[2]}", "", found[4]))
            for found in _FENCED.finditer(page)]


def anchors(page: str) -> set[str]:
    """The anchors of the headings, as GitHub forms them."""
    found: set[str] = set()
    for heading in _HEADING.findall(prose(page)):
        words = re.sub(r"\]\([^)]*\)", "", heading).strip().lower()
        anchor = first = re.sub(r"[^\w\- ]", "", words).replace(" ", "-")
        repeats = 0
        while anchor in found:
            repeats += 1
            anchor = f"{first}-{repeats}"
        found.add(anchor)
    return found
