#!/usr/bin/python3
"""Plays the page "In a web application" in the real servers, on two machines, through deploys and an outage.

During the deploys the lease is 60 s, so a deploy that waits for it stands out. The outage has the page's own lease."""

import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import re
import shutil
import signal
import sys
import time

from support import cell, clients, gateways, manual, package, processes, registries

HERE = pathlib.Path(cell.ROOT, "tests/e2e/services")
LEASE_LEFT_S = 25  # a lease of 60 s always has more than this left; Spring's wait for a task takes 30 s
OUTAGE_S = 70  # more than the lease and the grace period together
# A step writes its token and its machine at its beginning and at its end.
SHOP_PY = """import asyncio, atexit, os, time
atexit.register(time.sleep, 0.3)  # another library's exit handler
def note(token):
    with open("steps", "a") as file:
        file.write(f"{token} {os.environ['MACHINE']}\\n")
def page(banner):
    time.sleep(0.05)
    return f"{os.getpid()} {banner.decode()}"
def charge(order, token):
    return str(token)
def remind(token):
    note(token), time.sleep(0.7), note(token)
"""
SHOP_ASYNC_PY = """async def charge(order, token):
    return token
async def remind(token):
    note(token), await asyncio.sleep(0.7), note(token)
"""
SHOP_JS = """import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
const note = (token) => appendFileSync("steps", `${token} ${process.env.MACHINE}\\n`);
export const page = (banner) => `${process.pid} ${banner}`;
export const charge = async (order, token) => `${token}`;
export async function remind(token) { note(token); await sleep(700); note(token); }
"""
SHOP_JAVA = """import java.nio.file.*;
@org.springframework.boot.autoconfigure.EnableAutoConfiguration
public class Shop {
  static void note(long token) throws Exception {
    Files.writeString(Path.of("steps"), token + " " + System.getenv("MACHINE") + "\\n", StandardOpenOption.APPEND);
  }
  static String page(String banner) { return ProcessHandle.current().pid() + " " + banner; }
  static String charge(long order, long token) { return "" + token; }
  static void remind(long token) throws Exception { note(token); Thread.sleep(700); note(token); }
  public static void main(String[] args) {
    org.springframework.boot.SpringApplication.run(new Class<?>[] {Shop.class, ShopController.class}, args);
  }
}"""


def ask(port, method="GET", path="/"):
    """Returns the body of a successful answer, or else an empty string."""
    with contextlib.suppress(OSError, http.client.HTTPException):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as link:
            link.request(method, path)
            answer = link.getresponse()
            return answer.read().decode().strip('"') if answer.status == 200 else ""
    return ""


def kill_tree(pid):
    with contextlib.suppress(OSError):
        os.kill(pid, signal.SIGSTOP)
        for child in processes.children(pid):
            kill_tree(child)
        os.kill(pid, signal.SIGKILL)


class Deploys:
    """A machine is a folder that is named after its port. `install` fills it, and returns the server's command."""

    PAGE = "use/web-applications.md"
    WORKERS = 2

    def setUp(self):
        super().setUp()
        self.scene(cell.Cell(1))
        self.environment = {**package.environment(self.cell), "PYTHONDONTWRITEBYTECODE": "1"}
        self.servers, self.lease_s = {}, 60
        (self.folder / "steps").touch()
        self.ports = [cell.free_ports(1), cell.free_ports(1)]
        for port in self.ports:
            (self.folder / str(port)).mkdir()
            (self.folder / str(port) / "steps").symlink_to("../steps")

    def block(self, folder, heading, language):
        text = self.documented(heading, language).replace("8000", folder.name)
        return re.sub(r"(ttl\D+)12", rf"\g<1>{self.lease_s}", text)

    def start(self, port):
        folder = self.folder / str(port)
        environment = {**self.environment, "MACHINE": str(port), "PM2_HOME": str(folder / "pm2")}
        server = self.servers[port] = self.enterContext(cell.Running(self.install(folder), cwd=folder, env=environment))
        self.addCleanup(lambda: server.process.poll() is None and kill_tree(server.process.pid))

    def stop(self, port):
        self.servers[port].signal(signal.SIGTERM)
        self.servers[port].process.wait(LEASE_LEFT_S)
        self.assertNotRegex(self.servers[port].complained(), "Traceback|Fatal|Exception")

    def restart(self, port):
        self.stop(port)
        self.start(port)

    def reload(self, port):
        self.servers[port].signal(signal.SIGHUP)

    def steps(self):
        return [tuple(map(int, line.split())) for line in (self.folder / "steps").read_text().split("\n")[:-1]]

    def next_step(self, above=0):
        """Waits for a further line with a token above the given one, and returns its token and machine."""
        known = len(self.steps())
        return cell.until(lambda: [step for step in self.steps()[known:] if step[0] > above], 30, "somebody leads")[-1]

    def workers_with(self, port, banner):
        """Waits until each worker of the machine has served the banner, and returns their pids."""
        seen = set()

        def all_have_it():
            self.assertIsNone(self.servers[port].process.poll(), self.servers[port].complained())
            pages = [page.split() for page in pool.map(ask, [port] * 4) if page]
            seen.update(pid for pid, text in pages if text == banner)
            return len(seen) >= self.WORKERS

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            cell.until(all_have_it, 40, f"each worker has the banner {banner}")
        return seen

    def publish(self, banner):
        self.cell.ok("put", "--parents", "/shop/banner", banner)
        return {port: self.workers_with(port, banner) for port in self.ports}

    def deploy(self, how, banner):
        """Replaces the workers of the machine that leads."""
        old = self.publish(banner)
        token, port = self.next_step()
        how(port)
        cell.until(lambda: not any(cell.is_alive(int(pid)) for pid in old[port]), 20, "the old workers have ended")
        ended = time.monotonic()
        self.next_step(above=token)
        self.assertLess(time.monotonic() - ended, LEASE_LEFT_S, f"the {how.__name__} has waited for a lease")
        self.workers_with(port, banner)

    def outage(self):
        """One machine serves through it, and the other starts during it."""
        steady, late = self.ports
        self.lease_s = 12
        self.stop(late)
        self.restart(steady)
        self.cell.ok("put", "/shop/banner", "before")
        self.workers_with(steady, "before")
        token, _ = self.next_step()
        self.cell.servers[0].kill()
        self.start(late)
        cell.stays(lambda: ask(steady).endswith(" before"), cell.sized(2, OUTAGE_S), "the last value is served")
        self.cell.servers[0].start()
        self.cell.wait_ready()
        if not cell.FULL:  # a long outage would have ended them
            for session in self.cell.json("session", "ls")["sessions"]:
                self.cell.ctl("session", "kill", str(session["session"]))
        self.publish("after")
        self.next_step(above=token)

    def assert_no_overlap(self):
        tokens = [token for token, _ in self.steps()]
        self.assertEqual(tokens, sorted(tokens))

    def test_one_worker_leads_through_deploys_and_an_outage(self):
        self.cell.ok("put", "--parents", "/shop/banner", "first")
        for port in self.ports:
            self.start(port)
        for number in range(cell.sized(2, 10)):
            self.deploy(self.reload if number % 2 else self.restart, f"banner-{number}")
        self.assert_no_overlap()
        self.outage()
        if cell.FULL:  # a killed session does not wait for its step
            self.assert_no_overlap()
        tokens = [int(ask(port, "POST", "/orders/7")) for port in 2 * self.ports]
        self.assertEqual(tokens, sorted(set(tokens)))
        for port in self.ports:
            self.stop(port)
        self.assertEqual(self.cell.json("locks", "/shop")["locks"], [])


