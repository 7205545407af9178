#!/usr/bin/python3
"""Plays the page "Scheduled jobs" with the real frameworks. The files beside this one pin their versions.

Each timer is changed to fire every second, and each period to three seconds. So most calls must skip their tick."""

import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import sys

import yaml
from support import cell, clients, gateways, manual, package, registries, replicas

import coord

HERE = pathlib.Path(cell.ROOT, "tests/e2e/schedulers")
PERIOD_MS = 3000
EVERY_SECOND = {'"0 0 3 * * *"': '"* * * * * *"'}
REPORTS_PY = """def send_report(grant):
    with open("ticks", "a") as file:
        print(grant.tick.isoformat(), file=file)
"""
SLOW_REPORTS_PY = """import os, time
def send_report(grant):
    print("begun", flush=True)
    while not os.path.exists("interrupted"):
        time.sleep(0.02)
    grant.lost.wait(1)  # a close of the cell would come in this time
"""
REPORTS_JS = """import { appendFileSync } from "node:fs";
export const sendReport = (grant) => appendFileSync("ticks", `${grant.tick.getTime()}\\n`);
"""
REPORTS_GO = """package reports
import ("context"; "fmt"; "os"; "coord.example/coord")
var file, _ = os.Create("ticks")
func Send(_ context.Context, g coord.Grant) error { _, err := fmt.Fprintln(file, g.Tick.UnixMilli()); return err }
"""
REPORTS_JAVA = """import java.nio.file.*;
@org.springframework.scheduling.annotation.EnableScheduling
public class Reports {
  static void send(coord.Grant grant) {
    try {
      Files.writeString(Path.of("ticks"), grant.tick() + "\\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    } catch (java.io.IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }
  public static void main(String[] args) {
    ShedLock.run();
    new org.springframework.context.annotation.AnnotationConfigApplicationContext(Reports.class, ReportJob.class);
  }
}"""
CELERY_CONFIG = """broker_url = "filesystem://"
broker_transport_options = {"data_folder_in": "queue", "data_folder_out": "queue", "polling_interval": 0.2}
"""
SHEDLOCK_JAVA = """import java.time.*;
import net.javacrumbs.shedlock.core.*;
public class ShedLock {
  static final Duration HOUR = Duration.ofHours(1);
  static LockConfiguration terms(String name, Duration most, Duration least) { return new LockConfiguration(Instant.now(), name, most, least); }
  static void run() {
    LockProvider provider = new CoordLockProvider(coord.Cell.create());
    LockingTaskExecutor executor = new DefaultLockingTaskExecutor(provider);
    for (int i = 0; i < 2; i++) {
      executor.executeWithLock((Runnable) () -> System.out.println("rival: " + provider.lock(terms("free", HOUR, Duration.ZERO))),
                               terms("free", HOUR, Duration.ZERO));
      executor.executeWithLock((Runnable) () -> System.out.println("at least"), terms("least", HOUR.multipliedBy(9), HOUR));
    }
    provider.lock(terms("longer", HOUR, Duration.ZERO)).get().extend(HOUR.multipliedBy(3), Duration.ZERO).get();
    SimpleLock ended = provider.lock(terms("ended", Duration.ofMillis(1), Duration.ZERO)).get();
    while (provider.lock(terms("ended", HOUR, Duration.ZERO)).isEmpty()) {}
    ended.unlock();
  }
}"""


class Page(manual.Page):
    PAGE = "use/scheduled-jobs.md"

    def setUp(self):
        super().setUp()
        self.scene(cell.Cell(1))

    def write(self, name, text, changes=None):
        for old, new in (changes or {}).items():
            self.assertIn(old, text)
            text = text.replace(old, new)
        (self.folder / name).parent.mkdir(exist_ok=True)
        (self.folder / name).write_text(text)

    def gateway(self):
        return {"COORD_GATEWAY": self.enterContext(gateways.Gateway(self.cell)).url}

    def runs_once_per_tick(self, *command, **environment):
        """Returns the lines that the command has printed."""
        def ticks():
            return list(map(replicas.ms_of, (self.folder / "ticks").read_text().split("\n")[:-1]))

        self.write("ticks", "")
        with (coord.connect(self.cell.endpoints) as own, own.watch("/jobs/report", lock=True, from_revision=own.get("/ready").revision) as events,
              cell.Running(command, cwd=self.folder, env={**package.environment(self.cell), **environment}, start_new_session=True) as run):
            calls_count = records_count = 0
            try:
                while records_count < 2 or calls_count < records_count + 2:
                    kind = events.get(cell.deadline(60)).kind
                    calls_count += kind == coord.EventKind.LOCK_FREE
                    records_count += kind == coord.EventKind.CONTENT
                    self.assertLess(calls_count, 30)
            except (coord.Timeout, AssertionError) as error:
                raise AssertionError(f"{calls_count} calls, {records_count} records: {run.said()}{run.complained()}") from error
            finally:
                os.killpg(run.process.pid, signal.SIGKILL)  # Celery has a child
            self.assertIn(replicas.ms_of(json.loads(own.get("/jobs/report").value)["tick"]), ticks())
            self.assertEqual(ticks(), sorted({tick for tick in ticks() if tick % PERIOD_MS == 0}))
            return run.lines()


