#!/usr/bin/env python3
"""Requests that no good client sends: each has its answer, and the node lives on.

    http_strange.py SOURCE BUILD
"""
import os
import socket
import sys
import tempfile

BUILD = os.path.abspath(sys.argv[2])
from node_launcher import Node  # noqa: E402
from ports import free_address  # noqa: E402
from installed_tree import DEADLINE_S, fail  # noqa: E402

LONG = "/v1/watch?" + "&".join("topic=" + "%C3%A4" * 120 + str(i) for i in range(9))

# What is sent, with how the answer begins, and a word that it has; None: the connection may just end.
CASES = [
    ("GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n" % LONG, "HTTP/1.1 200", "retry:"),
    ("GET /v1/watch?topic=a HTTP/1.1\r\nHost: localhost\r\nLast-Event-ID: \xff:1.1,a:b:c\r\n\r\n", "HTTP/1.1 200", "retry:"),
    ("GET /v1/watch?topic=a%0D%0Aevent:x HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP/1.1 200", "retry:"),
    ("GET /app/../../etc/passwd HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP/1.1 404", "no such page"),
    ("GET /app/%2e%2e/%2e%2e/etc/passwd HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP/1.1 404", "no such page"),
    ("GET /v1/state/counter/a%00b HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP/1.1 400", "%00"),
    ("GET /v1/state/counter/%zz HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP/1.1 400", "%25"),
    ("GET /v1/state/counter/" + "a" * 256 + " HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP/1.1 400", "1 to 255 bytes"),
    ("POST /v1/call/counter/a/incr HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 7\r\n\r\n{\"by\": ",
     "HTTP/1.1 400", "not JSON"),
    ("POST /v1/call/counter/a/incr HTTP/1.1\r\nHost: localhost\r\nContent-Type: text/plain\r\nContent-Length: 2\r\n\r\n{}",
     "HTTP/1.1 415", "application/json"),
    ("GET /v1/call/counter/a/read HTTP/1.1\r\nHost: localhost\r\nContent-Length: 8\r\n\r\n{\"by\":5}", "HTTP/1.1 400", "or use POST"),
    ("POST /v1/call/$peer/self/vouch HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP/1.1 403", "nodes only"),
    ("POST /v1/cluster/drain HTTP/1.1\r\nHost: localhost\r\nOrigin: http://b\r\n\r\n", "HTTP/1.1 403", "http-origins"),
    ("GET /v1/cluster/drain HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP/1.1 405", "Allow: POST"),
    ("GET /v1/state/counter/a HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer a b\r\n\r\n", "HTTP/1.1 401", "Bearer"),
    ("GET /v1/cluster/status HTTP/1.1\r\nHost: evil.example\r\n\r\n", "HTTP/1.1 403", "Use localhost"),
    # Two lengths, or a length and chunks: whoever is between could see another request than the node.
    ("POST /v1/call/counter/a/incr HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\n{}x", "HTTP/1.1 400", None),
    ("POST /v1/call/counter/a/incr HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n{}",
     "HTTP/1.1 400", None),
    ("POST /v1/call/counter/a/incr HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99999999999\r\n\r\n", "HTTP/1.1 413", None),
    ("GET / HTTP/1.1\r\n" + "X: y\r\n" * 100000, "HTTP/1.1 4", None),
    ("GET /" + "a" * 1000000, "HTTP/1.1 4", None),
    ("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n", "HTTP/1.1 4", None),
]


def ask(address, text, word):
    """What comes until the word is there, or the end."""
    host, port = address.split(":")
    came = b""
    with socket.create_connection((host, int(port)), DEADLINE_S) as conn:
        try:
            conn.sendall(text.encode("latin-1"))
            while word is None or word.encode() not in came:
                piece = conn.recv(65536)
                if not piece:
                    break
                came += piece
                if word is None and b"\r\n\r\n" in came:
                    break
        except ConnectionError:  # it has been closed with something unread
            pass
    return came.decode("utf-8", "replace")


def main():
    address = free_address()
    with tempfile.TemporaryDirectory() as work, Node(
            BUILD + "/bin/troupe-node", "--kinds", "counter.so", "--store", "memory:", "--http-listen", address, folder=work).serving():
        for text, begins, word in CASES:
            came = ask(address, text, word)
            if (came and not came.startswith(begins)) or (word is not None and word not in came):
                fail("%r\nis answered\n%s\nand not %s … %s" % (text[:300], came[:1000], begins, word))
            if not ask(address, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n", "ok").startswith("HTTP/1.1 200"):
                fail("the node is not well after %r" % text[:300])
    print("%d requests" % len(CASES))


main()
