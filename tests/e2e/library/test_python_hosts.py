#!/usr/bin/python3
"""The Python package inside web servers and other schedulers."""

import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import signal
import sys
import urllib.request

from support import cell, package

APP = """
import coord
cell = coord.connect(ttl=60)
def application(environment, start):
    with cell.lock("/web") as grant:
        start("200 OK", [])
        return [str(grant.sequencer.generation).encode()]
"""


class Servers(package.WithCell):
    def setUp(self):
        self.address = f"127.0.0.1:{cell.free_ports(1)}"
        pathlib.Path(self.cell.top, "app.py").write_text(APP)

    def serves(self, *command):
        def get(_=None):
            return int(direct.open(f"http://{self.address}/", timeout=60).read())

        def answers():
            with contextlib.suppress(OSError):
                return get()

        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        server = self.enterContext(cell.Running(command, cwd=self.cell.top, env=package.environment(self.cell)))
        cell.until(answers, 30, "it answers")
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            self.assertEqual(len(set(pool.map(get, range(6)))), 6)
        server.signal(signal.SIGTERM)
        self.assertEqual(server.wait(), 0)
        self.assertNotRegex(server.complained(), "Traceback|Fatal")

    def test_the_workers_of_gunicorn_use_a_cell_from_before_the_fork(self):
        self.serves(sys.executable, "-m", "gunicorn", "--preload", "--workers", "2", "--max-requests", "2",
                    "--bind", self.address, "app")

    @cell.full_only
    def test_so_do_those_of_uwsgi(self):
        for threads in [], ["--enable-threads"], ["--threads", "2"]:
            self.serves("uwsgi-core", "--plugin", "python3", "--http-socket", self.address, "--master",
                        "--processes", "2", "--die-on-term", "--wsgi-file", "app.py", *threads)

    @cell.full_only
    def test_mod_wsgi_runs_it_in_a_subinterpreter(self):
        top = self.cell.top
        os.chmod(top, 0o755)
        shutil.copytree(package.SITE, top + "/site")
        pathlib.Path(top, "httpd.conf").write_text("\n".join([
            *(f"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so"
              for name in ("mpm_event", "authz_core", "wsgi")),
            "ServerName localhost", f"Listen {self.address}", "PidFile httpd.pid", "ErrorLog /dev/stderr",
            "User nobody", "Group nogroup", f"WSGIPythonPath {top}/site", f"WSGIScriptAlias / {top}/app.py"]))
        self.serves("/usr/sbin/apache2", "-d", top, "-f", "httpd.conf", "-DNO_DETACH")  # it signals its own group


@cell.full_only
class Schedulers(package.WithCell):
    def test_gevent_eventlet_and_trio_are_refused_by_name(self):
        for name, text in (
                ("gevent", "import gevent.monkey; gevent.monkey.patch_all(); coord.connect()"),
                ("gevent", "import gevent; gevent.spawn(coord.connect().lock('/g').acquire).get()"),
                ("eventlet", "import eventlet; eventlet.monkey_patch(); coord.connect()"),
                ("eventlet", "import eventlet; eventlet.spawn(coord.connect).wait()"),
                ("trio", "import trio; trio.run(coord.aio.connect().__aenter__)")):
            program = self.program(text)
            self.assertEqual(program.wait(), 1)
            self.assertRegex(program.complained(), f"Unsupported: .*{name}")

    def test_the_requests_of_fastapi_share_a_lock_in_a_dependency(self):
        self.ends_well(self.program("""
            import fastapi
            c, app, statuses = coord.connect(), fastapi.FastAPI(), []
            permits = c.semaphore("/api", 3)
            def permit():
                with permits as grant:
                    yield grant
            @app.get("/")
            def work(grant=fastapi.Depends(permit)):
                c.check_sequencer(grant.sequencer)
            async def send(message):
                statuses.append(message.get("status"))
            async def main():
                request = dict(type="http", method="GET", path="/", query_string=b"", headers=[])
                await asyncio.gather(*(app(dict(request), None, send) for _ in range(20)))
            asyncio.run(main())
            assert statuses.count(200) == 20 and not permits.holders()"""))


if __name__ == "__main__":
    cell.main()
