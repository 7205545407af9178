"""The command line that tests/bench/compare, zookeeper and byzantine share."""

import argparse
import dataclasses
import json
import os
import pathlib
import resource
import signal
import sys
import tempfile
import threading
import time

import distance
import installed
import machine
import prepare
import table
from results import Results, last_run
from rows import COMPARISON, CPU, P50, RATE, Row, Table
from services import RELAY, generator_of
from turns import FAILURES, Turns
from workloads import CELLS, OURS, RELAYED, RELEASE, WORKLOADS

PAGES = [pathlib.Path(prepare.ROOT, name) for name in ("docs/reference/performance.md", "tests/bench/README.md")]
ENDINGS = signal.SIGINT, signal.SIGTERM, signal.SIGHUP


def _options(description: str | None, rows: list[Row], out: str, jvm_warmup_s: float) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name, text in (("main", "only the main rows"), ("quick", "two turns of the main rows"),
                       ("resume", "add turns to the last run in --out"),
                       ("show", "print the tables of the last run in --out"),
                       ("as-page", "print tables as the manual has them, without targets and the last release"),
                       ("page", "write that run into the pages that have its tables")):
        parser.add_argument(f"--{name}", action="store_true", help=text)
    parser.add_argument("--agree", metavar="FILE", help="compare that run with the last other one in FILE")
    parser.add_argument("--patience", type=float, help=argparse.SUPPRESS)  # of 0.3.0; it has no effect
    known = {"workloads": list(dict.fromkeys(row.workload for row in rows)),
             "against": list(dict.fromkeys(name for row in rows for name in row.services if name != rows[0].ours))}
    for name, all_of in known.items():
        parser.add_argument(f"--{name}", type=lambda text: list(filter(None, text.split(","))), default=all_of,
                            metavar="A,B", help=f"some of {', '.join(all_of)}; default: all")
    for name, default, text in (
            ("bin", "", "the tree's programs, with its shared library in ../lib; default: build the release preset"),
            ("release-bin", "", "the same of the last release; default: build it from the history"),
            ("peers-bin", f"{prepare.ROOT}/build/peers", "where the peers' generators are built"),
            ("out", f"{prepare.ROOT}/build/{out}", "gets a JSON line for each turn"),
            ("minutes", 0.0, "the time for measuring; default: the sum of the rows' budgets"),
            ("reps", 0, "exactly so many turns for each row, however long they take"),
            ("jvm-warmup", float(jvm_warmup_s), "seconds of load before ZooKeeper is measured"),
            ("nice", 0, "of servers and load; only root may go below 0"),
            ("top", "/tmp", "where data is kept meanwhile"), ("medium", "disk", "what that is"),
            ("port", 7800, "the first of 30 ports"), ("lock", "/tmp/bench.lock", "held while measuring")):
        parser.add_argument(f"--{name}", type=type(default), default=default,
                            help=text + ("; default: %(default)s" if default else ""))
    options = parser.parse_args()
    for name, all_of in known.items():
        if unknown := set(getattr(options, name)) - set(all_of):
            parser.error(f"--{name}: there is no {', '.join(sorted(unknown))}")
    if options.reps < 0 or options.minutes < 0:
        parser.error("--reps and --minutes must be positive")
    if options.quick:
        options.main, options.reps = True, 2
    return options


def selected(rows: list[Row], options: argparse.Namespace) -> list[Row]:
    present = {rows[0].ours, *options.against}
    return [dataclasses.replace(row, against=tuple(name for name in row.against if name in present),
                                beside=row.beside if row.beside in present else "")
            for row in rows if row.workload in options.workloads and (row.main or not options.main)
            and row.ours in present and (row.beside or present & set(row.against))]


def _prepare(services: set[str], options: argparse.Namespace, top: str) -> dict[str, str]:
    """Returns the versions of the peers."""
    if not options.bin:
        prepare.build(*prepare.COMPARED, *([RELAY] if RELAYED in services else []))
    options.bin, options.peers_bin = map(os.path.abspath, (options.bin or prepare.RELEASE, options.peers_bin))
    prepare.generator(options.bin, generator_of(OURS, top))
    prepare.cache_server(options.bin)
    if RELEASE in services:
        options.release_bin = os.path.abspath(options.release_bin or prepare.last_release())
        prepare.generator(options.release_bin, generator_of(RELEASE, top), f"{prepare.ROOT}/tests/bench/last_release.c")
        prepare.cache_server(options.release_bin)
    peers = {prepare.base(name) for name in services - set(CELLS)} | ({"zookeeper"} if RELAYED in services else set())
    for name in peers:
        prepare.peer(name, options.peers_bin)
    return {name: installed.version(name) for name in sorted(peers)}


