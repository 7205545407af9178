"""Writes the C source of coord._native, from libcoord's headers.

    generate.py FILE

The extension has every type and constant, and the functions that the package calls. A macro
COORD_X_OPTIONS_INIT becomes the constant coord_x_options_init."""

import contextlib
import io
import pathlib
import re
import sys

import cffi

HERE = pathlib.Path(__file__).resolve().parent
HEADERS = ("coord.h", "admin.h", "keep.h", "recipes.h", "zookeeper.h")
CALLBACKS = """extern "Python" {
    void on_done(void *, const coord_result *);
    void on_start(void *, coord_session *);
    void on_state(void *, coord_session *, coord_session_state);
    void on_loss(void *, coord_session *, const coord_loss *);
    void on_event(void *, const coord_event *);
    void on_leader(void *, const coord_leadership *);
}"""


def declarations(header: str, used: set[str]) -> str:
    header = re.sub(r"/\*.*?\*/|\\\n", "", header, flags=re.S)
    header = re.sub(r"#ifdef __cplusplus.*?#endif", "", header, flags=re.S)
    header = re.sub(r"^#.*|\bCOORD_MUST_USE\b", "", header, flags=re.M)
    return re.sub(r"COORD_API([^;(]*?(\w+)\([^;]*;)",
                  lambda match: match[1] if match[2] in used else "", header)


def main() -> None:
    header = "".join((HERE.parent / "include/coord" / name).read_text("utf-8") for name in HEADERS)
    package = "".join(path.read_text("utf-8") for path in HERE.glob("coord/*.py"))
    used = set(re.findall(r"\blib\.(\w+)", package))
    options = re.findall(r"#define (COORD_\w+_OPTIONS)_INIT", header)
    constants = {f"static const {name.lower()} {name.lower()}_init": name for name in options}
    ffi = cffi.FFI()
    ffi.cdef(declarations(header, used) + "".join(f"{c};\n" for c in constants) + CALLBACKS)
    ffi.set_source("coord._native", "#include <coord/coord.h>\n"
                   + "".join(f"{c} = {name}_INIT;\n" for c, name in constants.items()))
    with contextlib.redirect_stdout(io.StringIO()):
        ffi.emit_c_code(sys.argv[1])


if __name__ == "__main__":
    main()