class Shell(Page):
    def setUp(self):
        super().setUp()
        self.names.update({"a:7400,b:7400,c:7400": self.cell.endpoints, "/usr/bin": cell.BIN, "/usr/local/bin/report": "echo reported"})
        self.names["--once-at '0 3 * * *'"] = "--once-at '0 3 29 2 *'"  # so that no tick begins during a test
        self.names["COORD_TLS=/etc/report/tls"] = ""  # test_crontabs.py has a cell with TLS
        self.names["@daily"] = "@yearly"

    def test_the_commands(self):
        self.assertNotIn("not again", self.follow("Scheduled jobs"))
        self.follow("Pause a job")

    def test_a_skipped_tick_leaves_the_file(self):
        self.program("dump", "echo dumped")
        for _ in range(2):
            self.follow("Redirections and background steps")
            self.assertEqual((self.folder / "file").read_text(), "dumped\n")

    def test_cron(self):
        lines = re.sub(r"(?m)^0 \d \* \* \* ", "", self.documented("Scheduled jobs", "crontab"))
        self.assertEqual([self._script(lines) for _ in range(2)], ["reported\n", ""])
        self.cell.ctl("lock", "--once-at=@yearly", "/jobs/other", "--", "false")
        self.assertRegex(self._script(lines), "/jobs/other +failed")

    def test_the_command_of_the_cronjob(self):
        spec = yaml.safe_load(self.documented("A Kubernetes CronJob", "yaml"))["spec"]
        (container,) = spec["jobTemplate"]["spec"]["template"]["spec"]["containers"]
        line = shlex.join(container["command"] + container["args"]).replace("/opt/coord/bin/", "")
        self.assertIn(f"--once-at '{spec['schedule']}' --zone {spec['timeZone']} ", line)
        self.assertEqual([self._script(line) for _ in range(2)], ["reported\n", ""])

    def test_a_systemd_timer(self):
        service, timer = (self._real(block.text, "") for block in manual.blocks("use/scheduled-jobs.md", "A systemd timer"))
        self.write("report.service", service)
        self.write("report.timer", timer)
        self.assertEqual(clients.succeed("systemd-analyze", "verify", "--man=no", self.folder / "report.timer"), "")
        line = " ".join(re.findall(r"(?m)^(?:Environment|ExecStart)=(.*)", service))
        self.assertEqual([self._script(line) for _ in range(2)], ["reported\n", ""])


class Collector(manual.Page):
    PAGE = "reference/scheduled-jobs.md"

    def test_trouble_reaches_the_file(self):
        self.scene(cell.Cell(1)).ctl("lock", "--once-at=@yearly", "/jobs/report", "--", "false")
        self.names["/var/lib/prometheus/node-exporter"] = str(self.folder)
        self.follow("Prometheus")
        self.assertIn('coord_job_trouble{path="/jobs/report"} 1\n', (self.folder / "jobs.prom").read_text())


