"""Where the version stands in a tree, and how it is changed. CMakeLists.txt is the authority."""

import datetime
import hashlib
import pathlib
import re
import textwrap

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
NUMBER = r"\d+\.\d+\.\d+"
MANIFEST = "tools/container/coord.yaml"
HEADING = re.compile(rf"(?m)^## ({NUMBER}) \((.*)\)$")
UNRELEASED = "unreleased"
NEW_SECTION = "### Upgrading\n\n### Safety fixes\n\n### Other fixes\n\n### Features\n\n"

# A file, the text before the version, and the form of the version there.
PLACES = (
    ("CMakeLists.txt", r"^project\(coord VERSION ", "number"),
    ("CMakeLists.txt", r"^set\(COORD_VERSION \$\{PROJECT_VERSION\}", "suffix"),
    ("libcoord/include/coord/coord.h", r"^#define COORD_VERSION_MAJOR +", "major"),
    ("libcoord/include/coord/coord.h", r"^#define COORD_VERSION_MINOR +", "minor"),
    ("libcoord/include/coord/coord.h", r"^#define COORD_VERSION_PATCH +", "patch"),
    ("libcoord/include/coord/coord.h", r'^#define COORD_VERSION_STRING "', "whole"),
    ("libcoord/java/pom.xml", r"<artifactId>coord-client</artifactId>\s*<version>", "number"),
    ("libcoord/js/package.json", r'^  "version": "', "number"),
    ("tools/container/chart/Chart.yaml", r"^version: ", "number"),
    ("tools/container/chart/Chart.yaml", r'^appVersion: "', "number"),
    (MANIFEST, r'image: "[^"]+:', "number"),
    ("docs/operate/kubernetes.md", r"registry\.example/coord:", "number"),
    ("docs/operate/packages.md", r"^name=coord-", "number"),
    ("docs/reference/clients.md", r"coord-image-", "number"),
    ("docs/reference/clients.md", r":7470 coord:", "number"),
    ("docs/reference/clients.md", r'\$9" coord:', "number"),
    ("docs/reference/clients.md", r"image: coord:", "number"),
    ("docs/use/java.md", r"target/coord-client-", "number"),
    ("docs/use/java.md", r"<artifactId>coord-client</artifactId>\s*<version>", "number"),
    ("docs/use/scheduled-jobs.md", r"COPY --from=\S+:", "number"),
    ("docs/use/other-languages.md", r"image: \S+:", "number"),
    ("tests/system/compat/differences.toml", rf'^file = "docs/\S+\.md"\nold = "{NUMBER}"\nnew = "', "number"),
)
PATTERNS = {"number": NUMBER, "whole": rf"{NUMBER}(?:-dev)?", "suffix": r"(?:-dev)?", "major": r"\d+", "minor": r"\d+", "patch": r"\d+"}


class Refused(Exception):
    """The text says what is wrong."""


def read(path: str) -> str:
    return (ROOT / path).read_text("utf-8")


def current() -> str:
    """Such as 1.2.3, or 1.2.3-dev before that release."""
    found = re.search(rf"(?s)project\(coord VERSION ({NUMBER}).*?\$\{{PROJECT_VERSION\}}(-dev)?", read("CMakeLists.txt"))
    if not found:
        raise Refused("CMakeLists.txt names no version")
    return found[1] + (found[2] or "")


def notes(address: str) -> str:
    """The changelog's newest section for a release page, which shows each line break. `address` goes before relative links."""
    section = "## " + re.split(r"(?m)^## ", read("CHANGELOG.md"))[1].rstrip() + "\n"
    return re.sub(r"(?<=\]\()(?!\w+://)", lambda _: address, re.sub(r"\n +(?=[^ -])", " ", section))


def _forms(version: str) -> dict[str, str]:
    part = r"(0|[1-9]\d?)"  # COORD_VERSION_NUMBER has two digits for each
    found = re.fullmatch(rf"({part}\.{part}\.{part})(-dev|)", version, re.ASCII)
    if not found:
        raise Refused(f"'{version}' is no version; give X.Y.Z or X.Y.Z-dev, with numbers below 100")
    return dict(zip(("number", "major", "minor", "patch", "suffix"), found.groups()), whole=version)


def _with_pod_checksum(manifest: str) -> str:
    """The chart notes the hash of its pod's template, which names the image."""
    pod, = re.findall(r"(?ms)^  template:\n(.*?)\n  volumeClaimTemplates:", manifest)
    checksum = hashlib.sha256(textwrap.dedent(pod).encode()).hexdigest()
    return re.sub(r'(?<=checksum/pod: ")\w+', checksum, manifest)


def _changelog(number: str, is_release: bool) -> str:
    text = read("CHANGELOG.md")
    newest, *earlier = HEADING.finditer(text)
    is_open, is_same = newest[2] == UNRELEASED, newest[1] == number
    last = earlier[0] if is_open or is_same else newest
    if list(map(int, number.split("."))) <= list(map(int, last[1].split("."))):
        raise Refused(f"{number} is not above the release {last[1]}")
    if is_same and is_open != is_release:
        return text
    if re.search(rf"(?m)^{re.escape(number)} ", read("tools/release/releases.txt")):
        raise Refused(f"{number} is released already; give the next version")
    date = datetime.datetime.now(datetime.timezone.utc).date().isoformat()
    heading = f"## {number} ({date if is_release else UNRELEASED})"
    rest = text[newest.end():] if is_open or is_same else f"\n\n{NEW_SECTION}{text[newest.start():]}"
    if is_release:
        rest = re.sub(r"(?m)^### .*\n\n(?=###? )", "", rest)  # the parts that stayed empty
        if rest.lstrip().startswith("## "):
            raise Refused(f"the changelog says nothing of {number}; set {number}-dev first, and fill its section")
    return text[:newest.start()] + heading + rest


def changes(version: str) -> dict[str, str]:
    """The new text of each file that does not have that version yet."""
    forms = _forms(version)
    texts = {"CHANGELOG.md": _changelog(forms["number"], not forms["suffix"])}
    for path, before, form in PLACES:
        texts[path], count = re.subn(f"(?m)({before}){PATTERNS[form]}", rf"\g<1>{forms[form]}", texts.get(path) or read(path))
        if count == 0:
            raise Refused(f"{path} has no version after {before}; correct PLACES in tools/release/versions.py")
    texts[MANIFEST] = _with_pod_checksum(texts[MANIFEST])
    return {path: text for path, text in texts.items() if text != read(path)}


def agreed() -> str:
    """The current version, if all files have it."""
    version = current()
    if wrong := changes(version):
        raise Refused(f"the version is {version}, but not in {', '.join(wrong)}; run `tools/release/version {version}`")
    return version
