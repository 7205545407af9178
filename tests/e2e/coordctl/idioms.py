"""The rule for jobs, as a table of shell idioms. It is frozen: a row may be added, but no fate may change.

Each idiom runs under `coordctl lock`, and starts one watched process. These commands are on its PATH:

    server     the watched process; it runs in the foreground until it is killed
    up         a health check; it returns once the server runs and the guardian has seen it
    ctl start  like pg_ctl, it starts the server in a session of its own, and waits until it is up
    master     like PostgreSQL, it runs the server as a worker in a session of its own, and waits for that
    crash SIG  like a master that this signal kills once its worker is up
    hold       it waits until a signal ends it; coordctl then gets the row's signal"""

import signal
from typing import NamedTuple

COMMANDS = {
    "server": 'echo $$ >"$HERE/pid"; exec sleep 100',
    "up": 'exec flock --shared "$HERE/gate" true',
    "ctl": "setsid server & up; echo started",
    "master": "setsid server & wait",
    "crash": 'ulimit -c 0; setsid server & up; kill -"$1" $$',
    "hold": ': >"$HERE/holds"; exec sleep 100',
}

STAYS, ENDS, AWAITED = "stays", "ends", "keeps the lock until it ends"


class Idiom(NamedTuple):
    fate: str
    script: str
    code: int = 0  # of coordctl
    before_6_15: str | None = None  # the fate on such a kernel, if it differs
    in_dash: str | None = None  # the script, if dash needs other words
    told: int | None = None  # a signal for coordctl
    starts_in_trap: bool = False  # the signal comes before the server
    options: tuple[str, ...] = ()
    needs_root: bool = False


POPEN = """python3 -c 'import subprocess as s; p = s.Popen("server", start_new_session=True); %s'"""
TIMEOUT = "timeout 60 sh -c '%s & up; kill -ALRM $PPID; wait'"  # ALRM tells timeout that the time is over

