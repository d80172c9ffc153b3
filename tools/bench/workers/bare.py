"""A worker that does nothing but answer: the limit for kinds in Python.

It speaks the protocol of docs/reference/worker-protocol.md with the `json` of Python and no package, and answers each call with the state as it
was. New entities get the states that those of kinds.py begin with, so that both carry the same bytes.
"""
import json
import os
import socket

BUFFER = 1 << 20
STATES = {
    "bare": {"value": 0, "at": 0.5, "note": "y" * 170},
    "bare_room": {"lines": [{"number": n, "name": "ann", "text": "z" * 63} for n in range(100)]},
}
KEEP = {"add": "volatile", "save": "durable"}

link = socket.socket(socket.AF_UNIX)
link.connect(os.environ["TROUPE_WORKER_SOCKET"])
for size in (socket.SO_SNDBUF, socket.SO_RCVBUF):
    link.setsockopt(socket.SOL_SOCKET, size, BUFFER)
frames = link.makefile("rb", BUFFER)
read, write = json.loads, json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode


def send(message):
    body = write(message).encode()
    link.sendall(len(body).to_bytes(4, "big") + body)


def answer(invocation):
    state = invocation[3] or STATES[invocation[1]]
    return [invocation[0], [[KEEP[call[1]], 0, state, []] for call in invocation[6]]]


METHODS = [{"name": name, "keep": keep} for name, keep in KEEP.items()]
send({"hello": {"protocol": 1, "program": "bare.py", "kinds": [{"name": kind, "methods": METHODS} for kind in STATES]}})
while len(head := frames.read(4)) == 4:
    message = read(frames.read(int.from_bytes(head, "big")))
    if "do" in message:
        send({"done": [answer(invocation) for invocation in message["do"]]})
    elif "ping" in message:
        send({"pong": []})
    elif "leave" in message:
        break
