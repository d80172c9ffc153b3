"""Addresses, names, arguments and files, as people type them. A bad one is named, and nothing sent."""

from __future__ import annotations

import asyncio
import math
import os
import tempfile
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

from troupe import errors
from troupe.client import Client, keys
from troupe.client.address import parse_addresses


class Addresses(unittest.TestCase):
    def test_as_people_write_them(self) -> None:
        for text, meant in (
            ("n1", "n1:7700"),
            ("n1:7701, n2 ,", "n1:7701,n2:7700"),
            (" tcp://n1:1 ", "n1:1"),
            ("[::1]", "[::1]:7700"),
            ("[fe80::1%eth0]:7701", "[fe80::1%eth0]:7701"),
            ("10.0.0.1", "10.0.0.1:7700"),
            ("ipc:///run/troupe.sock", "ipc:///run/troupe.sock"),
        ):
            self.assertEqual(",".join(map(str, parse_addresses(text))), meant)

    def test_a_bad_one_is_named(self) -> None:
        for text, why in (
            ("", "no address given"),
            (" , ", "no address given"),
            ("n1,n2:", '"n2:": the port must be a number'),
            ("n1:0", "the port must be a number from 1 to 65535"),
            ("n1:65536", "the port must be a number"),
            ("n1:٣", "the port must be a number"),
            ("7700", '"7700": the host is missing'),
            (":7700", "the host is missing"),
            ("::1", "an IPv6 address must be in brackets"),
            ("[::1", 'a "]" is missing'),
            ("[::1]7700", 'only ":port" may follow'),
            ("[n1]:7700", "not an IPv6 address"),
            ("http://n1", "only tcp and ipc are supported"),
            ("tls://n1", "enable TLS with options"),
            ("n1 n2", "a host may contain only letters"),
            ("ipc://", "the path is missing"),
            ("ipc:///" + "x" * 107, "limit of 107 bytes"),
            (",".join(["n1"] * 65), "more than 64 addresses"),
        ):
            with self.subTest(text), self.assertRaisesRegex(ValueError, why):
                parse_addresses(text)

    def test_the_environment_tells_what_is_not_given(self) -> None:
        with mock.patch.dict(os.environ, TROUPE_NODE="n1,n2"):
            self.assertEqual(repr(Client()), "Client('n1:7700,n2:7700')")
            self.assertEqual(repr(Client("n3")), "Client('n3:7700')")
        with mock.patch.dict(os.environ, clear=True):
            self.assertEqual(repr(Client()), "Client('127.0.0.1:7700')")
        with mock.patch.dict(os.environ, TROUPE_TOKEN_FILE="/nowhere"):
            with self.assertRaisesRegex(ValueError, "/nowhere: No such file"):
                Client()
            Client(token_file="")


class Names(unittest.TestCase):
    def test_a_bad_one_is_named(self) -> None:
        troupe = Client("127.0.0.1:1")
        for entity, method, why in (
            ("venue", "b", "expected kind/id, such as venue/42"),
            ("Venue/1", "b", "a kind must be 1 to 63 characters from a-z"),
            ("/1", "b", "a kind must be"),
            ("$/1", "b", "a kind must be"),
            ("venue/", "b", "an id must be 1 to 255 bytes of UTF-8"),
            ("venue/" + "ü" * 128, "b", "an id must be 1 to 255 bytes"),
            ("venue/\ud800", "b", "an id must be 1 to 255 bytes of UTF-8"),
            ("venue/1", "", "not a valid method name"),
            ("venue/1", "a b", "not a valid method name"),
        ):
            with self.subTest(entity), self.assertRaisesRegex(errors.InvalidArgument, why):
                troupe.call(entity, method)
        with self.assertRaisesRegex(errors.InvalidArgument, "a topic must be 1 to 255 bytes"):
            troupe.watch("")
        for timeout in (0, -1, 3601, math.nan):
            with self.assertRaisesRegex(ValueError, "a timeout must be above 0"):
                troupe.call("a/1", "b", timeout=timeout)


class Arguments(unittest.TestCase):
    def test_what_is_no_json_is_named(self) -> None:
        loop: list[object] = []
        loop.append(loop)
        for value, error, why in (
            ({"a": object()}, TypeError, "<object object at .*> is not JSON serializable"),
            ({"a": asyncio.sleep(0)}, TypeError, "`await` is missing"),
            ({"a": math.nan}, ValueError, "Out of range float values"),
            ({"a": loop}, RecursionError, ""),
        ):
            with self.subTest(why), self.assertRaisesRegex(error, why):
                Client("127.0.0.1:1").call("hall/1", "book", value)


class Files(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)

    def write(self, name: str, text: str, mode: int = 0o600) -> Path:
        path = self.folder / name
        path.write_bytes(text.encode())
        path.chmod(mode)
        return path

    def test_as_editors_save_them(self) -> None:
        word = "a" * 40
        for text in (f"\ufeff{word}\r\n", f"\xa0{word}\xa0for alice", f"{word}\u200b\rmore"):
            files = keys.KeyFiles(token=str(self.write("token", text)))
            self.assertEqual(keys.Keys(files).token, word.encode())
        for text in (
            f"\ufeff{word}\n",
            f"\ufeff# ours\r{word}\r",
            f"  # {word}\n\xa0\n{word} \r\n",
        ):
            secret = keys._read_secret(str(self.write("secret", text)))
            self.assertEqual(secret, word.encode())

    def test_a_bad_one_is_named(self) -> None:
        text = self.write("text", "hello\n")
        cases: list[tuple[dict[str, Any], str]] = [
            ({"token_file": self.folder / "none"}, "none: No such file"),
            ({"token_file": text}, "text: invalid token on line 1"),
            ({"token_file": self.write("open", "a" * 40, 0o644)}, "the file is world-readable"),
            ({"token_file": self.write("quoted", '"' + "a" * 40 + '"')}, "without quotes"),
            ({"token_file": self.write("wide", "a\0" * 40)}, "UTF-16; save it as UTF-8"),
            ({"tls_ca": text}, "text: no valid CA certificate found"),
            ({"tls_ca": self.folder / "none"}, "none: No such file"),
            ({"tls_cert": text}, "must be set together"),
            ({"tls_cert": text, "tls_key": text}, "tls_ca is missing"),
            ({"cluster_secret_file": text}, "text: line 1 has 5 characters, but a secret needs 32"),
            ({"cluster_secret_file": self.write("empty", "#\n")}, "no secret found"),
        ]
        for files, why in cases:
            with self.subTest(why), self.assertRaisesRegex(ValueError, why):
                Client("n1", **files)

    def test_the_secret_can_be_in_a_variable(self) -> None:
        file = str(self.write("text", "hello\n"))
        for variables, why in (
            ({}, "TROUPE_SECRET: line 1 has 3 characters"),
            ({"TROUPE_CLUSTER_SECRET_FILE": ""}, "TROUPE_SECRET: line 1 has 3 characters"),
            ({"TROUPE_CLUSTER_SECRET_FILE": file}, "text: line 1 has 5 characters"),
        ):
            env = {"TROUPE_SECRET": ' "abc"\r\n', **variables}
            with mock.patch.dict(os.environ, env), self.assertRaisesRegex(ValueError, why):
                Client("n1")


if __name__ == "__main__":
    unittest.main()