TABLE = [
    # The launcher has ended.
    Idiom(STAYS, "setsid server & up"),
    Idiom(STAYS, "setsid --fork server; up"),
    Idiom(STAYS, "(setsid server &); up"),
    Idiom(STAYS, "nohup setsid server >log 2>&1 </dev/null & up"),
    Idiom(STAYS, "setsid server & disown; up"),
    Idiom(STAYS, "pid=$(setsid server >log 2>&1 & echo $!); up"),
    Idiom(STAYS, "echo one | xargs setsid --fork server; up"),
    Idiom(STAYS, "ctl start"),
    Idiom(STAYS, "exec ctl start"),
    Idiom(STAYS, "ctl start >log 2>&1 & wait"),
    Idiom(STAYS, "timeout 60 ctl start"),
    Idiom(STAYS, "flock --close mutex ctl start"),
    Idiom(STAYS, "su -c 'ctl start'", needs_root=True),
    Idiom(STAYS, 'start-stop-daemon --start --background --pidfile "$HERE/pid" --startas "$(command -v server)"; up'),
    Idiom(STAYS, POPEN % 's.run("up")'),

    # The launcher still runs when the script exits.
    Idiom(STAYS, "cd . && setsid server >log 2>&1 & up"),
    Idiom(STAYS, "cd . && nohup setsid server >log 2>&1 & up"),
    Idiom(STAYS, "test -e running || setsid server & up"),
    Idiom(STAYS, "start() { cd .; setsid server >log 2>&1; }; start & up"),
    Idiom(STAYS, "(cd .; setsid server; echo stopped) & up"),
    Idiom(STAYS, "{ setsid server; echo stopped; } >log 2>&1 & up"),
    Idiom(STAYS, "if true; then setsid server; fi & up"),
    Idiom(STAYS, "for n in 1; do cd . && setsid server & done; up"),
    Idiom(STAYS, "while setsid server; do :; done & up"),
    Idiom(STAYS, "sh -c 'setsid server; echo stopped' & up"),
    Idiom(STAYS, "cd . && setsid server 2>&1 | cat >log & up"),
    Idiom(STAYS, "setsid --fork --wait server & up"),
    Idiom(STAYS, "(ctl start; sleep 100) & up"),
    Idiom(STAYS, "master & up"),
    Idiom(STAYS, "(trap '' TERM; setsid server; echo stopped) & up"),
    Idiom(STAYS, POPEN % "p.wait()" + " & up"),

    # The script fails, but it does not crash.
    Idiom(STAYS, "set -e; ctl start; false", 1),
    Idiom(STAYS, "set -e; cd . && setsid server & up; no-such-command", 127),
    Idiom(STAYS, "trap 'ctl start' EXIT; set -eo pipefail; yes | head -1", 141, in_dash="trap 'ctl start' EXIT; exit 141"),
    Idiom(STAYS, "trap 'setsid server & up' EXIT; exit 141", 141),
    Idiom(STAYS, "trap 'cd . && setsid server & up' EXIT; exit 141", 141),
    Idiom(STAYS, "(setsid server & up; exit 141); true"),
    Idiom(STAYS, "crash PIPE; true"),  # as in `pg_ctl start | head -1`
    Idiom(STAYS, "setsid server & up; exit 129", 129),  # as after a wrong option of git
    Idiom(STAYS, "setsid server & up; exit 130", 130),
    Idiom(STAYS, "set -e; ctl start; sh -c 'kill -TERM $$'; echo done", 143),
    Idiom(STAYS, "setsid server & up; exit 255", 255),

    # The server has no session of its own.
    Idiom(AWAITED, "server & up"),
    Idiom(AWAITED, "nohup server >log 2>&1 & up"),
    Idiom(AWAITED, "(server &); up"),
    Idiom(AWAITED, "cd . && server & up"),
    Idiom(AWAITED, "server & disown; up"),
    Idiom(AWAITED, "timeout 60 server & up"),
    Idiom(AWAITED, "echo | tee >(server); up", in_dash="echo | server & up"),
    Idiom(AWAITED, "(server; echo stopped) & up; kill $!"),
    Idiom(ENDS, "server & up; exit 1", 1),
    Idiom(ENDS, "trap 'exit 0' TERM; server & up; hold", told=signal.SIGTERM),

    # A filter reads the daemon's output.
    Idiom(STAYS, "setsid server | cat | cat >log & up"),
    Idiom(STAYS, "exec > >(tee log); ctl start", in_dash="ctl start | tee log & up"),
    Idiom(STAYS, "(setsid server 5>&1 >log &) | cat & up"),  # as ssh's ControlPersist does with a ProxyCommand

    # A crash or a signal makes an orphan.
    Idiom(ENDS, "exec crash KILL", 137),
    Idiom(ENDS, "exec crash TERM", 143),
    Idiom(ENDS, "exec crash PIPE", 141),
    Idiom(ENDS, "crash KILL; exit $?", 137),
    Idiom(ENDS, "set -e; crash SEGV; echo done", 139),
    Idiom(ENDS, "crash ABRT || exit", 134),
    Idiom(ENDS, "su -c 'exec crash KILL'", 137, needs_root=True),
    Idiom(ENDS, "runuser -c 'exec crash KILL'", 137, needs_root=True),
    Idiom(ENDS, "cd . && setsid server & up; kill -KILL $$", 137),
    Idiom(ENDS, "master & up; exit 137", 137),
    Idiom(ENDS, "crash KILL; echo done", before_6_15=STAYS),
    Idiom(ENDS, "crash TERM; exit $?", 143, before_6_15=STAYS),
    Idiom(ENDS, "master & up; kill $!; wait", before_6_15=STAYS),
    Idiom(STAYS, "ctl start; exit 137", 137, before_6_15=ENDS),

    # A time limit has ended the work, and timeout reports that with 124.
    Idiom(ENDS, "exec " + TIMEOUT % "master", 124),
    Idiom(ENDS, TIMEOUT % "master" + "; exit $?", 124),
    Idiom(ENDS, "exec " + TIMEOUT % 'su -c "server; echo sent"', 124, needs_root=True),
    Idiom(ENDS, "exec " + TIMEOUT % 'runuser -c "server; echo sent"', 124, needs_root=True),
    Idiom(ENDS, "cd . && setsid server & up; exit 124", 124),
    Idiom(STAYS, "ctl start; exit 124", 124, before_6_15=ENDS),

    # coordctl gets a signal.
    Idiom(STAYS, "ctl start; hold", 143, told=signal.SIGTERM),
    Idiom(STAYS, "trap 'ctl start; exit 143' TERM; hold", 143, told=signal.SIGTERM, starts_in_trap=True),
    Idiom(STAYS, "trap 'ctl start; exit 0' TERM; hold", told=signal.SIGTERM, starts_in_trap=True),
    Idiom(ENDS, "trap 'master & up; exit 0' TERM; hold", told=signal.SIGTERM, starts_in_trap=True),
    Idiom(ENDS, "setsid server & up; hold", 143, told=signal.SIGTERM),
    Idiom(ENDS, "trap 'exit 0' TERM; cd . && setsid server & up; hold", told=signal.SIGTERM),
    Idiom(ENDS, "trap 'exit 1' HUP; setsid server & up; hold", 1, told=signal.SIGHUP),
    Idiom(STAYS, "trap : HUP; nohup master >log & up; hold; true", told=signal.SIGHUP),

    # The strict form.
    Idiom(ENDS, "server & up", options=("--no-daemons",)),
    Idiom(ENDS, "ctl start", options=("--no-daemons",)),
    Idiom(ENDS, "setsid --fork server; up", options=("--no-daemons",)),
    Idiom(ENDS, "cd . && setsid server & up", options=("--no-daemons",)),
]
