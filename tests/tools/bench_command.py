"""The parts of tools/bench/run that need no node: tables, options, the page, the programs."""

import io
import json
import re
import socket
import tempfile
import threading
import time
import unittest
from collections.abc import Iterator
from contextlib import redirect_stderr, redirect_stdout
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from unittest import mock

import page
from database import delayed
from http_load import Call, Group, HttpSystem, increments
from install import BUILD_FILES, NODE, ROOT
from options import Options, parse
from results import MS, RATE, BenchError, Sample, comparison, table
from runner import Section, run
from sandbox import HOST, Notes, Sandbox
from sections import SECTIONS


class Tables(unittest.TestCase):
    def test_rows_have_medians_and_the_ratios_of_each_round(self) -> None:
        rounds = [(1_234_567, 1e5), (9e6, 3e6), (1e6, 2e6)]
        samples = [Sample("rate", RATE, a, "A", b, required=3) for a, b in rounds]
        samples += [Sample("rate", RATE, 999.9, "B", 2000, required=0.5)]
        samples += [Sample("time", MS, ms) for ms in (0.5, 1.5)]
        expected = [
            "| rate | 1,230,000/s | A: 2,000,000/s | 3 (0.5–12.3) | 3, met |",
            "| rate | 1,000/s | B: 2,000/s | 0.5 | 0.5, **missed** |",
            "| time | 1 ms (0.5–1.5) |  |  |  |",
        ]
        self.assertEqual(table(samples).splitlines()[2:], expected)

    def test_empty_columns_are_left_out(self) -> None:
        expected = "| Measurement | Troupe |\n| --- | ---: |\n| time | 2 ms |"
        self.assertEqual(table([Sample("time", MS, 2)]), expected)

    def test_a_lower_rate_and_a_longer_time_are_losses(self) -> None:
        ours = [Sample("a", RATE, 94), Sample("b", RATE, 96), Sample("c", MS, 125)]
        others = [Sample(one.title, one.unit, 100) for one in ours]
        expected = [
            "| a | 94/s | 100/s | 0.94 | **worse** |",
            "| b | 96/s | 100/s | 0.96 |  |",
            "| c | 125 ms | 100 ms | 0.8 | **worse** |",
        ]
        self.assertEqual(comparison(ours, others).splitlines()[2:], expected)


