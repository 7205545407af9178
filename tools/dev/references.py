"""The references of the clients for the site, each from its language's usual generator: Sphinx, godoc, Javadoc and TypeDoc."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import npm_tools
import tree

CLIENTS = pathlib.Path(tree.ROOT, "libcoord")
PAGES = {"C": "../man/index.md", "Python": "python/index.html", "Go": "go.md", "Java": "java/index.html", "JavaScript": "js/index.html"}
VERSION = subprocess.check_output([pathlib.Path(tree.ROOT, "tools/release/version")], text=True).strip()
PYTHON_MODULES = "coord", "coord.aio", "coord.testing"


def _python(build: pathlib.Path, out: pathlib.Path) -> None:
    """Sphinx imports the package, which needs its compiled extension."""
    with tempfile.TemporaryDirectory() as source:
        pathlib.Path(source, "conf.py").write_text(
            f"project = 'Coord'\nrelease = '{VERSION}'\nextensions = ['sphinx.ext.autodoc']\ndefault_role = 'literal'\nautodoc_mock_imports = ['pytest']\n"
            "html_show_copyright = html_copy_source = False\n", "utf-8")
        pathlib.Path(source, "index.rst").write_text("Python\n======\n" + "".join(
            f"\n{name}\n{'-' * len(name)}\n\n.. automodule:: {name}\n   :members:\n   :undoc-members:\n"
            "   :inherited-members: BaseException, tuple, int, str, Enum\n" for name in PYTHON_MODULES), "utf-8")
        subprocess.run(["/usr/bin/python3", "-B", "-m", "sphinx", "-q", "-W", "--keep-going", "-d", f"{source}/cache", source, out], check=True,
                       env=os.environ | {"PYTHONPATH": str((build / "python").resolve())})


def _go(page: pathlib.Path) -> None:
    """godoc prints pages for its own server, so only their text is kept, and their links are changed."""
    module = (CLIENTS / "go/go.mod").read_text("utf-8").split()[1]
    text = "# Go\n"
    for package in module, f"{module}/coordtest":
        html = subprocess.check_output(["godoc", f"-url=/pkg/{package}/"], cwd=CLIENTS / "go", text=True,
                                       env=os.environ | {"GOPROXY": "off", "PATH": tree.PATH_WITH_DEBIAN_GO})
        body, = re.findall(r'(?s)(<div id="short-nav">.*?)(?:<h2 id="pkg-subdirectories">|<div id="footer">)', html)
        body = re.sub(r'(?s)<(script)\b.*?</script>|<div class="collapsed">.*?</div>|<h3>Package files</h3>.*?</p>', "", body)
        body = re.sub(r'<div id="(example_\w*)"[^>]*>', r'<a id="\1"></a>', body)
        body = re.sub(r'(?s)<div id="(short-nav|pkg-callgraph)".*?</div>|</?div\b[^>]*>| ▾| title="Click.*?"|<a class="permalink".*?</a>', "", body)
        body = re.sub(r'(?s)<a href="/src/[^"]*">(.*?)</a>', r"\1", body)
        body = re.sub(rf'href="(?:/pkg)?/{re.escape(module)}/?#?', 'href="#', body)
        body = re.sub('href="(?:/pkg)?/', 'href="https://pkg.go.dev/', body)
        if package != module:  # the two packages share the page
            body = body.replace('"pkg-', '"coordtest-').replace('"#pkg-', '"#coordtest-')
        body = body.replace("<h3", "<h4").replace("</h3", "</h4").replace("<h2", "<h3").replace("</h2", "</h3")
        text += f"\n## {package}\n\n<div>{body}</div>\n"
    page.write_text(text, "utf-8")


def _java(out: pathlib.Path) -> None:
    subprocess.run(["javadoc", "-quiet", "-Xdoclint:all,-missing", "-notimestamp", "-encoding", "UTF-8", "-windowtitle", f"Coord {VERSION}",
                    "-d", out, "-classpath", "/usr/share/java/gson.jar", "-sourcepath", CLIENTS / "java/src/main/java",
                    "-subpackages", "coord"], check=True)


def _javascript(out: pathlib.Path) -> None:
    if complaints := npm_tools.install():
        sys.exit(complaints[0])
    with tempfile.TemporaryDirectory() as top:
        entries = [shutil.copy(CLIENTS / f"js/{name}.d.cts", top) for name in ("index", "testing")]
        pathlib.Path(top, "tsconfig.json").write_text(json.dumps({"files": entries, "compilerOptions": {
            "strict": True, "target": "es2022", "lib": ["es2022"], "module": "node16", "skipLibCheck": True, "types": ["node"],
            "typeRoots": [str(npm_tools.NPM / "node_modules/@types")]}}), "utf-8")
        subprocess.run([npm_tools.NPM / "node_modules/.bin/typedoc", "--name", f"coord-client {VERSION}", "--readme", CLIENTS / "js/README.md",
                        "--disableSources", "--logLevel", "Warn", "--out", out, *entries], cwd=top, check=True)


def add(build: pathlib.Path, to: pathlib.Path) -> None:
    """Fills the folder api of the site's source."""
    api = to / "api"
    api.mkdir()
    _python(build, api / "python")
    _go(api / "go.md")
    _java(api / "java")
    _javascript(api / "js")
    (api / "index.md").write_text("# References of the clients\n\nThese pages are generated from the comments in the source.\n\n"
                                  + "".join(f"- [{name}]({page})\n" for name, page in PAGES.items()), "utf-8")
