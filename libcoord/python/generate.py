"""Writes the C source of coord._native, from libcoord's headers, a few internal ones, and mailbox.h.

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
HEADERS = ("coord.h", "command.h", "async.h", "acl.h", "admin.h", "keep.h", "keeper.h", "once.h", "past.h", "quota.h",
           "recipes.h", "zookeeper.h")
INTERNAL_HEADERS = "session/fetch_rule.h", "ops/fetch.h", "ops/folder.h"
LIMITS = "#define COORD_KEEP_MS_MAX ...\n#define COORD_NOTE_BYTES_MAX ...\n"
# No thread of the library needs the GIL, so a short call keeps it. Getting it back could take 5 ms.
PREAMBLE = """#include "mailbox.h"
#include "../src/ops/fetch.h"
#include "../src/ops/folder.h"
#undef Py_BEGIN_ALLOW_THREADS
#undef Py_END_ALLOW_THREADS
#define Py_BEGIN_ALLOW_THREADS
#define Py_END_ALLOW_THREADS
"""


def declarations(header: str, used: set[str]) -> str:
    header = re.sub(r"/\*.*?\*/|\\\n", "", header, flags=re.S)
    header = re.sub(r"#ifdef __cplusplus.*?#endif", "", header, flags=re.S)
    header = re.sub(r"^#.*|\bCOORD_MUST_USE\b", "", header, flags=re.M)
    return re.sub(r"COORD_API([^;(]*?(\w+)\([^;]*;)",
                  lambda match: match[1] if match[2] in used else "", header)


def main() -> None:
    header = "".join((HERE.parent / "include/coord" / name).read_text("utf-8") for name in HEADERS)
    header += "".join((HERE.parent / "src" / name).read_text("utf-8") for name in INTERNAL_HEADERS)
    header += re.sub(r"void (post_\w+)", r"static void (*const \1)",  # callbacks are passed, not called
                     (HERE / "mailbox.h").read_text("utf-8"))
    package = "".join(path.read_text("utf-8") for path in HERE.glob("coord/*.py"))
    used = set(re.findall(r'\blib(?:\.|, ")(\w+)', package))
    options = re.findall(r"#define (COORD_\w+_OPTIONS)_INIT", header)
    constants = {f"static const {name.lower()} {name.lower()}_init": name for name in options}
    ffi = cffi.FFI()
    ffi.cdef(declarations(header, used) + "".join(f"{c};\n" for c in constants) + LIMITS)
    ffi.set_source("coord._native", PREAMBLE
                   + "".join(f"{c} = {name}_INIT;\n" for c, name in constants.items()))
    with contextlib.redirect_stdout(io.StringIO()):
        ffi.emit_c_code(sys.argv[1])


if __name__ == "__main__":
    main()