class WithBuild(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.build = self.new_build("0123abcde")
        self.errors = self.enterContext(redirect_stderr(io.StringIO()))
        self.enterContext(redirect_stdout(io.StringIO()))

    def new_build(self, revision: str) -> Path:
        build = self.folder / f"build-{revision}"
        for name in BUILD_FILES:
            (build / name).parent.mkdir(parents=True, exist_ok=True)
            (build / name).touch(0o755)
        suffix = f" ({revision})" if revision else ""
        (build / NODE).write_text(f"#!/bin/sh\necho 'troupe-node 1.0{suffix}'\n")
        return build


class CommandLine(WithBuild):
    def parse(self, *words: str) -> Options:
        return parse([str(self.build), *words], "", ["one", "two", "three"])

    def assert_refused(self, message: str, *words: str) -> None:
        self.errors.seek(self.errors.truncate(0))
        with self.assertRaises(SystemExit) as caught:
            self.parse(*words)
        self.assertEqual(caught.exception.code, 2)
        self.assertIn(message, self.errors.getvalue())

    def test_spellings_of_the_delay(self) -> None:
        for text in (
            "2",
            "2ms",
            "2 ms",
            " 2 MS ",
            "0.002s",
            ".002 s",
            "2000us",
            "2000µs",
        ):
            self.assertEqual(self.parse("--delay", text).delay_ms, 2, text)
        self.assertEqual(self.parse("--delay", "0").delay_ms, 0)
        self.assertIsNone(self.parse().delay_ms)

    def test_nonsense_is_refused(self) -> None:
        for text in "", "far", "-2", "2m", "2s", "nan", "inf", "1,5", "2ms2":
            self.assert_refused("such as 2ms", f"--delay={text}")
        self.assert_refused("from 1 to 64", "--rounds=0")
        self.assert_refused("from 0.1 to 60 seconds", "--seconds=0")
        self.assert_refused("'four' is not one of one, two, three", "four")
        self.assert_refused("omit --quick", "--write", "--quick")
        self.assert_refused("omit --rows", "--write", "--rows=a")
        self.assert_refused("build Troupe first", f"--against={self.folder}")

    def test_sections_and_rows(self) -> None:
        options = self.parse("Three,", "--rows", "Has  WITH 1000", "one")
        self.assertEqual(options.sections, ["one", "three"])
        self.assertTrue(options.wants("other", "`has` with 1,000 entries"))
        self.assertFalse(options.wants("other"))
        self.assertEqual(self.parse().sections, ["one", "two", "three"])


def marked(name: str) -> str:
    return f"<!-- bench: {name} -->\nold {name}\n<!-- end of bench: {name} -->\n"


def succeeds(_: Sandbox) -> Iterator[Sample]:
    yield Sample(r"a \1 row", MS, 7)


def fails_its_check(_: Sandbox) -> Iterator[Sample]:
    yield Sample("unchecked", MS, 8)
    raise BenchError("wrong sum")


class Runs(WithBuild):
    def setUp(self) -> None:
        super().setUp()
        self.page = self.folder / "page.md"
        self.text = f"first\n{marked('a')}between\n{marked('b')}{marked('c')}last\n"
        self.page.write_text(self.text)
        self.enterContext(mock.patch.object(page, "PAGE", self.page))
        parts = {"a": succeeds, "b": fails_its_check, "c": succeeds}
        self.sections = {name: Section([part]) for name, part in parts.items()}

    def test_one_section_is_rewritten_alone(self) -> None:
        options = Options(self.build, ["c"], rounds=5, write=True)
        run(self.sections, options)
        text = self.page.read_text()
        self.assertTrue(text.startswith(self.text.partition("old c")[0]))
        self.assertTrue(text.endswith("<!-- end of bench: c -->\nlast\n"))
        self.assertNotIn("old c", text)
        self.assertIn(r"| a \1 row | 7 ms |", text)
        self.assertRegex(text, r"Commit 0123abcde on .+ cores.+Rounds: 5 of 0.5 s")
        run(self.sections, options)
        self.assertEqual(self.page.read_text(), text)

    def test_a_failed_section_keeps_its_table_and_stops_no_other(self) -> None:
        with self.assertRaisesRegex(BenchError, "failed: b$"):
            run(self.sections, Options(self.build, ["a", "b", "c"], write=True))
        self.assertIn("b: wrong sum", self.errors.getvalue())
        self.assertIn(marked("b"), self.page.read_text())
        self.assertEqual(self.page.read_text().count("| 7 ms |"), 2)

    def test_only_a_clean_commit_is_written(self) -> None:
        for revision in "0123abcde+", "":
            with self.assertRaisesRegex(BenchError, "needs a build of a clean commit"):
                run(self.sections, Options(self.new_build(revision), ["a"], write=True))
        self.assertEqual(self.page.read_text(), self.text)

    def test_missing_markers_are_found_before_measuring(self) -> None:
        self.page.write_text(damaged := self.text.replace("end of bench: c", ""))
        with self.assertRaisesRegex(BenchError, "end of bench: c"):
            run(self.sections, Options(self.build, ["a", "c"], write=True))
        self.assertEqual(self.page.read_text(), damaged)

    def test_the_real_page_has_the_markers_of_every_section(self) -> None:
        text = (ROOT / "docs/performance.md").read_text()
        self.assertEqual(re.findall(r"<!-- bench: ([\w-]+) -->", text), list(SECTIONS))
        for name in SECTIONS:
            page.replaced(text, name, "")

    def test_two_builds_alternate(self) -> None:
        order = []

        def part(box: Sandbox) -> Iterator[Sample]:
            for _ in range(3):
                order.append("A" if box.build == self.build else "B")
                yield Sample("row", MS, 1)

        options = Options(self.build, ["a"], against=self.new_build("fffffffff"))
        run({"a": Section([part])}, options)
        self.assertEqual("".join(order), "ABBAAB")


class Counters(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    total = 0
    lock = threading.Lock()

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        with self.lock:
            Counters.total += self.path.endswith("/add")
        body = json.dumps(Counters.total).encode()
        self.send_response(409 if self.path.endswith("/refuse") else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Programs(WithBuild):
    def setUp(self) -> None:
        super().setUp()
        self.box = self.enterContext(Sandbox(Options(self.build), Notes()))

    def test_the_load_counts_every_call(self) -> None:
        server = self.enterContext(ThreadingHTTPServer((HOST, 0), Counters))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        system = HttpSystem("A", self.box, server.server_port)
        self.assertGreater(system.measure(increments(Group("counter/c"), 4), 0.1), 0)
        system.check_sums()
        total = Counters.total
        for Counters.total in total - 1, total + 1:
            with self.assertRaisesRegex(BenchError, f"A: the sum .* expected {total},"):
                system.check_sums()
        with self.assertRaisesRegex(BenchError, "status 409"):
            system.send([Call("counter/c/refuse")])

    def connect(self, delay_ms: float) -> tuple[socket.socket, socket.socket]:
        """Return both ends of a connection through the proxy."""
        listener = self.enterContext(socket.create_server((HOST, 0)))
        listener.settimeout(30)
        port = delayed(self.box, listener.getsockname()[1], delay_ms)
        listener.accept()[0].close()  # the probe's connection
        client = self.enterContext(socket.create_connection((HOST, port), 30))
        server = self.enterContext(listener.accept()[0])
        server.settimeout(30)
        return client, server

    def test_no_round_trip_is_shorter_than_the_delay(self) -> None:
        client, server = self.connect(20)
        for _ in range(5):
            began = time.monotonic()
            client.sendall(b"?")
            server.sendall(server.recv(1))
            self.assertEqual(client.recv(1), b"?")
            self.assertGreaterEqual(time.monotonic() - began, 0.02)

    def test_the_proxy_passes_long_streams_and_their_ends(self) -> None:
        def send(end: socket.socket) -> None:
            end.sendall(data)
            end.shutdown(socket.SHUT_WR)

        data = b"".join(i.to_bytes(4) * 1000 for i in range(6000))
        client, server = self.connect(20)
        for sender, receiver in (client, server), (server, client):
            threading.Thread(target=send, args=[sender]).start()
            with receiver.makefile("rb") as stream:
                self.assertTrue(stream.read() == data)


if __name__ == "__main__":
    unittest.main()
