#!/usr/bin/python3
"""What a command sends before it knows its cell does no harm, wherever and whenever it arrives."""

import contextlib
import itertools
import socket
import threading
import unittest

from support import cell, metrics

PREFACE_BYTES, HEAD_BYTES = 24, 9
DATA, HEADERS, RST_STREAM = 0, 1, 3
STATUS_STREAM, GET_STREAM = 1, 3
REFUSED_STREAM = 7
OTHER_ID = "ee" * 16


def frames(file):
    """Yields the type, the stream and the bytes of each HTTP/2 frame."""
    while len(head := file.read(HEAD_BYTES)) == HEAD_BYTES:
        yield head[3], int.from_bytes(head[5:], "big"), head + file.read(int.from_bytes(head[:3], "big"))


class Tampering(contextlib.ExitStack):
    """A proxy that replaces the server's DATA frames of one stream, on its first connection."""

    def __init__(self, server, stream, replacement):
        super().__init__()
        self.server, self.stream, self.replacement = server, stream, replacement
        listener = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.callback(listener.shutdown, socket.SHUT_RDWR)
        self.address = f"127.0.0.1:{listener.getsockname()[1]}"
        threading.Thread(target=self.accept, args=[listener], daemon=True).start()

    def accept(self, listener):
        with contextlib.suppress(OSError):
            for number in itertools.count():
                near = self.enter_context(listener.accept()[0])
                far = self.enter_context(socket.create_connection(("127.0.0.1", self.server.port)))
                threading.Thread(target=self.ask, args=[near, far], daemon=True).start()
                threading.Thread(target=self.answer, args=[far, near, number == 0], daemon=True).start()

    def ask(self, near, far):
        with contextlib.suppress(OSError):
            while data := near.recv(65536):
                far.sendall(data)

    def answer(self, far, near, tampers):
        with contextlib.suppress(OSError), far.makefile("rb") as file:
            for kind, stream, frame in frames(file):
                near.sendall(self.replacement if tampers and (kind, stream) == (DATA, self.stream) else frame)


class Watched(metrics.Watched, cell.Cell):
    pass


class FirstFlight(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.own = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))
        cls.other = cls.enterClassContext(cell.Cell(1, cell_id=OTHER_ID, options=cell.STEADY))
        cls.own.ok("put", "/name", "own")
        cls.other.ok("put", "/name", "other")

    def begin_at_a_silent_server(self, command):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(cell.deadline(30))
        self.enterContext(self.own.begin("--endpoints", f"127.0.0.1:{listener.getsockname()[1]}", *command.split()))
        return self.enterContext(listener.accept()[0])

    def record(self, client):
        """Returns the bytes that the client sends until it gives up a call, and the streams that they open."""
        client.settimeout(cell.deadline(30))
        with client.makefile("rb") as file:
            preface = file.read(PREFACE_BYTES)
            sent = list(itertools.takewhile(lambda frame: frame[0] != RST_STREAM, frames(file)))
        return preface + b"".join(frame for _, _, frame in sent), {
            stream for kind, stream, _ in sent if kind == HEADERS
        }

    def deliver(self, flight, streams, to):
        with socket.create_connection(("127.0.0.1", to.servers[0].port), cell.deadline(30)) as line, line.makefile(
            "rb"
        ) as file:
            line.sendall(flight)
            answered = (stream for kind, stream, _ in frames(file) if kind == DATA)
            self.assertTrue(streams)
            while streams:
                streams = streams - {next(answered)}

    def test_a_flight_that_arrives_late_changes_no_cell(self):
        """So a write is not applied a second time, nor at a cell with another id."""
        clients = [
            self.begin_at_a_silent_server(command) for command in ("lock /job -- true", "put /name new", "get /name")
        ]
        flights = [self.record(client) for client in clients]
        for to in self.own, self.other:
            before = to.json("get", "/name")
            for flight, streams in flights:
                self.deliver(flight, streams, to)
            self.assertEqual(to.json("get", "/name"), before)
            self.assertEqual([s for s in to.json("session", "ls")["sessions"] if not s["own"]], [])

    def test_the_answer_of_a_server_that_has_not_named_the_cell_is_ignored(self):
        nameless = self.enterContext(Tampering(self.other.servers[0], STATUS_STREAM, b""))
        done = self.own.ctl("--endpoints", f"{nameless.address},{self.own.servers[0].address}", "get", "/name")
        self.assertEqual((done.returncode, done.stdout), (0, "own\n"), done.stderr)

    def test_a_get_that_is_refused_in_the_first_flight_is_sent_again(self):
        reset = bytes([0, 0, 4, RST_STREAM, 0, 0, 0, 0, GET_STREAM, 0, 0, 0, REFUSED_STREAM])
        proxy = self.enterContext(Tampering(self.own.servers[0], GET_STREAM, reset))
        done = self.own.ctl("--endpoints", proxy.address, "get", "/name")
        self.assertEqual((done.returncode, done.stdout), (0, "own\n"), done.stderr)

    def test_the_get_of_a_local_user_is_not_forwarded(self):
        """The leader would take it for an anonymous one, and might log a denial."""
        own = self.enterContext(Watched(3, options=cell.STEADY))
        own.wait_agree()
        follower = own.followers()[0]

        def goes_directly():  # a leader that a busy machine keeps silent is reached through the follower
            before = metrics.scrape(follower)["coord_forwarded_streams_total"]
            own.ok("--endpoints", follower.address, "get", "/ready")
            return metrics.scrape(follower)["coord_forwarded_streams_total"] == before

        cell.until(goes_directly, 10, "a get is not forwarded")


if __name__ == "__main__":
    cell.main()
