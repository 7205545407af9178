"""A plugin that teaches mypy two idioms of unittest, so that it can report unknown attributes in the tests."""

import linecache
import re
from collections.abc import Callable

from mypy.nodes import Decorator
from mypy.plugin import ClassDefContext, Plugin

USES_TEST_CASE = re.compile(r"def test_|\b(self|cls)\.(assert[A-Z]|enter(Class)?Context|addCleanup)")


class Unittest(Plugin):
    def get_customize_class_mro_hook(self, fullname: str) -> Callable[[ClassDefContext], None]:
        return adapt


def adapt(context: ClassDefContext) -> None:
    kind = context.cls
    # `cls.name = value` in setUpClass defines an attribute. The mypy of Debian 12 knows that only of `self`.
    for member in kind.defs.body:
        if isinstance(member, Decorator) and member.name == "setUpClass" and member.func.arguments:
            member.func.arguments[0].variable.is_self = True

    # A mixin of tests takes attributes from the TestCase that it is combined with, which mypy cannot know.
    path = context.api.modules[context.api.cur_mod_id].path
    if "tests/" in path and not kind.info.has_base("unittest.case.TestCase"):
        if USES_TEST_CASE.search("".join(linecache.getlines(path)[kind.line : kind.end_line])):
            kind.info.fallback_to_any = True


def plugin(version: str) -> type[Plugin]:
    return Unittest