class Python(Page):
    def setUp(self):
        super().setUp()
        site = registries.python_site("schedulers-python", HERE / "requirements.txt")
        self.path = f"{self.folder}:{site}:{package.SITE}"
        self.write("reports.py", REPORTS_PY)

    def test_apscheduler(self):
        self.write("main.py", self.documented("APScheduler", "python"), {"hour=3": 'second="*"', "24 * 3600": "3"})
        self.runs_once_per_tick(sys.executable, "main.py", PYTHONPATH=self.path)

    def test_ctrl_c_lets_a_running_job_record_its_tick(self):
        self.write("reports.py", SLOW_REPORTS_PY)
        self.write("main.py", self.documented("APScheduler", "python"), {"hour=3": 'second="*"'})
        environment = {**package.environment(self.cell), "PYTHONPATH": self.path}
        with cell.Running([sys.executable, "main.py"], cwd=self.folder, env=environment) as run:
            cell.until(lambda: run.said() and "running instances" in run.complained(), 60, "the scheduler knows that the job runs")
            run.signal(signal.SIGINT)
            self.write("interrupted", "")
            run.wait()
        self.assertEqual([job["state"] for job in self.cell.json("job", "ls", "/jobs")["jobs"]], ["ok"])

    def test_an_uneven_schedule(self):
        self.write("main.py", self.documented("An uneven schedule", "python"),
                   {'hour="9,17"': 'second="*/3"', "hours=1": "minutes=1", "(report, trigger)": '(report, "cron", second="*")'})
        self.runs_once_per_tick(sys.executable, "main.py", PYTHONPATH=self.path)

    @cell.full_only
    def test_celery_beat(self):
        self.write("jobs.py", self.documented("Celery beat", "python"),
                   {"crontab(hour=3, minute=0)": "crontab(hour=3, minute=0) and 1", "24 * 3600": "3"})
        self.write("settings.py", CELERY_CONFIG)
        (self.folder / "queue").mkdir()
        self.runs_once_per_tick(sys.executable, "-m", "celery", "--app=jobs", "worker", "--beat", "--pool=solo", "--without-mingle",
                                PYTHONPATH=self.path, CELERY_CONFIG_MODULE="settings")


class JavaScript(Page):
    def setUp(self):
        super().setUp()
        folder = registries.fetched("schedulers-js", HERE.glob("package*.json"), "npm", "ci", "--ignore-scripts", "--no-audit",
                                    "--no-fund", "--no-update-notifier")
        shutil.copytree(folder, self.folder, dirs_exist_ok=True)
        shutil.copytree(clients.ROOT / "libcoord/js", self.folder / "node_modules/coord-client")
        self.write("reports.js", REPORTS_JS)

    def test_an_uneven_schedule(self):
        text = self.documented("An uneven schedule", "js")
        late_replica = text.splitlines()[-1].replace("cell.once(", "setTimeout(cell.once.bind(cell), 1500, ")
        self.write("main.js", text + late_replica, {"0 0 9,17": "*/3 * *"})
        self.runs_once_per_tick("node", "main.js", **self.gateway())

    def test_node_cron(self):
        self.write("main.js", self.documented("node-cron", "js"), {**EVERY_SECOND, "24 * 3600": "3"})
        self.runs_once_per_tick("node", "main.js", **self.gateway())


@cell.full_only
class Go(Page):
    def test_gocron(self):
        go = registries.current_go()  # gocron needs a later one than Debian 12 has
        shutil.copytree(registries.fetched("schedulers-go", HERE.glob("go.*"), go, "mod", "download"), self.folder, dirs_exist_ok=True)
        self.write("reports/reports.go", REPORTS_GO)
        self.write("main.go", self.documented("gocron", "go"), {**EVERY_SECOND, "24*time.Hour": "3*time.Second"})
        clients.succeed(go, "mod", "edit", "-require=coord.example/coord@v0.0.0",
                        f"-replace=coord.example/coord={clients.ROOT}/libcoord/go", cwd=self.folder)
        clients.succeed(go, "build", "-ldflags=-s -w", "-o", "main", cwd=self.folder, seconds=300)
        self.runs_once_per_tick("./main", **self.gateway())


@cell.full_only
class Java(Page):
    def compile(self):
        """Returns the command that runs a class."""
        jars = registries.class_path("schedulers-java", HERE / "pom.xml")
        path = f"classes:{clients.GSON}:{jars}"
        clients.succeed("javac", *("-J" + option for option in clients.SHORT_LIVED_JVM), "-proc:none", "-cp", path, "-d", "classes",
                        "-sourcepath", clients.ROOT / "libcoord/java/src/main/java", *self.folder.glob("*.java"), cwd=self.folder)
        return "java", *clients.SHORT_LIVED_JVM, "-cp", path

    def test_spring_and_shedlock(self):
        self.write("Reports.java", REPORTS_JAVA)
        self.write("ReportJob.java", self.documented("Spring", "java"), {**EVERY_SECOND, "ofDays(1)": "ofSeconds(3)"})
        self.write("ShedLock.java", SHEDLOCK_JAVA)
        self.write("CoordLockProvider.java", self.documented("ShedLock", "java"))
        said = self.runs_once_per_tick(*self.compile(), "Reports", **self.gateway())
        self.assertEqual(said, ["rival: Optional.empty", "at least", "rival: Optional.empty"])
        hours = {lock["path"]: round(lock["holders"][0]["lease_left_ms"] / 3_600_000) for lock in self.cell.json("locks", "/shedlock")["locks"]}
        self.assertEqual(hours, {"/shedlock/least": 1, "/shedlock/longer": 3, "/shedlock/ended": 1})


if __name__ == "__main__":
    cell.main()
