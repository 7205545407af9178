"""The cell of the tests of import and export."""

import base64
import json

from support import cell

own = cell.Cell(1)


def exported(path: str) -> dict[str, bytes]:
    return {n["path"]: n["content"].encode() if "content" in n
            else base64.b64decode(n["content_base64"])
            for n in map(json.loads, own.ok("export", path).splitlines())}
