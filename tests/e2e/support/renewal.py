"""Replaces every machine of a cell under load, for test_members.py and tests/bench/replace."""


from support import cell

PREFIX = "/renewal"


def _sessions(own, programs):
    pids = {program.process.pid for program in programs}
    return {s["session"] for s in own.json("session", "ls")["sessions"] if s["pid"] in pids}


def _demand(condition, text):
    if not condition:
        raise AssertionError(text)


def replace_all(own, clients, inflight, writes_between, kills):
    """Replaces the leader whenever it is one of the original servers. `kills` says for each turn
    whether the old server is killed first. Fails if an acknowledged write is lost or a session
    ends. Yields (old, new, led, longest pause between two writes in ms) for each turn."""
    load = [cell.BENCH, "--warmup", "0", "--seconds", str(cell.WRITER_S), "--clients", str(clients),
            "--inflight", str(inflight), "write-throughput"]
    with cell.Running(load, env=own.environment()) as bench, cell.Writer(own, PREFIX) as writer, \
            own.begin("lock", "/renewal-lock") as holder:
        programs = (bench, writer, holder)
        sequencer = holder.line().split()[-1]
        cell.until(lambda: len(_sessions(own, programs)) >= clients + 2, 20, "the load has begun")
        writer.line(len(writer.lines()) + writes_between, 60)
        sessions, left, seen = _sessions(own, programs), list(own.servers), len(writer.lines())
        for kill in kills:
            leader = own.leader()
            old = leader if leader in left else left[0]
            left.remove(old)
            if kill:
                old.kill()
            new = own.replace(old)
            _demand(kill or old.wait() == cell.REMOVED, f"member {old.id} did not exit as removed")
            writer.line(len(writer.lines()) + writes_between, 60)
            lines = [line.split() for line in writer.lines()[seen:]]
            seen += len(lines)
            _demand(all(words[0] == "ack" for words in lines), "a write was not acknowledged")
            yield old, new, old is leader, max(int(words[2]) for words in lines)
        for program in programs:
            _demand(program.process.poll() is None, "a client has ended: " + program.complained())
        _demand(_sessions(own, programs) == sessions, "a session has ended")
        own.ok("check", sequencer)
        writer.end()
        lost = own.missing(PREFIX, writer.acknowledged())
        _demand(not lost, f"acknowledged writes are lost: {sorted(lost)}")
    own.wait_agree()