class InPython(Deploys):
    def setUp(self):
        super().setUp()
        self.environment["PYTHONPATH"] += f":{registries.python_site('services-python', HERE / 'requirements.txt')}"

    def install_flask(self, folder):
        (folder / "shop.py").write_text(SHOP_PY)
        (folder / "app.py").write_text(self.block(folder, "In a web application", "python"))


class Gunicorn(InPython, manual.Page):
    def install(self, folder):
        self.install_flask(folder)
        (folder / "gunicorn.conf.py").write_text(self.block(folder, "gunicorn", "python"))
        return sys.executable, "-m", "gunicorn", "app:app"


@cell.full_only
class Uwsgi(InPython, manual.Page):
    def install(self, folder):
        self.install_flask(folder)
        (folder / "uwsgi.ini").write_text(self.block(folder, "uWSGI", "ini"))
        return shutil.which("uwsgi-core"), "--plugin", "python3", "uwsgi.ini"


@cell.full_only
class FastApi(InPython, manual.Page):
    def install(self, folder):
        (folder / "shop.py").write_text(SHOP_PY + SHOP_ASYNC_PY)
        (folder / "app.py").write_text(self.block(folder, "FastAPI", "python"))
        patience = "--timeout-worker-healthcheck", "60"  # on a busy machine, a worker needs over 5 s to start
        return sys.executable, "-m", "uvicorn", "--port", folder.name, "--workers", "2", *patience, "app:app"


class WithGateway(Deploys):
    def setUp(self):
        super().setUp()
        self.environment["COORD_GATEWAY"] = self.enterContext(gateways.Gateway(self.cell)).url


@cell.full_only
class SpringBoot(WithGateway, manual.Page):
    WORKERS = 1
    reload = Deploys.restart

    def install(self, folder):
        path = f"classes-{self.lease_s}:{clients.GSON}:{registries.class_path('services-java', HERE / 'pom.xml')}"
        if not (classes := folder / f"classes-{self.lease_s}").exists():
            (folder / "Shop.java").write_text(SHOP_JAVA)
            (folder / "ShopController.java").write_text(self.block(folder, "Spring Boot", "java"))
            sources = [*folder.glob("*.java"), *clients.ROOT.glob("libcoord/java/src/main/java/coord/*.java")]
            clients.succeed("javac", "-proc:none", "-cp", path, "-d", classes, *sources)
        address = "--server.address=127.0.0.1", f"--server.port={folder.name}"
        return "java", *clients.SHORT_LIVED_JVM, "-cp", path, "Shop", *address


@cell.full_only
class Pm2(WithGateway, manual.Page):
    OFFLINE = {"PM2_DISCRETE_MODE": "true", "PM2_DISABLE_VERSION_CHECK": "true"}

    def setUp(self):
        super().setUp()
        install = "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"
        modules = self.folder / "node_modules"
        shutil.copytree(registries.fetched("services-js", HERE.glob("package*.json"), *install) / modules.name, modules)
        shutil.copytree(clients.ROOT / "libcoord/js", modules / "coord-client")
        self.pm2 = "node", modules / "pm2/bin/pm2"
        self.environment.update(self.OFFLINE)

    def install(self, folder):
        (folder / "shop.mjs").write_text(SHOP_JS)
        (folder / "app.mjs").write_text(self.block(folder, "pm2", "js"))
        return *self.pm2, "start", "app.mjs", "--instances", "2", "--kill-timeout", "10000", "--no-daemon"

    def order(self, port, verb):
        clients.succeed(*self.pm2, verb, "app", seconds=60, PM2_HOME=f"{self.folder}/{port}/pm2", **self.OFFLINE)

    def reload(self, port):
        self.order(port, "reload")

    def stop(self, port):
        self.order(port, "stop")
        super().stop(port)


if __name__ == "__main__":
    cell.main()
