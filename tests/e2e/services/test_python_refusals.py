#!/usr/bin/python3
"""Python's calls that retry for ever make a lasting refusal known, and go on when it ends."""

import shutil
import tempfile

from support import cell, package, secure

CALLS = """
import logging
logging.basicConfig()
options = dict([sys.argv[2].split("=")], timeout=4)
async def work(grant):
    print("leads")
if sys.argv[1] == "tasks":
    asyncio.run(coord.aio.Cell(**options).lead("/primary", "me", work))
elif sys.argv[1] == "threads":
    coord.Cell(**options).lead("/primary", "me", lambda grant: print("leads"))
else:
    own = coord.Cell(**options)
    setting = own.follow("/setting")
    time.sleep(600)
"""


class Refusals(package.WithCell):
    cell: secure.Secured

    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(secure.Secured())

    def warned(self, option, cause):
        programs = [self.program(CALLS, kind, option) for kind in ("threads", "tasks", "setting")]
        for program in programs:
            cell.until(lambda: cause in program.complained(), 30, f"a warning names {cause}")
            self.assertRegex(program.complained(), f"WARNING:coord:still trying.*{cause}")
            self.assertNotIn("not open yet", program.complained())
            self.assertIsNone(program.process.poll())
        return programs

    def test_a_misspelt_cell_is_logged_but_not_at_each_attempt(self):
        program, *_ = self.warned("cell=tset", "tset")

        def has_no_repeat():
            lines = program.complained().splitlines()
            return len(lines) == len(set(lines))

        cell.stays(has_no_repeat, 2.5, "each reason is logged once")

    def test_a_refused_certificate_is_logged_and_a_new_one_ends_the_wait(self):
        folder = self.cell.certs.user("renewed")
        refused = secure.Certs(self.enterContext(tempfile.TemporaryDirectory())).user("stranger")
        shutil.copy(folder / "ca.pem", refused)
        *leaders, _ = self.warned(f"tls={refused}", "certificate")
        shutil.copytree(folder, refused, dirs_exist_ok=True)
        self.assertEqual([leader.line() for leader in leaders], ["leads", "leads"])

    def test_a_missing_right_ends_a_campaign_and_is_logged_for_a_setting(self):
        self.cell = self.enterContext(secure.Secured())
        self.cell.ok("acl", "set", "/", "other=write")
        option = f"tls={self.cell.certs.user('guest')}"
        leader, follower = self.program(CALLS, "threads", option), self.program(CALLS, "setting", option)
        self.assertEqual(leader.wait(), 1)
        self.assertIn("Permission", leader.complained())
        cell.until(lambda: "guest" in follower.complained(), 30, "a warning names the principal")

    def test_a_registration_that_loses_its_rights_warns_once(self):
        self.cell = self.enterContext(secure.Secured())
        source = """
            import logging
            logging.basicConfig()
            me = coord.Cell(tls=sys.argv[1]).register("/members/me", background=True)
            for is_refused in False, True, False:
                while not me.registered or bool(me.error) != is_refused:
                    time.sleep(0.01)
                print("refused" if is_refused else "registered")
            time.sleep(600)"""
        member = self.program(source, str(self.cell.certs.user("guest")))
        self.assertEqual(member.line(), "registered")
        self.cell.ok("acl", "set", "/members", "other=write")
        self.assertEqual(member.line(1), "refused")

        def warnings_count():
            return member.complained().count("a registration has failed")

        cell.until(warnings_count, 30, "a warning")
        cell.stays(lambda: warnings_count() == 1, 2.5, "the refusal is logged once")
        self.cell.ok("acl", "set", "/members", "guest=write")
        self.assertEqual(member.line(2), "registered")


if __name__ == "__main__":
    cell.main()