def _end(*_: object) -> None:
    """A second signal must not cut the clean-up short: paused servers would stay."""
    for number in ENDINGS:
        signal.signal(number, lambda *_: None)
    sys.exit(f"{machine.PROGRAM}: interrupted; --resume continues the last run")


def _measure(rows: list[Row], options: argparse.Namespace) -> Results:
    results = Results(last_run(options.out) if options.resume else ())
    began = results.lines[0]["run"] if results.lines else time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime())
    stamp: dict = {"run": began, "machine": machine.description()}
    writing = threading.Lock()

    def keep(line: dict) -> None:
        with writing, open(options.out, "a", encoding="utf-8") as out:
            results.add(line | stamp)
            print(json.dumps(line | stamp), file=out)
            text = ", ".join(table.shown(field, line[field]) for field in (RATE, P50, CPU) if field in line)
            machine.say(f"{time.strftime('%T')} {line['workload']:28} {line['rep']:2} {line['peer']:15} "
                        f"{line['placement']:8} {line['turn_s']:5.1f} s  {line.get('error', text)}")

    for number in ENDINGS:
        if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
            signal.signal(number, _end)
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    os.makedirs(os.path.dirname(os.path.abspath(options.out)), exist_ok=True)
    # To build disturbs others that measure, too.
    with machine.locked(options.lock), \
            tempfile.TemporaryDirectory(prefix="coord-compare-", dir=os.path.abspath(options.top)) as top:
        stamp["versions"] = _prepare({name for row in rows for name in row.services}, options, top)
        if any(WORKLOADS[row.workload].distant for row in rows):
            distance.isolate()
        try:
            if options.nice:
                machine.set_niceness("self", options.nice)
            Turns(options, top, results, keep).measure(rows)
        finally:
            if options.nice:
                machine.set_niceness("self", 0)
    return results


def _write_page(results: Results, tables: list[Table], out: str) -> None:
    pages = {path: path.read_text(encoding="utf-8") for path in PAGES}
    for each in tables:
        for path, page in pages.items():
            if f"<!-- {each.name} " in page:
                pages[path] = table.filled(page, results, each)
    for path, page in pages.items():
        path.write_text(page, encoding="utf-8")
    if COMPARISON in tables:
        machine.run([f"{prepare.ROOT}/tests/bench/plot", "--in", out], prepare.INSTALL_S)


def _command(tables: list[Table], rows: list[Row], options: argparse.Namespace) -> bool:
    if not rows:
        raise RuntimeError("these options leave no row")
    stored = options.show or options.page or options.agree
    results = Results(last_run(options.out)) if stored else _measure(rows, options)
    if not results.lines or "machine" not in results.lines[0]:
        raise RuntimeError(f"{options.out} has no run in turns")
    if options.agree:
        other = Results(last_run(options.agree, but=results.lines[0]["run"]))
        if not other.lines:
            raise RuntimeError(f"{options.agree} has no other run")
        text = "\n".join(table.agreement(results, other, rows))
        print(text or "The runs have no interval in common.")
        return bool(text) and "DISAGREE" not in text
    if options.page:
        _write_page(results, tables, options.out)
    else:
        for each in tables:
            some = [row for row in each.rows if row.workload in options.workloads and (row.main or not options.main)]
            for line in table.figures(results, some, not options.as_page) + table.costs(results, some, not options.as_page):
                print(line)
        print(table.origin(results))
    missing = {f"{name} {row.workload}" for row in rows for name in row.services if not options.show
               and ((entry := results.best(row, name)) is None or results.given_up(entry))}
    if missing:
        machine.say("not measured: " + ", ".join(sorted(missing)))
    return not missing


def main(description: str | None, tables: list[Table], out: str, jvm_warmup_s: float = 65) -> None:
    """Exits with 1 if something was not measured, or if two runs disagree."""
    rows = [row for each in tables for row in each.rows]
    options = _options(description, rows, out, jvm_warmup_s)
    try:
        sys.exit(0 if _command(tables, selected(rows, options), options) else 1)
    except FAILURES as e:
        sys.exit(f"{machine.PROGRAM}: {e}")
